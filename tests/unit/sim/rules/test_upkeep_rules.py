"""Violations of the invariants on retention and expiry."""

from types import SimpleNamespace
from typing import Any, cast

from minikafka.core.base.ids import TopicPartition
from minikafka.core.transactions.metadata import TransactionMetadata
from minikafka.sim.model.log_chains import LogView, SegmentView
from minikafka.sim.model.partition_model import ClusterModel
from minikafka.sim.rules import upkeep_rules  # noqa: F401 - registers the rules
from minikafka.sim.rules.invariants import REGISTERED, MaintenanceEvent, TransactionEvent


def wrong(*, now_ms: int = 0, log_start: int = 0, size: int = 0, forgotten: bool = False, **config: int) -> list[str]:
    """Return the rules that are broken by a log of 10 bytes that has lost its first segment.

    Args:
        now_ms: the segment's record was written at 0.
        size: what the log has now.
        forgotten: its producer is forgotten, too.
    """
    log: Any = SimpleNamespace(
        partition=TopicPartition("t", 0),
        log_start_offset=log_start,
        size_bytes=size,
        config=SimpleNamespace(
            **{
                "has_delete_policy": True,
                "has_compact_policy": False,
                "retention_ms": -1,
                "retention_bytes": -1,
                **config,
            }
        ),
        producers=SimpleNamespace(entries={} if forgotten else {7: None}),
    )
    before = LogView(log, 1, (SegmentView(0, 1, 10, 0),), {7: (0, bool(config.get("is_open")))})
    event = MaintenanceEvent(1, before, now_ms, expiration_ms=100)
    return [name for name, rule in REGISTERED["upkept"] if rule(event) is not None]


def test_segment_deleted_before_its_retention_limit_is_reported_as_violation_s5() -> None:
    assert wrong(log_start=0, retention_ms=50, now_ms=10) == []
    assert wrong(log_start=1, retention_ms=50, now_ms=10) == ["S5"]
    assert wrong(log_start=1, retention_ms=50, now_ms=51) == []
    assert wrong(log_start=1, retention_bytes=20, size=19) == ["S5"]
    assert wrong(log_start=1, retention_bytes=20, size=20) == []


def test_producer_state_expired_too_early_is_reported_as_violation_p8() -> None:
    """It may write again soon, or has a transaction to end."""
    assert wrong(forgotten=True, now_ms=99) == ["P8"]
    assert wrong(forgotten=True, now_ms=100) == []
    assert wrong(forgotten=True, now_ms=100, is_open=1) == ["P8"]


def test_transactional_id_expired_too_early_is_reported_as_violation_t14() -> None:
    model = ClusterModel()
    config = SimpleNamespace(transactional_id_expiration_ms=100)
    model.image = cast("Any", SimpleNamespace(broker_config=lambda: config))
    known = TransactionMetadata(1, 60_000)
    found = [
        [
            name
            for name, rule in REGISTERED["transacted"]
            if rule(TransactionEvent("shop", known, None, True, model, idle_ms)) is not None
        ]
        for idle_ms in (99, 100)
    ]
    assert found == [["T14"], []]
