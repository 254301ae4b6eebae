"""Passes frames to their handlers, and answers a request that fails as a whole.

The dispatcher handles framing and versions, and finds handlers in the registry. It has code for
only two APIs: it answers ApiVersions requests in unknown versions, and lets Produce requests share
a round of replication. Counterpart: KafkaRequestHandler and KafkaApis.handle.
"""

from collections.abc import Coroutine, Mapping, Sequence
from contextlib import suppress
from functools import partial
from types import CoroutineType
from typing import Any

from minikafka.broker.apis.registry import REGISTERED, CloseConnection, Registration
from minikafka.broker.broker import Broker
from minikafka.broker.context import RequestContext
from minikafka.broker.forwarding import forward_to_controller, uses_former_controller
from minikafka.broker.net.connection import Connection, ResponseSlot
from minikafka.broker.net.links import LinkTable
from minikafka.broker.requests.request_journal import ClientTraffic
from minikafka.broker.shared_rounds import InstantFollowers, SharedRound
from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.errors import ErrorCode, KafkaError, QuorumDataLost
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.wire.codec import RequestHeader, decode_header, decode_request, encode_response
from minikafka.core.wire.primitives import Buffer, FrameError
from minikafka.core.wire.produce import ProduceRequest
from minikafka.core.wire.releases import RELEASES, Release, get_release
from minikafka.core.wire.shapes import build_response, field_or_default
from minikafka.core.wire.similar_produce import SimilarProduceDecoder
from minikafka.core.wire.versions import SERVED, ApiKey
from minikafka.unpatched import asyncio
lazy from minikafka.broker.apis.fault_injection import FaultInjector, FaultyRequest
lazy from minikafka.broker.apis.k18_api_versions import unsupported_version_response
lazy from minikafka.broker.requests.fault_rules import ActiveFault

logger = BrokerLogger(__name__)

_WALL_LEAD_VALID_MS = 100
"""The wall clock can jump, for example when the machine wakes from sleep."""
MANAGEMENT_CLIENT = "minikafka-management"
"""Client id of the cluster's own methods, whose requests skip fault rules and the journal."""

_NO_RESPONSE = "the broker failed to build its response"
_PRODUCE = ApiKey.PRODUCE
"""Each request is compared with it, and the lookup in an enum takes a tenth of a microsecond."""
_HAND_WRITTEN = frozenset((ApiKey.PRODUCE, ApiKey.FETCH))
_INTERNAL = frozenset(key for key in ApiKey if key.internal)
_EVERY_VERSION = {key: range(row.min, row.max + 1) for key, row in SERVED.items()}


