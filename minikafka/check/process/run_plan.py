"""The fault of each run, chosen by its seed from those that fit the program."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Literal, NamedTuple

from msgspec import Struct

from minikafka import system
from minikafka.check.baseline import Baseline
from minikafka.check.check_options import FAULTS, CheckOptions
from minikafka.check.input_records import CheckInput, record_names
from minikafka.check.results import RECEIVER
from minikafka.core.base.words import listed

__all__ = ["FaultChoice", "ProgramFault", "RunPlan"]


class ProgramFault(NamedTuple):
    """A fault, and for a kill its moment.

    Args:
        name: one of `FAULTS`.
        step: `fetch`, `result` or `commit`.
        after: False if the kill comes before the step takes effect.
    """

    name: str
    step: str = ""
    after: bool = True

    @property
    def words(self) -> str:
        """For example `a kill after a commit`."""
        moment = f" {'after' if self.after else 'before'} a {self.step}" if self.step else ""
        return FAULTS[self.name] + moment


class RunPlan(Struct, frozen=True):
    """The settings of one run.

    Args:
        number: the value of `{run}`.
        feed: without a fault, `paced` writes the records over half a second. `burst` writes them
            at once and `single` one at a time, both beginning with the last partition.
        baseline: None for the first run.
        topics: more topics to create, which the program needs and does not create.
        is_single: True if two instances of the program cannot run at once.
        patience: a factor for the times that the run waits for a silent program.
    """

    number: str
    seed: int = 0
    fault: ProgramFault | None = None
    feed: Literal["paced", "burst", "single"] = "paced"
    baseline: Baseline | None = None
    topics: Sequence[str] = ()
    is_single: bool = False
    patience: float = 1.0


_PLANS = (
    ProgramFault("kill", "commit"),
    ProgramFault("stop"),
    ProgramFault("lose-response"),
    ProgramFault("kill", "result"),
    ProgramFault("refuse"),
    ProgramFault("kill", "fetch"),
    ProgramFault("abort-input"),
    ProgramFault("kill", "result", after=False),
    ProgramFault("kill", "commit", after=False),
    ProgramFault("http-503"),
    ProgramFault("power-loss"),
    ProgramFault("second-instance"),
    ProgramFault("pause"),
    ProgramFault("bad-record"),
    ProgramFault("rolling-restart"),
    ProgramFault("kill", "fetch", after=False),
)
"""Consecutive seeds take consecutive entries, so that a few runs cover all of them."""
_ONCE = ("abort-input", "bad-record", "rolling-restart", "pause", "power-loss")
"""Faults that take long, or whose moment hardly matters. Only the first seeds have them."""


class FaultChoice:
    """The faults that fit a program.

    Args:
        is_single: True if two instances of the program cannot run at once.

    Attributes:
        plans: in the order of the seeds.
        left_out: why a fault is missing that the program might not survive, by its words.
    """

    def __init__(
        self, options: CheckOptions, given: CheckInput, baseline: Baseline, *, is_single: bool
    ) -> None:
        self._options = options
        self._baseline = baseline
        reasons = dict(_reasons(given, baseline, is_single=is_single))
        self.plans: list[ProgramFault] = []
        self.left_out: dict[str, str] = {}
        for plan in _PLANS:
            why = reasons.get(plan.name, reasons.get(plan.step))
            if plan.step == "result" and not plan.after and baseline.is_log:
                why = ""  # nothing can hold a line back
            if plan.name not in options.faults:
                continue
            if why is None:
                self.plans.append(plan)
            elif why or (plan.name in options.fault and not plan.step):
                self.left_out[plan.words] = why or "the program has no step for it"

    def fault_of(self, seed: int) -> ProgramFault:
        """Return the fault of a seed."""
        if 0 <= seed < len(self.plans):
            return self.plans[seed]
        often = [each for each in self.plans if each.name not in _ONCE or self._options.fault]
        often = often or self.plans
        return often[(seed - len(self.plans)) % len(often)]

    def must_survive(self, fault: ProgramFault) -> bool:
        """Return False if a finding under the fault is only a remark."""
        if self._options.asks_for(fault.name):
            return True
        if fault.name == "abort-input":
            return self._baseline.habits.transactional
        return fault.name != "bad-record"


def _reasons(
    given: CheckInput, baseline: Baseline, *, is_single: bool
) -> Iterator[tuple[str, str]]:
    """Yield the faults and steps that do not fit, with the reason; "" if it needs no mention."""
    habits = baseline.habits
    has_receiver = RECEIVER in baseline.places
    if not has_receiver:
        yield "http-503", ""
    if not baseline.outputs:
        yield from ((name, "") for name in ("lose-response", "refuse", "power-loss"))
        if not has_receiver and not baseline.is_log:
            yield "result", "the check cannot see when the program writes one"
    elif lone := _lone_topics(habits.created, habits.written):
        yield "power-loss", f"the program creates {lone} with one replica, which it would lose"
    if not habits.commits:
        yield "commit", "the program did not commit in time" if habits.groups else ""
    if not system.HAS_SIGTERM:
        yield "stop", "this system has no SIGTERM"
    yield from _reasons_of_input(given, baseline)
    if not habits.groups:
        yield from ((name, "") for name in ("second-instance", "pause"))
    elif is_single or habits.in_memory:
        yield "second-instance", "two instances cannot share its port or its state"


def _reasons_of_input(given: CheckInput, baseline: Baseline) -> Iterator[tuple[str, str]]:
    if not given.records:
        yield from ((name, "") for name in ("fetch", "abort-input", "bad-record"))
    elif baseline.compare != "ids" or not any(
        record_names(given.topics, repr((each.key, each.value))) for each in given.spare[:1]
    ):
        yield "abort-input", "it needs a template, and results with ids"


def _lone_topics(created: Mapping[str, Mapping[str, str]], written: Sequence[str]) -> str:
    return listed(
        name for name in written if created.get(name, {}).get("replication.factor") == "1"
    )
