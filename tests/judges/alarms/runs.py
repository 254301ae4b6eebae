"""Plays one seed: producers and a group that make no mistake, and the faults that they meet under load."""

import asyncio
import logging
import traceback
from collections import Counter
from itertools import count
from random import Random
from typing import NamedTuple

from minikafka import AsyncCluster, sim
from minikafka.cluster.polling import cancel_and_wait
from tests.judges.alarms.verdicts import Deliveries, find_false_alarms
from tests.judges.duplicates.clients import ProcessClients, SimulatedClients
from tests.judges.duplicates.plans import Part, Plan
from tests.judges.duplicates.runs import CONFIG
from tests.judges.duplicates.stage import SHORT_SESSION_MS, NoRestError, Stage

_OPTIONS = {"brokers": 3, "controllers": 1, "config": CONFIG | {"min.insync.replicas": 2}}
_WRITE_INTERVAL_S = 0.2
_FAULT_LENGTHS_S = (0.5, 3.0, 7.0)
"""Shorter than any timeout, longer than a broker's session, and longer than a member's."""
_REST_S = 6.0
"""The summary names some states only after a few seconds."""


class Outcome(NamedTuple):
    """The result of a seed.

    Args:
        alarms: the likely causes without a true harm.
        counts: the faults, and the kinds of the true causes.
        failure: why the run has no verdict.
    """

    seed: int
    alarms: list[str]
    counts: Counter
    story: list[str]
    failure: str = ""


class _Run:
    def __init__(self, seed, cluster, clients, libraries):
        self._draws = Random(f"alarms {seed}")
        library = libraries[seed % len(libraries)] if libraries else "aiokafka"
        plan = Plan(tuple(libraries), 3, self._draws.random() < 0.8, (), is_correct=True)
        self.stage = Stage(cluster, clients, plan, Part("orders", "faults", library), self._draws)
        self.deliveries = Deliveries(cluster)
        self.counts = Counter()
        self._cluster = cluster
        self._members = []

    async def play(self):
        stage, draws = self.stage, self._draws
        await stage.create_topic(draws.choice((1, 2, 3)))
        producers = [await stage.start_producer(**self._draw_producer()) for _ in range(draws.randint(1, 2))]
        self._group = stage.new_group(draws.choice(("each", "auto")))
        for _ in range(draws.randint(1, 2)):
            await self._add_member()
        writing = asyncio.ensure_future(self._write(producers))
        try:
            for _ in range(draws.randint(2, 3)):
                await asyncio.sleep(draws.uniform(0.5, 2.0))
                fault = draws.choice((self.stop, self.crash, self.pause, self.cut, self.cut, self.restart_member))
                self.counts[f"faults: {fault.__name__}"] += 1
                await fault()
                await stage.until("all replicas to be in sync", self._is_in_sync)
                await self._replace_dead_members()
                self.deliveries.collect()
        finally:
            await cancel_and_wait(writing)
        await self._catch_up(producers)

    def _draw_producer(self):
        """Without idempotence, a correct producer keeps one request in flight, so that its retries keep their order."""
        if self.stage.can.has_idempotence and self._draws.random() < 0.5:
            return {"idempotent": 1, "retries": 1_000, "timeout_ms": 5_000}
        return {"acks": self._draws.choice((1, -1)), "in_flight": 1, "retries": 1_000, "timeout_ms": 5_000}

    async def _write(self, producers):
        for number in count():
            self.stage.send(producers[number % len(producers)], f"customer-{number % 7}")
            await asyncio.sleep(_WRITE_INTERVAL_S)

    async def _add_member(self):
        session_ms = self._draws.choice((SHORT_SESSION_MS + 2_000, 10_000))
        self._members.append(await self.stage.start_member(self._group, session_ms=session_ms))

    async def _replace_dead_members(self):
        """A program that exits on an error is correct if it is started again."""
        for member in [each for each in self._members if each.has_exited]:
            self._members.remove(member)
            await self.stage.kill(member)
            await self._add_member()

    def _is_in_sync(self):
        return all(len(self._cluster.isr("orders", number)) == 3 for number in range(self.stage.topic.partitions))

    async def _draw_fault(self, name):
        """Return a broker, and the seconds for which the fault lasts."""
        leader = self._cluster.leader("orders", 0)
        coordinator = await self._cluster.coordinator(group=self._group.name)
        broker = self._draws.choice((leader, coordinator, self._draws.choice(sorted(self._cluster.isr("orders", 0)))))
        seconds = self._draws.choice(_FAULT_LENGTHS_S)
        self.stage.note(f"{name} broker {broker} for {seconds} s")
        return broker, seconds

    async def stop(self):
        broker, seconds = await self._draw_fault("stop")
        await self._cluster.stop(broker)
        await asyncio.sleep(seconds)
        await self._cluster.restart(broker)

    async def crash(self):
        broker, seconds = await self._draw_fault("crash")
        await self._cluster.crash(broker)
        await asyncio.sleep(seconds)
        await self._cluster.restart(broker)

    async def pause(self):
        broker, seconds = await self._draw_fault("pause")
        self._cluster.pause(broker)
        await asyncio.sleep(seconds)
        self._cluster.resume(broker)

    async def cut(self):
        """Cut a broker off from the other nodes, or from the clients."""
        broker, seconds = await self._draw_fault("cut")
        others = [node for node in (*self._cluster.brokers, *self._cluster.voters) if node != broker]
        if self._draws.random() < 0.5:
            names = (each.name for each in self.stage.started)
            ids = (each.client_id for each in self._cluster.connections if each.client_id)
            others = sorted(set(names if self.stage.plan.is_simulated else ids))
        self.stage.note(f"the other side is {others}")
        self._cluster.network.partition(broker, others)
        await asyncio.sleep(seconds)
        self._cluster.network.heal()

    async def restart_member(self):
        member = self._members.pop(self._draws.randrange(len(self._members)))
        await self._draws.choice((self.stage.kill, self.stage.close))(member)
        await self._add_member()

    async def _catch_up(self, producers):
        """Wait until each client has shown that it works again, and the group has committed everything."""
        stage = self.stage
        await stage.until("the results of its writes", lambda: all(each.is_done for each in stage.topic.sends.values()))
        await stage.finish(*(stage.send(each, f"customer-{number}") for each in producers for number in range(7)))
        await self._replace_dead_members()
        await stage.drain(self._group)
        await asyncio.sleep(_REST_S)
        self.deliveries.collect()


