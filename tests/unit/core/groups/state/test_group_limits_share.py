"""Configs of share groups that do not fit together."""

import pytest

from minikafka.core.config.values import BrokerConfig, ConfigError
from minikafka.core.groups.state.group_limits import ShareGroupLimits


def test_share_group_defaults_match_kafka() -> None:
    limits = ShareGroupLimits.from_config(BrokerConfig.parse(1, {}))
    assert (limits.session_timeout_ms, limits.heartbeat_interval_ms) == (45_000, 5_000)
    assert limits.max_size == 200


@pytest.mark.parametrize(
    "config",
    [
        {"group.share.session.timeout.ms": 44_999},
        {"group.share.heartbeat.interval.ms": 15_001},
        {"group.share.record.lock.duration.ms": 14_999},
        {"group.share.max.session.timeout.ms": 44_999},
        {"group.share.min.session.timeout.ms": 1_000, "group.share.session.timeout.ms": 5_000},
        {"group.share.assignors": "range"},
    ],
)
def test_inconsistent_share_group_configs_are_rejected(config: dict[str, str | int]) -> None:
    with pytest.raises(ConfigError):
        ShareGroupLimits.from_config(BrokerConfig.parse(1, config))
