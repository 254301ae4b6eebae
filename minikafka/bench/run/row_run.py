"""The course of one run: prepare, load and faults, repair, drain, count."""

from __future__ import annotations

import asyncio
import os
import tempfile
import time
from collections.abc import Callable
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, TypeAlias

from minikafka.bench.clients.producing import FLUSH_S
from minikafka.bench.experiment import Experiment, ExperimentFailed, ProducerPlan
from minikafka.bench.results import ExperimentRow
from minikafka.bench.run.admin_requests import create_topic, fill_topic
from minikafka.bench.run.broker_choice import chosen_endpoints
from minikafka.bench.run.causes import Observations
from minikafka.bench.run.cluster_watch import ClusterWatch
from minikafka.bench.run.clusters import BenchCluster, bench_cluster, own_cluster
from minikafka.bench.run.fault_runner import FaultRunner
from minikafka.bench.run.ledger import Ledger
from minikafka.bench.run.load import Load
from minikafka.bench.run.log_reading import LogReader
from minikafka.bench.run.pauses import PauseCauses
from minikafka.bench.run.record_states import RecordStates
from minikafka.bench.run.row_figures import row_of
from minikafka.bench.run.stories import (
    conditions_of,
    explain,
    limits_of,
    overload_of,
    unused_keys,
)
from minikafka.bench.run.undo_log import UndoLog
from minikafka.core.base.config import config_text
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.seeds import Seeds
from minikafka.system import processor_waits

if TYPE_CHECKING:
    from minikafka.sim.simulation import Simulation

Progress: TypeAlias = Callable[[str | list[str]], None]
"""Gets what happens now, or the list of the open changes of a user's cluster."""

KEPT_BYTES_MAX = 256 << 20
"""The records that a topic in memory keeps, unless the file sets its retention."""
DRAIN_S = 10.0
"""The time after the load in which consumers can catch up."""
REST_S = 1.0
"""The load after the last fault, if the file has no `seconds`."""
_KEPT_S = 30
"""The least time for which such a topic keeps its records, so that the run can count them."""
_TICK_S = 0.1
_STALL_S = 0.05
"""A tick that is later than this shows that the machine has stalled the run."""
_RETENTION = ("retention.bytes", "retention.ms", "retention.minutes")
_OVERHEAD_BYTES = 30  # key and framing


async def run_on_sockets(experiment: Experiment, progress: Progress) -> ExperimentRow:
    """Run one row in real time; raise `ExperimentFailed` if it cannot go on."""
    with tempfile.TemporaryDirectory(prefix="minikafka-bench-") as folder:
        async with bench_cluster(experiment) as cluster:
            return await _Run(experiment, cluster, Path(folder), progress).row()


def run_virtually(
    experiment: Experiment,
    progress: Progress,
    observe: Callable[[Simulation], None] | None = None,
) -> ExperimentRow:
    """Run one row in the simulator; raise `ExperimentFailed` if it cannot go on.

    Args:
        observe: gets the simulation first. The simulator then also checks the brokers' own rules.
    """
    import_module("aiokafka")  # the simulator adapts only what is imported before the run
    from minikafka import sim

    plan = experiment.cluster
    rows: list[ExperimentRow] = []

    async def scenario(simulation: Simulation) -> None:
        if observe is not None:
            observe(simulation)
        cluster = own_cluster(simulation.cluster, plan, simulation)
        rows.append(await _Run(experiment, cluster, simulation, progress).row())

    result = sim.run(
        scenario,
        seed=experiment.seed,
        brokers=plan.brokers,
        config=plan.config,
        racks=plan.racks,
        voters=plan.voters,
        version=plan.version,
        defaults=plan.defaults,
        time_limit_s=None,
        keep_trace=False,
        check_invariants=observe is not None,
    )
    if isinstance(result.error, sim.Violation):
        raise ExperimentFailed(f"the brokers broke a rule, which is a bug: {result.error}")
    if result.error is not None:
        raise result.error
    return rows[0]


