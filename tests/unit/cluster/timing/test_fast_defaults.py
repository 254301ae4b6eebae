"""The shorter defaults of a test's cluster."""

import pytest

from minikafka.cluster.timing.fast_defaults import faster_timing_defaults, short_failover_timeouts
from minikafka.core.config.values import BrokerConfig


def test_setting_the_broker_heartbeat_interval_disables_the_shortened_session_timeout_default() -> None:
    """A user's heartbeat interval could exceed the shortened session timeout."""
    assert faster_timing_defaults({})["broker.session.timeout.ms"] == 600
    kept = faster_timing_defaults({"broker.heartbeat.interval.ms": 5_000})
    assert "broker.session.timeout.ms" not in kept
    assert "broker.heartbeat.interval.ms" not in kept
    assert kept["controller.quorum.fetch.timeout.ms"] == 750
    assert kept["group.initial.rebalance.delay.ms"] == 120


@pytest.mark.parametrize("value", [300, 1_000, 2_000, 20_000])
@pytest.mark.parametrize("name", [name for name in short_failover_timeouts({}) if "grace" not in name])
def test_changing_one_timeout_keeps_the_relations_of_the_others(name, value):
    config = BrokerConfig.parse(1, faster_timing_defaults({name: value}) | {name: value})
    session_ms = config.broker_session_timeout_ms
    assert session_ms >= 1.5 * config.broker_heartbeat_interval_ms
    needed_ms = min(9_000, 4.5 * config.controller_quorum_fetch_timeout_ms)
    assert max(session_ms, config.broker_session_grace_ms) >= needed_ms
