"""Handles ConsumerGroupHeartbeat, the only request of members of the consumer protocol.

With it, a member joins, sends its subscription and its partitions, and gets its assignment. No
request waits for other members.
Counterpart: GroupMetadataManager.consumerGroupHeartbeat. KIP-848.

DIVERGENCE(heartbeat-safeguards): librdkafka discards a response that takes longer than the
heartbeat interval, and does not request the assignment again. With the safeguards, the coordinator
therefore repeats an assignment until the member has confirmed it.
"""

from collections.abc import Sequence

from msgspec.structs import replace

from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.errors import ErrorCode, KafkaError, invalid_request_error
from minikafka.core.groups.assignable_topics import NO_PARTITIONS, Partitions
from minikafka.core.groups.consumer.consumer_change import MemberUpdate, join_static_member
from minikafka.core.groups.fencing import fence_members, schedule_member_timeouts, schedule_session_timeout
from minikafka.core.groups.group_commands import (
    JOIN_EPOCH,
    LEAVE_EPOCH,
    LEAVE_STATIC_EPOCH,
    ConsumerHeartbeat,
    ConsumerHeartbeatAnswer,
)
from minikafka.core.groups.group_migration import upgrade_to_consumer_group
from minikafka.core.groups.records.group_records import GroupMetadata, GroupRecord
from minikafka.core.groups.state.classic_group import GroupState
from minikafka.core.groups.state.consumer_group import ConsumerGroup, ConsumerMember
from minikafka.core.groups.state.group_table import GroupTable
from minikafka.core.groups.state.modern_group import check_ids_not_empty

UNCONFIRMED_LEAVE_DELAY_MS = 50
"""Time for the rebalance callbacks of a member that leaves before it has confirmed its assignment.

librdkafka's close() can hang if the response arrives while such a callback is running.
"""


def consumer_heartbeat(table: GroupTable, command: ConsumerHeartbeat, now: Moment) -> Decision[ConsumerHeartbeatAnswer]:
    """Add, update or remove a member.

    Raises:
        KafkaError: INVALID_REQUEST, UNSUPPORTED_ASSIGNOR, GROUP_ID_NOT_FOUND,
            GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH,
            UNRELEASED_INSTANCE_ID, FENCED_INSTANCE_ID, INVALID_REGULAR_EXPRESSION.
    """
    check_heartbeat(command, table.limits.consumer.assignors)
    if command.member_epoch in (LEAVE_EPOCH, LEAVE_STATIC_EPOCH):
        return _leave_group(table, command, now)
    is_joining = command.member_epoch == JOIN_EPOCH
    records: list[GroupRecord] = []
    group = _get_or_create_group(table, command.group_id, is_joining, records, now)
    limit = table.limits.consumer.max_size
    group.check_max_size(command.member_id, command.instance_id, limit)
    member_id = command.member_id or table.new_uuid()
    if not is_joining:
        member = group.require_member(member_id, command.instance_id)
        owned = group.reported.get(member_id) if command.owned is None else command.owned
        owns_only_assigned = _owns_only_assigned(owned, member.assigned)
        group.check_member_epoch(member, command.member_epoch, owns_only_assigned=owns_only_assigned)
    elif command.instance_id is None:
        member = group.members.get(member_id, ConsumerMember(member_id))
    else:
        member = join_static_member(group, member_id, command.instance_id, records)
    changed = _with_heartbeat_settings(member, command)
    change = MemberUpdate(table, group, member, changed, records, now, command.may_describe)
    updated = change.update_target_and_reconcile(command.owned)
    schedule_session_timeout(table, group, updated, now)
    if table.limits.consumer.has_safeguards and command.owned is not None:
        group.reported[member_id] = command.owned
    # A member sends a full request when it joins, or when it may have missed a response.
    sends_assignment = (
        command.is_full_request or member.assigned != updated.assigned or _awaits_confirmation(table, group, updated)
    )
    answer = ConsumerHeartbeatAnswer(
        updated.member_id,
        updated.epoch,
        table.timeouts_of(group.group_id).heartbeat_interval_ms,
        updated.assigned if sends_assignment else None,
    )
    return Decision(tuple(records), answer, events=change.events)


def _awaits_confirmation(table: GroupTable, group: ConsumerGroup, member: ConsumerMember) -> bool:
    """Return True if the safeguards are on and the member has not reported its assignment."""
    return (
        table.limits.consumer.has_safeguards and group.reported.get(member.member_id, NO_PARTITIONS) != member.assigned
    )


