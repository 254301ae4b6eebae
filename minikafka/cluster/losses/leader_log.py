"""The batches of a leader's log, which stay at hand after its process has ended.

Reading never involves the broker, whose disk may be set to fail at the next call.

Rules of this file
    bytes-are-never-invented: A batch from a file counts only if its checksum, its offsets and its
        leader epoch are right.
"""

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from copy import copy
from heapq import merge
from itertools import chain
from typing import NamedTuple

from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import Offset
from minikafka.core.base.number_ranges import NumberRanges
from minikafka.core.log.damage.holes import is_placeholder
from minikafka.core.log.file_batches import read_batches_without_crc_check
from minikafka.core.log.log_memory import BATCH_BYTES
from minikafka.core.log.storage import MemoryStorage, Storage
from minikafka.core.records.batch import Batch, check_crc
lazy from minikafka.core.log.partition_log import PartitionLog
lazy from minikafka.core.log.segment import Segment

_READ_BYTES = 256 << 10


class Piece(NamedTuple):
    """Offsets of a log, and the only batch among them. The other offsets are gaps of compaction.

    Args:
        batch: None if the batches of these offsets are neither in memory nor readable.
    """

    start: Offset
    end: Offset
    batch: Batch | None

    @property
    def batch_offsets(self) -> tuple[Offset, Offset]:
        """The offsets without the gaps."""
        if self.batch is None:
            return self.start, self.end
        return max(self.start, self.batch.base_offset), min(self.end, self.batch.next_offset)

    @property
    def is_placeholder(self) -> bool:
        """True if an empty batch stands for damaged or undone records."""
        return self.batch is not None and is_placeholder(self.batch)


class _Cache(NamedTuple):
    """The batches in memory, in a list for each segment. They are complete from `start` on."""

    start: Offset
    batch_lists: list[list[Batch]]


