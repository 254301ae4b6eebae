"""Plays one seed, in the simulator or with real clients on sockets."""

import asyncio
import logging
import tempfile
from collections import Counter
from pathlib import Path
from random import Random
from typing import NamedTuple

from minikafka import AsyncCluster, sim
from minikafka.cluster.internals import metadata_image_of
from minikafka.cluster.polling import cancel_and_wait
from tests.judges.losses.faults import Incidents, RealFiles, SimulatedFiles
from tests.judges.losses.plans import TOPIC, draw_plan
from tests.judges.losses.producers import Account, write_with_aiokafka, write_with_confluent_kafka
from tests.judges.losses.verdicts import Verdict

SIMULATED_SESSION_S = 3.0
REAL_SESSION_S = 0.6


class Outcome(NamedTuple):
    seed: int
    problems: list[str]
    counts: Counter
    events: str


async def _play(cluster, verdict, incidents, tasks, find_model):
    """Cause the incidents, and judge after each, while brokers may still be down."""

    async def watch():
        while True:
            verdict.note_readable_records()
            await asyncio.sleep(incidents.session_s / 2)

    watching = asyncio.ensure_future(watch())
    try:
        await incidents.pass_time(1, 2)
        for _ in range(verdict.plan.incidents):
            await incidents.cause_one()
            await incidents.pass_time(0.3, 1)
            verdict.judge(find_model())
            cluster.network.heal()
            if incidents.draws.random() < 0.7:
                await incidents.bring_back(*cluster.brokers)
            await incidents.pass_time(0.2, 1.5)
        await incidents.bring_back(*cluster.brokers)
        await incidents.pass_time(2, 2)
        await incidents.elect_if_leaderless()
        await incidents.pass_time(1, 1)
        verdict.judge(find_model())
    finally:
        await cancel_and_wait(watching, *tasks)
    return str(cluster.events)


def simulate(seed):
    plan = draw_plan(seed)
    verdicts = []
    violations = []

    async def scenario(s):
        # These faults exceed what the rules of the brokers allow for. After a violation, the model is no judge.
        s.invariants.report = lambda name, text, subject: violations.append(name)
        await s.cluster.create_topic(TOPIC, replication_factor=plan.replication_factor, config=plan.topic_config)
        verdict = Verdict(s.cluster, plan, Account())
        verdicts.append(verdict)
        s.invariants.add_check("judge", "appended", verdict.note_append)
        tasks = [
            s.host(f"producer-{number}").spawn(
                write_with_aiokafka(s.bootstrap_servers, name, verdict.account, Random(f"{name} {seed}"), 0.5)
            )
            for number, name in enumerate(plan.producers)
        ]
        files = SimulatedFiles(s) if plan.has_files else None
        incidents = Incidents(s.cluster, Random(seed), SIMULATED_SESSION_S, files, verdict.note_deletion)
        key = metadata_image_of(s.cluster).topics[TOPIC].topic_id, 0
        return await _play(
            s.cluster, verdict, incidents, tasks, lambda: None if violations else s.invariants.model.partitions[key]
        )

    config = {**plan.broker_config, "broker.session.timeout.ms": 3_000, "broker.heartbeat.interval.ms": 700}
    result = sim.run(scenario, seed=seed, brokers=plan.brokers, controllers=1, config=config, keep_trace=False)
    problems = verdicts[0].problems if verdicts else []
    if result.error is not None:
        problems.append(f"the run has failed: {result.text()}")
    counts = verdicts[0].counts if verdicts else Counter()
    counts.update(f"runs without the model, after {name}" for name in violations[:1])
    return Outcome(seed, problems, counts, result.value or "")


async def _run_on_sockets(seed, folder):
    plan = draw_plan(seed)
    config = plan.broker_config
    async with AsyncCluster(plan.brokers, config, controllers=1, data=folder if plan.has_files else None) as cluster:
        await cluster.create_topic(TOPIC, replication_factor=plan.replication_factor, config=plan.topic_config)
        verdict = Verdict(cluster, plan, Account())
        tasks = []
        for number, name in enumerate(plan.producers):
            write = (
                write_with_aiokafka if name == "transactional" or (seed + number) % 2 else write_with_confluent_kafka
            )
            writing = write(cluster.bootstrap_servers, name, verdict.account, Random(f"{name} {seed}"), 0.06)
            tasks.append(asyncio.ensure_future(writing))
        files = RealFiles(folder, verdict) if plan.has_files else None
        incidents = Incidents(cluster, Random(seed), REAL_SESSION_S, files, verdict.note_deletion)
        events = await _play(cluster, verdict, incidents, tasks, lambda: None)
    return Outcome(seed, verdict.problems, verdict.counts, events)


def run_on_sockets(seed):
    with tempfile.TemporaryDirectory() as folder:
        return asyncio.run(_run_on_sockets(seed, Path(folder)))


def judge_seed(seed, play):
    """Play a seed in a process of its own, without the warnings of brokers and clients."""
    logging.disable(logging.CRITICAL)
    return play(seed)
