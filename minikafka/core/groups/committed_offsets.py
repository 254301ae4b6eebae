"""Committed offsets: their storage, the checks of a commit, and their expiration.

Counterpart: OffsetMetadataManager, OffsetExpirationConditionImpl. KIP-98, KIP-211, KIP-320,
KIP-447, KIP-496.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from operator import attrgetter
from typing import NamedTuple

from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_TIMESTAMP, ZERO_ID, ProducerId, TopicId, TopicPartition
from minikafka.core.groups.classic.rebalance import schedule_heartbeat_timeout
from minikafka.core.groups.group_commands import CommitOffsets, OffsetToCommit, PartitionResult
from minikafka.core.groups.records.group_records import (
    CommittedOffset,
    GroupRecord,
    OffsetCommitted,
    OffsetRecord,
    PendingOffset,
    TransactionEnded,
)
from minikafka.core.groups.state.classic_group import CONSUMER_PROTOCOL_TYPE, ClassicGroup, GroupState
from minikafka.core.groups.state.consumer_group import ConsumerGroup
from minikafka.core.groups.state.group_table import GroupTable
from minikafka.core.groups.state.streams_group import StreamsGroup

type _GroupWithOffsets = ClassicGroup | ConsumerGroup | StreamsGroup


class _Pending(NamedTuple):
    """An offset, and its position in the order of commits; None if a later commit replaced it."""

    position: int
    offset: OffsetCommitted | None


class PendingOffsets:
    """The offsets of open transactions in a partition of `__consumer_offsets`: a replay of its log.

    The position in the log decides, not the time at which an offset becomes valid. If a group
    commits another offset after the one in the transaction, or deletes it, the marker does not
    restore the older one.
    """

    def __init__(self) -> None:
        self._producers: dict[ProducerId, dict[tuple[str, TopicPartition], _Pending]] = {}
        self._last_position = 0

    def add(self, record: PendingOffset) -> None:
        """Add an offset of a transaction."""
        self._last_position += 1
        offsets = self._producers.setdefault(record.producer_id, {})
        offsets[_offset_key(record.offset)] = _Pending(self._last_position, record.offset)

    def supersede_by_later_commit(self, offset: OffsetCommitted) -> None:
        """Replace the pending offsets of a partition, because the log has a later committed one."""
        self._supersede_up_to_position(offset, self._last_position)

    def _supersede_up_to_position(self, offset: OffsetCommitted, position: int) -> None:
        key = _offset_key(offset)
        for offsets in self._producers.values():
            pending = offsets.get(key)
            if pending is not None and pending.position <= position:
                offsets[key] = pending._replace(offset=None)

    def remove_for_tombstone(self, deleted: OffsetCommitted) -> None:
        """Remove the pending offsets of a partition: the log has a later deletion of its offset."""
        for offsets in self._producers.values():
            offsets.pop(_offset_key(deleted), None)

    def end_transaction(self, record: TransactionEnded) -> Sequence[OffsetCommitted]:
        """End a producer's transaction, and return the offsets that become valid."""
        ended = self._producers.pop(record.producer_id, {})
        if not record.committed:
            return ()
        committed = []
        for position, offset in ended.values():
            if offset is not None:
                self._supersede_up_to_position(offset, position)
                committed.append(offset)
        return committed

    def offsets_of_producers(self, producer_ids: Iterable[ProducerId]) -> list[OffsetCommitted]:
        """Return the offsets that become valid if these producers commit, in the order of the log."""
        pending = (entry for producer in producer_ids for entry in self._producers.get(producer, {}).values())
        return [offset for _, offset in sorted(pending, key=attrgetter("position")) if offset is not None]

    def unsuperseded_offsets(self) -> Iterator[tuple[tuple[str, TopicPartition], CommittedOffset]]:
        """Yield the offsets by group and partition, except those that a later commit replaced."""
        for offsets in self._producers.values():
            for key, (_, offset) in offsets.items():
                if offset is not None and offset.value is not None:
                    yield key, offset.value

    def partitions_of_group(self, group_id: str) -> Collection[TopicPartition]:
        """Return the partitions for which an open transaction has an offset of the group."""
        keys = (key for offsets in self._producers.values() for key in offsets)
        return {partition: None for name, partition in keys if name == group_id}.keys()


def _offset_key(offset: OffsetCommitted) -> tuple[str, TopicPartition]:
    return offset.group_id, TopicPartition(offset.topic, offset.partition)


_NO_OFFSETS: Mapping[TopicPartition, CommittedOffset] = {}


