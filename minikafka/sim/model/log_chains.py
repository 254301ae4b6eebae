"""Each replica's log as a chain of hashes, one per batch.

A hash covers its batch and all batches before it. So two logs are equal up to an offset exactly
if their hashes there are equal.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple, Protocol

from minikafka.core.base.ids import LeaderEpoch, Offset, ProducerId
from minikafka.core.log.damage.own_files import is_partition_log_file
from minikafka.core.log.log_memory import DamagedRecords
from minikafka.core.records.batch import ATTRIBUTES_POSITION, HEADER_BYTES, PREFIX_BYTES, Batch, crc32c
lazy from minikafka.core.log.partition_log import PartitionLog

_SUFFIX = ".log"
_MAGIC_POSITION = 16
_MAGIC = 2


class DiskFiles(Protocol):
    """The files of a simulated disk, read without its faults."""

    def content(self, name: str) -> bytes:
        """Return the bytes of a file."""

    def list(self, prefix: str) -> Iterable[str]:
        """Return the names that start with `prefix`."""


def intact_end_offsets(disk: DiskFiles) -> dict[str, Offset]:
    """Return the end offset of each log before its first damage or gap, by directory."""
    ends: dict[str, Offset] = {}
    broken: dict[str, None] = {}
    for name in disk.list(""):
        directory, _, file = name.rpartition("/")
        if not file.endswith(_SUFFIX) or directory in broken or not is_partition_log_file(name):
            continue
        start = int(file.removesuffix(_SUFFIX))
        if start != ends.setdefault(directory, start):
            broken[directory] = None
            continue
        data = memoryview(disk.content(name))
        ends[directory], is_whole = _scan_valid_batches(data, start)
        if not is_whole:
            broken[directory] = None
    return ends


def has_valid_checksum(batch: Batch) -> bool:
    """Return True if a batch has the CRC that its header states."""
    return crc32c(batch.view[ATTRIBUTES_POSITION:]) == batch.crc


def intact_batches(content: bytes) -> Iterator[Batch]:
    """Yield every batch of a file whose checksum is right, also those after damaged bytes."""
    data = memoryview(content)
    position = 0
    while position < len(data):
        batch = _intact_batch_at_start(data[position:])
        if batch is not None:
            yield batch
        position += 1 if batch is None else batch.size


def _intact_batch_at_start(data: memoryview) -> Batch | None:
    size = PREFIX_BYTES + int.from_bytes(data[8:PREFIX_BYTES], signed=True)
    if not HEADER_BYTES <= size <= len(data) or data[_MAGIC_POSITION] != _MAGIC:
        return None
    batch = Batch(data[:size])
    return batch if has_valid_checksum(batch) else None


def _scan_valid_batches(segment_bytes: memoryview, end: Offset) -> tuple[Offset, bool]:
    """Return the end offset of a file's valid batches, and whether they fill the file."""
    while segment_bytes:
        batch = _intact_batch_at_start(segment_bytes)
        if batch is None or batch.base_offset != end:
            return end, False
        end = batch.next_offset
        segment_bytes = segment_bytes[batch.size :]
    return end, True


class SegmentView(NamedTuple):
    """One segment; `timestamp_ms` is the timestamp of its newest record."""

    base_offset: Offset
    next_offset: Offset
    size: int
    timestamp_ms: int


class LogView(NamedTuple):
    """A log at one time.

    Attributes:
        producers: time of the last write and whether a transaction is open, by producer id.
    """

    log: PartitionLog
    end: Offset
    segments: tuple[SegmentView, ...]
    producers: dict[ProducerId, tuple[int, bool]]


class Entry(NamedTuple):
    """One batch in a replica's log. Its hash covers all batches before it too."""

    base_offset: Offset
    next_offset: Offset
    epoch: LeaderEpoch
    prefix_hash: int


