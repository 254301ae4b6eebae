"""`cluster.produce` is the same on each kind of cluster."""

from collections.abc import Iterator
from typing import Any

import pytest
from aiokafka import AIOKafkaProducer

from minikafka import AsyncCluster, Cluster, ErrorCode, KafkaError, sim
from minikafka.cluster.remote.existing_cluster import ExistingCluster

KEYS = [f"customer-{number}" for number in range(12)]


@pytest.fixture(params=["own", "existing"])
def cluster(request: pytest.FixtureRequest) -> Iterator[Any]:
    """A cluster of this process, or the same one over TCP; the topic orders has 6 partitions."""
    with Cluster(1) as own:
        own.create_topic("orders", partitions=6)
        if request.param == "own":
            yield own
            return
        with ExistingCluster(own.bootstrap_servers, pytest.fail) as existing:
            yield existing


def test_produce_returns_the_records_that_consumers_read(cluster: Any) -> None:
    """The records come in the order of the values, whatever their partitions."""
    written = cluster.produce("orders", [(key, {"id": key}) for key in KEYS], headers={"a": "b"})
    assert [record.key.decode() for record in written] == KEYS
    by_place = sorted(written, key=lambda record: (record.partition, record.offset))
    assert cluster.records("orders") == by_place


def test_produce_uses_the_given_partition_or_that_of_the_key(cluster: Any) -> None:
    [keyed] = cluster.produce("orders", "tea", key="customer-7")
    result = cluster.client().produce("orders", None, "milk", key="customer-7")
    assert result.base_offset == 1
    assert [each.value for each in cluster.records("orders", keyed.partition)] == [b"tea", b"milk"]
    assert cluster.produce("orders", "tea", key="customer-7", partition=5)[0].partition == 5
    assert [each.partition for each in cluster.produce("orders", ["a", "b"])] == [0, 0]


def test_produce_splits_values_into_batches_within_max_message_bytes(cluster: Any) -> None:
    """Only a single record can be too large."""
    cluster.create_topic("small", config={"max.message.bytes": 20_000})
    written = cluster.produce("small", [bytes(1_000)] * 50 + [bytes(19_000)])
    assert [record.offset for record in written] == list(range(51))
    with pytest.raises(KafkaError) as raised:
        cluster.produce("small", bytes(20_000))
    assert raised.value.code == ErrorCode.MESSAGE_TOO_LARGE


def test_produce_returns_the_log_append_time(cluster: Any) -> None:
    cluster.create_topic("stamped", config={"message.timestamp.type": "LogAppendTime"})
    assert cluster.produce("stamped", "tea") == cluster.records("stamped")


def test_invalid_produce_call_writes_nothing(cluster: Any) -> None:
    """All values are encoded before the first request."""
    with pytest.raises(TypeError, match=r"values\[1\] cannot be written"):
        cluster.produce("orders", ["tea", object()])
    with pytest.raises(ValueError, match="values must hold at least one record"):
        cluster.produce("orders", [])
    with pytest.raises(KafkaError, match="'order'"):
        cluster.produce("order", "tea")
    with pytest.raises(KafkaError, match="no partition orders-6"):
        cluster.produce("orders", "tea", partition=6)
    with pytest.raises(ValueError, match="sequence numbers belong to one partition"):
        cluster.client().produce("orders", None, "tea", producer_id=1, base_sequence=0)
    assert cluster.records("orders") == []


async def keys_meet_those_of_a_producer(cluster: AsyncCluster) -> None:
    """The input of a test is in the partitions that an application's producer chooses."""
    await cluster.create_topic("orders", partitions=6)
    written = await cluster.produce("orders", [(key, "tea") for key in KEYS])
    async with AIOKafkaProducer(bootstrap_servers=cluster.bootstrap_servers) as producer:
        sent = [await producer.send_and_wait("orders", b"tea", key.encode()) for key in KEYS]
    assert [each.partition for each in written] == [each.partition for each in sent]


async def test_keys_are_partitioned_like_a_real_producers_on_sockets() -> None:
    async with AsyncCluster(1) as cluster:
        await keys_meet_those_of_a_producer(cluster)


def test_keys_are_partitioned_like_a_real_producers_in_a_simulation() -> None:

    async def scenario(s: sim.Simulation) -> None:
        await s.host("shop").spawn(keys_meet_those_of_a_producer(s.cluster))

    result = sim.run(scenario, seed=0, brokers=1)
    assert result.error is None, result.text()


def test_produce_with_acks_1_does_not_wait_for_followers() -> None:
    with Cluster(2, {"broker.session.timeout.ms": 600_000}, topics=["orders"]) as own:
        own.network.partition(1, 2)
        assert [record.offset for record in own.produce("orders", ["tea", "cake"], acks=1)] == [0, 1]
        assert own.records("orders") == []


def test_produce_with_acks_0_knows_no_offsets(cluster: Any) -> None:
    assert [record.offset for record in cluster.produce("orders", ["tea", "cake"], acks=0)] == [-1, -1]
    assert len(cluster.wait_for_records("orders", 2)) == 2
    with pytest.raises(ValueError, match="acks must be"):
        cluster.produce("orders", "tea", acks="some")


@pytest.mark.parametrize("name", ["fetch", "init_producer_id"])
def test_method_of_the_client_is_an_attribute_error_that_names_the_client(cluster: Any, name: str) -> None:
    for owner in (cluster, AsyncCluster()):
        with pytest.raises(AttributeError, match=rf"use cluster\.client\(\)\.{name}\("):
            getattr(owner, name)
        assert not hasattr(owner, "consume")


@pytest.mark.parametrize("by_client", [False, True], ids=["cluster", "client"])
def test_leader_that_the_cluster_names_accepts_a_write_although_it_learns_of_its_election_late(by_client: bool) -> None:
    with Cluster(2, controllers=1, topics=["orders"]) as cluster:
        first, second = cluster.describe("orders", 0).replicas
        cluster.network.set_link(3, second, latency=0.05)
        cluster.crash(first)
        cluster.wait_until(lambda: cluster.leader("orders", 0) == second)
        if by_client:
            cluster.client().produce("orders", 0, [b"tea"])
        else:
            cluster.produce("orders", b"tea")
        assert [record.value for record in cluster.records("orders")] == [b"tea"]
