"""Records the requests of clients and their responses, cheaply and within bounds.

Rules of this file
    A recorded request costs the broker a few references: it is decoded only when it is read.
    The journal keeps no record batch of a large request or response.
    Only the brokers' thread adds requests, but any thread may read them, or clear the journal.
"""

from collections import deque
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from itertools import chain, count, takewhile
from operator import itemgetter
from typing import Any, NamedTuple

from minikafka.broker.requests.fetched_offsets import FetchedRange, fetched_ranges
from minikafka.broker.requests.idle_requests import IdleRequests
from minikafka.broker.requests.request_parts import topics_named_in
from minikafka.broker.requests.round_limit import RoundLimit
from minikafka.core.wire.codec import RequestHeader, decode_header
from minikafka.core.wire.fetch import FetchResponse
from minikafka.core.wire.message_fields import replace_fields
from minikafka.core.wire.primitives import Buffer, FrameError
from minikafka.core.wire.produce import ProduceRequest
lazy from minikafka.broker.clients.write import Append
lazy from minikafka.broker.requests.fault_rules import ActiveFault, FaultRules, RuleListener

ENTRIES_MAX = 5_000
"""Requests that each section of the journal keeps."""
BYTES_MAX = 8 << 20
"""Approximate memory of the requests and responses in each section."""
RECORDS_BYTES_MAX = 16 << 10
"""A request or response above this size is kept without its records."""
TRAITS_BYTES_MAX = 2 << 20
"""Approximate memory of the traits in each section."""
NO_REQUEST = -1
"""The API key of an entry for a connection that was closed without a readable request."""

_OBJECT_BYTES = 1_000  # estimate for a request or response that was not sent as bytes
_TRAITS_BYTES = 200  # estimate for one set of traits, without its names
_TRIMMED_BYTES = BYTES_MAX - BYTES_MAX // 16  # leaves room, so that the next requests need no trimming

type Entry = tuple[Any, ...]
"""The fields of `Exchange`. A plain tuple, because a named one takes three times as long to create."""
type Traits = tuple[int, int, str | None, str | int | None]
"""What a filter can ask about a request: broker, API key, client id and one of its topics.

The topic is a name, or an id as a number, because the hash of a UUID is slow. None stands for no topic.
"""


class StrippedFetch(NamedTuple):
    """A Fetch response without its large records, and the offsets that they had."""

    response: FetchResponse
    ranges: list[FetchedRange]


class JournalSection:
    """The newest requests of one kind, and the traits of all that the section has ever had.

    If no entry matches a filter but some traits do, a matching request was dropped. The traits are noted when a
    request is added, because it is decoded then, and dropping it needs no code.

    Attributes:
        entries: oldest first. The last field of each is `added_bytes` as it was before that entry.
        unnamed: the broker and API key of each request whose traits exceeded `TRAITS_BYTES_MAX`.
        added_bytes: the size of all requests and responses so far.
        trim_at_bytes: the entries are within `BYTES_MAX` until `added_bytes` exceeds this.
        last_broker, last_client, last_topic: those of the last Produce request, whose traits the next one often has.
    """

    __slots__ = (
        "_traits_bytes",
        "added_bytes",
        "entries",
        "last_broker",
        "last_client",
        "last_topic",
        "traits",
        "trim_at_bytes",
        "unnamed",
    )

    def __init__(self) -> None:
        self.entries: deque[Entry] = deque(maxlen=ENTRIES_MAX)
        self.traits: dict[Traits, None] = {}
        self.unnamed: dict[tuple[int, int], None] = {}
        self.added_bytes = 0
        self.trim_at_bytes = BYTES_MAX
        self.last_broker = -1
        self.last_client: str | None = None
        self.last_topic: object = None
        self._traits_bytes = 0

    @property
    def has_dropped(self) -> bool:
        """True if the section has dropped a request."""
        return bool(self.entries) and self.entries[0][-1] > 0

    def add(self, entry: Entry, size: int, topics: Sequence[str | int]) -> None:
        """Append an entry, and note its traits."""
        self.entries.append(entry)
        self.added_bytes += size
        if self.added_bytes > self.trim_at_bytes:
            self.trim()
        broker, header = entry[2:4]
        for topic in topics or (None,):
            if (traits := (broker, header.api_key, header.client_id, topic)) not in self.traits:
                self.note(traits)

    def note(self, traits: Traits) -> None:
        """Remember some traits, once their entry has been added."""
        if traits in self.traits:
            return
        broker, api_key, client_id, topic = traits
        if self._traits_bytes < TRAITS_BYTES_MAX:
            self._traits_bytes += _TRAITS_BYTES + len(client_id or "") + len(str(topic))
            self.traits[traits] = None
        else:
            self.unnamed[broker, api_key] = None

    def trim(self) -> None:
        """Drop the oldest entries until the section is below its limit of bytes."""
        entries, oldest_bytes = self.entries, self.added_bytes - _TRIMMED_BYTES
        while entries[0][-1] < oldest_bytes and len(entries) > 1:
            entries.popleft()
        self.trim_at_bytes = entries[0][-1] + BYTES_MAX


