"""The waits for leaders, readers and matching records, in virtual time."""

import inspect

import pytest

from minikafka import sim

simulated = sim.test(seeds=3, topics={"orders": 3})


async def outlast_each_failover(s, fault, state, repair):
    """Let each of the three brokers fail, of which one is also the controller."""
    for partition in range(3):
        former = await s.cluster.wait_for_leader("orders", partition)
        await call(fault, former)
        with pytest.raises(TimeoutError, match=f"the leader of orders-{partition}, broker {former}, is {state}"):
            await s.cluster.wait_for_leader("orders", timeout=0)
        assert await s.cluster.wait_for_leader("orders", partition) != former
        assert (await s.cluster.produce("orders", "one", partition=partition))[0].offset == 0
        await call(repair, former)
        await s.cluster.wait_in_sync()


async def call(method, broker):
    if inspect.isawaitable(result := method(broker)):
        await result


@simulated
async def test_wait_for_leader_outlasts_a_crash(s):
    await outlast_each_failover(s, s.cluster.crash, "down", s.cluster.restart)


@simulated
async def test_wait_for_leader_outlasts_a_pause(s):
    await outlast_each_failover(s, s.cluster.pause, "paused", s.cluster.resume)


@simulated
async def test_wait_for_leader_outlasts_an_isolation(s):
    await outlast_each_failover(s, s.cluster.isolate, "isolated", lambda broker: s.cluster.network.heal())


@simulated
async def test_produce_works_after_the_wait_for_a_leader_that_restarts_at_once(s):
    await s.cluster.create_topic("lone", replication_factor=1)
    leader = s.cluster.leader("lone", 0)
    await s.cluster.crash(leader)
    await s.cluster.restart(leader)
    assert await s.cluster.wait_for_leader("lone", 0) == leader
    assert (await s.cluster.produce("lone", "one"))[0].offset == 0


@simulated
async def test_where_finds_a_record_once_although_the_leader_changes(s):
    await s.cluster.produce("orders", [("a", "1"), ("b", "2")], partition=0)
    await s.cluster.crash(s.cluster.leader("orders", 0))
    (found,) = await s.cluster.wait_for_records("orders", 1, where=lambda record: record.key == b"b")
    assert found.value == b"2"
