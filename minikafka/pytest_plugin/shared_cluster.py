"""The cluster that the tests of a session share, and the isolation of each test in it."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import Any
lazy import ast
lazy import json

import pytest

from minikafka.pytest_plugin.bootstrap_option import (
    cleanup_context_for_existing_cluster,
    existing_cluster_from_bootstrap_option,
    is_existing_cluster,
)
from minikafka.pytest_plugin.cluster_lifetime import SESSION_OWNER, run_cluster
from minikafka.pytest_plugin.cluster_setup import create_topics
from minikafka.pytest_plugin.failure_report import report_cluster_state_on_failure
from minikafka.pytest_plugin.marker import (
    check_option_names,
    invalid_marker_error,
    parse_topics,
    read_marker_options_and_topics,
)
from minikafka.pytest_plugin.options import has_kafka_env_setting, parse_name_value_setting
from minikafka.pytest_plugin.seeds import stable_test_id, with_run_options
from minikafka.pytest_plugin.wider_fixtures import wider_scoped_fixtures
lazy from minikafka.cluster.sync import Cluster


@contextmanager
def session_cluster(config: pytest.Config, session_options: Mapping[str, Any]) -> Iterator[Cluster]:
    """Run the shared cluster. `session_options` override the setting `kafka_options`."""
    options = {**_cluster_options_from_ini(config), **session_options}
    topics = parse_topics(options.pop("topics", None))
    check_option_names(options)
    # `--kafka-bootstrap` replaces the cluster that the other options describe.
    needed = {name: options.get(name) for name in ("brokers", "config", "racks", "import_from")}
    unstarted = existing_cluster_from_bootstrap_option(config, needed) or run_cluster(
        with_run_options(config, options, "kafka_session"), SESSION_OWNER
    )
    if options.get("data") is not None and not is_existing_cluster(unstarted):
        raise invalid_marker_error(
            "the cluster of the session is reset after each test, so it cannot have `data`: "
            "use import_from, or the fixture kafka"
        )
    with (
        unstarted as cluster,
        cleanup_context_for_existing_cluster(cluster),
        pytest.MonkeyPatch.context() as patch,
    ):
        create_topics(config, cluster, topics)
        patch.setattr(config, "_minikafka_cluster", cluster, raising=False)
        patch.setattr(config, "_minikafka_has_own_seed", options.get("seed") is not None, raising=False)
        patch.setattr(config, "_minikafka_pid", os.getpid(), raising=False)
        wider = wider_scoped_fixtures(config)
        wider.resets_for(cluster)
        try:
            yield cluster
        finally:
            wider.forget_cluster()


def _cluster_options_from_ini(config: pytest.Config) -> dict[str, Any]:
    """Return the setting `kafka_options`. A value is a literal of Python or JSON, or a word."""
    options: dict[str, Any] = {}
    for name, text in parse_name_value_setting(config, "kafka_options", "brokers=1").items():
        options[name] = text
        for parse in (ast.literal_eval, json.loads):
            with suppress(SyntaxError, ValueError):
                options[name] = parse(text)
    return options


@contextmanager
def isolate_test_in_shared_cluster(request: pytest.FixtureRequest, cluster: Cluster) -> Iterator[None]:
    """Create the topics of a test's marker, and undo the changes of the test."""
    names = request.fixturenames
    is_exporting = has_kafka_env_setting(request.config)
    ours = {"kafka_session", "kafka"} if is_exporting else {"kafka_session"}
    options, topics = read_marker_options_and_topics(request.node)
    if "kafka_session" not in names and (options or ({"kafka", "async_kafka"} - ours) & {*names}):
        topics = {}  # the marker is for another cluster
    elif options and "kafka" not in names:
        raise invalid_marker_error(
            f"{', '.join(options)} cannot be set for a test with kafka_session: override the "
            "fixture kafka_session_options, or use the setting kafka_options"
        )

    wider = wider_scoped_fixtures(request.config)
    resets = wider.resets_for(cluster)

    def was_used() -> object:
        # Most tests of a project have nothing to do with Kafka.
        if ours.intersection(request.fixturenames):
            return True
        return is_exporting if is_existing_cluster(cluster) else resets.cluster_was_used()

    with resets.clean_up_after_test(was_used), report_cluster_state_on_failure(request.node, cluster, was_used):
        # An explicit seed keeps the sequence of placements that it has always given.
        if not is_existing_cluster(cluster) and not getattr(request.config, "_minikafka_has_own_seed", True):
            resets.restart_placement(stable_test_id(request.node))
        create_topics(request.config, cluster, wider.without_topics_kept_for_fixtures(cluster, topics))
        with wider.track_running_test(resets, topics):
            yield
