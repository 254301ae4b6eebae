"""Plays one seed, in the simulator or with real clients on sockets."""

import asyncio
import logging
import traceback
from collections import Counter
from random import Random
from typing import NamedTuple

from minikafka import AsyncCluster, sim
from minikafka.cluster.polling import cancel_and_wait
from tests.judges.duplicates.clients import ProcessClients, SimulatedClients
from tests.judges.duplicates.plans import SITUATIONS, draw_plan
from tests.judges.duplicates.stage import SHORT_SESSION_MS, NoRestError, Stage
from tests.judges.duplicates.verdicts import Verdict
from tests.judges.misses.runs import CONFIG as BASE_CONFIG

CONFIG = BASE_CONFIG | {
    "log.retention.check.interval.ms": 300_000,
    "group.consumer.session.timeout.ms": SHORT_SESSION_MS + 2_000,
    "broker.session.timeout.ms": 2_000,
    "broker.heartbeat.interval.ms": 500,
}


class Outcome(NamedTuple):
    """The result of a seed.

    Args:
        problems: false statements of the cluster.
        gaps: causes that a broker could see, but that the cluster has not named.
    """

    seed: int
    problems: list[str]
    gaps: list[str]
    counts: Counter
    story: list[str]


async def _play_phase(stages):
    tasks = [asyncio.ensure_future(SITUATIONS[stage.topic.situation](stage)) for stage in stages]
    try:
        await asyncio.gather(*tasks)
    finally:
        await cancel_and_wait(*[task for task in tasks if not task.done()])


async def _play(seed, plan, cluster, clients):
    began_s = asyncio.get_running_loop().time()
    stages, verdict = [], Verdict(cluster, plan)
    try:
        for parts in plan.phases:
            stages += [Stage(cluster, clients, plan, part, Random(f"{part.topic} {seed}")) for part in parts]
            await _play_phase(stages[-len(parts) :])
        await asyncio.sleep(0.3)
        verdict.judge([stage.topic for stage in stages], [*stage.groups for stage in stages])
    except NoRestError as error:
        verdict.gaps.append(f"no rest: {error}")
        verdict.counts["runs that ended early, because a client did not come to rest"] += 1
    finally:
        summary = cluster.summary()
        for stage in stages:
            for client in stage.started:
                await client.kill()
    steps = sorted(step for stage in stages for step in stage.story)
    story = [str(plan), *(f"{time_s - began_s:6.2f} {text}" for time_s, text in steps), *verdict.story, summary]
    return Outcome(seed, verdict.problems, verdict.gaps, verdict.counts, story)


def _cluster_options(plan):
    return {"brokers": plan.brokers, "config": CONFIG, **({"controllers": 1} if plan.brokers > 1 else {})}


def simulate(seed, *, is_correct=False):
    plan = draw_plan(seed, is_correct=is_correct)

    async def scenario(s):
        return await _play(seed, plan, s.cluster, SimulatedClients(s))

    result = sim.run(scenario, seed=seed, keep_trace=False, check_invariants=False, **_cluster_options(plan))
    if result.error is not None:
        raise result.error
    return result.value


def run_on_sockets(seed, libraries, java_command=None, *, is_correct=False):
    plan = draw_plan(seed, libraries, is_correct=is_correct)

    async def run():
        async with AsyncCluster(**_cluster_options(plan)) as cluster:
            return await _play(seed, plan, cluster, ProcessClients(java_command))

    return asyncio.run(run())


def judge_seed(seed, libraries, java_command, is_correct):
    """Play a seed in a process of its own, without the warnings of brokers and clients."""
    logging.disable(logging.CRITICAL)
    try:
        if libraries:
            return run_on_sockets(seed, libraries, java_command, is_correct=is_correct)
        return simulate(seed, is_correct=is_correct)
    except Exception as error:  # noqa: BLE001 - the other seeds go on, and the command reports it
        return Outcome(seed, [f"the run has failed: {error!r}"], [], Counter(), traceback.format_exception(error))
