"""Reads of private members of the cluster: its public ones lack these, or take one step."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from minikafka.cluster import overview
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.partition_state import PartitionState
from minikafka.core.base.steps import Steps
from minikafka.faults import Endpoint


def overview_steps(cluster: AsyncCluster) -> Steps[overview.Overview]:
    """Return `cluster.overview()` in steps."""
    return overview.overview_steps(cluster._brokers)


def partition_states(
    cluster: AsyncCluster,
) -> Iterator[tuple[PartitionState, Mapping[int, int]]]:
    """Yield each partition with the size of each replica's log."""
    return overview.partition_states(cluster._brokers.view)


def cuts(cluster: AsyncCluster) -> Iterable[tuple[Endpoint, ...]]:
    """Return the links that are cut."""
    return cluster._brokers.hosting.cuts()


def quota_rates(cluster: AsyncCluster) -> Iterator[tuple[int, Any]]:
    """Yield each broker with each rate that its quotas measure."""
    for broker, node in sorted(cluster._brokers.nodes.items()):
        quotas = node.broker.quotas
        for rate in () if quotas is None else quotas.rates(node.broker.clock.monotonic_ms()):
            yield broker, rate
