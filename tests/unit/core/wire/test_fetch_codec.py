"""The hand-written Fetch request codec matches kio at every version."""

import pytest

from minikafka.core.base.ids import ZERO_ID
from minikafka.core.wire.fetch import FetchPartition, FetchRequest, FetchTopic
from minikafka.core.wire.fetch_codec import decode_fetch_request, encode_fetch_request
from minikafka.core.wire.schemas import request_class
from minikafka.core.wire.versions import SERVED, ApiKey
from tests.unit.core.wire import plain
from tests.unit.core.wire.entities import entity_of, examples, frame_of, written

VERSIONS = range(SERVED[ApiKey.FETCH].min, SERVED[ApiKey.FETCH].max + 1)


@pytest.mark.parametrize("version", VERSIONS)
def test_fetch_request_codec_matches_kio(version: int) -> None:
    for chance in examples("fetch_request", version):
        entity = entity_of(chance, request_class(ApiKey.FETCH, version))
        body = written(entity)
        request = plain.fetch_request(entity)
        assert decode_fetch_request(version, frame_of(body), 0) == (request, len(body))
        assert b"".join(encode_fetch_request(version, request)) == body


@pytest.mark.parametrize("version", range(12, 19))
def test_unknown_tagged_fields_of_a_fetch_request_are_skipped(version: int) -> None:
    """A client of the future may add fields to a partition (KIP-482)."""
    topics = [FetchTopic("topic", ZERO_ID, [FetchPartition(7, max_bytes=9)])]
    body = b"".join(encode_fetch_request(version, FetchRequest(topics=topics)))
    # Tagged fields of the partition and the topic, no forgotten topics, no rack, none at the end.
    closing = b"\0\0\1\1\0"
    assert body.endswith(closing)
    future = body[: -len(closing)] + b"\1\x63\2ab" + b"\0\1\1" + b"\1\x62\1x"
    request, end = decode_fetch_request(version, frame_of(future), 0)
    assert end == len(future)
    assert request.topics[0].partitions == topics[0].partitions
