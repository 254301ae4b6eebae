"""Decodes frames to requests and responses, and encodes them.

A frame is what follows the four bytes of length. Produce and Fetch use the classes of `produce`
and `fetch`; all other APIs use kio's entities. Counterpart: RequestHeader, RequestContext,
ResponseHeader. KIP-482, KIP-511.
"""

import struct
from collections.abc import Callable, Iterable
from functools import cache, lru_cache
from struct import Struct
from typing import Any, NamedTuple

import msgspec

from minikafka.core.wire.broker_messages import BrokerMessage
from minikafka.core.wire.primitives import (
    LENGTH_BYTES,
    Buffer,
    FrameError,
    UnsupportedVersion,
    encode_legacy_string,
    skip_tagged_fields,
)
from minikafka.core.wire.schemas import EntityClass, field_names, request_class, response_class
from minikafka.core.wire.versions import SERVED, ApiKey, request_is_flexible, response_header_is_flexible
lazy from minikafka.core.wire import fetch_codec, fetch_response_codec, produce_codec
lazy from minikafka.core.wire.struct_reader import struct_reader
lazy from minikafka.core.wire.struct_writer import struct_writer

# Raised for malformed bytes, besides FrameError itself: the frame is too short, or a date is out
# of range.
_MALFORMED = (IndexError, struct.error, ValueError, OverflowError)

_REQUEST_HEAD = Struct(">hhih")
_REQUEST_START = Struct(">ihhi")
_RESPONSE_START = Struct(">ii")
_FLEXIBLE_RESPONSE_START = Struct(">iib")
_CORRELATION_ID = Struct(">i")

type _Decode = Callable[[int, memoryview, int], tuple[Any, int]]
type _Encode = Callable[[int, Any], list[Buffer]]

_NEVER = 1 << 15  # above every 16-bit version
# By API key: the first version with a flexible response header. A lookup per response is faster
# than a call of `response_header_is_flexible`.
_FLEXIBLE_ANSWERS_FROM: dict[int, int] = {
    key: row.flexible_from if response_header_is_flexible(key, row.flexible_from) else _NEVER
    for key, row in SERVED.items()
}


class _HandWritten(NamedTuple):
    """The functions for the bodies of an API without schemas."""

    decode_request: _Decode
    encode_request: _Encode
    decode_response: _Decode
    encode_response: _Encode


@cache
def _hand_written_codec(api_key: int) -> _HandWritten | None:
    """Return the hand-written functions of an API, or None. Each module loads with its first use."""
    if api_key == ApiKey.PRODUCE:
        return _HandWritten(
            produce_codec.decode_produce_request,
            produce_codec.encode_produce_request,
            produce_codec.decode_produce_response,
            produce_codec.encode_produce_response,
        )
    if api_key == ApiKey.FETCH:
        return _HandWritten(
            fetch_codec.decode_fetch_request,
            fetch_codec.encode_fetch_request,
            fetch_response_codec.decode_fetch_response,
            fetch_response_codec.encode_fetch_response,
        )
    return None


# Brokers of one process exchange objects, so the first client loads the codecs.
@cache
def _cached_reader(schema: EntityClass) -> Callable[[memoryview, int], tuple[Any, int]]:
    return struct_reader(schema)


@cache
def _cached_writer(schema: EntityClass) -> Callable[[bytearray, Any], None]:
    return struct_writer(schema)


class RequestHeader(msgspec.Struct, frozen=True, gc=False):
    """The header of a request."""

    api_key: int
    api_version: int
    correlation_id: int
    client_id: str | None
    # Position of the body in the frame.
    body_position: int


def decode_header(frame: memoryview) -> RequestHeader:
    """Decode the header of a request, even if its version is not served.

    A client may send ApiVersions in a newer version, and the response needs its correlation id.

    Raises:
        UnsupportedVersion: the API is not served.
        FrameError: the header is malformed.
    """
    try:
        api_key, api_version, correlation_id, size = _REQUEST_HEAD.unpack_from(frame)
        row = SERVED.get(api_key)
        if row is None:
            raise UnsupportedVersion(f"api key {api_key} is not served")
        position = 10
        client_id = None
        if size >= 0:
            position += size
            client_id = str(frame[10:position], "utf-8", "replace")
        if api_version >= row.flexible_from:
            if frame[position]:
                _, position = skip_tagged_fields(frame, position)
            else:
                position += 1
    except _MALFORMED as error:
        raise FrameError(f"malformed request header: {error}") from error
    if position > len(frame):
        raise _short_frame_error(frame, position, "request header")
    return RequestHeader(api_key, api_version, correlation_id, client_id, position)


def decode_request(api_key: int, version: int, frame: memoryview, position: int) -> Any:
    """Decode the body of a request; like Kafka, ignore bytes after it.

    Args:
        api_key: the API key from the header, as is `version`.
        frame: stays in use: the records of a Produce request are views of it.
        position: `RequestHeader.body_position`.

    Raises:
        UnsupportedVersion: this version is not served.
        FrameError: the body is malformed.
    """
    row = SERVED.get(api_key)
    if row is None or not row.min <= version <= row.max:
        raise UnsupportedVersion(f"api key {api_key} version {version} is not served")
    by_hand = _hand_written_codec(api_key)
    try:
        if by_hand is not None:
            request, end = by_hand.decode_request(version, frame, position)
        else:
            request, end = _cached_reader(request_class(api_key, version))(frame, position)
    except _MALFORMED as error:
        raise FrameError(f"malformed request {api_key} version {version}: {error}") from error
    if end > len(frame):
        raise _short_frame_error(frame, end, f"request {api_key} version {version}")
    return request


