"""The in-flight records of a share-partition, as ranges of offsets that share a state.

A range is split into single offsets if only a part of it changes. `share_partition` has the
rules of delivery. Counterpart: SharePartition's cachedState, InFlightBatch and InFlightState.
KIP-932.
"""

from bisect import bisect_right
from collections.abc import Iterator
from itertools import takewhile
from operator import attrgetter

from minikafka.core.base.errors import BrokerBug
from minikafka.core.base.ids import Offset
from minikafka.core.shares.state_batches import RecordState, StateBatch

NOBODY = ""
"""The member id of records that no member holds."""


class InFlightBatch:
    """Records that were first delivered together, or were persisted together; both ends inclusive.

    Attributes:
        is_divided: True if its records may have different states. It stays True.
    """

    __slots__ = ("first", "is_divided", "last")

    def __init__(self, first: Offset, last: Offset) -> None:
        self.first = first
        self.last = last
        self.is_divided = False

    @property
    def offset_count(self) -> int:
        """The number of offsets."""
        return self.last - self.first + 1


class RecordRange:
    """Records that share a state; `first` and `last` are inclusive.

    Attributes:
        in_flight_batch: the records with which these were first delivered; None if the log has no
            such records, because compaction removed them.
        member_id: the id of the member that holds the records; NOBODY unless they are acquired.
        deadline_ms: when the lock ends, monotonic; None unless the records are acquired.
        before: the previous state, delivery count, member and deadline while a change is being
            written; else None.
    """

    __slots__ = ("before", "deadline_ms", "delivery_count", "first", "in_flight_batch", "last", "member_id", "state")

    def __init__(
        self,
        first: Offset,
        last: Offset,
        state: RecordState,
        delivery_count: int,
        member_id: str = NOBODY,
        deadline_ms: int | None = None,
        *,
        in_flight_batch: InFlightBatch | None = None,
    ) -> None:
        self.first = first
        self.last = last
        self.in_flight_batch = in_flight_batch
        self.state = state
        self.delivery_count = delivery_count
        self.member_id = member_id
        self.deadline_ms = deadline_ms
        self.before: tuple[RecordState, int, str, int | None] | None = None

    @property
    def offset_count(self) -> int:
        """The number of offsets."""
        return self.last - self.first + 1

    @property
    def is_available(self) -> bool:
        """True if the records can be delivered now."""
        return self.state is RecordState.AVAILABLE and self.before is None

    @property
    def is_acquired(self) -> bool:
        """True if a member holds the records and has not acknowledged them."""
        return self.state is RecordState.ACQUIRED and self.before is None

    @property
    def is_acknowledged_or_archived(self) -> bool:
        """True if the state is final, persisted or not."""
        return self.state in (RecordState.ACKNOWLEDGED, RecordState.ARCHIVED)

    @property
    def is_final_state_persisted(self) -> bool:
        """True if the records will never be delivered again."""
        return self.is_acknowledged_or_archived and self.before is None

    def set_state(
        self, state: RecordState, delivery_count: int, member_id: str = NOBODY, deadline_ms: int | None = None
    ) -> None:
        """Set the state."""
        self.state = state
        self.delivery_count = delivery_count
        self.member_id = member_id
        self.deadline_ms = deadline_ms

    def to_state_batch(self) -> StateBatch:
        """Return the state in the form in which it is persisted."""
        return StateBatch(self.first, self.last, int(self.state), self.delivery_count)


_first = attrgetter("first")


