"""The connections of clients to the brokers of a cluster, and why each one ended."""

from collections import deque
from collections.abc import Callable
from itertools import count
from typing import Literal, NamedTuple, Protocol

from msgspec import Struct

from minikafka.broker.net.connection import CLOSED_BY_CLIENT, RESET_BY_CLIENT, Connection
from minikafka.core.base.addresses import format_host_port

CLOSED_MAX = 1_000
"""The number of closed connections that a cluster keeps."""


class ConnectionRecord(Struct, frozen=True):
    """One connection of a client, as its broker sees it.

    Attributes:
        id: the number of the connection within the cluster, starting at 1.
        listener: name of the broker's listener.
        client_id: the `client.id` of the first request; None until that request arrives.
        address: `host:port` of the client.
        state: a silent connection is open, and a fault drops all its data.
        reason: why it is silent or closed; empty if it is open.
        opened_ms: when the connection was opened, in milliseconds since 1970 on the cluster's clock.
        closed_ms: when the connection was closed; None if it is still open.
    """

    id: int
    broker: int
    listener: str
    client_id: str | None
    address: str
    state: Literal["open", "silent", "closed"]
    reason: str
    opened_ms: int
    closed_ms: int | None


def was_closed_by_client(record: ConnectionRecord) -> bool:
    """Return True if the client ended a connection that no broker and no fault had touched."""
    return record.reason in (CLOSED_BY_CLIENT, RESET_BY_CLIENT)


class _Opened(NamedTuple):
    id: int
    broker: int
    listener: str
    opened_ms: int


class ConnectionObserver(Protocol):
    """Follows the same connections as a `ConnectionLog`."""

    def on_opened(self, broker: int, socket: Connection) -> None:
        """Note a connection, which has its `record_id`."""

    def on_closed(self, socket: Connection, reason: str, *, with_broker: bool) -> None:
        """Note the end of a connection."""


class ConnectionLog:
    """All open connections, and the `CLOSED_MAX` that closed last."""

    def __init__(self, wall_ms: Callable[[], int], observer: ConnectionObserver) -> None:
        self._observer = observer
        self._wall_ms = wall_ms
        self._ids = count(1)
        self._open: dict[Connection, _Opened] = {}
        self._closed: deque[ConnectionRecord] = deque(maxlen=CLOSED_MAX)

    def on_opened(self, broker: int, listener: str, connection: Connection) -> None:
        """Add a connection that a broker has accepted."""
        connection.record_id = next(self._ids)
        self._open[connection] = _Opened(connection.record_id, broker, listener, self._wall_ms())
        self._observer.on_opened(broker, connection)

    def on_closed(
        self, connection: Connection, reason: str = "the broker closed it", *, with_broker: bool = False
    ) -> None:
        """Keep the record of a connection that has ended; an earlier reason has precedence."""
        if connection in self._open:
            self._closed.append(self._build_record(connection, reason))
            del self._open[connection]
            self._observer.on_closed(connection, self._closed[-1].reason, with_broker=with_broker)

    def mark_all_closed(self, broker: int, reason: str) -> None:
        """Record all connections of a broker as closed, because its process exits."""
        for connection, opened in list(self._open.items()):
            if opened.broker == broker:
                self.on_closed(connection, reason, with_broker=True)

    def forget_closed(self) -> None:
        """Remove the records of closed connections."""
        self._closed.clear()

    def open_connections(self) -> tuple[Connection, ...]:
        """Return the connections that have not ended."""
        return tuple(self._open)

    def records(self, *, ending_as_closed: bool = False) -> list[ConnectionRecord]:
        """Return all records in the order in which the connections were opened.

        Args:
            ending_as_closed: count a connection as closed as soon as its client has left, although
                the broker still handles its last requests.
        """
        present = (
            self._build_record(connection, connection.departure_reason if ending_as_closed else "")
            for connection in self._open
        )
        return sorted([*self._closed, *present], key=lambda record: record.id)

    def _build_record(self, connection: Connection, close_reason: str) -> ConnectionRecord:
        connection.blackhole_if_idle_too_long()
        number, broker, listener, opened_ms = self._open[connection]
        reason = connection.close_reason or close_reason
        is_closed = bool(close_reason) or connection.closed
        return ConnectionRecord(
            id=number,
            broker=broker,
            listener=listener,
            client_id=connection.client_id,
            address=format_host_port(connection.peer_host, connection.peer_port),
            state="closed" if is_closed else "silent" if reason else "open",
            reason=reason,
            opened_ms=opened_ms,
            closed_ms=self._wall_ms() if is_closed else None,
        )
