"""Tells which project's cluster has an address, and whether a command in this directory may change it."""

import re
from pathlib import Path
from typing import Literal
from urllib.parse import urlsplit

from minikafka.cli.discovery.project_search import find_project_file, folders_up_to_repository_root, repository_root
from minikafka.cli.discovery.project_state import (
    AddressOption,
    RecordedCluster,
    all_projects,
    foreground_clusters,
    has_asked_for_own_cluster,
    own_project,
)
from minikafka.cli.terminal.failures import CommandFailed
from minikafka.cli.terminal.output import print_to_stderr
from minikafka.system import join_shell_command
lazy from minikafka.cluster.client.cluster_connections import parse_bootstrap_servers

DEFAULT_HTTP = "http://127.0.0.1:8080"

Effect = Literal["reads", "changes", "destroys"]
"""What a command does to a cluster. It destroys if records or committed offsets may be lost."""


def known_clusters() -> list[RecordedCluster]:
    """Return the running clusters that belong to a project; those in the foreground only if a project file applies."""
    has_project_file = find_project_file() is not None
    states = (
        state for state in all_projects() if not state.is_scratch and (has_project_file or not state.is_foreground)
    )
    return [cluster for state in states if (cluster := state.cluster_if_ready())]


def address_of(cluster: RecordedCluster, option: AddressOption) -> str | None:
    """Return the value of the option that names a cluster; None if its HTTP API is off."""
    return cluster.http_url if option == "--http" else cluster.bootstrap_servers.partition(",")[0]


def has_default_http_api(cluster: RecordedCluster) -> bool:
    """Return True if the cluster's HTTP API is at the default address."""
    url = urlsplit(cluster.http_url or "")
    return url.port == urlsplit(DEFAULT_HTTP).port and url.hostname in ("127.0.0.1", "localhost")


def advise_start(option: AddressOption) -> str:
    """Return the end of a message for a project whose file has no running cluster."""
    return f"{_offer_scratch_clusters(option)}to start the cluster of this project, run: minikafka up -d"


def _offer_scratch_clusters(option: AddressOption) -> str:
    addresses = filter(None, (address_of(cluster, option) for cluster in foreground_clusters(option, 0)))
    choices = " or ".join(join_shell_command([option, address]) for address in addresses)
    return choices and f"to use a cluster that runs here with --no-project-file, add {choices}; "


def find_recorded_cluster(servers: str) -> RecordedCluster | None:
    """Return the running cluster, of any project, that has one of these brokers."""
    clusters = known_clusters()
    for cluster in clusters:
        if share_a_broker(servers, cluster.bootstrap_servers):
            return cluster
    for cluster in clusters:
        if cluster.routes and share_a_broker(servers, ",".join(cluster.routes)):
            return cluster
    return None


def find_owner_of_brokers(cluster_id: str | None, advertised: str) -> RecordedCluster | None:
    """Return the project's cluster that reports this id and these addresses, on any listener."""
    for cluster in known_clusters():
        listeners = re.findall(r"^bootstrap\.servers[^=]*=(.+)", cluster.output, re.MULTILINE)
        # The id alone is not enough, because clusters with the same --seed share it.
        if cluster.cluster_id in (None, cluster_id) and (
            not advertised or share_a_broker(advertised, ",".join(listeners))
        ):
            return cluster
    return None


def share_a_broker(first: str, second: str) -> bool:
    """Return True if two lists of addresses have one in common."""

    def normalize_addresses(text: str) -> set[tuple[str, int]]:
        return {
            ("localhost" if host in ("127.0.0.1", "::1") else host.lower(), port)
            for host, port in parse_bootstrap_servers(text)
        }

    return not normalize_addresses(first).isdisjoint(normalize_addresses(second))


def refuse_cluster_of_other_project(
    command: str, cluster: RecordedCluster, option: AddressOption, effect: Effect
) -> None:
    """Raise `CommandFailed` unless a command in the current directory may change a project's cluster."""
    file = find_project_file()
    if file is not None and Path(cluster.directory) == file.parent:
        return
    state = own_project()
    own = None if state is None else state.recorded_cluster()
    if own is not None and own.process_id == cluster.process_id:
        return
    if has_asked_for_own_cluster() or not _is_related_to(cluster.directory, effect):
        found = "the default one" if file is None else "the one at its address"
        naming = join_shell_command([option, str(address_of(cluster, option))])
        raise CommandFailed(
            command,
            f"this project has no running cluster, and {found} belongs to {cluster.directory}; "
            f"{_offer_scratch_clusters(option)}to change that cluster anyway, add: {naming}",
        )
    print_to_stderr(f"{command}: using the cluster of {cluster.directory}")


def refuse_to_destroy_in_unknown_cluster(command: str, broker: str, option: AddressOption, address: str) -> None:
    """Raise `CommandFailed` unless the cluster at the project file's `broker` was started in this project.

    Args:
        address: the value of `option` that names the cluster.
    """
    if not any(share_a_broker(broker, cluster.bootstrap_servers) for cluster in foreground_clusters(option, 0)):
        raise CommandFailed(
            command,
            "the cluster of the project file is not running, and the one at its address was started elsewhere; "
            f"{_offer_scratch_clusters(option)}"
            f"to delete data in that cluster anyway, add: {join_shell_command([option, address])}",
        )


def _is_related_to(directory: str, effect: Effect) -> bool:
    """Return True if we are above a directory or in its repository; to destroy, both must hold."""
    folders = folders_up_to_repository_root()
    if not folders or not directory:
        return False
    root = repository_root(folders[0])
    is_above = Path(directory).is_relative_to(folders[0])
    shares_repository = root is not None and root == repository_root(Path(directory))
    return (is_above and shares_repository) if effect == "destroys" else (is_above or shares_repository)
