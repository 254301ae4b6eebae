"""Metadata: topic selection by version, missing topics and cached responses."""

import uuid
from typing import Any

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.codec import encode_response
from minikafka.core.wire.schemas import response_class
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import CLUSTER_ID, BrokerStub, code

ABSENT_ID = uuid.UUID(int=77)


async def stub_with_topics() -> BrokerStub:
    """Return a broker that knows the topics `b` (2 partitions) and `a`."""
    stub = BrokerStub()
    await stub.create("b", [[1, 2, 3], [2, 3, 1]])
    await stub.create("a", [[3, 1, 2]])
    return stub


async def names_and_codes(stub: BrokerStub, version: int, topics: Any) -> list[Any]:
    """Return (name, error code) of each topic in the answer."""
    answer = await stub.ask(ApiKey.METADATA, version, topics=topics)
    stub.close()
    return [(topic.name, code(topic)) for topic in answer.topics]


@pytest.mark.parametrize(
    ("version", "topics", "want"),
    [
        (0, [], ["a", "b"]),
        (1, None, ["a", "b"]),
        (1, [], []),
        (13, None, ["a", "b"]),
        (13, [], []),
        (13, [{"name": "b"}, {"name": "a"}, {"name": "b"}], ["a", "b"]),
    ],
)
async def test_empty_topic_list_requests_all_topics_only_in_metadata_v0(
    version: int, topics: Any, want: list[str]
) -> None:
    answer = await names_and_codes(await stub_with_topics(), version, topics)
    assert answer == [(name, ErrorCode.NONE) for name in want]


async def test_brokers_partitions_and_controller_are_described() -> None:
    """Live brokers by id, partitions by index, the cluster id and a live controller."""
    stub = await stub_with_topics()
    answer = await stub.ask(ApiKey.METADATA, 12, topics=[{"name": "b"}])
    stub.close()
    assert [(b.node_id, b.host, b.port) for b in answer.brokers] == [
        (1, "host1", 9001),
        (2, "host2", 9002),
        (3, "host3", 9003),
    ]
    assert (answer.cluster_id, answer.controller_id) == (CLUSTER_ID, 1)
    (topic,) = answer.topics
    assert topic.topic_id == stub.image.topics["b"].topic_id
    assert not topic.is_internal
    assert topic.topic_authorized_operations == -(2**31)
    assert [(p.partition_index, p.leader_id, p.leader_epoch) for p in topic.partitions] == [(0, 1, 0), (1, 2, 0)]
    assert [p.replica_nodes for p in topic.partitions] == [(1, 2, 3), (2, 3, 1)]


async def test_fenced_broker_is_offline_and_never_the_controller() -> None:
    """A fenced broker leaves the list, stays a replica, and is not named as controller."""
    stub = await stub_with_topics()
    stub.controller_id = 3
    stub.fence(3)
    answer = await stub.ask(ApiKey.METADATA, 12, topics=[{"name": "a"}])
    stub.close()
    assert [broker.node_id for broker in answer.brokers] == [1, 2]
    assert answer.controller_id == 1
    ((partition,),) = [topic.partitions for topic in answer.topics]
    assert (partition.leader_id, partition.leader_epoch) == (1, 1)
    assert (partition.replica_nodes, partition.offline_replicas) == ((3, 1, 2), (3,))


async def test_leaderless_partition_gets_leader_not_available() -> None:
    stub = BrokerStub()
    await stub.create("t", [[3]])
    stub.fence(3)
    answer = await stub.ask(ApiKey.METADATA, 12, topics=[{"name": "t"}])
    stub.close()
    (partition,) = answer.topics[0].partitions
    assert code(partition) == ErrorCode.LEADER_NOT_AVAILABLE
    assert partition.leader_id == -1


async def test_metadata_v0_leaves_fenced_replicas_out() -> None:
    """The first version shows only live replicas, and says that some are missing."""
    stub = await stub_with_topics()
    stub.fence(3)
    answer = await stub.ask(ApiKey.METADATA, 0, topics=[{"name": "a"}])
    stub.close()
    (partition,) = answer.topics[0].partitions
    assert code(partition) == ErrorCode.REPLICA_NOT_AVAILABLE
    assert partition.replica_nodes == (1, 2)


@pytest.mark.parametrize("version", [0, 3, 4, 13])
async def test_auto_created_topic_is_unknown_in_the_first_response_only(version: int) -> None:
    stub = await stub_with_topics()
    first = await stub.ask(ApiKey.METADATA, version, topics=[{"name": "new"}])
    assert code(first.topics[0]) == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    await stub.run_spawned()
    assert await names_and_codes(stub, version, [{"name": "new"}]) == [("new", ErrorCode.NONE)]


