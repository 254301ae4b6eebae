"""`--kafka-bootstrap`: an existing cluster takes the place of the one that a fixture would start."""

from collections.abc import Mapping
from contextlib import AbstractContextManager, nullcontext
from typing import Any, NoReturn

import pytest

from minikafka.pytest_plugin.options import option_value
lazy from minikafka.cluster.remote.existing_cluster import ExistingCluster
lazy from minikafka.pytest_plugin.closing_summary import closing_summary_of

_COMPARED = ("brokers", "config", "security", "defaults", "transport")
"""The options that an existing cluster may fulfil."""


def existing_cluster_from_bootstrap_option(config: pytest.Config, options: Mapping[str, Any]) -> Any:
    """Return the cluster of `--kafka-bootstrap`, or None; skip a test that it cannot run."""
    servers = option_value(config, "--kafka-bootstrap")
    settings = option_value(config, "--kafka-command-config")
    if servers is None:
        return None

    def skip_test(name: str) -> NoReturn:
        pytest.skip(f"`{name}` needs a cluster of minikafka, and this is {servers}")

    with ExistingCluster(servers, skip_test, settings) as cluster:
        difference = cluster.describe_option_mismatch(options)
    others = [name for name, value in options.items() if value and name not in (*_COMPARED, "races")]  # Kafka has them
    if difference or others:
        need = difference or f"the option `{others[0]}`, which only a cluster of minikafka has"
        pytest.skip(f"the test needs {need}")
    return ExistingCluster(servers, skip_test, settings, closing_summary_of(config).cleanup_log)


def is_existing_cluster(cluster: object) -> bool:
    """Return True if this is the cluster of `--kafka-bootstrap`."""
    return hasattr(type(cluster), "clean_up_after_test")


def cleanup_context_for_existing_cluster(cluster: Any) -> AbstractContextManager[object]:
    """Delete the new topics and groups afterwards, if the cluster is an existing one."""
    return cluster.clean_up_after_test() if is_existing_cluster(cluster) else nullcontext()
