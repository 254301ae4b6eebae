"""Converts classic groups with members into consumer groups, and back.

One batch deletes the group's old records and writes the new ones. Members keep their ids, their
assignments and their protocol. The generation of a classic group becomes the group epoch, and
conversely. Counterpart: GroupMetadataManager.convertToConsumerGroup, convertToClassicGroup,
ConsumerGroup.fromClassicGroup, ClassicGroup.fromConsumerGroup. KIP-848.
"""

from collections.abc import Collection, Mapping, Sequence

from minikafka.core.base.decisions import Moment
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicId
from minikafka.core.groups.assignable_topics import (
    NO_PARTITIONS,
    Partitions,
    Topics,
    flatten_partitions,
    group_partitions_by_topic,
    partitions_from_pairs,
    subscribed_topics_hash,
)
from minikafka.core.groups.classic.rebalance import prepare_rebalance, schedule_heartbeat_timeout
from minikafka.core.groups.embedded_protocol import encode_assignment, read_assignment, read_subscription
from minikafka.core.groups.group_commands import UNKNOWN_MEMBER, GroupProtocol, JoinAnswer, SyncAnswer
from minikafka.core.groups.records.consumer_group_records import (
    ClassicMemberMetadata,
    ConsumerRecord,
    GroupEpoch,
    StoredEpoch,
    TargetAssignment,
    TargetEpoch,
)
from minikafka.core.groups.records.group_records import GroupMetadata, GroupRecord
from minikafka.core.groups.records.record_parts import StoredTarget
from minikafka.core.groups.state.classic_group import CONSUMER_PROTOCOL_TYPE, ClassicGroup, ClassicGroupMember
from minikafka.core.groups.state.consumer_group import ConsumerGroup, ConsumerMember
from minikafka.core.groups.state.group_table import GroupTable


def upgrade_to_consumer_group(table: GroupTable, classic: ClassicGroup, records: list[GroupRecord]) -> ConsumerGroup:
    """Return a classic group with members as a consumer group, with its records.

    Members that wait for a rebalance get a response that makes them join again.

    Raises:
        KafkaError: GROUP_ID_NOT_FOUND if the group cannot be converted.
    """
    limits = table.limits.consumer
    if not limits.upgrades:
        raise _upgrade_error(classic, "online upgrade is disabled.")
    if classic.protocol_type != CONSUMER_PROTOCOL_TYPE:
        raise _upgrade_error(classic, "the group does not use the consumer embedded protocol.")
    if len(classic.members) > limits.max_size:
        raise _upgrade_error(classic, "the group size exceeds the consumer group maximum size.")
    owned_partitions: set[tuple[TopicId, int]] = set()
    members = [
        _to_consumer_member(classic, member, table.topics, owned_partitions) for member in classic.members.values()
    ]
    group_id = classic.group_id
    epoch = classic.generation_id
    names = [*member.topic_names for member in members]
    written: list[ConsumerRecord] = [member.metadata_record(group_id) for member in members]
    stored = StoredEpoch(epoch, subscribed_topics_hash(table.topics, dict.fromkeys(names)))
    written.append(GroupEpoch(group_id, stored))
    written += [TargetAssignment(group_id, member.member_id, member.assigned) for member in members]
    written.append(TargetEpoch(group_id, StoredTarget(epoch)))
    written += [member.assignment_record(group_id) for member in members]
    group = ConsumerGroup(group_id)
    for record in written:
        group.replay(record)
    for waiting in classic.members.values():
        waiting.complete_join(JoinAnswer(ErrorCode.REBALANCE_IN_PROGRESS, UNKNOWN_MEMBER))
        waiting.complete_sync(SyncAnswer(ErrorCode.REBALANCE_IN_PROGRESS))
    records.append(GroupMetadata(group_id, None))
    records += written
    return group


def _upgrade_error(classic: ClassicGroup, reason: str) -> KafkaError:
    return KafkaError(
        ErrorCode.GROUP_ID_NOT_FOUND,
        f"Cannot upgrade classic group {classic.group_id} to consumer group because {reason}",
    )


def _to_consumer_member(
    classic: ClassicGroup, member: ClassicGroupMember, topics: Topics, owned_partitions: set[tuple[TopicId, int]]
) -> ConsumerMember:
    # The first generation chooses the protocol. Until then, any of them has the subscription.
    name = classic.protocol_name or member.protocols[0].name
    subscription = read_subscription(member.metadata_for_protocol(name))
    assignment = read_assignment(member.assignment)
    if subscription is None or assignment is None:
        raise _upgrade_error(classic, "the embedded consumer protocol is malformed.")
    # A server-side assignor could not maintain a custom assignor's data.
    if assignment.user_data:
        raise _upgrade_error(
            classic,
            "an unsupported custom assignor is in use. Please refer to the documentation or "
            "switch to a default assignor before re-attempting the upgrade.",
        )
    # The member goes on sending its generation, which must be valid as its member epoch.
    epoch = classic.generation_id
    return ConsumerMember(
        member.member_id,
        epoch,
        epoch,
        instance_id=member.group_instance_id,
        rack_id=subscription.rack_id,
        rebalance_timeout_ms=member.rebalance_timeout_ms,
        client_id=member.client_id,
        client_host=member.client_host,
        topic_names=tuple(sorted(set(subscription.topics))),
        assigned=_drop_duplicate_partitions(partitions_by_topic_id(assignment.partitions, topics), owned_partitions),
        classic=ClassicMemberMetadata(
            member.session_timeout_ms, tuple((protocol.name, protocol.metadata) for protocol in member.protocols)
        ),
    )