@pytest.mark.parametrize(("config", "allowed"), [({"auto.create.topics.enable": "false"}, True), ({}, False)])
async def test_auto_creation_needs_both_the_broker_config_and_the_request_flag(
    config: dict[str, str | int | float | bool], allowed: bool
) -> None:
    stub = BrokerStub(config=config)
    await stub.ask(ApiKey.METADATA, 4, topics=[{"name": "new"}], allow_auto_topic_creation=allowed)
    assert stub.spawned == []
    stub.close()


async def test_invalid_topic_name_is_rejected_and_not_auto_created() -> None:
    stub = await stub_with_topics()
    answer = await stub.ask(ApiKey.METADATA, 9, topics=[{"name": "a b"}, {"name": ""}, {"name": "a"}])
    assert [(topic.name, code(topic)) for topic in answer.topics] == [
        ("a", ErrorCode.NONE),
        ("", ErrorCode.INVALID_TOPIC_EXCEPTION),
        ("a b", ErrorCode.INVALID_TOPIC_EXCEPTION),
    ]
    assert stub.spawned == []
    stub.close()


async def test_topic_names_are_ignored_if_the_request_has_topic_ids() -> None:
    stub = await stub_with_topics()
    known = stub.image.topics["a"].topic_id
    asked = [{"name": None, "topic_id": known}, {"name": None, "topic_id": ABSENT_ID}, {"name": "b"}]
    answer = await names_and_codes(stub, 12, asked)
    assert answer == [(None, ErrorCode.UNKNOWN_TOPIC_ID), ("a", ErrorCode.NONE)]


@pytest.mark.parametrize(
    ("version", "topic", "want"),
    [
        (10, {"name": None}, ErrorCode.INVALID_REQUEST),
        (11, {"name": "a", "topic_id": ABSENT_ID}, ErrorCode.INVALID_REQUEST),
        (12, {"name": None}, ErrorCode.UNKNOWN_SERVER_ERROR),
        (13, {"name": None}, ErrorCode.UNKNOWN_SERVER_ERROR),
    ],
)
async def test_null_topic_name_or_unsupported_topic_id_fails_the_request(
    version: int, topic: dict[str, Any], want: ErrorCode
) -> None:
    stub = await stub_with_topics()
    answer = await stub.ask(ApiKey.METADATA, version, topics=[topic])
    stub.close()
    assert (answer.brokers, answer.cluster_id, answer.controller_id) == ((), None, -1)
    assert [code(each) for each in answer.topics] == [want]
    assert version < 13 or code(answer) == want


async def test_all_operations_are_authorized_without_an_authorizer() -> None:
    stub = await stub_with_topics()
    answer = await stub.ask(
        ApiKey.METADATA,
        8,
        topics=[{"name": "a"}],
        include_topic_authorized_operations=True,
        include_cluster_authorized_operations=True,
    )
    stub.close()
    assert answer.topics[0].topic_authorized_operations == 3576
    assert answer.cluster_authorized_operations == 8096


async def large_answer(stub: BrokerStub, version: int, topics: Any) -> Any:
    """Return the response before it is encoded."""
    return await stub.answer(ApiKey.METADATA, version, build_request(ApiKey.METADATA, version, {"topics": topics}))


async def test_large_response_is_cached_until_the_metadata_changes() -> None:
    stub = BrokerStub()
    await stub.create("wide", [[1, 2, 3]] * 300)
    wide = [{"name": "wide"}]
    first = await large_answer(stub, 12, wide)
    assert len(first.topics[0].partitions) == 300
    assert await large_answer(stub, 12, wide) is first
    assert await large_answer(stub, 13, wide) != first
    await stub.create("new", [[1, 2, 3]])
    assert [topic.name for topic in (await large_answer(stub, 12, None)).topics] == ["new", "wide"]
    assert await large_answer(stub, 12, wide) is not first
    stub.close()


async def test_cached_response_encodes_to_the_same_bytes() -> None:
    stub = BrokerStub()
    await stub.create("wide", [[1, 2, 3]] * 300)
    kept = await large_answer(stub, 12, None)
    names = ("throttle_time", "brokers", "cluster_id", "controller_id", "topics")
    plain = response_class(ApiKey.METADATA, 12)(**{name: getattr(kept, name) for name in names})
    assert encode_response(ApiKey.METADATA, 12, 7, kept) == encode_response(ApiKey.METADATA, 12, 7, plain)
    stub.close()
