"""Finds the brokers, the HTTP API and the schema registry of the one cluster that a command uses.

The first of these sources that names a cluster decides: the options and the file that they name, the environment,
the running cluster of this project, and the addresses of its project file, or else the default ones. An
address that this source lacks is taken from another source only if it belongs to the same cluster.

A command that changes something never uses a cluster that is known to be an unrelated project's,
and never chooses between the project file's cluster and another one of the project at the default
address, unless an option or a variable names it. Any cluster can be at the address of a project file, so
a command destroys data there only if the cluster is known to be the project's.
"""

from __future__ import annotations

import os
from contextlib import closing, suppress
from functools import cache

from msgspec import Struct

from minikafka.cli.discovery.api_client import ApiClient
from minikafka.cli.discovery.known_clusters import (
    DEFAULT_HTTP,
    Effect,
    address_of,
    advise_start,
    find_owner_of_brokers,
    find_recorded_cluster,
    has_default_http_api,
    known_clusters,
    refuse_cluster_of_other_project,
    refuse_to_destroy_in_unknown_cluster,
    share_a_broker,
)
from minikafka.cli.discovery.project_search import find_project_file
from minikafka.cli.discovery.project_state import AddressOption, RecordedCluster, current_project, foreground_clusters
from minikafka.cli.terminal.failures import ClusterUnreachable, CommandFailed, translate_errors
from minikafka.cli.terminal.output import print_to_stderr
from minikafka.cli.terminal.running import yield_elapsed_seconds_until_timeout
from minikafka.core.base.cluster_variables import BROKERS_VARIABLE, CONFIG_VARIABLE, HTTP_VARIABLE, REGISTRY_VARIABLE
from minikafka.http.routes.views import ClusterAddressesBody
from minikafka.system import join_shell_command
lazy from minikafka.cli.discovery import bootstrap
lazy from minikafka.cli.discovery.declared_addresses import DeclaredAddresses, read_declared_addresses
lazy from minikafka.cli.discovery.start_request import format_restart_command
lazy from minikafka.cli.settings.broker_settings import read_properties
lazy from minikafka.cluster.client.client_security import ClientSecurity
lazy from minikafka.core.security.extra import MissingExtra

DEFAULT_REGISTRY = "http://127.0.0.1:8081"
_PROBE_S = 10.0
_NO_ADDRESS = "this project has no running cluster, and its project file declares no fixed port on this machine"


class ClusterAddresses(Struct, frozen=True):
    """Where a command finds its cluster.

    Args:
        bootstrap_servers: None for the default address.
        security: the settings of a Java client; None without `--command-config`.
        registry_url: None if no source names a registry for this cluster.
        recorded: the cluster, if it is the running cluster of a project.
        is_named: an option or a variable has named the cluster.
        declared: the addresses of the project file, if the command tries them.
    """

    bootstrap_servers: str | None
    security: ClientSecurity | None = None
    registry_url: str | None = None
    recorded: RecordedCluster | None = None
    is_named: bool = True
    declared: DeclaredAddresses | None = None


def find_cluster_addresses(
    command: str, servers: str | None, command_config: str | None, timeout_s: float, effect: Effect
) -> ClusterAddresses:
    """Return the cluster of a command that uses Kafka's protocol.

    Args:
        servers: the addresses from the command line, as is `command_config`.

    Raises:
        ValueError: the file or an address is invalid.
        CommandFailed: the cluster that a source names does not run.
    """
    security = _load_client_security(command_config or os.environ.get(CONFIG_VARIABLE) or None)
    settings = {} if security is None else security.settings
    of_file = settings.get("bootstrap.servers")
    of_environment = os.environ.get(BROKERS_VARIABLE) or None
    if servers is None:
        # What the user has typed outranks a variable, which they may have forgotten.
        servers = (of_file or of_environment) if command_config else (of_environment or of_file)
    registry = os.environ.get(REGISTRY_VARIABLE) or None
    if servers is not None:
        if of_environment and not share_a_broker(servers, of_environment):
            registry = None
        if of_file == servers:
            registry = registry or settings.get("schema.registry.url")
        recorded = find_recorded_cluster(servers)
    elif url := os.environ.get(HTTP_VARIABLE):
        with closing(find_cluster_http_api(command, url, timeout_s)) as api:
            described = api.describe_cluster()
        servers = described.bootstrap_servers
        registry = registry or described.schema_registry_url
        recorded = find_recorded_cluster(servers)
    else:
        recorded = _wait_for_project_cluster(command, timeout_s)
        if _uses_default_address(command, "--bootstrap-server", recorded, effect, timeout_s):
            return ClusterAddresses(None, security, registry, is_named=False)
        if recorded is None and (declared := _find_declared_addresses()):
            return ClusterAddresses(
                _broker_to_try(command, declared), security, registry, is_named=False, declared=declared
            )
    if recorded is None:
        return ClusterAddresses(servers, security, registry, is_named=servers is not None)
    return ClusterAddresses(
        recorded.bootstrap_servers,
        security or _load_client_security(recorded.command_config),
        recorded.registry_url or registry,
        recorded,
        is_named=servers is not None,
    )


