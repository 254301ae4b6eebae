"""Decodes the Produce requests that follow a first one on a connection, if they have its settings.

librdkafka sends one request for each batch, so most of its frames repeat the bytes of the one before:

    key, version | correlation id | client id, settings, topic | partition, size, records | no tagged fields
    equal          differs          equal                        differ                     equal

Equal bytes have equal values, so only the other fields of such a frame are read. Every other frame goes
through `codec`, which gives the same result more slowly.
"""

from __future__ import annotations

from struct import Struct

from msgspec.structs import replace

from minikafka.core.wire.codec import RequestHeader, decode_header, decode_request, encode_request
from minikafka.core.wire.primitives import LENGTH_BYTES, FrameError, read_uvarint
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.versions import request_is_flexible

_CLIENT_ID_POSITION = 8
_NO_TAGGED_FIELDS = b"\0\0\0"  # of the partition, the topic and the request
_NULL_PARTITION_BYTES = 5  # its index, and the size of null records


class SimilarProduceDecoder:
    """Decodes the requests with the version, the client id, the transactional id, the acks and the timeout of one.

    Args:
        frame: the first request, from which `header` and `request` were decoded.
    """

    __slots__ = ("_header", "_layout", "_middle", "_request", "_start")

    def __init__(self, header: RequestHeader, request: ProduceRequest, frame: memoryview) -> None:
        self._header = header
        self._request = request
        self._start = bytes(frame[:4])
        self._middle = _bytes_from_client_id_to_partition(header, request, frame)
        self._layout = Struct(f">4si{len(self._middle)}si")

    def decode(self, frame: memoryview) -> tuple[RequestHeader, ProduceRequest] | None:
        """Return the header and the request of a frame; None if it is malformed or not similar."""
        layout = self._layout
        if not self._middle or len(frame) <= layout.size:
            return self._decode_whole(frame)
        start, correlation_id, middle, index = layout.unpack_from(frame)
        if start != self._start or middle != self._middle:
            return self._decode_whole(frame)
        try:
            size, position = read_uvarint(frame, layout.size)
        except (IndexError, FrameError):
            return None
        end = position + size - 1
        if not size or frame[end:] != _NO_TAGGED_FIELDS:
            return self._decode_whole(frame)
        header, request = self._header, self._request
        topic = request.topics[0]
        topics = [ProduceTopic(topic.name, topic.topic_id, [ProducePartition(index, frame[position:end])])]
        return (
            RequestHeader(header.api_key, header.api_version, correlation_id, header.client_id, header.body_position),
            ProduceRequest(request.transactional_id, request.acks, request.timeout_ms, topics),
        )

    def _decode_whole(self, frame: memoryview) -> tuple[RequestHeader, ProduceRequest] | None:
        like, first = self._header, self._request
        try:
            header = decode_header(frame)
            key, version = header.api_key, header.api_version
            if (key, version, header.client_id) != (like.api_key, like.api_version, like.client_id):
                return None
            request = decode_request(key, version, frame, header.body_position)
        except FrameError:
            return None
        settings = (request.transactional_id, request.acks, request.timeout_ms)
        return (header, request) if settings == (first.transactional_id, first.acks, first.timeout_ms) else None


def _bytes_from_client_id_to_partition(header: RequestHeader, request: ProduceRequest, frame: memoryview) -> bytes:
    """Return the bytes that a later frame may repeat; none unless the request is flexible and has one partition."""
    key, version = header.api_key, header.api_version
    if len(request.topics) != 1 or len(request.topics[0].partitions) != 1 or not request_is_flexible(key, version):
        return b""
    # The encoder knows where the partition begins. The frame may have other bytes for the same values.
    topic = replace(request.topics[0], partitions=[ProducePartition(0, None)])
    encoded = memoryview(b"".join(encode_request(key, version, 0, None, replace(request, topics=[topic]))))
    own = encoded[LENGTH_BYTES : -_NULL_PARTITION_BYTES - len(_NO_TAGGED_FIELDS)]
    body = own[decode_header(own).body_position :]
    end = header.body_position + len(body)
    return bytes(frame[_CLIENT_ID_POSITION:end]) if frame[header.body_position : end] == body else b""
