"""Shows a trace as text: Kafka requests and responses, faults and notes, ordered by time.

Responses are matched to requests by correlation id. Only the last lines are decoded. Repeated
idle requests are shown as a count, and data that is not a complete Kafka frame by its size.
"""

import struct
from collections import deque
from collections.abc import Sequence
from struct import Struct
from typing import Any, NamedTuple

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC, CLUSTER_METADATA_TOPIC_ID
from minikafka.core.records.batch import split_batches
from minikafka.core.wire.codec import decode_header, decode_request, decode_response
from minikafka.core.wire.primitives import FRAME_BYTES_MAX, LENGTH_BYTES, FrameError
from minikafka.core.wire.versions import SERVED, ApiKey
from minikafka.sim.engine.trace import TraceEvent
from minikafka.sim.rules.wire_order import parse_produce_acks

_LENGTH = Struct(">i")
_REQUEST = Struct(">hhi")
_CORRELATION_ID = Struct(">i")
_SHOWN = ("fault", "note", "violation", "unhandled")
_OF_CONNECTION = ("refused", "reset", "lost")
_LOOKED_AT_MAX = 20_000
"""The most lines that are examined in search of the last lines that are not idle."""
# Errors from bytes that only look like Kafka's protocol. Either the codecs reject the bytes, or
# the decoded message cannot be described.
_DECODE_ERRORS = (FrameError, KafkaError, struct.error, ValueError, LookupError, TypeError, AttributeError)

type _Span = tuple[bytes, int, int]
"""A buffer, and the start and end of a frame in it."""


def describe_request(api_key: int, request: Any) -> str | None:
    """Return a short description of a request."""
    if api_key == ApiKey.PRODUCE:
        parts = [
            f"{_topic_name(topic)}-{asked.index} {_describe_records(asked.records)}"
            for topic in request.topics
            for asked in topic.partitions
        ]
        return f"{' '.join(parts)} acks={request.acks}"
    if api_key == ApiKey.FETCH:
        parts = [
            f"{_topic_name(topic)}-{asked.index}@{asked.fetch_offset}"
            for topic in request.topics
            for asked in topic.partitions
        ]
        return " ".join(parts) or None
    if api_key == ApiKey.BROKER_HEARTBEAT:
        return "wants to shut down" if request.want_shut_down else None
    if api_key == ApiKey.VOTE:
        (asked,) = request.topics[0].partitions
        kind = "pre-vote" if asked.pre_vote else "vote"
        return f"{kind} for {asked.replica_id} epoch {asked.replica_epoch} end {asked.last_offset}"
    if api_key in (ApiKey.BEGIN_QUORUM_EPOCH, ApiKey.END_QUORUM_EPOCH):
        (asked,) = request.topics[0].partitions
        return f"leader {asked.leader_id} epoch {asked.leader_epoch}"
    if api_key == ApiKey.ALTER_PARTITION:
        return " ".join(
            f"partition {asked.partition_index} epoch {asked.leader_epoch} isr "
            f"{[member.broker_id for member in asked.new_isr_with_epochs]}"
            for topic in request.topics
            for asked in topic.partitions
        )
    return ""


def describe_response(api_key: int, response: Any) -> str | None:
    """Return a short description of a response."""
    if api_key == ApiKey.PRODUCE:
        return " ".join(
            f"{_topic_name(topic)}-{result.index} {_error_name(result.error_code) or f'offset {result.base_offset}'}"
            for topic in response.topics
            for result in topic.partitions
        )
    if api_key == ApiKey.FETCH:
        parts = [_describe_fetched_partition(topic, result) for topic in response.topics for result in topic.partitions]
        return " ".join(filter(None, [_error_name(response.error_code), *parts])) or None
    if api_key == ApiKey.BROKER_HEARTBEAT:
        error = _error_name(response.error_code)
        return error or ("fenced" if response.is_fenced else None)
    if api_key == ApiKey.METADATA:
        return " ".join(
            f"{topic.name}-{result.partition_index} leader {result.leader_id}"
            for topic in response.topics
            for result in topic.partitions
        )
    if api_key == ApiKey.VOTE and response.topics:
        (result,) = response.topics[0].partitions
        return f"{'granted' if result.vote_granted else 'refused'} epoch {result.leader_epoch}"
    if api_key == ApiKey.ALTER_PARTITION:
        return _error_name(response.error_code) or " ".join(
            _error_name(result.error_code) or f"isr {list(result.isr)}"
            for topic in response.topics
            for result in topic.partitions
        )
    return _error_name(getattr(response, "error_code", 0)) or "ok"


def _describe_fetched_partition(topic: Any, result: Any) -> str:
    """Describe one partition of a fetch response; empty if it has nothing new."""
    where = f"{_topic_name(topic)}-{result.index}"
    if result.error_code:
        return f"{where} {_error_name(result.error_code)}"
    if result.diverging_epoch is not None:
        epoch, end = result.diverging_epoch
        return f"{where} diverges: epoch {epoch} ends at {end}"
    if result.records is not None and len(result.records):
        return f"{where} {_describe_records(result.records)} hw={result.high_watermark}"
    return ""


