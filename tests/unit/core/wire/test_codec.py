"""Headers, dispatch to the codecs, and what malformed bytes do."""

import contextlib
import random
import resource
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from msgspec.structs import astuple

from minikafka.core.base.ids import ZERO_ID
from minikafka.core.wire.codec import decode_header, decode_request, decode_response, encode_request, encode_response
from minikafka.core.wire.primitives import FrameError, UnsupportedVersion
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.schemas import request_class, response_class
from minikafka.core.wire.shapes import build_request, build_response
from minikafka.core.wire.versions import ApiKey, response_header_is_flexible
from tests.unit.core.wire import plain
from tests.unit.core.wire.entities import EVERY_API, binary, entity_of, examples, frame_of, served, text, written

BY_HAND = {
    ApiKey.PRODUCE: (plain.produce_request, plain.produce_response),
    ApiKey.FETCH: (plain.fetch_request, plain.fetch_response),
}
METADATA_12 = (ApiKey.METADATA, 12)


def one_frame(buffers: list[bytes | bytearray | memoryview]) -> memoryview:
    """Return the only frame in what was encoded, without its length."""
    sent = frame_of(b"".join(buffers))
    assert int.from_bytes(sent[:4]) == len(sent) - 4
    return sent[4:]


@pytest.mark.wide
@EVERY_API
def test_request_matches_kio_and_round_trips(api_key: int) -> None:
    """A truncated request must raise FrameError."""
    for version in served(api_key):
        for chance in examples("request", api_key, version):
            entity = entity_of(chance, request_class(api_key, version))
            request = BY_HAND[ApiKey(api_key)][0](entity) if api_key in BY_HAND else entity
            client_id = chance.choice((None, text(chance)))
            frame = one_frame(encode_request(api_key, version, 77, client_id, request))
            header = decode_header(frame)
            assert astuple(header)[:4] == (api_key, version, 77, client_id)
            body = written(entity)
            assert bytes(frame[header.body_position :]) == body
            assert decode_request(api_key, version, frame, header.body_position) == request
            for cut in {len(body) - 1, chance.randrange(len(body))} if body else ():
                with pytest.raises(FrameError):
                    decode_request(api_key, version, frame_of(body[:cut]), 0)


def sent_response(chance: random.Random, api_key: int, version: int) -> Any:
    """Return an arbitrary response as a broker sends it: never with null records."""
    while True:
        entity = entity_of(chance, response_class(api_key, version))
        if api_key != ApiKey.FETCH or all(
            part.records is not None for topic in entity.responses for part in topic.partitions
        ):
            return entity


@pytest.mark.wide
@EVERY_API
@pytest.mark.slow
def test_response_matches_kio_and_round_trips(api_key: int) -> None:
    for version in served(api_key):
        for chance in examples("response", api_key, version):
            entity = sent_response(chance, api_key, version)
            response = BY_HAND[ApiKey(api_key)][1](entity) if api_key in BY_HAND else entity
            frame = one_frame(encode_response(api_key, version, 77, response))
            header = b"\0\0\0\x4d" + b"\0" * response_header_is_flexible(api_key, version)
            assert bytes(frame) == header + written(entity)
            assert decode_response(api_key, version, frame) == (77, response)


def test_api_versions_response_has_header_v0() -> None:
    """A client reads that answer before it knows what the broker speaks (KIP-511)."""
    response = build_response(ApiKey.API_VERSIONS, 4, {"error_code": 0, "api_keys": []})
    frame = one_frame(encode_response(ApiKey.API_VERSIONS, 4, 9, response))
    assert bytes(frame[:7]) == b"\0\0\0\x09" + b"\0\0" + b"\1"


def test_request_header_is_decoded_even_for_an_unsupported_api_version() -> None:
    """The error response to a newer ApiVersions request needs the correlation id."""
    header = decode_header(frame_of(b"\0\x12\0\x7f\0\0\0\x05\0\2me\0rest"))
    assert astuple(header) == (18, 127, 5, "me", 13)


def test_client_id_may_be_any_bytes() -> None:
    """Invalid UTF-8 in a client id is replaced, as in Java, because the id is only a label."""
    header = decode_header(frame_of(b"\0\x12\0\0\0\0\0\x05\0\3a\xff\xfe"))
    assert astuple(header) == (18, 0, 5, "a\ufffd\ufffd", 13)


@pytest.mark.parametrize("api_key", [-1, 4, 5, 1000])
def test_unknown_api_key_is_refused(api_key: int) -> None:
    """The header version of an unknown API is unknown, so its header cannot be parsed."""
    head = api_key.to_bytes(2, "big", signed=True) + b"\0\0\0\0\0\x05\xff\xff\0"
    with pytest.raises(UnsupportedVersion):
        decode_header(frame_of(head))


@pytest.mark.parametrize(
    ("api_key", "version"),
    [
        (ApiKey.PRODUCE, -1),
        (ApiKey.PRODUCE, 14),
        (ApiKey.FETCH, 19),
        (ApiKey.METADATA, 14),
        (ApiKey.METADATA, -1),
        (ApiKey.API_VERSIONS, 6),
        (1000, 0),
    ],
)
def test_unserved_version_is_refused(api_key: int, version: int) -> None:
    """No release of Kafka has these versions."""
    with pytest.raises(UnsupportedVersion):
        decode_request(api_key, version, frame_of(b"\0" * 100), 0)
    with pytest.raises(UnsupportedVersion):
        decode_response(api_key, version, frame_of(b"\0" * 100))


