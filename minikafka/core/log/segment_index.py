"""The offset index and the time index of one segment.

Both are sparse, as in Kafka: one entry for each `index.interval.bytes`. They are kept as the bytes
of their files. In Kafka, the files of an active segment have their full size, and end with zeros.
Counterparts: OffsetIndex, TimeIndex, LogSegment.append. KIP-33.

Layout (big endian): in `.index` the offset i32, relative to the base offset, and the position
i32; in `.timeindex` the timestamp i64 and the relative offset i32.
"""

import struct
from bisect import bisect_left, bisect_right
from typing import NamedTuple

from minikafka.core.base.ids import NO_TIMESTAMP, Offset
from minikafka.core.records.batch import Batch

OFFSET_ENTRY = struct.Struct(">ii")
TIME_ENTRY = struct.Struct(">qi")
_RELATIVE_MAX = 2**31 - 1


class IndexEntry(NamedTuple):
    """The last offset of a batch, and the position of the batch in the file."""

    offset: Offset
    position: int


class SegmentIndex:
    """The positions of some batches of a segment, by offset and by timestamp.

    Args:
        base_offset: the first offset of the segment.
        interval_bytes: the least distance between two entries.
        offsets, times: the content of the files, if there are any. Call `truncate_at` then, and
            `index_batch` for each batch from the last entry on.

    Attributes:
        offsets: the entries of the offset index, as in its file.
        times: the entries of the time index, as in its file.
        latest_ms: the largest timestamp of all batches, or -1.
    """

    __slots__ = ("_base_offset", "_interval_bytes", "_latest_offset", "_since_entry", "latest_ms", "offsets", "times")

    # Invariant: the offsets and positions of the entries rise, and so do timestamps.
    # Invariant: no batch before the offset of an entry of `times` is later than its timestamp.
    # _latest_offset: the last offset of the batch with the largest timestamp.

    def __init__(self, base_offset: Offset, interval_bytes: int, offsets: bytes = b"", times: bytes = b"") -> None:
        self._base_offset = base_offset
        self._interval_bytes = interval_bytes
        self.offsets = _strip_trailing_zeros(offsets, OFFSET_ENTRY.size)
        self.times = _strip_trailing_zeros(times, TIME_ENTRY.size)
        self._since_entry = 0
        self.latest_ms = NO_TIMESTAMP
        self._latest_offset: Offset = -1

    def index_batch(self, last_offset: Offset, position: int, size: int, timestamp_ms: int) -> None:
        """Record a batch that is appended at `position`; add index entries if they are due.

        Args:
            timestamp_ms: the largest timestamp of its records.
        """
        if timestamp_ms > self.latest_ms:
            self.latest_ms = timestamp_ms
            self._latest_offset = last_offset
        if self._since_entry > self._interval_bytes:
            relative = last_offset - self._base_offset
            if max(relative, position) <= _RELATIVE_MAX:
                self.offsets += OFFSET_ENTRY.pack(relative, position)
                self.append_max_timestamp_entry()
            self._since_entry = 0
        self._since_entry += size

    def append_max_timestamp_entry(self) -> None:
        """Add the largest timestamp to the time index, unless the index has it.

        Kafka does so when a segment closes.
        """
        if self.latest_ms > (self._time_entry(-1)[0] if self.times else NO_TIMESTAMP):
            relative = min(self._latest_offset - self._base_offset, _RELATIVE_MAX)
            self.times += TIME_ENTRY.pack(self.latest_ms, relative)

    def floor_entry(self, offset: Offset) -> IndexEntry | None:
        """Return the last entry up to `offset`; None for the start of the file."""
        entry_numbers = range(len(self.offsets) // OFFSET_ENTRY.size)
        relative = offset - self._base_offset
        index = bisect_right(entry_numbers, relative, key=lambda number: self._offset_entry(number)[0]) - 1
        return self._absolute_offset_entry(index) if index >= 0 else None

    def search_start_offset_for_timestamp(self, timestamp_ms: int) -> Offset | None:
        """Return the offset at whose batch a search for `timestamp_ms` can start.

        No earlier batch has a record at or after `timestamp_ms`. None means the start of the
        file.
        """
        entry_numbers = range(len(self.times) // TIME_ENTRY.size)
        index = bisect_right(entry_numbers, timestamp_ms, key=lambda number: self._time_entry(number)[0]) - 1
        return self._base_offset + self._time_entry(index)[1] if index >= 0 else None

    def truncate_at(self, position: int) -> IndexEntry | None:
        """Remove the entries of batches from `position` on; return the last one that is left."""
        entry_numbers = range(len(self.offsets) // OFFSET_ENTRY.size)
        count = bisect_left(entry_numbers, position, key=lambda number: self._offset_entry(number)[1])
        del self.offsets[count * OFFSET_ENTRY.size :]
        last = self._offset_entry(-1)[0] if count else -1
        entry_numbers = range(len(self.times) // TIME_ENTRY.size)
        times = bisect_right(entry_numbers, last, key=lambda number: self._time_entry(number)[1])
        del self.times[times * TIME_ENTRY.size :]
        self.latest_ms = NO_TIMESTAMP
        self._latest_offset = -1
        if times:
            self.latest_ms, relative = self._time_entry(-1)
            self._latest_offset = self._base_offset + relative
        self._since_entry = 0
        return self._absolute_offset_entry(-1) if count else None

    def _offset_entry(self, index: int) -> tuple[int, int]:
        """Return relative offset and position of an entry."""
        at = index * OFFSET_ENTRY.size % len(self.offsets)
        entry: tuple[int, int] = OFFSET_ENTRY.unpack_from(self.offsets, at)
        return entry

    def _time_entry(self, index: int) -> tuple[int, int]:
        """Return timestamp and relative offset of an entry."""
        at = index * TIME_ENTRY.size % len(self.times)
        entry: tuple[int, int] = TIME_ENTRY.unpack_from(self.times, at)
        return entry

    def _absolute_offset_entry(self, index: int) -> IndexEntry:
        relative, position = self._offset_entry(index)
        return IndexEntry(self._base_offset + relative, position)


class IndexVerifier:
    """Compares the entries that an index has now with the batches of its segment, in order.

    Attributes:
        latest_ms: the largest timestamp of the batches so far, or -1.
    """

    def __init__(self, base_offset: Offset, index: SegmentIndex) -> None:
        self._base_offset = base_offset
        self._offset_entries = OFFSET_ENTRY.iter_unpack(bytes(index.offsets))
        self._time_entries = TIME_ENTRY.iter_unpack(bytes(index.times))
        self._offset_entry = next(self._offset_entries, None)
        self._time_entry = next(self._time_entries, None)
        self._position = 0
        self.latest_ms = NO_TIMESTAMP

    @property
    def are_all_entries_checked(self) -> bool:
        """True if each entry has had its batch."""
        return self._offset_entry is None and self._time_entry is None

    def verify_next_batch(self, batch: Batch) -> bool:
        """Take the next batch; return False if an entry contradicts it."""
        relative = batch.last_offset - self._base_offset
        if self._offset_entry is not None and self._offset_entry[0] <= relative:
            if self._offset_entry != (relative, self._position):
                return False
            self._offset_entry = next(self._offset_entries, None)
        self._position += batch.size
        is_latest = batch.record_count > 0 and batch.max_timestamp_ms > self.latest_ms
        if is_latest:
            self.latest_ms = batch.max_timestamp_ms
        if self._time_entry is not None and self._time_entry[1] <= relative:
            if not is_latest or self._time_entry != (self.latest_ms, relative):
                return False
            self._time_entry = next(self._time_entries, None)
        return True


def _strip_trailing_zeros(data: bytes, entry_bytes: int) -> bytearray:
    """Return whole entries without the zeros at their end, which an active segment of Kafka has."""
    used = len(data.rstrip(b"\0"))
    count = min(-(-used // entry_bytes), len(data) // entry_bytes)
    return bytearray(data[: count * entry_bytes])