def check_heartbeat(command: ConsumerHeartbeat, assignors: Sequence[str]) -> None:
    """Check the fields of a request, independent of its group.

    Raises:
        KafkaError: INVALID_REQUEST, UNSUPPORTED_ASSIGNOR.
    """
    epoch = command.member_epoch
    needs_id = command.makes_own_id or epoch > 0 or epoch == LEAVE_EPOCH
    member_id = command.member_id if needs_id else None
    check_ids_not_empty(member_id, command.group_id, command.instance_id, command.rack_id)
    if epoch == JOIN_EPOCH:
        _check_join_request(command)
    elif epoch == LEAVE_STATIC_EPOCH and command.instance_id is None:
        raise invalid_request_error("InstanceId can't be null.")
    elif epoch < LEAVE_STATIC_EPOCH:
        raise invalid_request_error("MemberEpoch is invalid.")
    assignor = command.server_assignor
    if assignor is not None and assignor not in assignors:
        raise KafkaError(
            ErrorCode.UNSUPPORTED_ASSIGNOR,
            f"ServerAssignor {assignor} is not supported. Supported assignors: {', '.join(assignors)}.",
        )


def _check_join_request(command: ConsumerHeartbeat) -> None:
    if command.rebalance_timeout_ms == -1:
        raise invalid_request_error("RebalanceTimeoutMs must be provided in first request.")
    if command.owned is None or command.owned:
        raise invalid_request_error("TopicPartitions must be empty when (re-)joining.")
    if command.topic_names is None and command.regex is None:
        raise invalid_request_error(
            "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining."
        )


def _leave_group(table: GroupTable, command: ConsumerHeartbeat, now: Moment) -> Decision[ConsumerHeartbeatAnswer]:
    """Remove a member. A static member can also leave temporarily, and return within its session."""
    group = table.consumers.get(command.group_id)
    if group is None:
        raise table.not_found_error(command.group_id, "consumer")
    member = group.require_member(command.member_id, command.instance_id)
    delay_ms = UNCONFIRMED_LEAVE_DELAY_MS if _awaits_confirmation(table, group, member) else 0
    answer = ConsumerHeartbeatAnswer(command.member_id, command.member_epoch, delay_ms=delay_ms)
    if command.member_epoch == LEAVE_STATIC_EPOCH:
        # The partitions stay reserved, so that the restart causes no rebalance.
        return Decision((member.as_departed_static_member().assignment_record(group.group_id),), answer)
    return fence_members(table, group, (member.member_id,), now, answer)


def _get_or_create_group(
    table: GroupTable, group_id: str, is_joining: bool, records: list[GroupRecord], now: Moment
) -> ConsumerGroup:
    """Return the group. If it does not exist, create it. If it is a classic group, convert it."""
    group = table.consumers.get(group_id)
    if group is not None:
        return group
    classic = table.groups.get(group_id)
    if not is_joining or table.modern_group(group_id) is not None:
        raise table.not_found_error(group_id, "consumer", "Consumer group")
    if classic is not None and classic.state is not GroupState.EMPTY:
        converted = upgrade_to_consumer_group(table, classic, records)
        schedule_member_timeouts(table, converted, now)
        return converted
    if classic is not None:
        records.append(GroupMetadata(group_id, None))
    return ConsumerGroup(group_id)


def _owns_only_assigned(owned: Partitions | None, assigned: Partitions) -> bool:
    """Return True if the member reports its partitions, and all of them are assigned to it."""
    return owned is not None and all(
        topic_id in assigned and all(number in assigned[topic_id] for number in numbers)
        for topic_id, numbers in owned.items()
    )


def _with_heartbeat_settings(member: ConsumerMember, command: ConsumerHeartbeat) -> ConsumerMember:
    """Return the member with the settings of this request. Omitted fields keep their values."""
    names = command.topic_names
    return replace(
        member,
        instance_id=member.instance_id if command.instance_id is None else command.instance_id,
        rack_id=member.rack_id if command.rack_id is None else command.rack_id,
        rebalance_timeout_ms=(
            member.rebalance_timeout_ms if command.rebalance_timeout_ms == -1 else command.rebalance_timeout_ms
        ),
        server_assignor=(member.server_assignor if command.server_assignor is None else command.server_assignor),
        topic_names=member.topic_names if names is None else tuple(sorted(set(names))),
        regex=member.regex if command.regex is None else command.regex,
        client_id=command.client_id,
        client_host=command.client_host,
        classic=None,
    )
