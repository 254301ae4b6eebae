"""Handles JoinGroup and LeaveGroup: they change the members, and can start a rebalance.

Counterpart: GroupMetadataManager.classicGroupJoin, classicGroupLeave. KIP-62, KIP-345, KIP-389,
KIP-394, KIP-800, KIP-814.
"""

from minikafka.core.base.decisions import NOTHING, Decision, Moment
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import BrokerBug, ErrorCode, KafkaError
from minikafka.core.groups.classic.rebalance import (
    build_join_answer,
    complete_join_phase,
    maybe_complete_join,
    prepare_rebalance,
    rebalance_or_complete_join,
    schedule_heartbeat_timeout,
)
from minikafka.core.groups.group_commands import UNKNOWN_MEMBER, JoinAnswer, JoinGroup, LeaveGroup, LeavingMember
from minikafka.core.groups.records.group_records import GroupMetadata, StoredGroup
from minikafka.core.groups.state.classic_group import ClassicGroup, ClassicGroupMember, GroupState
from minikafka.core.groups.state.group_table import NEW_MEMBER_JOIN_TIMEOUT_MS, GroupTable


class _JoinInProgress:
    """A JoinGroup request in progress: the command, its group, and the response to set."""

    def __init__(
        self, table: GroupTable, group: ClassicGroup, command: JoinGroup, answer: Deferred[JoinAnswer], now: Moment
    ) -> None:
        self.table = table
        self.group = group
        self.command = command
        self.answer = answer
        self.now = now

    def respond_with_error(self, error: ErrorCode, member_id: str) -> Decision[None]:
        """Respond with an error, and change nothing."""
        self.answer.set_result(JoinAnswer(error, member_id))
        return NOTHING

    def add_member(self, member_id: str) -> Decision[None]:
        """Add a new member and start a rebalance."""
        command = self.command
        group = self.group
        member = ClassicGroupMember(
            member_id=member_id,
            group_instance_id=command.group_instance_id,
            client_id=command.client_id,
            client_host=command.client_host,
            rebalance_timeout_ms=command.rebalance_timeout_ms,
            session_timeout_ms=command.session_timeout_ms,
            protocol_type=command.protocol_type,
            protocols=command.protocols,
        )
        member.is_new = True
        if group.state is GroupState.PREPARING_REBALANCE and group.previous_state is GroupState.EMPTY:
            group.new_member_added = True
        group.add_member(member, self.answer)
        # A new member sends no heartbeats while it waits, so its session timeout cannot apply.
        schedule_heartbeat_timeout(self.table, group, member, self.now, NEW_MEMBER_JOIN_TIMEOUT_MS)
        return rebalance_or_complete_join(self.table, group, self.now, "join", member)

    def update_member(self, member: ClassicGroupMember) -> None:
        """Store the member's new settings, and keep its response until the join phase ends."""
        command = self.command
        member.protocols = command.protocols
        member.rebalance_timeout_ms = command.rebalance_timeout_ms
        member.session_timeout_ms = command.session_timeout_ms
        member.awaiting_join = self.answer

    def update_and_rebalance(self, member: ClassicGroupMember) -> Decision[None]:
        """Update a member that joined again, and start a rebalance or continue the current one."""
        self.update_member(member)
        return rebalance_or_complete_join(self.table, self.group, self.now, "rejoin", member)


