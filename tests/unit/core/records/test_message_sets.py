"""Message sets of old clients become batches, and batches become message sets."""

import struct
from zlib import crc32

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.records.batch import Batch
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.compressors import Codec, compress
from minikafka.core.records.message_sets import batches_to_message_set, message_set_to_batch
from minikafka.core.records.record_parser import DecodedRecord, decode_records

RECORDS = [DecodedRecord(7, 1000, b"k", b"one"), DecodedRecord(8, 2000, None, None)]


def _stored() -> Batch:
    return build_batch(RECORDS, base_offset=7)


def test_message_set_encoding_matches_kafka_0_10() -> None:
    """Offset, size, CRC, magic, attributes, timestamp, key, value."""
    body = struct.pack(">bbqi1si3s", 1, 0, 1000, 1, b"k", 3, b"one")
    expected = struct.pack(">qiI", 7, len(body) + 4, crc32(body)) + body
    assert batches_to_message_set([_stored()], 1)[: len(expected)] == expected


@pytest.mark.parametrize("magic", [0, 1])
def test_records_round_trip_through_message_sets(magic: int) -> None:
    """Format v0 has no timestamps; offsets begin at 0 again, as a producer sends them."""
    records = decode_records(message_set_to_batch(memoryview(batches_to_message_set([_stored()], magic))))
    times = [1000, 2000] if magic else [-1, -1]
    assert [(each.offset, each.key, each.value) for each in records] == [(0, b"k", b"one"), (1, None, None)]
    assert [each.timestamp_ms for each in records] == times


@pytest.mark.parametrize("codec", [Codec.GZIP, Codec.SNAPPY, Codec.LZ4])
def test_compressed_wrapper_message_becomes_a_batch_with_the_same_codec(codec: Codec) -> None:
    inner = compress(codec, batches_to_message_set([_stored()], 1))
    body = struct.pack(">bbqii", 1, codec, 2000, -1, len(inner)) + inner
    batch = message_set_to_batch(memoryview(struct.pack(">qiI", 1, len(body) + 4, crc32(body)) + body))
    assert batch.codec == codec
    assert [each.value for each in decode_records(batch)] == [b"one", None]


def test_up_conversion_drops_a_truncated_last_message() -> None:
    """Clients send such sets after a fetch of theirs was cut."""
    data = batches_to_message_set([_stored()], 1)
    assert message_set_to_batch(memoryview(data)[:-1]).record_count == 1


def test_down_conversion_drops_control_batches() -> None:
    """An old consumer would deliver them."""
    marker = build_batch(RECORDS, control=True, transactional=True)
    assert batches_to_message_set([marker], 0) == b""


@pytest.mark.parametrize(("position", "code"), [(12, ErrorCode.CORRUPT_MESSAGE), (16, ErrorCode.CORRUPT_MESSAGE)])
def test_damaged_message_is_refused(position: int, code: ErrorCode) -> None:
    """The CRC covers all that follows it."""
    data = bytearray(batches_to_message_set([_stored()], 1))
    data[position] ^= 1
    with pytest.raises(KafkaError) as raised:
        message_set_to_batch(memoryview(data))
    assert raised.value.code is code


def test_empty_message_set_is_rejected() -> None:
    with pytest.raises(KafkaError) as raised:
        message_set_to_batch(memoryview(b""))
    assert raised.value.code is ErrorCode.INVALID_RECORD