class RequestJournal:
    """The newest requests of clients to the brokers of a cluster.

    Each section has its own limits, so the requests of one never push out those of another.

    Attributes:
        faulted: the requests that a fault rule has changed.
        idle: the requests that a client repeats while nothing happens; see `IdleRequests`.
        ordinary: all other requests.
        unreceived: the numbers of the newest entries whose response was ready only after their connection had ended.
    """

    __slots__ = ("_idle_requests", "_numbers", "faulted", "idle", "ordinary", "unreceived")

    def __init__(self) -> None:
        self._numbers = count(1)
        self.clear()

    def clear(self) -> None:
        """Remove all requests."""
        # New objects, because the brokers' thread may be adding a request to the old ones.
        self.faulted, self.idle, self.ordinary = JournalSection(), JournalSection(), JournalSection()
        self._idle_requests = IdleRequests()
        self.unreceived: dict[int, None] = {}

    def note_unreceived(self, entry: Entry) -> None:
        """Note that no client has received the response of an entry."""
        unreceived = self.unreceived
        unreceived[entry[0]] = None
        if len(unreceived) > ENTRIES_MAX * len(self.sections):
            del unreceived[next(iter(unreceived))]

    @property
    def sections(self) -> tuple[JournalSection, ...]:
        """All sections."""
        return self.ordinary, self.idle, self.faulted

    def entries_after(self, number: int) -> list[Entry]:
        """Return the entries with a higher number, oldest first. Call this only in the brokers' thread."""
        newest = (takewhile(lambda entry: entry[0] > number, reversed(each.entries)) for each in self.sections)
        return sorted(chain.from_iterable(newest), key=itemgetter(0))

    def add_socket_request(
        self,
        broker: int,
        header: RequestHeader,
        frame: memoryview,
        request: Any,
        answer: Sequence[Buffer] | str,
        response: Any,
        faults: Sequence[ActiveFault] = (),
        connection: int = 0,
        time_ms: int = 0,
        appends: Sequence[Append] | None = None,
    ) -> Entry | None:
        """Record a request from a socket, and return its entry; None if a subclass keeps no requests.

        Args:
            answer: the encoded response, or the reason for which the connection closes instead.
            connection: its id in `cluster.connections`.
            time_ms: when the broker received the request, on its wall clock.
            appends: the batches that a Produce request has stored.
        """
        size = len(frame)
        kept: Any = frame
        kept_answer: Any = answer
        if response is not None:
            kept_answer = answer[0]
            size += len(kept_answer)
            if len(answer) > 1:
                # They are views of the log, which may be much larger.
                size += sum(map(len, answer)) - len(kept_answer)
                kept_answer = b"".join(answer) if size <= RECORDS_BYTES_MAX else response  # type: ignore[arg-type]
        if size > RECORDS_BYTES_MAX:
            kept, kept_answer, size = _strip_record_data(frame, request, kept_answer, response, size)
        is_plain_write = type(request) is ProduceRequest and not faults and request.topics
        section = self.ordinary if is_plain_write else self._section_for(header, request, response, faults, connection)
        before = section.added_bytes
        entry = (next(self._numbers), time_ms, broker, header, kept, kept_answer, faults, connection, appends, before)
        if not is_plain_write:
            section.add(entry, size, topics_named_in(request, response))
            return entry
        # The same as `section.add`, without the calls, which a stream of small Produce requests would notice.
        section.entries.append(entry)
        section.added_bytes = added_bytes = before + size
        if added_bytes > section.trim_at_bytes:
            section.trim()
        for topic in request.topics:
            label = topic.name or topic.topic_id
            if (
                label is not section.last_topic
                or header.client_id != section.last_client
                or broker != section.last_broker
            ):
                section.last_broker, section.last_client, section.last_topic = broker, header.client_id, label
                section.note((broker, header.api_key, header.client_id, topic.name or (label and label.int)))
        return entry

    def add_in_process_request(
        self,
        broker: int,
        header: RequestHeader,
        request: Any,
        response: Any,
        faults: Sequence[ActiveFault],
        time_ms: int,
        appends: Sequence[Append] | None,
    ) -> Entry | None:
        """Record a request from this process, which came as an object; see `add_socket_request`."""
        section, topics = self._section_for(header, request, response, faults, 0), topics_named_in(request, response)
        if type(request) is ProduceRequest:
            request = _without_large_records(request, RECORDS_BYTES_MAX)
        if type(response) is FetchResponse:
            response = _without_large_batches(response, RECORDS_BYTES_MAX)
        entry = (
            next(self._numbers),
            time_ms,
            broker,
            header,
            request,
            response,
            faults,
            0,
            appends,
            section.added_bytes,
        )
        section.add(entry, 2 * _OBJECT_BYTES, topics)
        return entry

    def add_connection_close(self, broker: int, header: RequestHeader, reason: str, time_ms: int) -> None:
        """Record why a connection closes without a request that the broker could read."""
        section = self.ordinary
        entry = (next(self._numbers), time_ms, broker, header, None, reason, (), 0, None, section.added_bytes)
        section.add(entry, _OBJECT_BYTES, ())

    def add_unsupported_request(self, problem: str, release: str) -> None:
        """Hook for subclasses, called for a request that only another release of Kafka serves."""

    def _section_for(
        self, header: RequestHeader, request: Any, response: Any, faults: Sequence[ActiveFault], connection: int
    ) -> JournalSection:
        if faults:
            return self.faulted
        return self.idle if self._idle_requests.includes(header, request, response, connection) else self.ordinary