class OffsetTable:
    """The last offset of each group and partition: a replay of the log up to some offset (G4)."""

    def __init__(self) -> None:
        self._groups: dict[str, dict[TopicPartition, CommittedOffset]] = {}
        # For each topic, the number of offsets that each group has in it.
        self._groups_by_topic: defaultdict[str, Counter[str]] = defaultdict(Counter)
        self._pending = PendingOffsets()

    def replay(self, record: OffsetRecord) -> Sequence[str]:
        """Apply one record. The later record in the log wins.

        The marker of a transaction makes its offsets valid, except those that a later record
        replaced.

        Returns:
            The groups that now have an offset and may not have had one before.
        """
        if isinstance(record, PendingOffset):
            self._pending.add(record)
            return (record.group_id,)
        if isinstance(record, TransactionEnded):
            committed = self._pending.end_transaction(record)
            for offset in committed:
                self._set_or_delete_offset(offset)
            return [offset.group_id for offset in committed]
        self._set_or_delete_offset(record)
        if record.value is None:
            self._pending.remove_for_tombstone(record)
            return ()
        self._pending.supersede_by_later_commit(record)
        return (record.group_id,)

    def pending_offsets_of(self, producer_id: ProducerId) -> list[OffsetCommitted]:
        """Return the offsets that become valid if a producer commits its transaction."""
        return self._pending.offsets_of_producers([producer_id])

    def after_committed_transactions(self, producer_ids: Iterable[ProducerId]) -> OffsetTable:
        """Return a table for reading offsets, in which these producers' transactions are committed."""
        other = OffsetTable()
        other._groups = dict(self._groups)
        pending = self._pending.offsets_of_producers(producer_ids)
        for group_id in dict.fromkeys(offset.group_id for offset in pending):
            other._groups[group_id] = dict(self.offsets_of_group(group_id))
        other._groups_by_topic = self._groups_by_topic.copy()
        for topic in dict.fromkeys(offset.topic for offset in pending):
            other._groups_by_topic[topic] = Counter(self._groups_by_topic.get(topic, ()))
        for offset in pending:
            other._set_or_delete_offset(offset)
        return other

    def _set_or_delete_offset(self, record: OffsetCommitted) -> None:
        partition = TopicPartition(record.topic, record.partition)
        if record.value is not None:
            offsets = self._groups.setdefault(record.group_id, {})
            if partition not in offsets:
                self._groups_by_topic[record.topic][record.group_id] += 1
            offsets[partition] = record.value
        elif partition in self.offsets_of_group(record.group_id):
            self._delete_offset(record.group_id, partition)

    def _delete_offset(self, group_id: str, partition: TopicPartition) -> None:
        del self._groups[group_id][partition]
        if not self._groups[group_id]:
            del self._groups[group_id]
        counts = self._groups_by_topic[partition.topic]
        counts[group_id] -= 1
        if not counts[group_id]:
            del counts[group_id]
        if not counts:
            del self._groups_by_topic[partition.topic]

    def offsets_in(self, partition: TopicPartition) -> dict[str, CommittedOffset]:
        """Return the offset of each group that has one in a partition."""
        group_ids = self._groups_by_topic.get(partition.topic, ())
        offsets = ((group_id, self._groups[group_id].get(partition)) for group_id in group_ids)
        return {group_id: offset for group_id, offset in offsets if offset is not None}

    def unstable_partitions(self, group_id: str) -> Collection[TopicPartition]:
        """Return the partitions for which an open transaction has an offset (KIP-447)."""
        return self._pending.partitions_of_group(group_id)

    def all_offsets(self) -> dict[tuple[str, TopicPartition], CommittedOffset]:
        """Return all offsets by group and partition."""
        return {
            (group_id, partition): value
            for group_id, offsets in self._groups.items()
            for partition, value in offsets.items()
        }

    def topic_tombstones(self, topics: Collection[str], topic_ids: Collection[TopicId]) -> tuple[OffsetCommitted, ...]:
        """Return the records that delete all offsets of deleted topics, pending ones included.

        A new topic with the same name may have offsets. They have the new topic id, and stay.
        """
        group_ids = dict.fromkeys(group_id for topic in topics for group_id in self._groups_by_topic.get(topic, ()))
        committed = (
            ((group_id, partition), value)
            for group_id in group_ids
            for partition, value in self._groups[group_id].items()
        )
        deleted = {
            (group_id, partition): None
            for (group_id, partition), value in (*committed, *self._pending.unsuperseded_offsets())
            if partition.topic in topics and (value.topic_id == ZERO_ID or value.topic_id in topic_ids)
        }
        return tuple(OffsetCommitted(group_id, topic, partition, None) for group_id, (topic, partition) in deleted)

    def get(self, group_id: str, topic: str, partition: int) -> CommittedOffset | None:
        """Return the committed offset of a group for a partition."""
        return self.offsets_of_group(group_id).get(TopicPartition(topic, partition))

    def offsets_of_group(self, group_id: str) -> Mapping[TopicPartition, CommittedOffset]:
        """Return all committed offsets of a group, in the order of their first commits."""
        return self._groups.get(group_id, _NO_OFFSETS)

    def partitions_with_offsets(self, group_id: str) -> Collection[TopicPartition]:
        """Return the partitions with an offset of a group, committed or in an open transaction."""
        return dict.fromkeys((*self.offsets_of_group(group_id), *self.unstable_partitions(group_id))).keys()

    def __iter__(self) -> Iterator[str]:
        return iter(tuple(self._groups))