def decode_response(api_key: int, version: int, frame: memoryview) -> tuple[int, Any]:
    """Decode a response; return its correlation id and its body.

    Raises:
        UnsupportedVersion: this API or version is not served.
        FrameError: the response is malformed.
    """
    row = SERVED.get(api_key)
    if row is None or not row.min <= version <= row.max:
        raise UnsupportedVersion(f"api key {api_key} version {version} is not served")
    by_hand = _hand_written_codec(api_key)
    try:
        (correlation_id,) = _CORRELATION_ID.unpack_from(frame)
        position = 4
        if version >= _FLEXIBLE_ANSWERS_FROM[api_key]:
            if frame[4]:
                _, position = skip_tagged_fields(frame, position)
            else:
                position = 5
        if by_hand is not None:
            response, end = by_hand.decode_response(version, frame, position)
        else:
            response, end = _cached_reader(response_class(api_key, version))(frame, position)
    except _MALFORMED as error:
        raise FrameError(f"malformed response {api_key} version {version}: {error}") from error
    if end > len(frame):
        raise _short_frame_error(frame, end, f"response {api_key} version {version}")
    return correlation_id, response


def _short_frame_error(frame: memoryview, end: int, part_name: str) -> FrameError:
    # A slice beyond the end of the frame is shorter than requested, and raises nothing.
    return FrameError(f"{part_name} is {end - len(frame)} bytes longer than its frame")


def encode_response(api_key: int, version: int, correlation_id: int, response: Any) -> list[Buffer]:
    """Encode a response with its length; return buffers to send one after the other.

    Stored batches of a Fetch response are returned as views, not copied.
    """
    by_hand = _hand_written_codec(api_key)
    if by_hand is not None:
        body = by_hand.encode_response(version, response)
    else:
        body = _encode_entity(response_class(api_key, version), response)
    size = len(body[0]) if len(body) == 1 else sum(map(len, body))
    if version >= _FLEXIBLE_ANSWERS_FROM[api_key]:
        start = _FLEXIBLE_RESPONSE_START.pack(size + 5, correlation_id, 0)
    else:
        start = _RESPONSE_START.pack(size + 4, correlation_id)
    return _prepend_header(start, body)


def encode_request(
    api_key: int, version: int, correlation_id: int, client_id: str | None, request: Any
) -> list[Buffer]:
    """Encode a request with its length; return buffers to send one after the other."""
    by_hand = _hand_written_codec(api_key)
    if by_hand is not None:
        body = by_hand.encode_request(version, request)
    else:
        body = _encode_entity(request_class(api_key, version), request)
    client = _encode_client_id(client_id, request_is_flexible(api_key, version))
    size = _REQUEST_START.size - LENGTH_BYTES + len(client) + sum(map(len, body))
    return _prepend_header(_REQUEST_START.pack(size, api_key, version, correlation_id) + client, body)


@lru_cache(maxsize=64)
def _encode_client_id(client_id: str | None, flexible: bool) -> bytes:
    # The end of the header, which is the same in all requests of a client.
    return encode_legacy_string(client_id) + (b"\0" if flexible else b"")


def _encode_entity(schema: EntityClass, entity: Any) -> list[Buffer]:
    if isinstance(entity, BrokerMessage):
        entity = entity.to_encodable_message()
    # An entity of another version could be encoded without an error, to wrong bytes.
    assert isinstance(entity, schema), f"{type(entity)} is not {schema}"
    body: bytearray | None = getattr(entity, "encoded_body", None)
    if body is not None:
        return [body]
    out = bytearray()
    _cached_writer(schema)(out, entity)
    return [out]


def with_cached_encoding(entity: Any) -> Any:
    """Return a copy of a response, or of a struct in one, that keeps its bytes, to send it many times."""
    schema: EntityClass = type(entity)
    kept = _subclass_with_encoded_body(schema)(**{name: getattr(entity, name) for name in field_names(schema)})
    object.__setattr__(kept, "encoded_body", _encode_entity(schema, entity)[0])
    return kept


@cache
def _subclass_with_encoded_body(schema: EntityClass) -> Any:
    return type(schema.__name__, (schema,), {"__slots__": ("encoded_body",)})


def _prepend_header(header: bytes, body: list[Buffer]) -> list[Buffer]:
    if len(body) == 1:
        return [header + body[0]]
    body.insert(0, header)
    while not len(body[-1]):
        # Some releases of CPython never finish a write if its last buffer is empty (gh-155888).
        body.pop()
    return body


def preload_message_schemas(api_keys_and_versions: Iterable[tuple[int, int]]) -> None:
    """Load the schemas of these (api key, version) pairs now instead of on first use."""
    for api_key, version in api_keys_and_versions:
        if _hand_written_codec(api_key) is None:
            _cached_reader(request_class(api_key, version))
            _cached_writer(response_class(api_key, version))
