"""Brokers do not fail because their process could not run."""

import asyncio
import ctypes
import time

import pytest

from minikafka import AsyncCluster, Cluster
from minikafka.cluster.overview import Overview

HELD_S = 3


def epochs(overview: Overview) -> list[tuple[int | None, int]]:
    """Return the leader and the leader epoch of each partition."""
    return [
        (partition.leader, partition.leader_epoch)
        for topic in overview.topics.values()
        for partition in topic.partitions
    ]


@pytest.mark.long
def test_no_broker_loses_its_leadership_while_a_c_call_holds_the_gil() -> None:
    """Three seconds are five times the session of a broker."""
    with Cluster(brokers=3) as cluster:
        cluster.create_topic("orders", partitions=6)
        before, controller = epochs(cluster.overview()), cluster.controller()
        # PyDLL keeps the GIL during the call.
        ctypes.PyDLL(None).sleep(HELD_S)
        cluster.client().produce("orders", 0, [b"after"])
        assert epochs(cluster.overview()) == before
        assert cluster.controller() == controller


def test_a_wait_does_not_time_out_while_a_c_call_holds_the_gil() -> None:
    """The cluster could not do anything meanwhile."""
    looks = []

    def second_look() -> bool:
        looks.append(ctypes.PyDLL(None).usleep(600_000) if not looks else 0)
        return len(looks) == 2

    with Cluster(brokers=1) as cluster:
        cluster.wait_until(second_look, timeout=0.5)


def test_wait_until_times_out_even_with_a_blocking_predicate_and_no_running_broker() -> None:
    """The clock of the cluster ticks for the wait alone."""
    with Cluster(brokers=1) as cluster:
        cluster.crash(1)
        looks = []
        with pytest.raises(TimeoutError, match=r"after 0\.3 s"):
            cluster.wait_until(lambda: looks.append(time.sleep(0.1)), timeout=0.3)  # type: ignore[func-returns-value]
        assert len(looks) < 10


@pytest.mark.long
async def test_no_broker_loses_its_leadership_if_the_application_blocks_the_loop() -> None:
    """The cluster runs in the loop of the application, which sleeps in it."""
    async with AsyncCluster(brokers=3) as cluster:
        await cluster.create_topic("orders", partitions=6)
        before, controller = epochs(cluster.overview()), cluster.controller()
        for _ in range(10):
            time.sleep(0.3)  # noqa: ASYNC251 - as a careless application does
            await asyncio.sleep(0)
        await cluster.client().produce("orders", 0, [b"after"])
        assert epochs(cluster.overview()) == before
        assert cluster.controller() == controller
