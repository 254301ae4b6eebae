"""The run of one scenario with one seed in this process."""

import asyncio
import platform
import sys
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from functools import lru_cache, partial
from importlib import import_module
from importlib.metadata import PackageNotFoundError
from importlib.metadata import version as installed_version
from inspect import isawaitable
from pathlib import Path
from pkgutil import walk_packages
from typing import Any, cast

from minikafka import broker
from minikafka.cluster.internals import brokers_of
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.config.keys import ConfigInput
from minikafka.core.wire.codec import preload_message_schemas
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.applications.application_watch import ApplicationWatch
from minikafka.sim.assert_values import forget_failed_asserts, show_assert_values
from minikafka.sim.engine.loop import SimLoop
from minikafka.sim.engine.trace import TraceEvent
from minikafka.sim.engine.virtual_run import Outcome, simulate
from minikafka.sim.failed_run import FailedRun, one_line_error_summary
from minikafka.sim.rules.invariants import Violation
from minikafka.sim.runner.job import Report, write_trace
from minikafka.sim.runner.timeline import format_timeline
from minikafka.sim.simulation import Simulation
from minikafka.sim.stories.cluster_recorder import ClusterRecorder
from minikafka.version import __version__
lazy from minikafka.sim.picture.run_picture import render_run_as_html

Scenario = Callable[[Simulation], Coroutine[Any, Any, Any]]

FORBIDDEN = ("minikafka",)
"""Packages that must take time and random numbers as arguments; direct use ends the run."""

_PRELOADED_VERSIONS: dict[ApiKey, tuple[int, ...]] = {
    ApiKey.LIST_OFFSETS: (3, 10, 11),
    ApiKey.METADATA: (5, 13),
    ApiKey.OFFSET_COMMIT: (3, 8, 9, 10),
    ApiKey.OFFSET_FETCH: (3, 7, 8, 9, 10),
    ApiKey.FIND_COORDINATOR: (1, 3, 6),
    ApiKey.JOIN_GROUP: (5, 9),
    ApiKey.HEARTBEAT: (1, 3),
    ApiKey.LEAVE_GROUP: (1,),
    ApiKey.SYNC_GROUP: (3, 5),
    ApiKey.API_VERSIONS: (0, 4, 5),
    ApiKey.CREATE_TOPICS: (7,),
    ApiKey.INIT_PRODUCER_ID: (0, 4, 5),
    ApiKey.ADD_PARTITIONS_TO_TXN: (0, 3, 5),
    ApiKey.ADD_OFFSETS_TO_TXN: (0, 4),
    ApiKey.END_TXN: (0, 4, 5),
    ApiKey.WRITE_TXN_MARKERS: (2,),
    ApiKey.TXN_OFFSET_COMMIT: (0, 4, 5, 6),
    ApiKey.DESCRIBE_CONFIGS: (4,),
    ApiKey.ALTER_PARTITION_REASSIGNMENTS: (1,),
    ApiKey.VOTE: (2,),
    ApiKey.BEGIN_QUORUM_EPOCH: (1,),
    ApiKey.END_QUORUM_EPOCH: (1,),
    ApiKey.DESCRIBE_QUORUM: (2,),
    ApiKey.ALTER_PARTITION: (3,),
    ApiKey.BROKER_REGISTRATION: (4,),
    ApiKey.BROKER_HEARTBEAT: (1,),
    ApiKey.ALLOCATE_PRODUCER_IDS: (0,),
}
"""The API versions that aiokafka, brokers and our own clients use in most runs.

Other versions are loaded on first use, which takes about 10 ms each.
"""

TIME_LIMIT_S = 3600.0
TIMELINE_LINES = 80


