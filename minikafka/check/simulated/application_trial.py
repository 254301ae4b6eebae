"""Runs an application with one seed: writes its input, causes faults, checks its results."""

from __future__ import annotations

import asyncio
import io
import logging
import os
import platform
from collections import deque
from collections.abc import Callable, Coroutine, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, redirect_stderr, redirect_stdout, suppress
from dataclasses import replace
from itertools import pairwise
from random import Random
from threading import get_ident
from typing import Any

import msgspec
from msgspec import Struct

from minikafka.broker.apis.dispatch import to_response_object
from minikafka.check.baselines.baseline import Baseline
from minikafka.check.check_options import FAULTS, CheckOptions
from minikafka.check.input.input_records import CheckInput, find_record_ids
from minikafka.check.input.input_schemas import register_schemas, remap_schema_ids
from minikafka.check.judging.findings import RunOutcome
from minikafka.check.judging.run_findings import assign_results_to_records, compare_run_with_baseline
from minikafka.check.observation.application_run import KafkaUsage
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.observation.results import LOGS, AppResult, LogResults, ResultDecoder, ResultSource, TopicResults
from minikafka.check.observation.step_recorder import OFFSET_APIS, StepRecorder
from minikafka.check.simulated.application_faults import ApplicationFaults
from minikafka.check.simulated.application_feed import ApplicationFeed
from minikafka.check.simulated.application_loading import (
    application_display_name,
    load_application,
    run_until_application_exits,
)
from minikafka.check.simulated.application_process import ApplicationProcess
from minikafka.check.simulated.client_calls import ClientCallInterceptor
from minikafka.check.simulated.fresh_modules import reimport_module
from minikafka.check.simulated.import_effects import allow_threads_and_listeners
from minikafka.check.simulated.obstacles import UNTESTED_THREADS, describe_obstacles
from minikafka.check.simulated.result_topics import CONTROLLED_CLUSTER, create_topics, durability_settings
from minikafka.check.simulated.vanished_results import find_loss_causes, merge_broker_steps
from minikafka.cluster.internals import brokers_of
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.events import RecordsLost
from minikafka.core.base.placeholders import address_placeholder_values, expand_placeholders
from minikafka.core.wire.versions import ApiKey
from minikafka.harness.registry_client import RegistryClient
from minikafka.sim.applications.dead_tasks import DeadTaskFinder, distinct_tasks
from minikafka.sim.engine.hosts import Host
from minikafka.sim.engine.sim_errors import RUN_AS_PROGRAM, SimError
from minikafka.sim.rules.invariants import ResponseEvent
from minikafka.sim.runner.job import Report
from minikafka.sim.scenario import Result, run
from minikafka.sim.simulation import Simulation
from minikafka.sim.stories.cluster_recorder import ClusterRecorder

_INTERRUPTIONS = ("signalled", "killed", "stopped", "started", "rebalanced")
_LOCAL = ("localhost", 9092)
_REGISTRY = "http://localhost:8081"
_OUTPUT_LINES = 15

READY_S = 30.0
"""Virtual seconds for which the input records wait for the application's consumer."""
QUIET_S = 90.0
"""Virtual seconds without a step after which the application counts as finished. A killed
member keeps its partitions until its session ends, 45 s by default in Kafka.
"""
SETTLE_S = 2.0
"""Virtual seconds without a step that are enough if all records are processed and committed."""
LASTING_S = 0.1
"""Virtual seconds between two checks whether a lasting fault has ended."""
TIMEOUT_FACTOR = 3
"""The factor by which a step may take longer than without faults, if the consumer has its
partitions.
"""
CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
"""Fewer partitions make a run twice as fast."""
BROKERS = 3
FAILING_BROKERS = 0.3
"""The fraction of the runs with several brokers, one of which fails."""
EXTRA_RECORDS_MAX = 50
"""The most extra records that are written if the application has not finished its input."""
COPIES = 3
"""Records that the run without faults writes twice."""
NEW_RECORDS = 10
"""Records that follow the copies."""
TRANSACTIONS = 0.5
"""The fraction of the runs with transactional input, if the application uses transactions."""
TRANSACTION_S = 1_000.0
"""The longest time for which the killed application's open transaction can hide later results."""
ENDS_MAX = 5
"""An application that ends this often without faults is in a crash loop."""
FAILED_STARTS_MAX = 60
"""After a fault, a run ends if the application exits this often in a row without doing anything."""
TIME_LIMIT_S = 36_000.0


