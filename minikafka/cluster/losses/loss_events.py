"""Adds the losses of one partition to the history, without an event for each write of a replaced leader."""

from collections.abc import Iterable

from minikafka.cluster.losses.causes import Cause
from minikafka.cluster.losses.leadership import Leadership
from minikafka.cluster.losses.lost_batches import LostBatch, group_by_cause
from minikafka.core.base.ids import TopicPartition
lazy from minikafka.cluster.losses.surroundings import Surroundings


class LossEvents:
    """Gives a replaced leader one event for its first losses, and one when it ends.

    The return of a record is never reported before its loss.
    """

    __slots__ = ("_cluster", "_named", "_partition", "_unreported")

    def __init__(self, partition: TopicPartition, cluster: Surroundings) -> None:
        self._partition = partition
        self._cluster = cluster
        self._named: tuple[Leadership, ...] = ()  # the running leaders that have had their first event
        self._unreported: list[LostBatch] = []  # their later losses

    def has_named(self, leadership: Leadership) -> bool:
        """Return True if the further losses of a running leader can wait until it ends."""
        return leadership in self._named

    def on_compared(self, found: Iterable[tuple[Leadership, list[LostBatch]]]) -> None:
        """Take the new losses of each replaced leader."""
        is_due = False
        for leadership, batches in found:
            self._unreported += batches
            if batches and not self.has_named(leadership):
                self._named += (leadership,)
                is_due = True
            is_due = is_due or leadership.has_ended
        self._named = tuple(each for each in self._named if not each.has_ended)
        if is_due:
            self._report_unreported()

    def report_lost(self, batches: Iterable[LostBatch]) -> None:
        """Add an event for each cause."""
        if losses := group_by_cause(self._partition, batches):
            self._cluster.record(*(loss.event for loss in losses))

    def report_returned(self, batches: Iterable[LostBatch], latest: Leadership) -> None:
        """Add that the latest leader has lost records after all."""
        self._report_unreported()
        cause = Cause("returned", latest.broker, latest.epoch, latest.broker, None)
        self.report_lost(lost._replace(cause=cause, is_hidden=False) for lost in batches)

    def _report_unreported(self) -> None:
        batches, self._unreported = self._unreported, []
        self.report_lost(batches)