class Result:
    """The result of a run.

    Attributes:
        error: the exception that ended the run, for example a `Violation`; None if it passed.
        value: the scenario's return value.
        hash: 16 hex digits; two runs with the same hash had the same events.
        virtual: duration in virtual seconds.
        simulation: the final state; None if the run failed before the cluster existed.
        recorder: what happened to records and brokers; None if the run had `keep_trace=False`.
        details: all brokers, partitions and waiting tasks at the time of the error.
    """

    def __init__(self, outcome: Outcome, simulation: Simulation | None, run: FailedRun | None = None) -> None:
        self.outcome = outcome
        self.simulation = simulation
        self._run = run
        self.recorder = None if run is None else run.recorder
        self.details = "" if run is None else run.details
        self.error = outcome.error
        self.value = outcome.value
        self.hash = outcome.hash
        self.virtual = outcome.virtual_s

    @property
    def violations(self) -> list[str]:
        """Names of the broken rules; `error:TYPE` for any other exception; empty if it passed."""
        if self.error is None:
            return []
        if isinstance(self.error, Violation):
            return [self.error.name]
        return [f"error:{type(self.error).__name__}"]

    def timeline(self, last: int = TIMELINE_LINES) -> str:
        """Return the run's last events: Kafka requests, faults and notes, one per line.

        Args:
            last: number of lines. The text is empty if the run had `keep_trace=False`.
        """
        events: list[TraceEvent] = self.outcome.events or []
        return format_timeline(events, last=last)

    def picture(self, title: str = "") -> str:
        """Return an HTML page that shows the run: brokers over time, and each record's path.

        Write it to a file and open it in a browser. It needs no server and no network.

        Raises:
            ValueError: the run had `keep_trace=False`.
        """
        if self.recorder is None:
            raise ValueError("a run with keep_trace=False has no picture")
        heading = title or f"Seed {self.outcome.seed}"
        record = None
        if isinstance(self.error, Violation) and self.error.subject.offset >= 0:
            subject = self.error.subject
            record = None if subject.partition is None else (subject.partition, subject.offset)
        elif self._run is not None and (loss := self._run.loss) is not None:
            record = loss.partition, loss.record.offset
        controllers = () if self._run is None else brokers_of(self._run.simulation.cluster).controller_ids
        return render_run_as_html(
            self.recorder.steps, heading, text=self.sentence, record=record, controllers=controllers
        )

    @property
    def sentence(self) -> str:
        """The error in one sentence; empty if the run passed."""
        if self.error is None:
            return ""
        return one_line_error_summary(self.error) if self._run is None else self._run.summarize_error(self.error)

    def text(self) -> str:
        """Return the error and its `story`; empty if the run passed."""
        if self.error is None:
            return ""
        return self.sentence if self._run is None else self._run.format_failure_report(self.error)

    def story(self) -> str:
        """Return what led to the error, and the unretrieved exceptions of applications; empty if the run passed."""
        if self.error is None or self._run is None:
            return ""
        return "\n".join(self._run.describe_events_leading_to(self.error))


def import_brokers() -> None:
    """Import every module that a cluster would import later."""
    for name in (
        "cluster.views.fault_events",
        "cluster.views.decided_transactions",
        "cluster.views.replica_reading",
        "core.log.checking.mended_start",
        "core.log.compaction",
        "core.log.stored_segments",
        "core.wire.produce_codec",
    ):
        import_module(f"minikafka.{name}")
    for module in walk_packages(broker.__path__, f"{broker.__name__}."):
        if ".net.http" not in module.name:  # no broker uses it, and aiohttp takes long to import
            import_module(module.name)


@lru_cache(maxsize=1)
def warm_up_simulator() -> None:
    """Import every module of a broker, and load the codecs that most runs use.

    Otherwise each of many runs would spend time on the same imports.
    """
    import_brokers()
    preload_message_schemas((key, version) for key, versions in _PRELOADED_VERSIONS.items() for version in versions)
    run(_empty_scenario, seed="warm-up", topics={"warm-up": 1}, keep_trace=False)
    _library_versions()


async def _empty_scenario(simulation: Simulation) -> None:
    """Do nothing: the cluster starts and stops."""


@with_argument_type_checks
def run(
    scenario: Scenario,
    *,
    seed: int | str,
    brokers: int = 3,
    topics: Mapping[str, int] | None = None,
    config: Mapping[str, ConfigInput] | None = None,
    racks: Sequence[str] | None = None,
    voters: int | None = None,
    controllers: int = 0,
    defaults: str | None = None,
    version: str | float | None = None,
    races: bool = False,
    replication_factor: int | None = None,
    time_limit_s: float | None = TIME_LIMIT_S,
    keep_trace: bool = True,
    random_faults: bool = True,
    check_invariants: bool = True,
) -> Result:
    """Run a scenario in virtual time on a new cluster, in this process.

    An exception of the scenario is returned in the result, not raised. To get the same run in
    another process, set PYTHONHASHSEED=0 and make it the first run; `sim.test` does both.

    Args:
        scenario: a coroutine function that gets the `Simulation`.
        seed: determines the whole run.
        brokers: number of brokers.
        topics: topics to create first, as {name: number of partitions}.
        config: broker configs, keyed by their Kafka names.
        racks: `broker.rack` of each broker, in order of the ids.
        voters: number of brokers that vote in the metadata quorum; see `AsyncCluster`.
        controllers: number of dedicated controllers; see `AsyncCluster`.
        defaults: "kafka" to use Kafka's default for every config; see `AsyncCluster`.
        version: release of Apache Kafka that the brokers emulate; see `AsyncCluster`.
        races: let clients lose the races that Kafka has without any fault; see `AsyncCluster`.
        replication_factor: applies to `topics`; the default is 3, or all brokers if there are fewer.
        time_limit_s: virtual seconds until the run ends with `TimeLimit`; None for no limit.
        keep_trace: record the events for `Result.timeline`.
        random_faults: if False, `Simulation.chaos` injects no faults, and only repairs yours.
        check_invariants: False skips the broker invariants, which is faster. The report of a
            failure then does not show what happened to records, and `Simulation.acked` and `converged` fail.
    """
    if scenario is not _empty_scenario:
        warm_up_simulator()

    async def main(runs: list[FailedRun]) -> Any:
        simulation = Simulation(
            cast("SimLoop", asyncio.get_running_loop()),
            brokers=brokers,
            config=config,
            racks=racks,
            voters=voters,
            controllers=controllers,
            defaults=defaults,
            version=version,
            races=races,
            check_invariants=check_invariants,
        )
        simulation.random_faults = random_faults
        applications = ApplicationWatch(simulation)
        runs.append(FailedRun(simulation, _create_recorder(simulation) if keep_trace else None, applications))
        await _start_cluster(simulation, topics or {}, replication_factor)
        return await _run_and_shut_down(scenario, runs[0], applications)

    return _simulate_to_result(main, seed=seed, keep_trace=keep_trace, time_limit_s=time_limit_s)


