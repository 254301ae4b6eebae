"""The course of one run: prepare, load and faults, repair, drain, count."""

import asyncio
import os
import tempfile
import time
from collections.abc import Callable
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import TypeAlias

from minikafka.bench.clients.producing import FLUSH_S
from minikafka.bench.experiment import Experiment, ExperimentFailed, ProducerPlan
from minikafka.bench.results import ExperimentRow, Explanation, note
from minikafka.bench.run.admin_requests import create_topic, produce_initial_records
from minikafka.bench.run.availability import Availability
from minikafka.bench.run.broker_choice import resolve_endpoints
from minikafka.bench.run.causes import Observations
from minikafka.bench.run.client_limits import ClientLimits
from minikafka.bench.run.cluster_watch import TIMEOUT_S, ClusterMonitor
from minikafka.bench.run.clusters import BenchCluster, open_bench_cluster, wrap_local_cluster
from minikafka.bench.run.command_duplicates import CommandDuplicates
from minikafka.bench.run.command_losses import CommandLosses
from minikafka.bench.run.command_misses import add_misses_of_commands
from minikafka.bench.run.coordinator_watch import CoordinatorWatch
from minikafka.bench.run.fault_runner import FaultRunner
from minikafka.bench.run.fidelity import broker_configs, describe_differences
from minikafka.bench.run.fixed_timing import describe_fixed_timing
from minikafka.bench.run.ledger import Ledger
from minikafka.bench.run.load import Load
from minikafka.bench.run.log_reading import LogReader
from minikafka.bench.run.lower_bounds import LowerBounds
from minikafka.bench.run.member_watch import MemberWatch
from minikafka.bench.run.pauses import PauseCause, PauseCauses
from minikafka.bench.run.phases import Phases
from minikafka.bench.run.reactions import Reactions
from minikafka.bench.run.record_states import RecordStates
from minikafka.bench.run.risks import describe_risks
from minikafka.bench.run.row_figures import add_counts_of_commands, build_result_row
from minikafka.bench.run.slow_links import describe_slow_links
from minikafka.bench.run.stories import (
    add_explanations,
    describe_implicit_settings,
    describe_measurement_limits,
    describe_overload,
    describe_unused_settings,
    describe_virtual_rates,
)
from minikafka.bench.run.undo_log import UndoLog
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.seeds import Seeds
from minikafka.core.config.values import format_config_value
from minikafka.system import cpu_wait_seconds_by_thread
lazy from minikafka import sim
lazy from minikafka.cluster.client.client_security import ClientSecurity
lazy from minikafka.sim.simulation import Simulation

Progress: TypeAlias = Callable[[str | list[str]], None]
"""Gets what happens now, or the list of the open changes of a user's cluster."""

KEPT_BYTES_MAX = 256 << 20
"""The records that a topic in memory keeps, unless the file sets its retention."""
DRAIN_S = 10.0
"""The time after the load in which consumers can catch up."""
REST_S = 1.0
"""The load after the cluster's reaction to the last fault, if the file has no `seconds`."""
_REQUEST_WAIT_S = 15.0
"""How long such a load waits for a request that a fault is meant to hit. Clients commit every five seconds."""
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
        async with open_bench_cluster(experiment) as cluster:
            return await _ExperimentRun(experiment, cluster, Path(folder), progress).execute()


def run_virtually(
    experiment: Experiment, progress: Progress, observe: Callable[[Simulation], None] | None = None
) -> ExperimentRow:
    """Run one row in the simulator; raise `ExperimentFailed` if it cannot go on.

    Args:
        observe: gets the simulation first. The simulator then also checks the brokers' own rules.
    """
    import_module("aiokafka")  # so that the run itself does not have to import it
    plan = experiment.cluster
    rows: list[ExperimentRow] = []

    async def run_experiment(simulation: Simulation) -> None:
        simulation.has_own_verdict = True
        if observe is not None:
            observe(simulation)
        cluster = wrap_local_cluster(simulation.cluster, plan, simulation)
        rows.append(await _ExperimentRun(experiment, cluster, simulation, progress).execute())

    result = sim.run(
        run_experiment,
        seed=experiment.seed,
        brokers=plan.brokers,
        config=broker_configs(plan),
        racks=plan.racks,
        voters=plan.voters,
        controllers=plan.controllers or 0,
        version=plan.version,
        defaults="kafka",
        time_limit_s=None,
        keep_trace=False,
        check_invariants=observe is not None,
    )
    if isinstance(result.error, sim.Violation):
        raise ExperimentFailed(f"the brokers broke a rule, which is a bug: {result.error}")
    if result.error is not None:
        raise result.error
    return rows[0]


