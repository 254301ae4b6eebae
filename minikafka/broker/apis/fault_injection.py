"""Applies the fault rules that match a client's request.

Rules of this file
    An error without `after` prevents the effect of the request: the handler gets the request
    without the parts that fail, and the errors are added to its response.
    Fetch is the exception, because reading has no effect and a fetch session counts its
    requests: the handler reads everything, and the errors replace the records.
    A request that waits, is throttled or loses its response mutes its connection, as every
    request does in Kafka. So later requests take effect after that request, or never.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, TypeAlias

from msgspec import structs

from minikafka.broker.apis.producer_writes import note_faulty_produce
from minikafka.broker.apis.registry import CloseConnection, Registration
from minikafka.broker.context import RequestContext
from minikafka.broker.purgatory import Alarm, Condition, wait_for
from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.broker.requests.fault_rules import ActiveFault, FaultRules, InjectedError, InjectedFaults
from minikafka.broker.requests.request_parts import ResourceRef, remove_resources, resources_named_in
from minikafka.broker.requests.response_errors import INJECTED, build_error_response, has_error_field_for, merge_errors
from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.wire.codec import RequestHeader
from minikafka.core.wire.message_fields import replace_fields, with_throttle_ms
from minikafka.core.wire.shapes import build_response
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.broker.broker import Broker
lazy from minikafka.broker.net.connection import Connection

# Kafka answers these requests with errors per partition or topic. Their responses have no error
# for the whole request, or only one that clients expect in rare cases.
_ALWAYS_IN_PARTS = (ApiKey.PRODUCE, ApiKey.FETCH, ApiKey.METADATA)
_WHOLE_ERRORS = (
    ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
    ErrorCode.INVALID_FETCH_SESSION_EPOCH,
    ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR,
    ErrorCode.REBOOTSTRAP_REQUIRED,
)
_WITH_TOPIC_ERRORS = (ApiKey.METADATA, ApiKey.DESCRIBE_TOPIC_PARTITIONS)
# Longer than any test: a held request waits until its rule is released or the broker stops.
_HELD_MS = 10 * 365 * 86_400_000


@dataclass(frozen=True, slots=True)
class FaultyRequest:
    """A request that matches fault rules.

    Attributes:
        connection: None if the client is in this process.
    """

    injection: InjectedFaults
    registration: Registration
    request: Any
    context: RequestContext
    connection: Connection | None

    @property
    def api_key(self) -> ApiKey:
        """The API."""
        return self.registration.key

    @property
    def delivers_real_response(self) -> bool:
        """True if the client gets the broker's own answer, perhaps late."""
        gone = self.connection is not None and self.connection.closed
        return not self.injection.errors and self.injection.dropped is None and not gone


Answer: TypeAlias = Callable[[FaultyRequest], Deferred[Any]]
"""Runs a request; the value is the response object, or None for a request without a response."""