def _topic_name(topic: Any) -> str:
    if topic.topic_id == CLUSTER_METADATA_TOPIC_ID:
        return CLUSTER_METADATA_TOPIC
    return topic.name or f"topic:{str(topic.topic_id)[:8]}"


def _error_name(code: Any) -> str:
    number = int(getattr(code, "value", code))
    if not number:
        return ""
    try:
        return ErrorCode(number).name
    except ValueError:
        return f"error {number}"


def _describe_records(data: memoryview | None) -> str:
    """Return offsets and number of the records in a span."""
    if data is None or not len(data):
        return "no records"
    try:
        batches = split_batches(data)
    except KafkaError:
        return f"{len(data)} bytes"
    count = sum(batch.record_count for batch in batches)
    return f"[{batches[0].base_offset}..{batches[-1].last_offset}] {count} record{'' if count == 1 else 's'}"


class _NoFrameError(Exception):
    """A frame length is invalid, so the connection does not use Kafka's protocol."""


class _SentRequest:
    """The header of a request. `idle` is True if the response had nothing to show."""

    __slots__ = ("api_key", "correlation_id", "idle", "version")

    def __init__(self, api_key: int, version: int, correlation_id: int) -> None:
        self.api_key = api_key
        self.version = version
        self.correlation_id = correlation_id
        self.idle = False


class _Line(NamedTuple):
    """The source of a line: a text, or a frame that is not decoded yet.

    Args:
        asked: the request that the frame contains or answers; None if it is unknown.
        side: the end that wrote the frame; 0 is the end that opened the connection.
    """

    at_ns: int
    text: str
    frame: _Span | None = None
    asked: _SentRequest | None = None
    side: int = 0


class _Stream:
    """The bytes of an incomplete frame, in one direction of a connection."""

    __slots__ = ("at_ns", "have", "needed", "pieces")

    def __init__(self) -> None:
        self.at_ns = 0
        self.have = 0
        self.needed = LENGTH_BYTES
        self.pieces: list[bytes] = []

    def split_frames(self, data: bytes) -> list[_Span]:
        """Add the data of a write; return the frames that are complete now.

        Raises:
            _NoFrameError: a frame length is out of range.
        """
        self.pieces.append(data)
        self.have += len(data)
        # Join the pieces of a large frame once, when it is complete, and not at each write.
        if self.have < self.needed:
            return []
        if len(self.pieces) > 1:
            data = b"".join(self.pieces)
        frames = []
        position = 0
        size = len(data)
        while True:
            self.needed = LENGTH_BYTES
            if size - position < LENGTH_BYTES:
                break
            length = _LENGTH.unpack_from(data, position)[0]
            if not 0 < length <= FRAME_BYTES_MAX:
                raise _NoFrameError
            self.needed += length
            end = position + self.needed
            if end > size:
                break
            frames.append((data, position + LENGTH_BYTES, end))
            position = end
        self.pieces = [data[position:]] if position < size else []
        self.have = size - position
        return frames


class _Connection:
    """The two hosts of a connection, and the requests that wait for a response."""

    __slots__ = ("asked", "is_kafka", "streams", "ways")

    def __init__(self, client: str, server: str) -> None:
        self.ways = (f"{client} -> {server}", f"{server} -> {client}")
        self.streams = (_Stream(), _Stream())
        self.asked: dict[int, _SentRequest] = {}
        self.is_kafka = True


def format_timeline(events: Sequence[TraceEvent], *, last: int = 80) -> str:
    """Return the last lines of a run's timeline.

    Args:
        events: events of a run that kept its trace.
        last: number of lines.
    """
    reader = _TimelineBuilder()
    for event in events:
        reader.add_event(event)
    return "\n".join(_format_last_lines(reader.all_lines(), last))


