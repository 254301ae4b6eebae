"""The limits of a view: what a fault or an open transaction holds back, and what stays shown."""

import asyncio
from contextlib import asynccontextmanager

import pytest
from aiokafka import AIOKafkaProducer, TopicPartition

from minikafka import AsyncCluster, sim

pytestmark = pytest.mark.realtime

LONG_SESSIONS = {"broker.session.timeout.ms": 600_000}


def values(cluster, isolation="read_committed"):
    return [record.value for record in cluster.records("orders", isolation=isolation)]


@asynccontextmanager
async def open_transaction(cluster, name, value):
    async with AIOKafkaProducer(bootstrap_servers=cluster.bootstrap_servers, transactional_id=name) as producer:
        await producer.begin_transaction()
        await producer.send_and_wait("orders", value)
        await producer.send_offsets_to_transaction({TopicPartition("orders", 0): 1}, name)
        yield producer


async def test_open_transaction_holds_back_the_records_of_a_later_one_but_not_its_offsets():
    async with (
        AsyncCluster(topics=["orders"]) as cluster,
        open_transaction(cluster, "first", b"tea") as first,
        open_transaction(cluster, "second", b"cake") as second,
    ):
        await second.commit_transaction()
        assert values(cluster) == []
        assert values(cluster, "read_uncommitted") == [b"tea", b"cake"]
        assert (cluster.group("first").committed, cluster.group("second").committed) == ({}, {("orders", 0): 1})

        await first.abort_transaction()
        assert values(cluster) == [b"cake"]
        assert cluster.group("first").committed == {}


@asynccontextmanager
async def cluster_with_remote_coordinator():
    """Brokers 4 and 5 have the topic, and brokers 1 to 3 the transaction's coordinator."""
    async with AsyncCluster(5, LONG_SESSIONS, controllers=1, topics=["orders"]) as cluster:
        await cluster.reassign("orders", 0, [4, 5])
        await cluster.move_leader("orders", 0, 4)
        await cluster.coordinator(transactional_id="shop")
        for number in range(5):
            await cluster.reassign("__transaction_state", number, [1, 2, 3])
        yield cluster


@pytest.mark.wide
@pytest.mark.parametrize("peers", [[5], [1, 2, 3]], ids=["follower", "coordinator"])
async def test_transaction_stays_hidden_while_a_cut_holds_back_its_marker(peers):
    async with cluster_with_remote_coordinator() as cluster, open_transaction(cluster, "shop", b"tea") as producer:
        cluster.network.partition(4, peers)
        await producer.commit_transaction()
        assert values(cluster) == []
        assert (await cluster.client().fetch("orders", 0, 0, isolation="read_committed", max_wait_ms=50)).records == []

        cluster.network.heal()
        assert values(cluster) == [b"tea"]


@pytest.mark.wide
@pytest.mark.parametrize("fault", ["cut", "pause", "crash"])
async def test_fault_after_a_commit_does_not_hide_the_transaction(fault):
    async with cluster_with_remote_coordinator() as cluster, open_transaction(cluster, "shop", b"tea") as producer:
        cluster.network.set_link([1, 2, 3], 4, latency=60)
        await producer.commit_transaction()
        if fault == "cut":
            cluster.network.partition(4, 5)
        elif fault == "pause":
            cluster.pause(5)
        else:
            await cluster.crash(await cluster.coordinator(transactional_id="shop"))

        assert values(cluster) == [b"tea"]
        assert (await cluster.client().list_offsets("orders", 0, isolation="read_committed")).offset == 0


async def test_delay_of_markers_holds_back_records_and_offsets():
    config = {"transaction.marker.delay.ms": 600_000}
    async with AsyncCluster(1, config, topics=["orders"]) as cluster, open_transaction(cluster, "shop", b"tea") as shop:
        await shop.commit_transaction()
        assert (values(cluster), cluster.group("shop").committed) == ([], {})


async def test_record_that_a_follower_lacks_is_not_shown_after_a_failover():
    async with AsyncCluster(3, LONG_SESSIONS, controllers=1, topics=["orders"]) as cluster:
        leader, successor, slow = cluster.describe("orders", 0).replicas
        await cluster.produce("orders", "committed")
        cluster.network.partition(slow, [leader, successor])
        await cluster.produce("orders", "copied once", acks=1)
        await cluster.wait_until(lambda: b"copied once" in cluster.log_bytes(successor, "orders", 0))
        await cluster.stop(leader)

        assert cluster.leader("orders", 0) == successor
        assert values(cluster, "read_uncommitted") == [b"committed"]


async def test_topic_stays_in_the_view_if_the_controller_fails_before_the_brokers_have_it():
    async with AsyncCluster(2, LONG_SESSIONS, controllers=1) as cluster:
        cluster.network.set_link(3, [1, 2], latency=60, oneway=True)
        topic = {"name": "orders", "num_partitions": 1, "replication_factor": 2, "assignments": [], "configs": []}
        await cluster.client().call(3, "CreateTopics", 7, {"topics": [topic], "timeout": 30_000})
        await cluster.crash(3)
        assert values(cluster) == []


@pytest.mark.long
@pytest.mark.parametrize("seed", range(4))
def test_acknowledged_record_is_shown_at_every_moment_of_simulated_failovers(seed):
    async def scenario(s):
        cluster = s.cluster
        await cluster.create_topic("orders", config={"min.insync.replicas": 2})
        cluster.network.set_link(1, [2, 3], latency=(0.01, 0.1))
        cluster.network.set_link(2, 3, latency=(0.01, 0.1))
        for count in range(1, 4):
            await cluster.produce("orders", count)
            leader = cluster.leader("orders", 0)
            await cluster.crash(leader)
            await cluster.wait_until(lambda leader=leader: cluster.leader("orders", 0) != leader, 60)
            for _ in range(50):
                assert len(cluster.records("orders")) == count
                await asyncio.sleep(0.01)
            await cluster.restart(leader)
            await cluster.wait_in_sync("orders", 60)

    assert sim.run(scenario, seed=seed, controllers=1).error is None