def join_group(table: GroupTable, command: JoinGroup, answer: Deferred[JoinAnswer], now: Moment) -> Decision[None]:
    """Add a consumer to a group, or keep it there. `answer` is set when the join phase ends.

    The first member creates the group, and with it the group's first record.
    """
    if command.group_id in table.shares:
        answer.set_result(JoinAnswer(ErrorCode.INCONSISTENT_GROUP_PROTOCOL, command.member_id))
        return NOTHING
    unknown = command.member_id == UNKNOWN_MEMBER
    group = table.groups.get(command.group_id)
    created = group is None
    if group is None:
        if not unknown:
            answer.set_result(JoinAnswer(ErrorCode.UNKNOWN_MEMBER_ID, command.member_id))
            return NOTHING
        group = ClassicGroup(command.group_id, now.timestamp_ms)
        table.groups[command.group_id] = group
    join = _JoinInProgress(table, group, command, answer, now)
    if not _has_room_for_member(table, group, command.member_id):
        group.remove_member(command.member_id)
        table.timers.cancel(("heartbeat", group.group_id, command.member_id))
        decision = join.respond_with_error(ErrorCode.GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER)
    elif unknown:
        decision = _join_new_member(join)
    else:
        decision = _join_existing_member(join)
    return _store_new_group(join) if created and not decision.records else decision


def _store_new_group(join: _JoinInProgress) -> Decision[None]:
    """Return the record of a new group, if joining did not write one."""
    table = join.table
    group = join.group
    answer = join.answer
    stored = StoredGroup("", 0, None, None, group.state_timestamp_ms, ())

    def on_commit(error: ErrorCode, now: Moment) -> None:
        if error is ErrorCode.NONE:
            return
        members = group.members.values()
        alone = all(member.awaiting_join is answer for member in members)
        for member in members:
            if member.awaiting_join is answer:
                member.complete_join(JoinAnswer(error, UNKNOWN_MEMBER))
        if alone and table.groups.get(group.group_id) is group:
            # A group with other members continues, because the record can still be committed.
            table.remove_classic_group(group.group_id)
        if not answer.done:
            answer.set_result(JoinAnswer(error, UNKNOWN_MEMBER))

    return Decision((GroupMetadata(group.group_id, stored),), None, on_commit)


def _has_room_for_member(table: GroupTable, group: ClassicGroup, member_id: str) -> bool:
    """Return whether group.max.size permits the member (KIP-389).

    During a rebalance, only members that have joined again count. So the last members to join
    are rejected.
    """
    limit = table.limits.group_max_size
    member = group.members.get(member_id)
    if group.state in (GroupState.EMPTY, GroupState.DEAD):
        return True
    if group.state is GroupState.PREPARING_REBALANCE:
        waits = member is not None and member.awaiting_join is not None
        return waits or group.joining_member_count < limit
    return member is not None or len(group.members) < limit


def _join_new_member(join: _JoinInProgress) -> Decision[None]:
    command = join.command
    group = join.group
    table = join.table
    if group.state is GroupState.DEAD:
        return join.respond_with_error(ErrorCode.COORDINATOR_NOT_AVAILABLE, UNKNOWN_MEMBER)
    if not group.supports_protocols(command.protocol_type, command.protocols):
        return join.respond_with_error(ErrorCode.INCONSISTENT_GROUP_PROTOCOL, UNKNOWN_MEMBER)
    instance_id = command.group_instance_id
    if instance_id is not None:
        member_id = table.new_member_id(instance_id)
        if instance_id in group.static_members:
            return _replace_static_member(join, instance_id, member_id)
        return join.add_member(member_id)
    member_id = table.new_member_id(command.client_id)
    if not command.requires_known_member_id:
        return join.add_member(member_id)
    # KIP-394: a client that never got this id must not block the rebalance.
    group.pending_joins[member_id] = None
    deadline_ms = join.now.ms + command.session_timeout_ms
    key = ("heartbeat", group.group_id, member_id)
    table.timers.schedule(key, deadline_ms, lambda now: _expire_pending_member(table, key, now))
    return join.respond_with_error(ErrorCode.MEMBER_ID_REQUIRED, member_id)


def _expire_pending_member(table: GroupTable, key: tuple[str, str, str], now: Moment) -> Decision[None]:
    """Remove a member id that no JoinGroup used in time."""
    _, group_id, member_id = key
    group = table.groups.get(group_id)
    if group is None or member_id not in group.pending_joins:
        return NOTHING
    group.remove_member(member_id)
    if group.state is GroupState.PREPARING_REBALANCE and group.have_all_members_joined():
        return complete_join_phase(table, group, now)
    return NOTHING


