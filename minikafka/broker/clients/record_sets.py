"""Sets of records. After a loss, two records have had one offset, and only the leader epoch tells them apart."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from math import inf
from typing import TypeAlias

from minikafka.core.base.ids import LeaderEpoch, Offset
from minikafka.core.base.number_ranges import NumberRanges
from minikafka.core.log.log_memory import DamagedRecords
from minikafka.core.records.batch import Batch
lazy from minikafka.core.log.partition_log import PartitionLog
lazy from minikafka.core.records.record_parser import decode_records

RANGES_MAX = 1_000
"""A set with more ranges forgets the lower half of them."""
_READ_BYTES = 256 << 10

Piece: TypeAlias = tuple[Offset, Offset, LeaderEpoch]
"""The first offset, the exclusive end, and the epoch of consecutive records."""


class RecordSet:
    """Ranges of offsets for each leader epoch. Only `add` changes a set.

    >>> records = RecordSet([(0, 5, 0), (3, 4, 1)])
    >>> list(records - RecordSet([(2, 9, 0)]))
    [(0, 2, 0), (3, 4, 1)]
    """

    __slots__ = ("_by_epoch",)

    def __init__(self, pieces: Iterable[Piece] = ()) -> None:
        self._by_epoch: dict[LeaderEpoch, NumberRanges] = {}
        for piece in pieces:
            self.add(*piece)

    def __iter__(self) -> Iterator[Piece]:
        return ((part.start, part.stop, epoch) for epoch, ranges in self._by_epoch.items() for part in ranges)

    def __bool__(self) -> bool:
        return bool(self._by_epoch)

    def __or__(self, other: RecordSet) -> RecordSet:
        return RecordSet((*self, *other))

    def __sub__(self, other: RecordSet) -> RecordSet:
        return RecordSet(gap for piece in self for gap in other.gaps_within(*piece))

    def __and__(self, other: RecordSet) -> RecordSet:
        return self - (self - other)

    def copy(self) -> RecordSet:
        """Return an equal set."""
        copy = RecordSet()
        copy._by_epoch = {epoch: ranges.copy() for epoch, ranges in self._by_epoch.items()}
        return copy

    def add(self, start: Offset, end: Offset, epoch: LeaderEpoch) -> None:
        """Add consecutive records, if there are any."""
        if start < end:
            if epoch not in self._by_epoch:
                self._by_epoch[epoch] = NumberRanges()
            self._by_epoch[epoch].add(start, end - start)

    def gaps_within(self, start: Offset, end: Offset, epoch: LeaderEpoch) -> list[Piece]:
        """Return the parts of a piece that the set lacks."""
        if epoch not in self._by_epoch:
            return [(start, end, epoch)]
        return [(gap.start, gap.stop, epoch) for gap in self._by_epoch[epoch].gaps_within(start, end)]

    def between(self, start: Offset, end: float) -> RecordSet:
        """Return the records from one offset to before another, which may be infinity."""
        return RecordSet((max(first, start), int(min(stop, end)), epoch) for first, stop, epoch in self)

    def offsets_before_epoch(self, epoch: float) -> NumberRanges:
        """Return the offsets of the records in earlier epochs."""
        return NumberRanges(range(start, end) for start, end, own in self if own < epoch)

    def offset_to_forget_below(self) -> Offset:
        """Return 0, unless the set has more than `RANGES_MAX` ranges."""
        ends = sorted(end for _, end, _ in self)
        return ends[-RANGES_MAX // 2] if len(ends) > RANGES_MAX else 0


def offsets_in_log(log: PartitionLog, start: Offset, end: Offset) -> RecordSet:
    """Return a range of a log without reading it, so markers and the offsets of compacted records are included."""
    entries = log.epochs.entries
    ends = [first for _, first in entries[1:]] + [end]
    return RecordSet(
        (max(start, first), min(end, stop), epoch) for (epoch, first), stop in zip(entries, ends, strict=False)
    )


@dataclass
class ReadBudget:
    """Limits what a report reads. Once it is used up, the rest of a range counts as records.

    Attributes:
        is_exact: False once that has happened.
    """

    left_bytes: float = inf
    is_exact: bool = True


def readable_records(
    log: PartitionLog, start: Offset, end: Offset, budget: ReadBudget | None = None
) -> Iterator[Piece]:
    """Yield the records in a range that any consumer would get, without markers and aborted records."""
    transactions = log.producers.transactions
    first = stop = epoch = 0
    for batch in _undamaged_batches(log, start, end):
        if budget is not None:
            if budget.left_bytes <= 0 and first < stop:
                budget.is_exact, stop = False, end
                break
            budget.left_bytes -= batch.size
        if batch.is_control or not batch.record_count:
            continue
        if batch.is_transactional and transactions.is_aborted(batch.producer_id, batch.base_offset):
            continue
        parts = [(batch.base_offset, batch.next_offset)]
        if batch.record_count < batch.next_offset - batch.base_offset:  # it is compacted
            parts = [(record.offset, record.offset + 1) for record in decode_records(batch)]
        for part_start, part_end in parts:
            if part_start != stop or batch.leader_epoch != epoch:
                yield max(first, start), min(stop, end), epoch
                first, epoch = part_start, batch.leader_epoch
            stop = part_end
    yield max(first, start), min(stop, end), epoch


def _undamaged_batches(log: PartitionLog, start: Offset, end: Offset) -> Iterator[Batch]:
    """Damaged records are lost for every group, so `lost_records` names them."""
    holes = NumberRanges(range(hole.start, hole.end) for hole in log.holes)
    for part in holes.gaps_within(start, end):
        offset = part.start
        with suppress(DamagedRecords):
            while offset < part.stop:
                batches = log.read(offset, _READ_BYTES, log.log_end_offset, at_least_one=True).batches
                yield from (batch for batch in batches if batch.base_offset < part.stop)
                offset = batches[-1].next_offset if batches else part.stop
