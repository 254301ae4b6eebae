"""Tests of minikafka.core.records.transaction_markers."""

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.records.batch import Batch, check_crc
from minikafka.core.records.batch_builder import build_batch, rebuild_with_records
from minikafka.core.records.record_parser import DecodedRecord, decode_records
from minikafka.core.records.transaction_markers import EndTransactionMarker, build_marker, decode_marker


@pytest.mark.parametrize("committed", [True, False])
def test_transaction_marker_round_trips(*, committed: bool) -> None:
    marker = EndTransactionMarker(committed, 7)
    batch = Batch(build_marker(9, 2, marker, 1_000).view)
    check_crc(batch)
    assert decode_marker(batch) == marker
    assert (batch.producer_id, batch.producer_epoch, batch.base_sequence) == (9, 2, -1)
    assert (batch.is_control, batch.is_transactional, batch.max_timestamp_ms) == (True, True, 1_000)


def test_marker_encoding_matches_kafka() -> None:
    """Key: version and type; value: version and coordinator epoch, all big endian."""
    batch = build_marker(9, 2, EndTransactionMarker(committed=True, coordinator_epoch=7), 0)
    (record,) = decode_records(batch)
    assert (record.key, record.value) == (b"\0\0\0\1", b"\0\0\0\0\0\7")


def test_leader_change_control_batch_is_not_a_marker() -> None:
    batch = build_batch([DecodedRecord(0, 0, b"\0\0\0\2", b"")], control=True)
    assert decode_marker(batch) is None


def test_empty_control_batch_decodes_to_no_marker() -> None:
    """Compaction may leave a control batch without its record."""
    batch = build_marker(9, 2, EndTransactionMarker(committed=True, coordinator_epoch=7), 0)
    assert decode_marker(rebuild_with_records(batch, (), now_timestamp_ms=0)) is None


@pytest.mark.parametrize(("key", "value"), [(b"\0", b"\0" * 6), (b"\0\0\0\1", b"\0" * 5)])
def test_truncated_marker_is_corrupt(key: bytes, value: bytes) -> None:
    batch = build_batch([DecodedRecord(0, 0, key, value)], control=True, producer_id=9)
    with pytest.raises(KafkaError) as refusal:
        decode_marker(batch)
    assert refusal.value.code == ErrorCode.CORRUPT_MESSAGE