class TrialSetup(Struct, frozen=True):
    """The arguments of the runs of an application.

    Args:
        baseline: None for a run without faults. Its seed 0 writes the input in order, and
            another seed begins with the last partition.
        settings: replacements for the settings of the application's clients. Names with dots
            are settings of the topics with its results.
        keeps_partitions: see `ApplicationFeed`.
    """

    options: CheckOptions
    input: CheckInput = CheckInput()
    baseline: Baseline | None = None
    settings: dict[str, Any] = {}
    keeps_partitions: bool = False


def check_importable(setup: Mapping[str, Any]) -> None:
    """Import the application with its variables; raise ValueError if it cannot be simulated."""
    options = msgspec.convert(setup["options"], CheckOptions)
    host, port = options.fixed_address or _LOCAL
    values = address_placeholder_values(f"{host}:{port}")
    values |= {"registry": _REGISTRY, "run": "1", "free_port": "8000"}
    os.environ["KAFKA_BOOTSTRAP_SERVERS"] = values["address"]
    os.environ.update((name, expand_placeholders(value, values)) for name, value in options.name_value_pairs("env"))
    os.chdir(options.folder)
    platform.platform()  # its first call starts a process, which a run refuses
    with redirect_stdout(_OUTPUT[1]), redirect_stderr(_OUTPUT[2]):
        load_application(options.application or "")


class _LineStream(io.TextIOBase):
    """A stream that passes each line on. Log handlers that an import creates keep it."""

    def __init__(self) -> None:
        self._rest = ""
        self.thread = get_ident()
        self.on_line: Callable[[str], None] = lambda _: None

    def write(self, text: str) -> int:
        """Pass the whole lines on, except those of other threads, which ignore the seed and survive a kill."""
        if get_ident() != self.thread:
            return len(text)
        *lines, self._rest = (self._rest + text).split("\n")
        for line in lines:
            self.on_line(line)
        return len(text)


_OUTPUT: dict[int, Any] = {1: _LineStream(), 2: _LineStream()}


def report_input_topics(seed: int, trace_file: str | None = None, *, setup: Mapping[str, Any]) -> Report:
    """Report the topics that the application's consumers subscribe to, and the `ObservedRun`, as JSON."""
    _silence_loggers()
    trial = _SimulatedApplicationRun(msgspec.convert(setup, TrialSetup), seed, (), {})
    topics = list[str]()

    async def collect_topics(simulation: Simulation) -> None:
        topics.extend(await trial.discover_input_topics(simulation))

    with trial.capture_output():
        result = run(collect_topics, seed=seed, brokers=1, config=CONFIG, keep_trace=False)
    return _failure_report(seed, result) or Report(
        seed, result.hash, text=msgspec.json.encode([topics, trial.observed]).decode()
    )


def _failure_report(seed: int, result: Result) -> Report | None:
    """Return the report of a run that has not reached its end."""
    if result.error is None:
        return None
    return Report(seed, result.hash, result.violations, text=result.text(), sentence=result.sentence)


def _create_application_host(simulation: Simulation, options: CheckOptions) -> Host:
    """Return the application's host, on which the address in its code leads to broker 1."""
    host = simulation.host(application_display_name(options.application or ""))
    network = simulation.network
    name, port = options.fixed_address or _LOCAL
    broker, _, own_port = simulation.bootstrap_servers.partition(",")[0].rpartition(":")
    target = host if name in ("localhost", "127.0.0.1") else simulation.host(name)
    network.forwarded[target.ip, port] = network.getaddrinfo(broker, own_port)[0][4]
    return host


