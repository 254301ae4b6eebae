"""A segment whose older batches are only in its file.

A log on a disk can be larger than the memory of its broker. Reads find old batches with the
sparse indexes, and check them: a damaged batch is an error to the reader. Counterparts:
LogSegment.read, LogSegment.translateOffset.
"""

from collections.abc import Iterator
from typing import NamedTuple, override

from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import NO_LEADER_EPOCH, NO_TIMESTAMP, Offset
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.file_batches import read_batches_without_crc_check
from minikafka.core.log.log_memory import DamagedRecords, LogMemory
from minikafka.core.log.segment import Segment, Slice
from minikafka.core.log.segment_index import IndexEntry, IndexVerifier, SegmentIndex
from minikafka.core.log.storage import Storage
from minikafka.core.records.batch import HEADER_BYTES, MAGIC_POSITION, MAGIC_V2, Batch, check_crc

_PART_BYTES = 1 << 20
_HEADERS_BYTES = 8192
_INDEXES = (".index", ".timeindex")


class _Location(NamedTuple):
    """The file position of a batch, and the end offset of the previous batch."""

    position: int
    end_before: Offset


class StoredSegment(Segment):
    """A segment with only its newest batches in memory.

    Args:
        memory: the memory budget of the broker; it decides how many batches stay.

    Attributes:
        has_gaps: compaction may have left gaps between the batches.
    """

    __slots__ = (
        "_epochs",
        "_epochs_below",
        "_first_timestamp_ms",
        "_index",
        "_last_header",
        "_memory",
        "_saved",
        "_storage",
        "_truncations",
        "has_gaps",
    )

    # _epochs, _epochs_below: the epochs of the batches that the start has not read.
    # _saved: how many bytes of the two indexes are in their files.
    # _truncations: counts them, so that a scan that has paused notices that its bytes are outdated.

    def __init__(self, log_name: str, base_offset: Offset, storage: Storage, memory: LogMemory) -> None:
        super().__init__(log_name, base_offset)
        self._storage = storage
        self._memory = memory
        self._index = SegmentIndex(base_offset, memory.index_interval_bytes)
        self._saved = (0, 0)
        self._epochs = EpochCache()
        self._epochs_below = 0
        self._first_timestamp_ms: int | None = None  # not read yet
        self._last_header: Batch | None = None  # of the batches that are only in the file
        self._truncations = 0
        self.has_gaps = False

    @property
    @override
    def first_timestamp_ms(self) -> int:
        """The timestamp of the first batch, or -1."""
        if not self.size:
            return NO_TIMESTAMP
        if self._first_timestamp_ms is None:
            try:
                _, header = next(self._read_batch_headers(0, self.size))
            except DamagedRecords as damage:
                self._memory.on_damage(damage)
                return NO_TIMESTAMP
            self._first_timestamp_ms = header.max_timestamp_ms
        return self._first_timestamp_ms

    @property
    @override
    def last_header(self) -> Batch | None:
        """The last batch, perhaps without its records; None if the segment is empty."""
        return self.batches[-1] if self.batches else self._last_header

    @property
    @override
    def is_in_memory(self) -> bool:
        """True if no batch has to be read from the file."""
        return not self._start

    @override
    def index_entry_before(self, offset: Offset) -> IndexEntry | None:
        """Return where in the file a search for `offset` can begin; None for its start. Reads no file."""
        return self._index.floor_entry(offset)

    @override
    def append(self, batch: Batch) -> None:
        """Add a batch that is in the file; its offsets follow those of all others."""
        position = self.size
        size = batch.size
        if not position:
            self._first_timestamp_ms = batch.max_timestamp_ms
        if batch.base_offset != self.next_offset:
            self.has_gaps = True
        self._memory.reserve_for_batch(self, size)
        super().append(batch)
        timestamp_ms = batch.max_timestamp_ms if batch.record_count else NO_TIMESTAMP
        self._index.index_batch(batch.last_offset, position, size, timestamp_ms)

    def evict_oldest_batches(self, count: int) -> None:
        """Drop the `count` oldest batches from memory; they stay in the file."""
        last = self.batches[count - 1]
        self._memory.subtract_freed_batches(count, self._ends[count - 1] - self._start)
        self._start = self._ends[count - 1]
        self._start_offset = last.next_offset
        self._start_timestamp_ms = self._max_timestamps[count - 1]
        self._last_header = _parse_batch_header(last.view)
        for entries in (self.batches, self._base_offsets, self._ends, self._max_timestamps):
            del entries[:count]

    @override
    def close(self) -> None:
        """Release the memory of a segment that has left the log; it has no batches then."""
        self._truncations += 1
        self._evict_cached_batches()
        self._start = 0
        self._start_offset = self.base_offset
        self.truncate_from_batch_index(0)

    @override
    def with_all_batches_in_memory(self) -> Segment:
        """Return a segment with the same batches, all of them in memory."""
        segment = Segment(self.name.rpartition("/")[0], self.base_offset)
        for batch in self.all_batches():
            segment.append(batch)
        return segment

    @override
    def batches_from(self, offset: Offset) -> Iterator[Batch]:
        """Yield the batches from the one that contains `offset` on.

        Those that are only in the file are read a part at a time.

        Raises:
            DamagedRecords: from the iterator.
        """
        while batches := self.read(offset, _PART_BYTES, self.next_offset, True).batches:
            yield from batches
            offset = batches[-1].next_offset

    def scan_batches(self) -> Iterator[Batch]:
        """Yield all batches, and read each byte of the file once. The segment may change meanwhile.

        Raises:
            DamagedRecords: from the iterator.
        """
        offset = self.base_offset
        truncations = self._truncations
        try:
            for batch in self._batches_on_disk_from(offset) if self._start else ():
                yield batch
                offset = batch.next_offset
                if self._truncations != truncations:
                    break
        except DamagedRecords as damage:
            self._memory.on_damage(damage)
            raise
        yield from self.batches_from(offset)

    @override
    def batch_header_for_offset(self, offset: Offset) -> Batch | None:
        """Return the first batch that ends at or after `offset`, perhaps without its records."""
        if offset >= self._start_offset or not self._start:
            return super().batch_header_for_offset(offset)
        return next(self._read_batch_headers(self._locate_offset(offset).position, self.size))[1]

    @override
    def file_position_of(self, offset: Offset) -> int:
        """Return the file position of the first batch that ends at or after `offset`."""
        if offset >= self._start_offset:
            return super().file_position_of(offset)
        try:
            return self._locate_offset(offset).position
        except DamagedRecords as damage:
            return damage.position

    @override
    def read(self, offset: Offset, max_bytes: int, end_offset: Offset, at_least_one: bool) -> Slice:
        """Return whole batches, from the one that contains `offset` on; see `ReadableLog.read`.

        Raises:
            DamagedRecords: a batch in the file is damaged, and no batch before it fits.
        """
        if offset >= self._start_offset:
            return super().read(offset, max_bytes, end_offset, at_least_one)
        batches: list[Batch] = []
        size = 0
        try:
            for batch in self._batches_on_disk_from(offset, max_bytes):
                fits = size + batch.size <= max_bytes or (at_least_one and not batches)
                if not fits or batch.last_offset >= end_offset:
                    return Slice(batches, size)
                batches.append(batch)
                size += batch.size
        except DamagedRecords as damage:
            if not batches:
                self._memory.on_damage(damage)
                raise
            return Slice(batches, size)
        more = super().read(self._start_offset, max_bytes - size, end_offset, at_least_one and not batches)
        return Slice(batches + more.batches, size + more.size)

    @override
    def batches_since_timestamp(self, timestamp_ms: int) -> Iterator[Batch]:
        """Yield the batches from the first one with a record at or after `timestamp_ms`."""
        if self._start_timestamp_ms >= timestamp_ms:
            offset = self._index.search_start_offset_for_timestamp(timestamp_ms)
            for batch in self.batches_from(self.base_offset if offset is None else offset):
                if batch.max_timestamp_ms >= timestamp_ms and batch.record_count:
                    yield batch
            return
        yield from super().batches_since_timestamp(timestamp_ms)

    @override
    def check_undamaged_for_truncation(self, offset: Offset) -> None:
        """Raise DamagedRecords if `truncate_to` would read a damaged part of the file."""
        for boundary in (offset - 1, offset):
            self._locate_offset(boundary, self.size)

    @override
    def truncate_to(self, offset: Offset) -> None:
        """Remove the batches from `offset` on. Call `check_undamaged_for_truncation` first."""
        self._truncations += 1
        if offset >= self._start_offset:
            index = self.batch_index_of(offset)
            removed = self.batches[index:]
            self._memory.subtract_freed_batches(len(removed), sum(batch.size for batch in removed))
            self.truncate_from_batch_index(index)
            self._reindex_tail()
            return
        self._evict_cached_batches()
        self._reset_to_size(self._locate_offset(offset).position)
        self._epochs_below = min(self._epochs_below, self.next_offset)

    def _evict_cached_batches(self) -> None:
        if self.batches:
            self.evict_oldest_batches(len(self.batches))

    def _reset_to_size(self, size: int) -> None:
        """Set the segment to the first `size` bytes of the file, with no batch in memory."""
        self.size = self._start = size
        self._last_header = self._reindex_tail()
        self._start_offset = self.base_offset if self._last_header is None else self._last_header.next_offset
        self._start_timestamp_ms = self._index.latest_ms
        self.truncate_from_batch_index(0)

    # --- files ---

    @property
    @override
    def file_names(self) -> tuple[str, ...]:
        """The names of the files of this segment; the log itself is the last one."""
        return tuple(self._file_name_with_suffix(suffix) for suffix in (*_INDEXES, ".txnindex", ".log"))

    @override
    def save_indexes(self, *, is_closed: bool) -> None:
        """Write both indexes durably.

        Args:
            is_closed: no batch will follow.
        """
        index = self._index
        if is_closed:
            index.append_max_timestamp_entry()
        contents = index.offsets, index.times
        for suffix, data, known in zip(_INDEXES, contents, self._saved, strict=True):
            self._append_unwritten_bytes(self._file_name_with_suffix(suffix), data, known)
        self._saved = len(index.offsets), len(index.times)

    def load_from_stored_indexes(self, end_offset: Offset, epochs: EpochCache) -> None:
        """Adopt the file's batches that end below `end_offset`, by means of the stored indexes.

        Do nothing if the indexes are missing, or do not fit. The file must be read then.
        """
        offsets, times = (self._read_file(self._file_name_with_suffix(suffix)) for suffix in _INDEXES)
        if not offsets:
            return
        interval_bytes = self._memory.index_interval_bytes
        self._index = SegmentIndex(self.base_offset, interval_bytes, offsets, times)
        self._saved = len(self._index.offsets), len(self._index.times)
        try:
            self._reset_to_size(self._position_of_end_offset(end_offset))
        except DamagedRecords:
            self._index = SegmentIndex(self.base_offset, interval_bytes)
            self._saved = (0, 0)
            self._reset_to_size(0)
        self._epochs = epochs
        self._epochs_below = self.next_offset

    def new_index_verifier(self) -> IndexVerifier:
        """Return a check of the current indexes against the current batches."""
        return IndexVerifier(self.base_offset, self._index)

    def _file_name_with_suffix(self, suffix: str) -> str:
        return self.name.removesuffix(".log") + suffix

    def _read_file(self, name: str) -> bytes:
        return b"".join(self._storage.read(name, 0, self._storage.size(name)))

    def _append_unwritten_bytes(self, name: str, data: bytearray, written_bytes: int) -> None:
        """Write `data` durably to a file that already has the first `written_bytes` bytes of it."""
        size = self._storage.size(name)
        if size == len(data) == written_bytes:
            return
        if size > written_bytes:
            self._storage.truncate(name, written_bytes)
        self._storage.append(name, bytes(data[min(size, written_bytes) :]))
        self._storage.fsync(name)

    # --- inside ---

    def _batches_on_disk_from(self, offset: Offset, max_bytes: int = _PART_BYTES) -> Iterator[Batch]:
        """Yield the batches that are only in the file, from the one that contains `offset` on."""
        position, expected = self._locate_offset(offset)
        end = self._start
        part_bytes = min(max(max_bytes, HEADER_BYTES), _PART_BYTES)
        for batch in read_batches_without_crc_check(self._storage, self.name, position, end, part_bytes):
            self._check_batch_offsets(batch, expected, position)
            if batch.last_offset < self._epochs_below:
                epoch = self._epochs.epoch_of_batch(batch.base_offset, batch.last_offset)
                if epoch not in (NO_LEADER_EPOCH, batch.leader_epoch):
                    raise DamagedRecords(self.name, position)
            try:
                check_crc(batch)
            except KafkaError:
                raise DamagedRecords(self.name, position) from None
            yield batch
            expected = batch.next_offset
            position += batch.size
        if position < end:
            raise DamagedRecords(self.name, position)

    def _locate_offset(self, offset: Offset, end: int | None = None) -> _Location:
        """Return the location of the first batch that ends at or after `offset`.

        Args:
            end: the position up to which to search; by default, that of the batches in memory.
        """
        entry = self._index.floor_entry(offset)
        expected = self.base_offset
        end = self._start if end is None else end
        for position, header in self._read_batch_headers(self._position_of_index_entry(entry, end), end):
            if entry is not None and position == entry.position:
                if header.last_offset != entry.offset:
                    raise DamagedRecords(self.name, position)
                expected = header.base_offset
            self._check_batch_offsets(header, expected, position)
            if header.last_offset >= offset:
                return _Location(position, expected)
            expected = header.next_offset
        return _Location(self._start, self._start_offset)

    def _position_of_end_offset(self, end_offset: Offset) -> int:
        """Return the file position after the batches that end at or before `end_offset`."""
        entry = self._index.floor_entry(end_offset - 1)
        end = self._storage.size(self.name)
        start = self._position_of_index_entry(entry, end)
        for position, header in self._read_batch_headers(start, end):
            if entry is not None and position == start and header.last_offset != entry.offset:
                raise DamagedRecords(self.name, position)
            if header.base_offset >= end_offset:
                return position
            if header.next_offset == end_offset:
                return position + header.size  # what follows may be torn
        return end

    def _position_of_index_entry(self, entry: IndexEntry | None, end: int) -> int:
        """Return the position of an entry of the index, which must lie before `end`."""
        if entry is not None and not 0 <= entry.position < end:
            raise DamagedRecords(self.name, 0)
        return 0 if entry is None else entry.position

    def _read_batch_headers(self, position: int, end: int) -> Iterator[tuple[int, Batch]]:
        """Yield the position and the header of each batch between two positions of the file."""
        while position < end:
            size = min(_HEADERS_BYTES, end - position)
            part = memoryview(b"".join(self._storage.read(self.name, position, size)))
            at = 0
            while at + HEADER_BYTES <= len(part):
                header = Batch(part[at : at + HEADER_BYTES])
                is_framed = HEADER_BYTES <= header.size <= end - position - at
                if not is_framed or part[at + MAGIC_POSITION] != MAGIC_V2:
                    raise DamagedRecords(self.name, position + at)
                yield position + at, header
                at += header.size
            if not at:
                raise DamagedRecords(self.name, position)
            position += at

    def _check_batch_offsets(self, batch: Batch, expected: Offset, position: int) -> None:
        """Check the offsets of a batch, which its CRC does not cover."""
        first = batch.base_offset
        follows = first == expected or (self.has_gaps and first > expected)
        if not follows or not first <= batch.last_offset < self.next_offset:
            raise DamagedRecords(self.name, position)

    def _reindex_tail(self) -> Batch | None:
        """Index the last batches again after a truncation; return the header of the last one."""
        entry = self._index.truncate_at(self.size)
        offsets, times = self._saved
        self._saved = min(offsets, len(self._index.offsets)), min(times, len(self._index.times))
        last = None
        for position, header in self._read_batch_headers(self._position_of_index_entry(entry, self.size), self.size):
            timestamp_ms = header.max_timestamp_ms if header.record_count else NO_TIMESTAMP
            self._index.index_batch(header.last_offset, position, header.size, timestamp_ms)
            last = header
        return None if last is None else _parse_batch_header(last.view)


def _parse_batch_header(view: memoryview | bytes) -> Batch:
    """Return a batch without its records, which does not keep their memory."""
    return Batch(memoryview(bytes(view[:HEADER_BYTES])))
