"""Dispatches the requests of clients while there are quotas.

A client that exceeds a quota gets its response at once, with the throttle time in it, and the
broker handles its next request when that time has passed (KIP-219). Counterparts:
kafka.server.RequestHandlerHelper, org.apache.kafka.server.quota.ThrottledChannel, and the quotas in
KafkaApis.handleProduceRequest and handleFetchRequest.

DIVERGENCE(client-quotas): the time of a request is that until its handler returns or waits. A member
of a share group that exceeds its quota gets the records nevertheless.
"""

from collections.abc import Callable, Sequence
from typing import Any, override

from minikafka.broker.apis.dispatch import Dispatcher, to_response_object
from minikafka.broker.apis.registry import Registration
from minikafka.broker.broker import Broker
from minikafka.broker.context import RequestContext
from minikafka.broker.net.connection import Buffer, Connection, ResponseSlot
from minikafka.broker.net.links import LinkTable
from minikafka.broker.purgatory import Alarm
from minikafka.broker.requests.request_journal import ClientTraffic
from minikafka.core.wire.codec import RequestHeader, decode_header, encode_response
from minikafka.core.wire.fetch import FINAL_EPOCH, INITIAL_EPOCH, FetchRequest, FetchResponse
from minikafka.core.wire.message_fields import replace_fields, throttle_ms_of, with_throttle_ms
from minikafka.core.wire.primitives import FrameError
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.broker.requests.fault_rules import ActiveFault

_READING = (ApiKey.FETCH, ApiKey.SHARE_FETCH)
_FLEXIBLE_FETCH = 12


class _ThrottledResponseSlot(ResponseSlot):
    """The slot of a request whose client has a quota: it mutes the connection.

    Args:
        slot: the slot that receives the response.
        pause: calls a function after some milliseconds.

    Attributes:
        busy_s: seconds that the broker has worked on the request; None while it still does.
        throttle_ms: how long the next request has to wait after the response.
    """

    __slots__ = ("_call_later", "_mutes", "_slot", "busy_s", "started_s", "throttle_ms")

    def __init__(
        self,
        connection: Connection,
        slot: ResponseSlot,
        started_s: float,
        pause: Callable[[int, Callable[[], None]], None],
    ) -> None:
        super().__init__(connection)
        self.started_s = started_s
        self.busy_s: float | None = None
        self.throttle_ms = 0
        self.linked_ms = slot.linked_ms
        self._slot = slot
        self._call_later = pause
        self._mutes = False

    @override
    def set_response(self, buffers: Sequence[Buffer]) -> None:
        """Set the response; unmute the connection, now or later."""
        self.done = True
        self._slot.receipts = self.receipts
        self._slot.set_response(buffers)
        if self.throttle_ms:
            self.mute_connection()
            self._call_later(self.throttle_ms, self.connection.unmute)
        elif self._mutes:
            self.connection.unmute()

    def mute_connection(self) -> None:
        """Handle no further request until this one has its response."""
        if not self._mutes:
            self._mutes = True
            self.connection.mute()

    @override
    def close_instead_of_responding(self, reason: str = "") -> None:
        """Close the connection instead of responding, after the responses to earlier requests."""
        self._slot.close_instead_of_responding(reason)


