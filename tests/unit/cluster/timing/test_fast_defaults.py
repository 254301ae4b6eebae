"""The shorter defaults of a test's cluster."""

from __future__ import annotations

from minikafka.cluster.timing.fast_defaults import faster_timing_defaults


def test_setting_the_broker_heartbeat_interval_disables_the_shortened_session_timeout_default() -> (
    None
):
    """A user's heartbeat interval could exceed the shortened session timeout."""
    assert faster_timing_defaults({})["broker.session.timeout.ms"] == 600
    kept = faster_timing_defaults({"broker.heartbeat.interval.ms": 5_000})
    assert "broker.session.timeout.ms" not in kept
    assert "broker.heartbeat.interval.ms" not in kept
    assert kept["controller.quorum.fetch.timeout.ms"] == 750
    assert kept["group.initial.rebalance.delay.ms"] == 120
