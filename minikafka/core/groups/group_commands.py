"""The commands of a group coordinator and its responses, independent of API versions.

Handlers convert between these classes and wire types. `error` has the error of one member or
partition. KafkaError rejects a whole request.
Counterpart: the request and response classes that GroupCoordinatorShard takes.
"""

from collections.abc import Callable
from typing import NamedTuple, TypeAlias

from msgspec import Struct

from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import NO_LEADER_EPOCH, ZERO_ID, LeaderEpoch, Offset, ProducerId, TopicId
from minikafka.core.groups.assignable_topics import Partitions

UNKNOWN_MEMBER = ""
"""The member id of a consumer that does not have one yet."""
JOIN_EPOCH = 0
LEAVE_EPOCH = -1
LEAVE_STATIC_EPOCH = -2
"""The epoch of a static member that left temporarily (KIP-345, KIP-848)."""


# --- membership --------------------------------------------------------------------------


class GroupProtocol(NamedTuple):
    """An assignment strategy that a member supports, for example `range`, and its subscription."""

    name: str
    metadata: bytes


class JoinGroup(Struct, frozen=True):
    """A consumer joins a group, or joins it again.

    The API version of the request sets `requires_known_member_id` (KIP-394) and
    `supports_skip_assignment` (KIP-814).

    Attributes:
        may_describe: see `ConsumerHeartbeat`.
    """

    group_id: str
    member_id: str
    group_instance_id: str | None
    client_id: str
    client_host: str
    session_timeout_ms: int
    rebalance_timeout_ms: int
    protocol_type: str
    protocols: tuple[GroupProtocol, ...]
    requires_known_member_id: bool = False
    supports_skip_assignment: bool = False
    may_describe: Callable[[str], bool] | None = None


class JoinedMember(NamedTuple):
    """A member in the JoinGroup response for the group leader."""

    member_id: str
    group_instance_id: str | None
    metadata: bytes


class JoinAnswer(Struct, frozen=True):
    """The generation of a member. Only the group leader gets `members`."""

    error: ErrorCode
    member_id: str
    generation_id: int = -1
    protocol_type: str | None = None
    protocol_name: str | None = None
    leader: str = ""
    skip_assignment: bool = False
    members: tuple[JoinedMember, ...] = ()


class SyncGroup(Struct, frozen=True):
    """A member requests its assignment. The group leader sends the assignments of all members."""

    group_id: str
    generation_id: int
    member_id: str
    group_instance_id: str | None = None
    protocol_type: str | None = None
    protocol_name: str | None = None
    assignments: tuple[tuple[str, bytes], ...] = ()


class SyncAnswer(Struct, frozen=True):
    """The assignment of a member."""

    error: ErrorCode
    protocol_type: str | None = None
    protocol_name: str | None = None
    assignment: bytes = b""


class Heartbeat(Struct, frozen=True):
    """Extends the session of a member."""

    group_id: str
    generation_id: int
    member_id: str
    group_instance_id: str | None = None


REASON_CHARACTERS_MAX = 255
"""The length to which Kafka's own clients shorten their reason for leaving."""


class LeavingMember(NamedTuple):
    """A member that leaves. A static member can be named by its instance id alone (KIP-345)."""

    member_id: str
    group_instance_id: str | None = None


class LeaveGroup(Struct, frozen=True):
    """Removes members from a group.

    Attributes:
        reason: why the first of them leaves, in the client's words (KIP-800).
    """

    group_id: str
    members: tuple[LeavingMember, ...]
    reason: str | None = None


# --- offsets -----------------------------------------------------------------------------


class OffsetToCommit(NamedTuple):
    """The offset of the next record that the group reads from a partition."""

    topic: str
    partition: int
    offset: Offset
    leader_epoch: LeaderEpoch = NO_LEADER_EPOCH
    metadata: str | None = None
    topic_id: TopicId = ZERO_ID


