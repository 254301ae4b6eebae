"""Plays one seed, in the simulator or with real clients on sockets."""

import asyncio
import logging
import traceback
from collections import Counter
from functools import partial
from typing import NamedTuple

from minikafka import AsyncCluster, sim
from tests.judges.misses.consumers import HEARTBEAT_MS, SESSION_MS
from tests.judges.misses.crowds import CrowdSchedule, busy_machine, draw_crowd
from tests.judges.misses.members import ProcessMember, SimulatedMember, python_command
from tests.judges.misses.plans import draw_plan
from tests.judges.misses.schedules import NoRestError, Schedule
from tests.judges.misses.verdicts import Verdict
from tests.support import line_consumers

CONFIG = {
    "auto.create.topics.enable": False,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "transaction.state.log.min.isr": 1,
    "min.insync.replicas": 1,
    "log.initial.task.delay.ms": 0,
    "log.retention.check.interval.ms": 500,
    "group.initial.rebalance.delay.ms": 120,
    "group.min.session.timeout.ms": SESSION_MS,
    "group.consumer.session.timeout.ms": SESSION_MS,
    "group.consumer.min.session.timeout.ms": SESSION_MS,
    "group.consumer.heartbeat.interval.ms": HEARTBEAT_MS,
    "group.consumer.min.heartbeat.interval.ms": HEARTBEAT_MS,
}


class Outcome(NamedTuple):
    seed: int
    problems: list[str]
    counts: Counter
    story: list[str]


async def _play(seed, plan, cluster, new_member, new_schedule=Schedule):
    verdict = Verdict(may_be_late=plan.library != "aiokafka")
    schedule = new_schedule(cluster, plan, seed, new_member, verdict.judge)
    try:
        await schedule.run()
    except NoRestError as error:
        verdict.ask_once_more(schedule)
        schedule.story += [cluster.summary(), f"no rest: {error}"]
        verdict.answers["runs that ended early, because a client did not come to rest"] += 1
    finally:
        for member in (member for group in schedule.groups for member in group.members):
            await member.kill()
    return Outcome(seed, verdict.problems, verdict.counts, [str(plan), *schedule.story])


def simulate(seed):
    return _simulate(seed, draw_plan(seed), Schedule)


def simulate_crowd(seed):
    with busy_machine(seed):
        return _simulate(seed, draw_crowd(seed), CrowdSchedule)


def _simulate(seed, plan, new_schedule):
    async def scenario(s):
        return await _play(seed, plan, s.cluster, partial(SimulatedMember, s), new_schedule)

    controllers = {"controllers": 1} if plan.brokers > 1 else {}
    options = {"config": CONFIG, "keep_trace": False, "check_invariants": False, **controllers}
    result = sim.run(scenario, seed=seed, brokers=plan.brokers, **options)
    if result.error is not None:
        raise result.error
    return result.value


def run_on_sockets(seed, library, java_command=None):
    plan = draw_plan(seed, library)
    if library in line_consumers.LIBRARIES:
        command = line_consumers.command(library)
    else:
        command = java_command if library.startswith("java") else python_command()

    async def run():
        controllers = {"controllers": 1} if plan.brokers > 1 else {}
        async with AsyncCluster(plan.brokers, CONFIG, **controllers) as cluster:
            return await _play(seed, plan, cluster, partial(ProcessMember, command))

    return asyncio.run(run())


def judge_seed(seed, libraries, java_command, *, is_crowd=False):
    """Play a seed in a process of its own, without the warnings of brokers and clients."""
    logging.disable(logging.CRITICAL)
    try:
        if is_crowd:
            return simulate_crowd(seed)
        return run_on_sockets(seed, libraries[seed % len(libraries)], java_command) if libraries else simulate(seed)
    except Exception as error:  # noqa: BLE001 - the other seeds go on, and the command reports it
        return Outcome(seed, [f"the run has failed: {error!r}"], Counter(), traceback.format_exception(error))
