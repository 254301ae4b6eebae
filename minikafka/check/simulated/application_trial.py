"""Runs an application with one seed: writes its input, causes faults, checks its results."""

from __future__ import annotations

import asyncio
import json
import logging
from collections import defaultdict
from collections.abc import Callable, Coroutine, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from importlib import import_module
from inspect import iscoroutinefunction
from itertools import pairwise
from random import Random
from typing import Any

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.application_anomalies import application_anomalies
from minikafka.check.application_run import ApplicationRun, Position
from minikafka.check.input_records import record_names, record_prefix
from minikafka.check.record_story import record_story
from minikafka.check.simulated.application_faults import ApplicationFaults
from minikafka.check.simulated.application_feed import ApplicationFeed
from minikafka.check.simulated.application_process import ApplicationProcess
from minikafka.check.simulated.client_calls import ClientCalls
from minikafka.check.simulated.fresh_modules import fresh_module
from minikafka.check.simulated.result_topics import (
    CONTROLLED_CLUSTER,
    create_topics,
    durability_settings,
)
from minikafka.check.simulated.step_recorder import StepRecorder
from minikafka.check.simulated.vanished_results import why_vanished, with_broker_steps
from minikafka.sim.runner.job import Report
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation
from minikafka.sim.stories.cluster_recorder import ClusterRecorder

__all__ = ["check_importable", "input_topics", "run_application"]

_INTERRUPTIONS = ("signalled", "killed", "stopped", "started", "rebalanced")

Application = Callable[[str], Coroutine[Any, Any, Any]]

PARTITIONS = 3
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
PATIENCE = 3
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
TIME_LIMIT_S = 36_000.0


def check_importable(application: str) -> None:
    """Raise ValueError if `application` is not `module:function` of an async function."""
    try:
        _load(application)
    except ValueError:
        raise
    except Exception as error:
        why = f"{type(error).__name__}: {error}"
        raise ValueError(f"cannot import {application.partition(':')[0]}: {why}") from error


def _load(application: str) -> Application:
    module, colon, name = application.partition(":")
    if not (module and colon and name):
        shape = "module:function, for example shop:main"
        raise ValueError(f"APP must look like {shape}, not {application!r}")
    try:
        function = getattr(import_module(module), name, None)
    except ModuleNotFoundError as error:
        raise ValueError(f"cannot import {module}: {error}") from error
    if not iscoroutinefunction(function):
        missing = f"{module} has no function {name!r}"
        raise ValueError(
            missing if function is None else f"{application} is not an async function"
        )
    return function


def input_topics(seed: int, trace_file: str | None = None, *, application: str) -> Report:
    """Report the topics whose offsets the application's group asks for, as a JSON list."""
    _silence()
    found: list[str] = []

    async def scenario(simulation: Simulation) -> None:
        recorder = StepRecorder(lambda: simulation.now, record_names(()))
        simulation.invariants.on_answer.append(recorder.answered)
        host = simulation.host(_short_name(application))
        function = _load(application)
        working = host.start(lambda: function(simulation.bootstrap))
        await _wait(simulation, lambda: bool(recorder.steps), READY_S)
        working.cancel()
        host.program = None
        host.crash()
        found.extend({step.position.topic: None for step in recorder.steps if step.position})

    result = run(scenario, seed=seed, brokers=1, config=CONFIG, keep_trace=False)
    text = result.text() if result.error is not None else json.dumps(found)
    return Report(seed, result.hash, result.violations, text=text)


