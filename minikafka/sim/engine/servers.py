"""Simulated listeners, and the objects that replace their sockets."""

import asyncio
import contextvars
import errno
import socket
from asyncio import events
from collections.abc import Callable
from functools import partial
from typing import Any, override

lazy from minikafka.sim.engine.hosts import Incarnation
lazy from minikafka.sim.engine.transports import SimTransport

type Address = tuple[str, int]


class FakeSocket:
    """The result of `get_extra_info("socket")`: it has addresses, and ignores options."""

    family = socket.AF_INET
    type = socket.SOCK_STREAM
    proto = socket.IPPROTO_TCP

    def __init__(self, name: Address, peer: Address | None = None) -> None:
        self._name = name
        self._peer = peer

    def getsockname(self) -> Address:
        """Return the address of this end."""
        return self._name

    def getpeername(self) -> Address:
        """Return the address of the other end."""
        if self._peer is None:
            raise OSError(errno.ENOTCONN, "Transport endpoint is not connected")
        return self._peer

    def setsockopt(self, *_: object) -> None:
        """Do nothing."""

    def getsockopt(self, *_: object) -> int:
        """Return 0."""
        return 0

    def fileno(self) -> int:
        """Return -1: there is no descriptor."""
        return -1


class SimServer(events.AbstractServer):
    """A listener of one incarnation, with the behaviour of asyncio's `Server`."""

    def __init__(
        self, loop: Any, incarnation: Incarnation, port: int, factory: Callable[[], Any], context: contextvars.Context
    ) -> None:
        self._loop = loop
        self._incarnation = incarnation
        self._port = port or incarnation.allocate_port()
        self._factory = factory
        self.context = context
        self.sockets: tuple[FakeSocket, ...] = ()
        self._serving = False
        self._closed = False
        self._serving_forever: asyncio.Future[Any] | None = None
        self._waiters: list[asyncio.Future[Any]] = []
        self._connections: dict[SimTransport, None] = {}

    def bind(self) -> None:
        """Reserve the port. Connections are refused until `start_serving`.

        Raises:
            OSError: EADDRINUSE.
        """
        listeners = self._incarnation.listeners
        address = (self._incarnation.host.ip, self._port)
        if self._port in listeners:
            raise OSError(
                errno.EADDRINUSE, f"error while attempting to bind on address {address}: address already in use"
            )
        listeners[self._port] = self
        self.sockets = (FakeSocket(address),)

    def accept(self, transport: SimTransport) -> None:
        """Create a protocol for an incoming connection."""
        self._connections[transport] = None
        transport.on_end = partial(self._on_connection_closed, transport)
        transport.attach_protocol(self._factory(), None)

    def _on_connection_closed(self, transport: SimTransport) -> None:
        self._connections.pop(transport, None)
        self._wake_waiters_if_closed()

    def _wake_waiters_if_closed(self) -> None:
        if self._closed and not self._connections:
            waiters = self._waiters
            self._waiters = []
            for waiter in waiters:
                if not waiter.done():
                    waiter.set_result(None)

    @override
    def close(self) -> None:
        """Stop listening and cancel `serve_forever`. Connections stay open."""
        if self._closed:
            return
        self._closed = True
        self._serving = False
        if self._incarnation.listeners.get(self._port) is self:
            del self._incarnation.listeners[self._port]
        self.sockets = ()
        if self._serving_forever is not None and not self._serving_forever.done():
            self._serving_forever.cancel()
        self._wake_waiters_if_closed()

    @override
    def close_clients(self) -> None:
        """Close the connections that it has accepted."""
        for transport in tuple(self._connections):
            transport.close()

    @override
    def abort_clients(self) -> None:
        """Abort the connections that it has accepted."""
        for transport in tuple(self._connections):
            transport.abort()

    @override
    def is_serving(self) -> bool:
        """Return True between `start_serving` and `close`."""
        return self._serving

    @override
    def get_loop(self) -> Any:
        """Return the loop."""
        return self._loop

    @override
    async def start_serving(self) -> None:
        """Accept connections.

        Raises:
            RuntimeError: the server is closed.
        """
        if self._closed:
            raise RuntimeError(f"server {self!r} is closed")
        self._serving = True

    @override
    async def serve_forever(self) -> None:
        """Serve until cancelled or closed, then close."""
        if self._serving_forever is not None:
            raise RuntimeError(f"server {self!r} is already being awaited on serve_forever()")
        await self.start_serving()
        self._serving_forever = self._loop.create_future()
        try:
            await self._serving_forever
        except asyncio.CancelledError as error:
            if self._closed:
                self._incarnation.server_closings.append(error)
            self.close()
            self.close_clients()
            await self.wait_closed()
            raise
        finally:
            self._serving_forever = None

    @override
    async def wait_closed(self) -> None:
        """Wait until the server is closed and has no connections."""
        if self._closed and not self._connections:
            return
        waiter = self._loop.create_future()
        self._waiters.append(waiter)
        await waiter

    @override
    async def __aexit__(self, *_: object) -> None:
        self.close()
        await self.wait_closed()