class FaultInjector:
    """Applies the fault rules of a cluster to the requests of one broker.

    Args:
        answer: runs a request without faults.
    """

    def __init__(self, broker: Broker, rules: FaultRules, answer: Answer) -> None:
        self._broker = broker
        self._rules = rules
        self._answer = answer

    def choose_faults(self, key: ApiKey, request: Any, client_id: str | None) -> InjectedFaults | None:
        """Return what the rules do to a request, or None if no rule fires."""
        return self._rules.choose_faults(
            key, self._broker.node_id, client_id, lambda: self._requested_resources(key, request)
        )

    def _requested_resources(self, key: ApiKey, request: Any) -> Sequence[ResourceRef]:
        """Return the parts of a request, with the names and ids of topics that exist."""
        parts = dict.fromkeys(map(self._fill_in_topic_name_and_id, resources_named_in(request)))
        if key == ApiKey.FETCH:
            session = self._broker.fetch_sessions.peek(request.session_id)
            for target in () if session is None else session.targets.values():
                part = ResourceRef(None, None, target.topic, target.topic_id, target.index)
                parts[self._fill_in_topic_name_and_id(part)] = None
        return tuple(parts)

    def _fill_in_topic_name_and_id(self, part: ResourceRef) -> ResourceRef:
        image = self._broker.image
        if part.topic is None and part.topic_id is not None:
            return part._replace(topic=image.topic_names.get(part.topic_id))
        if part.topic is not None and part.topic_id is None:
            topic = image.topics.get(part.topic)
            return part if topic is None else part._replace(topic_id=topic.topic_id)
        return part

    def handle_with_faults(self, faulty: FaultyRequest) -> Deferred[Any]:
        """Run a request with its faults; the value is a response object, or None without one."""
        injection = faulty.injection
        connection = faulty.connection
        waits = any(fault.rule.delay or fault.rule.hold for fault in injection.faults)
        if connection is not None:
            connection.mute()
        answer = (
            self._broker.work.spawn(self._run_with_delays(faulty)) if waits else self._run_and_inject_faults(faulty)
        )
        if faulty.api_key == ApiKey.PRODUCE and faulty.request.acks:
            answer = _note_outcome_of_produce(answer, faulty, was_held=waits)
        if connection is None or injection.dropped:
            return answer
        return self._unmute_after_response(answer, faulty)

    def _unmute_after_response(self, answer: Deferred[Any], faulty: FaultyRequest) -> Deferred[Any]:
        """Pass the response on, and unmute the connection after any throttle time."""
        later: Deferred[Any] = Deferred()
        throttle_s = faulty.injection.throttle_s
        connection = faulty.connection
        assert connection is not None

        def respond_and_unmute(done: Deferred[Any]) -> None:
            try:
                value = done.result()
            except BaseException as error:  # noqa: BLE001 - passed on to the listener
                later.set_exception(error)
                return
            later.set_result(value)
            if throttle_s:
                deadline_ms = self._broker.clock.monotonic_ms() + round(throttle_s * 1000)
                alarm = Alarm(deadline_ms, connection.unmute)
                self._broker.purgatory.watch(alarm, (), deadline_ms)
            else:
                connection.unmute()

        answer.on_done(respond_and_unmute)
        return later

    async def _run_with_delays(self, faulty: FaultyRequest) -> Any:
        context, key = faulty.context, object()
        header = RequestHeader(faulty.api_key, context.api_version, 0, context.client_id, 0)
        received = (0, self._broker.clock.wall_ms(), self._broker.node_id, header, faulty.request)
        self._rules.waiting[key] = (*received, None, faulty.injection.faults, 0, context.appends, 0)
        try:
            return await self._wait_and_run(faulty)
        finally:
            del self._rules.waiting[key]

    async def _wait_and_run(self, faulty: FaultyRequest) -> Any:
        await self._wait_for_delays_and_holds(faulty.injection, after_handler=False)
        for fault in faulty.injection.faults_holding_request(after_handler=False):
            if fault.drops_held:
                faulty.injection.dropped = fault.rule
        now_ms, sent_ms = self._broker.clock.monotonic_ms(), faulty.context.sent_ms or faulty.context.received_ms
        late = replace(faulty, context=structs.replace(faulty.context, received_ms=now_ms, sent_ms=sent_ms))
        value = await wait_for(self._run_and_inject_faults(late))
        await self._wait_for_delays_and_holds(faulty.injection, after_handler=True)
        return value

    async def _wait_for_delays_and_holds(self, injection: InjectedFaults, *, after_handler: bool) -> None:
        delay_s = injection.delay_s(after_handler=after_handler)
        if delay_s:
            await self._broker.purgatory.sleep(round(delay_s * 1000))
        for fault in injection.faults_holding_request(after_handler=after_handler):
            await wait_for(self._wait_until_hold_ends(fault))

    def _wait_until_hold_ends(self, fault: ActiveFault) -> Deferred[bool]:
        """Return a value that is set at the end of a hold."""
        condition = Condition(fault)
        fault.on_release.append(condition.notify_watchers)
        deadline_ms = self._broker.clock.monotonic_ms() + _HELD_MS
        return self._broker.purgatory.wait_until(lambda: fault.released, (condition,), deadline_ms)

    def _run_and_inject_faults(self, faulty: FaultyRequest) -> Deferred[Any]:
        """Run the request as far as the rules let it, and write their errors into the response."""
        injection = faulty.injection
        version = faulty.context.api_version
        dropped = injection.dropped
        if dropped is not None and not dropped.after:
            return _close_connection(dropped)
        whole = next((e for e in injection.errors if _fails_whole_request(e, faulty.api_key, version)), None)
        if whole is not None and not whole.rule.after:
            return _error_response(whole, faulty)
        if faulty.api_key == ApiKey.FETCH and (dropped is not None or injection.errors):
            faulty.context.is_replaced = injection.replaces_records
        answer = self._run_with_partial_errors(faulty) if whole is None and injection.errors else self._answer(faulty)

        def apply_to_response(response: Any) -> Any:
            if dropped is not None:
                raise CloseConnection(str(dropped))
            if whole is not None:
                return _error_response(whole, faulty).result()
            if injection.throttle_s:
                return with_throttle_ms(response, round(injection.throttle_s * 1000))
            return response

        return map_deferred(answer, apply_to_response)

    def _run_with_partial_errors(self, faulty: FaultyRequest) -> Deferred[Any]:
        """Run the request without the parts that fail, and add their errors to the response."""
        key = faulty.api_key
        version = faulty.context.api_version
        request = faulty.request
        errors = faulty.injection.errors
        everything = self._requested_resources(key, request)
        failing = [(error, everything if error.parts is None else error.parts) for error in errors]
        rest, left = self._remove_failing_resources(faulty, failing)

        def add_errors(response: Any) -> Any:
            if response is None:
                raise CloseConnection("a batch with acks=0 was rejected")
            for error, parts in failing:
                if error.open_ended or not everything:
                    parts = [part for part in resources_named_in(response) if error.rule.wants(part)]
                placed = dict.fromkeys(_widen_to_failing_topic_or_group(error, key, version, part) for part in parts)
                wrong = build_error_response(key, version, tuple(placed), error.code)
                response = merge_errors(response, wrong)
                if key == ApiKey.FETCH:
                    self._mark_fetch_partitions_for_resend(response.session_id, parts)
            return response

        if left:
            return map_deferred(self._answer(replace(faulty, request=rest)), add_errors)
        answer: Deferred[Any] = Deferred()
        unanswered = key == ApiKey.PRODUCE and request.acks == 0
        answer.set_result(None if unanswered else build_error_response(key, version, (), ErrorCode.NONE))
        return map_deferred(answer, add_errors)

    def _remove_failing_resources(
        self, faulty: FaultyRequest, failing: Sequence[tuple[InjectedError, Sequence[ResourceRef]]]
    ) -> tuple[Any, bool]:
        """Return the request to run, and False if nothing is left of it."""
        key = faulty.api_key
        request = faulty.request
        if key == ApiKey.FETCH:
            return replace_fields(request, max_wait_ms=0), True
        gone = {*parts for error, parts in failing if not error.rule.after and not error.open_ended}
        if not gone or (key == ApiKey.METADATA and faulty.context.api_version == 0):
            # Version 0 of Metadata returns all topics if the request names none.
            return request, True
        rest, left = remove_resources(request, lambda part: self._fill_in_topic_name_and_id(part) in gone)
        return rest, left or key == ApiKey.METADATA

    def _mark_fetch_partitions_for_resend(self, session_id: int, parts: Collection[ResourceRef]) -> None:
        """Let a fetch session read partitions again whose records an error has replaced."""
        session = self._broker.fetch_sessions.peek(session_id)
        if session is None:
            return
        for key, target in session.targets.items():
            if any(
                part.partition == target.index and (part.topic == target.topic or part.topic_id == target.topic_id)
                for part in parts
            ):
                target.cached_high_watermark = -1
                session.dirty[key] = target


