"""The listener of one broker. Counterpart: kafka.network.SocketServer's acceptor.

As a fault, a listener can leave new connections unanswered.

Linux drops a SYN while the queue of connections that wait for `create_connection_protocol` is full. The client sends
its SYN again after a second or more, as it does if a network loses packets.
"""

from asyncio.selector_events import BaseSelectorEventLoop
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from itertools import count
from typing import Any, Protocol

from minikafka.broker.net.connection import Connection, FrameHandler, OnRefused
from minikafka.broker.net.descriptors import ensure_spare_descriptors
from minikafka.broker.net.listening import listen
from minikafka.broker.net.turns import CallbackQueue
from minikafka.core.base.logs import BrokerLogger
from minikafka.system import IS_LINUX
from minikafka.unpatched import asyncio
from minikafka.unpatched.asyncio import sleep
from minikafka.unpatched.sockets import socket

_LOOPBACK = {"0.0.0.0": "127.0.0.1", "::": "::1"}
_ACCEPT_TURNS = 2

_MISTAKES_MAX = 1000

FLUSH_S = 1.0
"""How long `stop` waits for clients that do not read their responses."""

logger = BrokerLogger(__name__)


class ListenBacklogFiller:
    """Stops accepting, and fills the queue of each socket of a server with one connection."""

    def __init__(self, server: asyncio.Server) -> None:
        self._server = server
        self._pairs: list[tuple[socket.socket, socket.socket]] = []
        with ExitStack() as stack:
            for server_socket in server.sockets:
                listener = stack.enter_context(server_socket.dup())
                self._pairs.append((listener, stack.enter_context(socket.socket(server_socket.family))))
            self._sockets = stack.pop_all()
        for server_socket, (listener, filler) in zip(server.sockets, self._pairs, strict=True):
            server.get_loop().remove_reader(server_socket.fileno())
            listener.listen(0)  # the queue is full if it is longer than this
            host, *rest = listener.getsockname()
            if host == "::" and not listener.getsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY):
                host = "::ffff:127.0.0.1"  # many containers have no ::1
            filler.setblocking(False)
            filler.connect_ex((_LOOPBACK.get(host, host), *rest))

    @staticmethod
    def is_supported(server: asyncio.Server) -> bool:
        """Return False for other systems, which refuse the connect, and for other event loops."""
        return IS_LINUX and isinstance(server.get_loop(), BaseSelectorEventLoop)

    def resume_accepting(self) -> None:
        """Accept connections again."""
        for listener, filler in self._pairs:
            # The filler is not connected if a client had filled the queue before.
            with suppress(OSError):
                filler.getpeername()
                listener.accept()[0].close()
        self.close()
        # asyncio has no public way to accept again.
        server: Any = self._server
        server._serving = False  # noqa: SLF001 - of asyncio
        server._start_serving()  # noqa: SLF001 - of asyncio

    def close(self) -> None:
        """Release the sockets, before the server closes."""
        self._sockets.close()


class ConnectionSecurity(Protocol):
    """The security of a listener."""

    def add_tls_and_sasl(self, connection: Connection) -> asyncio.BaseProtocol:
        """Return the protocol for the socket of a new connection."""
        ...


