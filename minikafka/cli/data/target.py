"""Runs a command that uses Kafka's protocol, and so works with any Kafka cluster."""

from collections.abc import Awaitable, Callable
from contextlib import closing, suppress

from msgspec import Struct

from minikafka.cli.discovery.bootstrap import connect
from minikafka.cli.discovery.cluster_lookup import DEFAULT_REGISTRY, ClusterAddresses, find_cluster_addresses
from minikafka.cli.discovery.failover_connections import FailoverCluster
from minikafka.cli.discovery.known_clusters import (
    DEFAULT_HTTP,
    Effect,
    advise_start,
    find_owner_of_brokers,
    refuse_cluster_of_other_project,
    refuse_to_destroy_in_unknown_cluster,
)
from minikafka.cli.discovery.tokens import registry_url_with_token
from minikafka.cli.terminal.failures import ClusterUnreachable, translate_errors
from minikafka.cli.terminal.running import run_until_signal
from minikafka.cluster.client.admin_client import AdminClient
from minikafka.cluster.client.cluster_connections import RemoteCluster
from minikafka.cluster.remote.surveyed_cluster import Agreement
from minikafka.core.base.addresses import format_host_port
from minikafka.core.base.errors import ConnectionLost
from minikafka.system import join_shell_command
lazy from minikafka.cli.discovery.api_client import ApiClient
lazy from minikafka.harness.registry_client import RegistryClient

_GUESS_SECONDS = 2.0
"""The time limit at an address that may belong to another program."""


class ClusterClients:
    """The clients of one command, all for the same cluster.

    Attributes:
        place: names the cluster in messages.
    """

    def __init__(self, cluster: FailoverCluster, addresses: ClusterAddresses, options: ConnectionOptions) -> None:
        self.cluster = cluster
        self.admin = AdminClient(cluster.send_admin_request, retry_s=options.timeout_s)
        self.addresses = addresses
        self.options = options
        self.place = (
            f"the cluster at {addresses.bootstrap_servers or _advertised_addresses(cluster)}"
            if addresses.recorded is None
            else f"the cluster of {addresses.recorded.directory}"
        )
        self._registry_url = addresses.registry_url
        self._registry_url_to_try = (addresses.declared and addresses.declared.registry_url) or DEFAULT_REGISTRY
        self._timeout_s = options.timeout_s

    def find_http_api(self, command: str, url: str | None) -> str | None:
        """Return `url`, or else the usual address, if the HTTP API of these brokers is there. This blocks."""
        addresses = self.addresses
        if not url and not addresses.is_named and addresses.recorded is None:
            url = (addresses.declared and addresses.declared.http_url) or DEFAULT_HTTP
        if url:
            with suppress(ClusterUnreachable), closing(ApiClient(command, url, _GUESS_SECONDS)) as api:
                if api.describe_cluster().cluster_id == self.cluster.cluster_id:
                    return url
        return None

    def schema_registry_client(self, url_option: str | None) -> RegistryClient:
        """Return a client of the registry that `--schema-registry` names, or of the cluster's."""
        url = (url_option or self._registry_url or "").strip().rstrip("/")
        if not url:
            return RegistryClient(
                registry_url_with_token(self._registry_url_to_try), self._timeout_s, self.cluster.cluster_id
            )
        return RegistryClient(registry_url_with_token(url if "://" in url else f"http://{url}"), self._timeout_s)


class ConnectionOptions(Struct, frozen=True):
    """The options with which a command names its cluster.

    Args:
        command_config: a properties file with the settings of a Java client.
        timeout_s: the time limit for each request, including its retries.
    """

    bootstrap_servers: str | None
    command_config: str | None
    timeout_s: float

    def format_command(self, *arguments: str) -> str:
        """Return a command line to recommend, which names the same cluster as this command."""
        words = ["minikafka", *arguments]
        if self.bootstrap_servers is not None:
            words += ["--bootstrap-server", self.bootstrap_servers]
        if self.command_config is not None:
            words += ["--command-config", self.command_config]
        return join_shell_command(words)

    def run_with_clients(
        self,
        command: str,
        work: Callable[[ClusterClients], Awaitable[object]],
        *,
        effect: Effect = "destroys",
        agreement: Agreement = "leaders",
        is_complete: Callable[[], bool] = lambda: False,
    ) -> int:
        """Connect, do the work and disconnect; return the exit code.

        Args:
            agreement: what the brokers must agree on, if the command reads or destroys data.
            is_complete: returns True if a signal has left no work undone, so that the exit code is 0.
        """
        with translate_errors(command):
            addresses = find_cluster_addresses(
                command, self.bootstrap_servers, self.command_config, self.timeout_s, effect
            )

        async def connect_and_run() -> int:
            with translate_errors(command):
                cluster = await _connect(command, addresses, self.timeout_s)
                try:
                    if effect != "reads" and not addresses.is_named:
                        _require_own_cluster(command, cluster, addresses, effect)
                    if addresses.recorded is not None:
                        cluster.routes = addresses.recorded.routes
                    cluster.agreement = "none" if effect == "changes" else agreement
                    await work(ClusterClients(cluster, addresses, self))
                finally:
                    await cluster.close()
            return 0

        return run_until_signal(connect_and_run(), is_complete=is_complete)


async def _connect(command: str, addresses: ClusterAddresses, timeout_s: float) -> FailoverCluster:
    try:
        return await connect(addresses.bootstrap_servers, addresses.security, timeout_s)
    except ConnectionLost as error:
        if addresses.declared is None:
            raise
        addresses.declared.require_listener(command, "--bootstrap-server")
        raise ClusterUnreachable(command, f"{error}; {advise_start('--bootstrap-server')}") from error


def _require_own_cluster(command: str, cluster: RemoteCluster, addresses: ClusterAddresses, effect: Effect) -> None:
    owner = addresses.recorded or find_owner_of_brokers(cluster.cluster_id, _advertised_addresses(cluster))
    if owner is not None:
        refuse_cluster_of_other_project(command, owner, "--bootstrap-server", effect)
    elif effect == "destroys" and addresses.declared is not None and (broker := addresses.declared.broker):
        refuse_to_destroy_in_unknown_cluster(command, broker, "--bootstrap-server", broker)


def _advertised_addresses(cluster: RemoteCluster) -> str:
    return ",".join(format_host_port(broker.host, broker.port) for broker in cluster.brokers.values())
