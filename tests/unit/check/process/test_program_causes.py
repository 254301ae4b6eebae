"""What can be said of a cause from outside."""

from __future__ import annotations

import pytest

from minikafka.check.application_anomalies import application_anomalies
from minikafka.check.application_run import ApplicationRun, Position, RunStep
from minikafka.check.process.program_baseline import Baseline
from minikafka.check.process.program_causes import ProgramCause, cures, program_cause
from minikafka.check.process.program_steps import CLEAN_END

ORDER, RESULT, OTHER = Position("orders", 0, 0), Position("inv", 0, 0), Position("inv", 0, 1)
RECEIVED = RunStep(1, "received", ("order-1",), ORDER)
SENT = RunStep(2, "sent", ("order-1",), number=1)
COMMITTED = RunStep(3, "committed", position=ORDER._replace(offset=1))
STORED = RunStep(4, "acknowledged", ("order-1",), RESULT, number=1)
KILLED = RunStep(5, "killed")


def cause(
    steps: list[RunStep], baseline: Baseline, outputs: dict[str, list[Position]]
) -> object:
    """Return the cause of the only anomaly of a run with one record."""
    run = ApplicationRun(steps, {"order-1": ORDER}, outputs)
    (anomaly,) = application_anomalies(run)
    return program_cause(run, anomaly, baseline)


@pytest.mark.parametrize(
    ("steps", "baseline", "expected"),
    [
        ([RECEIVED, COMMITTED, KILLED], Baseline(), ProgramCause.COMMITTED_FIRST),
        ([RECEIVED, SENT, COMMITTED, KILLED], Baseline(), ProgramCause.COMMITTED_FIRST),
        ([RECEIVED, COMMITTED, KILLED], Baseline(commit_s=5), ProgramCause.COMMITTED_BY_TIMER),
        (
            [RECEIVED, SENT, COMMITTED, KILLED],
            Baseline(awaits_acks=False),
            ProgramCause.NOT_ACKNOWLEDGED,
        ),
        (
            [RECEIVED, COMMITTED, RunStep(5, "stopped", text="exit code 1")],
            Baseline(),
            ProgramCause.COMMITTED_FIRST,
        ),
        (
            [RECEIVED, COMMITTED, RunStep(5, "stopped", text=CLEAN_END)],
            Baseline(commit_s=5),
            ProgramCause.ENDED_UNSENT,
        ),
        (
            [RECEIVED, SENT, RunStep(2, "refused", ("order-1",), number=1), COMMITTED, KILLED],
            Baseline(),
            ProgramCause.REFUSED,
        ),
        ([RECEIVED, SENT, COMMITTED, STORED], Baseline(), ProgramCause.VANISHED),
    ],
)
def test_cause_of_a_lost_record(
    steps: list[RunStep], baseline: Baseline, expected: ProgramCause
) -> None:
    """The brokers do not see what the program works on when it commits."""
    assert cause(steps, baseline, {}) is expected


@pytest.mark.parametrize(
    "steps", [[RECEIVED, SENT, COMMITTED, STORED], [RECEIVED, COMMITTED, SENT, STORED]]
)
def test_result_that_was_taken_for_a_copy(steps: list[RunStep]) -> None:
    """The result of another record is where this one's was acknowledged."""
    outputs = {"order-2": [RESULT]}
    assert cause(steps, Baseline(), outputs) is ProgramCause.RENUMBERED


@pytest.mark.parametrize(
    ("idempotent", "expected"), [(False, ProgramCause.RETRY), (True, ProgramCause.RENUMBERED)]
)
def test_result_that_was_stored_twice(idempotent: bool, expected: ProgramCause) -> None:
    """An idempotent producer repeats a result only if it gives it another sequence number."""
    outputs = {"order-1": [RESULT, OTHER]}
    baseline = Baseline(idempotent=idempotent)
    assert cause([RECEIVED, SENT, STORED, COMMITTED], baseline, outputs) is expected


def test_cures_fit_the_results() -> None:
    """Kafka's transactions do not cover other effects."""
    assert len(cures(ProgramCause.COMMIT_LATE, Baseline(["invoices"]))) == 2
    assert cures(ProgramCause.COMMIT_LATE, Baseline()) == [
        "let readers of the result ignore repeated keys"
    ]