class _Run:
    def __init__(
        self,
        experiment: Experiment,
        cluster: BenchCluster,
        place: Simulation | Path,
        progress: Progress,
    ) -> None:
        security = None
        if cluster.login is not None:
            from minikafka.cluster.client.client_security import ClientSecurity

            security = ClientSecurity(cluster.login)
        self._experiment = experiment
        self._cluster = cluster
        self._progress = progress
        self._is_virtual = not isinstance(place, Path)
        self._watch = watch = ClusterWatch(cluster.servers, security)
        self._ledger = ledger = Ledger(experiment)
        self._load = Load(experiment, cluster, watch, ledger, place)
        self._undo = UndoLog(experiment, cluster, watch, progress)
        self._faults = FaultRunner(experiment, cluster, watch, ledger, self._load, self._undo)
        self._reader = LogReader(experiment, watch, ledger)
        self._notes: list[str] = []
        self._conditions: list[str] = []
        self._late_s = self._cpu_s = 0.0

    async def row(self) -> ExperimentRow:
        try:
            await self._prepare()
            await self._measure()
            self._progress("counting the records")
            return await self._counted()
        except ExceptionGroup as group:
            error: BaseException = group
            while isinstance(error, ExceptionGroup):
                error = error.exceptions[0]
            raise error from None
        finally:
            # A run is cancelled at most once, and that must not cut the repairs short.
            leaving = asyncio.create_task(self._leave())
            try:
                await asyncio.shield(leaving)
            finally:
                await leaving

    async def _leave(self) -> None:
        await self._faults.finish_changes()
        await self._load.close()
        await self._undo.leave()
        await self._watch.close()

    async def _counted(self) -> ExperimentRow:
        experiment = self._experiment
        ledger = self._ledger
        plan = self._experiment.cluster
        roles = list(self._watch.changes)
        spans = self._faults.spans
        end_s = self._load.end_s
        is_old = str(plan.version).startswith(("2.", "3.", "4.0")) or plan.version == 4
        has_elr = not (self._cluster.is_kept or is_old)
        seen = Observations(
            experiment, ledger, roles, spans, self._watch.topic_configs, has_elr=has_elr
        )
        await self._reader.read_rest(seen.is_rewritten)
        ledger.close_stalls(end_s)
        states = RecordStates(experiment, ledger, end_s)
        row = row_of(experiment, ledger, states, end_s, roles, spans)
        row.not_covered = self._faults.not_covered()
        row.conditions = self._conditions
        row.notes = [
            *limits_of(experiment, row, ledger, self._load.clients.values()),
            *overload_of(row, self._late_s, self._cpu_s),
            *self._load.notes.values(),
            *self._faults.notes,
            *self._notes,
            *unused_keys(experiment),
        ]
        pauses = PauseCauses(
            experiment, ledger, self._faults.spans_until_repair(), self._watch, seen
        )
        writes = [stall for stall in row.stalls if stall.group is None]
        for stall in row.stalls:
            stall.cause = pauses.explain(stall, writes)
        explain(row, experiment, ledger, states, seen)
        return row

    async def _prepare(self) -> None:
        experiment = self._experiment
        watch = self._watch
        self._progress("starting")
        await watch.connect(1 if self._cluster.is_kept else experiment.cluster.brokers)
        await watch.refresh()
        await self._undo.arrive()
        self._limit_retention()
        draws = Seeds(experiment.seed).generator("topics")
        for name, topic in experiment.topics.items():
            brokers = await chosen_endpoints(watch, topic.brokers or (), draws)
            self._undo.will_create(name)
            on_taken = partial(self._undo.undone, name)
            await create_topic(watch, name, topic, [int(each) for each in brokers], on_taken)
        for group in self._ledger.groups:
            await watch.coordinator(group)
        await watch.wait_in_sync(sorted(watch.brokers))
        configs = {}
        for name, topic in experiment.topics.items():
            await fill_topic(watch, name, topic)
            given = experiment.cluster.config | topic.config
            configs[name] = {key: config_text(value) for key, value in given.items()}
            configs[name] |= await watch.configs(name)
            watch.topic_configs[name] = [(0.0, configs[name])]
            for number in range(topic.partitions):
                end = len(range(number, topic.records, topic.partitions))
                self._ledger.ended_at(TopicPartition(name, number), end, None)
        self._conditions = list(conditions_of(experiment, await watch.configs(None), configs))
        await self._load.prepare()

    def _limit_retention(self) -> None:
        """Let a topic in memory delete old records if the load would fill the memory."""
        experiment = self._experiment
        plan = self._experiment.cluster
        if plan.bootstrap_servers or plan.processes:
            return
        for name, topic in experiment.topics.items():
            own = [
                each for each in experiment.producers if each.topic == name and not each.command
            ]
            sizes = {p.name: p.record_bytes if p.value is None else len(p.value) for p in own}
            per_s = sum(each.rate * (sizes[each.name] + _OVERHEAD_BYTES) for each in own)
            if per_s * (experiment.seconds or 0) > KEPT_BYTES_MAX and not self._expires(name):
                kept = max(KEPT_BYTES_MAX, int(per_s * _KEPT_S)) // topic.partitions
                topic.config |= {
                    "retention.bytes": kept,
                    "segment.bytes": max(kept // 8, 1 << 20),
                }
                self._notes.append(f"To bound the memory, {name} had retention.bytes={kept}.")

    def _expires(self, topic: str) -> bool:
        names = [*self._experiment.topics[topic].config, *self._experiment.cluster.config]
        for step in self._experiment.faults:
            if step.do == "set_config" and step.arguments.get("topic") == topic:
                names += step.arguments["config"]
        return any(name.removeprefix("log.") in _RETENTION for name in names)

    async def _measure(self) -> None:
        experiment = self._experiment
        watch = self._watch
        load = self._load
        watch.begin()
        load.begin()
        # Only the brokers of this process count, and in virtual time nothing does.
        plan = experiment.cluster
        is_here = not (self._is_virtual or plan.processes or self._cluster.is_kept)
        cpu_s = time.process_time if is_here else float
        began_s = cpu_s()
        waited_s = self._processor_wait_s()
        async with asyncio.TaskGroup() as group:
            expiring = [name for name in experiment.topics if self._expires(name)]
            readers = (
                self._reader.follow_commands(),
                self._reader.follow_stable_ends(),
                self._reader.trail(expiring),
                self._tick(),
            )
            beside = [group.create_task(each) for each in readers]
            faults = group.create_task(self._faults.run())
            if experiment.seconds is None:
                await asyncio.wait([faults])
                await asyncio.sleep(REST_S)
            else:
                await asyncio.sleep(max(0.0, experiment.seconds - watch.now_s()))
            faults.cancel()
            load.end()
            self._cpu_s = cpu_s() - began_s
            self._late_s = max(self._late_s, self._processor_wait_s() - waited_s)
            await asyncio.wait([faults])
            await self._drain()
            for task in beside:
                task.cancel()

    def _processor_wait_s(self) -> float:
        return 0.0 if self._is_virtual else sum(processor_waits([os.getpid()]).values())

    async def _tick(self) -> None:
        shown = -1
        while True:
            await self._load.tend()
            self._faults.tend()
            now_s = self._watch.now_s()
            spans = self._faults.spans
            self._ledger.sample_lags(now_s)
            if int(now_s) != shown:
                shown = int(now_s)
                self._progress(f"{shown} s" + (f": {spans[-1].text}" if spans else ""))
            await asyncio.sleep(_TICK_S)
            late_s = self._watch.now_s() - now_s - _TICK_S
            self._late_s += late_s if late_s > _STALL_S and now_s < self._load.end_s else 0.0

    async def _drain(self) -> None:
        load = self._load
        ledger = self._ledger
        await self._faults.repair_all()
        arrival_s = self._watch.now_s() + self._faults.in_transit_s()
        producers = [e for e in load.clients.values() if isinstance(e.plan, ProducerPlan)]
        await load.wait(lambda: not any(each.is_running for each in producers), FLUSH_S + 5)
        await asyncio.sleep(max(0.0, arrival_s - self._watch.now_s()))
        await self._reader.settle()
        consumers = self._experiment.consumers
        results = {each.writes_to for each in consumers if each.writes_to}
        written = results | {each.topic for each in self._experiment.producers}
        groups = [
            each.group for each in consumers if each.stop is None and each.topic in written
        ]
        await load.wait(lambda: not any(map(ledger.lag, groups)), DRAIN_S)
        await load.stop()
        if results or any(each.command for each in consumers):
            await self._reader.settle()
