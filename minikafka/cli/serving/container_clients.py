"""`minikafka up --containers`: a second listener, for clients that run in containers.

A broker advertises one address per listener, and no address works both on this machine and in a
container. Docker Engine's `host-gateway` is the address of its default bridge. Docker Desktop
forwards `host.docker.internal` to loopback. A machine can have both, so the listener binds both.
"""

import socket
from collections.abc import Mapping
from contextlib import suppress
from itertools import count
from urllib.parse import urlsplit

import psutil
from msgspec.structs import replace

from minikafka.broker.net.listening import is_this_machine
from minikafka.cli.arguments.parsing import parse_key_value_pairs
from minikafka.cli.settings.broker_settings import show_warnings
from minikafka.cli.settings.up_options import DOCKER_HOST_NAME, UpOptions
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.cluster_config import resolve_config_providers
from minikafka.cluster.internals import brokers_of, schema_registry_of
from minikafka.cluster.listeners.cluster_listeners import parse_security_protocol
from minikafka.core.base.addresses import EVERY_INTERFACE, LISTENER_CONFIGS, format_host_port
from minikafka.core.config.listeners import client_listeners, has_secured_listener
from minikafka.core.config.values import ConfigError

LISTENER = "CONTAINERS"
_BRIDGE = "docker0"
_LOOPBACK = "127.0.0.1"
_LOOPBACK_NAMES = (_LOOPBACK, "localhost", "::1")
_PORT_DISTANCE = 10_000
_FIRST_PORT_MAX = 55_000


def address_for_containers(options: UpOptions) -> str:
    """Return the address of this machine at which the connections of containers arrive."""
    if options.host:
        return options.host
    name = str(options.containers)
    # Docker Desktop can map its name to the address of this machine in the local network.
    if name != DOCKER_HOST_NAME and is_this_machine(name):
        address = name if ":" in name else socket.gethostbyname(name)
        if not address.startswith("127."):
            return address
    bridge = psutil.net_if_addrs().get(_BRIDGE, ())
    return next((entry.address for entry in bridge if entry.family == socket.AF_INET), _LOOPBACK)


def remove_configured_listeners(options: UpOptions, config: dict[str, str]) -> int | None:
    """Remove the listeners of a file or of variables; return the port that they give to this machine's clients.

    Raises:
        ValueError: an option sets the listeners, or they use TLS or SASL.
    """
    typed = parse_key_value_pairs("--config", options.config)
    if conflicts := [name for name in LISTENER_CONFIGS if name in typed]:
        raise ValueError(f"--containers sets the listeners itself: remove the config {' and '.join(conflicts)}")
    given = [name for name in LISTENER_CONFIGS if name in config]
    if not given:
        return None
    resolved = resolve_config_providers(config)
    if not options.security and has_secured_listener(resolved):
        raise ValueError(
            "--containers replaces the configured listeners, but not all are known to be plaintext: "
            "add --security to choose the protocol of the new ones"
        )
    show_warnings(options.command, [f"--containers replaces these settings: {', '.join(given)}"])
    for name in given:
        del config[name]
    with suppress(ConfigError):  # a mistake in listeners that are replaced does no harm
        for listener in client_listeners(resolved):
            if listener.is_advertised and listener.advertised_listener.host in _LOOPBACK_NAMES:
                return listener.advertised_listener.port
    return None


def listener_configs(options: UpOptions, config: Mapping[str, str], port: int) -> dict[str, str]:
    """Return the configs of a listener on loopback at `port`, and of one for containers.

    Raises:
        ValueError: NAME is invalid, or another option sets the advertised host.
    """
    if not options.containers or options.containers in EVERY_INTERFACE:
        raise ValueError(
            f"--containers takes the name by which containers reach this machine, such as {DOCKER_HOST_NAME}"
        )
    if options.advertised_host:
        raise ValueError("--containers NAME sets the advertised host: leave out --advertised-host")
    protocol = parse_security_protocol(options.security)
    taken = options.listed_ports
    # Lists such as 19092, 29092 and 39092 already use the usual distance.
    distance = next(each for each in count(_PORT_DISTANCE) if not any(own + each in taken for own in taken))
    second = port + distance if 0 < max(taken, default=port) <= _FIRST_PORT_MAX else 0
    local = f"{protocol}://{_LOOPBACK}:{port}"
    listeners = [local, f"{LISTENER}://{format_host_port(address_for_containers(options), second)}"]
    controllers = config.get("controller.listener.names", "").replace(",", " ").split()
    if "controller" in config.get("process.roles", ""):
        listeners += [f"{name}://{_LOOPBACK}:0" for name in controllers]
    protocols = [
        *(f"{name}:{protocol}" for name in controllers),
        *config.get("listener.security.protocol.map", "").split(","),
        f"{protocol}:{protocol}",
        f"{LISTENER}:{protocol}",
    ]
    return {
        "listeners": ",".join(listeners),
        # Port 0 advertises the port that each broker has bound.
        "advertised.listeners": f"{protocol}://{_LOOPBACK}:0,{LISTENER}://{format_host_port(options.containers, 0)}",
        "listener.security.protocol.map": ",".join(dict.fromkeys(filter(None, protocols))),
        "inter.broker.listener.name": protocol,
    }


def open_ports_to_containers(cluster: AsyncCluster) -> None:
    """Let the brokers and the registry listen on both addresses of containers. Call this before the start."""
    brokers = brokers_of(cluster)
    *others, listener = brokers.listeners.first
    if listener.host in EVERY_INTERFACE:
        schema_registry_of(cluster).addresses = (listener.host,)
    elif listener.host not in _LOOPBACK_NAMES:
        schema_registry_of(cluster).addresses = (_LOOPBACK, listener.host)
        brokers.listeners = replace(brokers.listeners, first=(*others, replace(listener, also_on_loopback=True)))


def registry_url_for_containers(name: str, url: str) -> str:
    """Return the URL of the registry with the name by which containers reach this machine."""
    return f"http://{format_host_port(name, urlsplit(url).port or 0)}"


def describe_opened_ports(cluster: AsyncCluster, options: UpOptions) -> str:
    """Say which ports a started cluster has opened for containers, and on which address."""
    bound = brokers_of(cluster).bound_listeners
    listeners = [bound[broker][-1] for broker in cluster.brokers]
    ports = [str(listener.port) for listener in listeners]
    if url := schema_registry_of(cluster).url:
        ports.append(str(urlsplit(url).port))
    address = listeners[0].host
    addresses = f"{_LOOPBACK} and on {address}" if listeners[0].also_on_loopback else address
    text = f"these ports are open for containers on {addresses}: {', '.join(ports)}"
    if address in EVERY_INTERFACE:
        return f"{text}. Other machines can reach them too"
    if address == _LOOPBACK and not options.host:
        return (
            f"{text}. That suits Docker Desktop. For Docker Engine, start it first, because its bridge {_BRIDGE} "
            "is missing. For Podman on Linux, add --host with this machine's address in its network"
        )
    return text