class BatchHashChain:
    """The batches in one replica's log.

    Attributes:
        log: the log of the running broker, or of the last process if the broker is down.
        disk_losses: how often the disk had lost data when the log was opened.
        loaded_snapshot: the offset of the producer snapshot that Kafka would have loaded last.
    """

    __slots__ = (
        "_base_offsets",
        "_gone",
        "_snapshots",
        "disk_losses",
        "entries",
        "loaded_snapshot",
        "log",
        "root",
        "root_hash",
    )

    def __init__(self, log: PartitionLog, root: Offset = 0, root_hash: int = 0, disk_losses: int = 0) -> None:
        self.log = log
        self.disk_losses = disk_losses
        self.root = root
        self.root_hash = root_hash
        self.entries: list[Entry] = []
        self._base_offsets: list[Offset] = []
        self._gone: dict[Offset, None] = {}
        self._snapshots: list[Offset] = []
        self.loaded_snapshot: Offset = 0

    def record_producer_reload(self, *, is_start: bool) -> None:
        """Record that the replica has started or truncated, and so has loaded a producer snapshot.

        Kafka has one at the start of each segment, and wherever a start or a truncation has ended.
        """
        end = self.log.log_end_offset
        self._snapshots = [offset for offset in self._snapshots if offset <= end]
        self.loaded_snapshot = end if is_start else max([self.log.segments[-1].base_offset, *self._snapshots])
        self._snapshots.append(end)

    def reset_to_offset(self, root: Offset, root_hash: int) -> None:
        """Start again at `root`, because a snapshot replaces the log below it."""
        self.root = root
        self.root_hash = root_hash
        self.entries.clear()
        self._base_offsets.clear()
        self._gone.clear()

    @property
    def end(self) -> Offset:
        """The offset after the last batch."""
        return self.entries[-1].next_offset if self.entries else self.root

    def append(self, batch: Batch) -> Entry:
        """Add a batch at the end; return its entry."""
        before = self.entries[-1].prefix_hash if self.entries else self.root_hash
        entry = _make_entry(before, batch)
        self.entries.append(entry)
        self._base_offsets.append(entry.base_offset)
        return entry

    def extend(self, entries: Sequence[Entry], *, all_compacted: bool = False) -> None:
        """Add entries of another log that continue this one."""
        offsets = [entry.base_offset for entry in entries]
        self.entries += entries
        self._base_offsets += offsets
        self._gone.update(dict.fromkeys(offsets if all_compacted else offsets[:-1]))

    def restore_unreadable_entries(self, old: BatchHashChain, end: Offset) -> None:
        """Add the entries up to `end` that this log had before a restart, and cannot read now."""
        entries = old.entries_between(self.end, end)
        self.extend(entries, all_compacted=True)
        for entry in entries:
            if entry.base_offset not in old._gone:
                del self._gone[entry.base_offset]

    def has_batch(self, batch: Batch, *, is_compacted: bool) -> bool:
        """Return True if an entry stands for this batch; a compacted one has another CRC."""
        index = bisect_left(self._base_offsets, batch.base_offset)
        before = self.entries[index - 1].prefix_hash if index else self.root_hash
        # The fourth field is the hash, which covers the CRC.
        fields = 3 if is_compacted else 4
        return [entry[:fields] for entry in self.entries[index : index + 1]] == [_make_entry(before, batch)[:fields]]

    def mark_compacted(self, start: Offset, end: Offset, remaining_offsets: Iterable[Offset]) -> None:
        """Store that only the batches at `remaining_offsets` remain between `start` and `end`.

        The batches that compaction removed stay entries, because the log still represents them.
        """
        first = bisect_left(self._base_offsets, start)
        last = bisect_left(self._base_offsets, end)
        self._gone.update(dict.fromkeys(self._base_offsets[first:last]))
        for offset in remaining_offsets:
            self._gone.pop(offset, None)

    def uncompacted_offsets(self, start: Offset) -> list[Offset]:
        """Return the base offsets, from `start` on, of the batches that no compaction removed."""
        first = bisect_left(self._base_offsets, start)
        return [offset for offset in self._base_offsets[first:] if offset not in self._gone]

    def truncate(self, end: Offset) -> list[Entry]:
        """Truncate the chain to `end`; return the removed batches, except compacted ones."""
        count = bisect_left(self._base_offsets, end)
        while count and self.entries[count - 1].next_offset > end:
            count -= 1
        removed = self.entries[count:]
        del self.entries[count:], self._base_offsets[count:]
        return [entry for entry in removed if not self._clear_compacted_mark(entry.base_offset)]

    def _clear_compacted_mark(self, offset: Offset) -> bool:
        was_gone = offset in self._gone
        self._gone.pop(offset, None)
        return was_gone

    def entry_at(self, base_offset: Offset) -> Entry | None:
        """Return the batch that contains `base_offset`, or None."""
        index = bisect_right(self._base_offsets, base_offset) - 1
        if index < 0 or self.entries[index].next_offset <= base_offset:
            return None
        return self.entries[index]

    def matches_through(self, entry: Entry) -> bool:
        """Return True if this log is equal to another one up to and including its `entry`."""
        own_entry = self.entry_at(entry.base_offset)
        if own_entry is None:
            # Retention and DeleteRecords remove the start of a log.
            return self.root >= entry.next_offset
        return own_entry.prefix_hash == entry.prefix_hash

    def entries_between(self, start: Offset, end: Offset) -> list[Entry]:
        """Return the batches from `start` on that end at `end` or before."""
        first = bisect_left(self._base_offsets, start)
        last = bisect_left(self._base_offsets, end)
        return [entry for entry in self.entries[first:last] if entry.next_offset <= end]


def _make_entry(hash_before: int, batch: Batch) -> Entry:
    # Python's hash of integers is the same in every process.
    mixed = hash((hash_before, batch.base_offset, batch.last_offset, batch.leader_epoch, batch.crc))
    return Entry(batch.base_offset, batch.next_offset, batch.leader_epoch, mixed)


def read_batches_until_damage(log: PartitionLog) -> tuple[list[Batch], bool]:
    """Return the batches of a log up to the first one that its disk has damaged.

    The second value is True if there is such a batch.
    """
    batches: list[Batch] = []
    try:
        for segment in log.segments:
            for batch in segment.all_batches():
                if log.holes and batch.last_offset >= log.holes[0].start:
                    return batches, True
                batches.append(batch)
    except DamagedRecords:
        return batches, True
    return batches, False