def committed_at_ms(record: OffsetRecord) -> int:
    """Return the wall-clock time of a commit, or -1 for the marker of a transaction."""
    if isinstance(record, PendingOffset):
        record = record.offset
    if isinstance(record, TransactionEnded) or record.value is None:
        return NO_TIMESTAMP
    return record.value.commit_timestamp_ms


def commit_offsets(table: GroupTable, command: CommitOffsets, now: Moment) -> Decision[tuple[PartitionResult, ...]]:
    """Store the offsets of a group. Outside a transaction, a commit also counts as a heartbeat.

    If the group does not exist, a commit with generation -1 creates one that only has offsets. The
    replay of the record creates it. A partition with too much metadata gets an error of its own.

    Raises:
        KafkaError: `unknown_group_error`, and as `ClassicGroup.check_offset_commit`.
    """
    _check_may_commit(table, command, now)
    results: list[PartitionResult] = []
    records: list[OffsetCommitted] = []
    expire_ms = NO_TIMESTAMP if command.retention_ms == -1 else now.timestamp_ms + command.retention_ms
    for requested in command.offsets:
        too_large = _utf16_length(requested.metadata) > table.limits.offset_metadata_max_bytes
        error = ErrorCode.OFFSET_METADATA_TOO_LARGE if too_large else ErrorCode.NONE
        results.append(PartitionResult(requested.topic, requested.partition, error))
        if not too_large:
            records.append(_offset_commit_record(command.group_id, requested, now, expire_ms))
    producer = command.producer
    written: Iterable[GroupRecord] = records
    if producer is not None:
        written = [PendingOffset(producer[0], record) for record in records]
    return Decision(tuple(written), tuple(results), producer=producer)


def _check_may_commit(table: GroupTable, command: CommitOffsets, now: Moment) -> None:
    """Check that the member may commit; raises KafkaError as `commit_offsets`."""
    group = table.groups.get(command.group_id)
    consumers = table.consumers.get(command.group_id)
    if command.group_id in table.shares:
        raise table.not_found_error(command.group_id, "consumer")
    if _is_txn_commit_without_member(command):
        return
    streams = table.streams.get(command.group_id)
    if consumers is not None or streams is not None:
        try:
            _check_member_may_commit(consumers, streams, command)
        except KafkaError as error:
            # Before TxnOffsetCommit 6, producers support only the errors of the classic protocol.
            if command.supports_member_epochs or error.code is not ErrorCode.STALE_MEMBER_EPOCH:
                raise
            raise KafkaError(ErrorCode.ILLEGAL_GENERATION) from error
    elif group is None:
        if command.generation_id >= 0:
            raise KafkaError(command.unknown_group_error)
    else:
        if group.state is GroupState.DEAD:
            raise KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
        group.check_offset_commit(
            command.member_id,
            command.group_instance_id,
            command.generation_id,
            transactional=command.producer is not None,
        )
        if command.producer is None and group.state in (GroupState.STABLE, GroupState.PREPARING_REBALANCE):
            schedule_heartbeat_timeout(table, group, group.members[command.member_id], now)


def _check_member_may_commit(
    consumers: ConsumerGroup | None, streams: StreamsGroup | None, command: CommitOffsets
) -> None:
    member_id = command.member_id
    epoch = command.generation_id
    speaks = command.supports_member_epochs or command.producer is not None
    if consumers is not None:
        consumers.check_offset_commit(member_id, epoch, command.offsets, supports_member_epochs=speaks)
    elif streams is not None:
        partitions = [(offset.topic, offset.partition) for offset in command.offsets]
        streams.check_offset_commit(member_id, epoch, partitions, supports_member_epochs=speaks)


def _is_txn_commit_without_member(command: CommitOffsets) -> bool:
    """Return whether a producer commits without a member id, as before KIP-447."""
    return (
        command.producer is not None
        and command.generation_id < 0
        and not command.member_id
        and command.group_instance_id is None
    )


