"""What a run without faults shows."""

from __future__ import annotations

import pytest

from minikafka.check.application_run import ApplicationRun, Position, RunStep
from minikafka.check.input_records import record_names
from minikafka.check.process.program_baseline import CheckedProgram, baseline_of
from minikafka.check.process.program_process import ProgramFailed
from minikafka.check.process.program_steps import ProgramSteps

PROGRAM = CheckedProgram(["worker"], {"orders": 1}, 4)
INPUTS = {f"order-{number}": Position("orders", 0, number) for number in range(4)}
STORED = [RunStep(1, "stored", (name,), position) for name, position in INPUTS.items()]
SENT = [RunStep(2, "sent", (name,)) for name in INPUTS]
RESULTS = {name: [Position("invoices", 0, number)] for number, name in enumerate(INPUTS)}


def recorded() -> ProgramSteps:
    """Return the steps of a program that connected after half a second."""
    steps = ProgramSteps(lambda: 0.5, record_names([]), (), lambda _: None, prints=False)
    steps.answered(1, 18, None, None, ())
    return steps


@pytest.mark.parametrize(
    ("commits_s", "commit_s"),
    [
        ([5.5], 5.0),
        ([2.0], None),
        ([2.0, 2.0, 2.0, 2.0, 5.5], None),
        ([1.0, 1.5, 2.1, 2.6], 0.5),
        ([1.0, 1.5, 2.4, 2.6], None),
        ([], None),
    ],
)
def test_commits_of_a_timer_are_few(commits_s: list[float], commit_s: float | None) -> None:
    """They are regular or late. A busy machine may delay a single other commit."""
    commits = [RunStep(at_s, "committed") for at_s in commits_s]
    sent = [RunStep(2.5, "sent", ("order-1",))] * 8
    run = ApplicationRun([*STORED, *sent, *commits], INPUTS, RESULTS)
    found = baseline_of(PROGRAM, run, recorded())
    assert found.commit_s == commit_s
    assert found.outputs == ["invoices"]


def test_records_may_have_more_results_or_none() -> None:
    """A filter drops some records in each run."""
    results = {**RESULTS, "order-2": [], "order-3": [*RESULTS["order-0"], *RESULTS["order-1"]]}
    run = ApplicationRun([*STORED, *SENT], INPUTS, results)
    assert baseline_of(PROGRAM, run, recorded()).expected == {"order-2": 0, "order-3": 2}


def test_program_without_results_cannot_be_checked() -> None:
    """The error says how far it got."""
    with pytest.raises(ProgramFailed, match="it received no record of orders"):
        baseline_of(PROGRAM, ApplicationRun(STORED, INPUTS, {}), recorded())
    received = [*STORED, RunStep(2, "received", ("order-1",))]
    with pytest.raises(ProgramFailed, match="no result contains the key or the id"):
        baseline_of(PROGRAM, ApplicationRun(received, INPUTS, {}), recorded())
