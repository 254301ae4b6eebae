"""Starts, continues and ends rebalances. Counterpart: GroupMetadataManager. KIP-62, KIP-134.

Rules of this file
    A rebalance of an empty group waits for the initial delay, which is extended while members join.
    Any other rebalance waits until all members have joined, or until the rebalance timeout.
    The rebalance ends with a new generation. Each member gets a response, and the group leader's
    response has all members.
    The group is stable once the leader's assignment is committed (`syncing`).
    The members decide if they revoke all partitions before a rebalance, or only those that move
    (KIP-429). In the second case, they join again after they have revoked partitions.
"""

from minikafka.core.base.decisions import NOTHING, Decision, Moment
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.event_reasons import RebalanceReason
from minikafka.core.base.events import RebalanceStarted
from minikafka.core.groups.group_commands import UNKNOWN_MEMBER, JoinAnswer, SyncAnswer
from minikafka.core.groups.state.classic_group import PREVIOUS, ClassicGroup, ClassicGroupMember, GroupState
from minikafka.core.groups.state.group_table import GroupTable


def rebalance_or_complete_join(
    table: GroupTable,
    group: ClassicGroup,
    now: Moment,
    trigger: RebalanceReason,
    member: ClassicGroupMember | None = None,
    member_reason: str | None = None,
) -> Decision[None]:
    """Start a rebalance. If one is in progress, end its join phase if all members have joined."""
    if group.state in PREVIOUS[GroupState.PREPARING_REBALANCE]:
        return prepare_rebalance(table, group, now, trigger, member, member_reason)
    return maybe_complete_join(table, group, now)


def prepare_rebalance(
    table: GroupTable,
    group: ClassicGroup,
    now: Moment,
    trigger: RebalanceReason | None,
    member: ClassicGroupMember | None = None,
    member_reason: str | None = None,
) -> Decision[None]:
    """Start a rebalance. Members that wait for an assignment get REBALANCE_IN_PROGRESS.

    Args:
        trigger: the reason of the event; None if the decision that converted the group had one.
        member: the member that triggers the rebalance.
        member_reason: the reason that it gave (KIP-800).
    """
    group_id = group.group_id
    if trigger is not None:
        event = RebalanceStarted(
            reason=trigger,
            group=group_id,
            client_id=None if member is None else member.client_id,
            member_id=None if member is None else member.member_id,
            member_reason=member_reason,
        )
        table.on_classic_rebalance(event)
    if group.state is GroupState.COMPLETING_REBALANCE:
        reset_assignment_and_send_error(table, group, ErrorCode.REBALANCE_IN_PROGRESS, now)
    group.pending_syncs.clear()
    table.timers.cancel(("sync", group_id))
    initial = group.state is GroupState.EMPTY
    group.transition_to(GroupState.PREPARING_REBALANCE, now.timestamp_ms)
    if initial:
        # Members tend to start together, and each would cause its own rebalance (KIP-134).
        delay_ms = table.limits.group_initial_rebalance_delay_ms
        remaining_ms = max(group.rebalance_timeout_ms() - delay_ms, 0)
        _schedule_initial_rebalance_delay(table, group_id, delay_ms, remaining_ms, now)
        return NOTHING
    if group.have_all_members_joined():
        return complete_join_phase(table, group, now)
    _schedule_join_timeout(table, group, now)
    return NOTHING


def _schedule_initial_rebalance_delay(
    table: GroupTable, group_id: str, delay_ms: int, remaining_ms: int, now: Moment
) -> None:
    def complete_or_extend_delay(fired_at: Moment) -> Decision[None]:
        group = table.groups.get(group_id)
        if group is None:
            return NOTHING
        if not group.new_member_added or not remaining_ms:
            return complete_join_phase(table, group, fired_at)
        group.new_member_added = False
        next_ms = min(table.limits.group_initial_rebalance_delay_ms, remaining_ms)
        _schedule_initial_rebalance_delay(table, group_id, next_ms, max(remaining_ms - delay_ms, 0), fired_at)
        return NOTHING

    table.timers.schedule(("join", group_id), now.ms + delay_ms, complete_or_extend_delay)


def _schedule_join_timeout(table: GroupTable, group: ClassicGroup, now: Moment) -> None:
    def on_join_timeout(fired_at: Moment) -> Decision[None]:
        current = table.groups.get(group.group_id)
        return NOTHING if current is None else complete_join_phase(table, current, fired_at)

    deadline_ms = now.ms + group.rebalance_timeout_ms()
    table.timers.schedule(("join", group.group_id), deadline_ms, on_join_timeout)


def maybe_complete_join(table: GroupTable, group: ClassicGroup, now: Moment) -> Decision[None]:
    """End the join phase if all members have joined, but never before the initial delay (G9)."""
    if (
        group.state is not GroupState.PREPARING_REBALANCE
        or group.previous_state is GroupState.EMPTY
        or not group.have_all_members_joined()
    ):
        return NOTHING
    return complete_join_phase(table, group, now)