class QuotaDispatcher(Dispatcher):
    """Dispatches the requests of clients, and measures them against the broker's quotas.

    Args:
        time_s: returns seconds on the clock that measures the work of the broker.
    """

    def __init__(
        self, broker: Broker, traffic: ClientTraffic | None, links: LinkTable | None, time_s: Callable[[], float]
    ) -> None:
        super().__init__(broker, traffic, links)
        assert broker.quotas is not None
        self._quotas = broker.quotas
        self._time_s = time_s

    @override
    def on_frame(
        self,
        frame: memoryview,
        connection: Connection,
        slot: ResponseSlot,
        *,
        listener: str = "",
        from_broker: bool = False,
        has_crossed_link: bool = False,
    ) -> None:
        """Answer one frame of a client; see `Dispatcher.on_frame`."""
        # A frame that has to pass a link comes here again after that.
        has_arrived = has_crossed_link or self._links is None or not self._links.has_client_links
        limited: _ThrottledResponseSlot | None = None
        if has_arrived and self._has_quota(frame, connection):
            slot = limited = _ThrottledResponseSlot(connection, slot, self._time_s(), self._call_later)
        super().on_frame(
            frame, connection, slot, listener=listener, from_broker=from_broker, has_crossed_link=has_crossed_link
        )
        if limited is not None and not limited.done:
            limited.busy_s = self._time_s() - limited.started_s
            limited.mute_connection()

    def _has_quota(self, frame: memoryview, connection: Connection) -> bool:
        try:
            client_id = decode_header(frame).client_id
        except FrameError:
            return False
        return self._quotas.has_limit(connection.session.principal.name, client_id or "")

    def _call_later(self, delay_ms: int, action: Callable[[], None]) -> None:
        deadline_ms = self._broker.clock.monotonic_ms() + delay_ms
        self._broker.purgatory.watch(Alarm(deadline_ms, action), (), deadline_ms)

    @override
    def _run_handler(self, registration: Registration, request: Any, context: RequestContext) -> Any:
        """Run a handler; a consumer gets at most what its quota allows at once."""
        context.quotas = self._quotas
        if registration.key in _READING:
            client_id = context.client_id or ""
            burst = self._quotas.fetched.max_burst_for(context.principal.name, client_id)
            if burst is not None and burst < request.max_bytes:
                request = replace_fields(request, max_bytes=int(burst))
        return super()._run_handler(registration, request, context)

    @override
    def _send_response(
        self, header: RequestHeader, request: Any, value: Any, slot: ResponseSlot, client_frame: memoryview | None
    ) -> None:
        """Send a response; a Fetch response has no records if the client exceeds a quota."""
        if isinstance(slot, _ThrottledResponseSlot) and not slot.connection.closed:
            assert client_frame is not None
            slot.throttle_ms = self._record_usage(header, request, value, slot, len(client_frame))
            if slot.throttle_ms and header.api_key == ApiKey.FETCH and not value.error_code:
                value = self._empty_throttled_fetch_response(request, value)
        super()._send_response(header, request, value, slot, client_frame)

    @override
    def _write_response(
        self,
        header: RequestHeader,
        request: Any,
        value: Any,
        slot: ResponseSlot,
        client_frame: memoryview | None,
        faults: Sequence[ActiveFault] = (),
    ) -> None:
        """Encode a response with the time for which the client is throttled."""
        if value is not None and isinstance(slot, _ThrottledResponseSlot) and slot.throttle_ms:
            value = with_throttle_ms(to_response_object(header.api_key, header.api_version, value), slot.throttle_ms)
        super()._write_response(header, request, value, slot, client_frame, faults)

    def _record_usage(
        self, header: RequestHeader, request: Any, value: Any, slot: _ThrottledResponseSlot, size: int
    ) -> int:
        """Charge a request to the quotas, and return the throttle time in milliseconds."""
        quotas = self._quotas
        key = header.api_key
        client = slot.connection.session.principal.name, header.client_id or ""
        now_ms = self._broker.clock.monotonic_ms()
        throttle_ms = 0
        if value is not None:  # as in Kafka, a request without a response costs no time
            busy_s = slot.busy_s
            if busy_s is None:
                busy_s = self._time_s() - slot.started_s
            # The controller has counted partitions, and written the throttle time.
            throttle_ms = max(
                throttle_ms_of(value), quotas.busy.record_and_get_throttle_ms(*client, busy_s * 100, now_ms)
            )
        if key == ApiKey.PRODUCE:
            return max(throttle_ms, quotas.produced.record_and_get_throttle_ms(*client, size, now_ms))
        if key in _READING and quotas.fetched.limit_for(*client) is not None:
            size = _response_size(header, value)
            throttle_ms = max(throttle_ms, quotas.fetched.record_and_get_throttle_ms(*client, size, now_ms))
            if throttle_ms and key == ApiKey.FETCH:
                quotas.fetched.unrecord_usage(*client, size, now_ms)
        return throttle_ms

    def _empty_throttled_fetch_response(self, request: FetchRequest, response: FetchResponse) -> FetchResponse:
        """Return the response without records; the client's next request gets them.

        As in Kafka, a request that would begin a fetch session begins none.
        """
        sessions = self._broker.fetch_sessions
        session = sessions.peek(response.session_id)
        if session is None or request.session_epoch in (INITIAL_EPOCH, FINAL_EPOCH):
            sessions.remove(response.session_id)
            return FetchResponse(topics=[])
        for topic in response.topics:
            for partition in topic.partitions:
                session.mark_for_resend(topic.name, topic.topic_id, partition.index)
        return FetchResponse(session_id=response.session_id, topics=[])


def _response_size(header: RequestHeader, value: Any) -> int:
    """Return the size of a response as Kafka counts it: with its length, without its header."""
    key = header.api_key
    version = header.api_version
    is_flexible = key != ApiKey.FETCH or version >= _FLEXIBLE_FETCH
    buffers = encode_response(key, version, 0, to_response_object(key, version, value))
    return sum(map(len, buffers)) - (5 if is_flexible else 4)