def _utf16_length(metadata: str | None) -> int:
    # Counted as in Java's String.length: UTF-16 code units, not bytes.
    return 0 if metadata is None else len(metadata.encode("utf-16-le")) // 2


def _offset_commit_record(
    group_id: str, requested_offset: OffsetToCommit, now: Moment, expire_ms: int
) -> OffsetCommitted:
    value = CommittedOffset(
        requested_offset.offset,
        requested_offset.leader_epoch,
        requested_offset.metadata or "",
        now.timestamp_ms,
        expire_ms,
        requested_offset.topic_id,
    )
    return OffsetCommitted(group_id, requested_offset.topic, requested_offset.partition, value)


def delete_offsets(
    table: GroupTable, offsets: OffsetTable, group_id: str, partitions: Iterable[TopicPartition]
) -> Decision[tuple[PartitionResult, ...]]:
    """Delete offsets of topics that no member of the group subscribes to (KIP-496).

    Raises:
        KafkaError: GROUP_ID_NOT_FOUND; NON_EMPTY_GROUP if the members are not consumers, because the
            coordinator cannot read their subscriptions.
    """
    modern = table.consumers.get(group_id) or table.streams.get(group_id)
    group = modern or table.groups.get(group_id)
    if group is None or (isinstance(group, ClassicGroup) and group.state is GroupState.DEAD):
        raise KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, f"Group {group_id} not found.")
    classic = isinstance(group, ClassicGroup) and group.protocol_type != CONSUMER_PROTOCOL_TYPE
    if classic and group.members:
        raise KafkaError(ErrorCode.NON_EMPTY_GROUP)
    results: list[PartitionResult] = []
    records: list[OffsetCommitted] = []
    existing = offsets.partitions_with_offsets(group_id)
    for topic, partition in partitions:
        if group.is_subscribed_to(topic):
            error = ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC
        else:
            error = ErrorCode.NONE
            if TopicPartition(topic, partition) in existing:
                records.append(OffsetCommitted(group_id, topic, partition, None))
        results.append(PartitionResult(topic, partition, error))
    return Decision(tuple(records), tuple(results))


def offset_tombstones(offsets: OffsetTable, group_id: str) -> tuple[OffsetCommitted, ...]:
    """Return the records that delete all offsets of a group, pending ones included."""
    return tuple(
        OffsetCommitted(group_id, topic, partition, None)
        for topic, partition in offsets.partitions_with_offsets(group_id)
    )


def expired_offset_tombstones(
    table: GroupTable, offsets: OffsetTable, group: _GroupWithOffsets, now: Moment
) -> tuple[tuple[OffsetCommitted, ...], bool]:
    """Return the records that delete the expired offsets, and whether no offset remains.

    KIP-211: the retention of an empty group starts when it becomes empty. In a stable group it
    starts with the commit, for topics without a subscriber, and likewise in a group that never had
    members. Nothing expires while a classic group rebalances (G8). Subscriptions of consumer groups
    are always known, so the time of the commit counts. An offset stays while an open transaction
    has another one for its partition.
    """
    group_id = group.group_id
    committed = offsets.offsets_of_group(group_id)
    unstable = offsets.unstable_partitions(group_id)
    if not committed:
        return (), not unstable
    if not _may_expire_offsets(group):
        return (), False
    retention_ms = table.limits.offsets_retention_ms
    expired = tuple(
        OffsetCommitted(group_id, topic, partition, None)
        for (topic, partition), value in committed.items()
        if not group.is_subscribed_to(topic)
        and (topic, partition) not in unstable
        and _is_offset_expired(group, value, now.timestamp_ms, retention_ms)
    )
    return expired, len(expired) == len(committed) and not unstable


def _may_expire_offsets(group: _GroupWithOffsets) -> bool:
    if not isinstance(group, ClassicGroup):
        return True
    if group.protocol_type is None or group.state is GroupState.EMPTY:
        return True
    return (
        group.protocol_type == CONSUMER_PROTOCOL_TYPE
        and group.subscribed is not None
        and group.state is GroupState.STABLE
    )


def _is_offset_expired(group: _GroupWithOffsets, value: CommittedOffset, timestamp_ms: int, retention_ms: int) -> bool:
    if value.expire_timestamp_ms != NO_TIMESTAMP:
        return timestamp_ms >= value.expire_timestamp_ms
    since_ms = value.commit_timestamp_ms
    if (
        isinstance(group, ClassicGroup)
        and group.protocol_type is not None
        and group.state is GroupState.EMPTY
        and group.state_timestamp_ms >= 0
    ):
        since_ms = group.state_timestamp_ms
    return timestamp_ms - since_ms >= retention_ms
