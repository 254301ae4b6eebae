"""Messages between brokers: they have the values of their entities."""

import subprocess
import sys
from uuid import UUID

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.wire.codec import decode_response, encode_response
from minikafka.core.wire.shapes import build_request, build_response
from minikafka.core.wire.versions import ApiKey

VOTED = {"partition_index": 0, "error_code": ErrorCode.NONE, "leader_id": 2, "leader_epoch": 5}
SHAPE = {"error_code": ErrorCode.NONE, "topics": [{"topic_name": "t", "partitions": [{**VOTED, "vote_granted": True}]}]}


def test_built_inter_broker_response_has_the_same_fields_after_encoding_and_decoding() -> None:
    message = build_response(ApiKey.VOTE, 2, SHAPE)
    (buffer,) = encode_response(ApiKey.VOTE, 2, 7, message)
    _, decoded = decode_response(ApiKey.VOTE, 2, memoryview(buffer)[4:])
    for each in (message, decoded):
        assert each.error_code.value == 0
        partition = each.topics[0].partitions[0]
        assert (partition.leader_id, partition.leader_epoch, partition.vote_granted) == (2, 5, True)
    assert repr(message) == repr(decoded)


def test_omitted_field_reads_as_the_schema_default() -> None:
    message = build_response(ApiKey.VOTE, 2, SHAPE)
    assert message.node_endpoints == ()
    with pytest.raises(AttributeError):
        _ = message.pre_vote


def test_zero_uuid_reads_as_none() -> None:
    for incarnation_id, want in ((ZERO_ID, None), (UUID(int=7), UUID(int=7))):
        shape = {"broker_id": 1, "incarnation_id": incarnation_id}
        assert build_request(ApiKey.BROKER_REGISTRATION, 4, shape).incarnation_id == want


@pytest.mark.long
def test_cluster_starts_without_importing_kio() -> None:
    """Loading kio's schemas takes a sixth of the start-up time."""
    code = (
        "import asyncio, sys\n"
        "from minikafka import AsyncCluster\n"
        "async def main():\n"
        "    async with AsyncCluster(brokers=3):\n"
        "        assert 'kio' not in sys.modules\n"
        "asyncio.run(main())\n"
    )
    subprocess.run([sys.executable, "-c", code], check=True)
