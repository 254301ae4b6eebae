"""`wait_until` of the async clusters awaits an async condition."""

import asyncio

import pytest

from minikafka import ErrorCode, KafkaError, sim
from minikafka.cluster.remote.async_existing_cluster import AsyncExistingCluster
from minikafka.cluster.remote.existing_cluster import ExistingCluster


async def check_async_conditions(cluster):
    outcomes = [False, KafkaError(ErrorCode.LEADER_NOT_AVAILABLE), [], "row", True, TimeoutError("of the database")]
    caller = asyncio.current_task()

    async def query():
        assert asyncio.current_task() is caller
        await asyncio.sleep(0)
        if isinstance(outcome := outcomes.pop(0), Exception):
            raise outcome
        return outcome

    await cluster.wait_until(query, 60)
    assert len(outcomes) == 2
    await cluster.wait_until(query, 0)
    with pytest.raises(TimeoutError, match=r"^of the database$"):
        await cluster.wait_until(query, 60)
    with pytest.raises(TimeoutError, match="the condition is still false"):
        await cluster.wait_until(lambda: asyncio.sleep(0, result=False), 0)
    with pytest.raises(TimeoutError, match=r"timed out after 0.1 s: the last call .* was cancelled"):
        await cluster.wait_until(asyncio.Event().wait, 0.1)
    assert not caller.cancelling()


async def test_wait_until_awaits_an_async_condition(async_kafka):
    await check_async_conditions(async_kafka)


async def test_existing_cluster_awaits_the_condition(kafka):
    with ExistingCluster(kafka.bootstrap_servers, pytest.fail) as existing:
        await check_async_conditions(AsyncExistingCluster(existing))


def test_simulation_awaits_the_condition_no_longer_than_the_timeout():
    async def scenario(s):
        await check_async_conditions(s)
        began = s.now
        with pytest.raises(TimeoutError):
            await s.cluster.wait_until(asyncio.Event().wait, 3)
        return s.now - began

    assert sim.run(scenario, seed=1).value == pytest.approx(3, abs=0.01)
