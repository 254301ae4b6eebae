"""Many groups with one client id get right answers, or else a refusal that ends when they get their own ids."""

import pytest
from aiokafka import TopicPartition

from minikafka import sim
from minikafka.cluster.internals import admin_of
from minikafka.core.base import ids
from tests.simulation.cluster.missed.test_namesakes import CONFIG, consume, consumer, missed, together

pytestmark = pytest.mark.long


@sim.test(seeds=1, brokers=1, topics={"orders": 16}, config=CONFIG, random_faults=False)
async def test_cluster_gives_up_on_a_crowd_until_a_group_restarts_with_its_own_client_id(s):
    async with together(*(consumer(s, f"group-{n}", "earliest") for n in range(45))) as (first, *_):
        await s.sleep(3)
        await s.cluster.crash(1)
        await s.cluster.restart(1)  # all reconnect at the same offsets
        await s.sleep(3)
        await s.cluster.wait_for_group("group-0")
        await s.cluster.produce("orders", "old", partition=0)
        began = s.now
        with pytest.raises(RuntimeError, match=r"client id 'aiokafka.*client\.id of their own.*allow_missed=True"):
            await s.cluster.wait_consumed("group-0")
        assert s.now == began
        with pytest.raises(RuntimeError, match=r"client id 'aiokafka.*client\.id of their own"):
            missed(s, "group-0")
        with pytest.raises(TimeoutError, match="has not committed everything"):
            await s.cluster.wait_consumed("group-0", 1, allow_missed=True)
        await consume(first)
        await s.cluster.wait_consumed("group-0", 0, allow_missed=True)
        assert "has not fetched" not in str(s.cluster.summary())
    await s.cluster.produce("orders", ["skipped", "new"], partition=0)
    async with consumer(s, "group-0", "earliest", client_id="archive") as service:
        await s.cluster.wait_for_group("group-0")
        assert missed(s, "group-0") == []
    await admin_of(s.cluster, 5).commit_offsets("group-0", {ids.TopicPartition("orders", 0): 2})
    async with consumer(s, "group-0", "earliest", client_id="archive") as service:
        await consume(service)
        await s.cluster.wait_consumed("group-0", 0)
        assert missed(s, "group-0") == [(1, 2, "reset", True)]


@sim.test(seeds=3, brokers=1, topics={"orders": 1}, config=CONFIG, random_faults=False)
async def test_groups_that_reconnect_at_one_offset_and_then_go_on_at_different_speeds_get_right_answers(s):
    """Only a few of their connections get a history of their own."""
    first, names = TopicPartition("orders", 0), [f"group-{n}" for n in range(12)]
    await s.cluster.produce("orders", "old")
    async with together(*(consumer(s, name, "earliest", max_partition_fetch_bytes=1) for name in names)) as services:
        for service in services:
            await consume(service)
        await s.cluster.crash(1)
        await s.cluster.restart(1)
        await s.sleep(5)
        for _ in names:
            await s.cluster.produce("orders", "new")
        for count, service in enumerate(services, 1):
            for _ in range(count):
                await consume(service)
            assert await service.committed(first) == count + 1
        assert [missed(s, name) for name in names] == [[]] * len(names)
        await s.cluster.wait_consumed(names[-1], 0)
        with pytest.raises(TimeoutError, match="has not committed everything"):
            await s.cluster.wait_consumed(names[-2], 1)
