"""`cluster.requests`: the journal of requests as tests read it.

Hides passwords, tokens and keys in recorded requests and responses, as Kafka's request log does.

A failed assertion prints a request, and often into the public log of a CI system.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import cached_property
from typing import Any, NamedTuple, overload, override
from uuid import UUID

from minikafka.broker.clients.write import Append
from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.broker.requests.fault_rules import ActiveFault
from minikafka.broker.requests.fetched_offsets import FetchedRange, fetched_ranges
from minikafka.broker.requests.protocol_names import parse_api_key
from minikafka.broker.requests.recorded_partition import (
    RecordedPartition,
    acquired_partitions,
    committed_partitions,
    fetched_partitions,
    named_partitions,
    written_partitions,
)
from minikafka.broker.requests.request_journal import (
    NO_REQUEST,
    Entry,
    JournalSection,
    RequestJournal,
    StrippedFetch,
    entries_of,
)
from minikafka.broker.requests.request_parts import topics_named_in
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.base.errors import ErrorCode
from minikafka.core.config.brokers import DYNAMIC_KEYS
from minikafka.core.config.values import BROKER_KEYS
from minikafka.core.wire.codec import RequestHeader, decode_request, decode_response
from minikafka.core.wire.message_fields import error_codes_in, field_names, replace_fields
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
        number: its place in the order of all entries.
        request: the frame, or the request as an object; None if the broker did not read it.
        response: the encoded response, or the response as an object. A text is the reason for
            which the broker closed the connection instead. None if the client got no response.
        faults: the fault rules that changed it.
        connection: the id in `cluster.connections`; 0 if there is none, or no request was read.
        appends: the batches that a Produce request has stored.
        earlier_bytes: the size of the entries that its section has had before it.
    """

    number: int
    time_ms: int
    broker: int
    header: RequestHeader
    request: Any
    response: Any
    faults: Sequence[ActiveFault]
    connection: int
    appends: Sequence[Append] | None
    earlier_bytes: int


class RecordedRequest:
    """One request of a client, with its response.

    Attributes:
        time_ms: when the broker received the request, in milliseconds since 1970 on the cluster's clock.
        api: name of the API, for example "Produce"; "" if the broker closed a connection without
            a readable request.
        version: the API version of the request and the response.
        client_id: the client's `client.id`; "" if it has none.
        broker: id of the broker that got the request.
        connection: the `id` of its entry in `cluster.connections`, which tells clients with the same
            `client.id` apart. None for `cluster.client()`, and if `request` is None.
        topics: names of the topics that the request names or has read. A deleted topic may appear as its id.
        partitions: a `RecordedPartition` for each partition that the request names or has read, with the offsets.
        request: the decoded request. The records of a large Produce request are None. Passwords,
            tokens and keys are `[hidden]`, also in the response. None if the broker closed the
            connection without reading the request.
        response: the decoded response, without the records of a large Fetch response; None if the
            broker gave no response.
        errors: the distinct error codes in the response, without NONE.
        faults: the fault rules that changed the request or its response.
        closed: why the broker closed the connection instead of responding; None if it did not.
        unreceived: True if the connection had ended before `response` was ready, so that no client received it.
    """

    def __init__(
        self, exchange: Exchange, topic_name: Callable[[UUID], str | None], *, unreceived: bool = False
    ) -> None:
        self.unreceived = unreceived
        self.api = _api_name(exchange.header.api_key)
        self.closed = exchange.response if isinstance(exchange.response, str) else None
        self.time_ms = exchange.time_ms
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
        if isinstance(response, StrippedFetch):
            return response.response
        if isinstance(response, (bytes, bytearray, memoryview)):
            frame = memoryview(response)[LENGTH_BYTES:]
            response = decode_response(header.api_key, header.api_version, frame)[1]
        return without_secrets(header.api_key, response or None)

    @cached_property
    def topics(self) -> tuple[str, ...]:
        """Collect the names of the topics."""
        key = self._exchange.header.api_key
        response = self.response if key in (ApiKey.FETCH, ApiKey.SHARE_FETCH) else None
        return tuple(dict.fromkeys(map(self._name_of, topics_named_in(self.request, response))))

    @cached_property
    def partitions(self) -> tuple[RecordedPartition, ...]:
        """Collect the partitions and their offsets."""
        if (request := self.request) is None:
            return ()
        match self._exchange.header.api_key:
            case ApiKey.PRODUCE:
                return tuple(written_partitions(request, self._exchange.appends or (), self._name_of))
            case ApiKey.FETCH:
                return tuple(fetched_partitions(request, self._fetched_ranges(), self._name_of))
            case ApiKey.SHARE_FETCH:
                return tuple(acquired_partitions(request, self.response, self._name_of))
            case ApiKey.OFFSET_COMMIT | ApiKey.TXN_OFFSET_COMMIT:
                return tuple(committed_partitions(request, self._name_of))
            case _:
                return tuple(named_partitions(request, self._name_of))

    def _fetched_ranges(self) -> list[FetchedRange]:
        if isinstance(kept := self._exchange.response, StrippedFetch):
            return kept.ranges
        return [] if self.response is None else fetched_ranges(self.response)

    def _name_of(self, topic: str | int | UUID | None) -> str:
        return _name_of(topic, self._topic_name)

    @cached_property
    def errors(self) -> tuple[ErrorCode, ...]:
        """Collect the error codes in the response."""
        return tuple(dict.fromkeys(error_codes_in(self.response)))

    @override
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


