"""`cluster.requests`: the journal of requests as tests read it.

Hides passwords, tokens and keys in recorded requests and responses, as Kafka's request log does.

A failed assertion prints a request, and often into the public log of a CI system.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import cached_property
from typing import Any, NamedTuple, overload
from uuid import UUID

from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.broker.requests.fault_rules import ActiveFault
from minikafka.broker.requests.protocol_names import parse_api_key
from minikafka.broker.requests.request_journal import NO_REQUEST, RequestJournal
from minikafka.broker.requests.request_parts import resources_named_in
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.base.config import BROKER_KEYS
from minikafka.core.base.config_brokers import DYNAMIC_KEYS
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.codec import RequestHeader, decode_request, decode_response
from minikafka.core.wire.message_fields import field_names, replace_fields
from minikafka.core.wire.primitives import LENGTH_BYTES
from minikafka.core.wire.versions import SERVED, ApiKey

_HIDDEN = "[hidden]"
_BROKER_RESOURCE = 4
_FIELDS = ("auth_bytes", "hmac", "salt", "salted_password")
_WITH_FIELDS = frozenset(
    (
        ApiKey.SASL_AUTHENTICATE,
        ApiKey.ALTER_USER_SCRAM_CREDENTIALS,
        ApiKey.CREATE_DELEGATION_TOKEN,
        ApiKey.RENEW_DELEGATION_TOKEN,
        ApiKey.EXPIRE_DELEGATION_TOKEN,
        ApiKey.DESCRIBE_DELEGATION_TOKEN,
    )
)
_WITH_CONFIGS = frozenset((ApiKey.ALTER_CONFIGS, ApiKey.INCREMENTAL_ALTER_CONFIGS))


def without_secrets(api_key: int, message: Any) -> Any:
    """Return a request or a response with `[hidden]` in place of each secret."""
    if api_key in _WITH_FIELDS:
        return _hide_secret_fields(message)
    if api_key in _WITH_CONFIGS and hasattr(message, "resources"):
        return replace_fields(message, resources=tuple(map(_without_passwords, message.resources)))
    return message


def _hide_secret_fields(value: Any) -> Any:
    if isinstance(value, tuple | list):
        return tuple(map(_hide_secret_fields, value))
    names = (name for name in field_names(type(value)) if not name.startswith("__"))
    fields = {name: getattr(value, name) for name in names}
    hidden = {
        name: _HIDDEN.encode() if name in _FIELDS and field_value else _hide_secret_fields(field_value)
        for name, field_value in fields.items()
    }
    return replace_fields(value, **hidden) if fields else value


def _without_passwords(resource: Any) -> Any:
    if resource.resource_type != _BROKER_RESOURCE:
        return resource
    configs = (
        replace_fields(config, value=_HIDDEN) if config.value and _may_be_secret(config.name) else config
        for config in resource.configs
    )
    return replace_fields(resource, configs=tuple(configs))


def _may_be_secret(name: str) -> bool:
    """Return True for a password, and for a config of a plugin, whose type is unknown."""
    names = [name]
    if name.startswith("listener.name."):
        rest = name.split(".", 3)[-1]
        names = [rest, rest.partition(".")[2]]
    keys = (BROKER_KEYS.get(name) or DYNAMIC_KEYS.get(name) for name in names)
    return next((key.sensitive for key in keys if key is not None), True)


class Exchange(NamedTuple):
    """One request and its response, not decoded yet.

    Args:
        request: the frame, or the request as an object; None if the broker did not read it.
        response: the encoded response, or the response as an object. A text is the reason for
            which the broker closed the connection instead. None if the client got no response.
        faults: the fault rules that changed it.
        connection: the id in `cluster.connections`; 0 if there is none, or no request was read.
    """

    broker: int
    header: RequestHeader
    request: Any
    response: Any
    faults: Sequence[ActiveFault]
    connection: int
    size: int


class RecordedRequest:
    """One request of a client, with its response.

    Attributes:
        api: name of the API, for example "Produce"; "" if the broker closed a connection without
            a readable request.
        version: the API version of the request and the response.
        client_id: the client's `client.id`; "" if it has none.
        broker: id of the broker that got the request.
        connection: the `id` of its entry in `cluster.connections`, which tells clients with the same
            `client.id` apart. None for `cluster.client()`, and if `request` is None.
        topics: names of the topics in the request. A deleted topic may appear as its id.
        request: the decoded request. The records of a large Produce request are None. Passwords,
            tokens and keys are `[hidden]`, also in the response. None if the broker closed the
            connection without reading the request.
        response: the decoded response, without the records of a large Fetch response; None if the
            client got no response.
        errors: the distinct error codes in the response, without NONE.
        faults: the fault rules that changed the request or its response.
        closed: why the broker closed the connection instead of responding; None if it did not.
    """

    def __init__(self, exchange: Exchange, topic_name: Callable[[UUID], str | None]) -> None:
        key = exchange.header.api_key
        self.api = "" if key == NO_REQUEST else SERVED[key].pascal_case_name
        self.closed = exchange.response if isinstance(exchange.response, str) else None
        self.version = exchange.header.api_version
        self.client_id = exchange.header.client_id or ""
        self.broker = exchange.broker
        self.connection = exchange.connection or None
        self.faults: tuple[FaultRule, ...] = tuple(fault.rule for fault in exchange.faults)
        self._exchange = exchange
        self._topic_name = topic_name

    @cached_property
    def request(self) -> Any:
        """Decode the request."""
        header = self._exchange.header
        request = self._exchange.request
        if request is None:
            return None
        if isinstance(request, memoryview):
            key = header.api_key
            version = header.api_version
            request = decode_request(key, version, request, header.body_position)
        return without_secrets(header.api_key, request)

    @cached_property
    def response(self) -> Any:
        """Decode the response."""
        header = self._exchange.header
        response = self._exchange.response
        if self.closed is not None:
            return None
        if isinstance(response, (bytes, bytearray, memoryview)):
            frame = memoryview(response)[LENGTH_BYTES:]
            response = decode_response(header.api_key, header.api_version, frame)[1]
        return without_secrets(header.api_key, response or None)

    @cached_property
    def topics(self) -> tuple[str, ...]:
        """Collect the names of the topics in the request."""
        names: dict[str, None] = {}
        for part in resources_named_in(self.request):
            if part.topic is not None:
                names[part.topic] = None
            elif part.topic_id is not None:
                names[self._topic_name(part.topic_id) or str(part.topic_id)] = None
        return tuple(names)

    @cached_property
    def errors(self) -> tuple[ErrorCode, ...]:
        """Collect the error codes in the response."""
        return tuple(dict.fromkeys(_errors_in(self.response)))

    def __repr__(self) -> str:
        """Return one line with the API, the client, the broker, the topics and the errors."""
        what = f"{self.api} v{self.version}" if self.api else "connection"
        text = f"{what} from {self.client_id!r} to broker {self.broker}"
        if self.topics:
            text += f" for {', '.join(self.topics)}"
        if self.errors:
            text += f": {', '.join(code.name for code in self.errors)}"
        elif self.closed is not None:
            text += f": closed the connection: {self.closed}"
        elif self.response is None:
            text += ": no response"
        return f"<{text}{' (by a fault rule)' if self.faults else ''}>"


def _errors_in(value: Any) -> Iterator[ErrorCode]:
    if isinstance(value, (tuple, list)):
        for item in value:
            yield from _errors_in(item)
        return
    for name in field_names(type(value)):
        field_value = getattr(value, name)
        if not name.endswith("error_code"):
            yield from _errors_in(field_value)
        elif field_value is not None and int(getattr(field_value, "value", field_value)) != ErrorCode.NONE:
            yield ErrorCode(int(getattr(field_value, "value", field_value)))


@with_argument_type_checks
class RequestLog(Sequence[RecordedRequest]):
    """The most recent requests that clients sent to the cluster's brokers, oldest first.

    Requests between brokers are not included, nor those of the cluster's own methods, such as
    `create_topic`.
    """

    def __init__(self, journal: RequestJournal, topic_name: Callable[[UUID], str | None]) -> None:
        self._journal = journal
        self._topic_name = topic_name

    def __len__(self) -> int:
        return len(self._journal.exchanges)

    @overload
    def __getitem__(self, index: int) -> RecordedRequest: ...

    @overload
    def __getitem__(self, index: slice) -> list[RecordedRequest]: ...

    def __getitem__(self, index: int | slice) -> RecordedRequest | list[RecordedRequest]:
        entries = tuple(self._journal.exchanges)
        if isinstance(index, slice):
            return [self._to_recorded_request(Exchange(*fields)) for fields in entries[index]]
        return self._to_recorded_request(Exchange(*entries[index]))

    def __iter__(self) -> Iterator[RecordedRequest]:
        return map(self._to_recorded_request, self._request_response_pairs())

    def _request_response_pairs(self) -> list[Exchange]:
        return [Exchange(*fields) for fields in tuple(self._journal.exchanges)]

    def _to_recorded_request(self, exchange: Exchange) -> RecordedRequest:
        return RecordedRequest(exchange, self._topic_name)

    def filter(
        self,
        *,
        api: str | int | None = None,
        client_id: str | None = None,
        topic: str | None = None,
        broker: int | None = None,
        faulted: bool = False,
    ) -> list[RecordedRequest]:
        """Return the requests that match all arguments, newest last.

        Args:
            faulted: return only the requests that a fault rule changed, including up to 50 that have left the log.

        Raises:
            ValueError: there is no such API.
        """
        key = None if api is None else parse_api_key(api)
        exchanges = self._request_response_pairs()
        if faulted:
            # The brokers' thread may have moved a request since the first copy.
            recent = [exchange for exchange in exchanges if exchange.faults]
            older = (Exchange(*fields) for fields in tuple(self._journal.older_faulted))
            exchanges = [each for each in older if not any(each.header is other.header for other in recent)] + recent
        return [
            request
            for exchange in exchanges
            if key in (None, exchange.header.api_key)
            and client_id in (None, exchange.header.client_id)
            and broker in (None, exchange.broker)
            for request in (self._to_recorded_request(exchange),)
            if topic is None or topic in request.topics
        ]

    def clear(self) -> None:
        """Remove all requests that were recorded so far."""
        self._journal.clear()