def find_cluster_http_api(
    command: str,
    url: str | None,
    timeout_s: float,
    *,
    start_s: float | None = None,
    effect: Effect = "reads",
    servers: str | None = None,
) -> ApiClient:
    """Return a client of the cluster's HTTP API.

    Args:
        url: the URL from the option or its variable.
        start_s: how long to wait for a project's cluster that is starting; None is `timeout_s`.
        servers: the brokers of the cluster, if an option names them.

    Raises:
        CommandFailed: the cluster does not run, or its API is off or unknown.
    """
    if url is not None:
        return ApiClient(command, url, timeout_s)
    source = "--bootstrap-server" if servers else "the environment"
    with translate_errors(command):
        security = _load_client_security(os.environ.get(CONFIG_VARIABLE) or None)
        settings = {} if security is None else security.settings
        servers = servers or os.environ.get(BROKERS_VARIABLE) or settings.get("bootstrap.servers")
        if servers:
            recorded = find_recorded_cluster(servers)
            if recorded is None:
                _check_default_http_api_serves_same_cluster(
                    command, ClusterAddresses(servers, security), source, timeout_s
                )
        else:
            start_s = timeout_s if start_s is None else start_s
            recorded = _wait_for_project_cluster(command, start_s)
            if _uses_default_address(command, "--http", recorded, effect, start_s):
                return ApiClient(command, DEFAULT_HTTP, timeout_s)
            if recorded is None and (declared := _find_declared_addresses()):
                return _find_declared_http_api(command, declared, security, timeout_s, effect)
    if effect != "reads" and not servers:
        owner = recorded or next(filter(has_default_http_api, known_clusters()), None)
        if owner is not None and owner.http_url is not None:
            refuse_cluster_of_other_project(command, owner, "--http", effect)
    if recorded is None:
        return ApiClient(command, DEFAULT_HTTP, timeout_s)
    if recorded.http_url is None:
        raise CommandFailed(command, "the cluster has no HTTP API; start it without --http-port off")
    return ApiClient(command, recorded.http_url, timeout_s)


def _uses_default_address(
    command: str, option: AddressOption, own: RecordedCluster | None, effect: Effect, start_s: float
) -> bool:
    """Return True if a foreground cluster of this project has the default address, and the file's does not run.

    Args:
        own: the cluster of the project file, if it runs and is recorded.
        start_s: how long to wait for foreground clusters that are starting.

    Raises:
        CommandFailed: both clusters run, and the command changes something.
    """
    if own is not None and not own.is_foreground:
        return False
    other = next((each for each in foreground_clusters(option, start_s) if _has_default_address(each, option)), None)
    if other is None:
        return False
    address = _declared_address_in_use(command, option) if own is None else address_of(own, option)
    if address is None:
        return True
    if not (address == other.http_url if option == "--http" else share_a_broker(address, other.bootstrap_servers)):
        choices = (
            f"add {join_shell_command([option, address])} for that of the project file, "
            f"or {join_shell_command([option, str(address_of(other, option))])} for the other"
        )
        if effect != "reads":
            raise CommandFailed(command, f"this project has two running clusters; {choices}")
        _print_once(f"{command}: this project has two running clusters, and this command reads the first; {choices}")
    return False


@cache
def _print_once(note: str) -> None:
    """Some commands look their cluster up again after they have waited for its start."""
    print_to_stderr(note)


def _has_default_address(cluster: RecordedCluster, option: AddressOption) -> bool:
    if option == "--http":
        return has_default_http_api(cluster)
    return share_a_broker(f"127.0.0.1:{bootstrap.DEFAULT_PORT}", cluster.bootstrap_servers)


