"""The StreamsGroupHeartbeat request, its validation and its response, for all API versions.

Counterpart: the throwIf methods of GroupCoordinatorService and GroupMetadataManager. KIP-1071.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from msgspec import Struct

from minikafka.core.base.errors import ErrorCode, KafkaError, invalid_request_error
from minikafka.core.groups.group_commands import JOIN_EPOCH, LEAVE_STATIC_EPOCH, Command
from minikafka.core.groups.records.streams_group_records import (
    AssignedTasks,
    InternalTopic,
    TargetTasks,
    TaskId,
    Topology,
)
from minikafka.core.groups.state.modern_group import check_ids_not_empty
from minikafka.core.groups.state.streams_group import ConfiguredTopology, GroupStatus


class StreamsHeartbeat(Struct, frozen=True):
    """A member joins (epoch 0), leaves (-1, or -2 for a while), or extends its session.

    A field of None, and a timeout of -1, mean that the value has not changed since the last
    request.

    Attributes:
        endpoint_epoch: the epoch of the endpoint information that the member has.
        owned: the tasks that the member reports as its own.
        tags: names and values, sorted by name.
        offsets: sums of changelog offsets by task.
        shuts_down: whether all members should stop.
        gets_tag_status: true for API version 1 and later.
    """

    group_id: str
    member_id: str
    member_epoch: int
    endpoint_epoch: int = 0
    instance_id: str | None = None
    rack_id: str | None = None
    rebalance_timeout_ms: int = -1
    topology: Topology | None = None
    owned: TargetTasks | None = None
    process_id: str | None = None
    endpoint: tuple[str, int] | None = None
    tags: tuple[tuple[str, str], ...] | None = None
    offsets: Mapping[TaskId, int] | None = None
    end_offsets: Mapping[TaskId, int] | None = None
    shuts_down: bool = False
    client_id: str = ""
    client_host: str = ""
    gets_tag_status: bool = True


type MemberCommand = Command | StreamsHeartbeat
"""A command of a member of a group of any type but share groups."""


class EndpointPartitions(NamedTuple):
    """The partitions whose state a member has, by topic, for interactive queries."""

    endpoint: tuple[str, int]
    active: Sequence[tuple[str, tuple[int, ...]]]
    standby: Sequence[tuple[str, tuple[int, ...]]]


class StreamsHeartbeatAnswer(Struct, frozen=True):
    """The epoch of a member. `assigned` and `endpoints` are None if they have not changed.

    Attributes:
        missing: internal topics to create.
    """

    member_id: str
    member_epoch: int
    heartbeat_interval_ms: int = 0
    task_offset_interval_ms: int = 0
    acceptable_recovery_lag: int = -1
    statuses: tuple[GroupStatus, ...] = ()
    assigned: AssignedTasks | None = None
    endpoint_epoch: int = 0
    endpoints: tuple[EndpointPartitions, ...] | None = None
    missing: tuple[InternalTopic, ...] = ()


def check_streams_heartbeat(command: StreamsHeartbeat) -> None:
    """Check the fields of a request, independent of its group.

    Raises:
        KafkaError: INVALID_REQUEST, STREAMS_INVALID_TOPOLOGY.
    """
    topology = command.topology
    if topology and any(subtopology.source_topic_regex for subtopology in topology.subtopologies):
        raise invalid_request_error("Regular expressions for source topics are not supported yet.")
    check_ids_not_empty(command.member_id, command.group_id, command.instance_id, command.rack_id)
    if command.member_epoch == JOIN_EPOCH:
        _check_join_request(command)
        return
    if command.member_epoch == LEAVE_STATIC_EPOCH and command.instance_id is None:
        raise invalid_request_error("InstanceId can't be null.")
    if command.member_epoch < LEAVE_STATIC_EPOCH:
        raise invalid_request_error(f"MemberEpoch is {command.member_epoch}, but must be greater than or equal to -2.")
    if topology is not None:
        raise invalid_request_error("Topology can only be provided when (re-)joining.")


def _check_join_request(command: StreamsHeartbeat) -> None:
    if command.rebalance_timeout_ms == -1:
        raise invalid_request_error("RebalanceTimeoutMs must be provided in first request.")
    owned = command.owned
    for kind, tasks in (
        ("Active", None if owned is None else owned.active),
        ("Standby", None if owned is None else owned.standby),
        ("Warmup", None if owned is None else owned.warmup),
    ):
        if tasks is None or tasks:
            raise invalid_request_error(f"{kind}Tasks must be empty when (re-)joining.")
    if command.topology is None:
        raise invalid_request_error("Topology must be non-null when (re-)joining.")
    _check_topology(command.topology)


def _check_topology(topology: Topology) -> None:
    for subtopology in topology.subtopologies:
        for topic in subtopology.state_changelog_topics:
            if topic.partitions:
                raise KafkaError(
                    ErrorCode.STREAMS_INVALID_TOPOLOGY,
                    f"Changelog topic {topic.name} must have an undefined partition count, but "
                    f"it is set to {topic.partitions}.",
                )


def check_owned_tasks_exist(configured: ConfiguredTopology, owned: TargetTasks | None) -> None:
    """Raise KafkaError INVALID_REQUEST if a member owns a task that does not exist."""
    if owned is None or configured.subtopologies is None or configured.problem is not None:
        return
    for tasks in (owned.active, owned.standby, owned.warmup):
        for subtopology_id, number in sorted(tasks):
            subtopology = configured.subtopologies.get(subtopology_id)
            if subtopology is None:
                raise invalid_request_error(f"Subtopology {subtopology_id} does not exist in the topology.")
            if not 0 <= number < subtopology.task_count:
                raise invalid_request_error(
                    f"Task {number} for subtopology {subtopology_id} is invalid. Number of "
                    f"tasks for this subtopology: {subtopology.task_count}"
                )
