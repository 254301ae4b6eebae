"""Names the addresses of a cluster that other machines can reach, before it listens on them."""

import os
from collections.abc import Iterator, Mapping, Sequence

from minikafka.broker.net.listening import is_beyond_loopback, is_this_machine
from minikafka.cli.settings.broker_settings import show_warnings
from minikafka.cli.settings.up_options import UpOptions
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of, schema_registry_of, security_of
from minikafka.core.base.addresses import EVERY_INTERFACE, ClientListener
from minikafka.core.base.cluster_variables import TOKEN_VARIABLE

_PROTECTED = "a password protects it"
_UNPROTECTED = "no password protects it"


def warn_about_open_addresses(cluster: AsyncCluster, options: UpOptions) -> None:
    """Print a line for each server of a cluster, not yet started, that listens beyond loopback."""
    notes = [
        f"other machines can reach {server} on {_format_address(host, ports)}; {protection}"
        for server, host, ports, protection in (*_broker_servers(cluster, options), *_http_servers(cluster, options))
        if is_beyond_loopback(host)
    ]
    show_warnings(options.command, notes)


def _broker_servers(cluster: AsyncCluster, options: UpOptions) -> Iterator[tuple[str, str, list[int], str]]:
    """Yield the name, the host, the ports and the protection of each listener."""
    brokers = brokers_of(cluster)
    config = brokers.configs[cluster.brokers[0]].explicit
    for same_name in zip(*map(brokers.listeners.for_broker, cluster.brokers), strict=True):
        listener = same_name[0]
        name = f"the listener {listener.name}"
        protection = _describe_protection(listener, config)
        yield name, listener.host, [each.port for each in same_name], protection
        advertised = listener.advertised_listener
        # `forward_advertised_ports` opens these.
        if options.from_env and advertised.port != listener.port and is_this_machine(advertised.host):
            yield name, advertised.host, [each.advertised_listener.port for each in same_name], protection


def _http_servers(cluster: AsyncCluster, options: UpOptions) -> Iterator[tuple[str, str, list[int], str]]:
    protection = _PROTECTED if security_of(cluster).requires_login else _UNPROTECTED
    if os.environ.get(TOKEN_VARIABLE):
        protection = f"the password in {TOKEN_VARIABLE} protects it"
    http_port = (options.http_port or "").strip().lower()
    if http_port != "off":
        yield "the HTTP API", options.http_host, [int(http_port)] if http_port else [], protection
    registry_port = options.schema_registry_port
    if options.schema_registry or registry_port is not None:
        for host in schema_registry_of(cluster).addresses:
            yield "the schema registry", host, [] if registry_port is None else [registry_port], protection


def _describe_protection(listener: ClientListener, config: Mapping[str, str]) -> str:
    if listener.protocol.startswith("SASL"):
        return _PROTECTED
    client_auth = config.get(f"listener.name.{listener.name.lower()}.ssl.client.auth", config.get("ssl.client.auth"))
    if listener.protocol == "SSL" and (client_auth or "").strip().lower() == "required":
        return f"{_UNPROTECTED}, but clients need a certificate"
    return _UNPROTECTED


def _format_address(host: str, ports: Sequence[int]) -> str:
    """Describe where a server listens. Without ports, it takes its default port or a free one."""
    place = f"all interfaces ({host or '::'})" if host in EVERY_INTERFACE else host
    if not ports:
        return f"{place}, at its default port if that is free"
    if not ports[0]:
        return f"{place}, at any free port"
    return f"{place}, at port{'s' if len(ports) > 1 else ''} {', '.join(map(str, ports))}"
