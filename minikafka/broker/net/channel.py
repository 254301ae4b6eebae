"""Requests from one broker to another, as objects in this process.

A channel sends requests in order and delivers responses in order. If a response does not arrive
within the timeout, the channel fails this request and all later ones, as a closed socket does.
Requests that a cut or slow link holds by then still arrive, as they do over TCP.
It never retries; that is up to the caller. `tcp_channel` has the channel between processes.
Counterpart: NetworkClient as brokers use it.
"""

from collections import deque
from collections.abc import Callable
from functools import partial
from typing import Any, Protocol, override

from minikafka.broker.net.links import LinkTable
from minikafka.core.base.clock import Timer, TimeSource
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import KafkaError
from minikafka.core.wire.codec import encode_request, encode_response
from minikafka.faults import Endpoint


class ChannelClosed(ConnectionError):
    """No response will come: the channel timed out, lost its connection or was closed.

    The broker may have handled the request nevertheless.
    """


class InProcessRequestHandler(Protocol):
    """Handles requests as objects, in this process."""

    def handle_request(
        self, api_key: int, version: int, request: object, *, client_id: str, from_broker: bool = False
    ) -> Deferred[Any]:
        """Handle one request; the result may be a `KafkaError`."""
        ...


class PendingRequest(Deferred[Any]):
    """A request without a response yet."""

    __slots__ = ("api_key", "deadline", "early_response", "version")

    def __init__(self, api_key: int, version: int, deadline: float) -> None:
        super().__init__()
        self.api_key = api_key
        self.version = version
        self.deadline = deadline
        # The response, if it arrived before that of an earlier request.
        self.early_response: Deferred[Any] | None = None


class Channel:
    """The common part of both channels: order, timeouts, closing.

    Args:
        source: the sender, as a name for the links.
        target: the receiver.
        timeout_ms: how long to wait for a response.
    """

    def __init__(self, source: Endpoint, target: Endpoint, links: LinkTable, time: TimeSource, timeout_ms: int) -> None:
        self.source = source
        self.target = target
        self.links = links
        self._time = time
        self._timeout = timeout_ms / 1000
        self._pending: deque[PendingRequest] = deque()
        self._watchdog: Timer | None = None
        # Counts resets, so that responses from before a reset are ignored.
        self._connection_generation = 0
        self._closed = False

    def request(self, api_key: int, version: int, request: object) -> Deferred[Any]:
        """Send one request, and return its future response in the same version.

        It fails with `ChannelClosed`, or with the `KafkaError` that the handler raised.
        """
        pending = PendingRequest(api_key, version, self._time.time() + self._timeout)
        if self._closed:
            pending.set_exception(ChannelClosed(f"channel to {self.target} is closed"))
            return pending
        self._pending.append(pending)
        if self._watchdog is None:
            self._watchdog = self._time.call_at(pending.deadline, self._check_request_timeout)
        self._transmit(pending, request)
        return pending

    @property
    def closed(self) -> bool:
        """True after `close`."""
        return self._closed

    def close(self) -> None:
        """Fail all pending requests, and every later one."""
        self._closed = True
        if self._watchdog is not None:
            self._watchdog.cancel()
            self._watchdog = None
        self.reset_connection("closed")

    def on_peer_disconnect(self) -> None:
        """End the connection from the other side.

        The end follows the responses that are on the link, or in the kernel of a paused broker. A peer
        that was paused has sent no further responses.
        """
        links = self.links
        is_behind_data = not (links.is_instant(self.target, self.source) or links.is_traffic_paused(self.target))
        if is_behind_data or links.is_traffic_paused(self.source):
            links.call_on_arrival(self.target, self.source, self._reset_unless_reconnected, self._connection_generation)
        else:
            self.reset_connection("connection lost")

    def _reset_unless_reconnected(self, connection_generation: int) -> None:
        if connection_generation == self._connection_generation:
            self.reset_connection("connection lost")

    def reset_connection(self, reason: str) -> None:
        """Fail all pending requests; later ones use a new connection."""
        self._connection_generation += 1
        failed = self._pending
        self._pending = deque()
        for pending in failed:
            if not pending.done:
                pending.set_exception(ChannelClosed(f"channel to {self.target}: {reason}"))

    def _transmit(self, pending: PendingRequest, request: object) -> None:
        raise NotImplementedError

    def _is_held_by_link(self) -> bool:
        """Return True if a request would now leave this broker, but not arrive at once."""
        return not (self.links.is_instant(self.source, self.target) or self.links.is_traffic_paused(self.source))

    def _remove_pending(self, pending: PendingRequest) -> bool:
        """Remove a request from the queue; return False if it already failed."""
        waiting = self._pending
        if waiting and waiting[0] is pending:
            waiting.popleft()
            return True
        if pending in waiting:
            waiting.remove(pending)
            return True
        return False

    def _check_request_timeout(self) -> None:
        self._watchdog = None
        now = self._time.time()
        if self._pending and self._pending[0].deadline <= now:
            self.reset_connection("timed out")
        # A listener of a failed request may have sent another one, which sets the timer.
        if self._pending and not self._closed and self._watchdog is None:
            self._watchdog = self._time.call_at(self._pending[0].deadline, self._check_request_timeout)


