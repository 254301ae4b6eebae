"""Removes members from streams groups, on request or after a timeout.

Counterpart: GroupMetadataManager.streamsGroupLeave, streamsGroupFenceMember and its timeouts.
KIP-1071.
"""

from __future__ import annotations

from msgspec.structs import replace

from minikafka.core.base.decisions import NOTHING, Decision, Moment
from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups.group_commands import LEAVE_STATIC_EPOCH
from minikafka.core.groups.records.group_records import GroupRecord
from minikafka.core.groups.records.streams_group_records import (
    NO_TASKS,
    AssignedTasks,
    StoredStreamsTarget,
    StreamsGroupEpoch,
    StreamsTargetEpoch,
)
from minikafka.core.groups.state.group_table import GroupTable
from minikafka.core.groups.state.streams_group import (
    StreamsGroup,
    StreamsMember,
    StreamsMemberState,
)
from minikafka.core.groups.streams.streams_checks import known_static_member
from minikafka.core.groups.streams.streams_commands import (
    StreamsHeartbeat,
    StreamsHeartbeatAnswer,
)

__all__ = [
    "expect_streams_member",
    "expect_task_revocation",
    "leave_streams_group",
    "resume_streams_group",
]


def leave_streams_group(
    table: GroupTable, command: StreamsHeartbeat
) -> Decision[StreamsHeartbeatAnswer]:
    """Remove a member. A static member can also leave temporarily, and return within its session.

    Raises:
        KafkaError: GROUP_ID_NOT_FOUND, UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID.
    """
    group = table.streams.get(command.group_id)
    if group is None:
        raise table.not_found(command.group_id, "streams")
    if command.shuts_down:
        group.request_shutdown(command.member_id)
    answer = StreamsHeartbeatAnswer(command.member_id, command.member_epoch)
    if command.instance_id is None:
        member = group.member(command.member_id)
    else:
        member = known_static_member(group, command.instance_id, command.member_id)
        if command.member_epoch == LEAVE_STATIC_EPOCH:
            assigned = member.assigned
            away = replace(
                member,
                epoch=LEAVE_STATIC_EPOCH,
                assigned=AssignedTasks(
                    dict.fromkeys(assigned.active, 0), assigned.standby, assigned.warmup
                ),
                pending_revocation=NO_TASKS,
            )
            return Decision((away.assignment_record(group.group_id),), answer)
    fenced = _fence(table, group, member)
    return Decision(fenced.records, answer, fenced.settled, fenced.replays)


def _fence(table: GroupTable, group: StreamsGroup, member: StreamsMember) -> Decision[None]:
    """Remove a member. The next heartbeat of another member distributes its tasks.

    If the records are not committed, the member stays, and gets a new session.
    """
    group_id, member_id = group.group_id, member.member_id
    session = ("session", group_id, member_id)
    table.timers.cancel(session)
    table.timers.cancel(("revocation", group_id, member_id))
    epoch = group.epoch + 1
    records: list[GroupRecord] = [
        *group.removal(member_id),
        StreamsGroupEpoch(group_id, replace(group.stored, epoch=epoch)),
    ]
    if len(group.members) == 1:
        records.append(StreamsTargetEpoch(group_id, StoredStreamsTarget(epoch, 0)))

    def settled(error: ErrorCode, then: Moment) -> None:
        if error is not ErrorCode.NONE and not table.timers.is_set(session):
            expect_streams_member(table, group_id, member_id, then)

    return Decision(tuple(records), None, settled, replays=True)


# --- time --------------------------------------------------------------------------------


def expect_streams_member(
    table: GroupTable, group_id: str, member_id: str, now: Moment
) -> None:
    """Restart the session timeout of a member, after which it is removed."""
    deadline_ms = now.ms + table.streams_settings(group_id).session_timeout_ms
    _schedule_fencing(table, "session", group_id, member_id, deadline_ms)


def expect_task_revocation(
    table: GroupTable, group_id: str, member: StreamsMember, now: Moment
) -> None:
    """Remove a member if it does not revoke its tasks within its rebalance timeout."""
    deadline_ms = now.ms + member.rebalance_timeout_ms
    _schedule_fencing(
        table, "revocation", group_id, member.member_id, deadline_ms, member.epoch
    )


def resume_streams_group(table: GroupTable, group: StreamsGroup, now: Moment) -> None:
    """Start the deadlines of all members of a group that was read from the log."""
    for member_id, member in group.members.items():
        expect_streams_member(table, group.group_id, member_id, now)
        if member.state is StreamsMemberState.UNREVOKED_TASKS:
            expect_task_revocation(table, group.group_id, member, now)


def _schedule_fencing(
    table: GroupTable,
    kind: str,
    group_id: str,
    member_id: str,
    deadline_ms: int,
    epoch: int | None = None,
) -> None:
    """Remove a member at a deadline, unless it has another epoch by then."""

    def expire(_: Moment) -> Decision[None]:
        group = table.streams.get(group_id)
        member = None if group is None else group.members.get(member_id)
        if group is None or member is None or epoch not in (None, member.epoch):
            return NOTHING
        return _fence(table, group, member)

    table.timers.schedule_until_taken((kind, group_id, member_id), deadline_ms, expire)
