"""Handles SyncGroup and Heartbeat.

Counterpart: GroupMetadataManager.classicGroupSync, classicGroupHeartbeat. KIP-62, KIP-559.
"""

from minikafka.core.base.decisions import NOTHING, Decision, Moment
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.classic.rebalance import (
    rebalance_or_complete_join,
    reset_assignment_and_send_error,
    schedule_heartbeat_timeout,
    send_assignment,
)
from minikafka.core.groups.group_commands import Heartbeat, SyncAnswer, SyncGroup
from minikafka.core.groups.state.classic_group import ClassicGroup, GroupState
from minikafka.core.groups.state.group_table import GroupTable


def sync_group(table: GroupTable, command: SyncGroup, answer: Deferred[SyncAnswer], now: Moment) -> Decision[None]:
    """Return a member's assignment, once the leader has sent it and the log has committed it."""
    group = table.groups.get(command.group_id)
    if group is None or group.state is GroupState.EMPTY:
        answer.set_result(SyncAnswer(ErrorCode.UNKNOWN_MEMBER_ID))
        return NOTHING
    error = _sync_request_error(group, command)
    if error is ErrorCode.NONE and group.state is GroupState.PREPARING_REBALANCE:
        error = ErrorCode.REBALANCE_IN_PROGRESS
    if error is not ErrorCode.NONE:
        answer.set_result(SyncAnswer(error))
        return NOTHING
    group.pending_syncs.pop(command.member_id, None)
    if not group.pending_syncs:
        table.timers.cancel(("sync", group.group_id))
    member = group.members[command.member_id]
    if group.state is GroupState.STABLE:
        # The leader's assignment was committed before this request arrived.
        answer.set_result(SyncAnswer(ErrorCode.NONE, group.protocol_type, group.protocol_name, member.assignment))
        return NOTHING
    member.awaiting_sync = answer
    if group.leader != member.member_id:
        return NOTHING
    return _store_assignment(table, group, command)


def _sync_request_error(group: ClassicGroup, command: SyncGroup) -> ErrorCode:
    if group.state is GroupState.DEAD:
        return ErrorCode.COORDINATOR_NOT_AVAILABLE
    try:
        group.check_member_known_and_unfenced(command.member_id, command.group_instance_id)
    except KafkaError as error:
        return error.code
    if command.generation_id != group.generation_id:
        return ErrorCode.ILLEGAL_GENERATION
    for requested, current in (
        (command.protocol_type, group.protocol_type),
        (command.protocol_name, group.protocol_name),
    ):
        if requested is not None and current is not None and requested != current:
            return ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    return ErrorCode.NONE


def _store_assignment(table: GroupTable, group: ClassicGroup, command: SyncGroup) -> Decision[None]:
    """Store the leader's assignment. Members that it does not contain get an empty one."""
    sent = dict(command.assignments)
    assignment = {member_id: sent.get(member_id, b"") for member_id in group.members}
    generation_id = group.generation_id

    def on_commit(error: ErrorCode, now: Moment) -> None:
        # If a member joined before the commit, a new rebalance replaces this assignment.
        if group.state is not GroupState.COMPLETING_REBALANCE or group.generation_id != generation_id:
            return
        if error is not ErrorCode.NONE:
            reset_assignment_and_send_error(table, group, error, now)
            rebalance_or_complete_join(table, group, now, "coordinator")
            return
        for member in group.members.values():
            member.assignment = assignment.get(member.member_id, b"")
        send_assignment(table, group, ErrorCode.NONE, now)
        group.transition_to(GroupState.STABLE, now.timestamp_ms)

    return Decision((group.metadata_record(assignment),), None, on_commit)


def handle_heartbeat(table: GroupTable, command: Heartbeat, now: Moment) -> Decision[ErrorCode]:
    """Extend the session of a member. During a rebalance, it returns REBALANCE_IN_PROGRESS.

    Raises:
        KafkaError: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION.
    """
    group = table.groups.get(command.group_id)
    if group is None:
        raise KafkaError(ErrorCode.UNKNOWN_MEMBER_ID)
    if group.state is GroupState.DEAD:
        raise KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    group.check_member_known_and_unfenced(command.member_id, command.group_instance_id)
    if command.generation_id != group.generation_id:
        raise KafkaError(ErrorCode.ILLEGAL_GENERATION)
    schedule_heartbeat_timeout(table, group, group.members[command.member_id], now)
    if group.state is GroupState.PREPARING_REBALANCE:
        # The coordinator cannot call its members, so this error is how they learn to rejoin.
        return Decision((), ErrorCode.REBALANCE_IN_PROGRESS)
    return Decision((), ErrorCode.NONE)