class Server:
    """Accepts connections, and tracks them until they have closed.

    Args:
        handler: receives the frames of every connection.
        frame_bytes_max: socket.request.max.bytes.
        turns: shared by all connections and links of this process.
        on_lost: called with the number of a connection that has closed.
        connection_ids: gives each connection its number; several servers may share it.
        protection: None for a plaintext listener without authentication.
        on_made: called with each connection that has been opened.

    Attributes:
        port: the port that is bound, after `start`.
        on_refused: see `Connection`.
        on_accepted: gets each connection at once, and `on_gone` after its end; may be None.
    """

    def __init__(
        self,
        handler: FrameHandler,
        frame_bytes_max: int,
        turns: CallbackQueue,
        on_lost: Callable[[int], None] | None = None,
        connection_ids: Iterator[int] | None = None,
        protection: ConnectionSecurity | None = None,
        on_made: Callable[[Connection], None] | None = None,
    ) -> None:
        self.handler = handler
        self._on_made = on_made
        self._on_lost = on_lost
        self._protection = protection
        self._frame_bytes_max = frame_bytes_max
        self._turns = turns
        self._server: asyncio.Server | None = None
        self._refused: OSError | None = None
        self._stopped = False
        self._connections: dict[Connection, None] = {}
        self._numbers = connection_ids or count(1)
        self._all_gone: asyncio.Future[None] | None = None
        self._held = False
        self._drops_connects = False
        self._backlog: ListenBacklogFiller | None = None
        self._unanswered: list[Connection] = []  # if the backlog cannot be filled
        self._mistakes: set[tuple[str, str]] = set()  # reported already
        self.port = 0
        self.on_refused: OnRefused | None = None
        self.on_accepted: Callable[[Connection], None] | None = None
        self.on_gone: Callable[[Connection], None] | None = None

    def set_handler_and_security(self, handler: FrameHandler, protection: ConnectionSecurity) -> None:
        """Replace the handler and the protection, before `start`."""
        self.handler = handler
        self._protection = protection

    @property
    def connections(self) -> tuple[Connection, ...]:
        """The open connections."""
        return tuple(self._connections)

    async def start(self, host: str, port: int, *, accept_now: bool = True, also_on_loopback: bool = False) -> None:
        """Bind the address.

        Args:
            host: "" and "::" stand for all interfaces, IPv4 and IPv6.
            accept_now: if False, connections are refused until `start_accepting`.
            also_on_loopback: see `listen`.

        Raises:
            OSError: the address cannot be bound.
        """
        self._server = await listen(
            self.create_connection_protocol, host, port, accept_now=accept_now, also_on_loopback=also_on_loopback
        )
        self.port = self._server.sockets[0].getsockname()[1]
        ensure_spare_descriptors(self._server.sockets[0].fileno())

    @property
    def is_accepting(self) -> bool:
        """True if a connect succeeds."""
        is_serving = self._server is not None and self._server.is_serving()
        return is_serving and not self._drops_connects

    def create_connection_protocol(self) -> asyncio.BaseProtocol:
        """Return the protocol for a socket that was accepted."""
        connection = Connection(
            self.handler, next(self._numbers), self._frame_bytes_max, self._turns, self._on_connection_lost
        )
        if self._stopped:
            # Accepted just before the listener stopped.
            connection.close()
            return connection
        self._connections[connection] = None
        if self.on_accepted is not None:
            self.on_accepted(connection)
        connection.on_made = self._on_made
        connection.on_refused = self.on_refused
        if self._drops_connects:
            # DIVERGENCE(unanswered-connects): the connect has succeeded, and nothing else does.
            self._unanswered = [waiting for waiting in self._unanswered if not waiting.closed]
            self._unanswered.append(connection)
        if self._held or self._drops_connects:
            connection.pause_io()
        return connection if self._protection is None else self._protection.add_tls_and_sasl(connection)

    async def start_accepting(self) -> None:
        """Accept connections from now on. Further calls do nothing, or raise the same error.

        Raises:
            OSError: another process has bound the address meanwhile.
        """
        if self._refused is not None:
            # asyncio would ignore a second call.
            raise self._refused
        if self._server is not None:
            try:
                await self._server.start_serving()
            except OSError as error:
                self._refused = error
                raise
            if self._drops_connects:
                self.drop_connects()

    def drop_connects(self) -> None:
        """Let connects get no answer until `stop_dropping_connects`."""
        self._drops_connects = True
        server = self._server
        is_open = server is not None and server.is_serving() and self._backlog is None
        if server is not None and is_open and ListenBacklogFiller.is_supported(server):
            self._backlog = ListenBacklogFiller(server)

    def stop_dropping_connects(self) -> None:
        """End `drop_connects`."""
        self._drops_connects = False
        backlog = self._backlog
        self._backlog = None
        if backlog is not None:
            backlog.resume_accepting()
        waiting = self._unanswered
        self._unanswered = []
        for connection in () if self._held else waiting:
            connection.resume_io()

    def pause_io(self) -> None:
        """Accept connections, but read and write nothing until `resume_io`."""
        self._held = True
        for connection in list(self._connections):
            connection.pause_io()

    def resume_io(self) -> None:
        """Continue after `pause_io`."""
        self._held = False
        for connection in list(self._connections):
            if connection not in self._unanswered:
                connection.resume_io()

    def close_connections(self) -> None:
        """Close every connection, and each one that is accepted until `stop`."""
        self._stopped = True
        for connection in list(self._connections):
            connection.close()

    async def stop(self, *, reset: bool = False) -> None:
        """Stop listening, close every connection, and return when all have closed.

        Safe to cancel: the listener is closed by then.

        Args:
            reset: reset the connections, and drop unsent data.
        """
        self._stopped = True
        if self._server is None:
            return
        server = self._server
        self._server = None
        backlog = self._backlog
        self._backlog = None
        if backlog is not None:
            backlog.close()
        try:
            await stop_accepting(server)
        finally:
            self._close_listener(server)
        for connection in list(self._connections):
            if reset:
                connection.abort()
            else:
                connection.close()
        if self._connections:
            self._all_gone = asyncio.get_running_loop().create_future()
            late = self._turns.later(FLUSH_S, self._abort_all_connections)
            try:
                await self._all_gone
            finally:
                late.cancel()

    def _close_listener(self, server: asyncio.Server) -> None:
        """Stop listening, also in a process that was just forked and still has the socket."""
        with ExitStack() as copies:
            with suppress(OSError):  # no descriptor is left
                for listener in server.sockets:
                    if listener.fileno() >= 0:
                        copies.callback(_shut_down, listener.dup())
            server.close()

    def _abort_all_connections(self) -> None:
        for connection in list(self._connections):
            connection.abort()
            if not connection.was_established:
                # The loop has failed to set it up, and will never report its end.
                self._on_connection_lost(connection)

    def _on_connection_lost(self, connection: Connection) -> None:
        self._connections.pop(connection, None)
        if self.on_gone is not None:
            self.on_gone(connection)
        mistake = (connection.peer_host, connection.refusal)
        if connection.refusal and mistake not in self._mistakes:
            if len(self._mistakes) < _MISTAKES_MAX:
                self._mistakes.add(mistake)
            logger.warning("closed the connection of %s: %s", *mistake)
        if self._on_lost is not None and not self._stopped:
            self._on_lost(connection.number)
        if not self._connections and self._all_gone is not None and not self._all_gone.done():
            self._all_gone.set_result(None)


def _shut_down(listener: socket.socket) -> None:
    with listener, suppress(OSError):  # only Linux can shut a listener down
        listener.shutdown(socket.SHUT_RDWR)


async def stop_accepting(server: asyncio.Server) -> None:
    """Finish the connections that were accepted in this turn, before the listener closes.

    Otherwise asyncio loses their sockets and leaves them open.
    """
    loop = asyncio.get_running_loop()
    for listening in server.sockets:
        # The default loop of Windows has no readers, and gives each socket a transport at once.
        with suppress(NotImplementedError):
            loop.remove_reader(listening.fileno())
    for _ in range(_ACCEPT_TURNS):
        await sleep(0)
