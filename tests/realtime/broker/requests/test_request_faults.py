"""Fault rules for single requests on a running cluster, seen from a real connection."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Any

import pytest

from minikafka import AsyncCluster, Cluster, ErrorCode, FaultRule, KafkaError
from minikafka.cluster.client.connection import ClientConnection
from minikafka.core.base.errors import ConnectionLost
from minikafka.core.wire.fetch import FetchPartition, FetchRequest, FetchTopic
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.shapes import Shape, to_ms
from minikafka.core.wire.versions import ApiKey
from tests.support.builders import batch_of

WRONG = ErrorCode.NOT_LEADER_OR_FOLLOWER
BOTH = [{"partition_index": 0}, {"partition_index": 1}]


@asynccontextmanager
async def one_broker() -> AsyncIterator[tuple[AsyncCluster, ClientConnection]]:
    """Start a broker with the topic orders of two partitions, and connect the client `app`."""
    async with AsyncCluster(1) as cluster:
        await cluster.create_topic("orders", partitions=2)
        client = await connect(cluster)
        try:
            yield cluster, client
        finally:
            await client.close()


async def connect(cluster: AsyncCluster, client_id: str = "app") -> ClientConnection:
    """Connect a client to the only broker."""
    host, port = cluster.bootstrap_servers.split(":")
    return await ClientConnection.open(host, int(port), client_id, 10.0)


def producing(*partitions: int, acks: int = -1) -> ProduceRequest:
    """Return a request that writes one record to each partition of orders."""
    asked = [ProducePartition(index, batch_of().view) for index in partitions]
    return ProduceRequest(None, acks, 10_000, [ProduceTopic("orders", None, asked)])


async def produce(client: ClientConnection, *partitions: int) -> dict[int, int]:
    """Write one record to each partition and return the error codes by partition."""
    answer = await client.request(ApiKey.PRODUCE, 11, producing(*partitions))
    return {each.index: each.error_code for each in answer.topics[0].partitions}


def written(cluster: AsyncCluster) -> list[int]:
    """Return the partition of each record in orders."""
    return [record.partition for record in cluster.records("orders")]


async def test_produce_error_injected_for_one_partition_does_not_fail_the_other() -> None:
    """The other record is written and acknowledged; a request without that partition is fine."""
    async with one_broker() as (cluster, client):
        fault = cluster.fail_next("Produce", WRONG, topic="orders", partition=1)
        assert await produce(client, 0) == {0: 0}
        assert await produce(client, 0, 1) == {0: 0, 1: WRONG}
        assert written(cluster) == [0, 0]
        assert await produce(client, 0, 1) == {0: 0, 1: 0}
        assert fault.fired == 1


async def test_error_for_a_whole_produce_request_writes_nothing() -> None:
    """Each partition has the error, because the response has no other place for it."""
    async with one_broker() as (cluster, client):
        cluster.fail_next("Produce", WRONG, times=2)
        assert await produce(client, 0, 1) == {0: WRONG, 1: WRONG}
        assert await produce(client, 0) == {0: WRONG}
        assert written(cluster) == []


async def test_error_injected_after_the_append_leaves_the_record_in_the_log() -> None:
    async with one_broker() as (cluster, client):
        cluster.faults.add(FaultRule("Produce", error="REQUEST_TIMED_OUT", after=True, times=1))
        assert await produce(client, 0) == {0: ErrorCode.REQUEST_TIMED_OUT}
        assert written(cluster) == [0]


@pytest.mark.parametrize(("after", "records"), [(True, 1), (False, 0)])
async def test_dropped_request_is_written_only_if_the_drop_comes_after_the_append(after: bool, records: int) -> None:
    async with one_broker() as (cluster, client):
        cluster.faults.add(FaultRule("Produce", drop=True, after=after, times=1))
        with pytest.raises(ConnectionLost, match="closed the connection"):
            await produce(client, 0)
        assert len(written(cluster)) == records


async def test_error_injected_into_an_acks_0_produce_closes_the_connection() -> None:
    """A request with acks=0 has no response that could have an error."""
    async with one_broker() as (cluster, client):
        cluster.fail_next("Produce", WRONG, partition=1)
        await client.request(ApiKey.PRODUCE, 11, producing(0, 1, acks=0))
        with pytest.raises(ConnectionLost):
            await client.request_from_fields(ApiKey.LIST_GROUPS, {})
        assert written(cluster) == [0]


def fetching(session_id: int, epoch: int, *partitions: int) -> FetchRequest:
    """Return the next request of a fetch session."""
    asked = [FetchPartition(index, max_bytes=1 << 20) for index in partitions]
    return FetchRequest(
        max_wait_ms=10_000,
        min_bytes=1,
        session_id=session_id,
        session_epoch=epoch,
        topics=[FetchTopic("orders", None, asked)] if asked else [],
    )


async def test_fetch_session_survives_an_injected_error_on_a_partition_not_in_the_request() -> None:
    """The next fetch of the session gets the records."""
    async with one_broker() as (cluster, client):
        await produce(client, 0, 1)
        first = await client.request(ApiKey.FETCH, 12, fetching(0, 0, 0, 1))
        number = first.session_id
        assert number > 0
        cluster.fail_next("Fetch", "OFFSET_OUT_OF_RANGE", topic="orders", partition=1)
        for epoch, code in ((1, ErrorCode.OFFSET_OUT_OF_RANGE), (2, ErrorCode.NONE)):
            answer = await client.request(ApiKey.FETCH, 12, fetching(number, epoch))
            found = {each.index: each for each in answer.topics[0].partitions}
            assert answer.error_code == 0
            assert (found[0].error_code, found[1].error_code) == (0, code)
            assert found[0].size > 0
            assert (found[1].size > 0) is (code == ErrorCode.NONE)


async def test_fetch_with_an_error_does_not_wait_for_records() -> None:
    """The partitions are empty, and the response comes at once."""
    async with one_broker() as (cluster, client):
        cluster.fail_next("Fetch", WRONG, partition=0)
        answer = await client.request(ApiKey.FETCH, 12, fetching(0, -1, 0, 1))
        codes = {each.index: each.error_code for each in answer.topics[0].partitions}
        assert codes == {0: WRONG, 1: 0}


NAMED = {ApiKey.OFFSET_COMMIT: 9, ApiKey.OFFSET_FETCH: 9}
"""The last versions with the names of topics."""
PARTS: list[tuple[ApiKey, Shape, Callable[[Any], dict[int, int]]]] = [
    (
        ApiKey.LIST_OFFSETS,
        {"replica_id": -1, "topics": [{"name": "orders", "partitions": [{**each, "timestamp": -1} for each in BOTH]}]},
        lambda answer: {each.partition_index: each.error_code for each in answer.topics[0].partitions},
    ),
    (
        ApiKey.OFFSET_COMMIT,
        {
            "group_id": "g",
            "generation_id_or_member_epoch": -1,
            "topics": [{"name": "orders", "partitions": [{**each, "committed_offset": 5} for each in BOTH]}],
        },
        lambda answer: {each.partition_index: each.error_code for each in answer.topics[0].partitions},
    ),
    (
        ApiKey.OFFSET_FETCH,
        {"groups": [{"group_id": "g", "topics": [{"name": "orders", "partition_indexes": [0, 1]}]}]},
        lambda answer: {each.partition_index: each.error_code for each in answer.groups[0].topics[0].partitions},
    ),
    (
        ApiKey.METADATA,
        {"topics": [{"name": "orders", "topic_id": None}]},
        lambda answer: {each.partition_index: each.error_code for each in answer.topics[0].partitions},
    ),
    (
        ApiKey.METADATA,
        {"topics": None},
        lambda answer: {
            each.partition_index: each.error_code
            for topic in answer.topics
            if topic.name == "orders"
            for each in topic.partitions
        },
    ),
    (
        ApiKey.DELETE_RECORDS,
        {"timeout": 1000, "topics": [{"name": "orders", "partitions": [{**each, "offset": 0} for each in BOTH]}]},
        lambda answer: {each.partition_index: each.error_code for each in answer.topics[0].partitions},
    ),
]


@pytest.mark.parametrize(("key", "shape", "codes"), PARTS)
async def test_injected_error_affects_only_its_partition(
    key: ApiKey, shape: Shape, codes: Callable[[Any], dict[int, int]]
) -> None:
    async with one_broker() as (cluster, client):
        await client.request_from_fields(ApiKey.FIND_COORDINATOR, {"key_type": 0, "coordinator_keys": ["g"]})
        await cluster.wait_until(lambda: "__consumer_offsets" in cluster.status())
        fault = cluster.fail_next(key, "UNKNOWN_TOPIC_OR_PARTITION", topic="orders", partition=1)
        answer = await client.request_from_fields(key, shape, NAMED.get(key))
        assert codes(answer) == {0: 0, 1: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}
        assert codes(await client.request_from_fields(key, shape, NAMED.get(key))) == {0: 0, 1: 0}
        assert fault.fired == 1


async def test_failed_commit_of_one_partition_is_not_stored() -> None:
    """The other partition's offset is committed."""
    _, commit, _ = PARTS[1]
    _, fetch, _ = PARTS[2]
    async with one_broker() as (cluster, client):
        await client.request_from_fields(ApiKey.FIND_COORDINATOR, {"key_type": 0, "coordinator_keys": ["g"]})
        cluster.fail_next("OffsetCommit", "REBALANCE_IN_PROGRESS", partition=0)
        while any(
            each.error_code not in (0, ErrorCode.REBALANCE_IN_PROGRESS)
            for each in (await client.request_from_fields(ApiKey.OFFSET_COMMIT, commit, 9)).topics[0].partitions
        ):
            cluster.fail_next("OffsetCommit", "REBALANCE_IN_PROGRESS", partition=0)
        answer = await client.request_from_fields(ApiKey.OFFSET_FETCH, fetch, 9)
        found = answer.groups[0].topics[0].partitions
        assert {each.partition_index: each.committed_offset for each in found} == {0: -1, 1: 5}


