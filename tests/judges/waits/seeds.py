"""Runs and judges one seed."""

import asyncio
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from minikafka import AsyncCluster, sim
from tests.judges.waits.generated_test import GeneratedTest, History
from tests.judges.waits.plans import Plan, draw_plan
from tests.judges.waits.services import HEARTBEAT_MS, SESSION_MS
from tests.judges.waits.variations import vary
from tests.judges.waits.worlds import SimulatedWorld, SocketWorld

CONFIG = {
    "offsets.topic.num.partitions": 1,
    "share.coordinator.state.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "group.consumer.session.timeout.ms": SESSION_MS,
    "group.consumer.min.session.timeout.ms": SESSION_MS,
    "group.consumer.heartbeat.interval.ms": HEARTBEAT_MS,
    "group.consumer.min.heartbeat.interval.ms": HEARTBEAT_MS,
}
SIMULATED_CONFIG = {"broker.session.timeout.ms": 2_000, "broker.heartbeat.interval.ms": 500}
"""The waits get the same default timeout as on sockets."""


def run_seed(seed: int, *, sockets: bool, library: str = "aiokafka") -> History:
    """Return what happened in the test of a seed. Any other library than aiokafka needs sockets.

    Raises:
        Exception: the test could not be carried out, for example because a client has failed.
    """
    plan = vary(draw_plan(seed, library, sockets=sockets))
    history = asyncio.run(_run_on_sockets(plan)) if sockets else _simulate(plan)
    for note in history.notes:
        if note.kind == "failed":
            raise RuntimeError(f"the service failed with {note.text}")
    return history


def _simulate(plan: Plan) -> History:
    async def scenario(simulation: Any) -> History:
        return await GeneratedTest(plan, SimulatedWorld(simulation)).run()

    result = sim.run(
        scenario,
        seed=plan.seed,
        brokers=plan.brokers,
        topics=plan.topics,
        config=CONFIG | SIMULATED_CONFIG,
        keep_trace=False,
        check_invariants=False,
    )
    if result.error is not None:
        raise result.error
    return result.value


async def _run_on_sockets(plan: Plan) -> History:
    with TemporaryDirectory() as folder:
        async with AsyncCluster(plan.brokers, topics=plan.topics, config=CONFIG) as cluster:
            world = SocketWorld(cluster, Path(folder))
            try:
                return await GeneratedTest(plan, world).run()
            finally:
                world.kill_all()
