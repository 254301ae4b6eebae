"""Starts the cluster of a fixture, and ends it so that the clients that are left open can still end at once."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from typing import TYPE_CHECKING, Any

from minikafka.pytest_plugin.cluster_setup import create_cluster, import_cluster_class

if TYPE_CHECKING:
    from minikafka.cluster.cluster import AsyncCluster
    from minikafka.cluster.sync import Cluster

SESSION_OWNER = "the session"


@contextmanager
def run_cluster(options: Mapping[str, Any], owner: str) -> Iterator[Cluster]:
    """Run a `Cluster` for a test or a session, whose name is `owner`."""
    with create_cluster(import_cluster_class(), options) as cluster:
        from minikafka.cluster.lingering import linger_if_clients_remain, linger_instead

        yield cluster
        vacancy = linger_if_clients_remain(cluster, owner)
    if vacancy is not None:
        linger_instead(vacancy, options, owner)


@asynccontextmanager
async def run_async_cluster(options: Mapping[str, Any], owner: str) -> AsyncIterator[AsyncCluster]:
    """Run an `AsyncCluster` for a test. It cannot outlive the test's event loop."""
    from minikafka.cluster.cluster import AsyncCluster
    from minikafka.cluster.lingering import find_vacancy, linger_instead

    async with create_cluster(AsyncCluster, options) as cluster:
        yield cluster
        vacancy = await find_vacancy(cluster)
    if vacancy is not None:
        linger_instead(vacancy, options, owner)
