"""Decides when a broker admits a new connection, and when it refuses one.

Rules of this file
    Each listener admits one connection at a time, in order. A connection waits while the broker or
    the listener has as many as allowed, or admits them too quickly.
    An address that connects too often loses its connection after the throttle time (KIP-612), and
    an address with too many connections loses the new one at once.

Pure: time is an argument. Counterpart: kafka.network.ConnectionQuotas.

DIVERGENCE(client-quotas): if the limit becomes lower than the number of connections, no connection
is closed.
"""

from collections import deque
from collections.abc import Callable, Mapping

from msgspec import Struct

from minikafka.core.quotas.quota_rate import Meters, QuotaRate, QuotaWindow

_LOOK_AGAIN_MS = 1_000
"""The interval in which a waiting connection is checked again, since a limit may be raised."""


class ConnectionLimits(Struct, frozen=True):
    """The limits that apply to the connections of one listener.

    Attributes:
        count_max: max.connections, for the whole broker.
        rate_max: max.connection.creation.rate, for the whole broker.
        listener_count_max: max.connections of the listener.
        listener_rate_max: max.connection.creation.rate of the listener.
        address_count_max: max.connections.per.ip.
        address_counts: max.connections.per.ip.overrides.
        address_rates: connection_creation_rate by address; "" for all other addresses.
    """

    count_max: int
    rate_max: int
    listener_count_max: int
    listener_rate_max: int
    address_count_max: int
    address_counts: Mapping[str, int]
    address_rates: Mapping[str, float]


class ConnectionVerdict(Struct, frozen=True):
    """The decision to admit or to close a new connection.

    Attributes:
        number: the connection.
        admitted: False if the broker closes it.
        delay_ms: how long the broker waits before it closes the connection.
    """

    number: int
    admitted: bool
    delay_ms: int = 0


class _Client(Struct):
    number: int
    listener: str
    address: str


class _Acceptor:
    """The connections that wait at one listener; the rates delay the first until `ready_ms`."""

    def __init__(self, window: QuotaWindow) -> None:
        self.queue: deque[_Client] = deque()
        self.rate = QuotaRate(window)
        self.count = 0
        self.ready_ms: int | None = None


class ConnectionQuotas:
    """The connections of one broker, over all its listeners for clients.

    Args:
        limits: returns the current limits of a listener.
    """

    def __init__(self, window: QuotaWindow, limits: Callable[[str], ConnectionLimits]) -> None:
        self._window = window
        self._limits = limits
        self._acceptors: dict[str, _Acceptor] = {}
        self._open: dict[int, _Client] = {}
        self._counts: dict[str, int] = {}
        self._rate = QuotaRate(window)
        self._rates: Meters[str, QuotaRate] = Meters(lambda: QuotaRate(window))

    def queue_connection(self, connection_id: int, listener: str, address: str) -> None:
        """Queue a new connection until `admit_waiting` decides on it."""
        self._get_or_create_acceptor(listener).queue.append(_Client(connection_id, listener, address))

    def add_open_connection(self, connection_id: int, listener: str, address: str) -> None:
        """Count a connection that is open already."""
        self._open[connection_id] = _Client(connection_id, listener, address)
        self._counts[address] = self._counts.get(address, 0) + 1
        self._get_or_create_acceptor(listener).count += 1

    def remove_connection(self, connection_id: int) -> None:
        """Stop counting a connection that has closed."""
        client = self._open.pop(connection_id, None)
        if client is None:
            for acceptor in self._acceptors.values():
                if acceptor.queue and acceptor.queue[0].number == connection_id:
                    acceptor.ready_ms = None
                acceptor.queue = deque(c for c in acceptor.queue if c.number != connection_id)
            return
        self._acceptors[client.listener].count -= 1
        self._counts[client.address] -= 1
        if not self._counts[client.address]:
            del self._counts[client.address]

    def admit_waiting(self, now_ms: int) -> tuple[list[ConnectionVerdict], int | None]:
        """Decide on the waiting connections that no limit delays any longer.

        Returns:
            The decisions, and when to call this method again; None if no connection waits.
        """
        decided: list[ConnectionVerdict] = []
        next_ms: int | None = None
        for name, acceptor in self._acceptors.items():
            while acceptor.queue:
                limits = self._limits(name)
                if acceptor.ready_ms is None:
                    acceptor.ready_ms = now_ms + self._record_and_get_throttle_ms(acceptor, limits, now_ms)
                if now_ms < acceptor.ready_ms:
                    wake_ms = acceptor.ready_ms
                elif acceptor.count < limits.listener_count_max and len(self._open) < limits.count_max:
                    acceptor.ready_ms = None
                    client = acceptor.queue.popleft()
                    decided.append(self._admit_or_reject(acceptor, client, limits, now_ms))
                    continue
                else:
                    wake_ms = now_ms + _LOOK_AGAIN_MS
                next_ms = wake_ms if next_ms is None else min(next_ms, wake_ms)
                break
        return decided, next_ms

    def _get_or_create_acceptor(self, listener: str) -> _Acceptor:
        acceptor = self._acceptors.get(listener)
        if acceptor is None:
            acceptor = self._acceptors[listener] = _Acceptor(self._window)
        return acceptor

    def _record_and_get_throttle_ms(self, acceptor: _Acceptor, limits: ConnectionLimits, now_ms: int) -> int:
        """Count a new connection, and return how long it must wait because of the rates."""
        delay_ms = 0
        for rate, rate_max in ((self._rate, limits.rate_max), (acceptor.rate, limits.listener_rate_max)):
            rate.record(1, now_ms)
            delay_ms = max(delay_ms, rate.throttle_time_ms(rate_max, now_ms))
        return min(delay_ms, self._window.sample_ms)

    def _admit_or_reject(
        self, acceptor: _Acceptor, client: _Client, limits: ConnectionLimits, now_ms: int
    ) -> ConnectionVerdict:
        """Admit a connection if the limits of its address allow it."""
        connection_id = client.number
        address = client.address
        rate_max = limits.address_rates.get(address, limits.address_rates.get(""))
        if rate_max is not None:
            rate = self._rates.get_or_create(address, now_ms)
            rate.record(1, now_ms)
            excess_ms = min(rate.throttle_time_ms(rate_max, now_ms), self._window.sample_ms)
            if excess_ms:
                for meter in (rate, self._rate, acceptor.rate):
                    meter.record(-1, now_ms)
                return ConnectionVerdict(connection_id, admitted=False, delay_ms=excess_ms)
        count_max = limits.address_counts.get(address, limits.address_count_max)
        if self._counts.get(address, 0) >= count_max:
            return ConnectionVerdict(connection_id, admitted=False)
        self.add_open_connection(connection_id, client.listener, address)
        return ConnectionVerdict(connection_id, admitted=True)