def complete_join_phase(table: GroupTable, group: ClassicGroup, now: Moment) -> Decision[None]:
    """Start the next generation. Remove members that have not joined, and respond to the others.

    Static members stay even if they have not joined (KIP-345), until their sessions expire. If no
    member is left, a record stores the empty group.
    """
    table.timers.cancel(("join", group.group_id))
    for member in tuple(group.members.values()):
        if member.awaiting_join is None and member.group_instance_id is None:
            table.on_timed_out((group.group_id, member.member_id), "rebalance_timeout")
            group.remove_member(member.member_id)
            table.timers.cancel(("heartbeat", group.group_id, member.member_id))
    if group.state is GroupState.DEAD:
        return NOTHING
    if not group.elect_leader_among_joined() and group.members:
        # Only static members that have not joined are left. They stay until their sessions expire.
        _schedule_join_timeout(table, group, now)
        return NOTHING
    group.begin_next_generation(now.timestamp_ms)
    if group.state is GroupState.EMPTY:
        return Decision((group.metadata_record({}),), None, _ignore_commit_result)
    for member in group.members.values():
        member.complete_join(build_join_answer(group, member.member_id))
        schedule_heartbeat_timeout(table, group, member, now)
        member.is_new = False
        group.pending_syncs[member.member_id] = None
    _schedule_sync_timeout(table, group, now)
    return NOTHING


def _ignore_commit_result(error: ErrorCode, now: Moment) -> None:
    # A failed write is harmless: a new coordinator would load the previous generation, whose
    # members then expire.
    return


def build_join_answer(group: ClassicGroup, member_id: str) -> JoinAnswer:
    """Return a member's JoinGroup response. The group leader's response has all members."""
    leads = group.leader == member_id
    members = tuple(member.to_joined_member(group.protocol_name) for member in group.members.values())
    return JoinAnswer(
        ErrorCode.NONE,
        member_id,
        group.generation_id,
        group.protocol_type,
        group.protocol_name,
        group.leader or "",
        members=members if leads else (),
    )


def _schedule_sync_timeout(table: GroupTable, group: ClassicGroup, now: Moment) -> None:
    """Remove members that do not send SyncGroup in time, or all others would wait (KAFKA-12890)."""
    group_id = group.group_id
    generation_id = group.generation_id

    def on_sync_timeout(fired_at: Moment) -> Decision[None]:
        current = table.groups.get(group_id)
        if current is None or current.generation_id != generation_id:
            return NOTHING
        if current.state not in (GroupState.COMPLETING_REBALANCE, GroupState.STABLE):
            return NOTHING
        missing = tuple(current.pending_syncs)
        if not missing:
            return NOTHING
        late = current.members.get(missing[0])
        for member_id in missing:
            table.on_timed_out((group_id, member_id), "rebalance_timeout")
            current.remove_member(member_id)
            table.timers.cancel(("heartbeat", group_id, member_id))
        return prepare_rebalance(table, current, fired_at, "rebalance_timeout", late)

    deadline_ms = now.ms + group.rebalance_timeout_ms()
    table.timers.schedule(("sync", group_id), deadline_ms, on_sync_timeout)


# --- assignments -------------------------------------------------------------------------


def reset_assignment_and_send_error(table: GroupTable, group: ClassicGroup, error: ErrorCode, now: Moment) -> None:
    """Clear all assignments, and respond with `error` to the members that wait for one."""
    for member in group.members.values():
        member.assignment = b""
    send_assignment(table, group, error, now)


def send_assignment(table: GroupTable, group: ClassicGroup, error: ErrorCode, now: Moment) -> None:
    """Answer all waiting SyncGroup requests, and restart the sessions, which were suspended."""
    succeeded = error is ErrorCode.NONE
    for member in group.members.values():
        answer = SyncAnswer(
            error,
            group.protocol_type if succeeded else None,
            group.protocol_name if succeeded else None,
            member.assignment,
        )
        if member.complete_sync(answer):
            schedule_heartbeat_timeout(table, group, member, now)


# --- sessions ----------------------------------------------------------------------------


def schedule_heartbeat_timeout(
    table: GroupTable, group: ClassicGroup, member: ClassicGroupMember, now: Moment, timeout_ms: int | None = None
) -> None:
    """Restart a member's heartbeat deadline; `timeout_ms` defaults to its session timeout."""
    group_id = group.group_id
    member_id = member.member_id

    def on_heartbeat_timeout(fired_at: Moment) -> Decision[None]:
        current = table.groups.get(group_id)
        silent = None if current is None else current.members.get(member_id)
        if current is None or silent is None or silent.has_satisfied_heartbeat():
            return NOTHING
        table.on_timed_out((group_id, member_id), "session_timeout")
        return remove_member(table, current, silent, fired_at)

    deadline_ms = now.ms + (member.session_timeout_ms if timeout_ms is None else timeout_ms)
    table.timers.schedule(("heartbeat", group_id, member_id), deadline_ms, on_heartbeat_timeout)


def remove_member(table: GroupTable, group: ClassicGroup, member: ClassicGroupMember, now: Moment) -> Decision[None]:
    """Remove a member whose session has expired. A rebalance distributes its partitions.

    If a new member still waits for its JoinGroup response, it gets UNKNOWN_MEMBER_ID and can try
    again.
    """
    member.complete_join(JoinAnswer(ErrorCode.UNKNOWN_MEMBER_ID, UNKNOWN_MEMBER))
    group.remove_member(member.member_id)
    if group.state in (GroupState.STABLE, GroupState.COMPLETING_REBALANCE):
        return rebalance_or_complete_join(table, group, now, "session_timeout", member)
    if group.state is GroupState.PREPARING_REBALANCE and group.have_all_members_joined():
        return complete_join_phase(table, group, now)
    return NOTHING