def run_application(seed: int, trace_file: str | None = None, *, setup: Mapping[str, Any]) -> Report:
    """Run an application with one seed.

    The text of the report is a `RunOutcome` as JSON, or without faults an `ObservedRun`.

    Args:
        setup: a `TrialSetup` as plain values.
    """
    _silence_loggers()
    given = msgspec.convert(setup, TrialSetup)
    options = given.options
    baseline = given.baseline
    config = given.options.configs
    outputs = list(options.output) if baseline is None else baseline.output_topics
    may_fail = outputs and "power" in options.faults
    brokers_fail = Random(f"{seed}:brokers").random() < FAILING_BROKERS  # noqa: S311 - reproducible
    # Only a run in which brokers fail has a usage.
    usage = baseline.usage if baseline is not None and may_fail and brokers_fail else None
    of_topics = {name: value for name, value in given.settings.items() if "." in name}
    # Configs that decide whether acknowledged records are lost hold for results only.
    tested = _result_topic_settings(usage, outputs, durability_settings(config))
    results = {name: settings | of_topics for name, settings in tested.items()}
    trial = _SimulatedApplicationRun(given, seed, outputs, results)
    with trial.capture_output():
        result = run(
            trial.run,
            seed=seed,
            topics={} if results else {**given.input.topics, **dict.fromkeys(outputs, 1)},
            keep_trace=False,
            time_limit_s=TIME_LIMIT_S,
            **_cluster_arguments(usage, config, tests_topics=bool(results)),
        )
    if failure := _failure_report(seed, result):
        return failure
    outcome = trial.observed if baseline is None else trial.build_outcome(baseline)
    return Report(
        seed,
        result.hash,
        virtual_s=result.virtual,
        wall_s=result.outcome.wall_s,
        ops=len(given.input.records),
        faults=0 if result.simulation is None else result.simulation.faults,
        text=msgspec.json.encode(outcome).decode(),
    )


def _result_topic_settings(
    usage: KafkaUsage | None, outputs: Sequence[str], config: Mapping[str, str]
) -> dict[str, dict[str, str]]:
    """Return the topics with results and their known settings, if this run lets brokers fail.

    The result is empty if no setting is known. The check then assumes three replicas and
    `min.insync.replicas=2`, which lose nothing with acks=all.
    """
    if usage is None:
        return {}
    settings = {name: {**config, **usage.created.get(name, {})} for name in outputs}
    return settings if any(settings.values()) else {}


def _cluster_arguments(usage: KafkaUsage | None, config: Mapping[str, str], *, tests_topics: bool) -> dict[str, Any]:
    """Return the arguments of `run` for the cluster.

    The cluster has one broker if possible, because replication takes most of a run's time.
    """
    own = {name: value for name, value in config.items() if not durability_settings({name: value})}
    if tests_topics:
        configs = {**CONFIG, **CONTROLLED_CLUSTER["config"], **own}
        return {**CONTROLLED_CLUSTER, "config": configs}
    fail = usage is not None and not usage.waits_for_replicas
    return {"brokers": BROKERS if fail else 1, "config": {**CONFIG, **own}}