class CommitOffsets(Struct, frozen=True):
    """Stores the offsets of a group. The sender is a member, or any client with generation -1.

    `retention_ms` is -1 unless the request sets it (OffsetCommit 2 to 4). `unknown_group_error` is
    the error for a missing group in this API version. `supports_member_epochs` is true if this version
    supports the member epochs of the consumer protocol.
    """

    group_id: str
    generation_id: int
    member_id: str
    group_instance_id: str | None
    offsets: tuple[OffsetToCommit, ...]
    retention_ms: int = -1
    unknown_group_error: ErrorCode = ErrorCode.ILLEGAL_GENERATION
    supports_member_epochs: bool = False
    producer: tuple[ProducerId, int] | None = None
    """The producer of the transaction (KIP-98). Then the offsets are valid after its commit."""


class PartitionResult(NamedTuple):
    """The error of one partition."""

    topic: str
    partition: int
    error: ErrorCode


# --- inspection --------------------------------------------------------------------------


class ListedGroup(NamedTuple):
    """A group in the ListGroups response."""

    group_id: str
    protocol_type: str
    state: str
    group_type: str


class DescribedMember(NamedTuple):
    """A member in the DescribeGroups response, with `metadata` if the group is stable."""

    member_id: str
    group_instance_id: str | None
    client_id: str
    client_host: str
    metadata: bytes
    assignment: bytes


class DescribedGroup(Struct, frozen=True):
    """A group in the DescribeGroups response."""

    group_id: str
    state: str
    protocol_type: str = ""
    protocol_data: str = ""
    members: tuple[DescribedMember, ...] = ()


class ConsumerHeartbeat(Struct, frozen=True):
    """A member joins (epoch 0), leaves (-1, or -2 for a while), or extends its session.

    A field of None, and a timeout of -1, mean that the value has not changed since the last
    request.

    Attributes:
        owned: the partitions that the member reports as its own.
        makes_own_id: true for API version 1 and later, in which members create their ids.
        may_describe: whether the user may describe a topic; None without an authorizer.
    """

    group_id: str
    member_id: str
    member_epoch: int
    instance_id: str | None = None
    rack_id: str | None = None
    rebalance_timeout_ms: int = -1
    topic_names: tuple[str, ...] | None = None
    regex: str | None = None
    server_assignor: str | None = None
    owned: Partitions | None = None
    client_id: str = ""
    client_host: str = ""
    makes_own_id: bool = True
    may_describe: Callable[[str], bool] | None = None

    @property
    def is_full_request(self) -> bool:
        """Whether the request has all fields. Then the response must have the assignment."""
        return self.member_epoch == 0 or (
            self.rebalance_timeout_ms != -1
            and (self.topic_names is not None or self.regex is not None)
            and self.owned is not None
        )


class ConsumerHeartbeatAnswer(Struct, frozen=True):
    """The epoch of a member.

    Attributes:
        assignment: None if it has not changed.
        delay_ms: how long the broker holds back the response.
    """

    member_id: str
    member_epoch: int
    heartbeat_interval_ms: int = 0
    assignment: Partitions | None = None
    delay_ms: int = 0


class ShareHeartbeat(Struct, frozen=True):
    """A member joins (epoch 0), leaves (-1), or extends its session. None means no change."""

    group_id: str
    member_id: str
    member_epoch: int
    rack_id: str | None = None
    topic_names: tuple[str, ...] | None = None
    client_id: str = ""
    client_host: str = ""


class ShareHeartbeatAnswer(Struct, frozen=True):
    """The epoch of a member. `assignment` is None if it has not changed.

    Attributes:
        initialize: partitions that need share state now, with `group_epoch` as the state epoch.
    """

    member_id: str
    member_epoch: int
    heartbeat_interval_ms: int = 0
    assignment: Partitions | None = None
    group_epoch: int = 0
    initialize: Partitions = {}


Command: TypeAlias = JoinGroup | SyncGroup | Heartbeat | LeaveGroup | CommitOffsets | ConsumerHeartbeat
"""A command of a member."""
