"""Creates the cluster and the topics that a marker describes."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any
lazy import gc

import pytest

from minikafka.pytest_plugin.bootstrap_option import is_existing_cluster
from minikafka.pytest_plugin.marker import invalid_marker_error
lazy from minikafka.cluster.initial_topics import Topics
lazy from minikafka.cluster.sync import Cluster
lazy from minikafka.core.base.errors import ErrorCode, KafkaError
lazy from minikafka.pytest_plugin.closing_summary import closing_summary_of


def import_cluster_class() -> type[Cluster]:
    """Import `Cluster` without garbage collections, which would take a fifth of the time."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        return Cluster
    finally:
        if was_enabled:
            gc.enable()


def create_cluster[T](cluster_class: Callable[..., T], options: Mapping[str, Any]) -> T:
    """Return a cluster that is not started yet."""
    try:
        return cluster_class(**options)
    except (TypeError, ValueError) as error:
        raise invalid_marker_error(str(error)) from None


def leave_stored_topics_to_start(options: Mapping[str, Any], topics: Topics) -> tuple[Mapping[str, Any], Topics]:
    """Return the cluster's options and the topics to create. Only the start compares topics with a `data` folder."""
    return (options, topics) if options.get("data") is None else ({**options, "topics": topics}, {})


def create_topics(config: pytest.Config, cluster: Any, topics: Topics) -> None:
    """Create the topics of a marker; fail if an existing cluster already has some of them."""
    taken = []
    for name, arguments in topics.items():
        with report_topic_errors(name):
            try:
                cluster.create_topic(name, **arguments)
            except KafkaError as error:
                if error.code != ErrorCode.TOPIC_ALREADY_EXISTS or not is_existing_cluster(cluster):
                    raise
                taken.append(name)
    if taken:
        pytest.fail(closing_summary_of(config).describe_taken_topics(taken), pytrace=False)


@contextmanager
def report_topic_errors(topic: str) -> Iterator[None]:
    """Let a test fail without a traceback if the cluster refuses a topic of its marker."""
    try:
        yield
    except (KafkaError, TypeError, ValueError) as error:
        raise invalid_marker_error(f"cannot create the topic {topic!r}: {error}") from None
