"""Rule W1: a connection gets one response per request, in order, with its correlation id.

The check gets every write of the network. It reads the first bytes of each frame and skips the
rest, so it costs little and copies no bodies.
"""

from collections import deque
from collections.abc import Callable, Sequence
from struct import Struct, error

from minikafka.core.wire.primitives import LENGTH_BYTES, FrameError, read_uvarint, skip_tagged_fields
from minikafka.core.wire.versions import SERVED, ApiKey

_REQUEST = Struct(">ihhi")
_RESPONSE = Struct(">ii")
_SHORT = Struct(">h")
_PRODUCE = int(ApiKey.PRODUCE)
_SASL_HANDSHAKE = int(ApiKey.SASL_HANDSHAKE)
_PRODUCE_FLEXIBLE_FROM = SERVED[ApiKey.PRODUCE].flexible_from
_TRANSACTIONAL_FROM = 3
_HEAD_STEP_BYTES = 256
"""The bytes of a write that are first appended to an incomplete frame; usually enough."""
_HEAD_BYTES_MAX = 1 << 17
"""A bound on the position of acks: after a client id and a transactional id of 32 KiB each."""


class _Stream:
    """One direction of a connection: the start of an incomplete frame, or the bytes to skip."""

    __slots__ = ("head", "skip")

    def __init__(self) -> None:
        self.head = b""
        self.skip = 0


class _Connection:
    __slots__ = ("answers", "number", "requests", "waiting")

    def __init__(self, number: int) -> None:
        self.number = number
        self.requests = _Stream()
        self.answers = _Stream()
        self.waiting: deque[int] = deque()


class ResponseOrderChecker:
    """Checks the connections to brokers.

    Args:
        on_violation: called with `W1` and the problem.
        ports: ports on which brokers listen; other connections are ignored. The list may grow.
    """

    def __init__(self, on_violation: Callable[[str, str], None], ports: Sequence[int] = ()) -> None:
        self._on_violation = on_violation
        self._ports = ports
        self._connections: dict[int, _Connection] = {}

    def on_connect(self, connection: int, port: int) -> None:
        """Add a new connection."""
        if port in self._ports:
            self._connections[connection] = _Connection(connection)

    def on_write(self, connection: int, side: int, data: bytes) -> None:
        """Check a write; side 0 opened the connection."""
        known = self._connections.get(connection)
        if known is None:
            return
        stream = known.answers if side else known.requests
        size = len(data)
        position = stream.skip
        if not position and not stream.head and _try_single_frame_fast_path(known, side, data, size):
            return
        if position >= size:
            stream.skip = position - size
            return
        take = self._check_response if side else self._record_request
        try:
            if stream.head:
                position = self._read_split_frame(known, stream, data, side)
            while position < size:
                length = take(known, data, position)
                if not length:
                    stream.head = data[position:]
                    break
                position += length
        except FrameError as refused:
            self._stop_checking(known, side, refused)
            return
        stream.skip = position - size if position > size else 0

    def _read_split_frame(self, connection: _Connection, stream: _Stream, data: bytes, side: int) -> int:
        """Read the frame of an earlier write; return the next frame's start in `data`."""
        head = stream.head
        take = self._check_response if side else self._record_request
        step = _HEAD_STEP_BYTES
        while True:
            joined = head + data[:step]
            length = take(connection, joined, 0)
            if length:
                stream.head = b""
                return length - len(head)
            if step >= len(data):
                stream.head = joined
                return len(data)
            step *= 4

    def _stop_checking(self, connection: _Connection, side: int, refused: FrameError) -> None:
        """Stop checking a connection that has lost its framing.

        The broker disconnects a client that sends an invalid frame. An invalid frame from a
        broker violates W1.
        """
        del self._connections[connection.number]
        if side:
            text = f"connection {connection.number}: a response is not a valid frame: {refused.reason}"
            self._on_violation("W1", text)

    def _record_request(self, connection: _Connection, data: bytes, start: int) -> int:
        """Store one request; return its length with prefix, or 0 if more bytes are needed."""
        here = len(data) - start
        if here < _REQUEST.size:
            return _validate_partial_frame_length(data, start, _REQUEST.size)
        length, api_key, version, correlation_id = _REQUEST.unpack_from(data, start)
        total = _validate_frame_length(length, _REQUEST.size)
        if api_key == _PRODUCE:
            acks = parse_produce_acks(data, start + _REQUEST.size, version)
            if acks == 0:
                return total
            if acks is None and here < total and here < _HEAD_BYTES_MAX:
                return 0
        elif api_key == _SASL_HANDSHAKE and version == 0:
            # SASL tokens without headers follow, and they look like invalid frames (KIP-43).
            raise FrameError("SASL tokens follow")
        connection.waiting.append(correlation_id)
        return total

    def _check_response(self, connection: _Connection, data: bytes, start: int) -> int:
        """Check one response; return its length with prefix, or 0 if more bytes are needed."""
        if len(data) - start < _RESPONSE.size:
            return _validate_partial_frame_length(data, start, _RESPONSE.size)
        length, correlation_id = _RESPONSE.unpack_from(data, start)
        total = _validate_frame_length(length, _RESPONSE.size)
        waiting = connection.waiting
        due = waiting.popleft() if waiting else None
        if due != correlation_id:
            wanted = "nothing" if due is None else str(due)
            text = (
                f"connection {connection.number}: a response with correlation id {correlation_id}, but {wanted} is next"
            )
            self._on_violation("W1", text)
        return total