def partitions_by_topic_id(pairs: Sequence[tuple[str, tuple[int, ...]]], topics: Topics) -> Partitions:
    """Return partitions that are given by topic names, without unknown topics."""
    return group_partitions_by_topic(
        (topics.by_name[name].topic_id, numbers) for name, numbers in pairs if name in topics.by_name
    )


def _drop_duplicate_partitions(partitions: Partitions, owned_partitions: set[tuple[TopicId, int]]) -> Partitions:
    """Remove partitions that another member has, because a client-side assignor can repeat them.

    DIVERGENCE(server-errors): Kafka fails on it.
    """
    unowned = [pair for pair in flatten_partitions(partitions) if pair not in owned_partitions]
    owned_partitions.update(unowned)
    return partitions_from_pairs(unowned)


# --- to a classic group ------------------------------------------------------------------


def may_downgrade(
    table: GroupTable, group: ConsumerGroup, leaving_member_ids: Collection[str], joining_count: int = 0
) -> bool:
    """Return whether the group can become a classic one: only classic members remain.

    Args:
        leaving_member_ids: the ids of members that leave, all of them members of the consumer protocol.
        joining_count: the number of members that replace them.
    """
    remaining = [member for member_id, member in group.members.items() if member_id not in leaving_member_ids]
    size = len(remaining) + joining_count
    return (
        all(member.classic is not None for member in remaining)
        and all(group.members[member_id].classic is None for member_id in leaving_member_ids)
        and 0 < size <= table.limits.group_max_size
        and table.limits.consumer.downgrades
    )


def downgrade_records(
    table: GroupTable,
    group: ConsumerGroup,
    leaving: Collection[str],
    now: Moment,
    joining: tuple[str, ConsumerMember] | None = None,
) -> tuple[GroupRecord, ...]:
    """Return the records that convert the group into a classic one.

    Args:
        leaving: the ids of members that the classic group does not contain.
        joining: a static member that replaces another, and the id of the other.
    """
    members = {member_id: member for member_id, member in group.members.items() if member_id not in leaving}
    renamed = None
    targets: dict[str, Partitions] = dict(group.targets)
    if joining is not None:
        former, newcomer = joining
        members.pop(former, None)
        members[newcomer.member_id] = newcomer
        targets[newcomer.member_id] = group.targets.get(former, NO_PARTITIONS)
        renamed = (former, newcomer.member_id)
    classic = ClassicGroup(group.group_id, now.timestamp_ms)
    classic.generation_id = group.epoch
    for member in members.values():
        classic.add_member(_to_classic_member(member), None)
    classic.protocol_name = classic.select_protocol()
    assignments = {
        member.member_id: _encode_assignment(
            member, classic.protocol_name, targets.get(member.member_id, NO_PARTITIONS), table
        )
        for member in classic.members.values()
    }
    return (*group.group_tombstones(renamed), classic.metadata_record(assignments))


def _to_classic_member(member: ConsumerMember) -> ClassicGroupMember:
    assert member.classic is not None
    return ClassicGroupMember(
        member_id=member.member_id,
        group_instance_id=member.instance_id,
        client_id=member.client_id,
        client_host=member.client_host,
        rebalance_timeout_ms=member.rebalance_timeout_ms,
        session_timeout_ms=member.classic.session_timeout_ms,
        protocol_type=CONSUMER_PROTOCOL_TYPE,
        protocols=tuple(GroupProtocol(name, metadata) for name, metadata in member.classic.protocols),
    )


def _encode_assignment(member: ClassicGroupMember, protocol: str, target: Partitions, table: GroupTable) -> bytes:
    subscription = read_subscription(member.metadata_for_protocol(protocol))
    version = 0 if subscription is None else subscription.version
    return encode_assignment(version, partitions_by_topic_name(target, table.topics).items())


def partitions_by_topic_name(partitions: Partitions, topics: Topics) -> Mapping[str, tuple[int, ...]]:
    """Return partitions by topic name, without deleted topics."""
    return {
        topics.by_id[topic_id].name: numbers for topic_id, numbers in partitions.items() if topic_id in topics.by_id
    }


def start_downgraded_group_timers(table: GroupTable, group_id: str, now: Moment, *, rebalances: bool = True) -> None:
    """Start the deadlines of a converted group, and a rebalance if it needs one."""
    classic = table.groups.get(group_id)
    if classic is None:
        return
    for member in classic.members.values():
        schedule_heartbeat_timeout(table, classic, member, now)
    if rebalances and classic.members:
        waiting = prepare_rebalance(table, classic, now, trigger=None)
        assert not waiting.records, "members have to join first"
