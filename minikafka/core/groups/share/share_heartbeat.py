"""Handles ShareGroupHeartbeat, the only request with which members join and leave share groups.

Counterpart: GroupMetadataManager.shareGroupHeartbeat and what it calls. KIP-932.

Rules of this file
    1. The member is created or updated. The group epoch increases if subscriptions, topics, or the
       partitions with share state changed.
    2. A new group epoch leads to a new target assignment.
    3. The member gets its target in one step, because no other member has to revoke partitions.
    Only partitions that have share state are assigned.
"""

from collections.abc import Mapping

from msgspec.structs import replace

from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.errors import ErrorCode, KafkaError, invalid_request_error
from minikafka.core.groups.assignable_topics import NO_PARTITIONS, Partitions, subscribed_topics_hash
from minikafka.core.groups.assignors import GroupSpec, MemberSpec, assign_share_partitions
from minikafka.core.groups.fencing import fence_members, schedule_session_timeout
from minikafka.core.groups.group_commands import JOIN_EPOCH, LEAVE_EPOCH, ShareHeartbeat, ShareHeartbeatAnswer
from minikafka.core.groups.records.consumer_group_records import StoredEpoch
from minikafka.core.groups.records.record_parts import StoredTarget
from minikafka.core.groups.records.share_group_records import (
    ShareEpoch,
    ShareGroupRecord,
    ShareTargetAssignment,
    ShareTargetEpoch,
)
from minikafka.core.groups.share.share_state import initialize_missing_state
from minikafka.core.groups.state.group_table import GroupTable
from minikafka.core.groups.state.modern_group import check_ids_not_empty, describe_epoch_bump
from minikafka.core.groups.state.share_group import ShareGroup, ShareMember


def share_heartbeat(table: GroupTable, command: ShareHeartbeat, now: Moment) -> Decision[ShareHeartbeatAnswer]:
    """Add, update or remove a member.

    Raises:
        KafkaError: INVALID_REQUEST, GROUP_ID_NOT_FOUND, GROUP_MAX_SIZE_REACHED,
            UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH.
    """
    check_share_heartbeat(command)
    is_joining = command.member_epoch == JOIN_EPOCH
    group = _get_or_create_group(table, command.group_id, is_joining)
    if command.member_epoch == LEAVE_EPOCH:
        member = group.require_member(command.member_id)
        answer = ShareHeartbeatAnswer(member.member_id, LEAVE_EPOCH)
        return fence_members(table, group, (member.member_id,), now, answer)
    group.check_max_size(command.member_id, None, table.limits.share.max_size)
    known = group.members.get(command.member_id)
    member = known or (ShareMember(command.member_id) if is_joining else group.require_member(command.member_id))
    _check_member_epoch(member, command.member_epoch)
    updated_member = _with_heartbeat_settings(member, command)
    records: list[ShareGroupRecord] = []
    epoch = _maybe_bump_group_epoch(table, group, member, updated_member, records, is_new=known is None)
    updated_member = _reconcile_member(table, group, epoch, updated_member, records, now)
    schedule_session_timeout(table, group, updated_member, now)
    sends_assignment = is_joining or command.topic_names is not None or member.assigned != updated_member.assigned
    answer = ShareHeartbeatAnswer(
        updated_member.member_id,
        updated_member.epoch,
        table.share_timeouts_of(group.group_id).heartbeat_interval_ms,
        updated_member.assigned if sends_assignment else None,
        epoch,
        initialize_missing_state(table, group, updated_member, records, now),
    )
    if epoch == group.epoch:
        return Decision(tuple(records), answer)
    has_changed = updated_member.topic_names != member.topic_names
    event = describe_epoch_bump(
        group.group_id, command.client_id, command.member_id, has_joined=known is None, has_changed=has_changed
    )
    return Decision(tuple(records), answer, events=(event,))


def check_share_heartbeat(command: ShareHeartbeat) -> None:
    """Raise KafkaError INVALID_REQUEST if a field is invalid, independent of the group."""
    check_ids_not_empty(command.member_id, command.group_id, None, command.rack_id)
    if command.member_epoch == JOIN_EPOCH and not command.topic_names:
        raise invalid_request_error("SubscribedTopicNames must be set in first request.")
    if command.member_epoch < LEAVE_EPOCH:
        raise invalid_request_error("MemberEpoch is invalid.")


def _get_or_create_group(table: GroupTable, group_id: str, is_joining: bool) -> ShareGroup:
    group = table.shares.get(group_id)
    if group is not None:
        return group
    if table.has_group(group_id) or not is_joining:
        raise table.not_found_error(group_id, "share", "Share group")
    return ShareGroup(group_id)