def test_trailing_bytes_after_a_request_are_ignored() -> None:
    """Apache Kafka 4.1 reads what it knows and does not look at the rest of the frame."""
    request = build_request(*METADATA_12, {"topics": None})
    frame = one_frame(encode_request(*METADATA_12, 1, None, request))
    longer = frame_of(bytes(frame) + b"\1\2\3")
    position = decode_header(longer).body_position
    assert decode_request(*METADATA_12, longer, position) == request


@pytest.mark.parametrize("version", range(3, 14))
def test_truncated_records_field_raises_frame_error(version: int) -> None:
    partitions = [ProducePartition(0, memoryview(b"one batch"))]
    request = ProduceRequest(None, 1, 9, [ProduceTopic("topic", ZERO_ID, partitions)])
    frame = one_frame(encode_request(ApiKey.PRODUCE, version, 1, None, request))
    position = decode_header(frame).body_position
    assert decode_request(ApiKey.PRODUCE, version, frame, position).topics[0].partitions == partitions
    for size in range(len(frame) - 12, len(frame)):
        with pytest.raises(FrameError):
            decode_request(ApiKey.PRODUCE, version, frame[:size], position)


@pytest.mark.wide
@EVERY_API
def test_decoding_arbitrary_bytes_succeeds_or_raises_a_frame_error(api_key: int) -> None:
    for chance in examples("bytes", api_key, share=1):
        version = chance.choice(served(api_key))
        body = binary(chance, 120)
        with contextlib.suppress(FrameError):
            decode_request(api_key, version, frame_of(body), 0)
        with contextlib.suppress(FrameError):
            decode_response(api_key, version, frame_of(body))


@pytest.mark.wide
@EVERY_API
def test_decoding_a_corrupted_message_succeeds_or_raises_a_frame_error(api_key: int) -> None:
    """A valid message with some bytes changed, cut or put in raises FrameError or nothing."""
    for chance in examples("mutated", api_key, share=3):
        version = chance.choice(served(api_key))
        is_request = chance.random() < 0.5
        struct = (request_class if is_request else response_class)(api_key, version)
        body = bytearray(written(entity_of(chance, struct)))
        start = chance.randint(0, len(body))
        end = chance.randint(start, min(len(body), start + 4))
        body[start:end] = chance.choice((*HOSTILE, binary(chance, 5)))
        with contextlib.suppress(FrameError):
            if is_request:
                decode_request(api_key, version, frame_of(bytes(body)), 0)
            else:
                decode_response(api_key, version, frame_of(b"\0\0\0\0\0" + bytes(body)))


@given(frame=st.binary(max_size=40))
@example(frame=b"")
@example(frame=b"\0\x12\0\3\0\0\0\5\0\2\xff\xff\0")
@example(frame=b"\0\x12\0\3\0\0\0\5\x7f\xff\0")
@example(frame=b"\0\x12\0\3\0\0\0\5\xff\xff\xff\xff\xff\xff\xff\xff\xff")
def test_decoding_an_arbitrary_request_header_succeeds_or_raises_a_frame_error(frame: bytes) -> None:
    with contextlib.suppress(FrameError):
        decode_header(frame_of(frame))


HOSTILE = [
    b"\xff\xff\xff\xff\x07",  # the longest compact array there can be
    b"\xff\xff\xff\xff\x0f",
    b"\xff\xff\xff\xff\xff\xff",
    b"\x7f\xff\xff\xff",  # the longest legacy array there can be
    b"\x80\x00\x00\x00",
    b"\xff\xff\xff\xff",
    b"\x7f\xff",
    b"\xc3\x28",  # no UTF-8
]


@pytest.fixture
def little_memory() -> Iterator[None]:
    """Let the process have only 256 MiB more than it has."""
    if not Path("/proc/self/statm").exists():
        pytest.skip("how much memory is in use cannot be told here")
    soft, hard = resource.getrlimit(resource.RLIMIT_AS)
    used = int(Path("/proc/self/statm").read_text().split()[0]) * resource.getpagesize()
    resource.setrlimit(resource.RLIMIT_AS, (used + 256 * 2**20, hard))
    yield
    resource.setrlimit(resource.RLIMIT_AS, (soft, hard))


@pytest.mark.wide
@pytest.mark.usefixtures("little_memory")
@EVERY_API
def test_huge_length_prefix_does_not_allocate_memory(api_key: int) -> None:
    for version in served(api_key):
        body = written(build_request(api_key, version, {}))
        for position in range(len(body) + 1):
            for hostile in HOSTILE:
                frame = frame_of(body[:position] + hostile + body[position:])
                with contextlib.suppress(FrameError):
                    decode_request(api_key, version, frame, 0)


@pytest.mark.parametrize("version", [3, 8, 9])
def test_last_buffer_of_an_encoded_produce_request_is_never_empty(version: int) -> None:
    """Some releases of CPython write such a buffer without end."""
    for records in (b"", memoryview(b"abc")):
        request = ProduceRequest(None, -1, 1_000, (ProduceTopic("t", None, (ProducePartition(0, records),)),))
        assert len(encode_request(ApiKey.PRODUCE, version, 1, "a", request)[-1])
