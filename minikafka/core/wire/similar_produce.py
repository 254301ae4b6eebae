"""Decodes the Produce requests that follow a first one on a connection, if they have its settings.

librdkafka sends one request for each batch, so most of its frames repeat the bytes of the one before:

    key, version | correlation id | client id, settings, topic | partition, size, records | no tagged fields
    equal          differs          equal                        differ                     equal

Equal bytes have equal values, so only the other fields of such a frame are read. Every other frame goes
through `codec`, which gives the same result more slowly.
"""

from functools import lru_cache
from struct import Struct
from uuid import UUID

from minikafka.core.wire.codec import RequestHeader, decode_header, decode_request, encode_request
from minikafka.core.wire.primitives import LENGTH_BYTES, FrameError, read_uvarint
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.versions import ApiKey, request_is_flexible

_CLIENT_ID_POSITION = 8
_TAG_COUNTS = 3  # the numbers of tagged fields of the partition, the topic and the request; a byte each if 0
_NULL_PARTITION_BYTES = 5  # its index, and the size of null records


class SimilarProduceDecoder:
    """Decodes the requests with the version, the client id, the transactional id, the acks and the timeout of one.

    Args:
        frame: the first request, from which `header` and `request` were decoded.

    Attributes:
        has_same_topic: True while all frames are known to name the one topic of the first.
    """

    __slots__ = ("_header", "_layout", "_middle", "_request", "_start", "has_same_topic")

    def __init__(self, header: RequestHeader, request: ProduceRequest, frame: memoryview) -> None:
        self._header = header
        self._request = request
        self._start = bytes(frame[:4])
        self._middle = _bytes_from_client_id_to_partition(header, request, frame)
        self._layout = _layout_up_to_records(len(self._middle))
        self.has_same_topic = True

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
        except IndexError, FrameError:
            return None
        end = position + size - 1
        if not size or len(frame) != end + _TAG_COUNTS or frame[-3] or frame[-2] or frame[-1]:
            return self._decode_whole(frame)
        header, request = self._header, self._request
        topic = request.topics[0]
        topics = [ProduceTopic(topic.name, topic.topic_id, [ProducePartition(index, frame[position:end])])]
        return (
            RequestHeader(header.api_key, header.api_version, correlation_id, header.client_id, header.body_position),
            ProduceRequest(request.transactional_id, request.acks, request.timeout_ms, topics),
        )

    def _decode_whole(self, frame: memoryview) -> tuple[RequestHeader, ProduceRequest] | None:
        self.has_same_topic = False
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
    version = header.api_version
    topics = request.topics
    if len(topics) != 1 or len(topics[0].partitions) != 1 or not request_is_flexible(ApiKey.PRODUCE, version):
        return b""
    settings = (request.transactional_id, request.acks, request.timeout_ms)
    body = _encode_body_before_partition(version, settings, topics[0].name, topics[0].topic_id)
    end = header.body_position + len(body)
    # The frame may have other bytes for the same values, and then its partition may begin elsewhere.
    return bytes(frame[_CLIENT_ID_POSITION:end]) if frame[header.body_position : end] == body else b""


@lru_cache(maxsize=256)
def _encode_body_before_partition(
    version: int, settings: tuple[str | None, int, int], name: str | None, topic_id: UUID | None
) -> bytes:
    request = ProduceRequest(*settings, [ProduceTopic(name, topic_id, [ProducePartition(0, None)])])
    frame = b"".join(encode_request(ApiKey.PRODUCE, version, 0, None, request))[LENGTH_BYTES:]
    return frame[decode_header(memoryview(frame)).body_position : -_NULL_PARTITION_BYTES - _TAG_COUNTS]


@lru_cache(maxsize=256)
def _layout_up_to_records(middle_bytes: int) -> Struct:
    """Return the layout of key and version, correlation id, the repeated bytes and the partition's index."""
    return Struct(f">4si{middle_bytes}si")