def run_application(
    seed: int,
    trace_file: str | None = None,
    *,
    application: str,
    topics: Mapping[str, int],
    records: int,
    outputs: Sequence[str],
    normal: Mapping[str, Any] | None = None,
    settings: Mapping[str, Any] | None = None,
    config: Mapping[str, str] | None = None,
) -> Report:
    """Run an application with one seed and report its anomalies.

    Args:
        application: `module:function`.
        topics: the input topics, as {name: number of partitions}.
        records: number of input records.
        outputs: topics with the application's results; empty for all that it writes to.
        normal: the report of the run without faults; None to make that run.
        settings: replacements for the settings of the application's clients. Names with dots
            are settings of the topics with its results.
        config: configs of the brokers. Those that decide whether acknowledged records are lost
            hold for the topics with results only.
    """
    _silence()
    known = None if normal is None else _NormalRun(**normal)
    settings, config = settings or {}, config or {}
    of_topics = {name: value for name, value in settings.items() if "." in name}
    of_clients = {name: settings[name] for name in settings if name not in of_topics}
    tested = _tested_topics(seed, known, outputs, durability_settings(config))
    results = {name: each | of_topics for name, each in tested.items()}
    trial = _Trial(application, topics, records, outputs, known, of_clients, results)
    result = run(
        trial.run,
        seed=seed,
        topics={} if results else {**topics, **dict.fromkeys(outputs, 1)},
        keep_trace=False,
        time_limit_s=TIME_LIMIT_S,
        **_cluster(seed, known, config, tests_topics=bool(results)),
    )
    if result.error is not None:
        return Report(seed, result.hash, result.violations, text=result.text())
    found = asdict(trial.normal()) if known is None else {"findings": trial.findings()}
    return Report(
        seed,
        result.hash,
        virtual_s=result.virtual,
        wall_s=result.outcome.wall_s,
        ops=records,
        faults=0 if result.simulation is None else result.simulation.faults,
        text=json.dumps(found),
    )


def _brokers_fail(seed: int) -> bool:
    draws = Random(f"{seed}:brokers")  # noqa: S311 - reproducible
    return draws.random() < FAILING_BROKERS


def _tested_topics(
    seed: int, normal: _NormalRun | None, outputs: Sequence[str], config: Mapping[str, str]
) -> dict[str, dict[str, str]]:
    """Return the topics with results and their known settings, if this run lets brokers fail.

    The result is empty if no setting is known. The check then assumes three replicas and
    `min.insync.replicas=2`, which lose nothing with acks=all.
    """
    if normal is None or not _brokers_fail(seed):
        return {}
    found = {name: {**config, **normal.created.get(name, {})} for name in outputs}
    return found if any(found.values()) else {}


def _cluster(
    seed: int, normal: _NormalRun | None, config: Mapping[str, str], *, tests_topics: bool
) -> dict[str, Any]:
    """Return the arguments of `run` for the cluster.

    The cluster has one broker if possible, because replication takes most of a run's time.
    """
    own = {
        name: value for name, value in config.items() if not durability_settings({name: value})
    }
    if tests_topics:
        configs = {**CONFIG, **CONTROLLED_CLUSTER["config"], **own}
        return {**CONTROLLED_CLUSTER, "config": configs}
    fail = normal is not None and not normal.waits_for_replicas and _brokers_fail(seed)
    return {"brokers": BROKERS if fail else 1, "config": {**CONFIG, **own}}


@dataclass(frozen=True)
class _NormalRun:
    """The behaviour of an application in a run without faults.

    Args:
        expected: the number of results of each record, if it is not 1.
        outputs: the topics that it writes to.
        step_s: the longest time between two steps.
        transactions: True if it uses transactions.
        ignores_copies: True if it writes no result for a record that it receives again.
        waits_for_replicas: True if all of its producers have acks=all.
        stopped: how its first process ended; None if it did not end.
        created: the topics that it creates, with the settings that decide whether acknowledged
            records are lost.
    """

    expected: Mapping[str, int] = field(default_factory=dict)
    outputs: Sequence[str] = ()
    step_s: float = QUIET_S
    transactions: bool = False
    ignores_copies: bool = False
    waits_for_replicas: bool = True
    stopped: str | None = None
    created: Mapping[str, Mapping[str, str]] = field(default_factory=dict)


