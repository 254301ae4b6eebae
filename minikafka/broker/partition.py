"""A partition as a broker hosts it: the log, the role, and the requests that wait for changes."""

from minikafka.broker.purgatory import Condition
from minikafka.core.base.ids import TopicId, TopicPartition
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.replication.follower import PartitionFollower
from minikafka.core.replication.leader import PartitionLeader


class Partition:
    """A replica on this broker.

    Only `ReplicaManager` changes the fields. A replica is in exactly one of these states:

        state       fields                     way out
        leading     `leader` is set            The metadata names another leader, or none.
        following   `follower` is set          The metadata names this broker, or no leader; or the
                                               replica leaves the ISR in a controlled shutdown.
        idle        neither role, no state     The metadata names a leader. In a controlled
                    below                      shutdown, a replica outside the ISR stays idle.
        held        `is_held`, neither role    The holes are filled, or the leader has responded to the
                                               request for a copy (`LogRepair`); or the replica is
                                               elected; or it lacks records, and starts again empty.
        deleted     `deleted`, neither role    None. If the partition returns, it is a new object.

    A replica starts as held if its log has holes, and otherwise as idle. It never becomes held later.
    Every state can end in deleted. `moved` is set only together with `deleted`, and gives the reason.

    Two more flags do not depend on each other or on `is_held`. They mean nothing in a deleted replica.

        flag             occurs while            way out
        is_doubtful      following, idle, held   The metadata proves that the log has all committed
                                                 records, at the latest when the replica is elected.
                                                 Only the opening of the log sets the flag.
        is_last_resort   idle, held              The partition gets a leader: usually this replica,
                                                 after `IncompleteLogRecovery` has asked for that.

    So a leading replica has no flag set. The metadata log has only the roles, which the quorum assigns.

    Attributes:
        moved: True if the replica was deleted because other brokers host the partition now.
        internal: True for the metadata log, which brokers follow and clients never see.
        is_held: True while a log that was opened with holes must not follow, so that it cannot join the ISR.
        is_doubtful: True while a log from files may lack committed records. It serves no consumer.
        is_last_resort: True while the partition has no leader, and the controller waits for this replica
            to ask for its election. A doubtful one first compares its log with the other replicas.
        log_end_moved: wakes the fetches of followers; also on every change of role.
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
        self.deleted = self.moved = False
        self.is_doubtful = self.is_last_resort = False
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