class LeaderLog:
    """Reads one leader's batches from its memory, from its files, and from a copy of either.

    Args:
        open_disk: returns the files of the broker, without injected faults.

    Attributes:
        log: has the offsets, epochs and transactions, which outlive the process.
        is_from_earlier_run: the log is only an outline from `losses.json`.
    """

    __slots__ = (
        "_backup",
        "_closed_cache",
        "_compacted_end",
        "_endangered_start",
        "_open_disk",
        "is_from_earlier_run",
        "log",
    )

    def __init__(self, log: PartitionLog, open_disk: Callable[[], Storage]) -> None:
        self.log = log
        self._open_disk = open_disk
        self._closed_cache: _Cache | None = None
        self._backup: list[Piece] = []
        self._endangered_start: Offset | None = None
        self._compacted_end = 0
        self.is_from_earlier_run = False

    @classmethod
    def of_earlier_run(cls, outline: PartitionLog, pieces: list[Piece], compacted_end: Offset) -> LeaderLog:
        """Return a log of which only these pieces can be read."""
        batches = cls(outline, MemoryStorage)
        batches.is_from_earlier_run = True
        batches._closed_cache = _Cache(0, [])
        batches._backup = pieces
        batches._endangered_start = 0
        batches._compacted_end = compacted_end
        return batches

    @property
    def compacted_end(self) -> Offset:
        """The end of the offsets from which compaction may have removed records."""
        return max(self._compacted_end, self.log.compaction_gaps_below, self.log.compacted_to)

    @property
    def endangered_offsets(self) -> NumberRanges:
        """The offsets whose files a fault may have destroyed."""
        end = self.log.log_end_offset
        return NumberRanges.between(end if self._endangered_start is None else self._endangered_start, end)

    def keep_batches_in_memory(self) -> None:
        """Keep the batches that the log is about to free."""
        start, batch_lists = self._cache()
        self._closed_cache = _Cache(start, [batches.copy() for batches in batch_lists])

    def copy(self) -> LeaderLog:
        """Return the log as it is now, for a snapshot."""
        other = copy(self)
        other.keep_batches_in_memory()
        other.log = copy(self.log)
        other.log.epochs = self.log.epochs.copy()
        other.log.producers = self.log.producers.copy_for_restore()
        return other

    def back_up_files(self, start: Offset, bytes_max: int) -> int:
        """Keep the batches from `start` on, because a fault is about to destroy their files.

        Return the size of those that had to be read.
        """
        self._endangered_start = start if self._endangered_start is None else min(start, self._endangered_start)
        cache = self._cache()
        if self._closed_cache is not None and cache.start <= start:
            return 0
        pieces = []
        size = 0
        for piece in self._pieces_in_files(start, cache.start):
            assert piece.batch is not None
            if size + piece.batch.size + BATCH_BYTES > bytes_max:
                break
            size += piece.batch.size + BATCH_BYTES
            pieces.append(piece)
        pieces += _pieces_in_memory(cache, start, self.log.log_end_offset)
        self._backup = list(_first_of_each_offset(self._backup, pieces))
        return size

    def back_up_from(self, former: LeaderLog, end: Offset) -> None:
        """Keep the batches below `end` that a former leader with the same records has in memory."""
        pieces = _first_of_each_offset(former._backup, _pieces_in_memory(former._cache(), 0, end))
        self._backup = [piece for piece in pieces if piece.end <= end]

    def drop_backup(self) -> None:
        """Free the batches of `back_up_files` and `back_up_from`."""
        self._backup = []

    def read(self, start: Offset, end: Offset) -> Iterator[Piece]:
        """Yield pieces for all offsets of a range, without a gap. The backup replaces damaged batches."""
        position = start
        for piece in _first_of_each_offset(self._backup_between(start, end), self.current_pieces(start, end)):
            if position < piece.start:
                yield Piece(position, piece.start, None)
            yield Piece(max(position, piece.start), min(end, piece.end), piece.batch)
            position = piece.end
        if position < end:
            yield Piece(position, end, None)

    def current_pieces(self, start: Offset, end: Offset) -> Iterator[Piece]:
        """Yield the readable pieces with offsets in a range, as the log itself has them."""
        cache = self._cache()
        return chain(self._pieces_in_files(start, min(end, cache.start)), _pieces_in_memory(cache, start, end))

    def _backup_between(self, start: Offset, end: Offset) -> Iterator[Piece]:
        for index in range(bisect_right(self._backup, start, key=lambda piece: piece.end), len(self._backup)):
            if self._backup[index].start >= end:
                return
            yield self._backup[index]

    def _cache(self) -> _Cache:
        if self._closed_cache is not None:
            return self._closed_cache
        segments = self.log.segments
        start = max((segment.memory_start_offset for segment in segments if not segment.is_in_memory), default=0)
        return _Cache(start, [segment.batches for segment in segments if segment.batches])

    def _pieces_in_files(self, start: Offset, end: Offset) -> Iterator[Piece]:
        if start >= end:
            return
        segments = self.log.segments
        first = max(0, bisect_right(segments, start, key=lambda segment: segment.base_offset) - 1)
        ends = [*(segment.base_offset for segment in segments[first + 1 :]), self.log.log_end_offset]
        for segment, segment_end in zip(segments[first:], ends, strict=True):
            with suppress(OSError):  # the rest of this file is unknown
                for piece in self._pieces_in_file(segment, start, segment_end):
                    if piece.start >= end:
                        return
                    if piece.end > start:
                        yield piece

    def _pieces_in_file(self, segment: Segment, start: Offset, segment_end: Offset) -> Iterator[Piece]:
        """Yield the intact batches of a file from about `start` on, while their offsets follow each other."""
        log = self.log
        disk = self._open_disk()
        size = disk.size(segment.name)
        entry = segment.index_entry_before(start)
        position = 0 if entry is None else entry.position
        expected = segment.base_offset
        for batch in read_batches_without_crc_check(disk, segment.name, position, size, _READ_BYTES):
            if entry is not None and position == entry.position and batch.last_offset == entry.offset:
                expected = batch.base_offset
            follows = batch.base_offset == expected or expected < batch.base_offset <= log.compaction_gaps_below
            if not follows or batch.next_offset > segment_end:
                return
            position += batch.size
            is_before_gap = position == size and segment_end <= log.compaction_gaps_below
            if batch.leader_epoch == log.epochs.epoch_of(batch.last_offset) and _has_valid_checksum(batch):
                yield Piece(expected, segment_end if is_before_gap else batch.next_offset, batch)
            expected = batch.next_offset


def _pieces_in_memory(cache: _Cache, start: Offset, end: Offset) -> Iterator[Piece]:
    position = max(start, cache.start)
    first_list = bisect_right(cache.batch_lists, position, key=lambda batches: batches[-1].next_offset)
    for batches in cache.batch_lists[first_list:]:
        for index in range(bisect_right(batches, position, key=lambda batch: batch.next_offset), len(batches)):
            if position >= end:
                return
            batch = batches[index]
            yield Piece(position, batch.next_offset, batch)
            position = batch.next_offset


def _first_of_each_offset(backup: Iterable[Piece], pieces: Iterable[Piece]) -> Iterator[Piece]:
    """Merge two sources. A placeholder fills only the offsets for which neither has a batch."""
    position = 0
    placeholder: Piece | None = None
    for piece in merge(backup, pieces, key=lambda piece: piece.start):
        if placeholder is not None and max(position, placeholder.start) < min(piece.start, placeholder.end):
            yield Piece(max(position, placeholder.start), min(piece.start, placeholder.end), placeholder.batch)
            position = min(piece.start, placeholder.end)
        if piece.is_placeholder:
            placeholder = piece if placeholder is None or piece.end > placeholder.end else placeholder
        elif piece.end > position:
            yield Piece(max(position, piece.start), piece.end, piece.batch)
            position = piece.end
    if placeholder is not None and position < placeholder.end:
        yield Piece(max(position, placeholder.start), placeholder.end, placeholder.batch)


def _has_valid_checksum(batch: Batch) -> bool:
    try:
        check_crc(batch)
    except KafkaError:
        return False
    return True
