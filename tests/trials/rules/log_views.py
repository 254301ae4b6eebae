"""Observes a log for the rules that compare it before and after retention."""

from minikafka.core.log.partition_log import PartitionLog
from minikafka.sim.model.log_chains import LogView, SegmentView


def view_of(log: PartitionLog) -> LogView:
    """Return a view of the log's current state."""
    segments = tuple(
        SegmentView(segment.base_offset, segment.next_offset, segment.size, segment.max_timestamp_ms)
        for segment in log.segments
    )
    producers = {
        producer_id: (entry.last_timestamp_ms, entry.transaction_start is not None)
        for producer_id, entry in log.producers.entries.items()
    }
    return LogView(log, log.log_end_offset, segments, producers)
