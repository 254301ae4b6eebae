"""Rules of classic groups and their coordinator: G1, G3, G5 to G8, L7 (docs/maintainers/invariants.md).

The checks run after every step of a group coordinator and compare its state with the state
before the step. They apply to the latest coordinator only: a deposed one cannot commit
anything.
"""

from collections.abc import Iterator

from minikafka.core.base.ids import TopicPartition
from minikafka.core.groups.group_commands import CommitOffsets, Heartbeat, JoinGroup, LeaveGroup
from minikafka.core.groups.records.group_records import OffsetCommitted
from minikafka.core.groups.state.classic_group import ClassicGroup, GroupState
from minikafka.sim.model.consumer_group_model import find_consumer_or_streams_group
from minikafka.sim.model.definitions import consumes_topic
from minikafka.sim.model.group_model import SeenGroup, SeenMember
from minikafka.sim.rules.invariants import CommandEvent, GroupEvent, register_check
from minikafka.sim.rules.subjects import Problem

_NEW_MEMBER_JOIN_MS = 5 * 60 * 1000
"""Kafka's time limit for the JoinGroup of a new member."""
LATE_MS = 10_000
"""How much later than its timers a coordinator may act: a fault can pause its process."""


def _groups_before_and_after(event: GroupEvent) -> Iterator[tuple[SeenGroup, ClassicGroup]]:
    """Yield each group of a coordinator before and after its step."""
    for group in event.groups.coordinator.classic_groups():
        before = event.offsets.seen.get(group.group_id)
        if before is not None:
            yield before, group


@register_check("G1", "coordinated")
def _check_generations_only_grow(event: GroupEvent) -> Problem | None:
    """Each rebalance ends in a later generation.

    A new coordinator does not start below a generation whose assignment a member has received.
    """
    if not event.latest:
        return None
    for before, group in _groups_before_and_after(event):
        ended = before.state is GroupState.PREPARING_REBALANCE and group.state is not GroupState.PREPARING_REBALANCE
        min_generation = before.generation + 1 if ended else before.generation
        if group.generation_id < min_generation:
            return Problem(
                f"group {group.group_id}: generation {group.generation_id} "
                f"({group.state.value}) follows generation {before.generation} "
                f"({before.state.value})",
                group=group.group_id,
            )
    for group in event.groups.coordinator.classic_groups():
        synced = event.offsets.group_history(group.group_id).synced
        if group.group_id not in event.offsets.seen and group.generation_id < synced:
            return Problem(
                f"group {group.group_id}: a new coordinator starts with generation "
                f"{group.generation_id}, but members are in generation {synced}",
                group=group.group_id,
            )
    return None


@register_check("G3", "commanded")
def _check_only_the_present_generation_commits(event: CommandEvent) -> str | None:
    """Only members of the current generation commit offsets.

    A client may commit with generation -1 if the group has no members, or in a transaction
    (T13).
    """
    command = event.command
    if not isinstance(command, CommitOffsets) or not event.latest:
        return None
    if find_consumer_or_streams_group(event.groups.coordinator.table, command.group_id) is not None:
        return None  # `consumer_group_rules` checks this group
    group = event.groups.coordinator.classic_group(command.group_id)
    who = f"group {command.group_id}: {command.member_id!r} commits"
    if command.generation_id < 0:
        if command.producer is None and group is not None and group.members:
            return f"{who} without a generation although the group has members"
        return None
    synced = event.offsets.group_history(command.group_id).synced
    present = -1 if group is None else group.generation_id
    if command.generation_id != present or command.generation_id < synced:
        return f"{who} in generation {command.generation_id}, but the group is in {max(present, synced)}"
    if group is not None and command.member_id not in group.members:
        return f"{who} but is not a member"
    return None


@register_check("G5", "coordinated")
def _check_members_have_joined_their_generation(event: GroupEvent) -> Problem | None:
    """Each member of a new generation has joined it, and so has revoked its partitions.

    Static members are exempt: they stay in the group without joining (KIP-345).
    """
    if not event.latest:
        return None
    command = event.offsets.command
    joining_id = command.member_id if isinstance(command, JoinGroup) else ""
    for before, group in _groups_before_and_after(event):
        if group.generation_id == before.generation:
            continue
        for member_id, member in group.members.items():
            known = before.members.get(member_id)
            if known is None or known.joining or member_id == joining_id:
                continue
            if member.group_instance_id is None:
                return Problem(
                    f"group {group.group_id}: {member_id} is in generation {group.generation_id} but has not joined it",
                    group=group.group_id,
                )
    return None


@register_check("G6", "coordinated")
def _check_members_are_not_removed_early(event: GroupEvent) -> Problem | None:
    """A member is removed only if its session expired, or it did not join or sync in time."""
    if not event.latest:
        return None
    for before, group in _groups_before_and_after(event):
        for member_id, member in before.members.items():
            if member_id in group.members or _has_left_or_been_replaced(event, group, member_id, member):
                continue
            wrong = _explain_early_removal(event, before, member)
            if wrong is not None:
                return Problem(f"group {group.group_id}: {member_id} was removed {wrong}", group=group.group_id)
    return None