def _join_existing_member(join: _JoinInProgress) -> Decision[None]:
    command = join.command
    group = join.group
    member_id = command.member_id
    if group.state is GroupState.DEAD:
        return join.respond_with_error(ErrorCode.COORDINATOR_NOT_AVAILABLE, member_id)
    if not group.supports_protocols(command.protocol_type, command.protocols):
        return join.respond_with_error(ErrorCode.INCONSISTENT_GROUP_PROTOCOL, member_id)
    if member_id in group.pending_joins:
        if command.group_instance_id is not None:
            # The id was given to a dynamic member; Kafka fails on it (UNKNOWN_SERVER_ERROR).
            raise KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR)
        return join.add_member(member_id)
    try:
        group.check_member_known_and_unfenced(member_id, command.group_instance_id)
    except KafkaError as error:
        return join.respond_with_error(error.code, member_id)
    return _repeat_join_answer_or_rebalance(join, group.members[member_id])


def _repeat_join_answer_or_rebalance(join: _JoinInProgress, member: ClassicGroupMember) -> Decision[None]:
    """Respond to a member of the group: repeat the last response, or start a rebalance."""
    group = join.group
    same = member.protocols == join.command.protocols
    leads = group.leader == member.member_id
    if group.state is GroupState.PREPARING_REBALANCE:
        return join.update_and_rebalance(member)
    if group.state is GroupState.COMPLETING_REBALANCE:
        if not same:
            return join.update_and_rebalance(member)
        # The member may not have received the last response.
        join.answer.set_result(build_join_answer(group, member.member_id))
        return NOTHING
    if group.state is GroupState.STABLE:
        if leads or not same:
            # The leader joins again to assign new partitions.
            return join.update_and_rebalance(member)
        join.answer.set_result(build_join_answer(group, member.member_id))
        return NOTHING
    return join.respond_with_error(ErrorCode.UNKNOWN_MEMBER_ID, member.member_id)


# --- static members ----------------------------------------------------------------------


def _replace_static_member(join: _JoinInProgress, instance_id: str, new_id: str) -> Decision[None]:
    """Give a static member that joins without its member id a new one (KIP-345).

    The new member id replaces the old id. In a stable group the member keeps the assignment,
    and there is no rebalance.
    """
    table = join.table
    group = join.group
    now = join.now
    old_id = group.static_members[instance_id]
    old = group.members[old_id]
    old_leader = group.leader
    member = group.replace_static_member(instance_id, old_id, new_id)
    schedule_heartbeat_timeout(table, group, member, now)
    join.update_member(member)
    if group.state is GroupState.STABLE:
        if group.protocol_name != group.select_protocol():
            return rebalance_or_complete_join(table, group, now, "rejoin", member)
        return _store_replaced_static_member(join, old, member, old_leader)
    if group.state is GroupState.COMPLETING_REBALANCE:
        # The leader may be computing an assignment for the old id.
        return prepare_rebalance(table, group, now, "rejoin", member)
    if group.state is not GroupState.PREPARING_REBALANCE:
        raise BrokerBug(f"static member {instance_id} in a group that is {group.state.value}")
    return maybe_complete_join(table, group, now)


def _store_replaced_static_member(
    join: _JoinInProgress, old: ClassicGroupMember, member: ClassicGroupMember, old_leader: str | None
) -> Decision[None]:
    group = join.group
    command = join.command
    assignment = {other.member_id: other.assignment for other in group.members.values()}

    def on_commit(error: ErrorCode, now: Moment) -> None:
        if group.members.get(member.member_id) is not member:
            return
        if error is not ErrorCode.NONE:
            _revert_static_replacement(join, old, member, error, now)
            return
        answer = build_join_answer(group, member.member_id)
        leads = group.leader == member.member_id
        if command.supports_skip_assignment:
            # KIP-814: the response names the leader, and sets `skip_assignment`.
            answer = _copy_join_answer(answer, skip_assignment=leads)
        else:
            # The response must not name this member as leader, or it would compute an assignment.
            answer = _copy_join_answer(answer, leader=old_leader or "", members=())
        member.complete_join(answer)

    return Decision((group.metadata_record(assignment),), None, on_commit)


