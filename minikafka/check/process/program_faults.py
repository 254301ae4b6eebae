"""The fault of a run: its kind, and the step of the program after which it happens."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from enum import Enum
from typing import NamedTuple

from minikafka.base.seeds import Seeds
from minikafka.check.application_run import RunStep, StepKind
from minikafka.check.process.program_steps import ProgramSteps

__all__ = ["FaultPlan", "FaultTrigger", "ProgramFault", "planned_fault"]


class ProgramFault(Enum):
    """The kinds of faults for a program.

    `STOP` is SIGTERM, while the partition of the results gets another leader. `LOSE_RESPONSE` and
    `REFUSE` hit the next produce request. `ABORT_INPUT` is one more input record, in a transaction
    that is aborted.
    """

    KILL = "kill"
    STOP = "stop"
    LOSE_RESPONSE = "lose-response"
    REFUSE = "refuse"
    ABORT_INPUT = "abort-input"


class FaultPlan(NamedTuple):
    """A fault and its moment.

    Args:
        step: the kind of step after which it happens.
        number: how many of these steps come before it; 0 for a fault from the beginning.
        topic: the output topic whose produce requests fail; "" if there is none.
    """

    fault: ProgramFault
    step: StepKind
    number: int
    topic: str


_PLANS: Sequence[tuple[ProgramFault, StepKind]] = (
    (ProgramFault.KILL, "committed"),
    (ProgramFault.STOP, "received"),
    (ProgramFault.LOSE_RESPONSE, "sent"),
    (ProgramFault.KILL, "sent"),
    (ProgramFault.REFUSE, "sent"),
    (ProgramFault.KILL, "received"),
    (ProgramFault.ABORT_INPUT, "received"),
)
"""Consecutive seeds take consecutive entries, so that a few runs cover all of them."""

_OF_RESULTS = (ProgramFault.LOSE_RESPONSE, ProgramFault.REFUSE)


def planned_fault(seed: int, steps: Mapping[str, int], topics: Sequence[str]) -> FaultPlan:
    """Return the fault of a run.

    Args:
        steps: the number of steps of each kind in a run without faults.
        topics: the output topics.
    """
    plans = [
        (fault, step)
        for fault, step in _PLANS
        if steps.get(step) and (topics or fault not in _OF_RESULTS)
    ]
    fault, step = plans[seed % len(plans)]
    draws = Seeds(seed).generator("program")
    topic = draws.choice(topics) if topics else ""
    count = draws.randint(1, steps[step])
    if fault in _OF_RESULTS:
        count -= 1  # these faults hit the next result
    elif fault is ProgramFault.ABORT_INPUT:
        count = count // 2 + 1  # the program must also read later records
    return FaultPlan(fault, step, count, topic)


class FaultTrigger:
    """Calls a function once, at the moment of a fault.

    The call comes directly after the step, before the program can continue.
    """

    def __init__(
        self, steps: ProgramSteps, fault: FaultPlan, cause: Callable[[], None]
    ) -> None:
        self._steps = steps
        self._kind = fault.step
        self._left = fault.number
        self._cause = cause
        if self._left:
            steps.on_step.append(self._on_step)
        else:
            cause()

    def awaits(self, kind: StepKind) -> bool:
        """Return True if the fault waits for a step of this kind."""
        return self._left > 0 and self._kind == kind

    def _on_step(self, step: RunStep) -> None:
        self._left -= step.kind == self._kind
        if not self._left:
            self._steps.on_step.remove(self._on_step)
            self._cause()
