"""What one leader has promised in one leader epoch."""

from collections import deque
from copy import copy

from minikafka.cluster.views.known_commits import CommitPoint, epoch_ends
from minikafka.core.base.ids import BrokerId, LeaderEpoch, Offset
from minikafka.core.base.number_ranges import NumberRanges
lazy from minikafka.cluster.losses.causes import Succession
lazy from minikafka.cluster.losses.leader_log import LeaderLog
lazy from minikafka.core.log.partition_log import PartitionLog
lazy from minikafka.core.records.batch import Batch

NO_OFFSETS = NumberRanges()
"""Shared by all partitions without damage or losses, so never call its `add`."""


def below(end: Offset) -> NumberRanges:
    """Return all offsets before `end`."""
    return NumberRanges.between(0, end)


class Leadership:
    """The promises of one leader: its own, and those that it has inherited.

    It is the latest leadership until `be_replaced`, and runs until `has_ended` is set. These happen in
    either order. Each promise is compared with a later leader once, so that no loss is counted twice.

    Attributes:
        has_ended: the leader has resigned, or its process has ended.
        blanks: the offsets for which its log has placeholders or gaps instead of damaged records.
        succession: how it was replaced; None for the latest leader.
        weak_end: from this offset on, all records in its log are known to have been written with acks=all.
    """

    __slots__ = (
        "_acked",
        "_compared",
        "_inherited_end",
        "_replaced_at",
        "batches",
        "blanks",
        "broker",
        "epoch",
        "has_ended",
        "succession",
        "weak_end",
    )

    def __init__(self, broker: BrokerId, epoch: LeaderEpoch, batches: LeaderLog) -> None:
        self.broker = broker
        self.epoch = epoch
        self.batches = batches
        self.has_ended = False
        self.blanks = NO_OFFSETS
        self.succession: Succession | None = None
        self.weak_end: Offset = 0
        self._compared = NO_OFFSETS  # the promises that were passed on, or counted as lost
        self._acked: deque[range] | None = None  # accepted with acks=1, and perhaps not committed yet
        self._inherited_end = self._replaced_at = 0

    @property
    def log(self) -> PartitionLog:
        """The offsets and epochs of the leader's log."""
        return self.batches.log

    @property
    def committed_end(self) -> Offset:
        """The end of the committed records. A new leader's high watermark can be lower (KIP-207)."""
        return max(self._inherited_end, self.batches.log.high_watermark)

    def ended_copy(self) -> Leadership:
        """Return the leadership as if its process ended now, for a snapshot."""
        other = copy(self)
        other.batches = self.batches.copy()
        other._acked = copy(self._acked)  # noqa: SLF001 - of the same class
        other.has_ended = True
        return other

    def promise(self, batch: Batch) -> None:
        """Add a batch that was accepted with acks=1. This is the only work for a Produce request."""
        acked = self._acked
        if acked is None:
            acked = self._acked = deque()
        if acked and acked[-1].stop == batch.base_offset:
            acked[-1] = range(acked[-1].start, batch.last_offset + 1)
            return
        committed_end = self.committed_end
        while acked and acked[0].stop <= committed_end:
            acked.popleft()
        acked.append(range(batch.base_offset, batch.last_offset + 1))

    def inherit(self, committed_end: Offset, acked: NumberRanges) -> None:
        """Take over the promises of a former leader, whose records this log has."""
        self._inherited_end = max(self._inherited_end, committed_end)
        if acked:
            self._acked = deque(acked | NumberRanges(self._acked or ()))

    def uncommitted_promises(self) -> NumberRanges:
        """Return the offsets that were accepted with acks=1, and are not committed."""
        return NumberRanges(self._acked) - below(self.committed_end) if self._acked else NO_OFFSETS

    def promises(self) -> NumberRanges:
        """Return the promised offsets that have not been deleted."""
        return NumberRanges.between(self.log.log_start_offset, self.committed_end) | self.uncommitted_promises()

    def disown(self, offsets: NumberRanges) -> None:
        """Leave offsets out of all comparisons, because an earlier leader has answered for them."""
        if offsets:
            self._compared |= offsets

    def take_promises_in(self, holes: NumberRanges) -> NumberRanges:
        """Return the promises in the latest leader's own holes that are not counted as lost yet."""
        new = (holes & self.promises()) - self._compared
        self._compared = (self._compared & self.blanks) | new  # a hole that was filled is a promise again
        return new

    def be_replaced(self, succession: Succession) -> None:
        """Note that a later leader has started. This leader may not know that, and go on writing."""
        self.succession = succession
        self._replaced_at = self.log.log_end_offset

    def offsets_by_epoch(self) -> dict[LeaderEpoch, NumberRanges]:
        """Return the offsets of the log, by the epoch in which they were written."""
        starts = self.log.epochs.entries
        ends = epoch_ends(starts, self.log.log_end_offset)
        return {epoch: NumberRanges.between(start, ends[epoch]) for epoch, start in starts}

    def held_offsets(self, epoch: LeaderEpoch, offsets: NumberRanges) -> NumberRanges:
        """Return those of the offsets at which the log has records of an epoch."""
        held = (offsets & self.offsets_by_epoch().get(epoch, NO_OFFSETS)) - self.blanks
        # In a compacted log, an epoch seems to last until the next batch that compaction has left.
        compacted = held & below(self.log.compaction_gaps_below)
        pieces = (piece for part in compacted for piece in self.batches.current_pieces(part.start, part.stop))
        stored = (range(*piece.batch_offsets) for piece in pieces if piece.batch and piece.batch.leader_epoch == epoch)
        return held - (compacted - NumberRanges(stored))

    def shared_end(self, later: PartitionLog) -> Offset:
        """Return the end of the records that a later log has too, or has deleted."""
        log = self.log
        shared_end = CommitPoint(log.log_end_offset, tuple(log.epochs.entries)).end_in(later)
        if shared_end >= later.log_start_offset:
            return shared_end
        # Retention has removed the epochs to compare. The later log cannot have had an epoch above
        # its first one, nor a record that was written after its leader had started.
        first_epoch = later.epochs.epoch_of(later.log_start_offset)
        ends = [start for epoch, start in log.epochs.entries if epoch > first_epoch >= 0]
        return min(later.log_start_offset, log.log_end_offset if self.succession is None else self._replaced_at, *ends)

    def pass_promises_to(self, latest: Leadership) -> NumberRanges:
        """Give the latest leader the new promises that it can keep; return the other ones."""
        promises = self.promises() - self._compared - self.blanks
        if not promises:
            return NO_OFFSETS
        self._compared |= promises
        shared_end = self.shared_end(latest.log)
        latest.inherit(min(self.committed_end, shared_end), self.uncommitted_promises() & below(shared_end))
        return promises - (below(shared_end) - latest.blanks)