class _SimulatedApplicationRun:
    """One run of an application; without faults if the setup has no baseline."""

    def __init__(
        self, setup: TrialSetup, seed: int, outputs: Sequence[str], topic_settings: Mapping[str, Mapping[str, str]]
    ) -> None:
        self._setup = setup
        self._seed = seed
        self._input = setup.input
        self._baseline = setup.baseline
        self._application = setup.options.application or ""
        self._outputs = outputs
        self._topic_settings = topic_settings
        step_s = QUIET_S if setup.baseline is None else setup.baseline.usage.step_s
        self._quiet_s = min(TIMEOUT_FACTOR * max(step_s, SETTLE_S), QUIET_S)
        values = [record.value or b"" for record in setup.input.records]
        self._logs = {fd: LogResults(LOGS[name], values) for fd, name in enumerate(LOGS, 1)}
        self._lines: deque[str] = deque(maxlen=_OUTPUT_LINES)
        self._remarks: set[str] = set()
        self._decoder = ResultDecoder()
        self._recorder = StepRecorder(lambda: 0.0, setup.input.topics, usage=KafkaUsage(client="aiokafka"))
        self._brokers: ClusterRecorder | None = None
        self._losses: list[RecordsLost] = []
        self._faults: ApplicationFaults | None = None
        self._calls: ClientCallInterceptor
        self._feed: ApplicationFeed
        self._topics: TopicResults
        self.observed: ObservedRun

    @contextmanager
    def capture_output(self) -> Iterator[None]:
        """Keep the lines that the application prints during the block."""
        _OUTPUT[1].thread = _OUTPUT[2].thread = get_ident()
        _OUTPUT[1].on_line = lambda line: self._add_output_line(1, line)
        _OUTPUT[2].on_line = lambda line: self._add_output_line(2, line)
        with redirect_stdout(_OUTPUT[1]), redirect_stderr(_OUTPUT[2]):
            yield

    def _add_output_line(self, fd: int, line: str) -> None:
        self._lines.append(line)
        result = self._logs[fd].add_line(line)
        baseline = self._baseline
        if result is not None and baseline is not None and result.sink in baseline.sinks:
            self._recorder.add_sent_result(result.sink, result)

    async def run(self, simulation: Simulation) -> None:
        """Run the application until it has processed everything, or does nothing more."""
        recorder = self._recorder
        baseline = self._baseline
        host = await self._set_up_cluster_and_application_host(simulation)
        with self._calls.patch_clients():
            program = self._application_factory(simulation.bootstrap_servers)
            process = ApplicationProcess(host, recorder, program)
            await _wait_for_condition_or_timeout(simulation, self._is_ready_for_input, READY_S)
            before = list(await self._read_results())
            causing = None
            if baseline is not None:
                self._faults = ApplicationFaults(
                    simulation,
                    recorder,
                    process,
                    self._calls,
                    baseline,
                    len(self._input.records),
                    allowed_faults=self._setup.options.faults,
                    last_replica=bool(self._topic_settings),
                )
                causing = simulation.loop.create_task(self._faults.inject_random_faults())
            owners = await self._write_input_and_attribute_results(simulation)
            times = [step.at_s for step in recorder.steps]
            recorder.usage.step_s = max((b - a for a, b in pairwise(times)), default=0.0)
            calm = await self._write_filler_and_duplicate_records(simulation)
            if causing is not None and not causing.cancel():
                causing.result()  # a fault that has failed must not count as covered
            process.close()
        await _wait_for_condition_or_timeout(
            simulation, lambda: self._has_no_open_transactions(simulation), TRANSACTION_S
        )
        # Without a leader, the results would be those from before the fault.
        await simulation.wait_until(lambda: self._are_results_readable(simulation), QUIET_S)
        results = await self._read_results() if calm is None else calm
        run = await self._observe(simulation, host, results)
        self._losses = [loss.event for loss in brokers_of(simulation.cluster).losses.report().losses]
        run.before = before
        run.owners = owners
        run.unseen = self._calls.sends_with_unchecked_errors()
        run.errors = sum(log.errors for log in self._logs.values())

    async def _observe(self, simulation: Simulation, host: Host, results: list[AppResult]) -> ObservedRun:
        """Store and return what the application has done so far."""
        run = self.observed = await self._recorder.build_observed_run(results, self._decoder)
        run.output = list(self._lines)
        dead = [task for task in DeadTaskFinder(simulation.loop).find() if task.host == host.name]
        run.dead_tasks = [task.describe() for task in distinct_tasks(dead)]
        run.outside_servers = list(simulation.network.unreached)
        return run

    async def discover_input_topics(self, simulation: Simulation) -> list[str]:
        """Start the application without input; return the topics of its consumers."""
        host = await self._set_up_cluster_and_application_host(simulation)
        program = self._application_factory(simulation.bootstrap_servers)
        consumers = self._calls.consumers
        with self._calls.patch_clients(), closing(ApplicationProcess(host, self._recorder, program)):
            await _wait_for_condition_or_timeout(
                simulation, lambda: any(consumer.assignment() for consumer in consumers), READY_S
            )
            await asyncio.sleep(SETTLE_S)
            await self._observe(simulation, host, [])
            topics = ({*consumer.subscription(), *(p.topic for p in consumer.assignment())} for consumer in consumers)
            return [name for names in topics for name in sorted(names)]

    async def _set_up_cluster_and_application_host(self, simulation: Simulation) -> Host:
        """Create the topics, the registry and the observers; return the application's host."""
        recorder = self._recorder
        options = self._setup.options
        baseline = self._baseline
        recorder.now = lambda: simulation.now
        simulation.has_own_verdict = True
        for checks in simulation.invariants.hooks.values():
            checks.clear()  # the invariants check the brokers, not the application
        simulation.invariants.on_answer.append(self._on_broker_response)
        if len(simulation.brokers) > 1:
            self._brokers = ClusterRecorder(
                simulation.loop, simulation.invariants, brokers_of(simulation.cluster).events
            )
            self._quiet_s = QUIET_S
        if self._topic_settings:
            await create_topics(simulation, self._input.topics, self._topic_settings)
        transactions = (
            baseline is not None
            and baseline.compare == "ids"
            and "abort-input" in options.faults
            and (baseline.usage.transactional or options.is_fault_requested("abort-input"))
            and simulation.rng.random() < TRANSACTIONS
        )
        host = _create_application_host(simulation, options)
        settings = self._setup.settings
        self._calls = ClientCallInterceptor(recorder, host.name, settings, len(simulation.brokers))
        self._feed = ApplicationFeed(
            simulation,
            recorder,
            self._calls.leader_name,
            transactions=transactions,
            keeps_partitions=self._setup.keeps_partitions,
        )
        if self._input.schemas or options.uses_placeholder("registry"):
            await self._start_schema_registry(simulation, host)
        self._topics = TopicResults(simulation.cluster, self._output_topics, self._decoder)
        return host

    async def _start_schema_registry(self, simulation: Simulation, host: Host) -> None:
        from minikafka.schema_registry.registry_server import SchemaRegistryServer

        server = SchemaRegistryServer(simulation.cluster, host="registry", port=8081)
        await simulation.host("registry").spawn(server.start())
        simulation.network.forwarded[host.ip, 8081] = (simulation.host("registry").ip, 8081)
        registry = RegistryClient(server.url)
        given = self._input
        ids = await register_schemas(registry, given.schemas)
        self._decoder = ResultDecoder(registry)
        records, spare = (
            [remap_schema_ids(record, ids) for record in source] for source in (given.records, given.spare)
        )
        self._input = CheckInput(given.topics, records, spare)

    def _on_broker_response(self, answer: ResponseEvent) -> None:
        """Pass on the offsets that a broker commits or returns, and note the leaders."""
        if answer.from_broker or answer.response is None:
            return
        if answer.api_key == ApiKey.PRODUCE:
            for topic in answer.response.topics:
                name = topic.name or answer.broker.image.topic_names.get(topic.topic_id)
                for partition in topic.partitions:
                    if name is not None and partition.error_code == ErrorCode.NONE:
                        self._calls.leaders[name, partition.index] = answer.broker.node_id
        elif answer.api_key == ApiKey.FETCH:
            for topic in answer.request.topics:
                self._recorder.note_fetched_topic(self._recorder.resolve_topic_name(topic))
        elif answer.api_key in OFFSET_APIS:
            response = to_response_object(answer.api_key, answer.version, answer.response)
            self._recorder.add_offsets_response(answer.api_key, answer.request, response)

    def _is_ready_for_input(self) -> bool:
        """Return True if the group has its offsets, or a consumer without one has had time."""
        if any(step.kind != "sent" for step in self._recorder.steps):
            return True
        return self._calls.membership is None and self._recorder.now() > READY_S / 3

    def _application_factory(self, bootstrap: str) -> Callable[[], Coroutine[Any, Any, Any]]:
        """Return a function that calls the application, each time with an empty memory."""
        module, _, name = self._application.partition(":")
        application = load_application(self._application)
        processes = 0

        def start_fresh_application() -> Coroutine[Any, Any, Any]:
            nonlocal application, processes
            processes += 1
            if processes > 1:
                with allow_threads_and_listeners(on_thread=lambda: self._remarks.add(UNTESTED_THREADS)):
                    application = getattr(reimport_module(module), name)
            return run_until_application_exits(application, bootstrap)

        return start_fresh_application

    async def _write_input_and_attribute_results(self, simulation: Simulation) -> list[tuple[str, AppResult]]:
        """Write the records; return the record after which each result appeared, if that is known."""
        records = self._input.records
        owners = list[tuple[str, AppResult]]()
        if self._baseline is not None or not self._seed:
            await self._feed.write_input_records(records)
        else:
            known = set(await self._read_results())
            for record in sorted(records, key=lambda record: (record.topic, record.partition), reverse=True):
                await self._feed.write_input_records([record])
                await asyncio.sleep(LASTING_S)
                new = [result for result in await self._read_results() if result not in known]
                owners += [(record.name, result) for result in new]
                known.update(new)
        await self._wait_until_idle(simulation)
        return owners

    async def _write_filler_and_duplicate_records(self, simulation: Simulation) -> list[AppResult] | None:
        """Write records that are not judged; return the results before the copies, if any follow.

        An application may collect records until it has enough for a batch. Copies show whether it
        ignores a record that it receives again.
        """
        recorder = self._recorder
        given = self._input
        results = await self._read_results()
        named = [find_record_ids(given.topics, result.text) for result in results]
        if not (any(named) if self._baseline is None else self._baseline.compare == "ids"):
            return None
        if any(not recorder.is_committed(recorder.inputs[n]) for n in await self._unfinished_records()):
            await self._feed.write_input_records(
                given.spare[: min(len(given.records), EXTRA_RECORDS_MAX)], check_results=False
            )
            await self._wait_until_idle(simulation)
        if self._baseline is not None or self._seed:
            return None
        results = await self._read_results()
        copies = given.records[-COPIES:]
        await self._feed.write_input_records([*copies, *given.spare[-NEW_RECORDS:]], check_results=False)
        await self._wait_until_idle(simulation)
        later = [
            result for result in await self._read_results() if result not in results and result.position.partition >= 0
        ]
        names = {name for result in later for name in find_record_ids(given.topics, result.text)}
        recorder.usage.ignores_copies = bool(names) and names.isdisjoint(record.name for record in copies)
        return results

    async def _wait_until_idle(self, simulation: Simulation) -> None:
        """Wait until the application does nothing more, or ends at each start."""
        steps = self._recorder.steps
        unfinished = True
        read_at = -1
        while self._baseline is not None or sum(s.kind == "stopped" for s in steps) < ENDS_MAX:
            if read_at != len(steps):
                read_at = len(steps)
                self._raise_if_no_start_succeeds()
                unfinished = bool(await self._unfinished_records())
            quiet_s = max(QUIET_S, TIMEOUT_FACTOR * self._calls.session_s)
            if not unfinished:
                quiet_s = SETTLE_S
            elif self._is_consuming_partitions():
                quiet_s = self._quiet_s
            left_s = steps[-1].at_s + quiet_s - simulation.now
            if left_s <= 0 and not (self._faults is not None and self._faults.lasting):
                return
            wait_s = min(left_s, SETTLE_S) if left_s > 0 else LASTING_S
            await asyncio.sleep(wait_s + 0.001)

    def _raise_if_no_start_succeeds(self) -> None:
        """End a run that would never become idle. The cause may be state that a library has kept."""
        latest = self._recorder.steps[-2 * FAILED_STARTS_MAX :]
        reasons = [step.text for step in latest if step.kind == "stopped"]
        if len(reasons) >= FAILED_STARTS_MAX:
            raise SimError(
                f"after a restart, each start of the application ended: {reasons[-1]}. "
                f"In a simulation, libraries keep their state across restarts, so {RUN_AS_PROGRAM}"
            )

    async def _unfinished_records(self) -> list[str]:
        """Return the records without their results or without a committed offset."""
        recorder = self._recorder
        baseline = self._baseline
        results = await self._read_results()
        judged = [name for name in recorder.inputs if name not in recorder.aborted]
        if baseline is None:
            with_results = {n for result in results for n in find_record_ids(self._input.topics, result.text)}
            lacking = [name for name in judged if name not in with_results]
        else:
            lacking = baseline.records_lacking_results(results, judged)
            if baseline.compare != "ids" and lacking:
                return judged
            judged = [name for name in judged if baseline.sink_lacking_results(name, {}) is not None]
        commits = baseline is None or baseline.usage.commits > 0
        return [
            name for name in judged if name in lacking or (commits and not recorder.is_committed(recorder.inputs[name]))
        ]

    def _is_consuming_partitions(self) -> bool:
        """Return True if the application reads from its partitions since its last start."""
        if self._faults is not None and self._faults.lasting:
            return False
        for step in reversed(self._recorder.steps):
            if step.kind in ("resumed", "received"):
                return True
            if step.kind in _INTERRUPTIONS:
                return False
        return False

    def _output_topics(self) -> list[str]:
        """Return the topics with results, and all others that the application wrote to."""
        names = dict.fromkeys([*self._outputs, *self._recorder.usage.written])
        return [name for name in names if name not in self._input.topics]

    def _are_results_readable(self, simulation: Simulation) -> bool:
        """Return True, or raise a retriable `KafkaError` while a partition with results has no leader."""
        for topic in self._output_topics():
            simulation.records(topic)
        return True

    def _has_no_open_transactions(self, simulation: Simulation) -> bool:
        """Return True if no open transaction hides results."""
        image = simulation.invariants.model.image
        assert image is not None, "the cluster has started"
        states = [
            simulation.cluster.describe(topic, partition)
            for topic in self._output_topics()
            for partition in range(len(image.topics[topic].partitions))
        ]
        return all(
            replica.last_stable_offset == replica.log_end_offset
            for state in states
            for broker, replica in state.replica_states.items()
            if broker == state.leader
        )

    async def _read_results(self) -> list[AppResult]:
        """Return the results of all sources."""
        sources: list[ResultSource] = [self._topics, *self._logs.values()]
        return [result for source in sources for result in await source.read()]

    def build_outcome(self, baseline: Baseline) -> RunOutcome:
        """Return the faults of the run, and its anomalies, each cause once."""
        run = assign_results_to_records(self.observed, baseline)
        if self._brokers is not None:
            in_sync_min = {
                name: int(settings.get("min.insync.replicas", 2)) for name, settings in self._topic_settings.items()
            }
            vanished = find_loss_causes(run, self._brokers.steps, self._losses, in_sync_min)
            steps = merge_broker_steps(run, self._brokers.steps)
            run = replace(run, steps=steps, vanished=vanished)
        faults = [] if self._faults is None else self._faults.caused
        faults += [FAULTS["abort-input"]] if run.aborted else []
        name = application_display_name(self._application)
        findings = compare_run_with_baseline(self.observed, baseline, name, self._seed, run)
        missed = {} if self._faults is None else self._faults.missed
        return RunOutcome(faults, findings, missed, [*self._remarks, *describe_obstacles(self.observed)])


def _silence_loggers() -> None:
    """Suppress the log messages of clients and brokers about the faults."""
    for name in ("aiokafka", "minikafka"):
        logging.getLogger(name).setLevel(logging.CRITICAL)


async def _wait_for_condition_or_timeout(simulation: Simulation, condition: Callable[[], bool], seconds: float) -> None:
    """Wait until the condition is true, at most for the given virtual seconds."""
    with suppress(TimeoutError):
        await simulation.wait_until(condition, seconds)
