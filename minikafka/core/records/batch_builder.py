"""Builds record batches.

For records of brokers, for topics with their own compression, for compaction, and for tests.
Counterpart: org.apache.kafka.common.record.MemoryRecordsBuilder.
"""

from collections.abc import Iterable, Sequence
from typing import Protocol

from minikafka.core.base.ids import NO_LEADER_EPOCH, LeaderEpoch, Offset, ProducerId
from minikafka.core.records.batch import (
    ATTRIBUTES_POSITION,
    CODEC_MASK,
    CONTROL_BIT,
    DELETE_HORIZON_BIT,
    HEADER,
    HEADER_BYTES,
    LOG_APPEND_TIME_BIT,
    MAGIC_V2,
    PREFIX_BYTES,
    TRANSACTIONAL_BIT,
    Batch,
    crc32c,
)
from minikafka.core.records.compressors import Codec, compress
from minikafka.core.records.record_parser import DecodedRecord, decompressed_body
from minikafka.core.records.varints import VARINTS

_NO_TIMESTAMP = -1
_ATTRIBUTES = b"\0"  # of a record: unused so far
_NULL = b"\1"  # a length of -1
_NO_HEADERS = b"\0"


class RecordContent(Protocol):
    """The part of a record that does not depend on its place in a log."""

    @property
    def timestamp_ms(self) -> int:
        """The wall-clock time, or -1."""

    @property
    def key(self) -> bytes | None:
        """The key; None differs from an empty key."""

    @property
    def value(self) -> bytes | None:
        """The value; None is a tombstone."""

    @property
    def headers(self) -> Sequence[tuple[str, bytes | None]]:
        """The names and values of the headers."""


def build_batch(
    records: Sequence[RecordContent],
    *,
    base_offset: Offset = 0,
    codec: Codec = Codec.NONE,
    producer_id: ProducerId = -1,
    producer_epoch: int = -1,
    base_sequence: int = -1,
    leader_epoch: LeaderEpoch = NO_LEADER_EPOCH,
    control: bool = False,
    transactional: bool = False,
    log_append_time_ms: int | None = None,
    default_timestamp_ms: int = _NO_TIMESTAMP,
) -> Batch:
    """Return a batch of `records` in a new buffer that the caller may change.

    Args:
        records: at least one record. Offsets follow `base_offset` without gaps; the records' own
            offsets are ignored.
        base_offset: offset of the first record.
        codec: how to compress the records.
        producer_id: -1 without idempotence, as are `producer_epoch` and `base_sequence`.
        producer_epoch: the epoch of the producer id.
        base_sequence: sequence number of the first record.
        leader_epoch: the epoch of the leader that appends it; -1 while unknown.
        control: a batch that clients do not deliver, for example a leader change.
        transactional: part of a transaction.
        log_append_time_ms: wall-clock time of all records, for a topic with LogAppendTime.
        default_timestamp_ms: wall-clock time of the records whose timestamp is -1.
    """
    assert records, "a batch needs at least one record"
    attributes = int(codec)
    attributes |= CONTROL_BIT if control else 0
    attributes |= TRANSACTIONAL_BIT if transactional else 0
    timestamps_ms = [default_timestamp_ms if r.timestamp_ms == _NO_TIMESTAMP else r.timestamp_ms for r in records]
    base_timestamp_ms = timestamps_ms[0]
    max_timestamp_ms = max(timestamps_ms)
    if log_append_time_ms is not None:
        attributes |= LOG_APPEND_TIME_BIT
        max_timestamp_ms = log_append_time_ms
    body = _encode_records(records, range(len(records)), timestamps_ms, base_timestamp_ms)
    stored = body if codec is Codec.NONE else compress(codec, body)
    header = (
        base_offset,
        HEADER_BYTES - PREFIX_BYTES + len(stored),
        leader_epoch,
        MAGIC_V2,
        0,
        attributes,
        len(records) - 1,
        base_timestamp_ms,
        max_timestamp_ms,
        producer_id,
        producer_epoch,
        base_sequence,
        len(records),
    )
    return _assemble_batch(header, stored)