def entries_of(sections: Iterable[JournalSection]) -> list[Entry]:
    """Return the entries of some sections in the order in which they were added."""
    # `tuple` copies a deque in one step, during which the brokers' thread cannot change it.
    return sorted(chain.from_iterable(tuple(section.entries) for section in sections), key=itemgetter(0))


class ClientTraffic:
    """The request journal, the fault rules and the limit of rounds, which all brokers of a cluster share.

    Attributes:
        rules: None until the first rule is added, so that most clusters never import them.
        rules_added: the number of rules so far, including those that were removed.
        rule_listeners: the `listeners` of the rules.
    """

    def __init__(self) -> None:
        self.journal = RequestJournal()
        self.rules: FaultRules | None = None
        self.rules_added = 0
        self.rule_listeners: list[RuleListener] = []
        self.round_limit = RoundLimit()

    def record_refusal(
        self, broker: int, wall_ms: Callable[[], int], client_id: str | None, reason: str, frame: memoryview | None
    ) -> None:
        """Record that a broker closes a connection because of a frame, or for another mistake."""
        header = RequestHeader(NO_REQUEST, 0, 0, client_id, 0)
        if frame is not None:
            with suppress(FrameError):
                header = decode_header(frame)
        self.journal.add_connection_close(broker, header, reason, wall_ms())


def _strip_record_data(frame: memoryview, request: Any, answer: Any, response: Any, size: int) -> tuple[Any, Any, int]:
    """Return a large request and its response without records, and the size that is left."""
    kept: Any = frame
    if type(request) is ProduceRequest:
        kept = _without_large_records(request, 0)
        size -= len(frame) - _OBJECT_BYTES
    if type(response) is FetchResponse:
        answer = _without_large_batches(response, 0)
        size = len(frame) + _OBJECT_BYTES
    return kept, answer, size


def _without_large_records(request: ProduceRequest, bytes_max: int) -> Any:
    """Return the request with null in place of larger records."""
    return _strip_large_partitions(request, lambda partition: len(partition.records or b"") > bytes_max, records=None)


def _without_large_batches(response: FetchResponse, bytes_max: int) -> FetchResponse | StrippedFetch:
    """Return the response without larger records; `size` still has their length."""
    if all(partition.size <= bytes_max for topic in response.topics for partition in topic.partitions):
        return response
    rest = _strip_large_partitions(response, lambda partition: partition.size > bytes_max, batches=(), records=None)
    return StrippedFetch(rest, fetched_ranges(response))


def _strip_large_partitions(message: Any, is_large: Callable[[Any], bool], **fields: object) -> Any:
    """Return the message with these values in its large partitions."""

    def stripped_partitions(topic: Any) -> list[Any]:
        return [
            replace_fields(partition, **fields) if is_large(partition) else partition for partition in topic.partitions
        ]

    topics = [replace_fields(topic, partitions=stripped_partitions(topic)) for topic in message.topics]
    return replace_fields(message, topics=topics)