def _simulate_to_result(main: Callable[[list[FailedRun]], Coroutine[Any, Any, Any]], **options: Any) -> Result:
    """Simulate `main`, which adds its run to the list as soon as the cluster exists."""
    made: list[FailedRun] = []
    forget_failed_asserts()
    outcome = simulate(
        partial(main, made),
        forbidden=FORBIDDEN,
        on_error=lambda: made[0].capture_cluster_state() if made else None,
        **options,
    )
    show_assert_values(outcome.error)
    return Result(outcome, made[0].simulation, made[0]) if made else Result(outcome, None)


async def _run_and_shut_down(scenario: Scenario, run: FailedRun, applications: ApplicationWatch) -> Any:
    """Return the value of the scenario, after the simulation has ended."""
    simulation = run.simulation
    value = await _call_scenario(scenario, simulation)
    if not simulation.has_own_verdict:
        applications.raise_for_dead_task()  # before the end of the cluster, which any application may die of
        if simulation.random_faults:  # a shrunk test can end before its faults have a target
            simulation.idle_faults.raise_for_idle_fault()
    run.capture_loss()  # for the picture
    await simulation.end()
    return value


def _call_scenario(scenario: Scenario, simulation: Simulation) -> Awaitable[Any]:
    """Call the scenario.

    Raises:
        TypeError: the scenario is not a coroutine function.
    """
    awaitable = scenario(simulation) if callable(scenario) else scenario
    if not (callable(scenario) and isawaitable(awaitable)):
        raise TypeError(f"the scenario must be an `async def` function, not {scenario!r}")
    return awaitable


def _create_recorder(simulation: Simulation) -> ClusterRecorder:
    return ClusterRecorder(simulation.loop, simulation.invariants, brokers_of(simulation.cluster).events)


async def _start_cluster(simulation: Simulation, topics: Mapping[str, int], replication_factor: int | None) -> None:
    """Start the cluster and create the first topics."""
    await simulation.cluster.start()
    for name, partitions in topics.items():
        await simulation.cluster.create_topic(name, partitions=partitions, replication_factor=replication_factor)
    simulation.topics = dict(topics)


def run_scenario(
    scenario: Scenario, *, seed: int, trace_file: str | None = None, picture_file: str | None = None, **options: Any
) -> Report:
    """Run a scenario and return a report that can be sent to another process.

    Args:
        trace_file: file for the events.
        picture_file: file for the HTML page of the run.
    """
    keep_trace = trace_file is not None or picture_file is not None
    result = run(scenario, seed=seed, keep_trace=keep_trace, **options)
    if picture_file is not None:
        Path(picture_file).write_text(result.picture(), "utf-8")
    if trace_file is not None:
        write_trace(trace_file, result.outcome.events or [])
    simulation = result.simulation
    return Report(
        seed=seed,
        hash=result.hash,
        violations=result.violations,
        virtual_s=result.virtual,
        wall_s=result.outcome.wall_s,
        ops=0 if simulation is None else simulation.operations,
        faults=0 if simulation is None else simulation.faults,
        text=result.text(),
        sentence=result.sentence,
        details=result.details if trace_file is not None else "",
        versions=_library_versions(),
        situations=result.outcome.situations,
    )


_version = lru_cache(installed_version)
"""Cached, because it reads a file of the package, which takes milliseconds."""


def _library_versions() -> dict[str, str]:
    """Return the versions that a replay needs: of Python and of the loaded libraries."""
    # The metadata of an editable installation keeps the version that it was installed with.
    versions = {"python": platform.python_version(), "minikafka": __version__}
    for name in ("aiokafka", "aiohttp"):
        if name in sys.modules:
            try:
                versions[name] = _version(name)
            except PackageNotFoundError:
                continue
    return versions
