"""Converts message sets, the record formats v0 and v1 of old clients, to batches and back.

The log has only batches of format v2. Counterpart:
org.apache.kafka.common.record.AbstractLegacyRecordBatch, RecordsUtil.downConvert. KIP-31, KIP-32.

Layout of a message (big endian): offset i64, size i32, CRC-32 u32 of all that follows, magic i8,
attributes i8, timestamp i64 in v1, key and value after their lengths i32. If the messages are
compressed, they are the value of another message.
"""

import struct
from collections.abc import Iterable, Iterator
from typing import NamedTuple
from zlib import crc32

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_TIMESTAMP
from minikafka.core.records.batch import CODEC_MASK, MAGIC_V2, Batch
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.compressors import Codec, decompress
from minikafka.core.records.record_parser import DecodedRecord, decode_records

_PREFIX = struct.Struct(">qiI")
_TYPE = struct.Struct(">bb")
_INT32 = struct.Struct(">i")
_INT64 = struct.Struct(">q")
_CRC_BYTES = 4
_NULL = _INT32.pack(-1)


class _Message(NamedTuple):
    codec: int
    timestamp_ms: int
    key: bytes | None
    value: bytes | None


def message_set_to_batch(messages: memoryview) -> Batch:
    """Return a batch with the records of a message set, in the same compression.

    Raises:
        KafkaError: CORRUPT_MESSAGE if the bytes are not a message set; INVALID_RECORD if it is empty.
    """
    codec = Codec.NONE
    records: list[DecodedRecord] = []
    try:
        for message in _decode_messages(messages):
            inner: Iterable[_Message] = (message,)
            if message.codec:
                codec = Codec(message.codec)
                inner = _decode_messages(decompress(codec, message.value or b""))
            records += [DecodedRecord(0, entry.timestamp_ms, entry.key, entry.value) for entry in inner]
    except (struct.error, IndexError, ValueError) as error:
        raise KafkaError(ErrorCode.CORRUPT_MESSAGE, f"malformed messages: {error}") from error
    if not records:
        raise KafkaError(ErrorCode.INVALID_RECORD, "no complete message")
    return build_batch(records, codec=codec)


def _decode_messages(data: memoryview) -> Iterator[_Message]:
    """Yield the top-level messages, without the last message if it is incomplete."""
    position = 0
    while position + _PREFIX.size <= len(data):
        _, size, crc = _PREFIX.unpack_from(data, position)
        start = position + _PREFIX.size
        end = position + _PREFIX.size - _CRC_BYTES + size
        if end > len(data):
            return
        if crc32(data[start:end]) != crc:
            raise ValueError("the CRC does not match")
        magic, attributes = _TYPE.unpack_from(data, start)
        start += _TYPE.size
        timestamp_ms = NO_TIMESTAMP
        if magic == 1:
            (timestamp_ms,) = _INT64.unpack_from(data, start)
            start += _INT64.size
        elif magic:
            raise ValueError(f"magic {magic} in a message set")
        key, start = _read_nullable_bytes(data, start)
        value, _ = _read_nullable_bytes(data, start)
        yield _Message(attributes & CODEC_MASK, timestamp_ms, key, value)
        position = end


def _read_nullable_bytes(data: memoryview, position: int) -> tuple[bytes | None, int]:
    (size,) = _INT32.unpack_from(data, position)
    position += _INT32.size
    return (None, position) if size < 0 else (bytes(data[position : position + size]), position + size)


def batches_to_message_set(batches: Iterable[Batch], magic: int) -> bytes:
    """Return the records of stored batches as uncompressed messages of format `magic`, 0 or 1.

    Headers are lost, as in Kafka. Control batches are left out, because clients of these
    formats do not support them.

    Raises:
        KafkaError: CORRUPT_MESSAGE if a batch cannot be decoded.
    """
    assert magic < MAGIC_V2
    out = bytearray()
    for batch in batches:
        if batch.is_control:
            continue
        for record in decode_records(batch):
            body = _TYPE.pack(magic, 0)
            if magic:
                body += _INT64.pack(record.timestamp_ms)
            body += _encode_nullable_bytes(record.key) + _encode_nullable_bytes(record.value)
            out += _PREFIX.pack(record.offset, len(body) + _CRC_BYTES, crc32(body)) + body
    return bytes(out)


def _encode_nullable_bytes(data: bytes | None) -> bytes:
    return _NULL if data is None else _INT32.pack(len(data)) + data
