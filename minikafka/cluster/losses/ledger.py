"""The lost batches of one partition, and the ways in which a batch leaves that list."""

from collections.abc import Callable, Iterable

from minikafka.core.base.ids import LeaderEpoch, ProducerId
from minikafka.core.base.number_ranges import NumberRanges
from minikafka.core.records.batch import HEADER_BYTES, Batch
from minikafka.core.records.transaction_markers import decode_marker
lazy from minikafka.cluster.losses.lost_batches import LostBatch, RangesByEpoch


class Ledger:
    """Lost batches, with indexes for the writes that can undo a loss.

    Args:
        count_kept_bytes: gets each change of the memory that the batches take.

    Attributes:
        batches: in the order in which they were added. Do not change the list.
        offsets: the offsets of these batches.
    """

    __slots__ = ("_count_kept_bytes", "_idempotent", "_open_producers", "batches", "offsets")

    def __init__(self, count_kept_bytes: Callable[[int], None]) -> None:
        self.batches: list[LostBatch] = []
        self.offsets: RangesByEpoch = {}
        self._count_kept_bytes = count_kept_bytes
        self._open_producers: set[ProducerId] = set()
        self._idempotent: dict[tuple[ProducerId, int, int], Batch] = {}

    def add(self, batches: list[LostBatch]) -> None:
        """Add batches whose bytes are already counted against the cluster's limit."""
        self.batches += batches
        self.offsets = merge_by_epoch(self.offsets, offsets_by_epoch(batches))
        for lost in batches:
            if lost.open_producer is not None:
                self._open_producers.add(lost.open_producer)
            if lost.batch is not None and lost.batch.producer_id >= 0:
                self._idempotent[_identity(lost.batch)] = lost.batch

    def remove(self, ranges: RangesByEpoch) -> list[LostBatch]:
        """Remove and return the records at these offsets."""
        if not any(ranges.values()):
            return []
        removed = [*lost.parts_in(ranges) for lost in self.batches]
        self._replace_each(lambda lost: lost.parts_outside(ranges))
        return removed

    def on_appended(self, batch: Batch) -> None:
        """Remove a batch that its idempotent producer has sent again, or whose transaction is aborted."""
        producer = batch.producer_id
        if not batch.is_control:
            original = self._idempotent.get(_identity(batch))
            if original is not None and original.view[HEADER_BYTES:] == batch.view[HEADER_BYTES:]:
                self._replace_each(lambda lost: () if lost.batch is original else (lost,))
        elif producer in self._open_producers and (marker := decode_marker(batch)) is not None:
            self._end_transaction(producer, is_committed=marker.committed)

    def _end_transaction(self, producer: ProducerId, *, is_committed: bool) -> None:
        def decide(lost: LostBatch) -> Iterable[LostBatch]:
            if lost.open_producer != producer:
                return (lost,)
            return (lost._replace(open_producer=None),) if is_committed else ()

        self._replace_each(decide)

    def _replace_each(self, replace: Callable[[LostBatch], Iterable[LostBatch]]) -> None:
        former = self.batches
        batches = [*replace(lost) for lost in former]
        self._count_kept_bytes(kept_bytes(batches) - kept_bytes(former))
        self.batches = []
        self.offsets = {}
        self._open_producers.clear()
        self._idempotent.clear()
        self.add(batches)


def offsets_by_epoch(batches: Iterable[LostBatch]) -> RangesByEpoch:
    """Return the offsets of some batches."""
    offsets: dict[LeaderEpoch, NumberRanges] = {}
    for lost in batches:
        offsets.setdefault(lost.epoch, NumberRanges()).add(lost.start, lost.end - lost.start)
    return offsets


def merge_by_epoch(one: RangesByEpoch, other: RangesByEpoch) -> RangesByEpoch:
    """Return the offsets of both."""
    return {**one, **{epoch: one[epoch] | offsets if epoch in one else offsets for epoch, offsets in other.items()}}


def kept_bytes(batches: Iterable[LostBatch]) -> int:
    """Return the memory that some batches take."""
    return sum(lost.kept_bytes for lost in batches)


def _identity(batch: Batch) -> tuple[ProducerId, int, int]:
    return batch.producer_id, batch.producer_epoch, batch.base_sequence
