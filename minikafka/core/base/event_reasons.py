"""The reasons of each kind of event, and the words for them.

Each function matches all reasons of one type and has no default case, so mypy reports a reason
without words as a missing return statement.
"""

from typing import Literal, TypeAlias, get_args

BrokerReason: TypeAlias = Literal[
    "heartbeat", "registered", "restart", "unfenced", "request", "shutdown", "stopped", "unregistered", "restore"
]
ControllerReason: TypeAlias = Literal["start", "timeout", "resignation", "shutdown", "stopped", "quorum"]
TopicReason: TypeAlias = Literal["request", "restore"]
ReplicasReason: TypeAlias = Literal["created", "reassignment", "restore"]
IsrReason: TypeAlias = Literal[
    "heartbeat",
    "lag",
    "caught_up",
    "shutdown",
    "restart",
    "request",
    "unregistered",
    "reassignment",
    "election",
    "restore",
]
LeaderReason: TypeAlias = Literal["clean", "eligible", "unclean", "preferred", "restore", "offline", "epoch"]
TruncationReason: TypeAlias = Literal["divergence", "disk"]
LossReason: TypeAlias = Literal["failover", "stale_leader", "unflushed", "wiped", "damaged", "returned"]
RetentionReason: TypeAlias = Literal["age", "size"]
ProducerReason: TypeAlias = Literal["duplicate", "out_of_order", "fenced"]
OrderReason: TypeAlias = Literal["overtaken", "partitions"]
CommitReason: TypeAlias = Literal["backwards"]
RebalanceReason: TypeAlias = Literal[
    "join", "leave", "session_timeout", "rebalance_timeout", "subscription", "topics", "rejoin", "coordinator"
]
TransactionReason: TypeAlias = Literal["timeout", "fenced"]
ExpiryReason: TypeAlias = Literal["offsets", "transactional_id"]
RaceReason: TypeAlias = Literal["metadata", "replication", "transaction", "coordinator"]

REASONS: dict[str, tuple[str, ...]] = {
    "broker": get_args(BrokerReason),
    "controller": get_args(ControllerReason),
    "topic_created": get_args(TopicReason),
    "topic_deleted": get_args(TopicReason),
    "replicas": get_args(ReplicasReason),
    "isr": get_args(IsrReason),
    "leader": get_args(LeaderReason),
    "truncation": get_args(TruncationReason),
    "loss": get_args(LossReason),
    "retention": get_args(RetentionReason),
    "producer": get_args(ProducerReason),
    "order": get_args(OrderReason),
    "commit": get_args(CommitReason),
    "rebalance": get_args(RebalanceReason),
    "transaction": get_args(TransactionReason),
    "expiry": get_args(ExpiryReason),
    "race": get_args(RaceReason),
}
"""The reasons of each kind, without the kinds of injected faults."""


def describe_broker_change(reason: BrokerReason, silence_ms: int) -> str:  # noqa: PLR0911 - a table
    """Return what happened to a broker, as the words after its name."""
    match reason:
        case "heartbeat":
            return f"was fenced: {_no_heartbeat(silence_ms)}"
        case "registered":
            return "registered with the controller"
        case "restart":
            return "registered again after a restart"
        case "unfenced":
            return "was unfenced"
        case "request":
            return "was fenced at its own request"
        case "shutdown":
            return "was fenced: it is shutting down"
        case "stopped":
            return "has shut down"
        case "unregistered":
            return "was unregistered"
        case "restore":
            return "was restored from a snapshot"


def describe_controller_cause(reason: ControllerReason) -> str:
    """Return why a broker became the controller or gave up that role; "" for the first election."""
    match reason:
        case "start":
            return ""
        case "timeout":
            return "it had lost contact with the former one"
        case "resignation":
            return "the former one resigned"
        case "shutdown":
            return "it is shutting down"
        case "stopped":
            return "it is down"
        case "quorum":
            return "it lost its majority"


def describe_isr_cause(reason: IsrReason, silence_ms: int) -> str:  # noqa: C901, PLR0911 - a table
    """Return why a replica left or joined the ISR."""
    match reason:
        case "heartbeat":
            return _no_heartbeat(silence_ms)
        case "lag":
            return "too far behind the leader"
        case "caught_up":
            return "caught up with the leader"
        case "shutdown":
            return "controlled shutdown"
        case "restart":
            return "registered again after a restart"
        case "request":
            return "fenced at its own request"
        case "unregistered":
            return "unregistered"
        case "reassignment":
            return "reassignment"
        case "election":
            return "elected from outside the ISR"
        case "restore":
            return "a snapshot was restored"


