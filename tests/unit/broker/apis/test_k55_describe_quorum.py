"""DescribeQuorum: who leads the metadata log, and how far voters and observers are."""

from typing import Any

import pytest

from minikafka import AsyncCluster
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code

LOG = "__cluster_metadata"


def topics(*names: tuple[str, list[int]]) -> list[dict[str, Any]]:
    """Return what is asked for."""
    return [
        {"topic_name": name, "partitions": [{"partition_index": each} for each in indexes]} for name, indexes in names
    ]


@pytest.mark.parametrize("version", [0, 1, 2])
async def test_single_voter_quorum_is_described(version: int) -> None:
    """The error messages are empty, not null."""
    stub = BrokerStub()
    await stub.create("a", [[1]])
    answer = await stub.ask(ApiKey.DESCRIBE_QUORUM, version, topics=topics((LOG, [0])))
    machine = stub.quorum.machine
    told = answer.topics[0].partitions[0]
    assert (told.leader_id, told.leader_epoch) == (machine.node_id, machine.epoch)
    assert told.high_watermark == machine.high_watermark > 0
    assert [each.replica_id for each in told.current_voters] == [machine.node_id]
    assert told.observers == ()
    if version == 2:
        assert (answer.error_message, told.error_message) == ("", "")
    stub.close()


@pytest.mark.parametrize(
    "asked",
    [[(LOG, [7])], [(LOG, [0, 7])], [(LOG, [0, 0])], [("a", [0])], [(LOG, [0]), ("a", [0])], [(LOG, [0]), (LOG, [0])]],
)
async def test_describe_quorum_accepts_only_the_metadata_partition(asked: list[tuple[str, list[int]]]) -> None:
    stub = BrokerStub()
    await stub.create("a", [[1]])
    answer = await stub.ask(ApiKey.DESCRIBE_QUORUM, 2, topics=topics(*asked))
    told = [*topic.partitions for topic in answer.topics]
    assert len(told) == sum(len(indexes) for _, indexes in asked)
    assert {code(each) for each in told} == {ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}
    assert all(each.error_message for each in told)
    assert (code(answer), answer.nodes) == (ErrorCode.NONE, ())
    stub.close()


@pytest.mark.realtime
async def test_every_broker_describes_the_voters_and_observers() -> None:
    async with AsyncCluster(4, seed=1) as cluster:
        request = build_request(ApiKey.DESCRIBE_QUORUM, 2, {"topics": topics((LOG, [0]))})
        client = cluster.client()

        async def described(broker: int) -> Any:
            return await client.call(broker, ApiKey.DESCRIBE_QUORUM, 2, request)

        answers = [await described(broker) for broker in cluster.brokers]
        for answer in answers:
            told = answer.topics[0].partitions[0]
            assert told.leader_id == cluster.controller()
            assert [each.replica_id for each in told.current_voters] == [1, 2, 3]
            assert [each.replica_id for each in told.observers] == [4]
            assert [each.node_id for each in answer.nodes] == [1, 2, 3]
