"""Keeps the ports of brokers that are down.

A broker gets a free port from the system. While the broker is down, the system could give the port
to another process, or to the outgoing connection of a client. Then the broker could not start again.
So a socket that never listens stays bound to the port.

Only Linux lets a second socket listen there (SO_REUSEADDR). Elsewhere nothing is reserved.
"""

from msgspec.structs import replace

from minikafka.broker.net.listening import bind_sockets, is_address
from minikafka.core.base.addresses import ClientListener
from minikafka.system import IS_LINUX
from minikafka.unpatched.sockets import socket


class ReservedPorts:
    """The ports that the brokers of one cluster got from the system."""

    def __init__(self) -> None:
        self._sockets: list[socket.socket] = []

    def reserve(self, listeners: tuple[ClientListener, ...]) -> tuple[ClientListener, ...]:
        """Return the listeners of a new broker, with a reserved port for each port 0.

        Port 0 stays if none can be reserved.
        """
        return tuple(listener if listener.port else self._reserve_port(listener) for listener in listeners)

    def _reserve_port(self, listener: ClientListener) -> ClientListener:
        sockets = _bind_free_port(listener) if IS_LINUX else []
        if not sockets:
            return listener
        self._sockets += sockets
        return replace(listener, port=sockets[0].getsockname()[1])

    def release(self) -> None:
        """Give up all ports."""
        sockets = self._sockets
        self._sockets = []
        for bound in sockets:
            bound.close()


def _bind_free_port(listener: ClientListener) -> list[socket.socket]:
    """Return sockets with a free port; none if the host is a name or cannot be bound."""
    host = listener.host
    try:
        return bind_sockets(host, 0, also_on_loopback=listener.also_on_loopback) if is_address(host) else []
    except OSError:
        return []