class _TimelineBuilder:
    """A parser that splits a trace into lines."""

    def __init__(self) -> None:
        self._lines: list[_Line] = []
        self._connections: dict[str, _Connection] = {}

    def add_event(self, event: TraceEvent) -> None:
        """Process the next event."""
        kind = event.kind
        if kind == "tx":
            if event.data:
                self._add_lines_for_socket_write(event)
        elif kind == "syn":
            words = event.text.split(" ")
            if len(words) > 2:
                self._connections[words[0]] = _Connection(words[1], words[2])
        elif kind in _OF_CONNECTION:
            end, _, why = event.text.partition(" ")
            number, _, side = end.partition(".")
            connection = self._connections.get(number)
            way = end if connection is None else connection.ways[side == "1"]
            why = "" if why == "NoneType" else f" {why}"
            self._lines.append(_Line(event.at_ns, f"{kind.upper()} {way}{why}".rstrip()))
        elif kind in _SHOWN:
            self._lines.append(_Line(event.at_ns, f"{kind.upper()} {event.text}"))

    def all_lines(self) -> list[_Line]:
        """Return all lines, including a line for each incomplete frame."""
        torn = []
        for connection in self._connections.values():
            for way, stream in zip(connection.ways, connection.streams, strict=True):
                if stream.have:
                    text = f"{way}  {stream.have} bytes of a frame whose rest never came"
                    torn.append(_Line(stream.at_ns, text))
        if torn:
            self._lines += torn
            self._lines.sort(key=lambda line: line.at_ns)
        return self._lines

    def _add_lines_for_socket_write(self, event: TraceEvent) -> None:
        number, _, end = event.text.partition(".")
        side = 1 if end == "1" else 0
        connection = self._connections.get(number)
        if connection is None:
            # The hosts are unknown if the connection was opened before this trace began.
            connection = self._connections[number] = _Connection(f"{number}.0", f"{number}.1")
        way = connection.ways[side]
        if connection.is_kafka:
            stream = connection.streams[side]
            stream.at_ns = event.at_ns
            try:
                for frame in stream.split_frames(event.data):
                    asked = (_pop_request_for_response if side else _track_request)(connection, frame)
                    self._lines.append(_Line(event.at_ns, way, frame, asked, side))
                return
            except _NoFrameError:
                connection.is_kafka = False
                for left in connection.streams:
                    left.pieces = []
                    left.have = 0
        self._lines.append(_Line(event.at_ns, f"{way}  {len(event.data)} bytes"))


def _track_request(connection: _Connection, frame: _Span) -> _SentRequest | None:
    """Return a request's header, or None; store it if the request gets a response."""
    data, start, end = frame
    if end - start < _REQUEST.size:
        return None
    api_key, version, correlation_id = _REQUEST.unpack_from(data, start)
    if api_key not in SERVED:
        return None
    asked = _SentRequest(api_key, version, correlation_id)
    unanswered = api_key == 0 and parse_produce_acks(data, start + _REQUEST.size, version) == 0
    if not unanswered:
        connection.asked[correlation_id] = asked
    return asked


def _pop_request_for_response(connection: _Connection, frame: _Span) -> _SentRequest | None:
    """Return the request that a response belongs to; None if the request is unknown."""
    data, start, end = frame
    if end - start < _CORRELATION_ID.size:
        return None
    return connection.asked.pop(_CORRELATION_ID.unpack_from(data, start)[0], None)


# --- lines ------------------------------------------------------------------------------------


def _format_last_lines(lines: list[_Line], line_count: int) -> list[str]:
    """Format lines from the last one backwards, until there are `line_count` of them."""
    shown: deque[str] = deque()
    folded = looked_at = 0
    for line in reversed(lines):
        if len(shown) >= line_count or looked_at >= _LOOKED_AT_MAX:
            break
        looked_at += 1
        text = line.text if line.frame is None else _format_frame(line, line.frame)
        if text is None:
            folded += 1
            continue
        _prepend_idle_request_count(shown, folded)
        folded = 0
        shown.appendleft(f"{line.at_ns / 1e9:12.6f}  {text}")
    _prepend_idle_request_count(shown, folded)
    while len(shown) > line_count:
        shown.popleft()
    return list(shown)


def _prepend_idle_request_count(shown_lines: deque[str], count: int) -> None:
    if count:
        shown_lines.appendleft(f"{'':12}  ... {count} idle fetches and heartbeats")


def _format_frame(line: _Line, span: _Span) -> str | None:
    """Return the text for a frame; None for an idle fetch or heartbeat."""
    asked = line.asked
    data, start, end = span
    if asked is None:
        return f"{line.text}  {end - start} bytes"
    if line.side == 0 and asked.idle:
        return None
    name = SERVED[asked.api_key].pascal_case_name
    number = f"#{asked.correlation_id}"
    head = f"{name} {number}" if line.side else f"{name} v{asked.version} {number}"
    # Decoded batches refer to the frame's buffer, which must not be shared: copy it.
    frame = memoryview(bytearray(data[start:end]))
    try:
        words = (_format_response if line.side else _format_request)(asked, frame)
    except _DECODE_ERRORS:
        words = f"{end - start} bytes"
    if words is None:
        asked.idle = True
        return None
    return f"{line.text}  {head}  {words}".rstrip()


def _format_request(sent_request: _SentRequest, frame: memoryview) -> str | None:
    position = decode_header(frame).body_position
    request = decode_request(sent_request.api_key, sent_request.version, frame, position)
    words = describe_request(sent_request.api_key, request)
    if sent_request.api_key == ApiKey.FETCH and words is not None:
        words += _describe_fetch_session(request)
    return words


def _format_response(sent_request: _SentRequest, frame: memoryview) -> str | None:
    _, response = decode_response(sent_request.api_key, sent_request.version, frame)
    words = describe_response(sent_request.api_key, response)
    if sent_request.api_key == ApiKey.FETCH and words is not None and response.session_id:
        words += f" session {response.session_id}"
    return words


def _describe_fetch_session(request: Any) -> str:
    """Return the fetch session that a request belongs to or opens (KIP-227)."""
    if request.session_epoch < 0:
        return ""
    return f" session {request.session_id or 'new'} epoch {request.session_epoch}"
