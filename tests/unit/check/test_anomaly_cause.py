"""What can be said of a cause from outside."""

from __future__ import annotations

from functools import partial

import pytest

from minikafka.check.anomaly_cause import AnomalyCause, cures_of
from minikafka.check.application_anomalies import application_anomalies
from minikafka.check.application_run import CLEAN_END, ApplicationRun, Habits, Position, RunStep

ORDER, RESULT, OTHER = Position("orders", 0, 0), Position("inv", 0, 0), Position("inv", 0, 1)
RECEIVED = RunStep(1, "received", ("order-1",), ORDER)
SENT = RunStep(2, "sent", ("order-1",), number=1)
COMMITTED = RunStep(3, "committed", position=ORDER._replace(offset=1))
STORED = RunStep(4, "acknowledged", ("order-1",), RESULT, number=1)
KILLED = RunStep(5, "killed")

of_process = partial(Habits, sees_calls=False)


def cause(steps: list[RunStep], habits: Habits, outputs: dict[str, list[Position]]) -> object:
    """Return the cause of the only anomaly of a run with one record."""
    run = ApplicationRun(steps, {"order-1": ORDER}, outputs, habits=habits)
    (anomaly,) = application_anomalies(run)
    return anomaly.cause


@pytest.mark.parametrize(
    ("steps", "habits", "expected"),
    [
        ([RECEIVED, COMMITTED, KILLED], of_process(), AnomalyCause.COMMITTED_EARLY),
        ([RECEIVED, SENT, COMMITTED, KILLED], of_process(), AnomalyCause.COMMITTED_EARLY),
        (
            [RECEIVED, COMMITTED, KILLED],
            of_process(commit_s=5),
            AnomalyCause.COMMITTED_BY_TIMER,
        ),
        (
            [RECEIVED, SENT, COMMITTED, KILLED],
            of_process(awaits_acks=False),
            AnomalyCause.NOT_ACKNOWLEDGED,
        ),
        (
            [RECEIVED, COMMITTED, RunStep(5, "stopped", text="exit code 1")],
            of_process(),
            AnomalyCause.COMMITTED_EARLY,
        ),
        (
            [RECEIVED, COMMITTED, RunStep(5, "stopped", text=CLEAN_END)],
            of_process(commit_s=5),
            AnomalyCause.NOT_FLUSHED,
        ),
        (
            [RECEIVED, SENT, RunStep(2, "refused", ("order-1",), number=1), COMMITTED, KILLED],
            of_process(),
            AnomalyCause.ERROR_SWALLOWED,
        ),
        ([RECEIVED, SENT, COMMITTED, STORED], of_process(), AnomalyCause.RESULT_VANISHED),
    ],
)
def test_cause_of_a_lost_record(
    steps: list[RunStep], habits: Habits, expected: AnomalyCause
) -> None:
    """The brokers do not see what the program works on when it commits."""
    assert cause(steps, habits, {}) is expected


@pytest.mark.parametrize(
    "steps", [[RECEIVED, SENT, COMMITTED, STORED], [RECEIVED, COMMITTED, SENT, STORED]]
)
def test_result_that_was_taken_for_a_copy(steps: list[RunStep]) -> None:
    """The result of another record is where this one's was acknowledged."""
    outputs = {"order-2": [RESULT]}
    assert cause(steps, of_process(idempotent=True), outputs) is AnomalyCause.RENUMBERED


@pytest.mark.parametrize(
    ("idempotent", "expected"), [(False, AnomalyCause.RETRY), (True, AnomalyCause.RENUMBERED)]
)
def test_result_that_was_stored_twice(idempotent: bool, expected: AnomalyCause) -> None:
    """An idempotent producer repeats a result only if it gives it another sequence number."""
    outputs = {"order-1": [RESULT, OTHER]}
    habits = of_process(idempotent=idempotent)
    assert cause([RECEIVED, SENT, STORED, COMMITTED], habits, outputs) is expected


def test_cures_fit_the_results() -> None:
    """Kafka's transactions do not cover other effects."""
    assert len(cures_of(AnomalyCause.COMMIT_LATE, "", has_topics=True)) == 2
    assert cures_of(AnomalyCause.COMMIT_LATE, "", has_topics=False) == [
        "let readers of the result ignore repeated keys"
    ]


def test_cures_fit_the_client() -> None:
    """A library gets its own spelling of a setting, and the cure for its own trap."""
    assert cures_of(AnomalyCause.RETRY, "aiokafka-0.12", has_topics=True) == [
        "set enable_idempotence=True"
    ]
    assert (
        "FetchMessage"
        in cures_of(AnomalyCause.COMMITTED_EARLY, "kafka-go", has_topics=True)[-1]
    )
