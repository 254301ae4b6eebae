"""One run of a program: a cluster, input records, a fault, and what became of the records."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from itertools import pairwise

from minikafka.check.application_run import Habits, Position, RunStep
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.input_records import CheckInput, InputRecord, record_names
from minikafka.check.observed_run import ObservedRun
from minikafka.check.process.broker_view import BrokerView
from minikafka.check.process.program_feed import ProgramFeed
from minikafka.check.process.program_supervisor import ProgramSupervisor
from minikafka.check.process.result_sources import CommandResults, HttpReceiver
from minikafka.check.process.run_plan import RunPlan
from minikafka.check.process.run_progress import RunProgress
from minikafka.check.process.run_results import RunResults
from minikafka.check.process.run_surroundings import Surroundings
from minikafka.check.process.start_failures import crashed, not_started
from minikafka.check.results import (
    LOGS,
    AppResult,
    LogResults,
    ResultDecoder,
    ResultSource,
    TopicResults,
)
from minikafka.check.step_recorder import StepRecorder

__all__ = ["ProgramRun", "TopicsMissing"]

LOOK_S = 0.02
LOCATE_S = 2.0
"""The time in which a program that reads some input partitions must begin to read the others."""
MISSING_S = 1.0
"""The time in which a program must create a topic that it asked for."""
HURRY_S = 0.2
FRUITLESS_EXITS_MAX = 3
"""A program is in a crash loop if it ends this many times without progress."""
SILENCE_S = 0.5
"""A commit that comes this long after the last result is attributed to a timer."""
TOGETHER_S = 0.1
"""Commits within this time count as one, because one request commits several partitions."""
GAPS_MIN = 3
GAP_GROWTH_MAX = 1.3
"""Commits are regular if at least `GAPS_MIN` intervals all differ by less than this ratio."""


class TopicsMissing(Exception):
    """The program needs topics that it does not create. The argument has their names."""


class ProgramRun:
    """One run of a program. A script feeds it and causes its fault, and the run keeps it running.

    Attributes:
        has_given_up: True if the program has ended, and is not started again.
        before: the results that existed before the first input record.
        owners: the record after which each result appeared, if the script knows it.
        faults: the faults that took place.
    """

    def __init__(
        self,
        around: Surroundings,
        given: CheckInput,
        records: Sequence[InputRecord],
        plan: RunPlan,
    ) -> None:
        options, cluster = around.options, around.cluster
        loop = asyncio.get_running_loop()
        began_s = loop.time()
        self.around, self.cluster, self.plan = around, cluster, plan
        self.recorder = recorder = StepRecorder(
            lambda: loop.time() - began_s,
            given.topics,
            lambda topic_id: cluster._view.image().topic_names.get(topic_id),  # noqa: PLW0108 - the image changes
            Habits(sees_calls=False),
        )
        recorder.on_step.append(self._on_step)
        self.view = BrokerView(recorder)
        self._topics = list(given.topics)
        self._places = [(name, n) for name, count in given.topics.items() for n in range(count)]
        self.supervisor = ProgramSupervisor(
            around, recorder, self.view, self._places, self._on_line
        )
        self.feed = ProgramFeed(
            cluster, recorder, records[: len(given.records)], records[len(given.records) :]
        )
        values = [each.value or b"" for each in given.records]
        self._logs = {
            1: LogResults(LOGS["stdout"], values),
            2: LogResults(LOGS["stderr"], values),
        }
        self._decoder = ResultDecoder(around.registry)
        self.receiver = None if options.receiver_port is None else HttpReceiver(recorder)
        command = options.results_command
        self._command = None if command is None else CommandResults(around, command)
        self.results = RunResults(
            self._sources(),
            recorder,
            self.view,
            self._topics,
            plan.baseline,
            LOGS.get(options.stream or ""),
        )
        self.progress = RunProgress(
            recorder, self.view, self.results, plan.baseline, around.timeout_s
        )
        self._deadline_s = around.start_timeout_s + around.timeout_s
        self._exits: list[tuple[int, int, int]] = []
        self._hurried_s = 0.0
        self._ends_when_idle = False
        self._has_committed: set[Position] = set()
        self.has_given_up = False
        self.before: list[AppResult] = []
        self.owners: list[tuple[str, AppResult]] = []
        self.faults: list[str] = []

    def _sources(self) -> list[ResultSource]:
        baseline, outputs = self.plan.baseline, self.around.options.output

        def topics() -> list[str]:
            return list(dict.fromkeys([*outputs, *self.recorder.habits.written]))

        logs = [
            log
            for fd, log in self._logs.items()
            if baseline is None or self._stream(fd) in baseline.places
        ]
        others = [each for each in (self.receiver, self._command) if each is not None]
        return [TopicResults(self.cluster, topics, self._decoder), *logs, *others]

    @staticmethod
    def _stream(fd: int) -> str:
        return LOGS["stdout" if fd == 1 else "stderr"]

    def _on_line(self, fd: int, line: str) -> None:
        result, baseline = self._logs[fd].add(line), self.plan.baseline
        if result is None:
            return
        if baseline is None:
            is_result = bool(record_names(self._topics, line))
        else:
            is_result = result.place in baseline.places and bool(baseline.names(result))
        if is_result:
            self.recorder.send(result.place, result)

    def _on_step(self, step: RunStep) -> None:
        """Note the steps that concern the check's input; a program may also feed itself."""
        if step.position is None or step.kind not in ("stored", "received", "committed"):
            return
        ours = [each for each in self.recorder.inputs.values() if each[:2] == step.position[:2]]
        if step.kind == "committed":
            passed = {each for each in ours if each.offset < step.position.offset}
            if passed <= self._has_committed:
                return
            self._has_committed |= passed
        elif step.position in ours:
            self.results.delivered_s = step.at_s
        else:
            return
        self.view.note_activity()

    # --- for scripts ---------------------------------------------------------------------------

    @property
    def is_idle(self) -> bool:
        """True if a whole start of the program has ended without progress on the input so far."""
        exits = self._exits
        return (
            self._ends_when_idle
            and exits[-2:] == exits[-1:] * 2
            and exits[-1][0] == len(self.recorder.inputs)
        )

    async def start(self) -> None:
        """Start the program, and wait until it fetches its input partitions.

        A consumer with `auto.offset.reset=latest` would miss earlier records.
        """
        self.view.attach(self.cluster)
        if self._places:
            await self.supervisor.start()
            await self.until_located()
        await self.results.read()
        self.before = list(self.results.results)

    async def until(
        self, condition: Callable[[], object], seconds: float = float("inf")
    ) -> bool:
        """Keep the program running until a condition holds; return False if the time is over.

        Raises:
            CheckImpossible: the program fails, or the run has reached its deadline.
        """
        end_s = self.recorder.now() + seconds
        while not condition():
            if self.recorder.now() >= end_s or self.has_given_up:
                return False
            await asyncio.sleep(min(LOOK_S, seconds))
            if not condition():
                await self._look()
        return True

    async def until_located(self) -> None:
        """Wait until the running process fetches the input partitions."""
        baseline, view = self.plan.baseline, self.view
        wanted = set(self._places if baseline is None else baseline.habits.located)
        if wanted:
            await self.until(
                lambda: self._ends_when_idle or (not self.supervisor.is_ending and view.located)
            )
        if wanted and not self._ends_when_idle:
            await self.until(
                lambda: (
                    wanted <= view.located or self.recorder.now() - view.active_s > LOCATE_S
                ),
                self.around.start_timeout_s,
            )

    async def finish(self) -> ObservedRun:
        """Wait until the program does nothing more, end it, and return what was observed."""
        await self.until(self._is_over)
        if self.plan.fault is not None and self.progress.is_unsure and not self.has_given_up:
            # A member that has died may still have partitions, or a batch may be incomplete.
            await self.supervisor.expire()
            if self.plan.baseline is not None and self.plan.baseline.compare == "ids":
                await self.feed.write_spare()
            self.view.note_activity()
            await self.until(self._is_over)
        habits = self.recorder.habits
        sinks = self._measure(habits) if self.plan.baseline is None else []
        await self._last_reading()
        await self.supervisor.end(in_order=not self.progress.is_whole)
        if habits.transactional or self.view.timeout_s > 60:
            await self.supervisor.expire()  # an open transaction hides later results
        await self._reading_after_the_end(habits)
        run = await self.recorder.observed(self.results.results, self._decoder)
        habits.step_s = self.results.step_s
        habits.commit_s = _timed_commit_s(run.steps, self.view.connected_s or 0.0)
        run.before, run.owners, run.faults = self.before, self.owners, self.faults
        run.overwrites, run.sinks, run.output = (
            self.results.overwrites,
            sinks,
            self.supervisor.output(),
        )
        run.unreached, run.is_unsure = self.progress.unreached(), self.progress.is_unsure
        run.errors = sum(log.errors for log in self._logs.values())
        return run

    async def close(self) -> None:
        """End the program, whatever it does."""
        await self.supervisor.end()
        await self.results.close()
        if self.receiver is not None:
            await self.receiver.stop()

    # --- keeping the program running -----------------------------------------------------------

    async def _look(self) -> None:
        supervisor, view, now_s = self.supervisor, self.view, self.recorder.now()
        await supervisor.reap()
        missing = [
            name
            for name, at_s in view.missing.items()
            if now_s - at_s > MISSING_S or supervisor.exits
        ]
        if missing and self.plan.baseline is None and not set(missing) <= set(self.plan.topics):
            raise TopicsMissing(missing)
        if not supervisor.instances and self._may_start():
            self._deadline_s += self.around.start_timeout_s * (not supervisor.exits)
            await supervisor.start()
        if (
            self._places
            and not view.located
            and (failure := not_started(self.around, supervisor, view, now_s))
        ):
            raise failure
        if now_s > self._deadline_s or self._is_late(now_s):
            raise CheckImpossible(
                f"the program is still at work after {self.around.timeout_s:g} s: "
                "raise --timeout, or give it fewer records with --records",
                supervisor.output(),
            )
        if view.located or self._ends_when_idle or not self._places:
            self.results.look()
        await self._hurry(now_s)

    def _is_late(self, now_s: float) -> bool:
        """Return True if the running process has worked for longer than `--timeout`."""
        stored = next(
            (step.at_s for step in self.recorder.steps if step.kind == "stored"), None
        )
        if self._places and (stored is None or not self.view.located):
            return False
        return now_s - max(stored or 0.0, self.supervisor.started_s) > self.around.timeout_s

    def _may_start(self) -> bool:
        """Return True if the program, which has ended, is to be started again.

        Raises:
            CheckImpossible: it is in a crash loop.
        """
        exits, recorder = self.supervisor.exits, self.recorder
        if len(exits) == len(self._exits):
            return True  # the check has ended it
        self._exits.append(
            (len(recorder.inputs), len(self._has_committed), len(self.progress.lacking()))
        )
        is_loop = self._exits[-FRUITLESS_EXITS_MAX:] == self._exits[-1:] * FRUITLESS_EXITS_MAX
        if self._places and not exits[-1] and self.view.connected_s is not None:
            # It ends when it has no input left. It has finished if a whole start found none.
            self._ends_when_idle = True
            self.has_given_up = not self.feed.left and self.is_idle
            return not self.has_given_up
        is_calm = self.plan.fault is None
        if is_calm and (sum(map(bool, exits)) > 1 or (self._places and not recorder.inputs)):
            raise crashed(
                self.around, self.supervisor, self.view, has_input=bool(recorder.inputs)
            )
        if (
            is_loop
            and exits[-1]
            and self.plan.fault is not None
            and self.plan.fault.name != "bad-record"
        ):
            raise CheckImpossible(
                f"after {self.plan.fault.words}, the program ends with exit code {exits[-1]} at "
                f"each start: correct that, or add --skip-fault {self.plan.fault.name}",
                self.supervisor.output(),
            )
        self.has_given_up = is_loop or not (exits[-1] or self._places)
        return not self.has_given_up

    async def _hurry(self, now_s: float) -> None:
        """End a fetch that waits for more data, which takes 10 s with the defaults of kafka-go."""
        baseline = self.plan.baseline
        wait_s = max(
            self.recorder.habits.fetch_wait_s, baseline.habits.fetch_wait_s if baseline else 0
        )
        is_due = now_s - max(self.view.active_s, self._hurried_s) > HURRY_S
        if wait_s and is_due and self.view.located and not self.progress.has_caught_up:
            self._hurried_s = now_s
            if not (
                self.recorder.habits.transactional
                or (baseline and baseline.habits.transactional)
            ):
                await self.cluster.clock.advance(wait_s)

    # --- the end -------------------------------------------------------------------------------

    def _is_over(self) -> bool:
        is_reading = not self.supervisor.is_ending and (self.view.located or not self._places)
        if not self._places and self.view.connected_s is None:
            return (
                False
                if self.plan.baseline is None
                else self.progress.quiet_s > self.around.start_timeout_s
            )
        patience_s = self.progress.patience_s() * self.plan.patience
        return bool(is_reading) and self.progress.quiet_s > patience_s

    def _measure(self, habits: Habits) -> list[str]:
        """Add what the processes show to the habits; return the files and servers that they use."""
        habits.located = sorted(self.view.ever_located)
        if not self.supervisor.instances:
            return []
        tree = self.supervisor.first
        habits.load = tree.processor_s() / max(self.recorder.now(), 1e-3)
        urls = (self.around.values.get(name, ":0") for name in ("registry", "http"))
        ports = [*self.around.ports, *(int(url.rpartition(":")[2]) for url in urls)]
        return list(dict.fromkeys(tree.sinks(ports)))

    async def _last_reading(self) -> None:
        """Read the results while the program runs, because it may serve them itself."""
        await self.results.close()
        if self._command is not None and (
            self._command.failure or self.has_given_up or not self.progress.is_whole
        ):
            await self.results.read()
            if self._command.failure is not None and not self.has_given_up:
                raise self._command.failure

    async def _reading_after_the_end(self, habits: Habits) -> None:
        baseline = self.plan.baseline
        if self._command is not None and baseline is not None and self.progress.is_whole:
            return
        await self.results.read()
        habits.in_memory = self._command is not None and self._command.failure is not None


def _timed_commit_s(steps: Sequence[RunStep], connected_s: float) -> float | None:
    """Return the time from the first request to the first commit, if a timer commits.

    A timer commits rarely. Its commits come at equal intervals, or the last commit comes after
    a pause.
    """
    stored_s = next((step.at_s for step in steps if step.kind == "stored"), 0.0)
    commits = [s.at_s for s in steps if s.kind == "committed" and s.at_s > stored_s]
    work = [step.at_s for step in steps if step.kind == "sent"] or [
        step.at_s for step in steps if step.kind == "received" and step.records
    ]
    if not commits or 2 * len(commits) > len(work):
        return None
    gaps = [
        later - earlier for earlier, later in pairwise(commits) if later - earlier > TOGETHER_S
    ]
    is_regular = len(gaps) >= GAPS_MIN and max(gaps) < GAP_GROWTH_MAX * min(gaps)
    is_late = any(at_s - work[-1] > SILENCE_S for at_s in commits)
    return commits[0] - connected_s if is_regular or is_late else None