async def test_failed_metadata_request_still_names_the_brokers() -> None:
    """A client without any broker could not recover."""
    async with one_broker() as (cluster, client):
        cluster.fail_next("Metadata", "LEADER_NOT_AVAILABLE")
        answer = await client.request_from_fields(ApiKey.METADATA, {"topics": [{"name": "orders", "topic_id": None}]})
        assert [each.node_id for each in answer.brokers] == [1]
        assert [each.error_code for each in answer.topics] == [ErrorCode.LEADER_NOT_AVAILABLE]


async def test_held_request_is_processed_when_its_fault_rule_is_removed() -> None:
    """The request after it on the same connection waits, too, and another client does not."""
    async with one_broker() as (cluster, client):
        other = await connect(cluster, "other")
        with cluster.faults.add(FaultRule("Produce", hold=True, client_id="app")) as fault:
            held = asyncio.create_task(produce(client, 0))
            await cluster.wait_until(lambda: fault.fired == 1)
            assert await produce(other, 1) == {1: 0}
            assert written(cluster) == [1]
        assert await held == {0: 0}
        assert sorted(written(cluster)) == [0, 1]
        await other.close()


async def test_throttle_fault_sets_throttle_time_ms_and_delays_the_next_request() -> None:
    """The response has the throttle time, and the broker reads nothing more meanwhile."""
    async with one_broker() as (cluster, client):
        loop = asyncio.get_running_loop()
        cluster.faults.add(FaultRule("ListGroups", throttle=0.3, times=1))
        began = loop.time()
        answer = await client.request_from_fields(ApiKey.LIST_GROUPS, {})
        assert to_ms(answer.throttle_time) == 300
        await client.request_from_fields(ApiKey.LIST_GROUPS, {})
        assert loop.time() - began > 0.299  # the broker's clock is rounded down to a millisecond