class Dispatcher:
    """All requests of one broker, from sockets and from inside the process.

    Args:
        traffic: records the requests of clients, and has their fault rules.
        links: delays and cuts the data of clients; None if another part does that.
    """

    def __init__(self, broker: Broker, traffic: ClientTraffic | None = None, links: LinkTable | None = None) -> None:
        self._broker = broker
        self._traffic = traffic or ClientTraffic()
        self._clients = broker.clients
        self._injector: FaultInjector | None = None
        self._links = links
        self._races = broker.services.races
        self._wall_lead_ms = 0
        self._wall_lead_expires_ms = -1
        self._release = get_release(broker.config.release)
        self.authorizer = broker.authorizer
        self._followers = None if links is None else InstantFollowers(links, broker.services.turns)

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
        """Answer one frame, now or later; malformed and unserved ones close the connection.

        Args:
            listener: name of the listener of the connection.
            from_broker: True also allows the requests that only brokers send.
            has_crossed_link: True if the frame has passed the link between client and broker.
        """
        try:
            header = decode_header(frame)
            if self._links is not None and connection.link is not None and not has_crossed_link:
                if connection.client_id is None:
                    connection.client_id = header.client_id or ""
                    connection.link.identify(connection.client_id)
                if self._links.has_client_links:
                    handle = partial(self.on_frame, frame, connection, slot, listener=listener, has_crossed_link=True)
                    slot.linked_ms = self._broker.clock.monotonic_ms()
                    connection.receive_over_link(handle, len(frame))
                    return
            key, version = header.api_key, header.api_version
            served = _EVERY_VERSION if from_broker else self._release.served
            if version not in served.get(key, ()):
                self._reject_unsupported_version(header, frame, slot)
                return
            request = decode_request(key, version, frame, header.body_position)
        except FrameError as error:
            slot.close_for_client_error(f"it sent an invalid request: {error}", frame)
            return
        now_ms = self._broker.clock.monotonic_ms()
        if now_ms > self._wall_lead_expires_ms:
            self._measure_wall_lead(now_ms)
        slot.time_ms = now_ms + self._wall_lead_ms
        context = RequestContext(
            self._broker,
            version,
            header.client_id,
            connection.number,
            now_ms,
            from_broker,
            client_host=connection.peer_host,
            listener=listener,
            client_port=connection.peer_port,
            session=connection.session,
            authorizer=None if from_broker else self.authorizer,
            connection_record_id=connection.record_id,
        )
        if key == _PRODUCE and connection.record_id:
            context.writes = slot.receipts = []
            context.appends = slot.appends = []
            transit = connection.transit
            context.sent_ms = slot.linked_ms if transit is None else context.received_ms - transit.waited_ms()
        self._handle_decoded_frame(header, request, context, connection, slot, frame)

    def _measure_wall_lead(self, now_ms: int) -> None:
        """Find how far the wall clock is ahead of the monotonic one, so that a request needs only the latter."""
        lead_ms = self._broker.clock.wall_ms() - now_ms
        if abs(lead_ms - self._wall_lead_ms) > 1:  # rounding alone must not make the times go back
            self._wall_lead_ms = lead_ms
        self._wall_lead_expires_ms = now_ms + _WALL_LEAD_VALID_MS

    def _handle_decoded_frame(
        self,
        header: RequestHeader,
        request: Any,
        context: RequestContext,
        connection: Connection,
        slot: ResponseSlot,
        frame: memoryview,
    ) -> None:
        key = header.api_key
        registration = REGISTERED[key]
        client_frame = None if context.from_broker else frame
        if client_frame is not None and self._races is not None:
            try:
                self._races.on_request(registration.key, request, context)
            except KafkaError as error:
                refused: Deferred[Any] = Deferred()
                refused.set_exception(error)
                self._respond_or_close(header, request, refused, slot, client_frame)
                return
        if client_frame is not None and self._traffic.rules is not None:
            faulty = self._match_fault_rules(registration, request, context, connection)
            if faulty is not None:
                self._run_with_faults(faulty, header, client_frame, slot)
                return
        if key == _PRODUCE and connection.has_buffered_bytes and self._may_begin_round(request, context):
            self._share_round(header, request, context, slot, frame)
            return
        if key == _PRODUCE and not (connection.has_shared_round or connection.has_buffered_bytes):
            self._traffic.round_limit.on_single_write(connection.record_id, context.received_ms)
        result = self._run_handler(registration, request, context)
        if isinstance(result, Deferred):
            # DIVERGENCE(responses-await-coordinator): librdkafka sends Metadata just before FindCoordinator, and closes
            # the connection when it has that response. It would lose the second one, and then back off for 50 ms.
            delays = key == ApiKey.FIND_COORDINATOR and self._awaits_offsets_topic(request)
            self._respond_when_done(header, request, result, connection, slot, client_frame, delays_responses=delays)
        else:
            self._send_response(header, request, result, slot, client_frame)

    def _awaits_offsets_topic(self, request: Any) -> bool:
        """Return True if a FindCoordinator request waits while the topic of all groups is being created."""
        broker = self._broker
        is_for_group = not field_or_default(request, "key_type", 0)
        return broker.config.shortcuts_enable and is_for_group and broker.groups.topic not in broker.image.topics

    def _may_begin_round(self, request: ProduceRequest, context: RequestContext) -> bool:
        """Return True if nothing can tell a round from serial requests; `shared_rounds` has the reasons."""
        broker = self._broker
        rules = self._traffic.rules
        return not (
            request.acks != -1
            or request.transactional_id is not None
            or context.from_broker
            or not broker.services.turns.is_empty
            or (rules is not None and rules.active)
            or self._races is not None
            or broker.quotas is not None
            or broker.replicas.throttles.leader.active
            or broker.config.replica_fetch_min_bytes > 1
            or self._links is None
            or self._links.has_client_links
        )

    def _share_round(
        self,
        header: RequestHeader,
        request: ProduceRequest,
        context: RequestContext,
        slot: ResponseSlot,
        frame: memoryview,
    ) -> None:
        """Append a Produce request and the buffered ones that can join its round; respond in order."""
        assert self._followers is not None
        broker = self._broker
        context.shared_round = shared = SharedRound(self._followers, broker.services.turns, broker.clock.wall_ms())
        connection = slot.connection
        connection.has_shared_round = True
        limit = self._traffic.round_limit.for_round(connection.record_id, context.received_ms)
        joined, last = self._append_round(header, request, context, slot, frame, limit)

        def respond_in_order() -> None:
            for handled in joined:
                self._send_response(*handled)
            if last is not None:
                self._respond_when_done(*last)

        def respond_and_unmute(_: object = None) -> None:
            respond_in_order()
            if len(joined) == limit:
                broker.services.turns.call_in_own_turn(connection.unmute)  # other clients come first
            else:
                connection.unmute()

        committed = shared.replicate(broker.replicas, context.received_ms + max(0, request.timeout_ms))
        if committed is None and len(joined) != limit:
            respond_in_order()
            return
        connection.mute()
        if committed is None:
            respond_and_unmute()
        else:
            committed.on_done(respond_and_unmute)

    def _append_round(
        self,
        header: RequestHeader,
        request: ProduceRequest,
        context: RequestContext,
        slot: ResponseSlot,
        frame: memoryview,
        limit: int | None,
    ) -> tuple[Sequence[tuple[Any, ...]], tuple[Any, ...] | None]:
        """Return the arguments for the responses of the requests that have joined, and of one that could not."""
        connection, time_ms = slot.connection, slot.time_ms
        registration = REGISTERED[ApiKey.PRODUCE]
        similar = SimilarProduceDecoder(header, request, frame)
        joined = []
        last = None
        while True:
            result = self._run_handler(registration, request, context)
            if isinstance(result, Deferred):
                last = (header, request, result, connection, slot, frame)
                break
            joined.append((header, request, result, slot, frame))
            if len(joined) == limit:
                break
            # Any other frame stays in the buffer, and goes to `on_frame` after the round.
            if (following := connection.peek_frame()) is None or (decoded := similar.decode(following)) is None:
                break
            header, request = decoded
            frame, slot = following, connection.take_frame(following)
            slot.time_ms = time_ms
            context.writes = slot.receipts = []
            context.appends = slot.appends = []
        if joined and similar.has_same_topic:  # the history of clients needs only the last request, and their number
            for _, _, _, slot, _ in joined:
                slot.request_count = 0
            slot.request_count = len(joined)
        return joined, last

    def _respond_when_done(
        self,
        header: RequestHeader,
        request: Any,
        result: Deferred[Any],
        connection: Connection,
        slot: ResponseSlot,
        client_frame: memoryview | None,
        *,
        delays_responses: bool = False,
    ) -> None:
        """Respond when the value is set.

        As in Kafka, the client's next request on this connection waits until then. Brokers limit
        their own requests in flight.
        """
        mutes = client_frame is not None and not result.done
        if mutes:
            connection.mute(delays_responses=delays_responses)

        def on_handler_done(done: Deferred[Any]) -> None:
            self._respond_or_close(header, request, done, slot, client_frame)
            if mutes:
                connection.unmute()

        result.on_done(on_handler_done)

    def handle_request(
        self, api_key: int, version: int, request: object, *, client_id: str, from_broker: bool = False
    ) -> Deferred[Any]:
        """Answer one request given as an object, with a response object of `version`.

        An error of the whole request becomes a response if the API has a field for it;
        otherwise the value fails with the `KafkaError`, or with `CloseConnection`.
        """
        if api_key in _INTERNAL and not from_broker:
            refused: Deferred[Any] = Deferred()
            refused.set_exception(CloseConnection(f"api key {api_key} is for brokers"))
            return refused
        now_ms = self._broker.clock.monotonic_ms()
        context = RequestContext(self._broker, version, client_id, 0, now_ms, from_broker)
        registration = REGISTERED[api_key]
        is_client = not from_broker and client_id != MANAGEMENT_CLIENT
        handle = self._call_for_in_process_client if is_client else self._handle_request_object
        if api_key != _PRODUCE:
            return handle(registration, request, context)
        writes = context.writes = []
        context.appends = []

        def note_response(response: Any) -> Any:
            self._clients.writes.on_answered(writes)
            return response

        return map_deferred(handle(registration, request, context), note_response)

    def _handle_request_object(
        self, registration: Registration, request: Any, context: RequestContext
    ) -> Deferred[Any]:
        """Run a request that came as an object."""
        api_key = registration.key
        version = context.api_version
        from_broker = context.from_broker
        result = self._run_handler(registration, request, context)
        if self._broker.observer is not None:
            result = self._report_response_to_observer(api_key, version, request, result, from_broker)
        waits = isinstance(result, Deferred)
        if waits and api_key in _HAND_WRITTEN and not result.done:
            # A waiting produce or fetch is never refused as a whole, and needs no conversion.
            waiting: Deferred[Any] = result
            return waiting
        answer: Deferred[Any] = Deferred()
        if not waits:
            answer.set_result(to_response_object(api_key, version, result))
            return answer

        def on_handler_done(done: Deferred[Any]) -> None:
            try:
                value = self._result_or_error_response(registration, request, version, done)
                response = to_response_object(api_key, version, value)
            except Exception as error:
                answer.set_exception(error)
                return
            answer.set_result(response)

        result.on_done(on_handler_done)
        return answer

    def _call_for_in_process_client(
        self, registration: Registration, request: Any, context: RequestContext
    ) -> Deferred[Any]:
        """Answer a request that a client in this process sent as an object."""
        if self._races is not None:
            self._races.end()  # this client sees the current state, so no other may see a former one afterwards
        header = RequestHeader(registration.key, context.api_version, 0, context.client_id, 0)
        if context.received_ms > self._wall_lead_expires_ms:
            self._measure_wall_lead(context.received_ms)
        time_ms = context.received_ms + self._wall_lead_ms
        faulty = self._match_fault_rules(registration, request, context, None)
        if faulty is None:
            answer = self._handle_request_object(registration, request, context)
        else:
            answer = self._get_fault_injector().handle_with_faults(faulty)
        faults = () if faulty is None else faulty.injection.faults
        later: Deferred[Any] = Deferred()

        def record_in_journal(done: Deferred[Any]) -> None:
            journal, broker, appends = self._traffic.journal, self._broker.node_id, context.appends
            try:
                response = done.result()
                entry = journal.add_in_process_request(broker, header, request, response, faults, time_ms, appends)
            except BaseException as error:
                with suppress(AttributeError, TypeError):  # a field has the wrong type, which `error` reports
                    journal.add_in_process_request(broker, header, request, None, faults, time_ms, appends)
                later.set_exception(error)
                return
            self._clients.on_exchange(0, request, entry, header)
            later.set_result(response)

        answer.on_done(record_in_journal)
        return later

    def _get_fault_injector(self) -> FaultInjector:
        if self._injector is None:
            assert self._traffic.rules is not None
            self._injector = FaultInjector(self._broker, self._traffic.rules, self._run_without_faults)
        return self._injector

    def _match_fault_rules(
        self, registration: Registration, request: Any, context: RequestContext, connection: Connection | None
    ) -> FaultyRequest | None:
        """Return the request with the faults to inject, or None if no rule fires."""
        if self._traffic.rules is None or not self._traffic.rules.active:
            return None
        injection = self._get_fault_injector().choose_faults(registration.key, request, context.client_id)
        if injection is None:
            return None
        return FaultyRequest(injection, registration, request, context, connection)

    def _run_with_faults(
        self, faulty: FaultyRequest, header: RequestHeader, frame: memoryview, slot: ResponseSlot
    ) -> None:
        """Answer a request from a socket as the fault rules decide."""
        request = faulty.request
        faults = faulty.injection.faults

        def on_handler_done(done: Deferred[Any]) -> None:
            try:
                response = done.result()
            except (KafkaError, CloseConnection, asyncio.CancelledError) as error:
                logger.debug("closing a connection: %s", error)
                self._record_close(header, frame, request, str(error), slot, faults)
                slot.close_instead_of_responding(str(error))
                return
            self._write_response(header, request, response, slot, frame, faults)

        self._get_fault_injector().handle_with_faults(faulty).on_done(on_handler_done)

    def _run_without_faults(self, faulty: FaultyRequest) -> Deferred[Any]:
        """Run a request; the value is its response object, or None for a request without one."""
        answer: Deferred[Any] = Deferred()
        registration = faulty.registration
        request = faulty.request
        version = faulty.context.api_version

        def on_handler_done(done: Deferred[Any]) -> None:
            try:
                value = self._result_or_error_response(registration, request, version, done)
                response = to_response_object(registration.key, version, value)
            except (KafkaError, CloseConnection) as error:
                answer.set_exception(error)
                return
            except Exception as error:
                self._report_failure(registration.key, error)
                answer.set_exception(CloseConnection(_NO_RESPONSE))
                return
            observer = self._broker.observer
            if observer is not None and faulty.delivers_real_response:
                observer.on_response_ready(registration.key, version, request, value, False)
            answer.set_result(response)

        result = self._run_handler(registration, request, faulty.context)
        if not isinstance(result, Deferred):
            value = result
            result = Deferred()
            result.set_result(value)
        result.on_done(on_handler_done)
        return answer

    def _report_response_to_observer(
        self, api_key: int, version: int, request: Any, result: Any, from_broker: bool
    ) -> Any:
        """Return the value of `result` unchanged, after passing it to the observer."""
        observer = self._broker.observer
        assert observer is not None
        if not isinstance(result, Deferred):
            observer.on_response_ready(api_key, version, request, result, from_broker)
            return result
        later: Deferred[Any] = Deferred()

        def report_response(done: Deferred[Any]) -> None:
            try:
                value = done.result()
            except BaseException as error:
                later.set_exception(error)
                return
            observer.on_response_ready(api_key, version, request, value, from_broker)
            later.set_result(value)

        result.on_done(report_response)
        return later

    def _run_handler(self, registration: Registration, request: Any, context: RequestContext) -> Any:
        """Return the handler's value or a `Deferred` of it; an error is a failed `Deferred`."""
        try:
            if registration.controller and not is_for_own_controller(registration.key, context):
                if context.from_broker:
                    # Do not forward a broker's request: that broker must find the controller.
                    raise KafkaError(ErrorCode.NOT_CONTROLLER)
                return self._broker.work.spawn(
                    forward_to_controller(
                        self._broker.services,
                        registration.key,
                        context.api_version,
                        request,
                        context.forwarded_client,
                        is_management=context.client_id == MANAGEMENT_CLIENT,
                    )
                )
            result = registration.handler(request, context)
            if isinstance(result, CoroutineType):
                coroutine: Coroutine[Any, Any, Any] = result
                return self._broker.work.spawn(coroutine)
            return result
        except Exception as error:
            failed: Deferred[Any] = Deferred()
            failed.set_exception(error)
            return failed

    def _respond_or_close(
        self,
        header: RequestHeader,
        request: Any,
        done: Deferred[Any],
        slot: ResponseSlot,
        client_frame: memoryview | None,
    ) -> None:
        registration = REGISTERED[header.api_key]
        try:
            value = self._result_or_error_response(registration, request, header.api_version, done)
        except (KafkaError, CloseConnection) as error:
            logger.debug("closing a connection: %s", error)
            if client_frame is not None:
                self._record_close(header, client_frame, request, str(error) or "the broker stops", slot)
            slot.close(str(error))
            return
        except Exception as error:
            self._report_failure(registration.key, error)
            slot.close_instead_of_responding(_NO_RESPONSE)
            return
        self._send_response(header, request, value, slot, client_frame)

    def _record_close(
        self,
        header: RequestHeader,
        frame: memoryview,
        request: Any,
        reason: str,
        slot: ResponseSlot,
        faults: Sequence[ActiveFault] = (),
    ) -> None:
        """Record a client's request that ends its connection instead of getting a response."""
        journal, broker, connection = self._traffic.journal, self._broker.node_id, slot.connection.record_id
        entry = journal.add_socket_request(
            broker, header, frame, request, reason, None, faults, connection, slot.time_ms, slot.appends
        )
        if connection and header.api_key == ApiKey.PRODUCE:  # its records may be stored all the same
            self._clients.on_exchange(connection, request, entry, header)

    def _result_or_error_response(
        self, registration: Registration, request: Any, version: int, done: Deferred[Any]
    ) -> Any:
        """Return the handler's value or its error response; raise if the API has none."""
        try:
            return done.result()
        except KafkaError as error:
            refusal = error
        except (CloseConnection, asyncio.CancelledError) as error:
            raise CloseConnection(str(error)) from error
        except Exception as error:
            self._report_failure(registration.key, error)
            refusal = KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR, type(error).__name__)
        if registration.on_error is None:
            raise refusal
        return registration.on_error(request, refusal, version)

    def _report_failure(self, key: ApiKey, error: Exception) -> None:
        """Report an error that is not a refusal of the request."""
        if isinstance(error, (MemoryError, QuorumDataLost)):
            # The command line's exception handler ends the process.
            context = {"message": f"{key.name} failed", "exception": error}
            asyncio.get_running_loop().call_exception_handler(context)
        else:
            logger.error("%s failed", key.name, exc_info=error)
        if self._broker.observer is not None:
            self._broker.observer.on_handler_failed(key, error)

    def _send_response(
        self, header: RequestHeader, request: Any, value: Any, slot: ResponseSlot, client_frame: memoryview | None
    ) -> None:
        """Send a response.

        Args:
            client_frame: the request; None if a broker sent it.
        """
        if slot.connection.closed:
            self._abandon_writes(slot)
            return
        observer = self._broker.observer
        if observer is not None:
            from_broker = client_frame is None
            observer.on_response_ready(header.api_key, header.api_version, request, value, from_broker)
        self._write_response(header, request, value, slot, client_frame)

    def _abandon_writes(self, slot: ResponseSlot) -> None:
        """Report the writes of a request that has outlasted its connection."""
        if slot.receipts:
            self._clients.writes.on_connection_ended(self._broker.node_id, slot.connection.record_id)

    def _note_response_after_end(self, slot: ResponseSlot, buffers: Sequence[Buffer]) -> None:
        if slot.connection.closed:
            self._abandon_writes(slot)
        if slot.connection.client_has_left and buffers:
            slot.connection.note_response_to_closed_socket()

    def _write_response(
        self,
        header: RequestHeader,
        request: Any,
        value: Any,
        slot: ResponseSlot,
        client_frame: memoryview | None,
        faults: Sequence[ActiveFault] = (),
    ) -> None:
        """Encode a response, pass it to the connection and record it."""
        if value is None:
            buffers: Sequence[Buffer] = ()
            response = None
        else:
            key = header.api_key
            version = header.api_version
            try:
                response = value if key in _HAND_WRITTEN else to_response_object(key, version, value)
                buffers = encode_response(key, version, header.correlation_id, response)
            except Exception as error:
                self._report_failure(REGISTERED[key].key, error)
                slot.close_instead_of_responding(_NO_RESPONSE)
                return
            if client_frame is not None and self._races is not None:
                self._races.on_response(REGISTERED[key].key, request, response, self._broker.image)
        connection = slot.connection
        if has_ended := connection.closed or connection.client_has_left:
            self._note_response_after_end(slot, buffers)
        links = self._links
        if links is not None and links.has_client_links and connection.link is not None and not connection.closed:
            connection.link.send_to_client(partial(slot.set_response, buffers), sum(map(len, buffers)))
        else:
            slot.set_response(buffers)
        if client_frame is not None:
            if connection.client_has_left and header.api_key in (ApiKey.FETCH, ApiKey.SHARE_FETCH):
                buffers, response = (), None  # a fetch can outlast its consumer, which then gets none of the records
            broker, record_id = self._broker.node_id, connection.record_id
            entry = self._traffic.journal.add_socket_request(
                broker, header, client_frame, request, buffers, response, faults, record_id, slot.time_ms, slot.appends
            )
            if has_ended and buffers and entry is not None:
                self._traffic.journal.note_unreceived(entry)
            if record_id and slot.request_count:
                self._clients.on_exchange(record_id, request, entry, header, slot.request_count)

    def _reject_unsupported_version(self, header: RequestHeader, frame: memoryview, slot: ResponseSlot) -> None:
        """Close the connection, or answer ApiVersions in version 0 with UNSUPPORTED_VERSION."""
        if header.api_key != ApiKey.API_VERSIONS:
            reason, other = _describe_unsupported_version(header.api_key, header.api_version, self._release)
            if other is not None:
                self._traffic.journal.add_unsupported_request(reason, other)
                reason += f'; use another release of the client, or version="{other}"'
            slot.close_for_client_error(reason, frame)
            return
        response = build_response(ApiKey.API_VERSIONS, 0, unsupported_version_response(self._release))
        slot.set_response(encode_response(ApiKey.API_VERSIONS, 0, header.correlation_id, response))


def _describe_unsupported_version(key: int, version: int, release: Release) -> tuple[str, str | None]:
    """Describe a request that a release does not serve, and name a release that serves it."""
    served = release.served.get(key)
    has = f"v{served[0]} to v{served[-1]}" if served else "no version of it for clients"
    text = f"it sent {SERVED[key].pascal_case_name} v{version}, and Kafka {release.name} serves {has}"
    others = (name for name in reversed(RELEASES) if version in get_release(name).served.get(key, ()))
    return text, next(others, None)


def to_response_object(api_key: int, version: int, value: Any) -> Any:
    """Convert a handler's value to the response object that a decoding client would get."""
    if api_key not in _HAND_WRITTEN and isinstance(value, Mapping):
        return build_response(api_key, version, value)
    return value


def is_for_own_controller(api_key: int, context: RequestContext) -> bool:
    """Return True if this broker is the active controller, and need not forward the request."""
    broker = context.broker
    is_management = context.client_id == MANAGEMENT_CLIENT
    return broker.is_controller and (
        context.from_broker or not uses_former_controller(broker.services, api_key, is_management=is_management)
    )
