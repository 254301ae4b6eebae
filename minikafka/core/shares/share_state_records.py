"""Encodes and decodes the records of `__share_group_state`, byte for byte as Apache Kafka 4.4.

A snapshot has the whole state of a share-partition, an update only what changed. A snapshot
without a value deletes the share-partition. Counterpart: ShareCoordinatorRecordHelpers,
ShareCoordinatorRecordSerde and the generated classes ShareSnapshotKey, ShareSnapshotValue,
ShareUpdateKey, ShareUpdateValue. KIP-932.
"""

import struct
from typing import NamedTuple, override

from msgspec import Struct

from minikafka.core.base.errors import BrokerBug
from minikafka.core.base.ids import Offset, TopicId, format_base64_uuid
from minikafka.core.shares.state_batches import StateBatch
from minikafka.core.wire.field_codecs import (
    BYTE,
    INT,
    LONG,
    SHORT,
    TaggedField,
    array_of,
    converting_codec,
    struct_of,
    tuple_of,
)
from minikafka.core.wire.primitives import INT16, INT32, FrameError, encode_legacy_string
from minikafka.core.wire.record_reader import RecordReader

_SNAPSHOT = 0
_UPDATE = 1
_VERSION = INT16.pack(0)


class ShareKey(NamedTuple):
    """The key of a share-partition: one partition in one share group."""

    group_id: str
    topic_id: TopicId
    partition: int

    @override
    def __str__(self) -> str:
        return f"{self.group_id}:{format_base64_uuid(self.topic_id)}:{self.partition}"


class StoredShareState(Struct, frozen=True):
    """The persisted state of a share-partition; times are wall-clock.

    `start_offset` is -1 until the leader sets it. `complete_count` is the number of finished
    records from there on; -1 if it was never counted (KIP-1226).
    """

    snapshot_epoch: int
    state_epoch: int
    leader_epoch: int
    start_offset: Offset
    create_timestamp_ms: int
    write_timestamp_ms: int
    batches: tuple[StateBatch, ...] = ()
    complete_count: int = -1


class StoredUpdate(Struct, frozen=True):
    """A persisted change; an epoch or offset of -1 is unchanged, but a count of -1 is not."""

    snapshot_epoch: int
    leader_epoch: int
    start_offset: Offset
    batches: tuple[StateBatch, ...] = ()
    complete_count: int = -1


class ShareSnapshot(Struct, frozen=True):
    """The whole state of a share-partition; a `value` of None deletes it."""

    key: ShareKey
    value: StoredShareState | None


class ShareUpdate(Struct, frozen=True):
    """A change of a share-partition."""

    key: ShareKey
    value: StoredUpdate


type ShareRecord = ShareSnapshot | ShareUpdate

_BATCHES = array_of(converting_codec(tuple_of(LONG, LONG, BYTE, SHORT), tuple, StateBatch._make))
# Records before Kafka 4.2 do not have the count.
_COUNT = TaggedField(0, INT, omitted=-1)
_SNAPSHOT_VALUE = struct_of(
    StoredShareState,
    snapshot_epoch=INT,
    state_epoch=INT,
    leader_epoch=INT,
    start_offset=LONG,
    create_timestamp_ms=LONG,
    write_timestamp_ms=LONG,
    batches=_BATCHES,
    complete_count=_COUNT,
)
_UPDATE_VALUE = struct_of(
    StoredUpdate, snapshot_epoch=INT, leader_epoch=INT, start_offset=LONG, batches=_BATCHES, complete_count=_COUNT
)


def encode_share_record(record: ShareRecord) -> tuple[bytes, bytes | None]:
    """Return the key and the value of a record."""
    kind = _SNAPSHOT if isinstance(record, ShareSnapshot) else _UPDATE
    group_id, topic_id, partition = record.key
    key = INT16.pack(kind) + encode_legacy_string(group_id) + topic_id.bytes + INT32.pack(partition)
    codec = _SNAPSHOT_VALUE if kind == _SNAPSHOT else _UPDATE_VALUE
    return key, None if record.value is None else _VERSION + codec.write(record.value)


def decode_share_record(key: bytes | None, value: bytes | None) -> ShareRecord | None:
    """Decode a record; return None if its type is unknown.

    Raises:
        BrokerBug: the bytes are malformed, or their version is unknown.
    """
    if key is None:
        raise BrokerBug("a record of __share_group_state without a key")
    try:
        return _decode(key, value)
    except (struct.error, IndexError, ValueError, FrameError) as error:
        raise BrokerBug(f"malformed record of a share group: {key[:60]!r}") from error


def _decode(key: bytes, value: bytes | None) -> ShareRecord | None:
    reader = RecordReader(key)
    kind = reader.read_int16()
    if kind not in (_SNAPSHOT, _UPDATE):
        return None
    share_key = ShareKey(reader.read_string(), reader.read_uuid(), reader.read_int32())
    if value is None:
        return ShareSnapshot(share_key, None)
    reader = RecordReader(value)
    reader.read_version(0)
    if kind == _UPDATE:
        return ShareUpdate(share_key, _UPDATE_VALUE.read(reader))
    return ShareSnapshot(share_key, _SNAPSHOT_VALUE.read(reader))
