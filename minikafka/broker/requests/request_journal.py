"""Records the requests of clients and their responses, cheaply and within bounds.

Rules of this file
    A recorded request costs the broker a few references: it is decoded only when it is read.
    The journal keeps no record batch of a large request or response.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from minikafka.core.wire.codec import RequestHeader, decode_header
from minikafka.core.wire.fetch import FetchResponse
from minikafka.core.wire.message_fields import replace_fields
from minikafka.core.wire.primitives import Buffer, FrameError
from minikafka.core.wire.produce import ProduceRequest

if TYPE_CHECKING:
    from minikafka.broker.requests.fault_rules import ActiveFault, FaultRules

ENTRIES_MAX = 5_000
"""Requests that the journal keeps."""
BYTES_MAX = 8 << 20
"""Approximate memory of all requests and responses in the journal."""
RECORDS_BYTES_MAX = 16 << 10
"""A request or response above this size is kept without its records."""
FAULTED_MAX = 50
"""Older requests that the journal keeps, because a fault rule changed them."""
NO_REQUEST = -1
"""The API key of an entry for a connection that was closed without a readable request."""

_OBJECT_BYTES = 1_000  # estimate for a request or response that was not sent as bytes


class RequestJournal:
    """The newest requests of clients to the brokers of a cluster, oldest first.

    Attributes:
        exchanges: the fields of `Exchange` for each request.
        older_faulted: the newest of the removed requests that a fault rule changed, if they are small.
    """

    __slots__ = ("_size", "exchanges", "older_faulted")

    def __init__(self) -> None:
        self.exchanges: deque[tuple[Any, ...]] = deque()
        self.older_faulted: deque[tuple[Any, ...]] = deque(maxlen=FAULTED_MAX)
        self._size = 0

    def add_socket_request(
        self,
        broker: int,
        header: RequestHeader,
        frame: memoryview,
        request: Any,
        buffers: Sequence[Buffer] | None,
        response: Any,
        faults: Sequence[ActiveFault] = (),
        connection: int = 0,
    ) -> None:
        """Record a request from a socket.

        Args:
            buffers: the encoded response; None if the connection closes instead.
            connection: its id in `cluster.connections`.
        """
        size = len(frame)
        answer: Any = buffers
        if buffers:
            answer = buffers[0]
            size += len(answer)
            if len(buffers) > 1:
                # They are views of the log, which may be much larger.
                size += sum(map(len, buffers)) - len(answer)
                answer = b"".join(buffers) if size <= RECORDS_BYTES_MAX else response
        kept: Any = frame
        if size > RECORDS_BYTES_MAX:
            kept, answer, size = _strip_record_data(frame, request, answer, response, size)
        exchanges = self.exchanges
        # A plain tuple, because this runs for each request: a named one takes three times as long.
        exchanges.append((broker, header, kept, answer, faults, connection, size))
        self._size += size
        if self._size > BYTES_MAX or len(exchanges) > ENTRIES_MAX:
            self._evict_oldest_over_limit()

    def add_in_process_request(
        self, broker: int, header: RequestHeader, request: Any, response: Any, faults: Sequence[ActiveFault] = ()
    ) -> None:
        """Record a request from this process, which came as an object."""
        if type(request) is ProduceRequest:
            request = _without_large_records(request, RECORDS_BYTES_MAX)
        if type(response) is FetchResponse:
            response = _without_large_batches(response, RECORDS_BYTES_MAX)
        self.exchanges.append((broker, header, request, response, faults, 0, 2 * _OBJECT_BYTES))
        self._size += 2 * _OBJECT_BYTES
        self._evict_oldest_over_limit()

    def add_connection_close(self, broker: int, header: RequestHeader, reason: str) -> None:
        """Record why a connection closes; in the entry of the request, if that was just added."""
        exchanges = self.exchanges
        if exchanges and exchanges[-1][1] is header:
            _, _, request, _, faults, connection, size = exchanges[-1]
            exchanges[-1] = (broker, header, request, reason, faults, connection, size)
            return
        exchanges.append((broker, header, None, reason, (), 0, _OBJECT_BYTES))
        self._size += _OBJECT_BYTES
        self._evict_oldest_over_limit()

    def add_unsupported_request(self, problem: str, release: str) -> None:
        """Hook for subclasses, called for a request that only another release of Kafka serves."""

    def _evict_oldest_over_limit(self) -> None:
        """Remove the oldest requests until the journal is within its limits."""
        exchanges = self.exchanges
        while len(exchanges) > ENTRIES_MAX or (self._size > BYTES_MAX and len(exchanges) > 1):
            _, _, _, _, faults, _, size = oldest = exchanges.popleft()
            self._size -= size
            if faults and size <= RECORDS_BYTES_MAX:
                self.older_faulted.append(oldest)

    def clear(self) -> None:
        """Remove all requests."""
        self.exchanges.clear()
        self.older_faulted.clear()
        self._size = 0


class ClientTraffic:
    """The request journal and the fault rules, which all brokers of a cluster share.

    Attributes:
        rules: None until the first rule is added, so that most clusters never import them.
        rules_added: the number of rules so far, including those that were removed.
    """

    def __init__(self) -> None:
        self.journal = RequestJournal()
        self.rules: FaultRules | None = None
        self.rules_added = 0

    def record_refusal(self, broker: int, client_id: str | None, reason: str, frame: memoryview | None) -> None:
        """Record that a broker closes a connection because of a frame, or for another mistake."""
        header = RequestHeader(NO_REQUEST, 0, 0, client_id, 0)
        if frame is not None:
            with suppress(FrameError):
                header = decode_header(frame)
        self.journal.add_connection_close(broker, header, reason)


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


def _without_large_batches(response: FetchResponse, bytes_max: int) -> Any:
    """Return the response without larger records; `size` still has their length."""
    return _strip_large_partitions(response, lambda partition: partition.size > bytes_max, batches=(), records=None)


def _strip_large_partitions(message: Any, is_large: Callable[[Any], bool], **fields: object) -> Any:
    """Return the message with these values in its large partitions."""

    def stripped_partitions(topic: Any) -> list[Any]:
        return [
            replace_fields(partition, **fields) if is_large(partition) else partition for partition in topic.partitions
        ]

    topics = [replace_fields(topic, partitions=stripped_partitions(topic)) for topic in message.topics]
    return replace_fields(message, topics=topics)
