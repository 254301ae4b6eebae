"""Encodes and decodes the records of `__transaction_state`, byte for byte as Apache Kafka 4.4.

A record has the whole state of a transactional id; without a value it deletes the id. Version 0
of the value is for transaction.version 0, the flexible version 1 for all others. Counterpart:
TransactionLog and the generated classes TransactionLogKey and TransactionLogValue.
"""

import struct
from itertools import groupby

from msgspec import Struct

from minikafka.core.base.errors import BrokerBug
from minikafka.core.base.ids import TopicPartition
from minikafka.core.transactions.metadata import NO_PRODUCER_ID, TransactionMetadata, TransactionState
from minikafka.core.wire.field_codecs import NO_TAGS, encode_tagged_fields
from minikafka.core.wire.primitives import (
    INT16,
    INT32,
    NULL_INT32,
    FrameError,
    encode_compact_bytes,
    encode_legacy_string,
    encode_uvarint,
)
from minikafka.core.wire.record_reader import INT64, RecordReader

_KEY_VERSION = INT16.pack(0)
_PREVIOUS_ID = 0
_NEXT_ID = 1
_CLIENT_VERSION = 2
_HEAD = struct.Struct(">qhib")
_TIMES = struct.Struct(">qq")


class TransactionRecord(Struct, frozen=True):
    """The state of a transactional id; a `metadata` of None deletes the id."""

    transactional_id: str
    metadata: TransactionMetadata | None


def encode_transaction(record: TransactionRecord, value_version: int) -> tuple[bytes, bytes | None]:
    """Return the key and the value of a record; version 0 lacks the fields of KIP-890."""
    key = _KEY_VERSION + encode_legacy_string(record.transactional_id)
    metadata = record.metadata
    if metadata is None:
        return key, None
    head = _HEAD.pack(metadata.producer_id, metadata.producer_epoch, metadata.timeout_ms, metadata.state)
    times = _TIMES.pack(metadata.last_update_timestamp_ms, metadata.start_timestamp_ms)
    partitions = _encode_partitions(metadata, flexible=value_version > 0)
    tags = _encode_tagged_fields(metadata) if value_version > 0 else b""
    return key, INT16.pack(value_version) + head + partitions + times + tags


def _encode_partitions(metadata: TransactionMetadata, *, flexible: bool) -> bytes:
    if metadata.state is TransactionState.EMPTY:
        return b"\0" if flexible else NULL_INT32
    topics = []
    for topic, group in groupby(metadata.topic_partitions, key=lambda partition: partition.topic):
        numbers = [INT32.pack(partition.partition) for partition in group]
        name = encode_compact_bytes(topic) if flexible else encode_legacy_string(topic)
        end = NO_TAGS if flexible else b""
        topics.append(b"".join((name, _encode_array_length(len(numbers), flexible), *numbers, end)))
    return _encode_array_length(len(topics), flexible) + b"".join(topics)


def _encode_array_length(count: int, flexible: bool) -> bytes:
    return encode_uvarint(count + 1) if flexible else INT32.pack(count)


def _encode_tagged_fields(metadata: TransactionMetadata) -> bytes:
    tags: dict[int, bytes] = {}
    if metadata.previous_producer_id != NO_PRODUCER_ID:
        tags[_PREVIOUS_ID] = INT64.pack(metadata.previous_producer_id)
    if metadata.next_producer_id != NO_PRODUCER_ID:
        tags[_NEXT_ID] = INT64.pack(metadata.next_producer_id)
    if metadata.client_transaction_version:
        tags[_CLIENT_VERSION] = INT16.pack(metadata.client_transaction_version)
    return encode_tagged_fields(tags)


def decode_transaction(key: bytes | None, value: bytes | None) -> TransactionRecord | None:
    """Decode a record; return None if the version of its key is unknown.

    Raises:
        BrokerBug: the bytes are malformed, or the version of the value is unknown.
    """
    if key is None:
        raise BrokerBug("a record of __transaction_state without a key")
    try:
        reader = RecordReader(key)
        if reader.read_int16() != 0:
            return None
        transactional_id = reader.read_string()
        metadata = None if value is None else _read_value(RecordReader(value))
    except (struct.error, IndexError, ValueError, FrameError) as error:
        raise BrokerBug(f"malformed record of a transaction: {key[:60]!r}") from error
    return TransactionRecord(transactional_id, metadata)


def _read_value(reader: RecordReader) -> TransactionMetadata:
    flexible = reader.read_version(1) > 0
    producer_id = reader.read_int64()
    epoch = reader.read_int16()
    timeout_ms = reader.read_int32()
    state = TransactionState(reader.read_int8())
    partitions = _read_partitions(reader, flexible)
    last_update_ms = reader.read_int64()
    start_ms = reader.read_int64()
    tags = reader.read_tagged_fields() if flexible else {}
    return TransactionMetadata(
        producer_id,
        timeout_ms,
        producer_epoch=epoch,
        previous_producer_id=_read_tagged_int(tags, _PREVIOUS_ID, NO_PRODUCER_ID),
        next_producer_id=_read_tagged_int(tags, _NEXT_ID, NO_PRODUCER_ID),
        state=state,
        topic_partitions=partitions,
        start_timestamp_ms=start_ms,
        last_update_timestamp_ms=last_update_ms,
        client_transaction_version=_read_tagged_int(tags, _CLIENT_VERSION, 0),
    )


def _read_tagged_int(tags: dict[int, bytes], tag: int, default: int) -> int:
    data = tags.get(tag)
    return default if data is None else int.from_bytes(data, signed=True)


def _read_partitions(reader: RecordReader, flexible: bool) -> tuple[TopicPartition, ...]:
    partitions = []
    for _ in range(_read_array_length(reader, flexible)):
        topic = reader.read_compact_string() if flexible else reader.read_string()
        numbers = [reader.read_int32() for _ in range(_read_array_length(reader, flexible))]
        partitions += [TopicPartition(topic, number) for number in numbers]
        if flexible:
            reader.skip_tagged_fields()
    return tuple(sorted(partitions))


def _read_array_length(reader: RecordReader, flexible: bool) -> int:
    # Null means no partitions.
    return reader.read_nullable_compact_array_length() if flexible else max(0, reader.read_int32())
