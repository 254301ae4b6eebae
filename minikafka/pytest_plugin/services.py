"""Kills the services that a test has left open, and shows their output in the report of a failure."""

from collections.abc import Iterator
from contextlib import contextmanager

from minikafka.cluster.open_services import (
    OpenService,
    close_services,
    open_services,
    recent_services,
    services_of,
)
from minikafka.cluster.polling import lines_or_error
lazy from minikafka.cluster.cluster import AsyncCluster
lazy from minikafka.cluster.internals import brokers_of
lazy from minikafka.cluster.sync import Cluster, async_cluster_and_thread_of


@contextmanager
def close_services_of_test() -> Iterator[list[OpenService]]:
    """Kill the services that are opened meanwhile and stay open, except those that are added to the list."""
    kept = open_services()
    try:
        yield kept
    finally:
        close_services(service for service in open_services() if service not in kept)


@contextmanager
def close_services_of_cluster(cluster: object) -> Iterator[None]:
    """Kill the services that are left before a cluster is cleaned up, or lingers for its clients."""
    try:
        yield
    finally:
        inner = async_cluster_and_thread_of(cluster)[0] if isinstance(cluster, Cluster) else cluster
        close_services(services_of(brokers_of(inner) if isinstance(inner, AsyncCluster) else inner))


def describe_services(error: str) -> Iterator[tuple[str, str]]:
    """Yield a heading and a text for each service of a failed test, unless the error shows the same lines."""
    shown = {line.removeprefix("E ").strip() for line in error.splitlines()}
    for service in recent_services():
        if causes := [cause for cause in lines_or_error("causes", service.find_causes) if cause not in shown]:
            yield f"State of the service {service.name}", "\n".join(causes)
        lines = service.last_lines()
        if not lines or not shown.issuperset(line.strip() for line in lines):
            yield f"Output of the service {service.name}", "\n".join(lines) or "(none)"