class InFlightRanges:
    """Slices in offset order that do not overlap. Offsets between two slices were never delivered."""

    def __init__(self) -> None:
        self._slices: list[RecordRange] = []

    def __iter__(self) -> Iterator[RecordRange]:
        return iter(self._slices)

    def __len__(self) -> int:
        return len(self._slices)

    def floor_range(self, offset: Offset) -> RecordRange | None:
        """Return the last slice that starts at or below an offset."""
        index = bisect_right(self._slices, offset, key=_first)
        return self._slices[index - 1] if index else None

    def lock_holder_and_deadline(self, offset: Offset) -> tuple[str, int] | None:
        """Return the member that holds a record and the end of its lock, or None."""
        records = self.floor_range(offset)
        if records is None or offset > records.last or not records.is_acquired:
            return None
        assert records.deadline_ms is not None
        return records.member_id, records.deadline_ms

    def ranges_from(self, offset: Offset) -> Iterator[RecordRange]:
        """Yield the slices that end at or above an offset, in order. Do not change them meanwhile."""
        index = bisect_right(self._slices, offset, key=_first)
        if index and self._slices[index - 1].last >= offset:
            index -= 1
        slices = self._slices
        while index < len(slices):
            yield slices[index]
            index += 1

    def ranges_overlapping(self, first: Offset, last: Offset) -> list[RecordRange]:
        """Return the slices that overlap this range; both ends are inclusive."""
        return list(takewhile(lambda records: records.first <= last, self.ranges_from(first)))

    def insert(self, new_range: RecordRange) -> None:
        """Insert a slice that overlaps no other."""
        index = bisect_right(self._slices, new_range.first, key=_first)
        before = self._slices[index - 1] if index else None
        after = self._slices[index] if index < len(self._slices) else None
        if (before is not None and before.last >= new_range.first) or (
            after is not None and after.first <= new_range.last
        ):
            raise BrokerBug(f"{new_range.first}..{new_range.last} overlaps another slice")
        self._slices.insert(index, new_range)

    def split_into_offsets(self, record_range: RecordRange) -> list[RecordRange]:
        """Replace a slice by slices of one offset each, in the same state, and return them."""
        if record_range.before is not None:
            raise BrokerBug(f"{record_range.first}..{record_range.last} has a state change pending")
        if record_range.in_flight_batch is not None:
            record_range.in_flight_batch.is_divided = True
        if record_range.offset_count == 1:
            return [record_range]
        index = bisect_right(self._slices, record_range.first, key=_first) - 1
        assert self._slices[index] is record_range
        parts = [
            RecordRange(
                offset,
                offset,
                record_range.state,
                record_range.delivery_count,
                record_range.member_id,
                record_range.deadline_ms,
                in_flight_batch=record_range.in_flight_batch,
            )
            for offset in range(record_range.first, record_range.last + 1)
        ]
        self._slices[index : index + 1] = parts
        # The lock timer of the replaced slice must not fire.
        record_range.deadline_ms = None
        return parts

    def remove_below(self, start_offset: Offset) -> None:
        """Remove everything below an offset."""
        index = 0
        while index < len(self._slices) and self._slices[index].last < start_offset:
            index += 1
        del self._slices[:index]
        if self._slices and self._slices[0].first < start_offset:
            cut = self._slices[0]
            cut.first = start_offset
            if cut.in_flight_batch is not None:
                cut.in_flight_batch.is_divided = True

    def drop_leading_gap(self, start_offset: Offset) -> Offset:
        """Remove offsets without records at the start, and return the offset that follows them."""
        if self._slices and self._slices[0].in_flight_batch is None and self._slices[0].first == start_offset:
            return self._slices.pop(0).last + 1
        return start_offset

    def delivery_complete_count(self) -> int:
        """Return the number of records that are finished, or will be when they are persisted."""
        return sum(
            records.offset_count
            for records in self._slices
            if records.in_flight_batch is not None and records.is_acknowledged_or_archived
        )

    def drop_leading_finished_records(self, start_offset: Offset) -> Offset:
        """Remove the finished slices at the start, and return the offset that follows them."""
        index = 0
        for records in self._slices:
            if records.first != start_offset or not records.is_final_state_persisted:
                break
            start_offset = records.last + 1
            index += 1
        del self._slices[:index]
        return start_offset