def _api_name(api_key: int) -> str:
    return "" if api_key == NO_REQUEST else SERVED[api_key].pascal_case_name


def _name_of(topic: str | int | UUID | None, topic_name: Callable[[UUID], str | None]) -> str:
    """Return the name of a topic, or else its id as text."""
    if topic is None or isinstance(topic, str):
        return topic or ""
    topic_id = UUID(int=topic) if isinstance(topic, int) else topic
    return topic_name(topic_id) or str(topic_id)


class _Filter(NamedTuple):
    """The arguments of `RequestLog.filter`; None matches anything."""

    api_key: int | None
    client_id: str | None
    topic: str | None
    broker: int | None

    def matches(self, broker: int, api_key: int) -> bool:
        """Return True if the broker and the API match."""
        return self.broker in (None, broker) and self.api_key in (None, api_key)


@with_argument_type_checks
class RequestLog(Sequence[RecordedRequest]):
    """The most recent requests that clients sent to the cluster's brokers, in the order of their responses.

    Requests between brokers are not included, nor those of the cluster's own methods, such as
    `create_topic`.

    The log keeps up to 5,000 requests of each of three kinds: those that a fault rule has changed, those
    of idle clients, and all others. So an idle consumer's heartbeats never displace a write or a commit.
    """

    def __init__(
        self,
        journal: RequestJournal,
        topic_name: Callable[[UUID], str | None],
        require_known_node: Callable[[int], None],
    ) -> None:
        self._journal = journal
        self._require_known_node = require_known_node
        self._topic_name = topic_name

    @override
    def __len__(self) -> int:
        return sum(len(section.entries) for section in self._journal.sections)

    @overload
    def __getitem__(self, index: int) -> RecordedRequest: ...

    @overload
    def __getitem__(self, index: slice) -> list[RecordedRequest]: ...

    @override
    def __getitem__(self, index: int | slice) -> RecordedRequest | list[RecordedRequest]:
        entries = entries_of(self._journal.sections)
        if isinstance(index, slice):
            return list(map(self._to_recorded_request, entries[index]))
        return self._to_recorded_request(entries[index])

    @override
    def __iter__(self) -> Iterator[RecordedRequest]:
        return map(self._to_recorded_request, entries_of(self._journal.sections))

    @override
    def __reversed__(self) -> Iterator[RecordedRequest]:
        return map(self._to_recorded_request, reversed(entries_of(self._journal.sections)))

    def _to_recorded_request(self, entry: Entry) -> RecordedRequest:
        exchange = Exchange(*entry)
        return RecordedRequest(exchange, self._topic_name, unreceived=exchange.number in self._journal.unreceived)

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
            faulted: return only the requests that a fault rule changed.

        Raises:
            ValueError: there is no such API or broker.
            RuntimeError: no request in the log matches, but the log has dropped one that did.
        """
        wanted = _Filter(None if api is None else parse_api_key(api), client_id, topic, broker)
        sections = (self._journal.faulted,) if faulted else self._journal.sections
        # The traits are read before the entries, because the brokers' thread adds them after their entry.
        dropped = [self._describe_dropped_match(section, wanted) for section in sections]
        found = [
            request
            for exchange in map(Exchange._make, entries_of(sections))
            if wanted.matches(exchange.broker, exchange.header.api_key)
            and client_id in (None, exchange.header.client_id)
            for request in (self._to_recorded_request(exchange),)
            if topic is None or topic in request.topics
        ]
        if not found and (problem := next(filter(None, dropped), None)):
            raise RuntimeError(
                f"no request in the log matches, but the log keeps only the newest requests, and has dropped {problem}. "
                "Ask earlier, or call requests.clear() before the requests that you want to find"
            )
        if not found and broker is not None:
            self._require_known_node(broker)
        return found

    def _describe_dropped_match(self, section: JournalSection, wanted: _Filter) -> str | None:
        """Describe a request that a section has had and that a filter may match; None if it has dropped none."""
        if not section.has_dropped:
            return None
        for broker, key, client_id, topic in tuple(section.traits):
            if not wanted.matches(broker, key) or wanted.client_id not in (None, client_id):
                continue
            if wanted.topic is None or (topic and wanted.topic == _name_of(topic, self._topic_name)):
                return f"one that does: {_api_name(key) or 'a connection'} from {client_id or ''!r} to broker {broker}"
        if any(wanted.matches(broker, key) for broker, key in tuple(section.unnamed)):
            return "some that may match: they had too many different client ids and topics to remember"
        return None

    def clear(self) -> None:
        """Remove all requests that were recorded so far."""
        self._journal.clear()
