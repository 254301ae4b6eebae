"""Handles requests of classic members in a consumer group.

They send JoinGroup, SyncGroup, Heartbeat and LeaveGroup. JoinGroup does the same as a heartbeat of
the consumer protocol, and SyncGroup returns the assignment. Heartbeat returns REBALANCE_IN_PROGRESS
if the member has partitions to revoke or to get. No request waits for other members.
Counterpart: classicGroupJoinToConsumerGroup and similar in GroupMetadataManager. KIP-848.
"""

from msgspec.structs import replace

from minikafka.core.base.decisions import NOTHING, Decision, Moment
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.consumer.consumer_change import MemberUpdate, join_static_member
from minikafka.core.groups.embedded_protocol import Subscription, encode_assignment, read_subscription
from minikafka.core.groups.fencing import fence_members, schedule_fencing, schedule_session_timeout
from minikafka.core.groups.group_commands import (
    UNKNOWN_MEMBER,
    Heartbeat,
    JoinAnswer,
    JoinGroup,
    LeaveGroup,
    LeavingMember,
    SyncAnswer,
    SyncGroup,
)
from minikafka.core.groups.group_migration import (
    downgrade_records,
    may_downgrade,
    partitions_by_topic_id,
    partitions_by_topic_name,
    start_downgraded_group_timers,
)
from minikafka.core.groups.records.consumer_group_records import ClassicMemberMetadata
from minikafka.core.groups.records.group_records import GroupRecord
from minikafka.core.groups.state.classic_group import CONSUMER_PROTOCOL_TYPE
from minikafka.core.groups.state.consumer_group import ConsumerGroup, ConsumerMember, MemberState
from minikafka.core.groups.state.group_table import GroupTable

_JOIN = "member-join"
_SYNC = "member-sync"


def join_classic_member(
    table: GroupTable, group: ConsumerGroup, command: JoinGroup, answer: Deferred[JoinAnswer], now: Moment
) -> Decision[None]:
    """Add a classic member, or update it. The response does not wait for other members."""
    try:
        return _join_or_raise(table, group, command, answer, now)
    except KafkaError as refusal:
        answer.set_result(JoinAnswer(refusal.code, UNKNOWN_MEMBER))
        return NOTHING


