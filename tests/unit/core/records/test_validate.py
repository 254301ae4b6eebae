"""Tests of minikafka.core.records.validate; the codes are those that Apache Kafka 4.1.1 answers."""

from typing import Any

import pytest
from crc32c import crc32c

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.records.batch import Batch, check_crc
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.compressors import Codec
from minikafka.core.records.record_parser import decode_records
from minikafka.core.records.validate import RecordsRefused, validate_produced_batch
from tests.support.builders import PARTITION, batch_of, log_config, record

NOW = 1_000_000


def _validate(records: memoryview | bytes | None, api_version: int = 9, **changes: Any) -> Batch:
    config = log_config(**{"max_message_bytes": 1_000_000, "message_timestamp_after_max_ms": 3_600} | changes)
    return validate_produced_batch(
        None if records is None else memoryview(records), api_version, PARTITION, config, NOW
    )


def _refusal(records: memoryview | bytes | None, **changes: Any) -> KafkaError:
    with pytest.raises(KafkaError) as refused:
        _validate(records, **changes)
    return refused.value


def _patched(position: int, data: bytes, *timestamps_ms: int) -> bytes:
    """A batch with a header field changed and the CRC of the whole put right."""
    buffer = bytearray(batch_of(*timestamps_ms).view)
    buffer[position : position + len(data)] = data
    buffer[17:21] = crc32c(bytes(buffer[21:])).to_bytes(4)
    return bytes(buffer)


@pytest.mark.parametrize(
    ("in_header", "timestamps_ms"), [(0, (-1, -1)), (-1, (5, 9)), (4, (5, 9)), (7, (5,)), (10**12, (5, 9))]
)
def test_wrong_max_timestamp_in_the_batch_header_is_recomputed_from_the_records(
    in_header: int, timestamps_ms: tuple[int, ...]
) -> None:
    """Retention deletes by this field, and librdkafka writes 0 for records without a timestamp."""
    batch = _validate(bytearray(_patched(35, in_header.to_bytes(8, signed=True), *timestamps_ms)))
    check_crc(batch)
    assert Batch(batch.view).max_timestamp_ms == batch.max_timestamp_ms == max(timestamps_ms)


def test_valid_batch_is_returned_without_copying() -> None:
    sent = batch_of(1, 2).view
    batch = _validate(sent)
    assert batch.view.obj is sent.obj
    assert batch.record_count == 2


@pytest.mark.parametrize("records", [None, b"", bytes(10), bytes(batch_of(1).view)[:-1]])
def test_missing_or_truncated_batch_gets_invalid_record(records: bytes | None) -> None:
    assert _refusal(records).code is ErrorCode.INVALID_RECORD


def test_two_batches_for_one_partition_are_rejected_with_invalid_record() -> None:
    """Since Produce 3 a partition's records are one batch."""
    two = bytes(batch_of(1).view) * 2
    assert _refusal(two).code is ErrorCode.INVALID_RECORD


def test_trailing_bytes_after_a_complete_produced_batch_are_dropped() -> None:
    """Kafka lets it pass and stores only the whole batch."""
    sent = bytes(batch_of(1).view)
    assert bytes(_validate(sent + b"\0\1\2").view) == sent


@pytest.mark.parametrize("magic", [0, 1])
def test_old_message_formats_are_rejected_with_invalid_record(magic: int) -> None:
    """Message formats v0 and v1 are gone (KIP-724)."""
    sent = bytearray(batch_of(1).view)
    sent[16] = magic
    assert _refusal(bytes(sent)).code is ErrorCode.INVALID_RECORD


def test_zstd_requires_produce_version_7() -> None:
    """Clients of earlier versions cannot decompress zstd (KIP-110)."""
    sent = batch_of(1, codec=Codec.ZSTD).view
    assert _refusal(sent, api_version=6).code is ErrorCode.UNSUPPORTED_COMPRESSION_TYPE
    assert _validate(sent, api_version=7).codec == Codec.ZSTD


def test_unknown_compression_codec_gets_unknown_server_error_below_produce_v7() -> None:
    error = _refusal(_patched(21, (5).to_bytes(2)), api_version=6)
    assert error.code is ErrorCode.UNKNOWN_SERVER_ERROR
    assert not isinstance(error, RecordsRefused)


def test_record_count_too_large_for_the_batch_size_is_rejected() -> None:
    """A record takes seven bytes at least, so that a forged count is seen from the header."""
    smallest = build_batch([record(b"")] * 3)
    assert _validate(smallest.view)
    forged = bytearray(batch_of(1, 2, 3).view)
    forged[57:61] = (9).to_bytes(4)
    forged[23:27] = (8).to_bytes(4)
    forged[17:21] = crc32c(bytes(forged[21:])).to_bytes(4)
    error = _refusal(bytes(forged))
    assert error.code is ErrorCode.INVALID_RECORD
    assert isinstance(error, RecordsRefused)


def test_compressed_batch_with_more_records_than_would_fit_uncompressed_is_accepted() -> None:
    batch = batch_of(*[1] * 500, codec=Codec.GZIP)
    assert batch.size < 61 + 7 * 500
    assert _validate(batch.view).record_count == 500