def _note_outcome_of_produce(answer: Deferred[Any], faulty: FaultyRequest, *, was_held: bool) -> Deferred[Any]:
    later: Deferred[Any] = Deferred()

    def note_and_pass_on(done: Deferred[Any]) -> None:
        try:
            response = done.result()
        except BaseException as error:  # noqa: BLE001 - passed on to the listener
            note_faulty_produce(faulty.request, None, faulty.context, was_held=was_held)
            if faulty.request.acks:
                faulty.context.broker.clients.writes.on_answered(faulty.context.writes or ())
            later.set_exception(error)
            return
        note_faulty_produce(faulty.request, response, faulty.context, was_held=was_held)
        later.set_result(response)

    answer.on_done(note_and_pass_on)
    return later


def _fails_whole_request(error: InjectedError, key: ApiKey, version: int) -> bool:
    """Return True if the response has one error for the whole request."""
    if error.parts is None:
        return key not in _ALWAYS_IN_PARTS or error.code in _WHOLE_ERRORS
    return not error.open_ended and not has_error_field_for(key, version, error.parts)


def _close_connection(rule: FaultRule) -> Deferred[Any]:
    answer: Deferred[Any] = Deferred()
    answer.set_exception(CloseConnection(str(rule)))
    return answer


def _error_response(error: InjectedError, faulty: FaultyRequest) -> Deferred[Any]:
    """Return the API's own response to a request that fails as a whole."""
    on_error = faulty.registration.on_error
    version = faulty.context.api_version
    if on_error is None:
        return _close_connection(error.rule)
    refused = on_error(faulty.request, KafkaError(error.code, INJECTED), version)
    answer: Deferred[Any] = Deferred()
    is_shape = isinstance(refused, Mapping)
    answer.set_result(build_response(faulty.api_key, version, refused) if is_shape else refused)
    return answer


def _widen_to_failing_topic_or_group(error: InjectedError, key: ApiKey, version: int, part: ResourceRef) -> ResourceRef:
    """Return the topic or group of a partition if the rule fails it as a whole."""
    rule = error.rule
    if key in _WITH_TOPIC_ERRORS and rule.partition is None:
        return part._replace(partition=None)
    if not rule.names_place and (part.group is not None or part.transactional_id is not None):
        outer = ResourceRef(part.group, part.transactional_id)
        return outer if has_error_field_for(key, version, (outer,)) else part
    return part
