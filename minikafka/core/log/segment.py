"""One segment of a log: consecutive batches, their indexes, and one file.

The indexes are exact and in memory, with one entry per batch. `stored_segment.py` has segments
that are partly in their files, with Kafka's sparse indexes. Counterpart:
org.apache.kafka.storage.internals.log.LogSegment.
"""

from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from copy import copy

from msgspec import Struct

from minikafka.core.base.ids import NO_TIMESTAMP, Offset
from minikafka.core.records.batch import Batch
lazy from minikafka.core.log.segment_index import IndexEntry

_SUFFIX = ".log"
REPLACEMENT_SUFFIX = ".cleaned"
"""Suffix of the file that compaction writes before it replaces the segments."""

# No batch is later than this, so an empty segment never rolls for its age.
_NEVER = 2**63
# Every batch is later than this, so each append asks the clock.
_ALWAYS = -(2**63) - 1


class AppendInfo(Struct, frozen=True, gc=False):
    """The offsets at which a batch was appended."""

    base_offset: Offset
    last_offset: Offset  # inclusive
    log_append_time_ms: int  # -1 unless the topic has LogAppendTime
    log_start_offset: Offset
    duplicate: bool = False  # appended before; log_append_time_ms is then the batch's timestamp


class Slice(Struct, frozen=True):
    """Consecutive batches of a log, and their size in bytes."""

    batches: list[Batch]
    size: int


def segment_name(log_name: str, base_offset: Offset, suffix: str = _SUFFIX) -> str:
    """Return the name of a segment's file, or of another file with an offset, as in Kafka."""
    return f"{log_name}/{base_offset:020d}{suffix}"


def segment_base_offset(name: str) -> Offset | None:
    """Return the base offset in a segment's file name, or None for any other file."""
    file = name[name.rfind("/") + 1 :]
    digits = file.removesuffix(_SUFFIX)
    return int(digits) if file != digits and len(digits) == 20 and digits.isdecimal() else None