def _revert_static_replacement(
    join: _JoinInProgress, old: ClassicGroupMember, member: ClassicGroupMember, error: ErrorCode, now: Moment
) -> None:
    """Restore the old member id, because the record with the new one was not committed."""
    group = join.group
    instance_id = old.group_instance_id
    assert instance_id is not None
    generation = build_join_answer(group, UNKNOWN_MEMBER)
    waiting = member.awaiting_join
    member.awaiting_join = None
    restored = group.replace_static_member(instance_id, member.member_id, old.member_id)
    restored.protocols = old.protocols
    restored.rebalance_timeout_ms = old.rebalance_timeout_ms
    restored.session_timeout_ms = old.session_timeout_ms
    schedule_heartbeat_timeout(join.table, group, restored, now)
    if waiting is not None and not waiting.done:
        waiting.set_result(_copy_join_answer(generation, error=error))


def _copy_join_answer(
    answer: JoinAnswer,
    *,
    error: ErrorCode | None = None,
    leader: str | None = None,
    skip_assignment: bool = False,
    members: tuple[()] | None = None,
) -> JoinAnswer:
    return JoinAnswer(
        error=answer.error if error is None else error,
        member_id=answer.member_id,
        generation_id=answer.generation_id,
        protocol_type=answer.protocol_type,
        protocol_name=answer.protocol_name,
        leader=answer.leader if leader is None else leader,
        skip_assignment=skip_assignment,
        members=answer.members if members is None else members,
    )


def leave_group(table: GroupTable, command: LeaveGroup, now: Moment) -> Decision[tuple[ErrorCode, ...]]:
    """Remove members, and return the error of each. A rebalance distributes their partitions.

    Raises:
        KafkaError: COORDINATOR_NOT_AVAILABLE if the group is being deleted.
    """
    group = table.groups.get(command.group_id)
    if group is None:
        return Decision((), tuple(ErrorCode.UNKNOWN_MEMBER_ID for _ in command.members))
    if group.state is GroupState.DEAD:
        raise KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    first = group.members.get(command.members[0][0]) if command.members else None
    errors = tuple(_remove_leaving_member(table, group, member) for member in command.members)
    if ErrorCode.NONE not in errors:
        return Decision((), errors)
    if group.state in (GroupState.STABLE, GroupState.COMPLETING_REBALANCE):
        decision = rebalance_or_complete_join(table, group, now, "leave", first, command.reason)
    else:
        decision = maybe_complete_join(table, group, now)
    return Decision(decision.records, errors, decision.on_commit)


def _remove_leaving_member(table: GroupTable, group: ClassicGroup, leaving_member: LeavingMember) -> ErrorCode:
    member_id, instance_id = leaving_member
    if member_id == UNKNOWN_MEMBER:
        # An administrator removes a static member by its instance id.
        static_member_id = None if instance_id is None else group.static_members.get(instance_id)
        if static_member_id is None:
            return ErrorCode.UNKNOWN_MEMBER_ID
        member_id = static_member_id
    elif member_id not in group.pending_joins:
        try:
            group.check_member_known_and_unfenced(member_id, instance_id)
        except KafkaError as error:
            return error.code
    member = group.members.get(member_id)
    if member is not None:
        member.complete_join(JoinAnswer(ErrorCode.UNKNOWN_MEMBER_ID, UNKNOWN_MEMBER))
    group.remove_member(member_id)
    table.timers.cancel(("heartbeat", group.group_id, member_id))
    return ErrorCode.NONE