def _join_or_raise(
    table: GroupTable, group: ConsumerGroup, command: JoinGroup, answer: Deferred[JoinAnswer], now: Moment
) -> Decision[None]:
    unknown = command.member_id == UNKNOWN_MEMBER
    member_id = table.new_uuid() if unknown else command.member_id
    instance_id = command.group_instance_id
    _check_can_join(table, group, command, member_id)
    if unknown and instance_id is None and command.requires_known_member_id:
        answer.set_result(JoinAnswer(ErrorCode.MEMBER_ID_REQUIRED, member_id))
        return NOTHING
    records: list[GroupRecord] = []
    holder = group.static_member(instance_id)
    member = _get_or_create_member(group, member_id, command, records)
    subscription = read_subscription(command.protocols[0].metadata)
    if subscription is None:
        raise KafkaError(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
    updated = _with_join_settings(member, command, subscription)
    downgrades = (
        holder is not None
        and holder.classic is None
        and may_downgrade(table, group, (holder.member_id,), joining_count=1)
    )
    change = MemberUpdate(table, group, member, updated, records, now, command.may_describe)
    owned = partitions_by_topic_id(subscription.owned, table.topics)
    rebalances = downgrades and group.assignment_epoch < change.maybe_bump_group_epoch()
    if not downgrades:
        updated = change.update_target_and_reconcile(owned)
    elif not rebalances:
        updated = change.reconcile_to_current_target(owned)
    if downgrades and holder is not None:
        records += downgrade_records(table, group, (), now, (holder.member_id, updated))

    def on_commit(error: ErrorCode, committed_at: Moment) -> None:
        if error is not ErrorCode.NONE:
            answer.set_result(JoinAnswer(error, UNKNOWN_MEMBER))
            return
        table.timers.cancel((_JOIN, group.group_id, updated.member_id))
        if downgrades:
            start_downgraded_group_timers(table, group.group_id, committed_at, rebalances=rebalances)
        else:
            schedule_session_timeout(table, group, updated, committed_at)
            deadline_ms = committed_at.ms + updated.rebalance_timeout_ms
            schedule_fencing(table, _SYNC, group.group_id, updated.member_id, deadline_ms)
        answer.set_result(
            JoinAnswer(
                ErrorCode.NONE, updated.member_id, updated.epoch, CONSUMER_PROTOCOL_TYPE, command.protocols[0].name
            )
        )

    return Decision(tuple(records), None, on_commit, replays=True, events=change.events)


def _get_or_create_member(
    group: ConsumerGroup, member_id: str, command: JoinGroup, records: list[GroupRecord]
) -> ConsumerMember:
    """Return the member that joins. It can be new, known, or replace a static one."""
    instance_id = command.group_instance_id
    if instance_id is None:
        return group.members.get(member_id) or ConsumerMember(member_id)
    if command.member_id == UNKNOWN_MEMBER:
        return join_static_member(group, member_id, instance_id, records, uses_classic_protocol=True)
    return group.require_member(member_id, instance_id)


def _with_join_settings(member: ConsumerMember, command: JoinGroup, subscription: Subscription) -> ConsumerMember:
    """Return the member with the settings of this request."""
    protocols = tuple((protocol.name, protocol.metadata) for protocol in command.protocols)
    return replace(
        member,
        instance_id=command.group_instance_id or member.instance_id,
        rack_id=subscription.rack_id or member.rack_id,
        rebalance_timeout_ms=command.rebalance_timeout_ms,
        topic_names=tuple(sorted(set(subscription.topics))),
        regex="",
        client_id=command.client_id,
        client_host=command.client_host,
        classic=ClassicMemberMetadata(command.session_timeout_ms, protocols),
    )


def _check_can_join(table: GroupTable, group: ConsumerGroup, command: JoinGroup, member_id: str) -> None:
    """Check that a classic member can join this group.

    Raises:
        KafkaError: INCONSISTENT_GROUP_PROTOCOL, GROUP_MAX_SIZE_REACHED.
    """
    limits = table.limits.consumer
    if not (limits.upgrades or limits.downgrades):
        raise KafkaError(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
    group.check_max_size(member_id, command.group_instance_id, limits.max_size)
    _check_has_common_protocol(group, command)


def _check_has_common_protocol(group: ConsumerGroup, command: JoinGroup) -> None:
    """Reject a member that has no assignor in common with the other classic members.

    The group does not use it now, but needs it after a conversion to a classic group.
    """
    if command.protocol_type == CONSUMER_PROTOCOL_TYPE:
        counts: dict[str, int] = {}
        for member in group.members.values():
            protocols = () if member.classic is None else member.classic.protocols
            for name in dict.fromkeys(name for name, _ in protocols):
                counts[name] = counts.get(name, 0) + 1
        total = group.classic_member_count
        if any(counts.get(protocol.name, 0) == total for protocol in command.protocols):
            return
    raise KafkaError(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)


def _get_classic_member(group: ConsumerGroup, member_id: str, instance_id: str | None) -> ConsumerMember:
    """Return a classic member by its ids.

    Raises:
        KafkaError: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID.
    """
    member = group.require_member(member_id, instance_id)
    if member.classic is None:
        raise KafkaError(ErrorCode.UNKNOWN_MEMBER_ID, f"Member {member.member_id} does not use the classic protocol.")
    return member


def sync_classic_member(
    table: GroupTable, group: ConsumerGroup, command: SyncGroup, answer: Deferred[SyncAnswer], now: Moment
) -> Decision[None]:
    """Return the current assignment of a classic member."""
    try:
        member = _validate_sync(table, group, command, now)
    except KafkaError as refusal:
        answer.set_result(SyncAnswer(refusal.code))
        return NOTHING

    def on_commit(error: ErrorCode, committed_at: Moment) -> None:
        if error is not ErrorCode.NONE:
            answer.set_result(SyncAnswer(error))
            return
        table.timers.cancel((_SYNC, group.group_id, member.member_id))
        schedule_session_timeout(table, group, member, committed_at)
        assert member.classic is not None
        subscription = read_subscription(member.classic.protocols[0][1])
        version = 0 if subscription is None else subscription.version
        assignment = encode_assignment(version, partitions_by_topic_name(member.assigned, table.topics).items())
        answer.set_result(SyncAnswer(ErrorCode.NONE, command.protocol_type, command.protocol_name, assignment))

    return Decision((), None, on_commit)


def _validate_sync(table: GroupTable, group: ConsumerGroup, command: SyncGroup, now: Moment) -> ConsumerMember:
    if not group.members:
        raise KafkaError(ErrorCode.UNKNOWN_MEMBER_ID)
    member = _get_classic_member(group, command.member_id, command.group_instance_id)
    if command.generation_id != member.epoch:
        raise KafkaError(ErrorCode.ILLEGAL_GENERATION)
    assert member.classic is not None
    for requested, current in (
        (command.protocol_type, CONSUMER_PROTOCOL_TYPE),
        (command.protocol_name, member.classic.protocols[0][0]),
    ):
        if requested is not None and requested != current:
            raise KafkaError(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
    if group.assignment_epoch > member.epoch and member.state is not MemberState.UNREVOKED_PARTITIONS:
        _schedule_join_timeout(table, group.group_id, member, now)
        raise KafkaError(ErrorCode.REBALANCE_IN_PROGRESS)
    return member


def _schedule_join_timeout(table: GroupTable, group_id: str, member: ConsumerMember, now: Moment) -> None:
    if not table.timers.is_scheduled((_JOIN, group_id, member.member_id)):
        deadline_ms = now.ms + member.rebalance_timeout_ms
        schedule_fencing(table, _JOIN, group_id, member.member_id, deadline_ms)


def heartbeat_classic_member(
    table: GroupTable, group: ConsumerGroup, command: Heartbeat, now: Moment
) -> Decision[ErrorCode]:
    """Extend the session of a member. REBALANCE_IN_PROGRESS makes it join again.

    This happens if there is a new target assignment, if the member has to revoke partitions, or if the
    partitions that it waits for are free.

    Raises:
        KafkaError: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION.
    """
    member = _get_classic_member(group, command.member_id, command.group_instance_id)
    if command.generation_id != member.epoch:
        raise KafkaError(ErrorCode.ILLEGAL_GENERATION)
    schedule_session_timeout(table, group, member, now)
    if (
        member.epoch < group.assignment_epoch
        or member.state is MemberState.UNREVOKED_PARTITIONS
        or (member.state is MemberState.UNRELEASED_PARTITIONS and not group.awaits_unreleased_partitions(member))
    ):
        _schedule_join_timeout(table, group.group_id, member, now)
        return Decision((), ErrorCode.REBALANCE_IN_PROGRESS)
    return Decision((), ErrorCode.NONE)


def leave_consumer_group(
    table: GroupTable, group: ConsumerGroup, command: LeaveGroup, now: Moment
) -> Decision[tuple[ErrorCode, ...]]:
    """Remove members of either protocol, and return the error of each."""
    errors: list[ErrorCode] = []
    leaving_ids: dict[str, None] = {}
    for leaving in command.members:
        try:
            member = _find_leaving_member(group, leaving)
        except KafkaError as refusal:
            errors.append(refusal.code)
        else:
            errors.append(ErrorCode.NONE)
            leaving_ids[member.member_id] = None
    if not leaving_ids:
        return Decision((), tuple(errors))
    return fence_members(table, group, tuple(leaving_ids), now, tuple(errors), member_reason=command.reason)


def _find_leaving_member(group: ConsumerGroup, leaving: LeavingMember) -> ConsumerMember:
    if leaving.group_instance_id is not None and leaving.member_id == UNKNOWN_MEMBER:
        # An administrator removes a static member by its instance id alone.
        return group.require_static_member(leaving.group_instance_id)
    return group.require_member(leaving.member_id, leaving.group_instance_id)