class Segment:
    """Batches with increasing offsets.

    Args:
        log_name: directory of the log.
        base_offset: lower limit of the offsets; the file is named after it.

    Attributes:
        batches: the batches in memory: all, or the newest ones of a `StoredSegment`.
        written_ms: wall-clock time of the last append, if the first batch has no timestamp.
    """

    __slots__ = (
        "_base_offsets",
        "_ends",
        "_max_timestamps",
        "_start",
        "_start_offset",
        "_start_timestamp_ms",
        "base_offset",
        "batches",
        "max_timestamp_ms",
        "name",
        "roll_after_timestamp_ms",
        "size",
        "written_ms",
    )

    # Invariant: the lists below have one entry for each of `batches`.
    # _base_offsets: for the search by offset. _ends: where each batch ends in the file.
    # _max_timestamps: largest timestamp up to and including each batch, so it never decreases.
    # _start, _start_offset, _start_timestamp_ms: bytes, end offset and largest timestamp of the
    # batches before the first of `batches`.

    def __init__(self, log_name: str, base_offset: Offset) -> None:
        self.name = segment_name(log_name, base_offset)
        self.base_offset = base_offset
        self.batches: list[Batch] = []
        self._base_offsets: list[Offset] = []
        self._ends = array("q")
        self._max_timestamps: list[int] = []
        self._start = 0
        self._start_offset = base_offset
        self._start_timestamp_ms = NO_TIMESTAMP
        self.size = 0
        self.max_timestamp_ms = self.written_ms = NO_TIMESTAMP
        self.roll_after_timestamp_ms = _NEVER

    def copy(self) -> Segment:
        """Return an independent copy of the segment."""
        other = copy(self)
        other.batches = self.batches.copy()
        other._base_offsets = self._base_offsets.copy()
        other._ends = self._ends[:]
        other._max_timestamps = self._max_timestamps.copy()
        return other

    @property
    def next_offset(self) -> Offset:
        """The offset after the last batch; the base offset if the segment is empty."""
        return self.batches[-1].last_offset + 1 if self.batches else self._start_offset

    @property
    def first_timestamp_ms(self) -> int:
        """The timestamp of the first batch, or -1."""
        return self.batches[0].max_timestamp_ms if self.batches else NO_TIMESTAMP

    @property
    def largest_timestamp_ms(self) -> int:
        """The largest timestamp or, without one, the time of the last append, as in Kafka."""
        return self.max_timestamp_ms if self.max_timestamp_ms >= 0 else self.written_ms

    @property
    def last_header(self) -> Batch | None:
        """The last batch, perhaps without its records; None if the segment is empty."""
        return self.batches[-1] if self.batches else None

    @property
    def is_in_memory(self) -> bool:
        """True if no batch has to be read from the file."""
        return True

    @property
    def memory_start_offset(self) -> Offset:
        """The offset from which all batches are in memory."""
        return self._start_offset

    def index_entry_before(self, offset: Offset) -> IndexEntry | None:
        """Return where in the file a search for `offset` can begin; None for its start. Reads no file."""
        return None

    def append(self, batch: Batch) -> None:
        """Add a batch whose offsets follow those of all others."""
        self.batches.append(batch)
        self._base_offsets.append(batch.base_offset)
        self.size = size = self.size + batch.size
        self._ends.append(size)
        # Compaction may keep a batch without records, whose timestamp does not count.
        if batch.max_timestamp_ms > self.max_timestamp_ms and batch.record_count:
            self.max_timestamp_ms = batch.max_timestamp_ms
        self._max_timestamps.append(self.max_timestamp_ms)

    def set_roll_deadline(self, segment_ms: int, first: Batch | None = None) -> None:
        """Make the segment roll at a batch `segment_ms` or more later than its first one.

        Args:
            first: the batch that an empty segment gets next.
        """
        if self.size or first is not None:
            first_ms = self.first_timestamp_ms if first is None else first.max_timestamp_ms
            self.roll_after_timestamp_ms = first_ms + segment_ms if first_ms >= 0 else _ALWAYS

    def all_batches(self) -> Iterator[Batch]:
        """Return all batches."""
        return self.batches_from(self.base_offset)

    def batches_from(self, offset: Offset) -> Iterator[Batch]:
        """Return the batches from the one that contains `offset` on, and perhaps earlier ones."""
        return iter(self.batches)

    def batch_index_of(self, offset: Offset) -> int:
        """Return the index of the first batch that ends at or after `offset`."""
        index = bisect_right(self._base_offsets, offset) - 1
        if index < 0 or self.batches[index].last_offset < offset:
            index += 1
        return index

    def batch_header_for_offset(self, offset: Offset) -> Batch | None:
        """Return the first batch that ends at or after `offset`, perhaps without its records."""
        index = self.batch_index_of(offset)
        return self.batches[index] if index < len(self.batches) else None

    def file_position_of(self, offset: Offset) -> int:
        """Return the file position of the first batch that ends at or after `offset`."""
        index = self.batch_index_of(offset)
        return self._ends[index - 1] if index else self._start

    def read(self, offset: Offset, max_bytes: int, end_offset: Offset, at_least_one: bool) -> Slice:
        """Return whole batches, from the one that contains `offset` on; see `ReadableLog.read`."""
        batches = self.batches
        first = bisect_right(self._base_offsets, offset) - 1
        if first < 0 or batches[first].last_offset < offset:
            first += 1
        count = len(batches)
        if first >= count:
            return Slice([], 0)
        stop = count
        if batches[-1].last_offset >= end_offset:
            stop = bisect_left(self._base_offsets, end_offset)
            if stop and batches[stop - 1].last_offset >= end_offset:
                stop -= 1
        ends = self._ends
        start = ends[first - 1] if first else self._start
        if ends[stop - 1] - start > max_bytes:
            fitting = bisect_right(ends, start + max_bytes)
            stop = min(stop, max(fitting, first + 1) if at_least_one else fitting)
        if stop <= first:
            return Slice([], 0)
        return Slice(batches[first:stop], ends[stop - 1] - start)

    def batches_since_timestamp(self, timestamp_ms: int) -> Iterable[Batch]:
        """Return the batches from the first one with a record at or after `timestamp_ms`."""
        return self.batches[bisect_left(self._max_timestamps, timestamp_ms) :]

    def truncate_to(self, offset: Offset) -> None:
        """Remove the batches that reach `offset` or follow it."""
        self.truncate_from_batch_index(self.batch_index_of(offset))

    def truncate_from_batch_index(self, index: int) -> None:
        """Remove the batches in memory from `index` on."""
        for entries in (self._base_offsets, self._ends, self._max_timestamps):
            del entries[index:]
        del self.batches[index:]
        self.size = self._ends[-1] if index else self._start
        self.max_timestamp_ms = self._max_timestamps[-1] if index else self._start_timestamp_ms
        if not self.size:
            self.roll_after_timestamp_ms = _NEVER

    @property
    def file_names(self) -> tuple[str, ...]:
        """The names of the files of this segment; the log itself is the last one."""
        return (self.name,)

    def with_all_batches_in_memory(self) -> Segment:
        """Return a segment with the same batches, all of them in memory."""
        return self

    def check_undamaged_for_truncation(self, offset: Offset) -> None:
        """Raise DamagedRecords if `truncate_to` would read a damaged part of the file."""

    def save_indexes(self, *, is_closed: bool) -> None:
        """Write the indexes durably, if the segment has files for them."""

    def close(self) -> None:
        """Release the memory of a segment that has left the log."""
