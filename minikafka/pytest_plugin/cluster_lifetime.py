"""Starts the cluster of a fixture, and ends it so that the clients that are left open can still end at once."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from typing import Any

from minikafka.pytest_plugin.cluster_setup import create_cluster, import_cluster_class
lazy from minikafka.cluster.cluster import AsyncCluster
lazy from minikafka.cluster.lingering import find_vacancy, linger_if_clients_remain, linger_instead
lazy from minikafka.cluster.sync import Cluster

SESSION_OWNER = "the session"


@contextmanager
def run_cluster(options: Mapping[str, Any], owner: str) -> Iterator[Cluster]:
    """Run a `Cluster` for a test or a session, whose name is `owner`."""
    with create_cluster(import_cluster_class(), options) as cluster:
        # The test may fake the file system or the modules, so these names are resolved before it runs.
        check, linger = linger_if_clients_remain, linger_instead
        yield cluster
        vacancy = check(cluster, owner)
    if vacancy is not None:
        linger(vacancy, options, owner)


@asynccontextmanager
async def run_async_cluster(options: Mapping[str, Any], owner: str) -> AsyncIterator[AsyncCluster]:
    """Run an `AsyncCluster` for a test. It cannot outlive the test's event loop."""
    check, linger = find_vacancy, linger_instead  # before the test runs, as above
    async with create_cluster(AsyncCluster, options) as cluster:
        yield cluster
        vacancy = await check(cluster)
    if vacancy is not None:
        linger(vacancy, options, owner)