async def _play(seed, cluster, clients, libraries):
    run = _Run(seed, cluster, clients, libraries)
    alarms, failure = [], ""
    try:
        await run.play()
        alarms = find_false_alarms(cluster, run.stage, run.deliveries, run.counts)
    except NoRestError as error:
        failure = f"no rest: {error}"
    finally:
        summary = cluster.summary()
        for client in run.stage.started:
            await client.kill()
    story = [*(f"{time_s:.2f} {text}" for time_s, text in run.stage.story), summary]
    return Outcome(seed, alarms, run.counts, story, failure)


def simulate(seed):
    async def scenario(simulation):
        return await _play(seed, simulation.cluster, SimulatedClients(simulation), ())

    result = sim.run(scenario, seed=seed, keep_trace=False, check_invariants=False, **_OPTIONS)
    if result.error is not None:
        raise result.error
    return result.value


def run_on_sockets(seed, libraries, java_command=None):
    async def run():
        async with AsyncCluster(**_OPTIONS) as cluster:
            return await _play(seed, cluster, ProcessClients(java_command), libraries)

    return asyncio.run(run())


def judge_seed(seed, libraries, java_command):
    """Play a seed in a process of its own, without the warnings of brokers and clients."""
    logging.disable(logging.CRITICAL)
    try:
        return run_on_sockets(seed, libraries, java_command) if libraries else simulate(seed)
    except Exception as error:  # noqa: BLE001 - the other seeds go on, and the command reports it
        return Outcome(seed, [], Counter(), traceback.format_exception(error), repr(error))
