"""The records of `__consumer_offsets`, equal to those of Apache Kafka 4.4 byte by byte.

A key begins with the number of its record type, and a value with its version. A null value deletes
the entry of the key. The decoder reads the same older versions as Kafka. The other modules of
this folder have the records of consumer groups, share groups and streams groups.
Counterpart: GroupCoordinatorRecordHelpers, GroupCoordinatorRecordSerde and the generated classes
OffsetCommitKey, OffsetCommitValue, GroupMetadataKey, GroupMetadataValue. KIP-848, KIP-915.
"""

import struct
from collections.abc import Sequence
from typing import NamedTuple, TypeAlias

from msgspec import Struct

from minikafka.core.base.errors import BrokerBug
from minikafka.core.base.ids import (
    NO_LEADER_EPOCH,
    NO_TIMESTAMP,
    ZERO_ID,
    LeaderEpoch,
    Offset,
    ProducerId,
    TopicId,
    uuid_from_bytes,
)
from minikafka.core.config.values import NEWEST_RELEASE
from minikafka.core.groups.records.consumer_group_records import CONSUMER_FORMATS, ConsumerRecord
from minikafka.core.groups.records.share_group_records import SHARE_FORMATS, ShareGroupRecord
from minikafka.core.groups.records.streams_group_records import STREAMS_FORMATS, StreamsRecord
from minikafka.core.wire.field_codecs import NO_TAGS
from minikafka.core.wire.primitives import (
    INT16,
    INT32,
    FrameError,
    encode_compact_bytes,
    encode_legacy_string,
    encode_uvarint,
)
from minikafka.core.wire.record_reader import INT64, RecordReader

_OLD_OFFSET_KEY = 0
_OFFSET_KEY = 1
_GROUP_KEY = 2
# Only version 1 has the retention that OffsetCommit 2 to 4 can set.
_OFFSET_VALUE = 4
_OFFSET_VALUE_EXPIRING = 1
_OFFSET_VALUE_LEGACY = 3
TOPIC_ID_RELEASE = "4.1"
"""The first release of Kafka that stores offsets in version 4, with the topic id."""
_TOPIC_ID_TAG = encode_uvarint(1) + encode_uvarint(0) + encode_uvarint(16)
_GROUP_VALUE = 3
_FORMATS = (*CONSUMER_FORMATS, *SHARE_FORMATS, *STREAMS_FORMATS)
_FORMAT_BY_RECORD = {layout.record: layout for layout in _FORMATS}
_FORMAT_BY_KIND = {layout.kind: layout for layout in _FORMATS}


class CommittedOffset(Struct, frozen=True):
    """The committed offset of a group for one partition. Times are wall-clock times.

    `expire_timestamp_ms` is -1 unless the commit set its own retention. `topic_id` is ZERO_ID if an
    older release wrote the record.
    """

    offset: Offset
    leader_epoch: LeaderEpoch
    metadata: str
    commit_timestamp_ms: int
    expire_timestamp_ms: int = NO_TIMESTAMP
    topic_id: TopicId = ZERO_ID


class StoredMember(NamedTuple):
    """The stored fields of a member. They suffice to continue its session and assignment."""

    member_id: str
    group_instance_id: str | None
    client_id: str
    client_host: str
    rebalance_timeout_ms: int
    session_timeout_ms: int
    subscription: bytes
    assignment: bytes


class StoredGroup(Struct, frozen=True):
    """The state of a group after a rebalance. A group without members is empty."""

    protocol_type: str
    generation_id: int
    protocol: str | None
    leader: str | None
    state_timestamp_ms: int
    members: tuple[StoredMember, ...]


class OffsetCommitted(Struct, frozen=True):
    """The offset of a group for a partition. A value of None deletes it."""

    group_id: str
    topic: str
    partition: int
    value: CommittedOffset | None


class GroupMetadata(Struct, frozen=True):
    """The members of a group and their assignment. A value of None deletes the group."""

    group_id: str
    value: StoredGroup | None


class PendingOffset(Struct, frozen=True):
    """An offset in a transaction, valid after the commit. It is stored as `OffsetCommitted`."""

    producer_id: ProducerId
    offset: OffsetCommitted

    @property
    def group_id(self) -> str:
        """The group of the offset."""
        return self.offset.group_id


class TransactionEnded(Struct, frozen=True):
    """The end of a producer's transaction. The partition leader writes it, as a control batch."""

    producer_id: ProducerId
    committed: bool


OffsetRecord: TypeAlias = OffsetCommitted | PendingOffset | TransactionEnded
type GroupRecord = OffsetRecord | GroupMetadata | ConsumerRecord | ShareGroupRecord | StreamsRecord


def encode_record(record: GroupRecord, release: str = NEWEST_RELEASE) -> tuple[bytes, bytes | None]:
    """Return the key and the value of `record`, as this release of Kafka stores offsets."""
    if isinstance(record, TransactionEnded):
        raise BrokerBug("the partition leader writes transaction markers, not the coordinator")
    if isinstance(record, PendingOffset):
        record = record.offset
    if isinstance(record, GroupMetadata):
        key = INT16.pack(_GROUP_KEY) + encode_legacy_string(record.group_id)
        return key, None if record.value is None else _encode_group_value(record.value)
    if not isinstance(record, OffsetCommitted):
        return _FORMAT_BY_RECORD[type(record)].encode(record)
    key = (
        INT16.pack(_OFFSET_KEY)
        + encode_legacy_string(record.group_id)
        + encode_legacy_string(record.topic)
        + INT32.pack(record.partition)
    )
    return key, None if record.value is None else _encode_offset_value(record.value, release)


