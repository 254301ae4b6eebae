"""`--from-env` outside of a container: does what the network of Docker does for a compose file.

The name of a container does not exist here, and nothing publishes a port under another number.
"""

import re
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial

from minikafka.broker.net.balanced_port import BalancedPort
from minikafka.broker.net.listening import is_port_in_use, is_this_machine
from minikafka.broker.net.socket_server import Server
from minikafka.cli.arguments.parsing import is_whole_number
from minikafka.cli.settings.broker_settings import show_warnings
from minikafka.cli.settings.up_options import UpOptions
from minikafka.cli.terminal.failures import CommandFailed
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.listeners.cluster_listeners import port_step_between_brokers
from minikafka.core.base.addresses import (
    EVERY_INTERFACE,
    LISTENER_CONFIGS,
    ClientListener,
    format_host_port,
    host_for_clients,
)
from minikafka.core.config.listeners import client_listeners
from minikafka.core.config.values import ConfigError

_LOOPBACK = "127.0.0.1"


def rewrite_listeners_for_localhost(
    config: dict[str, str], options: UpOptions, *, has_client: bool, brokers: int = 1
) -> None:
    """Change the listeners in a cluster's config to those that can be bound here.

    Args:
        has_client: a client on this machine needs an address, so one is advertised if none is.
    """
    is_named = options.host or options.security or config.keys() & LISTENER_CONFIGS
    if not is_named and options.port is None and is_whole_number(config.get("advertised.port", "")):
        # Kafka 2 names a published port this way, and so does the image wurstmeister/kafka.
        bound = 9092
        published = int(config.pop("advertised.port"))
        if abs(published - bound) < brokers:  # the brokers' consecutive ports include both
            bound = published = min(bound, published)
        config["listeners"] = f"PLAINTEXT://{_LOOPBACK}:{bound}"
        config["advertised.listeners"] = f"PLAINTEXT://{_LOOPBACK}:{published}"
    if not _has_listeners_of_container(config, options):
        return
    try:
        listeners = client_listeners(config, options.advertised_host)
    except ConfigError:
        return  # the cluster reports it, unless a config provider completes the config
    for listener in listeners:
        if listener.host not in EVERY_INTERFACE and not is_this_machine(listener.host):
            _replace_host_with_loopback(config, "listeners", listener.host)
    advertised = [listener for listener in listeners if listener.is_advertised]
    if advertised and not options.advertised_host:
        _point_clients_to_this_machine(config, advertised, options, has_client=has_client)


def _point_clients_to_this_machine(
    config: dict[str, str], advertised: Sequence[ClientListener], options: UpOptions, *, has_client: bool
) -> None:
    """Say which address works here, if the first one does not. For a client, advertise one if none works."""
    shown = [listener.advertised_host for listener in advertised]
    local = next(filter(_is_advertised_for_this_machine, advertised), None)
    problem = f"the advertised host {shown[0]} is not this machine"
    if local is not None and local is not advertised[0] and not has_client:
        show_warnings(options.command, [f"{problem}: for clients on this machine, use bootstrap.servers.{local.name}"])
    elif local is None:
        fix = ": for clients on this machine, add --advertised-host localhost"
        show_warnings(options.command, [problem + (f", so clients get {_LOOPBACK}" if has_client else fix)])
        for host in shown if has_client else ():
            _replace_host_with_loopback(config, "advertised.listeners", str(host))


def _is_advertised_for_this_machine(listener: ClientListener) -> bool:
    return listener.advertised_host is None or is_this_machine(listener.advertised_host)


def _has_listeners_of_container(config: Mapping[str, str], options: UpOptions) -> bool:
    """Return True if the config has listeners that no option sets or replaces."""
    is_typed = any("listeners=" in setting for setting in options.config)
    return "listeners" in config and not is_typed and options.containers is None


def _replace_host_with_loopback(config: dict[str, str], name: str, host: str) -> None:
    config[name] = config[name].replace(f"//{format_host_port(host, 0)[:-1]}", f"//{_LOOPBACK}:")


def avoid_used_unpublished_ports(config: dict[str, str], options: UpOptions, brokers: int) -> None:
    """Give a listener a free port if its own is in use, and no client of this machine needs it.

    Each container has a network of its own, so the brokers of a compose file often share such ports.
    """
    if not _has_listeners_of_container(config, options):
        return
    try:
        listeners = client_listeners(config, options.advertised_host)
    except ConfigError:
        return
    step = port_step_between_brokers(listeners, brokers)

    def is_used(host: str, first: int) -> bool:
        ports = range(first, min(first + step * brokers, 65_536), step)
        return bool(first) and any(is_port_in_use(host, port) for port in ports)

    published = {
        listener.name: listener.advertised_listener.port
        for listener in listeners
        if listener.is_advertised and is_this_machine(listener.advertised_listener.host)
    }
    if not published or any(is_used(_LOOPBACK, port) for port in published.values()):
        return  # the container could not start either
    for listener in listeners:
        if published.get(listener.name) != listener.port and is_used(listener.host, listener.port):
            entry = rf"(?i)((?:^|,)\s*{re.escape(listener.name)}://[^,]*:)\d+"
            config["listeners"] = re.sub(entry, r"\g<1>0", config["listeners"])
            note = f"the unpublished port {listener.port} is in use, so the listener {listener.name} binds a free one"
            show_warnings(options.command, [note])


def routes_to_listener(cluster: AsyncCluster, name: str) -> dict[str, tuple[str, int]]:
    """Return where a listener is bound, for each broker that advertises another address."""
    routes = {}
    for listeners in brokers_of(cluster).bound_listeners.values():
        for listener in listeners:
            advertised = listener.advertised_listener
            if listener.name == name and (advertised.port != listener.port or not is_this_machine(advertised.host)):
                address = format_host_port(advertised.host, advertised.port)
                routes[address] = host_for_clients(listener.host), listener.port
    return routes


def min_brokers_for_replication(config: Mapping[str, str]) -> int:
    """Return how many brokers the compose file must have, by its replication factors."""
    texts = (config.get(f"{kind}.replication.factor", "") for kind in ("default", "offsets.topic"))
    return max((int(text) for text in texts if is_whole_number(text.strip())), default=1)


@asynccontextmanager
async def forward_advertised_ports(cluster: AsyncCluster, command: str) -> AsyncIterator[None]:
    """Lead each advertised port of this machine to its listener, if that has another port.

    Raises:
        CommandFailed: another listener of the cluster has such a port.
    """

    def find_accepting_server(broker: int, index: int) -> Server | None:
        node = brokers_of(cluster).nodes.get(broker)
        client_server = node.client_servers[index] if node else None
        return client_server if client_server and client_server.is_accepting else None

    listeners = brokers_of(cluster).bound_listeners
    bound = {listener.port for own in listeners.values() for listener in own}
    async with AsyncExitStack() as stack:
        for broker, own in sorted(listeners.items()):
            for index, listener in enumerate(own):
                host = listener.advertised_listener.host
                port = listener.advertised_listener.port
                if not listener.is_advertised or port == listener.port or not is_this_machine(host):
                    continue
                problem = f"the listener {listener.name} advertises port {port}, which"
                if port in bound:
                    fix = f"--port {port} replaces the listeners with one"
                    raise CommandFailed(command, f"{problem} another listener has; {fix}")
                try:
                    published = BalancedPort(host, partial(find_accepting_server, broker, index), port)
                except OSError:
                    fix = f"unless that is a proxy for port {listener.port}, add --port 0"
                    show_warnings(command, [f"{problem} another program has; {fix}"])
                else:
                    stack.push_async_callback(published.close)
        yield
