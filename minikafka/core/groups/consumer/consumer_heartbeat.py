"""Handles ConsumerGroupHeartbeat, the only request of members of the consumer protocol.

With it, a member joins, sends its subscription and its partitions, and gets its assignment. No
request waits for other members.
Counterpart: GroupMetadataManager.consumerGroupHeartbeat. KIP-848.
"""

from __future__ import annotations

from msgspec.structs import replace

from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.groups.consumer.consumer_change import Change, static_member
from minikafka.core.groups.consumer.consumer_checks import (
    check_epoch,
    check_heartbeat,
    check_not_fenced,
    check_room,
    known_static,
)
from minikafka.core.groups.consumer.consumer_leaving import expect_consumer, leave, resume
from minikafka.core.groups.consumer.group_migration import upgrade
from minikafka.core.groups.group_commands import (
    JOIN_EPOCH,
    LEAVE_EPOCH,
    LEAVE_STATIC_EPOCH,
    ConsumerHeartbeat,
    ConsumerHeartbeatAnswer,
)
from minikafka.core.groups.records.group_records import GroupMetadata, GroupRecord
from minikafka.core.groups.state.classic_group import GroupState
from minikafka.core.groups.state.consumer_group import ConsumerGroup, ConsumerMember
from minikafka.core.groups.state.group_table import GroupTable

__all__ = ["consumer_heartbeat"]


def consumer_heartbeat(
    table: GroupTable, command: ConsumerHeartbeat, now: Moment
) -> Decision[ConsumerHeartbeatAnswer]:
    """Add, update or remove a member.

    Raises:
        KafkaError: INVALID_REQUEST, UNSUPPORTED_ASSIGNOR, GROUP_ID_NOT_FOUND,
            GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH,
            UNRELEASED_INSTANCE_ID, FENCED_INSTANCE_ID, INVALID_REGULAR_EXPRESSION.
    """
    check_heartbeat(command, table.limits.consumer.assignors)
    if command.member_epoch in (LEAVE_EPOCH, LEAVE_STATIC_EPOCH):
        return leave(table, command, now)
    joins = command.member_epoch == JOIN_EPOCH
    records: list[GroupRecord] = []
    group = _group(table, command.group_id, joins, records, now)
    limit = table.limits.consumer.max_size
    check_room(group, command.member_id, command.instance_id, limit)
    member_id = command.member_id or table.new_uuid()
    if command.instance_id is None:
        member = _member(group, member_id, joins)
        check_epoch(member, command.member_epoch, command.owned)
    elif joins:
        member = static_member(group, member_id, command.instance_id, records)
    else:
        member = known_static(group, command.instance_id)
        check_not_fenced(member, member_id, command.instance_id)
        check_epoch(member, command.member_epoch, command.owned)
    changed = _updated(member, command)
    change = Change(table, group, member, changed, records, now, command.may_describe)
    updated = change.carry_out(command.owned)
    expect_consumer(table, group.group_id, updated.member_id, now)
    told = command.is_full or member.assigned != updated.assigned
    answer = ConsumerHeartbeatAnswer(
        updated.member_id,
        updated.epoch,
        table.times_of(group.group_id).heartbeat_interval_ms,
        updated.assigned if told else None,
    )
    return Decision(tuple(records), answer)


def _group(
    table: GroupTable, group_id: str, joins: bool, records: list[GroupRecord], now: Moment
) -> ConsumerGroup:
    """Return the group. If it does not exist, create it. If it is a classic group, convert it."""
    group = table.consumers.get(group_id)
    if group is not None:
        return group
    classic = table.groups.get(group_id)
    if not joins:
        raise table.not_found(group_id, "consumer", "Consumer group")
    if classic is not None and classic.state is not GroupState.EMPTY:
        converted = upgrade(table, classic, records)
        resume(table, converted, now)
        return converted
    if classic is not None:
        records.append(GroupMetadata(group_id, None))
    return ConsumerGroup(group_id)


def _member(group: ConsumerGroup, member_id: str, joins: bool) -> ConsumerMember:
    if joins and member_id not in group.members:
        return ConsumerMember(member_id)
    return group.member(member_id)


def _updated(member: ConsumerMember, command: ConsumerHeartbeat) -> ConsumerMember:
    """Return the member with the settings of this request. Omitted fields keep their values."""
    names = command.topic_names
    return replace(
        member,
        instance_id=member.instance_id if command.instance_id is None else command.instance_id,
        rack_id=member.rack_id if command.rack_id is None else command.rack_id,
        rebalance_timeout_ms=(
            member.rebalance_timeout_ms
            if command.rebalance_timeout_ms == -1
            else command.rebalance_timeout_ms
        ),
        server_assignor=(
            member.server_assignor
            if command.server_assignor is None
            else command.server_assignor
        ),
        topic_names=member.topic_names if names is None else tuple(sorted(set(names))),
        regex=member.regex if command.regex is None else command.regex,
        client_id=command.client_id,
        client_host=command.client_host,
        classic=None,
    )
