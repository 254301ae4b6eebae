"""The behaviour of a program in a run without faults."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise

from minikafka.check.application_run import ApplicationRun, RunStep
from minikafka.check.process.program_process import ProgramFailed
from minikafka.check.process.program_steps import OUTPUT, ProgramSteps

__all__ = ["Baseline", "CheckedProgram", "baseline_of"]

SILENCE_S = 0.5
"""A commit that comes this long after the last result is attributed to a timer."""
TOGETHER_S = 0.1
"""Commits within this time count as one, because one request commits several partitions."""
GAPS_MIN = 3
GAP_GROWTH_MAX = 1.3
"""Commits are regular if at least `GAPS_MIN` intervals all differ by less than this ratio."""


@dataclass(frozen=True)
class CheckedProgram:
    """A program and its topics.

    Args:
        command: the program and its arguments.
        topics: the input topics, as {name: number of partitions}.
        records: number of input records.
        outputs: the topics with its results; empty for all that it writes to.
    """

    command: Sequence[str]
    topics: Mapping[str, int]
    records: int
    outputs: Sequence[str] = ()


@dataclass(frozen=True)
class Baseline:
    """The measurements of a run without faults.

    Args:
        outputs: the topics with results; empty if the results are lines of standard output.
        expected: the number of results of each record, if it is not 1.
        steps: the number of steps of each kind.
        step_s: the longest time between two steps.
        work_s: the time from the first input record to the last result.
        commit_s: the time from the program's first request to its first commit, if a timer of
            the client commits; else None.
        idempotent: True if an idempotent producer writes the results.
        awaits_acks: False if the producer uses acks=0.
    """

    outputs: Sequence[str] = ()
    expected: Mapping[str, int] = field(default_factory=dict)
    steps: Mapping[str, int] = field(default_factory=dict)
    step_s: float = 0.0
    work_s: float = 0.0
    commit_s: float | None = None
    idempotent: bool = False
    awaits_acks: bool = True


def baseline_of(
    program: CheckedProgram, run: ApplicationRun, recorded: ProgramSteps
) -> Baseline:
    """Return the baseline of a program from a run without faults.

    Args:
        recorded: the steps of the run.

    Raises:
        ProgramFailed: the program has processed nothing.
    """
    outputs = program.outputs or list(
        dict.fromkeys(
            position.topic for results in run.outputs.values() for position in results
        )
    )
    outputs = [topic for topic in outputs if topic]
    counts = {name: len(run.outputs.get(name, ())) for name in run.inputs}
    if not any(counts.values()):
        raise ProgramFailed(_why_nothing(program, run))
    steps = [
        step for step in run.steps if not outputs or step.text != OUTPUT or step.kind != "sent"
    ]
    first_s = next(step.at_s for step in steps if step.kind == "stored")
    kinds: Counter[str] = Counter(step.kind for step in steps)
    commit_s = _timed_commit_s(steps)
    if commit_s is not None:
        kinds["committed"] = 1  # the next commit is seconds later
    return Baseline(
        outputs=outputs,
        expected={name: count for name, count in counts.items() if count != 1},
        steps=kinds,
        step_s=max(later.at_s - earlier.at_s for earlier, later in pairwise(steps)),
        work_s=max(step.at_s for step in steps if step.kind == "sent") - first_s,
        commit_s=None if commit_s is None else commit_s - (recorded.connected_s or 0.0),
        idempotent=recorded.idempotent,
        awaits_acks=recorded.awaits_acks,
    )


def _why_nothing(program: CheckedProgram, run: ApplicationRun) -> str:
    why = "no result contains the key or the id of an input record, such as order-1"
    if not any(step.kind == "received" for step in run.steps):
        why = f"it received no record of {' and '.join(program.topics)}"
    return f"the program processed nothing without faults: {why}"


def _timed_commit_s(steps: Sequence[RunStep]) -> float | None:
    """Return the time of the first commit, if a timer commits.

    A timer commits rarely. Its commits come at equal intervals, or the last commit comes after
    a pause.
    """
    commits = [step.at_s for step in steps if step.kind == "committed"]
    results = [step.at_s for step in steps if step.kind == "sent"]
    if not commits or 2 * len(commits) > len(results):
        return None
    gaps = [
        later - earlier for earlier, later in pairwise(commits) if later - earlier > TOGETHER_S
    ]
    is_regular = len(gaps) >= GAPS_MIN and max(gaps) < GAP_GROWTH_MAX * min(gaps)
    return commits[0] if is_regular or commits[-1] - results[-1] > SILENCE_S else None