def test_wrong_crc_is_corrupt() -> None:
    """One flipped bit in a value is noticed."""
    sent = bytearray(batch_of(1).view)
    sent[-2] ^= 1
    assert _refusal(bytes(sent)).code is ErrorCode.CORRUPT_MESSAGE


def test_max_message_bytes_applies_to_the_whole_batch_including_its_header() -> None:
    """max.message.bytes is the size of the whole batch, itself allowed."""
    batch = batch_of(1)
    assert _validate(batch.view, max_message_bytes=batch.size)
    error = _refusal(batch.view, max_message_bytes=batch.size - 1)
    assert error.code is ErrorCode.MESSAGE_TOO_LARGE


def test_size_is_checked_before_the_crc() -> None:
    sent = bytearray(batch_of(1).view)
    sent[-2] ^= 1
    assert _refusal(bytes(sent), max_message_bytes=10).code is ErrorCode.MESSAGE_TOO_LARGE


@pytest.mark.parametrize(
    ("sent", "code"),
    [
        (_patched(0, (7).to_bytes(8)), ErrorCode.INVALID_RECORD),
        (_patched(57, (0).to_bytes(4)), ErrorCode.INVALID_RECORD),
        (_patched(57, (2).to_bytes(4)), ErrorCode.INVALID_RECORD),
        (_patched(23, (1).to_bytes(4)), ErrorCode.INVALID_RECORD),
        (_patched(23, (-1).to_bytes(4, signed=True)), ErrorCode.INVALID_RECORD),
        (_patched(21, (0x20).to_bytes(2)), ErrorCode.INVALID_RECORD),
        (_patched(43, (5).to_bytes(8)), ErrorCode.INVALID_RECORD),
        (_patched(21, (5).to_bytes(2)), ErrorCode.UNKNOWN_SERVER_ERROR),
    ],
    ids=[
        "base offset 7",
        "no records",
        "count too large",
        "last delta too large",
        "last delta negative",
        "control batch",
        "producer id without sequence",
        "codec 5",
    ],
)
def test_invalid_batch_header_rejects_the_whole_batch_with_no_per_record_errors(sent: bytes, code: ErrorCode) -> None:
    error = _refusal(sent)
    assert error.code is code
    assert isinstance(error, RecordsRefused)
    assert error.record_errors == ()


def test_timestamps_too_far_in_the_future_get_record_errors() -> None:
    """A timestamp exactly at the limit is accepted (KIP-937)."""
    latest = NOW + 3_600
    assert _validate(batch_of(latest).view)
    error = _refusal(batch_of(latest, latest + 1, 5, latest + 9).view)
    assert error.code is ErrorCode.INVALID_TIMESTAMP
    assert isinstance(error, RecordsRefused)
    assert [item.batch_index for item in error.record_errors] == [1, 3]


def test_timestamps_too_far_in_the_past_get_record_errors() -> None:
    error = _refusal(batch_of(NOW, NOW - 11).view, message_timestamp_before_max_ms=10)
    assert isinstance(error, RecordsRefused)
    assert [item.batch_index for item in error.record_errors] == [1]
    assert _validate(batch_of(NOW, NOW - 10).view, message_timestamp_before_max_ms=10)


def test_records_without_a_timestamp_skip_the_timestamp_check() -> None:
    assert _validate(batch_of(-1).view, message_timestamp_before_max_ms=10)


def test_log_append_time_skips_the_timestamp_check() -> None:
    assert _validate(batch_of(NOW * 100).view, message_timestamp_type="LogAppendTime")


def test_compacted_topic_rejects_records_without_a_key() -> None:
    sent = build_batch([record(key=b"k"), record(key=None), record(key=b"")]).view
    error = _refusal(sent, cleanup_policy=("compact",))
    assert error.code is ErrorCode.INVALID_RECORD
    assert "in topic partition orders-0')]" in str(error.message)
    assert isinstance(error, RecordsRefused)
    assert [item.batch_index for item in error.record_errors] == [1]


def test_log_append_time_flag_is_cleared_on_a_create_time_topic() -> None:
    batch = _validate(bytearray(build_batch([record(timestamp_ms=5)], log_append_time_ms=9).view))
    check_crc(batch)
    assert not batch.uses_log_append_time
    assert batch.max_timestamp_ms == 5
    assert [item.timestamp_ms for item in decode_records(batch)] == [5]


def test_producer_set_log_append_time_is_rejected_on_a_log_append_time_topic() -> None:
    sent = build_batch([record()], log_append_time_ms=9).view
    assert _refusal(sent, message_timestamp_type="LogAppendTime").code is ErrorCode.INVALID_TIMESTAMP


@pytest.mark.parametrize("codec", [Codec.NONE, Codec.GZIP, Codec.ZSTD])
def test_max_decompressed_message_bytes_limits_each_compressed_record(codec: Codec) -> None:
    sent = build_batch([record(b"x"), record(b"x" * 93)], codec=codec).view
    assert _validate(sent, max_decompressed_message_bytes=100).record_count == 2
    if codec is Codec.NONE:
        assert _validate(sent, max_decompressed_message_bytes=99).record_count == 2
    else:
        refusal = _refusal(sent, max_decompressed_message_bytes=99)
        assert refusal.code is ErrorCode.INVALID_RECORD
        assert "record of 100 bytes exceeds max.decompressed.message.bytes" in str(refusal)