def _try_single_frame_fast_path(connection: _Connection, side: int, data: bytes, size: int) -> bool:
    """Handle the common write and return True; return False for any other write.

    The common write is one whole valid frame that is not a Produce or SaslHandshake request.
    """
    if side:
        if size < _RESPONSE.size:
            return False
        length, correlation_id = _RESPONSE.unpack_from(data)
        waiting = connection.waiting
        if length + LENGTH_BYTES != size or not waiting or waiting[0] != correlation_id:
            return False
        waiting.popleft()
        return True
    if size < _REQUEST.size:
        return False
    length, api_key, _, correlation_id = _REQUEST.unpack_from(data)
    if length + LENGTH_BYTES != size or api_key in (_PRODUCE, _SASL_HANDSHAKE):
        return False
    connection.waiting.append(correlation_id)
    return True


def _validate_partial_frame_length(data: bytes, start: int, min_length: int) -> int:
    """Reject a frame that is too short as soon as its length has arrived; return 0."""
    if len(data) - start >= LENGTH_BYTES:
        _validate_frame_length(int.from_bytes(data[start : start + LENGTH_BYTES], signed=True), min_length)
    return 0


def _validate_frame_length(length: int, min_length: int) -> int:
    """Return the length of a frame with its prefix.

    Raises:
        FrameError: the frame is too short for its header.
    """
    total = length + LENGTH_BYTES
    if total < min_length:
        raise FrameError(f"a frame of {length} bytes")
    return total


def parse_produce_acks(data: bytes, position: int, version: int) -> int | None:
    """Return the acks setting of a Produce request; None if its bytes have not arrived yet.

    Args:
        data: may end within the request or continue after it.
        position: start of the client id, after the correlation id.
        version: version of the request.
    """
    try:
        position += 2 + max(_SHORT.unpack_from(data, position)[0], 0)
        if version >= _PRODUCE_FLEXIBLE_FROM:
            # Tagged fields and id length take one byte each, unless there are tags or a long
            # id.
            if data[position]:
                _, position = skip_tagged_fields(memoryview(data), position)
            else:
                position += 1
            size = data[position]
            position += 1
            if size >= 0x80:
                size, position = read_uvarint(memoryview(data), position - 1)
            position += size - 1 if size else 0
        elif version >= _TRANSACTIONAL_FROM:
            position += 2 + max(_SHORT.unpack_from(data, position)[0], 0)
        acks: int = _SHORT.unpack_from(data, position)[0]
    except IndexError, error, FrameError:
        return None
    return acks
