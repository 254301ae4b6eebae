"""Rules of the periodic work of brokers: S5, P8, T14 (docs/maintainers/invariants.md).

Retention and expiry may remove only data that has exceeded its limit.
"""

from minikafka.sim.rules.invariants import MaintenanceEvent, TransactionEvent, register_check
from minikafka.sim.rules.subjects import Problem


@register_check("S5", "upkept")
def _check_retention_deletes_only_segments_over_limit(event: MaintenanceEvent) -> Problem | None:
    """A segment is deleted only if it is too old, or if retention.bytes remain without it."""
    log = event.before.log
    before = event.before
    config = log.config
    if not config.has_delete_policy or config.has_compact_policy:
        return None  # clients delete records of compacted topics, too
    gone = [view for view in before.segments if view.next_offset <= log.log_start_offset]
    for number, segment in enumerate(gone):
        age_ms = event.now_timestamp_ms - segment.timestamp_ms
        if segment.size and 0 <= config.retention_ms < age_ms and segment.timestamp_ms >= 0:
            continue
        rest = log.size_bytes + sum(view.size for view in gone[number + 1 :])
        if not segment.size or 0 <= config.retention_bytes <= rest:
            continue
        return Problem(
            f"broker {event.broker} has deleted the segment {segment.base_offset} of "
            f"{log.partition}: its newest record is {age_ms} ms old, and {rest} bytes remain",
            log.partition,
            segment.base_offset,
            event.broker,
        )
    return None


@register_check("P8", "upkept")
def _check_only_idle_producers_expire(event: MaintenanceEvent) -> Problem | None:
    """A producer expires only after producer.id.expiration.ms without a write.

    A producer with an open transaction does not expire.
    """
    log = event.before.log
    before = event.before
    for producer_id, (last_ms, is_open) in before.producers.items():
        if producer_id in log.producers.entries:
            continue
        silent_ms = event.now_timestamp_ms - last_ms
        if is_open or silent_ms < event.expiration_ms:
            return Problem(
                f"broker {event.broker} has forgotten producer {producer_id} of {log.partition} "
                f"{silent_ms} ms after its last write, with{'' if is_open else 'out'} an open "
                "transaction",
                log.partition,
                broker=event.broker,
            )
    return None


@register_check("T14", "transacted")
def _check_transactional_ids_expire_when_they_are_unused(step: TransactionEvent) -> str | None:
    """A transactional id expires after transactional.id.expiration.ms without a step."""
    image = step.model.image
    if step.after is not None or step.before is None or image is None:
        return None
    expiration_ms = image.broker_config().transactional_id_expiration_ms
    if step.idle_ms >= expiration_ms:
        return None
    return f"{step.transactional_id} has expired {step.idle_ms} ms after its last step"
