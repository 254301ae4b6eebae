"""Finds the token of an HTTP API or a schema registry, so that the user need not pass it on."""

import os
from urllib.parse import quote, urlsplit

from minikafka.cli.discovery.project_state import RecordedCluster, running_clusters
from minikafka.core.base.cluster_variables import REGISTRY_VARIABLE, TOKEN_VARIABLE
lazy from minikafka.broker.net.listening import is_this_machine


def _address(url: str | None) -> tuple[str, int] | None:
    try:
        parts = urlsplit(url or "")
        host, port = parts.hostname, parts.port or 80
    except ValueError:
        return None
    return None if host is None else ("localhost" if host in ("127.0.0.1", "::1") else host, port)


def _cluster_at(url: str) -> RecordedCluster | None:
    """Return the running cluster of this user whose HTTP API or registry has this address."""
    address = _address(url)
    for cluster in running_clusters() if address else ():
        if address in (_address(cluster.http_url), _address(cluster.registry_url)):
            return cluster
    return None


def find_http_token(url: str) -> str:
    """Return the recorded token of the API at a URL, or else the one in the environment; empty if there is none."""
    cluster = _cluster_at(url)
    return ((cluster and cluster.token) or os.environ.get(TOKEN_VARIABLE, "")).strip()


def find_console_url(url: str) -> str:
    """Return the URL that opens the console of an API. It may contain the token, so show it only on a terminal."""
    cluster = _cluster_at(url)
    return (cluster and cluster.console_url) or f"{url}/"


def registry_url_with_token(url: str) -> str:
    """Add the token as a password, if the registry belongs to a recorded cluster or to that of `minikafka run`."""
    address = _address(url)
    if address is None or "@" in url:
        return url
    token = cluster.token if (cluster := _cluster_at(url)) else None
    if cluster is None and TOKEN_VARIABLE in os.environ and address == _address(os.environ.get(REGISTRY_VARIABLE)):
        # The variable can also name another vendor's registry, which must not learn the token.
        token = os.environ[TOKEN_VARIABLE] if is_this_machine(address[0]) else None
    return url.replace("//", f"//token:{quote(token.strip(), safe='')}@", 1) if token else url
