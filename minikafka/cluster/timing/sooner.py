"""Shorter defaults for the brokers of a test.

With Kafka's own defaults, nearly every test of a consumer or of a failure would wait for seconds.
"""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType

from minikafka.core.base.config_keys import ConfigInput

__all__ = ["GROUPS_SOONER", "sooner"]

# DIVERGENCE(groups-sooner): Kafka's values, in this order, are 3 s, 5 s, 5 s, 1 s;
# 3 s, 1 s, 5 s, 5 s; 1 s; 50 partitions.
# kafka-python joins before it has the metadata of its topics. It requests that metadata 100 ms
# after its first metadata request (retry_backoff_ms), and would get an empty first assignment
# after a shorter delay.
GROUPS_SOONER: Mapping[str, ConfigInput] = MappingProxyType(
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
        "offsets.topic.num.partitions": 5,
        "transaction.state.log.num.partitions": 5,
        "share.coordinator.state.topic.num.partitions": 5,
    }
)

# DIVERGENCE(failover-sooner): Kafka's values are 9 s and 2 s; 1 s, 1 s, 2 s and 2 s.
_FAILOVER_SOONER: tuple[Mapping[str, ConfigInput], ...] = (
    {"broker.session.timeout.ms": 600, "broker.heartbeat.interval.ms": 200},
    {
        "controller.quorum.election.timeout.ms": 200,
        "controller.quorum.election.backoff.max.ms": 100,
        "controller.quorum.fetch.timeout.ms": 500,
        "controller.quorum.request.timeout.ms": 400,
    },
)
"""Groups of related configs. If the user sets one, the others keep Kafka's defaults."""


def sooner(given: Mapping[str, ConfigInput]) -> dict[str, ConfigInput]:
    """Return the defaults for a cluster whose clock stops while its brokers cannot run.

    Args:
        given: the configs of the user, which have precedence.
    """
    defaults = dict(GROUPS_SOONER)
    for group in _FAILOVER_SOONER:
        if not any(name in given for name in group):
            defaults.update(group)
    return defaults