def describe_election(reason: LeaderReason) -> str:
    """Return how a partition got its leader, or why it has none."""
    match reason:
        case "clean":
            return "a clean election"
        case "eligible":
            return "an election from the eligible leader replicas"
        case "unclean":
            return "an unclean election"
        case "preferred":
            return "a preferred election"
        case "restore":
            return "the restored snapshot"
        case "offline":
            return "only an unclean election can give it a leader"
        case "epoch":
            return "a new epoch"


def describe_truncation(reason: TruncationReason) -> str:
    """Return what a broker did, as the words between its name and the records."""
    match reason:
        case "divergence":
            return "discarded"
        case "disk":
            return "restarted without"


def describe_loss_cause(reason: LossReason, leader: int | None, previous: int, count: int) -> str:
    """Return why a leader lacks `count` records that the leader `previous` had."""
    them = "it" if count == 1 else "them"
    match reason:
        case "failover":
            successor = "leads again" if leader == previous else f"broker {leader} became the leader"
            return f"broker {previous} accepted {them} with acks=1, and {successor} without {them}"
        case "stale_leader":
            return f"broker {leader} was out of sync, and its election was unclean"
        case "unflushed":
            return f"broker {leader} lost power before it had flushed {them}, and then became the leader"
        case "wiped":
            return f"broker {leader} became the leader after its disk was replaced"
        case "damaged":
            return f"the files of the leader, broker {leader}, are damaged"
        case "returned":
            return f"broker {leader} leads now, and has {them}"


def describe_retention_cause(reason: RetentionReason, limit: int) -> str:
    """Return why retention deleted records, with the config and its value."""
    match reason:
        case "age":
            return f"the timestamps were older than retention.ms={limit}"
        case "size":
            return f"the log was larger than retention.bytes={limit}"


def describe_unstored_write(reason: ProducerReason, sequence: int, producer_epoch: int) -> str:
    """Return what a producer sent and what became of it, as the words after its name."""
    match reason:
        case "duplicate":
            return f"sent sequence {sequence} again; it was not stored twice"
        case "out_of_order":
            return f"sent sequence {sequence} out of order; it was rejected"
        case "fenced":
            return f"wrote in its fenced epoch {producer_epoch}; the batch was rejected"


def describe_rebalance_trigger(reason: RebalanceReason, member: str) -> str:
    """Return why a group began a rebalance."""
    match reason:
        case "join":
            return f"{member} joined"
        case "leave":
            return f"{member} left"
        case "session_timeout":
            return f"the session of {member} timed out"
        case "rebalance_timeout":
            return f"{member} did not finish the previous rebalance in time"
        case "subscription":
            return f"the subscription or the settings of {member} changed"
        case "topics":
            return "the subscribed topics or their partitions changed"
        case "rejoin":
            return f"{member} joined again"
        case "coordinator":
            return "the coordinator could not keep the previous assignment"


def describe_abort_cause(reason: TransactionReason, timeout_ms: int) -> str:
    """Return why a coordinator aborted a transaction."""
    match reason:
        case "timeout":
            return f"it was open for more than {_seconds(timeout_ms)}"
        case "fenced":
            return "a producer initialized its transactional id again"


def describe_expiry(reason: ExpiryReason) -> str:
    """Return that something has expired, with the config that sets its lifetime."""
    match reason:
        case "offsets":
            return "expired after offsets.retention.minutes"
        case "transactional_id":
            return "expired after transactional.id.expiration.ms"


def describe_cure(reason: RaceReason) -> str:
    """Return what a client usually does about a race."""
    match reason:
        case "metadata":
            return "poll until the change is visible"
        case "replication":
            return "write with acks=all, or poll until the end offset has risen"
        case "transaction":
            return "poll until the offsets have moved"
        case "coordinator":
            return "retry, and call assign() of librdkafka only after committed() has succeeded"


def _no_heartbeat(silence_ms: int) -> str:
    return f"no heartbeat for {_seconds(silence_ms)}"


def _seconds(ms: int) -> str:
    return f"{round(ms / 1000, 1 if ms >= 100 else 3):g} s"
