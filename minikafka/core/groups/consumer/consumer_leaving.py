"""Removes members from consumer groups, on request or after a timeout.

Counterpart: GroupMetadataManager.consumerGroupLeave, consumerGroupFenceMembers and its timeouts.
KIP-848.
"""

from __future__ import annotations

from collections.abc import Sequence

from msgspec.structs import replace

from minikafka.core.base.decisions import NOTHING, Decision, Moment
from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups.assignable_topics import NO_PARTITIONS, group_hash
from minikafka.core.groups.consumer.consumer_checks import check_not_fenced, known_static
from minikafka.core.groups.consumer.group_migration import (
    classic_records,
    classic_resumes,
    may_downgrade,
)
from minikafka.core.groups.group_commands import (
    LEAVE_STATIC_EPOCH,
    ConsumerHeartbeat,
    ConsumerHeartbeatAnswer,
)
from minikafka.core.groups.records.consumer_group_records import (
    CurrentAssignment,
    GroupEpoch,
    MemberMetadata,
    RegularExpression,
    StoredEpoch,
    StoredTarget,
    TargetAssignment,
    TargetEpoch,
)
from minikafka.core.groups.records.group_records import GroupRecord
from minikafka.core.groups.state.consumer_group import (
    ConsumerGroup,
    ConsumerMember,
    MemberState,
)
from minikafka.core.groups.state.group_table import GroupTable

__all__ = [
    "cancel_timers",
    "expect_consumer",
    "expect_revocation",
    "fence_members",
    "leave",
    "removal",
    "resume",
    "schedule_fencing",
]


def leave(
    table: GroupTable, command: ConsumerHeartbeat, now: Moment
) -> Decision[ConsumerHeartbeatAnswer]:
    """Remove a member. A static member can also leave temporarily, and return within its session.

    Raises:
        KafkaError: GROUP_ID_NOT_FOUND, UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID.
    """
    group = table.consumers.get(command.group_id)
    if group is None:
        raise table.not_found(command.group_id, "consumer")
    answer = ConsumerHeartbeatAnswer(command.member_id, command.member_epoch)
    if command.instance_id is None:
        member = group.member(command.member_id)
    else:
        member = known_static(group, command.instance_id)
        check_not_fenced(member, command.member_id, command.instance_id)
        if command.member_epoch == LEAVE_STATIC_EPOCH:
            # A member that leaves has revoked its partitions.
            away = replace(
                member,
                epoch=LEAVE_STATIC_EPOCH,
                pending_revocation=NO_PARTITIONS,
                assignment_epochs={
                    (topic_id, number): 0
                    for topic_id, numbers in member.assigned.items()
                    for number in numbers
                },
            )
            return Decision((away.assignment_record(group.group_id),), answer)
    fenced = fence_members(table, group, (member,), now)
    return Decision(fenced.records, answer, fenced.settled, fenced.replays)


def fence_members(
    table: GroupTable, group: ConsumerGroup, members: Sequence[ConsumerMember], now: Moment
) -> Decision[None]:
    """Remove members. The next heartbeat of another member distributes their partitions.

    If only classic members remain, the group becomes a classic group, and they have to join again.
    If the records are not committed, the members stay, and get a new session.
    """
    group_id = group.group_id
    gone = tuple(member.member_id for member in members)
    downgrades = may_downgrade(table, group, gone)

    def settled(error: ErrorCode, then: Moment) -> None:
        if error is not ErrorCode.NONE:
            _expect_again(table, group_id, gone, then)
        elif downgrades:
            classic_resumes(table, group_id, then)

    if downgrades:
        converted = classic_records(table, group, gone, now)
        return Decision(converted, None, settled, replays=True)
    records: list[GroupRecord] = []
    for member_id in gone:
        records += removal(group_id, member_id)
    left = group.regexes(members)
    records += [
        RegularExpression(group_id, regex, None)
        for regex in group.regexes()
        if regex not in left
    ]
    found = group_hash(table.topics, group.subscribed(members))
    epoch = group.epoch + 1
    records.append(GroupEpoch(group_id, StoredEpoch(epoch, found)))
    if len(gone) == len(group.members):
        # The next member need not wait for `group.consumer.assignment.interval.ms`.
        records.append(TargetEpoch(group_id, StoredTarget(epoch)))
    for member_id in gone:
        cancel_timers(table, group_id, member_id)
    return Decision(tuple(records), None, settled, replays=True)


def _expect_again(
    table: GroupTable, group_id: str, member_ids: Sequence[str], now: Moment
) -> None:
    group = table.consumers.get(group_id)
    for member_id in member_ids:
        member = None if group is None else group.members.get(member_id)
        if member is not None and not table.timers.is_set(("session", group_id, member_id)):
            expect_consumer(table, group_id, member_id, now, _session_ms(member))


def _session_ms(member: ConsumerMember) -> int | None:
    return None if member.classic is None else member.classic.session_timeout_ms


def removal(group_id: str, member_id: str) -> tuple[GroupRecord, ...]:
    """Return the records that delete a member, in the order that the replay needs."""
    return (
        CurrentAssignment(group_id, member_id, None),
        TargetAssignment(group_id, member_id, None),
        MemberMetadata(group_id, member_id, None),
    )


# --- time --------------------------------------------------------------------------------


def cancel_timers(table: GroupTable, group_id: str, member_id: str) -> None:
    """Cancel all deadlines of a member."""
    for kind in ("session", "revocation", "member-join", "member-sync"):
        table.timers.cancel((kind, group_id, member_id))


def expect_consumer(
    table: GroupTable, group_id: str, member_id: str, now: Moment, timeout_ms: int | None = None
) -> None:
    """Restart the session timeout of a member, after which it is removed."""
    if timeout_ms is None:
        timeout_ms = table.times_of(group_id).session_timeout_ms
    schedule_fencing(table, "session", group_id, member_id, now.ms + timeout_ms)


def resume(table: GroupTable, group: ConsumerGroup, now: Moment) -> None:
    """Start the deadlines of all members of a group that was read from the log."""
    for member_id, member in group.members.items():
        expect_consumer(table, group.group_id, member_id, now, _session_ms(member))
        if member.state is MemberState.UNREVOKED_PARTITIONS and member.classic is None:
            expect_revocation(table, group.group_id, member, now)


def expect_revocation(
    table: GroupTable, group_id: str, member: ConsumerMember, now: Moment
) -> None:
    """Remove a member if it does not revoke its partitions within its rebalance timeout."""
    deadline_ms = now.ms + member.rebalance_timeout_ms
    schedule_fencing(table, "revocation", group_id, member.member_id, deadline_ms, member.epoch)


def schedule_fencing(
    table: GroupTable,
    kind: str,
    group_id: str,
    member_id: str,
    deadline_ms: int,
    epoch: int | None = None,
) -> None:
    """Remove a member at a deadline, unless it has another epoch by then."""

    def expire(then: Moment) -> Decision[None]:
        group = table.consumers.get(group_id)
        member = None if group is None else group.members.get(member_id)
        if group is None or member is None or epoch not in (None, member.epoch):
            return NOTHING
        return fence_members(table, group, (member,), then)

    table.timers.schedule_until_taken((kind, group_id, member_id), deadline_ms, expire)
