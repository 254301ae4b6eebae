"""Configs of one group."""

import pytest

from minikafka.core.config.groups import GROUP_KEYS, GROUP_SYNONYMS, check_group_config, resolve_group_config
from minikafka.core.config.values import BROKER_KEYS, BrokerConfig, ConfigError

BROKER = BrokerConfig.parse(1, {})


def test_group_configs_default_to_the_broker_configs() -> None:
    values = resolve_group_config(BROKER, {})
    assert list(values) == list(GROUP_KEYS)
    for name, synonym in GROUP_SYNONYMS.items():
        own = GROUP_KEYS[name].default
        assert own is None or BROKER_KEYS[synonym].default == own
    assert values["streams.assignor.name"] == "sticky"
    longer = BrokerConfig.parse(1, {"group.consumer.session.timeout.ms": 50_000})
    assert resolve_group_config(longer, {})["consumer.session.timeout.ms"] == 50_000


def test_group_config_overrides_the_broker_default() -> None:
    own = {"consumer.session.timeout.ms": "50000", "share.auto.offset.reset": "by_duration:PT1H"}
    values = resolve_group_config(BROKER, own)
    assert values["consumer.session.timeout.ms"] == 50_000
    assert values["consumer.heartbeat.interval.ms"] == 5_000


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("odd", "1"),
        ("consumer.session.timeout.ms", "x"),
        ("consumer.session.timeout.ms", "44999"),
        ("consumer.session.timeout.ms", "60001"),
        ("consumer.heartbeat.interval.ms", "4999"),
        ("consumer.heartbeat.interval.ms", "15001"),
        ("share.record.lock.duration.ms", "14999"),
        ("share.auto.offset.reset", "never"),
        ("share.auto.offset.reset", "by_duration:P"),
        ("share.auto.offset.reset", "by_duration:-PT1H"),
        ("share.delivery.count.limit", "11"),
        ("share.isolation.level", "odd"),
        ("streams.num.standby.replicas", "3"),
        ("streams.task.offset.interval.ms", "14999"),
        ("streams.assignor.name", "odd"),
        ("streams.rack.aware.assignment.tags", "a, a"),
        ("errors.deadletterqueue.topic.name", "__x"),
    ],
)
def test_invalid_group_config_is_rejected(name: str, value: str) -> None:
    with pytest.raises(ConfigError):
        check_group_config(BROKER, {name: value})


def test_session_timeout_must_exceed_the_heartbeat_interval() -> None:
    wide = BrokerConfig.parse(1, {"group.consumer.min.session.timeout.ms": 1})
    with pytest.raises(ConfigError):
        check_group_config(wide, {"consumer.session.timeout.ms": "5000"})


def test_group_config_is_clamped_to_the_broker_bounds() -> None:
    """The controller may have other bounds than the broker that coordinates the group."""
    values = resolve_group_config(BROKER, {"consumer.session.timeout.ms": "90000"})
    assert values["consumer.session.timeout.ms"] == 60_000