class _Trial:
    """One run of an application; without faults if `normal` is None."""

    def __init__(
        self,
        application: str,
        topics: Mapping[str, int],
        records: int,
        outputs: Sequence[str],
        normal: _NormalRun | None,
        settings: Mapping[str, Any],
        topic_settings: Mapping[str, Mapping[str, str]],
    ) -> None:
        self._application = application
        self._name = _short_name(application)
        self._topics = topics
        self._records = records
        self._outputs = outputs
        self._normal = normal
        self._settings = settings
        self._topic_settings = topic_settings
        step_s = QUIET_S if normal is None else normal.step_s
        self._quiet_s = min(PATIENCE * max(step_s, SETTLE_S), QUIET_S)
        self._results: dict[str, list[Position]] = {}
        self._ignores_copies = False
        self._normal_steps = 0
        self._recorder: StepRecorder
        self._brokers: ClusterRecorder | None = None
        self._calls: ClientCalls
        self._feed: ApplicationFeed
        self._faults: ApplicationFaults | None = None

    async def run(self, simulation: Simulation) -> None:
        """Run the application until it has processed everything, or does nothing more."""
        recorder = self._recorder = StepRecorder(
            lambda: simulation.now,
            record_names(map(record_prefix, self._topics)),
            list(self._topics),
        )
        for checks in simulation.invariants.hooks.values():
            checks.clear()  # the invariants check the brokers, not the application
        simulation.invariants.on_answer.append(recorder.answered)
        if len(simulation.brokers) > 1:
            self._brokers = ClusterRecorder(simulation.loop, simulation.invariants)
            self._quiet_s = QUIET_S
        if self._topic_settings:
            await create_topics(simulation, self._topics, self._topic_settings)
        transactions = (
            self._normal is not None
            and self._normal.transactions
            and simulation.rng.random() < TRANSACTIONS
        )
        self._feed = ApplicationFeed(
            simulation, recorder, list(self._topics), transactions=transactions
        )
        host = simulation.host(self._name)
        calls = self._calls = ClientCalls(
            recorder, host.name, self._settings, len(simulation.brokers)
        )
        with calls.watched():
            process = ApplicationProcess(host, recorder, self._program(simulation.bootstrap))
            await _wait(simulation, lambda: bool(recorder.steps), READY_S)
            causing = None
            if self._normal is not None:
                self._faults = ApplicationFaults(
                    simulation,
                    recorder,
                    process,
                    calls,
                    self._outputs,
                    self._records,
                    last_replica=bool(self._topic_settings),
                )
                causing = simulation.loop.create_task(self._faults.cause())
            await self._feed.write(range(1, self._records + 1))
            await self._finished(simulation)
            self._normal_steps = len(recorder.steps)
            if self._is_waiting():
                extra = min(self._records, EXTRA_RECORDS_MAX)
                await self._feed.write(
                    range(self._records + 1, self._records + extra + 1), judged=False
                )
                await self._finished(simulation)
            if self._normal is None:
                await self._feed_copies(simulation)
            if causing is not None:
                causing.cancel()
            process.close()
        await _wait(simulation, lambda: self._is_readable(simulation), TRANSACTION_S)
        if self._normal is not None:
            self._results = self._read(simulation)

    def _program(self, bootstrap: str) -> Callable[[], Coroutine[Any, Any, Any]]:
        """Return a function that calls the application, each time with an empty memory."""
        module, _, name = self._application.partition(":")
        function = _load(self._application)
        processes = 0

        def start() -> Coroutine[Any, Any, Any]:
            nonlocal processes
            processes += 1
            again = getattr(fresh_module(module), name) if processes > 1 else function
            return again(bootstrap)

        return start

    async def _feed_copies(self, simulation: Simulation) -> None:
        """Write some records again, to see whether the application ignores copies.

        New records follow, because an application may collect records for a batch.
        """
        self._results = self._read(simulation)
        copies = range(max(1, self._records - COPIES + 1), self._records + 1)
        new = range(2 * self._records + 1, 2 * self._records + NEW_RECORDS + 1)
        await self._feed.write([*copies, *new], judged=False)
        await self._finished(simulation)
        found = self._read(simulation)
        self._ignores_copies = found.keys() > self._results.keys() and all(
            found[name] == results for name, results in self._results.items()
        )

    async def _finished(self, simulation: Simulation) -> None:
        """Wait until the application does nothing more."""
        while True:
            last = self._recorder.steps[-1].at_s
            quiet_s = max(QUIET_S, PATIENCE * self._calls.session_s)
            if not self._unfinished():
                quiet_s = SETTLE_S
            elif self._has_partitions():
                quiet_s = self._quiet_s
            left_s = last + quiet_s - simulation.now
            if left_s <= 0 and not (self._faults is not None and self._faults.lasting):
                return
            wait_s = min(left_s, SETTLE_S) if left_s > 0 else LASTING_S
            await asyncio.sleep(wait_s + 0.001)

    def _unfinished(self) -> list[str]:
        """Return the records without a result or without a committed offset."""
        expected = {} if self._normal is None else self._normal.expected
        processed = {
            name
            for step in self._recorder.steps
            if step.kind in ("acknowledged", "unconfirmed")
            for name in step.records
        }
        return [
            name
            for name, position in self._feed.inputs.items()
            if expected.get(name, 1) > 0
            and name not in self._feed.aborted
            and (name not in processed or not self._is_committed(position))
        ]

    def _is_committed(self, position: Position) -> bool:
        return self._recorder.committed.get(position[:2], -1) > position.offset

    def _is_waiting(self) -> bool:
        """Return True if the application may be waiting for more records to process some.

        An application may collect records until it has enough for a batch.
        """
        return any(
            not self._is_committed(self._feed.inputs[name]) for name in self._unfinished()
        )

    def _has_partitions(self) -> bool:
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
        """Return the topics with results; by default all that the application wrote to."""
        return [
            name for name in self._outputs or self._recorder.written if name not in self._topics
        ]

    def _is_readable(self, simulation: Simulation) -> bool:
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

    def _read(self, simulation: Simulation) -> dict[str, list[Position]]:
        """Return the results of each record that the log holds."""
        found: dict[str, list[Position]] = defaultdict(list)
        for topic in self._output_topics():
            for record in simulation.records(topic):
                position = Position(topic, record.partition, record.offset)
                parts = [record.key, record.value, *(value for _, value in record.headers)]
                for name in dict.fromkeys(
                    name for part in parts for name in self._recorder.names(part)
                ):
                    found[name].append(position)
        return found

    def normal(self) -> _NormalRun:
        """Return the application's behaviour in the run without faults."""
        steps = self._recorder.steps[: self._normal_steps]
        counts = {name: len(self._results.get(name, ())) for name in self._feed.inputs}
        return _NormalRun(
            expected={name: count for name, count in counts.items() if count != 1},
            outputs=self._output_topics(),
            step_s=max(b.at_s - a.at_s for a, b in pairwise(steps)),
            transactions=self._recorder.transactional,
            ignores_copies=self._ignores_copies,
            waits_for_replicas=self._calls.waits_for_replicas,
            created=self._calls.created,
            stopped=next((step.text for step in steps if step.kind == "stopped"), None),
        )

    def findings(self) -> list[dict[str, Any]]:
        """Return the anomalies, each cause once, with the story of its first record."""
        assert self._normal is not None, "a run without faults has no anomalies"
        steps = self._recorder.finished(self._feed.inputs)
        why: dict[str, AnomalyCause] = {}
        if self._brokers is not None:
            in_sync_min = {
                name: int(settings.get("min.insync.replicas", 2))
                for name, settings in self._topic_settings.items()
            }
            why = why_vanished(steps, self._results, self._brokers.steps, in_sync_min)
            steps = with_broker_steps(steps, self._results, self._brokers.steps)
        run = ApplicationRun(
            steps,
            self._feed.inputs,
            self._results,
            self._normal.expected,
            self._recorder.unseen(),
            self._feed.aborted.keys(),
            ignores_copies=self._normal.ignores_copies,
            vanished=why,
        )
        found: dict[tuple[str, str], dict[str, Any]] = {}
        for each in application_anomalies(run):
            known = found.get((each.name, each.cause.name))
            if known is not None:
                known["records"] += 1
                continue
            found[each.name, each.cause.name] = {
                "anomaly": each.name,
                "record": each.record,
                "story": record_story(run, each, self._name),
                "cause": each.cause.sentence,
                "cures": list(each.cause.cures),
                "records": 1,
            }
        return list(found.values())


def _silence() -> None:
    """Suppress the log messages of clients and brokers about the faults."""
    for name in ("aiokafka", "minikafka"):
        logging.getLogger(name).setLevel(logging.CRITICAL)


async def _wait(simulation: Simulation, condition: Callable[[], bool], seconds: float) -> None:
    """Wait until the condition is true, at most for the given virtual seconds."""
    with suppress(TimeoutError):
        await simulation.until(condition, seconds)


def _short_name(application: str) -> str:
    """Return the function's name; for `main` that of its module."""
    module, _, function = application.partition(":")
    return module.rpartition(".")[2] if function == "main" else function
