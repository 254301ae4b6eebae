"""Which writes a fault of a sink meets, and what it concludes from the results."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from types import SimpleNamespace
from typing import Any

import pytest

from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.check.application_run import KafkaUsage, Position
from minikafka.check.baseline import Baseline
from minikafka.check.process.run_plan import ProgramFault, RunPlan, SinkName
from minikafka.check.process.sink_faults import RefusedWrite
from minikafka.check.results import COMMAND, AppResult
from minikafka.check.step_recorder import StepRecorder

PLACE = ("orders", 0)


class IdleRun:
    """A run whose program does nothing, and whose waits end at once.

    Attributes:
        met: for each disturbance of the sink, `only_one` and the records that were written in it.
    """

    def __init__(self, *detours: int) -> None:
        usage = KafkaUsage(fetched=["retry"], written=["retry"])
        names = {f"order-{number}" for number in detours}
        baseline = Baseline(["orders"], [COMMAND], usage=usage, detours=names)
        self.plan = RunPlan("1", baseline=baseline)
        self.recorder = StepRecorder(lambda: 0.0, ["orders"])
        left = deque(SimpleNamespace(name=f"order-{number}") for number in range(20))
        self.feed = SimpleNamespace(left=left, write=self._write)
        self.results = SimpleNamespace(results=[], read=self.until_located)
        self.progress = SimpleNamespace(lacking=lambda: ["order-0"], forwarded=list)
        self.supervisor = SimpleNamespace(exits=[])
        self.clock = SimpleNamespace(now=float)
        self.view = SimpleNamespace(note_activity=float)
        self.met: list[tuple[bool, list[int]]] = []
        self.not_covered = ""

    async def _write(self, count: int) -> None:
        self.feed.latest = [each.name for each in self.feed.left][:count]
        for _ in range(count):
            position = Position(*PLACE, len(self.recorder.inputs))
            self.recorder.inputs[self.feed.left.popleft().name] = position

    def sink(self, name: str) -> IdleRun:
        return self

    @contextmanager
    def refuse(self, *, skip: int, only_one: bool) -> Iterator[Callable[[], bool]]:
        first = len(self.recorder.inputs)
        yield lambda: True
        self.met.append((only_one, list(range(first, len(self.recorder.inputs)))))

    def allow(self, seconds: float) -> None: ...

    async def until_located(self) -> None: ...

    async def until(self, condition: Callable[[], object], seconds: float = 0) -> bool:
        return bool(seconds and condition())


def refusal(run: Any, kind: Any = "topic", turn: int = 0) -> RefusedWrite:
    """Return the script for a run."""
    return RefusedWrite(run, ProgramFault("refuse", sink=SinkName(kind, "sink"), turn=turn))


@pytest.mark.parametrize(
    ("detours", "portions"),
    [((), [range(6)]), ((2, 7), [[2], range(3, 9)]), ((15,), [range(6)])],
)
async def test_record_with_a_detour_meets_the_fault_alone(
    detours: tuple[int, ...], portions: list[range]
) -> None:
    """The usual fault follows, so the detour must leave enough records for it."""
    run = IdleRun(*detours)
    assert await refusal(run).cause()
    assert [records for _, records in run.met] == list(map(list, portions))


async def test_detour_waits_for_the_timer_that_commits_its_input() -> None:
    """The response to the forwarded record comes one interval late."""
    run: Any = IdleRun(2)
    run.plan.baseline.usage.commit_s = 2.0
    rules: list[FaultRule] = []
    run.cluster = SimpleNamespace(
        faults=SimpleNamespace(add=lambda rule: nullcontext(rules.append(rule)))
    )
    await refusal(run).cause()
    assert rules == [FaultRule("Produce", topic="retry", delay=2.0, after=True, times=1)]


@pytest.mark.parametrize(
    ("kind", "turn", "only_one"),
    [("topic", 0, True), ("topic", 1, False), ("receiver", 1, True)],
)
async def test_later_refusal_at_a_topic_outlasts_retries(
    kind: str, turn: int, only_one: bool
) -> None:
    """Otherwise a program that drops a result after a few attempts would pass."""
    run = IdleRun()
    await refusal(run, kind, turn).cause()
    assert run.met[0][0] == only_one


async def test_record_that_waits_in_a_retry_topic_is_not_given_up() -> None:
    """Its offset in the input is committed, but the fault must go on."""
    run = IdleRun()
    await run.feed.write(1)
    run.recorder.committed[PLACE] = 1
    assert await refusal(run).until_given_up(1)
    run.progress.forwarded = lambda: [AppResult(Position("retry", 0, 0), None, "order-0")]
    assert not await refusal(run).until_given_up(1)


async def test_loss_of_an_earlier_fault_does_not_end_the_next_one() -> None:
    """Otherwise the loss of a detour would hide the mistake of the usual path."""
    run = IdleRun()
    await run.feed.write(1)
    run.recorder.committed[PLACE] = 1
    await run.feed.write(5)
    assert not await refusal(run).until_given_up(1)


@pytest.mark.parametrize(("place", "is_blocked"), [("parked", True), (COMMAND, False)])
async def test_dead_letter_is_no_result_that_passed_the_lock(
    place: str, is_blocked: bool
) -> None:
    """A program writes dead letters because SQLite is locked."""
    run = IdleRun()
    run.results.results = [AppResult(Position(place, 0, 0), None, "order-0")]
    assert await refusal(run, "sqlite").is_blocked() == is_blocked
    assert bool(run.not_covered) != is_blocked
