"""Creates the events of replicas that lose the end of their logs."""

from minikafka.broker.event_history import EventHistory
from minikafka.core.base.event_reasons import TruncationReason
from minikafka.core.base.events import LogTruncated
from minikafka.core.base.ids import BrokerId, LeaderEpoch, Offset
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.replication.follower import PartitionFollower


class Truncations:
    """Collects the truncations of one cause, so that the log can merge them.

    Attributes:
        pending: the events since the last call of `record`.
    """

    def __init__(self, node_id: BrokerId, history: EventHistory) -> None:
        self.pending: list[LogTruncated] = []
        self._node_id = node_id
        self._history = history

    def truncate_diverging_log(self, follower: PartitionFollower, epoch: LeaderEpoch, epoch_end: Offset) -> None:
        """Truncate a follower's log where the leader has reported that it diverges."""
        log = follower.log
        former_start = log.log_start_offset
        former_end = log.log_end_offset
        committed_end = self._history.knowledge.committed_end(log)
        follower.truncate_to_diverging_epoch(epoch, epoch_end)
        self._note_loss("divergence", log, former_end, committed_end, former_start)

    def compare_with_former_process(self, log: PartitionLog) -> None:
        """Note if a log that was just opened is shorter than it was when the broker went down."""
        knowledge = self._history.knowledge
        former = knowledge.take_former_log(self._node_id, log)
        if former is not None and former.log_end_offset > max(log.log_end_offset, former.log_start_offset):
            self._note_loss(
                "disk", log, former.log_end_offset, knowledge.committed_end(former), former.log_start_offset
            )

    def record(self) -> None:
        """Add the pending events to the history."""
        events = self.pending
        self.pending = []
        self._history.record(*events)

    def _note_loss(
        self,
        reason: TruncationReason,
        log: PartitionLog,
        former_end: Offset,
        committed_end: Offset,
        former_start: Offset,
    ) -> None:
        start = max(log.log_end_offset, former_start)
        if start < former_end:
            event = LogTruncated(
                reason=reason,
                broker=self._node_id,
                topic=log.partition.topic,
                partition=log.partition.partition,
                start_offset=start,
                end_offset=former_end,
                committed_count=max(0, committed_end - start),
            )
            self.pending.append(event)
