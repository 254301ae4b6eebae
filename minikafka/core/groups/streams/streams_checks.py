"""Checks of requests to streams groups.

Counterpart: the throwIf methods of GroupCoordinatorService and GroupMetadataManager. KIP-1071.
"""

from __future__ import annotations

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.group_commands import JOIN_EPOCH, LEAVE_STATIC_EPOCH
from minikafka.core.groups.records.streams_group_records import TargetTasks, Topology
from minikafka.core.groups.state.streams_group import (
    ConfiguredTopology,
    StreamsGroup,
    StreamsMember,
)
from minikafka.core.groups.streams.streams_commands import StreamsHeartbeat

__all__ = [
    "check_streams_epoch",
    "check_streams_heartbeat",
    "check_streams_room",
    "check_tasks",
    "known_static_member",
]


def check_streams_heartbeat(command: StreamsHeartbeat) -> None:
    """Check the fields of a request, independent of its group.

    Raises:
        KafkaError: INVALID_REQUEST, STREAMS_INVALID_TOPOLOGY.
    """
    topology = command.topology
    if topology and any(each.source_topic_regex for each in topology.subtopologies):
        raise _invalid("Regular expressions for source topics are not supported yet.")
    _check_text(command.member_id, "MemberId can't be empty.")
    _check_text(command.group_id, "GroupId can't be empty.")
    _check_text(command.instance_id, "InstanceId can't be empty.")
    _check_text(command.rack_id, "RackId can't be empty.")
    if command.member_epoch == JOIN_EPOCH:
        _check_joining(command)
        return
    if command.member_epoch == LEAVE_STATIC_EPOCH and command.instance_id is None:
        raise _invalid("InstanceId can't be null.")
    if command.member_epoch < LEAVE_STATIC_EPOCH:
        raise _invalid(
            f"MemberEpoch is {command.member_epoch}, but must be greater than or equal to -2."
        )
    if topology is not None:
        raise _invalid("Topology can only be provided when (re-)joining.")


def _check_joining(command: StreamsHeartbeat) -> None:
    if command.rebalance_timeout_ms == -1:
        raise _invalid("RebalanceTimeoutMs must be provided in first request.")
    owned = command.owned
    for kind, tasks in (
        ("Active", None if owned is None else owned.active),
        ("Standby", None if owned is None else owned.standby),
        ("Warmup", None if owned is None else owned.warmup),
    ):
        if tasks is None or tasks:
            raise _invalid(f"{kind}Tasks must be empty when (re-)joining.")
    if command.topology is None:
        raise _invalid("Topology must be non-null when (re-)joining.")
    _check_topology(command.topology)


def _check_topology(topology: Topology) -> None:
    for each in topology.subtopologies:
        for topic in each.state_changelog_topics:
            if topic.partitions:
                raise KafkaError(
                    ErrorCode.STREAMS_INVALID_TOPOLOGY,
                    f"Changelog topic {topic.name} must have an undefined partition count, but "
                    f"it is set to {topic.partitions}.",
                )


def _check_text(text: str | None, message: str) -> None:
    if text is not None and not text.strip():
        raise _invalid(message)


def _invalid(message: str) -> KafkaError:
    return KafkaError(ErrorCode.INVALID_REQUEST, message)


def check_streams_room(group: StreamsGroup, command: StreamsHeartbeat, size_max: int) -> None:
    """Raise KafkaError GROUP_MAX_SIZE_REACHED if a new member exceeds the limit."""
    if command.instance_id in group.static_members or command.member_id in group.members:
        return
    if len(group.members) >= size_max:
        raise KafkaError(
            ErrorCode.GROUP_MAX_SIZE_REACHED,
            f"The streams group has reached its maximum capacity of {size_max} members.",
        )


def check_streams_epoch(member: StreamsMember, epoch: int, owned: TargetTasks | None) -> None:
    """Raise KafkaError FENCED_MEMBER_EPOCH unless the member sends its current epoch.

    The previous epoch is valid if the member owns no task outside its assignment, because then it
    did not receive the response with the new epoch.
    """
    if epoch in (JOIN_EPOCH, member.epoch):
        return
    behind = epoch < member.epoch
    if behind and epoch == member.previous_epoch and _is_part(owned, member):
        return
    raise KafkaError(
        ErrorCode.FENCED_MEMBER_EPOCH,
        f"The streams group member has a {'smaller' if behind else 'greater'} member epoch "
        f"({epoch}) than the one known by the group coordinator ({member.epoch}). "
        "The member must abandon all its partitions and rejoin.",
    )


def _is_part(owned: TargetTasks | None, member: StreamsMember) -> bool:
    assigned = member.assigned
    return (
        owned is not None
        and owned.active <= frozenset(assigned.active)
        and owned.standby <= assigned.standby
        and owned.warmup <= assigned.warmup
    )


def known_static_member(group: StreamsGroup, instance_id: str, member_id: str) -> StreamsMember:
    """Return the member with this group.instance.id.

    Raises:
        KafkaError: UNKNOWN_MEMBER_ID; FENCED_INSTANCE_ID if another member replaced this one.
    """
    holder_id = group.static_members.get(instance_id)
    if holder_id is None:
        raise KafkaError(ErrorCode.UNKNOWN_MEMBER_ID, f"Instance id {instance_id} is unknown.")
    if holder_id != member_id:
        raise KafkaError(
            ErrorCode.FENCED_INSTANCE_ID,
            f"Static member {member_id} with instance id {instance_id} was fenced by member "
            f"{holder_id}.",
        )
    return group.members[holder_id]


def check_tasks(configured: ConfiguredTopology, owned: TargetTasks | None) -> None:
    """Raise KafkaError INVALID_REQUEST if a member owns a task that does not exist."""
    if owned is None or configured.subtopologies is None or configured.problem is not None:
        return
    for tasks in (owned.active, owned.standby, owned.warmup):
        for subtopology_id, number in sorted(tasks):
            found = configured.subtopologies.get(subtopology_id)
            if found is None:
                raise _invalid(f"Subtopology {subtopology_id} does not exist in the topology.")
            if not 0 <= number < found.task_count:
                raise _invalid(
                    f"Task {number} for subtopology {subtopology_id} is invalid. Number of "
                    f"tasks for this subtopology: {found.task_count}"
                )