def recompress(batch: Batch, codec: Codec) -> Batch:
    """Return the batch with another compression codec, or the batch itself if it has that codec.

    For topics whose `compression.type` is not `producer`.

    Raises:
        KafkaError: CORRUPT_MESSAGE if the records cannot be decompressed.
    """
    if batch.codec == codec:
        return batch
    body = decompressed_body(batch)
    stored = compress(codec, body)
    header = (
        batch.base_offset,
        HEADER_BYTES - PREFIX_BYTES + len(stored),
        batch.leader_epoch,
        MAGIC_V2,
        0,
        (batch.attributes & ~CODEC_MASK) | codec,
        batch.last_offset - batch.base_offset,
        batch.base_timestamp_ms,
        batch.max_timestamp_ms,
        batch.producer_id,
        batch.producer_epoch,
        batch.base_sequence,
        batch.record_count,
    )
    return _assemble_batch(header, stored)


def rebuild_with_records(
    batch: Batch, records: Sequence[DecodedRecord], *, now_timestamp_ms: int, delete_horizon_ms: int | None = None
) -> Batch:
    """Return the batch with only these records, for compaction.

    Offsets, epoch and producer fields stay the same, so that the last sequence number of an
    idempotent producer remains known.

    Args:
        records: records of this batch with their offsets; may be empty.
        now_timestamp_ms: wall-clock time, the timestamp of a batch without records.
        delete_horizon_ms: see `Batch.delete_horizon_ms`; None keeps the current one.
    """
    attributes = batch.attributes if records else batch.attributes & ~CODEC_MASK
    if delete_horizon_ms is None:
        delete_horizon_ms = batch.delete_horizon_ms
    if delete_horizon_ms is not None:
        attributes |= DELETE_HORIZON_BIT
        base_timestamp_ms = delete_horizon_ms
    else:
        base_timestamp_ms = records[0].timestamp_ms if records else now_timestamp_ms
    timestamps_ms = [record.timestamp_ms for record in records]
    max_timestamp_ms = max(timestamps_ms, default=now_timestamp_ms)
    if batch.uses_log_append_time:
        max_timestamp_ms = batch.max_timestamp_ms
    offset_deltas = [record.offset - batch.base_offset for record in records]
    body = _encode_records(records, offset_deltas, timestamps_ms, base_timestamp_ms)
    stored = compress(Codec(batch.codec), body) if records and batch.codec else body
    header = (
        batch.base_offset,
        HEADER_BYTES - PREFIX_BYTES + len(stored),
        batch.leader_epoch,
        MAGIC_V2,
        0,
        attributes,
        batch.last_offset - batch.base_offset,
        base_timestamp_ms,
        max_timestamp_ms,
        batch.producer_id,
        batch.producer_epoch,
        batch.base_sequence,
        len(records),
    )
    return _assemble_batch(header, stored)


def _assemble_batch(header: Iterable[int], encoded_records: bytes | bytearray) -> Batch:
    buffer = bytearray(HEADER.pack(*header))
    buffer += encoded_records
    crc = crc32c(memoryview(buffer)[ATTRIBUTES_POSITION:])
    buffer[ATTRIBUTES_POSITION - 4 : ATTRIBUTES_POSITION] = crc.to_bytes(4)
    return Batch(memoryview(buffer))


def _encode_records(
    records: Sequence[RecordContent], offset_deltas: Iterable[int], timestamps_ms: Iterable[int], base_timestamp_ms: int
) -> bytearray:
    body = bytearray()
    for record, offset_delta, timestamp_ms in zip(records, offset_deltas, timestamps_ms, strict=True):
        key, value, headers = record.key, record.value, record.headers
        fields = b"".join(
            (
                _ATTRIBUTES,
                VARINTS[timestamp_ms - base_timestamp_ms],
                VARINTS[offset_delta],
                _NULL if key is None else VARINTS[len(key)] + key,
                _NULL if value is None else VARINTS[len(value)],
                value or b"",
                _encode_headers(headers) if headers else _NO_HEADERS,
            )
        )
        body += VARINTS[len(fields)]
        body += fields
    return body


def _encode_headers(headers: Sequence[tuple[str, bytes | None]]) -> bytes:
    parts = [VARINTS[len(headers)]]
    for name, value in headers:
        key = name.encode()
        parts += VARINTS[len(key)], key, _NULL if value is None else VARINTS[len(value)], value or b""
    return b"".join(parts)