def _response_size_bytes(pending: PendingRequest, done: Deferred[Any]) -> int:
    """Return the size that a response would have on a socket."""
    try:
        response = done.result()
    except Exception:  # noqa: BLE001 - `_deliver_response` passes the error on
        return 0
    return sum(map(len, encode_response(pending.api_key, pending.version, 0, response)))


class MemoryChannel(Channel):
    """Passes requests and responses as objects; record batches are shared, not copied."""

    def __init__(
        self,
        source: Endpoint,
        target: Endpoint,
        links: LinkTable,
        time: TimeSource,
        timeout_ms: int,
        find_handler: Callable[[], InProcessRequestHandler | None],
    ) -> None:
        super().__init__(source, target, links, time, timeout_ms)
        self._find = find_handler
        self._client_id = f"broker-{source}"
        self._peer: InProcessRequestHandler | None = None  # None until a request of this connection arrives

    @override
    def reset_connection(self, reason: str) -> None:
        """Fail all pending requests; later ones use a new connection."""
        self._peer = None
        super().reset_connection(reason)

    @override
    def _transmit(self, pending: PendingRequest, request: object) -> None:
        size = 0
        if self.links.has_bandwidth:
            key = pending.api_key
            version = pending.version
            size = sum(map(len, encode_request(key, version, 0, self._client_id, request)))
        generation = self._connection_generation
        if self.links.has_links and self._peer is not None and self._is_held_by_link():
            deliver = partial(self._deliver_held_request, self._peer)
            self.links.call_on_arrival(self.source, self.target, deliver, pending, request, generation, size=size)
        else:
            self.links.call_on_arrival(
                self.source, self.target, self._deliver_request, pending, request, generation, size=size
            )

    def _deliver_held_request(
        self, peer: InProcessRequestHandler, pending: PendingRequest, request: object, connection_generation: int
    ) -> None:
        """Deliver a request to the process that it was sent to, even if the sender has given up."""
        if self._find() is not peer:
            return
        if connection_generation == self._connection_generation:
            self._deliver_request(pending, request, connection_generation)
        else:
            peer.handle_request(pending.api_key, pending.version, request, client_id=self._client_id, from_broker=True)

    def _deliver_request(self, pending: PendingRequest, request: object, connection_generation: int) -> None:
        if connection_generation != self._connection_generation:
            return
        handler = self._peer = self._find()
        if handler is None:
            self.reset_connection("connection refused")
            return
        answer = handler.handle_request(
            pending.api_key, pending.version, request, client_id=self._client_id, from_broker=True
        )
        answer.on_done(
            lambda done: self.links.call_on_arrival(
                self.target,
                self.source,
                self._deliver_response,
                pending,
                done,
                connection_generation,
                size=_response_size_bytes(pending, done) if self.links.has_bandwidth else 0,
            )
        )

    def _deliver_response(self, pending: PendingRequest, done: Deferred[Any], connection_generation: int) -> None:
        if connection_generation != self._connection_generation:
            return
        pending.early_response = done
        # A listener may reset the channel, which replaces the queue.
        while self._pending and (early_response := self._pending[0].early_response) is not None:
            answer = self._pending.popleft()
            # Break the reference cycle, so that both are freed at once.
            answer.early_response = None
            try:
                value = early_response.result()
            except (KafkaError, ChannelClosed) as error:
                answer.set_exception(error)
            except Exception as error:  # noqa: BLE001 - over TCP it would close the connection
                why = f"the broker closed the connection: {error}"
                answer.set_exception(ChannelClosed(f"channel to {self.target}: {why}"))
                self.reset_connection(why)
            else:
                answer.set_result(value)
