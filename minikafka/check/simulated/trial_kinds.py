"""The two kinds of simulated runs: one without faults, which is observed, and one with faults, which is judged."""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import override

from minikafka.check.baselines.baseline import Baseline
from minikafka.check.check_options import FAULTS, CheckOptions
from minikafka.check.input.input_records import find_record_ids
from minikafka.check.judging.findings import RunOutcome
from minikafka.check.judging.run_findings import assign_results_to_records, compare_run_with_baseline
from minikafka.check.observation.application_run import ApplicationRun
from minikafka.check.observation.loop_watch import LoopWatch
from minikafka.check.observation.observed_run import EndlessLoop, ObservedRun
from minikafka.check.observation.results import AppResult, list_vanished_offsets
from minikafka.check.simulated.application_faults import ApplicationFaults
from minikafka.check.simulated.application_feed import ApplicationFeed
from minikafka.check.simulated.application_loading import (
    application_display_name,
)
from minikafka.check.simulated.application_process import ApplicationProcess
from minikafka.check.simulated.obstacles import describe_obstacles
from minikafka.check.simulated.result_topics import create_topics
from minikafka.check.simulated.simulated_application import (
    QUIET_S,
    SETTLE_S,
    SimulatedApplication,
    TrialSetup,
)
from minikafka.check.simulated.vanished_results import find_loss_causes, merge_broker_steps
from minikafka.cluster.internals import brokers_of
from minikafka.sim.engine.sim_errors import RUN_AS_PROGRAM, SimError
from minikafka.sim.stories.cluster_recorder import ClusterRecorder

_INTERRUPTIONS = ("signalled", "killed", "stopped", "started", "rebalanced")

LASTING_S = 0.1
"""Virtual seconds between two checks whether a lasting fault has ended."""
TIMEOUT_FACTOR = 3
"""The factor by which a step may take longer than without faults, if the consumer has its
partitions.
"""
EXTRA_RECORDS_MAX = 50
"""The most extra records that are written if the application has not finished its input."""
COPIES = 3
"""Records that the run without faults writes twice."""
NEW_RECORDS = 10
"""Records that follow the copies."""
TRANSACTIONS = 0.5
"""The fraction of the runs with transactional input, if the application uses transactions."""
ENDS_MAX = 5
"""An application that ends this often without faults is in a crash loop."""
LOOP_S = 60.0
"""Virtual seconds without a commit after which an application that repeats a record is in an endless loop."""
FAILED_STARTS_MAX = 60
"""After a fault, a run ends if the application exits this often in a row without doing anything."""


class _Trial(ABC):
    """Feeds an application, and waits for its work."""

    def __init__(self, application: SimulatedApplication, feed: ApplicationFeed) -> None:
        self._application = application
        self._simulation = application.simulation
        self._recorder = application.recorder
        self._feed = feed
        self._watch = LoopWatch(self._simulation.cluster, self._recorder, self._recorder.now)
        self._loop: EndlessLoop | None = None

    @abstractmethod
    def _unfinished_records(self, results: Sequence[AppResult]) -> list[str]:
        """Return the records without their results or without a committed offset."""

    @abstractmethod
    def _seconds_until_idle(self, *, has_unfinished_records: bool) -> float:
        """Return how much longer the application may take for its next step."""

    async def _wait_until_idle(self) -> None:
        steps = self._recorder.steps
        unfinished: list[str] = []
        read_at = -1
        while self._loop is None:
            if read_at != len(steps):
                read_at = len(steps)
                self._raise_if_no_start_succeeds()
                results = await self._application.read_results()
                unfinished = self._unfinished_records(results)
                if self._watch.seconds_without_progress > LOOP_S:
                    self._loop = self._watch.find_loop(results)
            if (left_s := self._seconds_until_idle(has_unfinished_records=bool(unfinished))) <= 0:
                return
            await asyncio.sleep(min(left_s, SETTLE_S) + 0.001)

    def _seconds_until_silent_for(self, quiet_s: float) -> float:
        return self._recorder.steps[-1].at_s + quiet_s - self._simulation.now

    @property
    def _rejoin_s(self) -> float:
        """The time that the application may need to get its partitions."""
        return max(QUIET_S, TIMEOUT_FACTOR * self._application.calls.session_s)

    def _is_consuming_partitions(self) -> bool:
        """Return True if the application reads from its partitions since its last start."""
        for step in reversed(self._recorder.steps):
            if step.kind in ("resumed", "received"):
                return True
            if step.kind in _INTERRUPTIONS:
                return False
        return False

    def _raise_if_no_start_succeeds(self) -> None:
        """End a run that would never become idle. The cause may be state that a library has kept."""
        latest = self._recorder.steps[-2 * FAILED_STARTS_MAX :]
        reasons = [step.text for step in latest if step.kind == "stopped"]
        if len(reasons) >= FAILED_STARTS_MAX:
            raise SimError(
                f"after a restart, each start of the application ended: {reasons[-1]}. "
                f"In a simulation, libraries keep their state across restarts, so {RUN_AS_PROGRAM}"
            )

    async def _fill_open_batch(self) -> None:
        """Write records that are not judged, because the application may collect records until it has a batch."""
        recorder = self._recorder
        given = self._application.input
        unfinished = self._unfinished_records(await self._application.read_results())
        if self._loop is None and not all(recorder.is_committed(recorder.inputs[name]) for name in unfinished):
            filler = given.spare[: min(len(given.records), EXTRA_RECORDS_MAX)]
            await self._feed.write_input_records(filler, check_results=False)
            await self._wait_until_idle()