async def test_delay_rule_postpones_the_produce_response() -> None:
    async with one_broker() as (cluster, client):
        loop = asyncio.get_running_loop()
        began = loop.time()
        cluster.faults.add(FaultRule("Produce", delay=0.2))
        assert await produce(client, 0) == {0: 0}
        assert loop.time() - began >= 0.2


async def test_fault_rule_for_an_unknown_broker_is_refused() -> None:
    """A test with a typing mistake would pass for the wrong reason."""
    async with AsyncCluster(2) as cluster:
        with pytest.raises(ValueError, match="there is no broker 9: the brokers are 1, 2"):
            cluster.fail_next("Produce", WRONG, broker=9)


def test_synchronous_cluster_injects_faults_and_records_requests() -> None:
    """The methods are the same, and fault rules do not apply to the cluster's own methods."""
    with Cluster(1) as cluster:
        with cluster.faults.add(FaultRule(error="INVALID_REQUEST")) as fault:
            cluster.create_topic("orders")
            assert fault.fired == 0
        cluster.fail_next("Produce", WRONG)
        client = cluster.client(client_id="app")
        with pytest.raises(KafkaError, match="NOT_LEADER_OR_FOLLOWER"):
            client.produce("orders", 0, [b"a"])
        client.produce("orders", 0, [b"b"])
        failed, fine = cluster.requests.filter(api="produce", client_id="app", topic="orders")
        assert (failed.errors, fine.errors) == ((WRONG,), ())
        assert [rule.error for rule in failed.faults] == [WRONG]
        assert len(cluster.requests) == 2
        cluster.requests.clear()
        assert list(cluster.requests) == []
        cluster.faults.add(FaultRule(hold=True))
        cluster.faults.clear()
        assert len(cluster.faults) == 0


async def test_request_history_keeps_small_record_batches_and_omits_large_ones() -> None:
    async with one_broker() as (cluster, client):
        await produce(client, 0)
        large = [ProducePartition(1, batch_of(value=b"x" * 50_000).view)]
        request = ProduceRequest(None, -1, 10_000, [ProduceTopic("orders", None, large)])
        await client.request(ApiKey.PRODUCE, 11, request)
        await client.request(ApiKey.FETCH, 12, fetching(0, -1, 1))
        small, big, fetch = cluster.requests[-3:]
        assert (small.api, small.version, small.client_id, small.broker) == ("Produce", 11, "app", 1)
        assert small.topics == ("orders",)
        assert len(small.request.topics[0].partitions[0].records) == batch_of().size
        assert small.response.topics[0].partitions[0].base_offset == 0
        assert big.request.topics[0].partitions[0].records is None
        found = fetch.response.topics[0].partitions[0]
        assert (found.size > 50_000, found.records, list(found.batches)) == (True, None, [])
