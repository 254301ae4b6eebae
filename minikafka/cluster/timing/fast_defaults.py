"""Shorter defaults for the brokers of a test.

With Kafka's own defaults, nearly every test of a consumer or of a failure would wait for seconds.
"""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType

from minikafka.core.base.arguments import require_one_of
from minikafka.core.base.config import BROKER_KEYS, format_config_value
from minikafka.core.base.config_keys import ConfigInput

# DIVERGENCE(groups-sooner): Kafka's values, in this order, are 3 s, 5 s, 5 s, 1 s;
# 3 s, 1 s, 5 s, 5 s; 1 s, 5 s, 5 s; 50 partitions.
# kafka-python joins before it has the metadata of its topics. It requests that metadata 100 ms
# after its first metadata request (retry_backoff_ms), and would get an empty first assignment
# after a shorter delay.
_GROUPS_SOONER: Mapping[str, ConfigInput] = MappingProxyType(
    {
        "group.initial.rebalance.delay.ms": 120,
        "group.consumer.min.heartbeat.interval.ms": 100,
        "group.consumer.heartbeat.interval.ms": 100,
        "group.consumer.assignment.interval.ms": 50,
        "group.streams.initial.rebalance.delay.ms": 30,
        "group.streams.assignment.interval.ms": 0,
        "group.streams.min.heartbeat.interval.ms": 100,
        "group.streams.heartbeat.interval.ms": 100,
        "group.share.assignment.interval.ms": 0,
        "group.share.min.heartbeat.interval.ms": 100,
        "group.share.heartbeat.interval.ms": 100,
        "offsets.topic.num.partitions": 5,
        "transaction.state.log.num.partitions": 5,
        "share.coordinator.state.topic.num.partitions": 5,
    }
)

# DIVERGENCE(failover-sooner): Kafka's values are 9 s and 2 s; 1 s, 1 s, 2 s and 2 s.
# The quorum's timeouts leave room for a round trip over a link with a latency of 200 ms.
_FAILOVER_SOONER: tuple[Mapping[str, ConfigInput], ...] = (
    {"broker.session.timeout.ms": 600, "broker.heartbeat.interval.ms": 200},
    {
        "controller.quorum.election.timeout.ms": 450,
        "controller.quorum.election.backoff.max.ms": 100,
        "controller.quorum.fetch.timeout.ms": 750,
        "controller.quorum.request.timeout.ms": 750,
    },
)
"""Groups of related configs. If the user sets one, the others keep Kafka's defaults."""


def faster_timing_defaults(
    user_config: Mapping[str, ConfigInput],
    defaults: str | None = None,
    *,
    failover: bool = True,
) -> dict[str, ConfigInput]:
    """Return the configs that replace Kafka's defaults.

    Args:
        user_config: the configs of the user, which have precedence.
        defaults: "kafka" replaces none.
        failover: True for a cluster whose clock stops while its brokers cannot run.

    Raises:
        ValueError: `defaults` is unknown, or a bound is no number.
    """
    if require_one_of("defaults", defaults or "minikafka", ("minikafka", "kafka")) == "kafka":
        return {}
    configs = {
        name: value
        for name, value in _GROUPS_SOONER.items()
        if _meets_configured_minimum(name, value, user_config)
    }
    for group in _FAILOVER_SOONER if failover else ():
        if not any(name in user_config for name in group):
            configs.update(group)
    return configs


def _meets_configured_minimum(
    name: str, value: ConfigInput, user_config: Mapping[str, ConfigInput]
) -> bool:
    """Return False if the user's lower bound rules out the value, so that Kafka's default holds."""
    *kind, rest = name.split(".", 2)
    bound = ".".join([*kind, "min", rest])
    if bound not in user_config or bound not in BROKER_KEYS:
        return True
    lowest = BROKER_KEYS[bound].parse(format_config_value(user_config[bound]))
    return isinstance(lowest, int) and lowest <= int(value)
