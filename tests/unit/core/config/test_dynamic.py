"""Changes of a running broker that its current configs forbid."""

import pytest

from minikafka.core.config.dynamic import check_reconfiguration
from minikafka.core.config.values import BrokerConfig, ConfigError

BROKER = BrokerConfig.parse(1, {})


@pytest.mark.parametrize(
    ("name", "value", "reason"),
    [
        ("num.io.threads", 3, "should be at least half the current value 8"),
        ("num.io.threads", 17, "should not be greater than double the current value 8"),
        ("num.network.threads", 7, "should not be greater than double the current value 3"),
        ("num.replica.fetchers", 3, "should not be greater than double the current value 1"),
        ("background.threads", 4, "should be at least half the current value 10"),
        ("log.cleaner.threads", 3, "cannot be increased to more than double"),
        ("log.local.retention.ms", 604_800_001, "must not be more than log.retention.ms"),
        ("log.local.retention.ms", -1, "must not be -1 as log.retention.ms"),
        ("log.remote.copy.lag.ms", 604_800_001, "must not exceed log.local.retention.ms"),
        ("max.connections", 0, "Invalid max.connections 0"),
    ],
)
def test_dynamic_config_change_outside_its_bounds_is_rejected(name: str, value: int | str, reason: str) -> None:
    with pytest.raises(ConfigError, match=r".*") as raised:
        check_reconfiguration(BROKER, BROKER.with_overrides({name: value}))
    assert reason.lower() in str(raised.value).lower()


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("num.io.threads", 4),
        ("num.network.threads", 1),
        ("log.cleaner.threads", 2),
        ("log.local.retention.ms", 5),
        ("log.local.retention.bytes", 5),
        ("max.connections.per.ip.overrides", "127.0.0.1:3"),
    ],
)
def test_dynamic_config_change_within_its_bounds_is_accepted(name: str, value: int | str) -> None:
    """Half and double are still allowed."""
    check_reconfiguration(BROKER, BROKER.with_overrides({name: value}))
