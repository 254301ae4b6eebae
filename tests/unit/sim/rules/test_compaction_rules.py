"""Violations of the invariant on compacted logs."""

from types import SimpleNamespace
from typing import Any, cast

from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.batch_builder import rebuild_with_records
from minikafka.core.records.record_parser import decode_records
from minikafka.sim.model.compacted_records import (
    lacks_any_offset,
    newest_records_lost_in_compaction,
    newest_values_by_key,
)
from minikafka.sim.model.log_chains import BatchHashChain
from minikafka.sim.rules.invariants import REGISTERED, CompactedLog
from tests.unit.core.log.test_compaction import compacted_log, put


def wrong(log: PartitionLog, now_ms: int = 0) -> list[str]:
    """Return the names of the rules that removing the first segment breaks."""
    source = log.segments[0]
    assert log.replace_compacted_segments([source], [])
    clock = cast("Any", SimpleNamespace(wall_ms=lambda: now_ms))
    return broken(CompactedLog(1, log, [source], [], clock))


def broken(event: CompactedLog) -> list[str]:
    """Return the names of the rules that an event breaks."""
    return [name for name, rule in REGISTERED["compacted"] if rule(event) is not None]


def test_compaction_removing_the_latest_record_of_a_key_is_reported_as_violation_s4() -> None:
    log = compacted_log()
    put(log, ("a", "1"), ("b", "1"))
    put(log, ("a", "2"))
    assert wrong(log) == ["S4"]


def test_compaction_removing_superseded_records_violates_no_invariant() -> None:
    log = compacted_log()
    put(log, ("a", "1"))
    put(log, ("a", "2"))
    assert wrong(log) == []
    assert newest_values_by_key(log) == {b"a": (1, b"2")}


def test_tombstone_removed_before_its_delete_horizon_is_reported_as_violation_s4() -> None:
    log = compacted_log()
    put(log, ("a", None))
    assert wrong(log) == ["S4"]
    for now_ms, expected in ((99, ["S4"]), (100, [])):
        log = compacted_log()
        put(log, ("a", None))
        batch = log.segments[0].batches[0]
        marked = rebuild_with_records(batch, decode_records(batch), now_timestamp_ms=0, delete_horizon_ms=100)
        assert log.replace_compacted_segments([log.segments[0]], [marked])
        assert wrong(log, now_ms) == expected


def test_too_early_delete_horizon_is_reported_as_violation_s4() -> None:
    """Consumers must have `delete.retention.ms` to see the tombstone."""
    for now_ms, expected in ((86_400_000, ["S4"]), (0, [])):
        log = compacted_log()
        put(log, ("a", None))
        source = log.segments[0]
        marked = rebuild_with_records(
            source.batches[0], decode_records(source.batches[0]), now_timestamp_ms=0, delete_horizon_ms=86_400_000
        )
        assert log.replace_compacted_segments([source], [marked])
        clock = cast("Any", SimpleNamespace(wall_ms=lambda now_ms=now_ms: now_ms))
        event = CompactedLog(1, log, [source], [marked], clock)
        assert broken(event) == expected


def test_log_differing_from_the_model_after_compaction_is_reported_as_violation_s4() -> None:
    log = compacted_log()
    put(log, ("a", "1"))
    put(log, ("a", "2"))
    source, chain = log.segments[0], BatchHashChain(log)
    for batch in log.batches():
        chain.append(batch)
    assert log.replace_compacted_segments([source], [])
    clock = cast("Any", SimpleNamespace(wall_ms=lambda: 0))
    event = CompactedLog(1, log, [source], [], clock, chain)
    chain.mark_compacted(0, source.next_offset, ())
    assert broken(event) == []
    chain.mark_compacted(0, log.log_end_offset, ())
    assert broken(event) == ["S4"]


def test_lacks_any_offset_is_true_only_if_the_fetched_range_omits_a_removed_tombstone() -> None:
    log = compacted_log()
    put(log, ("a", "1"))
    put(log, ("a", None))
    put(log, ("b", "1"))
    source, batches = log.segments[1], list(log.batches())
    log.replace_compacted_segments([source], [])
    forgotten = [record.offset for _, record in newest_records_lost_in_compaction(log, [source])]
    assert forgotten == [1]
    assert lacks_any_offset(forgotten, batches[2:], 1, 3)
    assert not lacks_any_offset(forgotten, batches[1:], 1, 3)
    assert not lacks_any_offset(forgotten, batches[2:], 2, 3)
