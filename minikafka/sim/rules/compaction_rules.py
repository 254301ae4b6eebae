"""The rule of compacted logs: S4 (docs/maintainers/invariants.md)."""

from minikafka.core.log.damage.holes import is_placeholder
from minikafka.sim.model.compacted_records import newest_records_lost_in_compaction
from minikafka.sim.rules.invariants import CompactedLog, register_check
from minikafka.sim.rules.subjects import Problem

LATE_MS = 60_000
"""The longest time that a compaction may take, because a fault can pause its process."""


@register_check("S4", "compacted")
def _check_tombstones_stay_for_delete_retention(event: CompactedLog) -> Problem | None:
    """A tombstone gets a delete horizon that is delete.retention.ms away (KAFKA-8522)."""
    marked = {
        batch.base_offset
        for segment in event.sources
        for batch in segment.batches
        if batch.delete_horizon_ms is not None
    }
    earliest_ms = event.clock.wall_ms() - LATE_MS + event.log.config.delete_retention_ms
    for batch in event.batches:
        horizon_ms = batch.delete_horizon_ms
        if horizon_ms is None or batch.base_offset in marked or horizon_ms >= earliest_ms:
            continue
        return Problem(
            f"broker {event.broker} may remove the tombstones of {event.log.partition} at offset "
            f"{batch.base_offset} {earliest_ms - horizon_ms} ms too early",
            event.log.partition,
            batch.base_offset,
            event.broker,
        )
    return None


@register_check("S4", "compacted")
def _check_compaction_keeps_newest_record_per_key(event: CompactedLog) -> Problem | None:
    """Compaction keeps the newest committed record of each key, except an expired tombstone."""
    now_timestamp_ms = event.clock.wall_ms()
    for batch, record in newest_records_lost_in_compaction(event.log, event.sources):
        horizon_ms = batch.delete_horizon_ms
        if record.value is None and horizon_ms is not None and horizon_ms <= now_timestamp_ms:
            continue
        return Problem(
            f"broker {event.broker} has removed the newest record of key {record.key!r} at "
            f"offset {record.offset} by compacting {event.log.partition}",
            event.log.partition,
            record.offset,
            event.broker,
        )
    return None


@register_check("S4", "compacted")
def _check_compaction_loses_or_restores_no_batch(event: CompactedLog) -> Problem | None:
    """The log has exactly the batches that no compaction has removed (KAFKA-6264)."""
    segments = event.log.segments
    if event.chain is None:
        return None
    batches = [*segment.all_batches() for segment in segments]
    actual = [batch.base_offset for batch in batches if not is_placeholder(batch)]
    expected = event.chain.uncompacted_offsets(segments[0].base_offset)
    if actual == expected:
        return None
    wrong = min({*actual} ^ {*expected})
    return Problem(
        f"broker {event.broker} has compacted {event.log.partition} and "
        f"{'lost' if wrong in expected else 'restored'} the batch at offset {wrong}",
        event.log.partition,
        wrong,
        event.broker,
    )
