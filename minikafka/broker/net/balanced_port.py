"""A port whose connections belong to several servers, as behind a TCP load balancer.

No data is copied: the chosen server gets the accepted socket.
"""

from collections.abc import Callable
from typing import override

from minikafka.broker.net.forks import close_sockets_in_forked_children
from minikafka.broker.net.listening import BACKLOG, bind_sockets, create_server
from minikafka.broker.net.socket_server import Server, stop_accepting
from minikafka.broker.own_tasks import create_own_task
from minikafka.unpatched import asyncio
from minikafka.unpatched.sockets import socket


class _RejectingProtocol(asyncio.Protocol):
    """Closes a connection at once, as a load balancer without a healthy target does."""

    @override
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        transport.close()


class BalancedPort:
    """Listens on a port from its creation until `close`.

    Args:
        choose_server: returns the server for a new connection, or None.
        port: 0 picks a free one.

    Raises:
        OSError: the host cannot be bound.
    """

    def __init__(self, host: str, choose_server: Callable[[], Server | None], port: int = 0) -> None:
        loop = asyncio.get_running_loop()
        listeners = bind_sockets(host, port)
        for listener in listeners:
            listener.listen(BACKLOG)
        self.port: int = listeners[0].getsockname()[1]
        self._choose = choose_server
        self._serving = [create_own_task(loop, self._start_server(listener)) for listener in listeners]

    async def _start_server(self, listener: socket.socket) -> asyncio.Server:
        server = await create_server(self._accept_on_chosen_server, sock=listener)
        close_sockets_in_forked_children(server)
        return server

    def _accept_on_chosen_server(self) -> asyncio.BaseProtocol:
        server = self._choose()
        return _RejectingProtocol() if server is None else server.create_connection_protocol()

    async def close(self) -> None:
        """Stop listening. Open connections stay with their servers."""
        servers = await asyncio.gather(*self._serving)
        try:
            for server in servers:
                await stop_accepting(server)
        finally:
            for server in servers:
                server.close()
