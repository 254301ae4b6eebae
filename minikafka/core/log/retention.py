"""Chooses the segments that retention deletes. Counterpart: UnifiedLog.deleteOldSegments.

Rules of this file
    delete-committed-only: Retention deletes only committed records.
"""

from collections.abc import Callable, Sequence

from minikafka.core.base.ids import Offset
from minikafka.core.config.values import LogConfig
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.segment import Segment


def apply_retention(
    log: PartitionLog,
    now_timestamp_ms: int,
    clock_advance_ms: Callable[[Offset], int] = lambda offset: 0,
    on_deleting: Callable[[Offset], None] = lambda end: None,
) -> Offset:
    """Delete the segments beyond retention.ms and retention.bytes; return the log start offset.

    Args:
        clock_advance_ms: how far this clock was ahead of the producers' clocks when they wrote the
            record at an offset. Only `cluster.clock.advance` causes a lead.
        on_deleting: gets the new log start offset, while the records below it can still be read.
    """
    segments = log.segments
    count = count_deletable_segments(segments, log.config, log.high_watermark, now_timestamp_ms, clock_advance_ms)
    if count:
        end = log.log_end_offset if count == len(segments) else segments[count].base_offset
        on_deleting(end)
        log.advance_log_start(end)
    return log.log_start_offset


def count_deletable_segments(
    segments: Sequence[Segment],
    config: LogConfig,
    high_watermark: Offset,
    now_timestamp_ms: int,
    clock_advance_ms: Callable[[Offset], int],
) -> int:
    """Return how many of the oldest segments to delete; it may be all of them.

    A segment is deleted as a whole, and only below the high watermark, so that no record is
    lost before consumers could read it (KAFKA-5634). A segment without timestamps is as old as
    its last append.
    """
    if not config.has_delete_policy:
        return 0
    count = 0
    while count < len(segments) and (
        _is_segment_expired(segments[count], config, now_timestamp_ms, clock_advance_ms)
        # Compaction may leave a segment empty; the active one may still be empty.
        or (not segments[count].size and count < len(segments) - 1)
    ):
        count += 1
    size_bytes = sum(segment.size for segment in segments)
    by_size = 0
    if config.retention_bytes >= 0:
        # A segment is deleted only if at least retention.bytes remain without it.
        surplus = size_bytes - config.retention_bytes
        while (
            by_size < len(segments)
            and surplus >= segments[by_size].size
            and (segments[by_size].size or by_size < len(segments) - 1)
        ):
            surplus -= segments[by_size].size
            by_size += 1
    count = max(count, by_size)
    while count and segments[count - 1].next_offset > high_watermark:
        count -= 1
    return count


def _is_segment_expired(
    segment: Segment, config: LogConfig, now_timestamp_ms: int, clock_advance_ms: Callable[[Offset], int]
) -> bool:
    if config.retention_ms < 0 or not segment.size:
        return False
    if segment.max_timestamp_ms >= 0:  # from the clock of a producer
        now_timestamp_ms -= clock_advance_ms(segment.next_offset - 1)
    return now_timestamp_ms - segment.largest_timestamp_ms > config.retention_ms
