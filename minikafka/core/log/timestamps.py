"""Finds records by timestamp.

Counterparts: UnifiedLog.fetchOffsetByTimestamp, LogSegment.findOffsetByTimestamp. KIP-33,
KIP-79, KIP-734.
"""

from collections.abc import Iterable
from typing import NamedTuple

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import LeaderEpoch, Offset
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.segment import Segment
from minikafka.core.records.record_parser import decode_records_since


class TimestampOffset(NamedTuple):
    """The timestamp, offset and leader epoch of a record."""

    timestamp_ms: int
    offset: Offset
    leader_epoch: LeaderEpoch


def offset_for_timestamp(log: PartitionLog, timestamp_ms: int, end_offset: Offset) -> TimestampOffset | None:
    """Return the first record at or after `timestamp_ms`; None if not below `end_offset`."""
    record = _find_timestamp(log.segments, timestamp_ms, log.log_start_offset)
    if record is None or (log.holes and record.offset > log.holes[0].start):
        _check_no_records_missing(log)
    return None if record is None or record.offset >= end_offset else record


def offset_of_max_timestamp(log: PartitionLog, end_offset: Offset) -> TimestampOffset | None:
    """Return the first record with the log's largest timestamp (KIP-734).

    Return None if that record is not below `end_offset`, even if earlier records are, as Kafka
    does.
    """
    _check_no_records_missing(log)
    record = _find_max_timestamp(log.segments)
    return None if record is None or record.offset >= end_offset else record


def _check_no_records_missing(log: PartitionLog) -> None:
    """Raise KafkaError if the answer may be a record that the log has yet to get back."""
    if log.awaits_copy:
        raise KafkaError(ErrorCode.KAFKA_STORAGE_ERROR)


def _find_timestamp(segments: Iterable[Segment], timestamp_ms: int, from_offset: Offset) -> TimestampOffset | None:
    """Return the first record from `from_offset` on that is not earlier than `timestamp_ms`.

    Timestamps need not rise with offsets. Usually decodes a single record.

    Raises:
        KafkaError: CORRUPT_MESSAGE if the records of that batch cannot be decoded.
    """
    for segment in segments:
        if segment.max_timestamp_ms < timestamp_ms:
            continue
        for batch in segment.batches_since_timestamp(timestamp_ms):
            if batch.max_timestamp_ms < timestamp_ms or batch.last_offset < from_offset:
                continue
            for record in decode_records_since(batch, timestamp_ms):
                if record.offset >= from_offset:
                    return TimestampOffset(record.timestamp_ms, record.offset, batch.leader_epoch)
    return None


def _find_max_timestamp(segments: Iterable[Segment]) -> TimestampOffset | None:
    """Return the first record with the largest timestamp, or None without records (KAFKA-16310).

    Raises:
        KafkaError: CORRUPT_MESSAGE if the records of that batch cannot be decoded.
    """
    filled = (segment for segment in segments if segment.size)
    latest = max(filled, key=lambda segment: segment.max_timestamp_ms, default=None)
    if latest is None:
        return None
    batch = next(iter(latest.batches_since_timestamp(latest.max_timestamp_ms)), None)
    if batch is None:
        return None
    for record in decode_records_since(batch, batch.max_timestamp_ms):
        if record.timestamp_ms == batch.max_timestamp_ms:
            return TimestampOffset(record.timestamp_ms, record.offset, batch.leader_epoch)
    return None
