"""Configs of a broker that contradict each other."""

import pytest

from minikafka.core.config.brokers import BROKER_KEYS
from minikafka.core.config.values import TOGETHER, BrokerConfig, ConfigError


def test_cross_config_checks_refer_to_existing_configs() -> None:
    assert BROKER_KEYS.keys() >= TOGETHER


@pytest.mark.parametrize(
    ("name", "value", "reason"),
    [
        ("log.cleaner.threads", 0, "/ by zero"),
        ("log.cleaner.dedupe.buffer.size", 1, "must be at least 1MB per cleaner thread"),
        ("group.consumer.assignment.interval.ms", 15_001, "must be less than or equal to"),
        ("max.connections.per.ip", 0, "can be set to zero only if"),
        ("max.connections.per.ip.overrides", "x", "Error parsing configuration property"),
        ("cordoned.log.dirs", "/x", "Missing entries : /x"),
        ("log.roll.jitter.ms", -1, "log.roll.jitter.ms must be greater than or equal to 0"),
        ("queued.max.request.bytes", 5, "must be larger or equal to socket.request.max.bytes"),
    ],
)
def test_contradictory_broker_configs_are_rejected(name: str, value: int | str, reason: str) -> None:
    """Kafka does not start either, and refuses such a change of a running broker."""
    with pytest.raises(ConfigError, match=r".*") as raised:
        BrokerConfig.parse(1, {name: value})
    assert reason in str(raised.value)


def test_consistent_broker_configs_are_accepted() -> None:
    BrokerConfig.parse(
        1,
        {
            "max.connections.per.ip": 0,
            "max.connections.per.ip.overrides": "127.0.0.1:3",
            "log.dirs": "/a,/b",
            "cordoned.log.dirs": "/b",
            "group.consumer.assignment.interval.ms": 0,
        },
    )