def decode_record(key: bytes | None, value: bytes | None) -> GroupRecord | None:
    """Return the record with this key and value, or None for an unsupported type.

    Raises:
        BrokerBug: the bytes are not a valid record, or have an unsupported version.
    """
    if key is None:
        raise BrokerBug("a record of __consumer_offsets has no key")
    try:
        return _decode(key, value)
    except (struct.error, IndexError, ValueError, FrameError) as error:
        raise BrokerBug(f"invalid record in __consumer_offsets, key {key[:60]!r}") from error


def _decode(key: bytes, value: bytes | None) -> GroupRecord | None:
    reader = RecordReader(key)
    kind = reader.read_int16()
    if kind in (_OLD_OFFSET_KEY, _OFFSET_KEY):
        group_id = reader.read_string()
        topic = reader.read_string()
        partition = reader.read_int32()
        stored = None if value is None else _read_offset(RecordReader(value))
        return OffsetCommitted(group_id, topic, partition, stored)
    if kind == _GROUP_KEY:
        group_id = reader.read_string()
        return GroupMetadata(group_id, None if value is None else _read_group(RecordReader(value)))
    return _FORMAT_BY_KIND[kind].decode(reader, value) if kind in _FORMAT_BY_KIND else None


def _encode_offset_value(value: CommittedOffset, release: str) -> bytes:
    if value.expire_timestamp_ms != NO_TIMESTAMP:
        parts = (
            INT16.pack(_OFFSET_VALUE_EXPIRING),
            INT64.pack(value.offset),
            encode_legacy_string(value.metadata),
            INT64.pack(value.commit_timestamp_ms),
            INT64.pack(value.expire_timestamp_ms),
        )
        return b"".join(parts)
    if release < TOPIC_ID_RELEASE:
        parts = (
            INT16.pack(_OFFSET_VALUE_LEGACY),
            INT64.pack(value.offset),
            INT32.pack(value.leader_epoch),
            encode_legacy_string(value.metadata),
            INT64.pack(value.commit_timestamp_ms),
        )
        return b"".join(parts)
    return b"".join(
        (
            INT16.pack(_OFFSET_VALUE),
            INT64.pack(value.offset),
            INT32.pack(value.leader_epoch),
            encode_compact_bytes(value.metadata),
            INT64.pack(value.commit_timestamp_ms),
            NO_TAGS if value.topic_id == ZERO_ID else _TOPIC_ID_TAG + value.topic_id.bytes,
        )
    )


def _read_offset(reader: RecordReader) -> CommittedOffset:
    version = reader.read_version(_OFFSET_VALUE)
    offset = reader.read_int64()
    leader_epoch = reader.read_int32() if version >= 3 else NO_LEADER_EPOCH
    metadata = reader.read_compact_string() if version >= 4 else reader.read_string()
    committed_ms = reader.read_int64()
    expire_ms = reader.read_int64() if version == 1 else NO_TIMESTAMP
    topic_id = reader.read_tagged_fields().get(0) if version >= 4 else None
    return CommittedOffset(
        offset,
        leader_epoch,
        metadata,
        committed_ms,
        expire_ms,
        ZERO_ID if topic_id is None else uuid_from_bytes(topic_id),
    )


def _encode_group_value(value: StoredGroup) -> bytes:
    parts = [
        INT16.pack(_GROUP_VALUE),
        encode_legacy_string(value.protocol_type),
        INT32.pack(value.generation_id),
        encode_legacy_string(value.protocol),
        encode_legacy_string(value.leader),
        INT64.pack(value.state_timestamp_ms),
        INT32.pack(len(value.members)),
    ]
    for member in value.members:
        parts += [
            encode_legacy_string(member.member_id),
            encode_legacy_string(member.group_instance_id),
            encode_legacy_string(member.client_id),
            encode_legacy_string(member.client_host),
            INT32.pack(member.rebalance_timeout_ms),
            INT32.pack(member.session_timeout_ms),
            INT32.pack(len(member.subscription)),
            member.subscription,
            INT32.pack(len(member.assignment)),
            member.assignment,
        ]
    return b"".join(parts)


def _read_group(reader: RecordReader) -> StoredGroup:
    version = reader.read_version(3)
    return StoredGroup(
        protocol_type=reader.read_string(),
        generation_id=reader.read_int32(),
        protocol=reader.read_nullable_string(),
        leader=reader.read_nullable_string(),
        state_timestamp_ms=reader.read_int64() if version >= 2 else NO_TIMESTAMP,
        members=tuple(_read_members(reader, version)),
    )


def _read_members(reader: RecordReader, version: int) -> Sequence[StoredMember]:
    members = []
    for _ in range(reader.read_int32()):
        member_id = reader.read_string()
        instance_id = reader.read_nullable_string() if version >= 3 else None
        client_id = reader.read_string()
        client_host = reader.read_string()
        rebalance_ms = reader.read_int32()
        # Version 0 has one timeout for both.
        session_ms = reader.read_int32() if version >= 1 else rebalance_ms
        members.append(
            StoredMember(
                member_id=member_id,
                group_instance_id=instance_id,
                client_id=client_id,
                client_host=client_host,
                rebalance_timeout_ms=rebalance_ms,
                session_timeout_ms=session_ms,
                subscription=reader.read_length_prefixed_bytes(),
                assignment=reader.read_length_prefixed_bytes(),
            )
        )
    return members
