"""Removes members from consumer, share and streams groups, on request or after a timeout.

Counterpart: consumerGroupFenceMembers, shareGroupFenceMember and streamsGroupFenceMember of
GroupMetadataManager, and their timeouts. KIP-848, KIP-932, KIP-1071.
"""

from collections.abc import Sequence

from minikafka.core.base.decisions import NOTHING, Decision, Moment
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.event_reasons import RebalanceReason
from minikafka.core.base.events import RebalanceStarted
from minikafka.core.groups.group_migration import downgrade_records, may_downgrade, start_downgraded_group_timers
from minikafka.core.groups.state.consumer_group import ConsumerGroup, ConsumerMember
from minikafka.core.groups.state.group_table import GroupTable, HeartbeatGroup
from minikafka.core.groups.state.modern_group import ModernMember


def fence_members[A](
    table: GroupTable,
    group: HeartbeatGroup,
    member_ids: Sequence[str],
    now: Moment,
    answer: A,
    trigger: RebalanceReason = "leave",
    member_reason: str | None = None,
) -> Decision[A]:
    """Remove members. The next heartbeat of another member distributes their partitions or tasks.

    If only classic members remain, the group becomes a classic group, and they have to join again.
    If the records are not committed, the members stay, and get a new session.

    Args:
        member_ids: the ids of the members.
        trigger: the reason of the event.
        member_reason: the reason that the first member gave for leaving (KIP-800).
    """
    group_id = group.group_id
    first = group.members[member_ids[0]]
    events = (
        RebalanceStarted(
            reason=trigger,
            group=group_id,
            client_id=first.client_id,
            member_id=first.member_id,
            member_reason=member_reason,
        ),
    )
    converted = None
    if isinstance(group, ConsumerGroup) and may_downgrade(table, group, member_ids):
        converted = downgrade_records(table, group, member_ids, now)

    def on_commit(error: ErrorCode, committed_at: Moment) -> None:
        if error is not ErrorCode.NONE:
            _restart_missing_sessions(table, group_id, member_ids, committed_at)
        elif converted is not None:
            start_downgraded_group_timers(table, group_id, committed_at)

    if converted is not None:
        return Decision(converted, answer, on_commit, replays=True, events=events)
    for member_id in member_ids:
        for kind in ("session", "revocation", "member-join", "member-sync"):
            table.timers.cancel((kind, group_id, member_id))
    return Decision(group.fencing_records(member_ids, table.topics), answer, on_commit, replays=True, events=events)


def _restart_missing_sessions(table: GroupTable, group_id: str, member_ids: Sequence[str], now: Moment) -> None:
    group = table.modern_group(group_id)
    if group is None:
        return
    for member_id in member_ids:
        member = group.members.get(member_id)
        if member is not None and not table.timers.is_scheduled(("session", group_id, member_id)):
            schedule_session_timeout(table, group, member, now)


def schedule_session_timeout(table: GroupTable, group: HeartbeatGroup, member: ModernMember, now: Moment) -> None:
    """Restart the session timeout of a member, after which it is removed."""
    if isinstance(member, ConsumerMember) and member.classic is not None:
        timeout_ms = member.classic.session_timeout_ms
    else:
        timeout_ms = table.session_timeout_ms(group)
    schedule_fencing(table, "session", group.group_id, member.member_id, now.ms + timeout_ms)


def update_rebalance_timeout(table: GroupTable, group_id: str, member: ModernMember, now: Moment) -> None:
    """Start the rebalance timeout of a member that has to revoke; cancel that of any other."""
    if member.is_revoking:
        deadline_ms = now.ms + member.rebalance_timeout_ms
        schedule_fencing(table, "revocation", group_id, member.member_id, deadline_ms, member.epoch)
    else:
        table.timers.cancel(("revocation", group_id, member.member_id))


def schedule_member_timeouts(table: GroupTable, group: HeartbeatGroup, now: Moment) -> None:
    """Start the deadlines of all members of a group that was read from the log."""
    for member in group.members.values():
        schedule_session_timeout(table, group, member, now)
        update_rebalance_timeout(table, group.group_id, member, now)


def schedule_fencing(
    table: GroupTable, timer_kind: str, group_id: str, member_id: str, deadline_ms: int, epoch: int | None = None
) -> None:
    """Remove a member at a deadline, unless it has another epoch by then."""

    def fence_on_timeout(fired_at: Moment) -> Decision[None]:
        group = table.modern_group(group_id)
        member = None if group is None else group.members.get(member_id)
        if group is None or member is None or epoch not in (None, member.epoch):
            return NOTHING
        trigger: RebalanceReason = "session_timeout" if timer_kind == "session" else "rebalance_timeout"
        table.on_timed_out((group_id, member_id), trigger)
        return fence_members(table, group, (member_id,), fired_at, None, trigger)

    table.timers.schedule_until_committed((timer_kind, group_id, member_id), deadline_ms, fence_on_timeout)
