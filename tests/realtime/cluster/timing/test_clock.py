"""`clock.advance`: what is due happens at once, and the brokers stay alive."""

import asyncio

import pytest

from minikafka import AsyncCluster, Cluster
from minikafka.cluster.timing.cluster_clock import SETTLE_S
from tests.support.http_api import serving

WEEK_MS = 7 * 86_400_000


async def test_advancing_the_clock_seven_days_expires_records_without_leader_changes() -> None:
    """Brokers would need a million heartbeats in that time."""
    async with AsyncCluster(3) as cluster:
        await cluster.create_topic("orders", partitions=3, config={"retention.ms": WEEK_MS})
        await cluster.create_topic("kept", config={"retention.ms": -1})
        for topic, partition in (("orders", 0), ("orders", 2), ("kept", 0)):
            await cluster.client().produce(topic, partition, [b"old"])
        before, controller = cluster.overview().topics, cluster.controller()
        await cluster.clock.advance(days=6)
        assert len(cluster.records("orders")) == 2
        await cluster.clock.advance(days=1)
        assert cluster.records("orders") == []
        assert len(cluster.records("kept")) == 1
        after = cluster.overview().topics
        assert [each.leader_epoch for each in after["orders"].partitions] == [
            each.leader_epoch for each in before["orders"].partitions
        ]
        assert cluster.controller() == controller
        assert all(cluster.isr("orders", n) == {1, 2, 3} for n in range(3))


async def test_all_replicas_have_deleted_expired_records_when_advance_returns() -> None:
    """A follower deletes them when it learns the leader's new log start."""
    async with AsyncCluster(3) as cluster:
        await cluster.create_topic("orders", config={"retention.ms": 60_000})
        await cluster.client().produce("orders", 0, [b"old"])
        await cluster.clock.advance(minutes=2)
        states = cluster.describe("orders", 0).replica_states.values()
        assert [each.log_start_offset for each in states] == [1, 1, 1]


async def test_record_written_after_a_clock_advance_gets_its_full_retention() -> None:
    """Their timestamps come from clients, whose clocks have not moved."""
    async with AsyncCluster(3) as cluster:
        client = cluster.client()
        await cluster.create_topic("orders", config={"retention.ms": 60_000})
        await client.produce("orders", 0, [b"old"])
        await cluster.clock.advance(days=7)
        await client.produce("orders", 0, [b"new"])
        await cluster.clock.advance(50)
        assert [each.value for each in cluster.records("orders")] == [b"new"]
        await cluster.clock.advance(11)
        assert cluster.records("orders") == []


@pytest.mark.parametrize("step", ["restart", "advance while down", "restore"])
async def test_retention_counts_an_earlier_clock_advance_after_a_restart_or_a_restore(step: str) -> None:
    async with AsyncCluster(1, {"log.retention.hours": 3}, topics=["old", "new"]) as cluster:
        await cluster.produce("old", "tea")
        if step != "advance while down":
            await cluster.clock.advance(hours=2)
        if step == "restore":
            await cluster.produce("new", "coffee")
            snapshot = await cluster.snapshot()
            await cluster.clock.advance(days=1)
            await cluster.produce("old", "milk")
            await cluster.restore(snapshot)
        else:
            await cluster.stop(1)
            if step == "advance while down":
                await cluster.clock.advance(hours=2)
            await cluster.restart(1)
            await cluster.produce("new", "coffee")
        await cluster.wait_for_leader("old")
        await cluster.clock.advance(hours=2)
        assert [len(cluster.records(topic)) for topic in ("old", "new")] == [0, 1]


@pytest.mark.long
async def test_paused_follower_does_not_hold_up_a_clock_advance() -> None:
    """The clock waits for it no longer than its patience."""
    async with AsyncCluster(3) as cluster:
        await cluster.create_topic("orders", config={"retention.ms": 60_000})
        await cluster.client().produce("orders", 0, [b"old"])
        leader = cluster.leader("orders", 0)
        cluster.pause(next(each for each in cluster.brokers if each != leader))
        async with asyncio.timeout(100 * SETTLE_S):
            await cluster.clock.advance(minutes=2)


def test_synchronous_cluster_can_advance_its_clock() -> None:
    with Cluster(brokers=1) as cluster:
        cluster.create_topic("orders", config={"retention.ms": 3_600_000})
        cluster.client().produce("orders", 0, [b"old"])
        cluster.clock.advance(hours=1, minutes=1)
        assert cluster.records("orders") == []
        with pytest.raises(ValueError, match="advance needs a time"):
            cluster.clock.advance()


def test_using_the_clock_before_the_cluster_starts_is_an_error() -> None:
    with pytest.raises(RuntimeError, match="the cluster is not started"):
        _ = AsyncCluster().clock


async def test_clock_can_be_advanced_over_http() -> None:
    async with serving(1) as api:
        await api.cluster.create_topic("orders", config={"retention.ms": 60_000})
        await api.cluster.client().produce("orders", 0, [b"old"])
        assert (await api.post("/v1/clock/advance", {"minutes": 1.5})).value == {}
        assert api.cluster.records("orders") == []
        for body in ({}, {"seconds": -1}, {"seconds": "5"}, {"years": 1}):
            assert (await api.post("/v1/clock/advance", body)).status == 400
