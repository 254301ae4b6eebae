"""Lets a restart keep the ports that port 0 has chosen, because running applications still use them."""

import re
from collections.abc import Collection, Mapping, Sequence

from msgspec.structs import replace

from minikafka.broker.net.listening import bind_sockets
from minikafka.cli.discovery.project_state import RecordedCluster
from minikafka.cli.settings.up_options import UpOptions
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.nodes.file_hosting import read_stored_cluster
from minikafka.core.base.addresses import ClientListener
from minikafka.system import IS_LINUX
from minikafka.unpatched.sockets import socket

_BROKERS = "bootstrap.servers"
_HTTP = "http"
_REGISTRY = "schema.registry.url"
_PORT_SETTINGS = {
    _BROKERS: ("--port", "listeners"),
    _HTTP: ("--http-port",),
    _REGISTRY: ("--schema-registry-port",),
}


def find_former_ports(cluster: RecordedCluster, changed: Collection[str]) -> dict[str, list[int]]:
    """Return the ports in a cluster's output, by the name of their line.

    Args:
        changed: the settings that the restart changes. A change from a fixed port to 0 frees that port.
    """
    lines = (line.partition("=") for line in cluster.output.splitlines())
    return {
        name: [int(port) for port in re.findall(r":(\d+)(?=,|$)", addresses)]
        for name, _, addresses in lines
        for server, settings in _PORT_SETTINGS.items()
        if name.startswith(server) and not any(setting in changed for setting in settings)
    }


class FormerPorts:
    """Gives each server with port 0 its former port, if that is still free.

    Args:
        ports: the result of `find_former_ports`; empty unless this start is a restart.
    """

    def __init__(self, ports: Mapping[str, Sequence[int]]) -> None:
        self._ports = ports
        self._reservations: list[socket.socket] = []

    def apply_to_http_servers(self, options: UpOptions) -> UpOptions:
        """Return the options with the former ports of the HTTP API and the registry."""
        if (options.http_port or "").strip() == "0":
            options = replace(options, http_port=str(self._claim(_HTTP, 0, options.http_host)))
        if options.schema_registry_port == 0:
            options = replace(options, schema_registry_port=self._claim(_REGISTRY, 0, options.host or "127.0.0.1"))
        return options

    def apply_to_brokers(self, options: UpOptions, cluster: AsyncCluster) -> None:
        """Give the brokers their former ports. Call this before the start."""
        stored = read_stored_cluster(options.data) if self._ports and options.data else None
        brokers = brokers_of(cluster)
        for index, broker in enumerate(stored.racks if stored else ()):
            listeners = brokers.listeners.for_broker(broker)
            brokers.bound_listeners[broker] = tuple(
                self._with_former_port(each, listeners, index) for each in listeners
            )

    def close(self) -> None:
        """Release the reserved ports."""
        for reservation in self._reservations:
            reservation.close()

    def _with_former_port(
        self, listener: ClientListener, listeners: Sequence[ClientListener], index: int
    ) -> ClientListener:
        if listener.port or listener.advertised_port or not listener.is_advertised:
            return listener
        is_first = listener is next(each for each in listeners if each.is_advertised)
        line = _BROKERS if is_first else f"{_BROKERS}.{listener.name}"
        return replace(listener, port=self._claim(line, index, listener.host))

    def _claim(self, line: str, index: int, host: str) -> int:
        """Return a former port, or 0 if there is none or another program has taken it."""
        try:
            port = self._ports[line][index]
            sockets = bind_sockets(host, port)
        except LookupError, OSError, UnicodeError:
            return 0
        self._reservations += sockets
        if not IS_LINUX:  # only Linux lets a server listen on a reserved port; see `ReservedPorts`
            self.close()
        return port
