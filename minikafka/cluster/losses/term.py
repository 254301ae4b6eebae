"""What one leader has promised in one leader epoch."""

from __future__ import annotations

from collections import deque
from copy import copy
from typing import TYPE_CHECKING, NamedTuple

from minikafka.cluster.losses.offset_ranges import Range, Ranges, difference, intersection, union
from minikafka.cluster.views.known_commits import CommitPoint

if TYPE_CHECKING:
    from minikafka.cluster.losses.causes import Succession
    from minikafka.cluster.losses.leader_log import LeaderLog
    from minikafka.core.base.ids import BrokerId, LeaderEpoch, Offset, ProducerId
    from minikafka.core.log.partition_log import PartitionLog
    from minikafka.core.records.batch import Batch


class UnmarkedCommit(NamedTuple):
    """A committed transaction whose marker is lost. The producer's next abort then seems to include it.

    Args:
        end: exclusive end of the offsets that have survived.
        epoch: that of the last of these offsets.
    """

    producer: ProducerId
    start: Offset
    end: Offset
    epoch: LeaderEpoch

    def includes(self, batch: Batch) -> bool:
        """Return True if a transactional batch belongs to this transaction."""
        is_inside = self.start <= batch.base_offset < self.end and batch.leader_epoch <= self.epoch
        return is_inside and batch.producer_id == self.producer


class Term:
    """The promises of one leader: its own, and those that it has inherited.

    Attributes:
        has_ended: the leader has resigned, or its process has ended.
        blanks: the offsets for which its log has placeholders or gaps instead of damaged records.
        succession: how it was replaced; None for the latest leader.
        compared: the promises that were passed on, or counted as lost.
        has_reported: an event has named some of its losses.
    """

    __slots__ = (
        "_acked",
        "_inherited_end",
        "_replaced_at",
        "batches",
        "blanks",
        "broker",
        "compared",
        "epoch",
        "has_ended",
        "has_reported",
        "succession",
    )

    def __init__(self, broker: BrokerId, epoch: LeaderEpoch, batches: LeaderLog) -> None:
        self.broker = broker
        self.epoch = epoch
        self.batches = batches
        self.has_ended = self.has_reported = False
        self.blanks: Ranges = ()
        self.compared: Ranges = ()
        self.succession: Succession | None = None
        # The ranges that were accepted with acks=1, and may not be committed yet.
        self._acked: deque[Range] | None = None
        self._inherited_end = self._replaced_at = 0

    @property
    def log(self) -> PartitionLog:
        """The offsets and epochs of the leader's log."""
        return self.batches.log

    @property
    def committed_end(self) -> Offset:
        """The end of the committed records. A new leader's high watermark can be lower (KIP-207)."""
        return max(self._inherited_end, self.batches.log.high_watermark)

    def ended_copy(self) -> Term:
        """Return the term as if its process ended now, for a snapshot."""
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
        if acked and acked[-1][1] == batch.base_offset:
            acked[-1] = acked[-1][0], batch.last_offset + 1
            return
        committed_end = self.committed_end
        while acked and acked[0][1] <= committed_end:
            acked.popleft()
        acked.append((batch.base_offset, batch.last_offset + 1))

    def inherit(self, committed_end: Offset, acked: Ranges) -> None:
        """Take over the promises of a former leader, whose records this log has."""
        self._inherited_end = max(self._inherited_end, committed_end)
        if acked:
            self._acked = deque(union(acked, self._acked or ()))

    def uncommitted_promises(self) -> list[Range]:
        """Return the offsets that were accepted with acks=1, and are not committed."""
        return difference(self._acked or (), [(0, self.committed_end)])

    def promises(self) -> list[Range]:
        """Return the promised offsets that have not been deleted."""
        return union([(self.log.log_start_offset, self.committed_end)], self.uncommitted_promises())

    def be_replaced(self, succession: Succession) -> None:
        """Note that a later leader has started. This leader may not know that, and go on writing."""
        self.succession = succession
        self._replaced_at = self.log.log_end_offset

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

    def commits_unknown_to(self, later: PartitionLog) -> list[UnmarkedCommit]:
        """Return the transactions that this log has committed, and that are still open in a later log."""
        producers = self.log.producers
        commits = []
        for producer, entry in later.producers.entries.items():
            start, own = entry.transaction_start, producers.entries.get(producer)
            if start is None or own is None or (own.transaction_start is not None and own.transaction_start <= start):
                continue
            end = self.shared_end(later)
            if start < end and not producers.transactions.is_aborted(producer, start):
                commits.append(UnmarkedCommit(producer, start, end, later.epochs.epoch_of(end - 1)))
        return commits

    def pass_promises_to(self, latest: Term) -> list[Range]:
        """Give the latest leader the new promises that it can keep; return the other ones."""
        promises = difference(difference(self.promises(), self.compared), self.blanks)
        if not promises:
            return []
        self.compared = union(self.compared, promises)
        shared_end = self.shared_end(latest.log)
        latest.inherit(
            min(self.committed_end, shared_end), intersection(self.uncommitted_promises(), [(0, shared_end)])
        )
        return difference(promises, difference([(0, shared_end)], latest.blanks))
