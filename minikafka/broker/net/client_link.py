"""One client connection's share of the links between its client and its broker.

The socket delivers at once, so the broker holds each request, each response and the end of the
connection until it has crossed the link. All three keep their order, as they do in TCP.
"""

from collections.abc import Callable

from minikafka.broker.net.links import LinkTable

HELD_BYTES_MAX = 4 * 1024 * 1024
"""The size of held requests at which a connection stops reading. It is Linux's largest send buffer."""


class ClientLink:
    """The way between a client and a broker, for one connection.

    Create it when the connection opens, and call `identify` with its first request.

    Attributes:
        client: the client id; None until `identify`.
        request_bytes: the size of the requests that have not arrived yet.
        is_connecting: True while the connection's handshake would still wait for a cut to end.
    """

    __slots__ = ("_broker", "_faults_at_opening", "_links", "client", "is_connecting", "request_bytes")

    def __init__(self, links: LinkTable, broker: int) -> None:
        self._links = links
        self._broker = broker
        self._faults_at_opening = links.fault_count
        self.client: str | None = None
        self.request_bytes = 0
        self.is_connecting = False

    def identify(self, client: str) -> None:
        """Set the client id, which selects the links."""
        self.client = client
        self._links.register_client(client)
        self.is_connecting = self._links.was_cut_at(self._faults_at_opening, client, self._broker)

    @property
    def holds_requests(self) -> bool:
        """True if data to the broker would not arrive at once."""
        return self.client is not None and not self._links.is_instant(self.client, self._broker)

    @property
    def holds_responses(self) -> bool:
        """True if data to the client would not arrive at once."""
        return self.client is not None and not self._links.is_instant(self._broker, self.client)

    @property
    def is_cut_to_broker(self) -> bool:
        """True if requests cannot leave the client's machine."""
        return self.client is not None and self._links.is_cut(self.client, self._broker)

    @property
    def is_cut_to_client(self) -> bool:
        """True if responses cannot leave the broker's machine."""
        return self.client is not None and self._links.is_cut(self._broker, self.client)

    @property
    def has_orphan(self) -> bool:
        """True between `keep_socket` and `release_socket`."""
        return self in self._links.orphans

    def send_to_broker(self, on_arrival: Callable[[], None], size: int = 0) -> None:
        """Call a function when `size` bytes that the client sends now reach the broker."""
        assert self.client is not None
        self.request_bytes += size
        self._links.call_on_arrival(self.client, self._broker, self._arrive, on_arrival, size, size=size)

    def send_to_client(self, on_arrival: Callable[[], None], size: int = 0) -> None:
        """Call a function when `size` bytes that the broker sends now reach the client."""
        assert self.client is not None
        self._links.call_on_arrival(self._broker, self.client, self._arrive, on_arrival, 0, size=size)

    def call_after_round_trip(self, step: Callable[[], None]) -> None:
        """Call `step` when the broker can have a reply of the client's kernel; now if the link has no delay."""
        if self.holds_responses:
            self.send_to_client(lambda: self.send_to_broker(step))
        else:
            step()

    def drop_requests(self) -> None:
        """Forget the data that waits for the link to the broker."""
        if self.client is not None:
            for _, size in self._links.remove_waiting(self.client, self._broker, self._arrive):
                self.request_bytes -= size

    def drop_responses(self) -> None:
        """Forget the data that waits for the link to the client."""
        if self.client is not None:
            self._links.remove_waiting(self._broker, self.client, self._arrive)

    def keep_socket(self, reset: Callable[[], None]) -> None:
        """Register a socket that outlives its connection, so that a restore can reset it."""
        self._links.orphans[self] = reset

    def release_socket(self) -> None:
        """Undo `keep_socket`, if it was called."""
        self._links.orphans.pop(self, None)

    def _arrive(self, on_arrival: Callable[[], None], request_bytes: int) -> None:
        self.request_bytes -= request_bytes
        on_arrival()
