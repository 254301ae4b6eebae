"""Tests of minikafka.core.log.retention, through the log that applies it."""

from typing import Any

from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.retention import apply_retention
from minikafka.core.log.storage import MemoryStorage
from tests.support.builders import PARTITION, TOPIC_ID, append, batch_of, log_config, open_log

SIZE = batch_of().size


def _log(**changes: Any) -> PartitionLog:
    """Four segments of one record each, at times 1000, 2000, 3000, 4000; all committed."""
    log = open_log(segment_bytes=100, **changes)
    for time in (1_000, 2_000, 3_000, 4_000):
        append(log, timestamp_ms=time)
    log.advance_high_watermark(4)
    return log


def test_segments_older_than_retention_ms_are_deleted() -> None:
    """Age counts from a segment's newest record; exactly as old as allowed stays."""
    log = _log(retention_ms=1_000)
    assert apply_retention(log, 2_000) == 0
    assert apply_retention(log, 2_001) == 1
    assert apply_retention(log, 3_001) == 2
    log.check_invariants()


def test_expired_active_segment_is_deleted() -> None:
    log = _log(retention_ms=1_000)
    assert apply_retention(log, 10_000) == 4
    log.check_invariants()
    assert (log.log_start_offset, log.log_end_offset, log.size_bytes) == (4, 4, 0)
    assert append(log, timestamp_ms=9_999) == 5
    log.check_invariants()


def test_oldest_segments_are_deleted_down_to_retention_bytes() -> None:
    """retention.bytes may be exceeded by less than a segment."""
    assert apply_retention(_log(retention_bytes=4 * SIZE), 0) == 0
    assert apply_retention(_log(retention_bytes=2 * SIZE + 1), 0) == 1
    assert apply_retention(_log(retention_bytes=2 * SIZE), 0) == 2
    assert apply_retention(_log(retention_bytes=0), 0) == 4


def test_retention_keeps_records_above_the_high_watermark() -> None:
    """KAFKA-5634."""
    log = open_log(segment_bytes=100, retention_ms=1, retention_bytes=0)
    for _ in range(3):
        append(log)
    log.advance_high_watermark(2)
    assert apply_retention(log, 10**9) == 2
    log.check_invariants()


def test_retention_does_not_apply_to_a_compact_only_topic() -> None:
    log = _log(retention_ms=1, retention_bytes=0, cleanup_policy=("compact",))
    assert apply_retention(log, 10**9) == 0


def test_negative_retention_limits_mean_unlimited() -> None:
    assert apply_retention(_log(retention_ms=-1, retention_bytes=-1), 10**15) == 0


def test_records_without_timestamps_age_by_the_clock_of_the_broker() -> None:
    """The active segment rolls `segment.ms` after it began, and expires after its last append."""
    now_ms = 5_000
    config = log_config(retention_ms=1_000, segment_ms=100)
    log = PartitionLog(PARTITION, TOPIC_ID, config, MemoryStorage(), name="t-0", wall_ms=lambda: now_ms)
    for now_ms in (5_000, 5_100, 5_101):  # noqa: B007 - the clock reads it
        append(log, timestamp_ms=-1)
    log.advance_high_watermark(3)
    assert [each.base_offset for each in log.segments] == [0, 2]
    assert [apply_retention(log, at_ms) for at_ms in (6_100, 6_101, 6_102)] == [0, 2, 3]
