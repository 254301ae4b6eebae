"""Persisted record states: ranges of offsets with a state and a delivery count.

Counterpart: SharePartition.RecordState, PersisterStateBatch, PersisterStateBatchCombiner.
KIP-932.
"""

from collections.abc import Iterable
from enum import IntEnum
from heapq import heappop, heappush
from itertools import pairwise
from typing import NamedTuple

from minikafka.core.base.ids import Offset


class RecordState(IntEnum):
    """The delivery state of a record, with Kafka's numbers."""

    AVAILABLE = 0
    """Can be delivered, for the first time or again."""
    ACQUIRED = 1
    """Delivered to one member, until its lock ends; never persisted."""
    ACKNOWLEDGED = 2
    """Processed."""
    ARCHIVING = 3
    """On the way to the dead-letter topic of the group, then archived (KIP-1191)."""
    ARCHIVED = 4
    """Never delivered again: rejected, delivered too often, aborted, or missing from the log."""


class StateBatch(NamedTuple):
    """Records that share a state; `first` and `last` are inclusive."""

    first: Offset
    last: Offset
    state: int
    delivery_count: int


def merge_state_batches(
    earlier_batches: Iterable[StateBatch], later_batches: Iterable[StateBatch], start_offset: Offset
) -> tuple[StateBatch, ...]:
    """Merge two lists into the fewest batches, in offset order and without overlaps.

    If two batches cover the same record, the higher delivery count wins, then the higher state.
    The result therefore does not depend on the order in which they were written.

    Args:
        start_offset: drop everything below it; -1 drops nothing.

    >>> merge_state_batches([StateBatch(0, 9, 0, 1)], [StateBatch(4, 9, 2, 1)], 2)
    (StateBatch(first=2, last=3, state=0, delivery_count=1), StateBatch(first=4, last=9, state=2, delivery_count=1))
    """
    batches = [batch for batch in (*earlier_batches, *later_batches) if batch.last >= start_offset]
    batches.sort(key=lambda batch: batch.first)
    edges = dict.fromkeys(max(batch.first, start_offset) for batch in batches)
    edges |= dict.fromkeys(batch.last + 1 for batch in batches)
    points = sorted(edges)
    combined: list[StateBatch] = []
    # Batches that may cover the current position; the winner is on top.
    open_: list[tuple[int, int, Offset]] = []
    index = 0
    for first, end in pairwise(points):
        while index < len(batches) and batches[index].first <= first:
            batch = batches[index]
            heappush(open_, (-batch.delivery_count, -batch.state, batch.last))
            index += 1
        while open_ and open_[0][2] < first:
            heappop(open_)
        if open_:
            count, state, _ = open_[0]
            _append_or_merge(combined, StateBatch(first, end - 1, -state, -count))
    return tuple(combined)


def _append_or_merge(combined: list[StateBatch], batch: StateBatch) -> None:
    """Append a batch, merged into the last one if it continues it in the same state."""
    if combined and combined[-1].last + 1 == batch.first and combined[-1][2:] == batch[2:]:
        combined[-1] = combined[-1]._replace(last=batch.last)
    else:
        combined.append(batch)