class TrialWithoutFaults(_Trial):
    """A run that shows the application's results, and how it uses Kafka.

    Args:
        is_in_order: False to begin with the last partition, and to write one record at a time.
    """

    def __init__(self, application: SimulatedApplication, setup: TrialSetup, *, is_in_order: bool) -> None:
        feed = ApplicationFeed(
            application.simulation,
            application.recorder,
            application.calls.leader_name,
            keeps_partitions=setup.keeps_partitions,
        )
        super().__init__(application, feed)
        self._is_in_order = is_in_order

    async def run(self) -> ObservedRun:
        """Run the application until it has processed everything, or does nothing more."""
        application = self._application
        recorder = self._recorder
        owners = []
        before_copies = None
        async with application.running():
            before = await application.wait_until_ready()
            if self._is_in_order:
                await self._feed.write_input_records(application.input.records)
            else:
                owners = await self._write_record_by_record()
            await self._wait_until_idle()
            recorder.usage.step_s = max((b.at_s - a.at_s for a, b in pairwise(recorder.steps)), default=0.0)
            if self._record_ids_in(await application.read_results()):
                await self._fill_open_batch()
                if self._is_in_order and self._loop is None:
                    before_copies = await application.read_results()
                    recorder.usage.ignores_copies = await self._ignores_copies(before_copies)
        results = await application.read_final_results()
        run = await application.observe(results if before_copies is None else before_copies, before)
        run.owners = owners
        run.loop = self._loop
        return run

    async def _write_record_by_record(self) -> list[tuple[str, AppResult]]:
        """Write the input; return the record after which each result appeared."""
        application = self._application
        owners = list[tuple[str, AppResult]]()
        known = set(await application.read_results())
        for record in sorted(application.input.records, key=lambda r: (r.topic, r.partition), reverse=True):
            await self._feed.write_input_records([record])
            await asyncio.sleep(LASTING_S)
            new = [result for result in await application.read_results() if result not in known]
            owners += [(record.name, result) for result in new]
            known.update(new)
        return owners

    async def _ignores_copies(self, known: Sequence[AppResult]) -> bool:
        """Write some records again, followed by new ones; return True if only the new ones get results."""
        given = self._application.input
        copies = given.records[-COPIES:]
        await self._feed.write_input_records([*copies, *given.spare[-NEW_RECORDS:]], check_results=False)
        await self._wait_until_idle()
        results = await self._application.read_results()
        names = self._record_ids_in([r for r in results if r not in known and r.position.partition >= 0])
        return bool(names) and names.isdisjoint(record.name for record in copies)

    def _record_ids_in(self, results: Sequence[AppResult]) -> set[str]:
        return {*find_record_ids(self._application.input.topics, result.text) for result in results}

    @override
    def _unfinished_records(self, results: Sequence[AppResult]) -> list[str]:
        recorder = self._recorder
        with_results = self._record_ids_in(results)
        return [
            name for name, at in recorder.inputs.items() if not (name in with_results and recorder.is_committed(at))
        ]

    @override
    def _seconds_until_idle(self, *, has_unfinished_records: bool) -> float:
        if sum(step.kind == "stopped" for step in self._recorder.steps) >= ENDS_MAX:
            return 0.0
        if not has_unfinished_records:
            return self._seconds_until_silent_for(SETTLE_S)
        return self._seconds_until_silent_for(QUIET_S if self._is_consuming_partitions() else self._rejoin_s)


