"""The clusters of the fixtures `kafka` and `async_kafka`."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager

import pytest

from minikafka.pytest_plugin.bootstrap_option import (
    cleanup_context_for_existing_cluster,
    existing_cluster_from_bootstrap_option,
)
from minikafka.pytest_plugin.cluster_lifetime import run_async_cluster, run_cluster
from minikafka.pytest_plugin.cluster_setup import (
    create_topics,
    leave_stored_topics_to_start,
    report_topic_errors,
)
from minikafka.pytest_plugin.environment import get_or_start_cluster_for_kafka_env
from minikafka.pytest_plugin.failure_report import report_cluster_state_on_failure
from minikafka.pytest_plugin.marker import read_marker_options_and_topics
from minikafka.pytest_plugin.options import has_kafka_env_setting
from minikafka.pytest_plugin.seeds import stable_test_id, with_run_options
from minikafka.pytest_plugin.services import close_services_of_cluster
lazy from minikafka.cluster.cluster import AsyncCluster
lazy from minikafka.cluster.remote.async_existing_cluster import AsyncExistingCluster
lazy from minikafka.cluster.sync import Cluster


@contextmanager
def cluster_for_test(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """Provide the cluster of the fixture `kafka`, with the topics of the test's marker."""
    options, topics = leave_stored_topics_to_start(*read_marker_options_and_topics(request.node))
    if has_kafka_env_setting(request.config) and not options:
        yield get_or_start_cluster_for_kafka_env(request.config)  # `_kafka_session_state` restores it
        return
    unstarted = existing_cluster_from_bootstrap_option(request.config, options) or run_cluster(
        with_run_options(request.config, options, stable_test_id(request.node)), request.node.nodeid
    )
    with (
        unstarted as cluster,
        report_cluster_state_on_failure(request.node, cluster),
        cleanup_context_for_existing_cluster(cluster),
        close_services_of_cluster(cluster),
    ):
        create_topics(request.config, cluster, topics)
        yield cluster


@asynccontextmanager
async def async_cluster_for_test(request: pytest.FixtureRequest) -> AsyncIterator[AsyncCluster]:
    """Provide the cluster of the fixture `async_kafka`, in the running event loop."""
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        pytest.skip("async_kafka needs asyncio, and this test runs on another event loop")
    options, topics = leave_stored_topics_to_start(*read_marker_options_and_topics(request.node))
    existing = existing_cluster_from_bootstrap_option(request.config, options)
    if existing is not None:
        with (
            existing,
            report_cluster_state_on_failure(request.node, existing),
            cleanup_context_for_existing_cluster(existing),
            close_services_of_cluster(existing),
        ):
            create_topics(request.config, existing, topics)
            yield AsyncExistingCluster(existing)  # type: ignore[misc]  # its methods are the same
        return
    seeded = with_run_options(request.config, options, stable_test_id(request.node))
    async with run_async_cluster(seeded, request.node.nodeid) as cluster:
        with report_cluster_state_on_failure(request.node, cluster), close_services_of_cluster(cluster):
            for name, arguments in topics.items():
                with report_topic_errors(name):
                    await cluster.create_topic(name, **arguments)
            yield cluster
