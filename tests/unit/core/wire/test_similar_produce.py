"""A similar Produce request is decoded as the codec decodes it, and any other frame is not decoded."""

import random
from uuid import UUID

import pytest

from minikafka.core.wire import similar_produce
from minikafka.core.wire.codec import decode_header, decode_request, encode_request
from minikafka.core.wire.primitives import FrameError
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.similar_produce import SimilarProduceDecoder


def frame(version, correlation_id=1, indexes=(0,), records=b"tea", topic="orders", client="c", settings=(None, -1, 9)):
    partitions = [ProducePartition(index, None if records is None else memoryview(records)) for index in indexes]
    request = ProduceRequest(*settings, [ProduceTopic(topic, UUID(int=len(topic)), partitions)])
    return memoryview(b"".join(encode_request(0, version, correlation_id, client, request))[4:])


def decode(data):
    header = decode_header(data)
    return header, decode_request(header.api_key, header.api_version, data, header.body_position)


def decoder_after(data):
    return SimilarProduceDecoder(*decode(data), data)


@pytest.mark.parametrize("version", range(9, 14))
@pytest.mark.parametrize("size", [0, 126, 127, 20_000])
def test_request_for_another_partition_does_not_need_the_codec(version, size, monkeypatch):
    data = frame(version, correlation_id=-5, indexes=[300], records=bytes(size))
    decoder = decoder_after(frame(version))
    monkeypatch.delattr(similar_produce, "decode_request")
    assert decoder.decode(data) == decode(data)


@pytest.mark.parametrize("version", [3, 8, 9, 13])
@pytest.mark.parametrize("fields", [{}, {"topic": "tea"}, {"indexes": [1, 2]}, {"indexes": []}, {"records": None}])
def test_produce_request_for_other_partitions_is_decoded_as_by_the_full_decoder(version, fields):
    usual, other = frame(version), frame(version, **fields)
    assert decoder_after(usual).decode(other) == decode(other)
    assert decoder_after(other).decode(usual) == decode(usual)


@pytest.mark.parametrize(
    "other",
    [
        frame(10),
        frame(9, client="d"),
        frame(9, settings=("t", -1, 9)),
        frame(9, settings=(None, 1, 9)),
        frame(9, settings=(None, -1, 8)),
    ],
)
def test_request_with_other_settings_is_not_decoded(other):
    assert decoder_after(frame(9)).decode(other) is None


@pytest.mark.parametrize("version", [9, 13])
def test_mutated_produce_request_is_decoded_or_refused_as_by_the_full_decoder(version):
    def settings(header, request):
        return header.api_version, header.client_id, request.transactional_id, request.acks, request.timeout_ms

    draws = random.Random(version)
    first = frame(version)
    decoder = decoder_after(first)
    for _ in range(3_000):
        data = bytearray(frame(version, records=draws.choice([None, b"", bytes(3), bytes(130)])))
        start = draws.randrange(2, len(data) + 1)
        data[start : start + draws.choice([0, 1, 1, 200])] = draws.choice([b"", b"\0", b"\1", b"\xff", b"\xff" * 6])
        try:
            expected = decode(memoryview(data))
        except FrameError:
            expected = None
        is_similar = expected is not None and settings(*expected) == settings(*decode(first))
        assert decoder.decode(memoryview(data)) == (expected if is_similar else None)