def _check_member_epoch(member: ShareMember, epoch: int) -> None:
    """Permit the member's epoch, and the previous one, because a response can be lost.

    A member may join again at any time.
    """
    if epoch in (JOIN_EPOCH, member.epoch, member.previous_epoch):
        return
    if epoch > member.epoch:
        text = (
            f"The share group member has a greater member epoch ({epoch}) than the one known "
            f"by the group coordinator ({member.epoch}). "
        )
    else:
        text = (
            f"The share group member has a smaller member epoch ({epoch}) than the one known "
            f"by the group coordinator ({member.epoch}), and it does not match the previous "
            f"member epoch ({member.previous_epoch}). "
        )
    text += "The member must abandon all its partitions and rejoin."
    raise KafkaError(ErrorCode.FENCED_MEMBER_EPOCH, text)


def _with_heartbeat_settings(member: ShareMember, command: ShareHeartbeat) -> ShareMember:
    names = command.topic_names
    return replace(
        member,
        rack_id=member.rack_id if command.rack_id is None else command.rack_id,
        topic_names=member.topic_names if names is None else tuple(sorted(set(names))),
        client_id=command.client_id,
        client_host=command.client_host,
    )


def _maybe_bump_group_epoch(
    table: GroupTable,
    group: ShareGroup,
    member: ShareMember,
    updated_member: ShareMember,
    records: list[ShareGroupRecord],
    *,
    is_new: bool,
) -> int:
    """Add the member's record if it changed, and return the resulting group epoch."""
    pending = group.assignment_epoch >= group.epoch and _assignable_partitions_changed(table, group)
    bump = is_new or pending
    if is_new or updated_member != member:
        records.append(updated_member.metadata_record(group.group_id))
        bump = bump or updated_member.topic_names != member.topic_names
    if not bump and not group.has_stale_metadata:
        return group.epoch
    metadata_hash = subscribed_topics_hash(table.topics, group.subscribed_topics(updated_member))
    epoch = group.epoch
    if bump or metadata_hash != group.metadata_hash:
        epoch += 1
        records.append(ShareEpoch(group.group_id, StoredEpoch(epoch, metadata_hash)))
    table.mark_topics_checked(group, epoch)
    return epoch


def _assignable_partitions_changed(table: GroupTable, group: ShareGroup) -> bool:
    """Return whether the assignable partitions of the subscribed topics have changed."""
    if not group.members:
        return False
    assigned = group.target_partitions()
    initialized = group.state.initialized
    return any(
        topic_id in initialized and initialized[topic_id] != assigned.get(topic_id)
        for topic_id in table.topics.ids_of_existing(group.subscribed_topics())
    )


def _reconcile_member(
    table: GroupTable,
    group: ShareGroup,
    epoch: int,
    updated_member: ShareMember,
    records: list[ShareGroupRecord],
    now: Moment,
) -> ShareMember:
    """Return the member with its target assignment, and add the records of the changes.

    Args:
        epoch: the group epoch. A new target assignment is computed if the last one is older, but
            at most once in `group.share.assignment.interval.ms` (KIP-1263).
    """
    interval_ms = table.share_timeouts_of(group.group_id).assignment_interval_ms
    if epoch > group.assignment_epoch and group.has_assignment_interval_passed(interval_ms, now.timestamp_ms):
        target_epoch = epoch
        target = _compute_target_assignment(table, group, epoch, updated_member, records, now)
    else:
        target_epoch = group.assignment_epoch
        target = group.targets.get(updated_member.member_id, NO_PARTITIONS)
    if epoch == group.epoch and updated_member.epoch == target_epoch:
        return updated_member
    subscribed = table.topics.ids_of_existing(updated_member.topic_names)
    assigned = {topic_id: target[topic_id] for topic_id in target if topic_id in subscribed}
    reconciled = replace(updated_member, assigned=assigned)
    if updated_member.epoch != target_epoch:
        reconciled = replace(reconciled, epoch=target_epoch, previous_epoch=updated_member.epoch)
    if reconciled != updated_member:
        records.append(reconciled.assignment_record(group.group_id))
    return reconciled


def _compute_target_assignment(
    table: GroupTable,
    group: ShareGroup,
    epoch: int,
    updated_member: ShareMember,
    records: list[ShareGroupRecord],
    now: Moment,
) -> Partitions:
    """Add the records of a new target assignment, and return the target of `updated_member`."""
    members: Mapping[str, ShareMember] = {**group.members, updated_member.member_id: updated_member}
    specs = {
        member_id: MemberSpec(
            table.topics.ids_of_existing(member.topic_names), group.targets.get(member_id, NO_PARTITIONS)
        )
        for member_id, member in members.items()
    }
    subscriptions = {member.topic_names for member in members.values()}
    spec = GroupSpec(specs, {}, len(subscriptions) <= 1)
    targets = assign_share_partitions(spec, group.state.initialized)
    for member_id, target in targets.items():
        if target != group.targets.get(member_id):
            records.append(ShareTargetAssignment(group.group_id, member_id, target))
    target_epoch = StoredTarget(epoch, now.timestamp_ms)
    records.append(ShareTargetEpoch(group.group_id, target_epoch))
    return targets[updated_member.member_id]