class _ExperimentRun:
    def __init__(
        self, experiment: Experiment, cluster: BenchCluster, environment: Simulation | Path, progress: Progress
    ) -> None:
        security = None
        if cluster.login is not None:
            security = ClientSecurity(cluster.login)
        self._experiment = experiment
        self._cluster = cluster
        self._progress = progress
        self._is_virtual = not isinstance(environment, Path)
        self._monitor = watch = ClusterMonitor(cluster.servers, security)
        self._ledger = ledger = Ledger(experiment)
        self._load = Load(experiment, cluster, watch, ledger, environment)
        self._coordinators = CoordinatorWatch(watch, self._load)
        self._undo = UndoLog(experiment, cluster, watch, progress)
        self._faults = FaultRunner(experiment, cluster, watch, ledger, self._load, self._undo)
        self._members = MemberWatch(experiment, watch)
        self._reactions = Reactions(self._faults.history, watch, self._coordinators, self._members, self._load, ledger)
        self._unanswered: list[str] = []
        self._reader = LogReader(experiment, watch, ledger)
        self._command_losses = CommandLosses(experiment, cluster.brokers, watch, ledger)
        self._notes: list[Explanation] = []
        self._broker_configs: dict[str, str] = {}
        self._conditions: list[Explanation] = []
        self._late_s = self._cpu_s = 0.0

    async def execute(self) -> ExperimentRow:
        try:
            await self._set_up_topics_and_clients()
            await self._run_load_and_faults()
            self._progress("counting the records")
            return await self._collect_results()
        except ExceptionGroup as group:
            error: BaseException = group
            while isinstance(error, ExceptionGroup):
                error = error.exceptions[0]
            raise error from None
        finally:
            # A run is cancelled at most once, and that must not cut the repairs short.
            leaving = asyncio.create_task(self._clean_up())
            try:
                await asyncio.shield(leaving)
            finally:
                await leaving

    async def _clean_up(self) -> None:
        await self._faults.wait_for_pending_cluster_changes()
        await self._load.close()
        await self._undo.undo_all()
        await self._monitor.close()

    async def _collect_results(self) -> ExperimentRow:
        experiment = self._experiment
        ledger = self._ledger
        plan = self._experiment.cluster
        roles = list(self._monitor.changes)
        history = self._faults.history
        end_s = self._load.end_s
        is_old = str(plan.version).startswith(("2.", "3.", "4.0")) or plan.version == 4
        has_elr = not (self._cluster.is_kept or is_old)
        observations = Observations(
            experiment,
            ledger,
            roles,
            history,
            self._monitor.topic_configs,
            has_elr=has_elr,
            internal_roles=self._coordinators.roles,
        )
        await self._reader.read_remaining_records(observations.may_have_lost_committed_records)
        ledger.record_unfinished_stalls(end_s)
        states = RecordStates(experiment, ledger, end_s)
        repaired = self._faults.repaired_after_load()
        repeating_since_s = self._faults.repeating_since_s()
        lower_bounds = LowerBounds(
            experiment,
            ledger,
            end_s,
            [each.span for each in repaired],
            last_change_s=self._faults.last_change_s(),
            repeating_since_s=repeating_since_s,
            finished_faults=self._faults.finished_faults(),
        )
        row = build_result_row(experiment, ledger, states, end_s, roles, self._faults.spans, lower_bounds)
        row.repaired_s = min((each.repaired_s or end_s for each in repaired), default=None)
        row.new_leader_s, row.new_controller_s = self._faults.failovers.longest_times_s(end_s)
        row.outages_without_writes = self._faults.failovers.count_outages_without_writes(observations)
        row.controllers = self._monitor.dedicated_controllers
        row.not_covered = self._faults.skipped_fault_reasons()
        row.unanswered_faults = self._unanswered
        plans = {name: client.plan for name, client in self._load.clients.items()}
        row.explanations += [
            *self._conditions,
            *(describe_virtual_rates(experiment) if self._is_virtual else ()),
            *lower_bounds.describe(),
            *describe_risks(experiment, row, observations),
            *describe_measurement_limits(experiment, row, ledger, self._load.clients.values(), history),
            *describe_overload(experiment, row, self._late_s, self._cpu_s),
            *self._load.notes.values(),
            *self._faults.notes,
            *self._notes,
            *describe_unused_settings(experiment),
            *describe_differences(experiment, row, history),
            *describe_fixed_timing(experiment, row, history.faults, plans, self._broker_configs),
        ]
        self._explain(row, states, observations)
        return row

    def _explain(self, row: ExperimentRow, states: RecordStates, observations: Observations) -> None:
        experiment = self._experiment
        ledger = self._ledger
        availability = Availability(self._faults.history, self._monitor, observations, self._broker_configs)
        clients = list(self._load.clients.values())
        pauses = PauseCauses(experiment, ledger, clients, self._coordinators.partitions, availability)
        writes = [stall for stall in row.stalls if stall.group is None]
        longest: dict[str | None, PauseCause] = {}
        for stall in sorted(row.stalls, key=lambda stall: stall.from_s - stall.to_s):
            cause = pauses.explain_stall(stall, writes)
            stall.cause, stall.observed, stall.states = cause.text, cause.observed, list(cause.states)
            longest.setdefault(stall.group, cause)
        for group in (group for group in (None, *row.groups) if group in longest):
            row.explanations += longest[group].explanations
        losses = self._command_losses
        copies = CommandDuplicates(
            experiment, self._cluster.brokers, losses, self._faults.history, self._built_in_ids()
        )
        by_commands = losses.count() | copies.count()
        add_counts_of_commands(row, experiment, by_commands)
        if self._cluster.brokers is not None:
            add_misses_of_commands(row, experiment, self._cluster.brokers)
        add_explanations(row, experiment, ledger, states, observations, self._coordinators.partitions, by_commands)
        slow_links = describe_slow_links(experiment, row, ledger, availability)
        limits = ClientLimits(experiment, row, ledger, availability).describe(clients)
        row.extend_sentence([*slow_links, *limits])

    def _built_in_ids(self) -> list[str]:
        return [name for name, client in self._load.clients.items() if not client.plan.command]

    async def _set_up_topics_and_clients(self) -> None:
        experiment = self._experiment
        watch = self._monitor
        self._progress("starting")
        await watch.connect(1 if self._cluster.is_kept else experiment.cluster.brokers)
        await self._undo.capture_initial_state()
        phases = Phases(experiment)
        if experiment.runs is not None:
            await asyncio.sleep(phases.wait_for_brokers_s(await watch.describe_configs(None)))
        self._limit_retention_to_fit_memory()
        draws = Seeds(experiment.seed).new_generator("topics")
        for name, topic in experiment.topics.items():
            brokers = [int(broker) for broker in await resolve_endpoints(watch, topic.brokers or (), draws)]
            self._undo.plan_topic_deletion(name)
            on_taken = partial(self._undo.mark_undone, name)
            await create_topic(watch, name, topic, brokers, on_taken, is_shared=self._cluster.is_kept)
        for group in self._ledger.groups:
            await watch.wait_for_coordinator(group)
        await watch.wait_until_replicas_in_sync(sorted(watch.brokers))
        configs = {}
        for name, topic in experiment.topics.items():
            await produce_initial_records(watch, name, topic)
            given = experiment.cluster.config | topic.config
            configs[name] = {key: format_config_value(value) for key, value in given.items()}
            configs[name] |= await watch.describe_configs(name)
            watch.topic_configs[name] = [(0.0, configs[name])]
            for number in range(topic.partitions):
                end = len(range(number, topic.records, topic.partitions))
                self._ledger.record_initial_records(TopicPartition(name, number), end)
        self._broker_configs = await watch.describe_configs(None)
        self._conditions = list(describe_implicit_settings(experiment, self._broker_configs, configs))
        await self._load.connect_clients()
        if idle_s := phases.wait_for_clients_s():
            await asyncio.sleep(idle_s)
        await self._coordinators.describe_start()

    def _limit_retention_to_fit_memory(self) -> None:
        """Let a topic in memory delete old records if the load would fill the memory."""
        experiment = self._experiment
        plan = self._experiment.cluster
        if plan.bootstrap_servers or plan.processes:
            return
        for name, topic in experiment.topics.items():
            own = [producer for producer in experiment.producers if producer.topic == name and not producer.command]
            sizes = {p.name: p.record_bytes if p.value is None else len(p.value) for p in own}
            per_s = sum(producer.rate * (sizes[producer.name] + _OVERHEAD_BYTES) for producer in own)
            if per_s * (experiment.seconds or 0) > KEPT_BYTES_MAX and not self._has_retention_config(name):
                kept = max(KEPT_BYTES_MAX, int(per_s * _KEPT_S)) // topic.partitions
                topic.config |= {"retention.bytes": kept, "segment.bytes": max(kept // 8, 1 << 20)}
                text = f"To bound the memory, {name} had retention.bytes={kept}."
                self._notes.append(note("bounded-memory", name, text=text))

    def _has_retention_config(self, topic: str) -> bool:
        names = [*self._experiment.topics[topic].config, *self._experiment.cluster.config]
        for step in self._experiment.faults:
            if step.arguments.get("topic") == topic:
                names += step.arguments.get("config", ())
        return any(name.removeprefix("log.") in _RETENTION for name in names)

    async def _run_load_and_faults(self) -> None:
        experiment = self._experiment
        watch = self._monitor
        load = self._load
        watch.mark_load_start()
        load.start_sending()
        await self._coordinators.follow()
        # Only the brokers of this process count, and in virtual time nothing does.
        plan = experiment.cluster
        is_here = not (self._is_virtual or plan.processes or self._cluster.is_kept)
        cpu_s = time.process_time if is_here else float
        began_s = cpu_s()
        waited_s = self._seconds_spent_waiting_for_cpu()
        async with asyncio.TaskGroup() as group:
            expiring = [name for name in experiment.topics if self._has_retention_config(name)]
            readers = (
                self._reader.poll_offsets_of_external_clients(),
                self._reader.watch_for_expired_offsets(),
                self._reader.poll_last_stable_offsets(),
                self._reader.read_records_before_they_expire(expiring),
                self._members.follow(),
                self._supervise_clients_and_sample_lag(),
            )
            background_tasks = [group.create_task(reader) for reader in readers]
            faults = group.create_task(self._faults.run())
            if experiment.seconds is None:
                await asyncio.wait([faults])
                await load.wait_until(lambda: not self._faults.awaits_request(), _REQUEST_WAIT_S)
                await load.wait_until(lambda: not self._reactions.unanswered_faults(), TIMEOUT_S)
                await asyncio.sleep(REST_S)
            else:
                await asyncio.sleep(max(0.0, experiment.seconds - watch.now_s()))
            faults.cancel()
            since_s = self._faults.repeating_since_s()  # the run has seen later repetitions whole
            self._unanswered = [each.text for each in self._reactions.unanswered_faults() if each.span.at_s < since_s]
            load.stop_sending()
            self._cpu_s = cpu_s() - began_s
            self._late_s = max(self._late_s, self._seconds_spent_waiting_for_cpu() - waited_s)
            await asyncio.wait([faults])
            await self._wait_for_clients_to_finish()
            for task in background_tasks:
                task.cancel()

    def _seconds_spent_waiting_for_cpu(self) -> float:
        return 0.0 if self._is_virtual else sum(cpu_wait_seconds_by_thread([os.getpid()]).values())

    async def _supervise_clients_and_sample_lag(self) -> None:
        shown = -1
        while True:
            await self._load.supervise_clients()
            self._faults.follow_faults_of_requests()
            self._command_losses.follow_requests(self._built_in_ids())
            now_s = self._monitor.now_s()
            spans = self._faults.spans
            self._ledger.sample_lags(now_s)
            if int(now_s) != shown:
                shown = int(now_s)
                self._progress(f"{shown} s" + (f": {spans[-1].text}" if spans else ""))
            await asyncio.sleep(_TICK_S)
            late_s = self._monitor.now_s() - now_s - _TICK_S
            self._late_s += late_s if late_s > _STALL_S and now_s < self._load.end_s else 0.0

    async def _wait_for_clients_to_finish(self) -> None:
        load = self._load
        ledger = self._ledger
        await self._faults.repair_all()
        producers = [e for e in load.clients.values() if isinstance(e.plan, ProducerPlan)]
        arrival_s = self._faults.history.last_arrival_s((client.name for client in producers), self._monitor.now_s())
        await load.wait_until(lambda: not any(client.is_running for client in producers), FLUSH_S + 5)
        await asyncio.sleep(max(0.0, arrival_s - self._monitor.now_s()))
        await self._reader.wait_until_logs_stop_changing()
        consumers = self._experiment.consumers
        results = {plan.writes_to for plan in consumers if plan.writes_to}
        written = results | {plan.topic for plan in self._experiment.producers}
        groups = [plan.group for plan in consumers if plan.stop is None and plan.topic in written]
        await load.wait_until(lambda: not any(map(ledger.lag, groups)), DRAIN_S)
        await load.stop_all_clients()
        if results or any(plan.command for plan in consumers):
            await self._reader.wait_until_logs_stop_changing()
