"""Invariant W1: responses come in request order, however the bytes are split."""

from uuid import UUID

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from minikafka.core.wire.codec import encode_request, encode_response
from minikafka.core.wire.produce import (
    ProducePartition,
    ProducePartitionResult,
    ProduceRequest,
    ProduceResponse,
    ProduceTopic,
    ProduceTopicResult,
)
from minikafka.core.wire.shapes import Shape, build_request, build_response
from minikafka.core.wire.versions import SERVED, ApiKey
from minikafka.sim.rules.wire_order import ResponseOrderChecker, parse_produce_acks
from tests.support.work import worked

PORT = 9092
PRODUCE_VERSIONS = range(SERVED[ApiKey.PRODUCE].min, SERVED[ApiKey.PRODUCE].max + 1)
METADATA_VERSION = 5


def produce(
    correlation_id: int,
    acks: int,
    version: int = 9,
    *,
    size: int = 100,
    client_id: str | None = "client",
    transactional_id: str | None = None,
) -> bytes:
    """Return a Produce request of some bytes of records."""
    parts = [ProducePartition(0, memoryview(bytes(size)))]
    topic = ProduceTopic(None, UUID(int=1), parts) if version >= 13 else ProduceTopic("t", None, parts)
    request = ProduceRequest(transactional_id, acks, 1_000, [topic])
    return b"".join(encode_request(ApiKey.PRODUCE, version, correlation_id, client_id, request))


def produced(correlation_id: int, version: int = 9) -> bytes:
    """Return the answer to it."""
    parts = [ProducePartitionResult(0, base_offset=3)]
    topic = ProduceTopicResult(None, UUID(int=1), parts) if version >= 13 else ProduceTopicResult("t", None, parts)
    response = ProduceResponse([topic])
    return b"".join(encode_response(ApiKey.PRODUCE, version, correlation_id, response))


def metadata(correlation_id: int) -> bytes:
    """Return a Metadata request."""
    request = build_request(ApiKey.METADATA, METADATA_VERSION, {"topics": None})
    return b"".join(encode_request(ApiKey.METADATA, METADATA_VERSION, correlation_id, None, request))


def described(correlation_id: int) -> bytes:
    """Return the answer to it."""
    shape: Shape = {"brokers": [], "cluster_id": None, "controller_id": 1, "topics": []}
    response = build_response(ApiKey.METADATA, METADATA_VERSION, shape)
    return b"".join(encode_response(ApiKey.METADATA, METADATA_VERSION, correlation_id, response))


def violations(requests: bytes, answers: bytes, cuts: tuple[int, ...] = ()) -> list[str]:
    """Return the violations found when the bytes are written in chunks of these sizes."""
    found: list[str] = []
    order = ResponseOrderChecker(lambda name, text: found.append(f"{name} {text}"), ports=(PORT,))
    order.on_connect(3, PORT)
    for side, data in enumerate((requests, answers)):
        start = number = 0
        while start < len(data):
            size = cuts[number % len(cuts)] if cuts else len(data)
            order.on_write(3, side, data[start : start + size])
            start += size
            number += 1
    return found


CUTS = st.lists(st.integers(1, 400), min_size=1, max_size=8).map(tuple)


@settings(max_examples=4 * settings.default.max_examples)
@given(
    version=st.sampled_from(PRODUCE_VERSIONS),
    cuts=CUTS,
    kinds=st.lists(st.sampled_from((-1, 0, 1, None)), max_size=8),
    data=st.data(),
)
@pytest.mark.long
def test_ordered_responses_violate_no_invariant_however_the_bytes_are_split(
    version: int, cuts: tuple[int, ...], kinds: list[int | None], data: st.DataObject
) -> None:
    requests = answers = b""
    for number, acks in enumerate(kinds):
        if acks is None:
            requests += metadata(number)
            answers += described(number)
            continue
        requests += produce(
            number,
            acks,
            version,
            size=data.draw(st.sampled_from((0, 61, 3_000))),
            client_id=data.draw(st.sampled_from((None, "", "c", "c" * 300))),
            transactional_id=data.draw(st.sampled_from((None, "", "t" * 126, "t" * 127))),
        )
        if acks:
            answers += produced(number, version)
    assert violations(requests, answers, cuts) == []


@pytest.mark.long
@settings(phases=(Phase.generate,))  # it runs once to fail, and needs no smallest example
@given(cuts=CUTS, order=st.permutations(range(5)))
def test_response_out_of_order_is_reported_as_violation_w1(cuts: tuple[int, ...], order: list[int]) -> None:
    requests = b"".join(produce(number, -1) for number in range(5))
    answers = b"".join(produced(number) for number in order)
    wrong = [
        f"W1 connection 3: a response with correlation id {number}, but {due} is next"
        for due, number in enumerate(order)
        if due != number
    ]
    assert violations(requests, answers, cuts) == wrong