def _has_left_or_been_replaced(event: GroupEvent, group: ClassicGroup, member_id: str, member: SeenMember) -> bool:
    """Return True if a member has left, or a new member has taken over its instance id."""
    command = event.offsets.command
    if isinstance(command, LeaveGroup):
        return any(
            member_id == leaving.member_id
            or (leaving.group_instance_id is not None and leaving.group_instance_id == member.instance_id)
            for leaving in command.members
        )
    return member.instance_id is not None and member.instance_id in group.static_members


def _explain_early_removal(event: GroupEvent, before: SeenGroup, member: SeenMember) -> str | None:
    """Return why a member's removal is too early; None if one of its timeouts has expired."""
    now_ms = event.now_ms
    silent_ms = now_ms - member.heard_ms
    waits = member.joining or member.syncing
    if silent_ms >= _NEW_MEMBER_JOIN_MS:
        return None
    if silent_ms >= member.session_ms and not waits:
        return None
    late = now_ms - before.since_ms >= before.join_ms
    if before.state is GroupState.PREPARING_REBALANCE and late and not member.joining:
        return None
    if now_ms - before.began_ms >= before.sync_ms and member.asked != before.generation:
        return None  # the member has not sent SyncGroup in time
    return (
        f"{silent_ms} ms after its last request, with a session timeout of "
        f"{member.session_ms} ms; the group was {before.state.value} for {now_ms - before.since_ms} "
        "ms"
    )


@register_check("G7", "coordinated")
def _check_group_instance_ids_are_unique(event: GroupEvent) -> Problem | None:
    """No two members have the same group.instance.id (KIP-345)."""
    if not event.latest:
        return None
    for group in event.groups.coordinator.classic_groups():
        holders: dict[str, str] = {}
        for member_id, member in group.members.items():
            instance_id = member.group_instance_id
            if instance_id is None:
                continue
            other = holders.setdefault(instance_id, member_id)
            if other != member_id:
                return Problem(
                    f"group {group.group_id}: {other} and {member_id} both have the instance id {instance_id}",
                    group=group.group_id,
                )
    return None


@register_check("G7", "commanded")
def _check_replaced_members_are_fenced(event: CommandEvent) -> str | None:
    """The coordinator rejects heartbeats and commits of an instance id's previous holder."""
    command = event.command
    if not event.latest or not isinstance(command, (Heartbeat, CommitOffsets)):
        return None
    seen = event.offsets.seen.get(command.group_id)
    if seen is not None and command.member_id in seen.fenced:
        return (
            f"group {command.group_id}: {command.member_id} is still a member after another "
            "member took over its instance id"
        )
    return None


@register_check("G8", "coordinated")
def _check_subscribed_offsets_do_not_expire(event: GroupEvent) -> Problem | None:
    """A group with members loses no offset of a subscribed topic, and none in a rebalance."""
    if event.decision is None or not event.latest:
        return None
    for record in event.decision.records:
        if not isinstance(record, OffsetCommitted) or record.value is not None:
            continue
        group = event.groups.coordinator.classic_group(record.group_id)
        image = event.model.image
        if group is None or not group.members or image is None:
            continue
        if image.partition(TopicPartition(record.topic, record.partition)) is None:
            continue
        if group.state is not GroupState.STABLE or consumes_topic(group, record.topic):
            return Problem(
                f"group {record.group_id} has {len(group.members)} members and is "
                f"{group.state.value}, but its committed offset of "
                f"{record.topic}-{record.partition} was deleted",
                group=record.group_id,
            )
    return None


@register_check("G8", "coordinated")
def _check_offsets_stay_for_their_retention(event: GroupEvent) -> Problem | None:
    """Offsets expire only after their group has been empty for the retention time (KIP-211)."""
    decision = event.decision
    if decision is None or decision.result is not None or not event.latest:
        return None
    limits = event.groups.coordinator.table.limits
    for record in decision.records:
        if not isinstance(record, OffsetCommitted) or record.value is not None:
            continue
        partition = TopicPartition(record.topic, record.partition)
        known = event.offsets.commits.get((record.group_id, partition), ())
        value = next((commit for commit in reversed(known) if commit is not None), None)
        if value is None or event.model.image is None or event.model.image.partition(partition) is None:
            continue
        now_ms = event.model.brokers[event.broker].clock.wall_ms()
        emptied_ms = event.offsets.emptied_ms.get(record.group_id, -1)
        since_ms = max(value.commit_timestamp_ms, emptied_ms)
        if value.expire_timestamp_ms < 0 and now_ms - since_ms < limits.offsets_retention_ms:
            return Problem(
                f"group {record.group_id}: the offset of {partition} has expired {now_ms - since_ms} "
                f"ms after its last use; offsets.retention is {limits.offsets_retention_ms} ms",
                group=record.group_id,
            )
    return None


@register_check("L7", "coordinated")
def _check_assignments_arrive_in_time(event: GroupEvent) -> Problem | None:
    """A generation gets its assignment within the rebalance timeout (KAFKA-12890)."""
    if not event.latest or event.groups.uncommitted_write_count:
        return None
    for before, group in _groups_before_and_after(event):
        if not (group.state is before.state is GroupState.COMPLETING_REBALANCE):
            continue
        waited_ms = event.now_ms - before.began_ms
        late = waited_ms > before.sync_ms + LATE_MS
        if group.generation_id == before.generation and late:
            return Problem(
                f"group {group.group_id}: generation {group.generation_id} has no assignment "
                f"after {waited_ms} ms, with a rebalance timeout of {before.sync_ms} ms",
                group=group.group_id,
            )
    return None
