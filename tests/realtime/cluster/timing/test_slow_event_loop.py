"""Short sessions survive an event loop whose turns are slow, as they are on an overloaded machine."""

import asyncio
import random
import time
from contextlib import contextmanager
from unittest.mock import patch

import pytest

from minikafka import AsyncCluster
from minikafka.broker.net.steady_time import STEP_S
from minikafka.cluster.internals import brokers_of, metadata_image_of
from minikafka.cluster.timing.cluster_clock import sleep_on_timers


def leader_epochs(kafka):
    """Return the epoch of each broker's only partition, which rises if the broker is ever fenced."""
    partitions = metadata_image_of(kafka).topics["witness"].partitions
    return {partition.replicas[0]: partition.leader_epoch for partition in partitions}


@contextmanager
def stalling_callbacks(chance):
    """Block the loop before a fifth of its callbacks, as a scheduler with too few cores does."""
    run = asyncio.Handle._run

    def stall_and_run(handle):
        if chance.random() < 0.2:
            time.sleep(chance.uniform(0, STEP_S))
        run(handle)

    with patch.object(asyncio.Handle, "_run", stall_and_run):
        yield


@pytest.mark.nightly
@pytest.mark.parametrize("transport", ["memory", "tcp"])
async def test_brief_pauses_of_the_controller_fence_no_other_broker(transport):
    chance = random.Random(1)
    async with AsyncCluster(5, transport=transport) as kafka:
        await kafka.create_topic("witness", partitions=5, replication_factor=1)
        timers = brokers_of(kafka).hosting.time
        with stalling_callbacks(chance):
            for _ in range(30):
                await kafka.wait_in_sync()
                await kafka.wait_until(kafka.controller)
                before = leader_epochs(kafka)
                controller = kafka.controller()
                kafka.pause(controller)
                await sleep_on_timers(timers, chance.uniform(0.3, 0.7))
                kafka.resume(controller)
                await sleep_on_timers(timers, 1.2)
                fenced = {broker for broker, epoch in leader_epochs(kafka).items() if epoch != before[broker]}
                assert fenced <= {controller}
