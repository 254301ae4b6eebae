"""A partition as a broker hosts it: the log, the role, and the requests that wait for changes."""

from __future__ import annotations

from minikafka.broker.purgatory import Condition
from minikafka.core.base.ids import TopicId, TopicPartition
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.replication.follower import PartitionFollower
from minikafka.core.replication.leader import PartitionLeader


class Partition:
    """A replica on this broker.

    Invariant: at most one of `leader` and `follower` is set; both are None while the leader is
    unknown.

    Attributes:
        log_end_moved: wakes the fetches of followers; also on every change of role.
        moved: True if the replica was deleted here because other brokers host the partition
            now.
        internal: True for the metadata log, which brokers follow and clients never see.
        is_held: True if the log was opened with holes, and the leader has not responded to the
            request for a copy. The replica does not follow until then, so it cannot join the ISR.
        is_doubtful: True while a log from files may lack committed records. It follows, but
            serves no consumer.
        is_last_resort: True while the partition has no leader, and the controller waits for
            `IncompleteLogRecovery` to compare this log with the other replicas.
        high_watermark_moved: wakes the fetches of consumers and produce requests with acks=all;
            also on every change of the role, the ISR or a log start offset.
    """

    __slots__ = (
        "deleted",
        "follower",
        "high_watermark_moved",
        "internal",
        "is_doubtful",
        "is_held",
        "is_last_resort",
        "leader",
        "log",
        "log_end_moved",
        "moved",
        "topic_id",
        "topic_partition",
    )

    def __init__(
        self, topic_partition: TopicPartition, topic_id: TopicId, log: PartitionLog, *, internal: bool = False
    ) -> None:
        self.topic_partition = topic_partition
        self.topic_id = topic_id
        self.log = log
        self.leader: PartitionLeader | None = None
        self.follower: PartitionFollower | None = None
        self.deleted = False
        self.moved = self.is_doubtful = self.is_last_resort = False
        self.internal = internal
        self.is_held = bool(log.holes)
        self.log_end_moved = Condition(self)
        self.high_watermark_moved = Condition(self)

    @property
    def needs_comparison(self) -> bool:
        """True if `IncompleteLogRecovery` has work to do for this replica, or may get some."""
        return self.is_doubtful or self.is_last_resort

    def wake_waiting_requests(self) -> None:
        """Wake every request that waits for this partition."""
        self.log_end_moved.notify_watchers()
        self.high_watermark_moved.notify_watchers()
