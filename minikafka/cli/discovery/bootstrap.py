"""The first connection of a command to a cluster, of which some brokers may be down."""

import asyncio
import os
from contextlib import suppress

from minikafka.cli.discovery.failover_connections import FailoverCluster
from minikafka.cluster.client.cluster_connections import RemoteCluster
from minikafka.core.base.errors import ConnectionLost
lazy from minikafka.cli.discovery.container_address import find_container_address
lazy from minikafka.cluster.client.client_security import ClientSecurity

DEFAULT_PORT = 9092
_DEFAULT_BROKERS = 3
_FIRST_TRY_S = 2.0
"""A broker that is paused or has lost power never answers, so others are tried after this time."""


async def connect(servers: str | None, security: ClientSecurity | None, timeout_s: float) -> FailoverCluster:
    """Connect to the brokers, or with None to those of `minikafka up`; see `RemoteCluster.connect`."""
    if servers is not None:
        return await FailoverCluster.connect(servers, timeout_s, security)
    candidates = [f"127.0.0.1:{DEFAULT_PORT + index}" for index in range(_DEFAULT_BROKERS)]
    for index, address in enumerate(candidates):
        with suppress(ConnectionLost, TimeoutError):
            async with asyncio.timeout(_FIRST_TRY_S):
                cluster = await FailoverCluster.connect(address, timeout_s, security)
            if index == 0 or _has_default_ports(cluster):
                return cluster
            await cluster.close()
    if any(name.startswith("KAFKA_") for name in os.environ):
        servers = find_container_address()
    return await FailoverCluster.connect(servers or candidates[0], timeout_s, security)


def _has_default_ports(cluster: RemoteCluster) -> bool:
    """Return True if broker 1 of this cluster would have the default port."""
    return all(broker.port == DEFAULT_PORT + broker.broker_id - 1 for broker in cluster.brokers.values())


def cluster_id_at(servers: str, security: ClientSecurity | None, timeout_s: float) -> str | None:
    """Return the cluster id that the brokers report."""

    async def fetch_cluster_id() -> str | None:
        cluster = await connect(servers, security, timeout_s)
        await cluster.close()
        return cluster.cluster_id

    return asyncio.run(fetch_cluster_id())