class TrialWithFaults(_Trial):
    """A run whose seed chooses the faults, and whose results are compared with the baseline.

    Args:
        topic_settings: the topics with results and their settings, if this run tests whether brokers lose them.
    """

    def __init__(
        self,
        application: SimulatedApplication,
        options: CheckOptions,
        baseline: Baseline,
        topic_settings: Mapping[str, Mapping[str, str]],
    ) -> None:
        simulation = application.simulation
        transactions = (
            baseline.compare == "ids"
            and "abort-input" in options.faults
            and (baseline.usage.transactional or options.is_fault_requested("abort-input"))
            and simulation.rng.random() < TRANSACTIONS
        )
        feed = ApplicationFeed(
            simulation, application.recorder, application.calls.leader_name, transactions=transactions
        )
        super().__init__(application, feed)
        self._options = options
        self._baseline = baseline
        self._topic_settings = topic_settings
        self._is_fault_lasting: Callable[[], bool] = lambda: False
        self._quiet_s = min(TIMEOUT_FACTOR * max(baseline.usage.step_s, SETTLE_S), QUIET_S)
        self._brokers: ClusterRecorder | None = None
        if len(simulation.brokers) > 1:
            self._brokers = ClusterRecorder(
                simulation.loop, simulation.invariants, brokers_of(simulation.cluster).events
            )
            self._quiet_s = QUIET_S

    async def run(self, seed: int) -> RunOutcome:
        """Return the faults of the run, and its anomalies, each cause once."""
        application = self._application
        if self._topic_settings:
            await create_topics(self._simulation, application.input.topics, self._topic_settings)
        async with application.running() as process:
            before = await application.wait_until_ready()
            faults = await self._write_input_with_faults(process)
        observed = await application.observe(await application.read_final_results(), before)
        observed.vanished = list_vanished_offsets(self._simulation.cluster)
        observed.loop = self._loop
        run = self._with_steps_of_brokers(assign_results_to_records(observed, self._baseline))
        name = application_display_name(self._options.application or "")
        return RunOutcome(
            [*faults.caused, *([FAULTS["abort-input"]] if run.aborted else [])],
            compare_run_with_baseline(observed, self._baseline, name, seed, run),
            faults.missed,
            [*application.remarks, *describe_obstacles(observed)],
        )

    def note_printed_result(self, result: AppResult) -> None:
        """Add a step for a printed line, if such lines are the results."""
        if result.sink in self._baseline.sinks:
            self._recorder.add_sent_result(result.sink, result)

    async def _write_input_with_faults(self, process: ApplicationProcess) -> ApplicationFaults:
        records = self._application.input.records
        faults = ApplicationFaults(
            self._simulation,
            self._recorder,
            process,
            self._application.calls,
            self._baseline,
            len(records),
            allowed_faults=self._options.faults,
            last_replica=bool(self._topic_settings),
        )
        self._is_fault_lasting = lambda: faults.lasting
        causing = self._simulation.loop.create_task(faults.inject_random_faults())
        await self._feed.write_input_records(records)
        await self._wait_until_idle()
        if self._baseline.compare == "ids":
            await self._fill_open_batch()
        if not causing.cancel():
            causing.result()  # a fault that has failed must not count as covered
        return faults

    def _with_steps_of_brokers(self, run: ApplicationRun) -> ApplicationRun:
        """Add what the brokers did, and why they lost results."""
        if self._brokers is None:
            return run
        in_sync_min = {name: int(own.get("min.insync.replicas", 2)) for name, own in self._topic_settings.items()}
        losses = [loss.event for loss in brokers_of(self._simulation.cluster).losses.report().losses]
        vanished = find_loss_causes(run, self._brokers.steps, losses, in_sync_min)
        return replace(run, steps=merge_broker_steps(run, self._brokers.steps), vanished=vanished)

    @override
    def _unfinished_records(self, results: Sequence[AppResult]) -> list[str]:
        recorder = self._recorder
        baseline = self._baseline
        judged = [name for name in recorder.inputs if name not in recorder.aborted]
        lacking = baseline.records_lacking_results(results, judged)
        if baseline.compare != "ids" and lacking:
            return judged
        return [
            name
            for name in judged
            if baseline.sink_lacking_results(name, {}) is not None
            and (name in lacking or (baseline.usage.commits and not recorder.is_committed(recorder.inputs[name])))
        ]

    @override
    def _seconds_until_idle(self, *, has_unfinished_records: bool) -> float:
        is_lasting = self._is_fault_lasting()
        quiet_s = SETTLE_S
        if has_unfinished_records:
            quiet_s = self._quiet_s if self._is_consuming_partitions() and not is_lasting else self._rejoin_s
        left_s = self._seconds_until_silent_for(quiet_s)
        return LASTING_S if is_lasting and left_s <= 0 else left_s