def _declared_address_in_use(command: str, option: AddressOption) -> str | None:
    """Return the address of the project file if it has brokers that no project is known to own, such as a container."""
    try:
        declared = _find_declared_addresses()
    except ValueError:  # a mistake in the file must not hide a cluster that ignores the file
        return None
    if declared is None or not declared.has_listener() or find_recorded_cluster(str(declared.broker)):
        return None
    if option == "--bootstrap-server":
        return declared.broker
    url = declared.http_url or DEFAULT_HTTP
    return url if _describe_cluster_if_same(command, url, ClusterAddresses(declared.broker), _PROBE_S) else None


def _check_default_http_api_serves_same_cluster(
    command: str, named: ClusterAddresses, source: str, timeout_s: float
) -> None:
    """Raise `ClusterUnreachable` unless the API at the default address has the named brokers."""
    if _describe_cluster_if_same(command, DEFAULT_HTTP, named, timeout_s) is None:
        raise ClusterUnreachable(
            command,
            f"{source} names the brokers {named.bootstrap_servers}, whose HTTP API is not at {DEFAULT_HTTP}; "
            f"name it with --http or {HTTP_VARIABLE}",
        )


def _describe_cluster_if_same(
    command: str, url: str, brokers: ClusterAddresses, timeout_s: float
) -> ClusterAddressesBody | None:
    """Return what the API at a URL reports; None unless it answers and has these brokers."""
    servers = str(brokers.bootstrap_servers)
    with suppress(ClusterUnreachable, ConnectionError), closing(ApiClient(command, url, timeout_s)) as api:
        described = api.describe_cluster()
        if share_a_broker(servers, described.bootstrap_servers):
            return described
        # The address may be that of another listener of the same brokers.
        if bootstrap.cluster_id_at(servers, brokers.security, timeout_s) == described.cluster_id:
            return described
    return None


def _find_declared_addresses() -> DeclaredAddresses | None:
    file = find_project_file()
    if file is None:
        return None
    return read_declared_addresses(file)


def _broker_to_try(command: str, declared: DeclaredAddresses) -> str | None:
    """Return the declared broker; None if it is the default one, for which `connect` has fallbacks."""
    if declared.broker is None:
        raise ClusterUnreachable(command, f"{_NO_ADDRESS}; {advise_start('--bootstrap-server')}")
    return None if declared.broker == f"127.0.0.1:{bootstrap.DEFAULT_PORT}" else declared.broker


def _find_declared_http_api(
    command: str, declared: DeclaredAddresses, security: ClientSecurity | None, timeout_s: float, effect: Effect
) -> ApiClient:
    """Return the API of the declared brokers. Many clusters take turns on the same HTTP port."""
    if declared.broker is None:
        raise ClusterUnreachable(command, f"{_NO_ADDRESS}; {advise_start('--http')}")
    url = declared.http_url or DEFAULT_HTTP
    described = _describe_cluster_if_same(command, url, ClusterAddresses(declared.broker, security), timeout_s)
    if described is None:
        declared.require_listener(command, "--http")
        problem = f"{url} is not the HTTP API of brokers at {declared.broker}"
        raise ClusterUnreachable(command, f"{problem}; {advise_start('--http')}")
    if effect != "reads":
        if owner := find_owner_of_brokers(described.cluster_id, described.bootstrap_servers):
            refuse_cluster_of_other_project(command, owner, "--http", effect)
        elif effect == "destroys":
            refuse_to_destroy_in_unknown_cluster(command, declared.broker, "--http", url)
    return ApiClient(command, url, timeout_s)


def _wait_for_project_cluster(command: str, timeout_s: float) -> RecordedCluster | None:
    state = current_project()
    if state is None:
        return None
    for _ in yield_elapsed_seconds_until_timeout(timeout_s):
        if (cluster := state.cluster_if_ready()) is not None:
            return cluster
        if not state.is_cluster_starting_or_running():
            if state.is_foreground:
                return None
            killed = state.recorded_cluster()
            fix = (
                "to see why, run: minikafka logs"
                if killed is None
                else f"to start it again, run: {format_restart_command(killed)}"
            )
            # The default addresses may belong to the cluster of another project.
            raise ClusterUnreachable(command, f"the detached cluster of this project is no longer running; {fix}")
    output = "the output of minikafka up" if state.is_foreground else state.log
    raise ClusterUnreachable(command, f"the cluster is still starting; see {output}")


def _load_client_security(path: str | None) -> ClientSecurity | None:
    if path is None:
        return None
    try:
        return ClientSecurity(read_properties(path, "--command-config"))
    except MissingExtra as error:
        raise ValueError(str(error)) from error
