"""Chooses the records that a member of a share group gets from one partition.

Records that were released are delivered before new ones, in offset order, batch by batch. A record
that was delivered often is delivered with fewer others, and alone at its last attempt, so that
one record that no member can process does not use up the attempts of the others.
Counterpart: SharePartition.acquire and what it calls. KIP-932, KIP-1206.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from enum import IntEnum
from typing import NamedTuple

from minikafka.core.base.ids import Offset
from minikafka.core.shares.in_flight import InFlightBatch, InFlightRanges, RecordRange
from minikafka.core.shares.state_batches import RecordState

_THROTTLED_MIN = 2


class AcquireMode(IntEnum):
    """The meaning of `max_records`: a consumer's `share.acquire.mode`, by Kafka's numbers."""

    BATCH_OPTIMIZED = 0
    """A limit that the end of a batch may exceed."""
    RECORD_LIMIT = 1
    """A strict limit."""


class AcquiredRecords(NamedTuple):
    """Records that were delivered to a member; both ends are inclusive."""

    first: Offset
    last: Offset
    delivery_count: int


class Acquisition:
    """Selects and locks the records of one partition for one ShareFetch request.

    Args:
        batches: first and last offset of each batch that was read from the log, both inclusive.
        batch_size: split new records into pieces of about this many, at the ends of batches.
        delivery_count_limit: the maximum number of delivery attempts for a record.
        lock: gives records to the member.

    Attributes:
        acquired: the records that the member got.
        end_offset: exclusive; the end of the new records, or 0.
    """

    def __init__(
        self,
        flight: InFlightRanges,
        batches: Sequence[tuple[Offset, Offset]],
        *,
        mode: AcquireMode,
        batch_size: int,
        delivery_count_limit: int,
        lock: Callable[[RecordRange], None],
    ) -> None:
        self.acquired: list[AcquiredRecords] = []
        self.end_offset: Offset = 0
        self._flight = flight
        self._batches = batches
        self._strict = mode is AcquireMode.RECORD_LIMIT
        self._batch_size = batch_size
        self._deliveries = delivery_count_limit
        self._throttled_from = max(_THROTTLED_MIN, (delivery_count_limit + 1) // 2)
        self._lock = lock

    def acquire_records(self, position: Offset, last: Offset, max_records: int) -> None:
        """Acquire up to `max_records` records from `position` to `last`, inclusive."""
        records_left = max_records
        while position <= last and records_left > 0:
            records = next(self._flight.ranges_from(position), None)
            if records is None or records.first > position:
                end = last if records is None else min(last, records.first - 1)
                records_left -= self._acquire_new_records(position, end, records_left)
                position = end + 1
                continue
            if records.in_flight_batch is None:
                position = records.last + 1
                continue
            count, may_continue = self._acquire_released_records(records.in_flight_batch, last, records_left)
            records_left -= count
            if not may_continue:
                return
            position = records.in_flight_batch.last + 1

    # --- new records -----------------------------------------------------------------------

    def _acquire_new_records(self, first: Offset, last: Offset, records_left: int) -> int:
        """Deliver records for the first time; return how many."""
        if records_left < last - first + 1:
            last = min(last, _end_of_batch_containing(self._batches, first + records_left - 1))
        self.end_offset = last + 1
        if not self._strict:
            for begin, end in _split_at_batch_boundaries(self._batches, first, last, self._batch_size):
                self._lock_new_range(InFlightBatch(begin, end), begin, end)
            return last - first + 1
        in_flight_batch = InFlightBatch(first, last)
        until = min(last, first + records_left - 1)
        self._lock_new_range(in_flight_batch, first, until)
        if until < last:
            in_flight_batch.is_divided = True
            self._flight.insert(RecordRange(until + 1, last, RecordState.AVAILABLE, 0, in_flight_batch=in_flight_batch))
        return until - first + 1

    def _lock_new_range(self, in_flight_batch: InFlightBatch, first: Offset, last: Offset) -> None:
        new = RecordRange(first, last, RecordState.AVAILABLE, 0, in_flight_batch=in_flight_batch)
        self._flight.insert(new)
        self._lock(new)
        self.acquired.append(AcquiredRecords(first, last, new.delivery_count))

    # --- released records ------------------------------------------------------------------

    def _acquire_released_records(
        self, in_flight_batch: InFlightBatch, last: Offset, records_left: int
    ) -> tuple[int, bool]:
        """Deliver released records of a batch; return how many, and whether more may follow."""
        first = self._batches[0][0]
        available = [
            records
            for records in self._flight.ranges_overlapping(
                max(first, in_flight_batch.first), min(last, in_flight_batch.last)
            )
            if records.is_available
        ]
        if not available:
            return 0, True
        throttled = max(records.delivery_count for records in available) >= self._throttled_from
        if throttled and self.acquired:
            return 0, False
        if throttled or (self._strict and in_flight_batch.offset_count > records_left):
            taken = self._acquire_single_records(in_flight_batch, available, first, last, records_left)
        else:
            taken = []
            for records in self._clip_ranges(available, first, last):
                self._lock(records)
                taken.append(AcquiredRecords(records.first, records.last, records.delivery_count))
        self.acquired += _merge_adjacent(taken)
        return sum(records.last - records.first + 1 for records in taken), not throttled

    def _acquire_single_records(
        self,
        in_flight_batch: InFlightBatch,
        available: Iterable[RecordRange],
        first: Offset,
        last: Offset,
        records_left: int,
    ) -> list[AcquiredRecords]:
        """Deliver single records of a batch until a limit is reached."""
        taken: list[AcquiredRecords] = []
        limit: int | None = None
        alone = self._deliveries > _THROTTLED_MIN
        for records in self._split_into_single_records(available, first, last):
            if alone and taken and records.delivery_count == self._deliveries - 1:
                break
            times = records.delivery_count - self._throttled_from
            if times >= 0 and limit is None:
                limit = max(1, in_flight_batch.offset_count >> (times + 1))
            self._lock(records)
            taken.append(AcquiredRecords(records.first, records.last, records.delivery_count))
            if alone and records.delivery_count == self._deliveries:
                break
            if len(taken) == limit or (self._strict and len(taken) == records_left):
                break
        return taken

    def _split_into_single_records(
        self, available: Iterable[RecordRange], first: Offset, last: Offset
    ) -> Iterator[RecordRange]:
        for records in available:
            for single in self._flight.split_into_offsets(records):
                if first <= single.first <= last:
                    yield single

    def _clip_ranges(self, available: Iterable[RecordRange], first: Offset, last: Offset) -> Iterator[RecordRange]:
        """Yield ranges from `first` to `last`; divide those that lie partly outside."""
        for records in available:
            if first <= records.first and records.last <= last:
                yield records
            else:
                yield from self._split_into_single_records((records,), first, last)


def subtract_ranges(
    acquired: Iterable[AcquiredRecords], removed: Iterable[tuple[Offset, Offset]]
) -> list[AcquiredRecords]:
    """Return acquired records without these ranges, whose ends are inclusive.

    >>> subtract_ranges([AcquiredRecords(0, 9, 1)], [(0, 1), (4, 5)])
    [AcquiredRecords(first=2, last=3, delivery_count=1), AcquiredRecords(first=6, last=9, delivery_count=1)]
    """
    records_left = list(acquired)
    for first, last in removed:
        parts = []
        for records in records_left:
            if records.last < first or records.first > last:
                parts.append(records)
                continue
            if records.first < first:
                parts.append(records._replace(last=first - 1))
            if records.last > last:
                parts.append(records._replace(first=last + 1))
        records_left = parts
    return records_left


def _merge_adjacent(acquired_ranges: Iterable[AcquiredRecords]) -> list[AcquiredRecords]:
    """Merge neighbours with the same delivery count."""
    merged: list[AcquiredRecords] = []
    for records in acquired_ranges:
        if merged and merged[-1].last + 1 == records.first and merged[-1].delivery_count == records.delivery_count:
            merged[-1] = merged[-1]._replace(last=records.last)
        else:
            merged.append(records)
    return merged


def _end_of_batch_containing(batches: Sequence[tuple[Offset, Offset]], offset: Offset) -> Offset:
    """Return the last offset of the batch that contains an offset; without one, the offset itself."""
    return next((last for first, last in batches if first <= offset <= last), offset)


def _split_at_batch_boundaries(
    batches: Sequence[tuple[Offset, Offset]], first: Offset, last: Offset, batch_size: int
) -> list[tuple[Offset, Offset]]:
    """Split a range at the starts of batches, into pieces of at least `batch_size` except the last."""
    pieces = []
    if last - first + 1 > batch_size:
        for base, _ in batches:
            if base > last:
                break
            if base - first >= max(1, batch_size):
                pieces.append((first, base - 1))
                first = base
    pieces.append((first, last))
    return pieces
