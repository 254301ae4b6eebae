"""The setting `kafka_env`: starts the shared cluster, and exports its address in environment variables."""

from contextlib import ExitStack

import pytest

from minikafka.pytest_plugin.marker import problem_of
from minikafka.pytest_plugin.options import parse_name_value_setting
from minikafka.pytest_plugin.shared_cluster import session_cluster
lazy from minikafka.cluster.runtime.system_threads import hide_new_threads_from_gevent
lazy from minikafka.cluster.sync import Cluster
lazy from minikafka.core.base import placeholders

_OPTIONAL_VALUES = {"registry": "schema_registry_url", "ca_file": "ca_file"}
"""The placeholders that not every cluster can fill in, and the attributes with their values."""
_PLACEHOLDERS = ("address", "addresses", "host", "port", *_OPTIONAL_VALUES)


def get_or_start_cluster_for_kafka_env(config: pytest.Config) -> Cluster:
    """Return the cluster of the setting `kafka_env`; the first call starts it."""
    cluster: Cluster | None = getattr(config, "_minikafka_cluster", None)
    if cluster is not None:
        return cluster
    variables = parse_name_value_setting(config, "kafka_env", "KAFKA_BOOTSTRAP_SERVERS={address}")
    with ExitStack() as stack, hide_new_threads_from_gevent():
        try:
            cluster = stack.enter_context(session_cluster(config, {}))
        except (pytest.fail.Exception, pytest.skip.Exception, OSError, ValueError) as error:
            raise pytest.UsageError(f"no cluster for kafka_env and kafka_options: {problem_of(error)}") from None
        patch = stack.enter_context(pytest.MonkeyPatch.context())
        for name, text in variables.items():
            patch.setenv(name, _fill_placeholders(text, cluster))
        config.add_cleanup(stack.pop_all().close)
    return cluster


def _fill_placeholders(text: str, cluster: Cluster) -> str:
    """Return the value of a variable with the addresses of a cluster for its placeholders."""
    try:
        placeholders.reject_unknown_placeholders(text, "kafka_env", has_own_braces=True, known=_PLACEHOLDERS)
    except ValueError as error:
        raise pytest.UsageError(str(error)) from None
    values = placeholders.address_placeholder_values(cluster.bootstrap_server) | {
        "addresses": cluster.bootstrap_servers
    }
    for name, attribute in _OPTIONAL_VALUES.items():
        if placeholders.is_placeholder_used(name, [text]):
            try:
                values[name] = getattr(cluster, attribute)
            except (RuntimeError, ValueError, pytest.skip.Exception) as error:
                raise pytest.UsageError(f"kafka_env cannot fill in {{{name}}}: {error}") from None
    return placeholders.expand_placeholders(text, values, has_own_braces=True)
