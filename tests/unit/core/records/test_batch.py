"""Tests of minikafka.core.records.batch."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.records.batch import (
    HEADER_BYTES,
    SMALL_BYTES_MAX,
    Batch,
    assign_offset_and_epoch,
    check_crc,
    split_batches,
)
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord, decode_records
from tests.support.builders import batch_of


def _code_of_split(data: bytes) -> ErrorCode:
    with pytest.raises(KafkaError) as refused:
        split_batches(memoryview(data))
    return refused.value.code


def test_concatenated_batches_are_split_without_copying() -> None:
    buffer = bytearray(batch_of(1, 2).view) + bytearray(batch_of(3).view)
    first, second = split_batches(memoryview(buffer))
    assert (first.record_count, second.record_count) == (2, 1)
    assert first.view.obj is buffer
    assert second.view.obj is buffer
    assert first.size + second.size == len(buffer)


def test_empty_buffer_splits_into_no_batches() -> None:
    assert split_batches(memoryview(b"")) == []


@pytest.mark.parametrize("missing", [1, 10, HEADER_BYTES, HEADER_BYTES + 3])
def test_truncated_batch_is_corrupt(missing: int) -> None:
    data = bytes(batch_of(1).view)
    assert _code_of_split(data[: max(1, len(data) - missing)]) is ErrorCode.CORRUPT_MESSAGE


def test_trailing_bytes_after_the_last_batch_are_corrupt() -> None:
    assert _code_of_split(bytes(batch_of(1).view) + b"\0" * 5) is ErrorCode.CORRUPT_MESSAGE


@pytest.mark.parametrize(
    ("magic", "code"),
    [
        (0, ErrorCode.INVALID_RECORD),
        (1, ErrorCode.INVALID_RECORD),
        (3, ErrorCode.CORRUPT_MESSAGE),
        (255, ErrorCode.CORRUPT_MESSAGE),
    ],
)
def test_only_magic_2_is_read(magic: int, code: ErrorCode) -> None:
    """Old formats are invalid, unknown ones corrupt, as in Kafka 4."""
    data = bytearray(batch_of(1).view)
    data[16] = magic
    assert _code_of_split(bytes(data)) is code


def test_assigning_offsets_and_leader_epoch_keeps_the_batch_crc_valid() -> None:
    """Base offset and leader epoch lie outside the CRC."""
    batch = batch_of(5, 6, 7)
    crc = batch.crc
    assign_offset_and_epoch(batch, 40, 9)
    check_crc(batch)
    again = Batch(batch.view)
    assert (again.base_offset, again.last_offset, again.leader_epoch) == (40, 42, 9)
    assert (batch.base_offset, batch.last_offset, batch.leader_epoch) == (40, 42, 9)
    assert again.crc == crc


def test_log_append_time_replaces_all_times_and_renews_the_crc() -> None:
    """With LogAppendTime every record has the broker's time (KIP-32)."""
    batch = batch_of(5, 6)
    assign_offset_and_epoch(batch, 0, 0, 99)
    check_crc(batch)
    assert batch.uses_log_append_time
    assert Batch(batch.view).max_timestamp_ms == 99
    assert [record.timestamp_ms for record in decode_records(batch)] == [99, 99]


def test_crc_detects_a_change_of_any_covered_byte() -> None:
    good = bytes(batch_of(5, 6).view)
    for position in range(21, len(good)):
        data = bytearray(good)
        data[position] ^= 0x40
        with pytest.raises(KafkaError) as refused:
            check_crc(Batch(memoryview(data)))
        assert refused.value.code is ErrorCode.CORRUPT_MESSAGE


@given(st.binary(max_size=200))
def test_splitting_arbitrary_bytes_into_batches_succeeds_or_raises_a_kafka_error(data: bytes) -> None:
    try:
        batches = split_batches(memoryview(data))
    except KafkaError:
        return
    assert sum(batch.size for batch in batches) == len(data)


@given(st.data())
def test_decoding_a_damaged_batch_succeeds_or_raises_a_kafka_error(data: st.DataObject) -> None:
    buffer = bytearray(batch_of(1, 2, 3).view)
    for _ in range(data.draw(st.integers(1, 4))):
        buffer[data.draw(st.integers(0, len(buffer) - 1))] = data.draw(st.integers(0, 255))
    try:
        for batch in split_batches(memoryview(buffer)):
            decode_records(batch)
    except KafkaError:
        pass


@pytest.mark.parametrize("size", [100, SMALL_BYTES_MAX])
def test_only_a_small_batch_is_copied_out_of_its_request_buffer(size: int) -> None:
    """A large batch keeps the memory of its request."""
    batch = build_batch([DecodedRecord(0, 0, None, bytes(size))])
    before = batch.view
    batch.detach_from_request_if_small()
    assert batch.view == before
    assert (batch.view is before) == (size == SMALL_BYTES_MAX)