def test_response_without_a_request_is_reported_as_violation_w1() -> None:
    found = violations(metadata(1), described(1) + described(1))
    assert found == ["W1 connection 3: a response with correlation id 1, but nothing is next"]


def test_skipped_response_is_reported_as_violation_w1() -> None:
    found = violations(metadata(1) + metadata(2), described(2))
    assert found == ["W1 connection 3: a response with correlation id 2, but 1 is next"]


@pytest.mark.parametrize("version", PRODUCE_VERSIONS)
def test_response_to_a_produce_with_acks_0_is_reported_as_violation_w1(version: int) -> None:
    requests = produce(1, 0, version) + produce(2, 1, version) + produce(3, -1, version) + produce(4, 0, version)
    answers = produced(2, version) + produced(3, version)
    assert violations(requests, answers) == []
    found = violations(requests, answers + produced(4, version))
    assert found == ["W1 connection 3: a response with correlation id 4, but nothing is next"]


@given(CUTS)
def test_acks_are_parsed_after_unknown_tagged_header_fields(cuts: tuple[int, ...]) -> None:
    """A client of the future may tag its headers (KIP-482)."""
    plain = produce(1, 0)
    end = 4 + 2 + 2 + 4 + 2 + len("client")
    tagged = plain[4:end] + b"\x02\x00\x03abc\xc8\x01\x80\x01" + bytes(128) + plain[end + 1 :]
    requests = len(tagged).to_bytes(4) + tagged + produce(2, 1)
    assert violations(requests, produced(2), cuts) == []


def test_acks_parsed_from_a_truncated_produce_request_are_correct_or_none() -> None:
    for version in PRODUCE_VERSIONS:
        frame = produce(1, 0, version, transactional_id="t" * 200)
        said = [parse_produce_acks(frame[:end], 12, version) for end in range(len(frame))]
        assert said == sorted(said, key=lambda acks: acks is not None)
        assert set(said) == {None, 0}


@pytest.mark.parametrize("length", [-(2**31), -4, -1, 0, 3, 7])
def test_response_order_is_not_checked_after_a_request_with_an_invalid_length(length: int) -> None:
    junk = length.to_bytes(4, signed=True) + bytes(40)
    assert violations(junk, described(1)) == []
    assert violations(junk, described(1), (1,)) == []


@pytest.mark.parametrize("length", [-4, 0, 3])
def test_response_frame_too_short_for_a_correlation_id_is_reported_as_violation_w1(length: int) -> None:
    junk = length.to_bytes(4, signed=True) + bytes(40)
    wanted = f"W1 connection 3: a response is not a valid frame: a frame of {length} bytes"
    assert violations(metadata(1), junk) == [wanted]
    assert violations(metadata(1), junk, (3,)) == [wanted]


def test_response_order_is_tracked_per_connection() -> None:
    found: list[str] = []
    order = ResponseOrderChecker(lambda name, text: found.append(text), ports=(80, PORT))
    for connection in (1, 2):
        order.on_connect(connection, PORT)
        order.on_write(connection, 0, metadata(connection)[:9])
    for connection in (2, 1):
        order.on_write(connection, 0, metadata(connection)[9:])
        order.on_write(connection, 1, described(connection))
    assert found == []


def test_response_order_is_not_checked_on_non_kafka_ports() -> None:
    found: list[str] = []
    order = ResponseOrderChecker(lambda name, text: found.append(name), ports=(PORT,))
    order.on_connect(4, 80)
    order.on_write(4, 1, described(1))
    order.on_write(5, 1, described(1))
    assert found == []


@pytest.mark.long
def test_response_order_checker_handles_a_fragmented_50_mb_request_in_under_a_second() -> None:
    """Bytes behind the head are counted: neither joined nor copied at each write."""
    order = ResponseOrderChecker(lambda name, text: None, ports=(PORT,))
    order.on_connect(1, PORT)
    frame = produce(1, -1, size=50_000_000)
    order.on_write(1, 0, frame[:5])
    chunk = frame[5 : 5 + 1_000]

    def write() -> None:
        for _ in range(50_000):
            order.on_write(1, 0, chunk)

    assert worked(write)[0] < 1  # copying what has come each time takes minutes


@pytest.mark.parametrize("version", [0, 1])
@pytest.mark.parametrize("cuts", [(), (1,), (21,)])
def test_only_sasl_handshake_v0_allows_frames_without_headers(version, cuts) -> None:
    """The answer to a password is then an empty frame; aiokafka 0.12 logs in that way."""
    key = ApiKey.SASL_HANDSHAKE
    request = build_request(key, version, {"mechanism": "PLAIN"})
    response = build_response(key, version, {"error_code": 0, "mechanisms": ["PLAIN"]})
    requests = b"".join(encode_request(key, version, 1, None, request))
    answers = b"".join(encode_response(key, version, 1, response))
    assert len(requests) == 21
    found = violations(requests + b"\0\0\0\x0b\0app\0secret", answers + bytes(4), cuts)
    assert len(found) == version
