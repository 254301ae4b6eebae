"""Rules of the consumer protocol (KIP-848) and of streams groups (KIP-1071): G10, and their part
of G1, G3, G5, G6, G8 and L7.

The checks run after every step of a group coordinator and compare its state with the state
before the step. They apply to the latest coordinator only. docs/maintainers/invariants.md has the rules.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import TopicPartition
from minikafka.core.groups.assignable_topics import Partitions, group_partitions_by_topic
from minikafka.core.groups.group_commands import CommitOffsets, ConsumerHeartbeat, LeaveGroup, OffsetToCommit
from minikafka.core.groups.records.group_records import OffsetCommitted
from minikafka.core.groups.records.streams_group_records import AssignedTasks, TargetTasks, TaskId
from minikafka.core.groups.state.streams_group import StreamsGroup
from minikafka.core.groups.streams.streams_commands import StreamsHeartbeat
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.model.consumer_group_model import (
    CommittedGroup,
    ConsumerGroupSnapshot,
    Group,
    PartitionOrTask,
    SeenConsumer,
    consumer_and_streams_groups,
    find_consumer_or_streams_group,
    partition_owners,
)
from minikafka.sim.model.definitions import consumes_topic, has_uncommitted_start
from minikafka.sim.rules.group_rules import LATE_MS
from minikafka.sim.rules.invariants import (
    CommandEvent,
    GroupEvent,
    ResponseEvent,
    register_check,
    responding_coordinator,
)
from minikafka.sim.rules.subjects import Problem

_HEARTBEATS = (ConsumerHeartbeat, StreamsHeartbeat)


def _coordinator_groups(event: GroupEvent) -> tuple[Group, ...]:
    return consumer_and_streams_groups(event.groups.coordinator.table)


def _groups_before_and_after(event: GroupEvent) -> Iterator[tuple[ConsumerGroupSnapshot, Group]]:
    """Yield each group before and after a step of its coordinator."""
    for group in _coordinator_groups(event):
        before = event.offsets.consumers.seen.get(group.group_id)
        if before is not None:
            yield before, group


def _session_timeout_ms(event: GroupEvent, group: Group) -> int:
    table = event.groups.coordinator.table
    own = table.times.get(group.group_id)
    if isinstance(group, StreamsGroup):
        return ((own and own.streams) or table.limits.streams).session_timeout_ms
    return (own or table.default_times).session_timeout_ms


# --- epochs --------------------------------------------------------------------------------


@register_check("G1", "coordinated")
def _check_epochs_only_grow(event: GroupEvent) -> Problem | None:
    """The epochs of a group and of its members never decrease.

    A static member that has left temporarily is exempt: its epoch is negative.
    """
    if not event.latest:
        return None
    for before, group in _groups_before_and_after(event):
        if group.epoch < before.epoch:
            return Problem(
                f"group {group.group_id}: epoch {group.epoch} follows epoch {before.epoch}", group=group.group_id
            )
        for member_id, member in group.members.items():
            known = before.members.get(member_id)
            if known is not None and 0 <= member.epoch < known.member.epoch:
                return Problem(
                    f"group {group.group_id}: member {member_id} is in epoch {member.epoch} after "
                    f"epoch {known.member.epoch}",
                    group=group.group_id,
                )
    return None


@register_check("G1", "coordinated")
def _check_new_coordinator_loads_committed_groups(event: GroupEvent) -> Problem | None:
    """A new coordinator has loaded exactly the groups of the committed log."""
    if not event.first or not event.latest or has_uncommitted_start(event.groups.partition):
        return None
    loaded = {group.group_id: _epochs_and_assignments(group) for group in _coordinator_groups(event)}
    true = {name: _epochs_and_assignments(group) for name, group in event.offsets.consumers.truth.items()}
    if loaded == true:
        return None
    label = next(group_id for group_id in (*true, *loaded) if loaded.get(group_id) != true.get(group_id))
    return Problem(
        f"broker {event.broker} starts to coordinate group {label} with "
        f"{loaded.get(label)}, but {true.get(label)} is committed",
        group=label,
    )


def _epochs_and_assignments(group: Group | CommittedGroup) -> tuple[int, dict[str, object]]:
    """Return the epoch of a group, and the epoch and the assignment of each member."""
    members: Mapping[str, Any] = group.members
    return group.epoch, {
        member_id: (member.epoch, member.assigned, member.pending_revocation) for member_id, member in members.items()
    }


# --- commits -------------------------------------------------------------------------------


@register_check("G3", "commanded")
def _check_only_partition_owners_commit_offsets(event: CommandEvent) -> str | None:
    """A member commits in its epoch, or in an older one for partitions that it has kept since.

    Other clients may commit while the group has no members.
    """
    command = event.command
    if not isinstance(command, CommitOffsets) or not event.latest:
        return None
    group = find_consumer_or_streams_group(event.groups.coordinator.table, command.group_id)
    if group is None:
        return None
    who = f"group {command.group_id}: {command.member_id!r} commits"
    epoch = command.generation_id
    if epoch < 0:
        return f"{who} without an epoch although the group has members" if group.members else None
    member = group.members.get(command.member_id)
    if member is None:
        return f"{who} but is not a member"
    true = event.offsets.consumers.truth.get(command.group_id, CommittedGroup())
    present = max(member.epoch, true.sent_epochs.get(command.member_id, -1))
    if epoch == present:
        return None
    kept = epoch < present and all(
        _has_owned_partition_since_epoch(true, command.member_id, epoch, _partition_or_task_of_offset(group, offset))
        for offset in command.offsets
    )
    return None if kept else f"{who} in epoch {epoch}, but its epoch is {present}"


def _partition_or_task_of_offset(group: Group, offset: OffsetToCommit) -> PartitionOrTask:
    """Return the partition of an offset, or the active task that reads it."""
    if not isinstance(group, StreamsGroup):
        return offset.topic_id, offset.partition
    subtopologies = () if group.topology is None else group.topology.subtopologies
    readers = [
        subtopology.subtopology_id for subtopology in subtopologies if offset.topic in subtopology.input_topic_names
    ]
    return "".join(readers), offset.partition


def _has_owned_partition_since_epoch(
    committed_group: CommittedGroup, member_id: str, epoch: int, partition: PartitionOrTask
) -> bool:
    """Return True if a member had a partition or a task in an epoch, and still has it."""
    current = committed_group.members.get(member_id)
    if current is None:
        return False
    now = (current.assigned, current.pending_revocation)
    then = committed_group.stood.get((member_id, epoch), ())
    return all(
        any(_assignment_contains(assignment, partition) for assignment in assignments) for assignments in (now, then)
    )


def _assignment_contains(assigned: Partitions | AssignedTasks | TargetTasks, partition: PartitionOrTask) -> bool:
    if isinstance(assigned, (AssignedTasks, TargetTasks)):
        return partition in assigned.active
    topic_id, number = partition
    return not isinstance(topic_id, str) and number in assigned.get(topic_id, ())


# --- partitions ----------------------------------------------------------------------------


@register_check("G5", "coordinated")
def _check_partitions_are_revoked_before_reassignment(event: GroupEvent) -> Problem | None:
    """A partition or task has one owner, until that member confirms the revocation or leaves.

    This is the invariant NoDoubleClientAssignment.
    """
    if not event.latest:
        return None
    for group in _coordinator_groups(event):
        now = partition_owners(group.members.values())
        for partition, owner_ids in now.items():
            if len(owner_ids) > 1:
                return Problem(
                    f"group {group.group_id}: {partition[0]}-{partition[1]} has several owners: {owner_ids}",
                    group=group.group_id,
                )
        before = event.offsets.consumers.seen.get(group.group_id)
        for partition, owner_ids in () if before is None else before.owners.items():
            for member_id in owner_ids:
                kept = member_id in now.get(partition, ())
                if not kept and not _has_revoked_or_left(event, group, member_id, partition):
                    return Problem(
                        f"group {group.group_id}: {partition[0]}-{partition[1]} was taken from {member_id}, "
                        f"which has not given it up; its owner is {now.get(partition, ())}",
                        group=group.group_id,
                    )
    return None


def _has_revoked_or_left(event: GroupEvent, group: Group, member_id: str, partition: PartitionOrTask) -> bool:
    """Return True if a member has left, even temporarily, or now confirms the revocation."""
    member = group.members.get(member_id)
    if member is None or member.epoch < 0:
        return True
    command = event.offsets.command
    if not isinstance(command, _HEARTBEATS) or command.member_id != member_id:
        return False
    return command.owned is not None and not _assignment_contains(command.owned, partition)


# --- removal of members --------------------------------------------------------------------


@register_check("G6", "coordinated")
def _check_members_are_not_removed_early(event: GroupEvent) -> Problem | None:
    """The coordinator removes a member only if its session or its revocation has timed out."""
    if not event.latest:
        return None
    command = event.offsets.command
    sender = command.member_id if isinstance(command, _HEARTBEATS) else None
    for before, group in _groups_before_and_after(event):
        session_ms = _session_timeout_ms(event, group)
        for member_id, known in before.members.items():
            instance_id = known.member.instance_id
            replaced = instance_id is not None and instance_id in group.static_members
            if member_id in group.members or replaced or sender == member_id:
                continue
            if _may_remove_classic_member(event, known) or _may_have_undone_revocation(known, event.now_ms):
                continue
            silent_ms = event.now_ms - known.heard_ms
            if silent_ms < session_ms and not _is_revocation_overdue(known, event.now_ms):
                return Problem(
                    f"group {group.group_id}: {member_id} was removed {silent_ms} ms after its last "
                    f"request, but its session timeout is {session_ms} ms",
                    group=group.group_id,
                )
    return None


def _may_remove_classic_member(event: GroupEvent, seen_member: SeenConsumer) -> bool:
    """Return True if a classic member has left, or may have missed one of its own timeouts."""
    member = seen_member.member
    command = event.offsets.command
    classic = getattr(member, "classic", None)
    if classic is None:
        return False
    if isinstance(command, LeaveGroup):
        names = member.member_id, member.instance_id
        return any((leaving.member_id or leaving.group_instance_id) in names for leaving in command.members)
    is_silent = event.now_ms - seen_member.heard_ms >= classic.session_timeout_ms
    return is_silent or event.now_ms - seen_member.joined_ms >= member.rebalance_timeout_ms


def _may_have_undone_revocation(seen_member: SeenConsumer, now_ms: int) -> bool:
    """A failed write undoes the start of a revocation, but its timer goes on running, as in Kafka."""
    refused_ms = seen_member.refused_ms
    return refused_ms is not None and now_ms - refused_ms >= seen_member.member.rebalance_timeout_ms


def _is_revocation_overdue(seen_member: SeenConsumer, now_ms: int, grace_ms: int = 0) -> bool:
    if seen_member.revoking_ms is None:
        return False
    return now_ms - seen_member.revoking_ms >= seen_member.member.rebalance_timeout_ms + grace_ms


@register_check("L7", "coordinated")
def _check_revocations_end_in_time(event: GroupEvent) -> Problem | None:
    """A member revokes its partitions within its rebalance timeout, or is removed.

    The rule does not apply while the log accepts no writes, because a removal needs a record.
    """
    if not event.latest or event.groups.uncommitted_write_count:
        return None
    if event.now_ms - event.offsets.refused_ms < LATE_MS:
        return None
    for before, group in _groups_before_and_after(event):
        for member_id, known in before.members.items():
            if group.members.get(member_id) == known.member and _is_revocation_overdue(known, event.now_ms, LATE_MS):
                return Problem(
                    f"group {group.group_id}: {member_id} has not given up "
                    f"{known.member.pending_revocation} within its rebalance timeout of "
                    f"{known.member.rebalance_timeout_ms} ms",
                    group=group.group_id,
                )
    return None


@register_check("L7", "coordinated")
def _check_expired_members_are_removed(event: GroupEvent) -> Problem | None:
    """A member is removed soon after its session expires, if the log accepts writes."""
    if not event.latest or event.groups.uncommitted_write_count:
        return None
    if event.now_ms - event.offsets.refused_ms < LATE_MS:
        return None
    for before, group in _groups_before_and_after(event):
        session_ms = _session_timeout_ms(event, group)
        for member_id, known in before.members.items():
            member = group.members.get(member_id)
            silent_ms = event.now_ms - known.heard_ms
            if member is None or getattr(member, "classic", None) is not None:
                continue
            if silent_ms > session_ms + LATE_MS:
                return Problem(
                    f"group {group.group_id}: {member_id} is still a member {silent_ms} ms after "
                    f"its last request, with a session timeout of {session_ms} ms",
                    group=group.group_id,
                )
    return None


# --- offsets and responses -----------------------------------------------------------------


@register_check("G8", "coordinated")
def _check_subscribed_offsets_do_not_expire(event: GroupEvent) -> Problem | None:
    """The coordinator deletes no offset of a topic to which members are subscribed."""
    if event.decision is None or not event.latest or event.model.image is None:
        return None
    for record in event.decision.records:
        if not isinstance(record, OffsetCommitted) or record.value is not None:
            continue
        group = find_consumer_or_streams_group(event.groups.coordinator.table, record.group_id)
        partition = TopicPartition(record.topic, record.partition)
        if group is None or event.model.image.partition(partition) is None:
            continue
        if consumes_topic(group, record.topic):
            return Problem(
                f"the committed offset of {partition} was deleted although group {record.group_id} consumes it",
                partition,
                group=record.group_id,
            )
    return None


@register_check("G10", "answered", ApiKey.CONSUMER_GROUP_HEARTBEAT, ApiKey.STREAMS_GROUP_HEARTBEAT)
def _check_heartbeats_return_committed_assignments(answer: ResponseEvent) -> str | None:
    """The epoch and the partitions or tasks in a heartbeat response are already committed."""
    request = answer.request
    response = answer.response
    if response.get("error_code", ErrorCode.NONE) != ErrorCode.NONE:
        return None
    epoch = response["member_epoch"]
    member_id = response["member_id"]
    if epoch < 0:
        return None
    true = _committed_group(answer, request.group_id)
    if true is None:
        return None
    who = f"group {request.group_id}: {member_id} receives epoch {epoch}"
    stood = true.stood.get((member_id, epoch))
    if stood is None:
        return f"{who}, which is not committed"
    true.sent_epochs[member_id] = max(true.sent_epochs.get(member_id, -1), epoch)
    assigned = _assignment_in_response(response)
    if assigned is not None and assigned not in stood:
        return f"{who} with {assigned}, but {stood} is committed"
    return None


@register_check("G10", "answered", ApiKey.STREAMS_GROUP_DESCRIBE)
def _check_describe_shows_committed_group_state(answer: ResponseEvent) -> Problem | None:
    """StreamsGroupDescribe returns only member epochs and tasks that were committed."""
    for group in answer.response["groups"]:
        group_id = group["group_id"]
        true = None if group["error_code"] else _committed_group(answer, group_id)
        if true is None:
            continue
        for member in group["members"]:
            label = (member["member_id"], member["member_epoch"])
            shown = member["assignment"]
            if _assignment_in_response(shown) not in true.stood.get(label, ()):
                return Problem(
                    f"group {group_id}: {label[0]} is described in epoch {label[1]} with {shown}, "
                    "which is not committed",
                    group=group_id,
                )
    return None


def _committed_group(answer: ResponseEvent, group_id: str) -> CommittedGroup | None:
    """Return a group according to the committed log, or None as `responding_coordinator` does."""
    responder = responding_coordinator(answer, group_id)
    if responder is None:
        return None
    return responder.offsets.consumers.truth.get(group_id, CommittedGroup())


def _assignment_in_response(response: Mapping[str, Any]) -> Partitions | TargetTasks | None:
    """Return the assignment in a response; None if the assignment has not changed."""
    if "active_tasks" in response:
        if response["active_tasks"] is None:
            return None
        kinds = ("active_tasks", "standby_tasks", "warmup_tasks")
        return TargetTasks(*(_parse_task_ids(response[kind]) for kind in kinds))
    assignment = response["assignment"]
    if not isinstance(assignment, dict):
        return None
    topics = assignment["topic_partitions"]
    return group_partitions_by_topic((topic["topic_id"], topic["partitions"]) for topic in topics)


def _parse_task_ids(shapes: Iterable[Mapping[str, Any]]) -> frozenset[TaskId]:
    return frozenset(TaskId(shape["subtopology_id"], number) for shape in shapes for number in shape["partitions"])
