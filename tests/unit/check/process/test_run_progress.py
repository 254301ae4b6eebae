"""For how long a run waits for a silent program."""

from types import SimpleNamespace
from typing import Any

from minikafka.check.baselines.baseline import Baseline
from minikafka.check.observation.application_run import KafkaUsage, Position
from minikafka.check.observation.results import AppResult
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.broker_view import ClientRequestObserver
from minikafka.check.process.run_progress import DONE_S, LONG_S, SETTLE_S, SHORT_S, RunProgress
from minikafka.check.process.work_clock import StallAdjustedClock

PLACE = ("orders", 0)
INPUTS = {"order-1": Position(*PLACE, 0), "order-2": Position(*PLACE, 1)}


def progress(*done: str, late_s: float = 0) -> tuple[StepRecorder, ClientRequestObserver, RunProgress]:
    """Return a run that has fetched two records, and has the invoices of some."""
    steps = StepRecorder(lambda: 0.0, ["orders"])
    steps.inputs |= INPUTS
    view = ClientRequestObserver(steps)
    view.positions[PLACE] = 2
    found = [AppResult(Position("invoices", 0, n), None, name) for n, name in enumerate(done)]
    audit = AppResult(Position("audit", 0, 0), None, "order-1")
    results: Any = SimpleNamespace(version=1, results=[audit, *found])
    counts = {name: {"invoices": (1, 1)} for name in INPUTS}
    baseline = Baseline(["orders"], ["invoices"], usage=KafkaUsage(located=[PLACE]), counts=counts)
    return (steps, view, RunProgress(steps, view, results, baseline, 60, StallAdjustedClock(steps.now), late_s))


def test_run_finishes_once_all_input_has_results_and_is_committed() -> None:
    """It does not wait for the timer of auto-commit, which would take seconds."""
    steps, _, run = progress(*INPUTS)
    assert (run.idle_timeout_s(), run.is_all_input_committed) == (SHORT_S, False)
    steps.committed[PLACE] = 2
    assert (run.idle_timeout_s(), run.is_all_input_committed) == (DONE_S, True)


def test_record_of_an_aborted_transaction_is_not_awaited() -> None:
    """A program that reads committed records never receives it."""
    assert progress("order-2")[2].records_lacking_results() == ["order-1"]
    steps, _, run = progress("order-2")
    steps.aborted["order-1"] = None
    assert run.records_lacking_results() == []


def test_wait_for_a_missing_result_is_shortened_once_its_input_offset_is_committed() -> None:
    """Until the next process reads on behind it, the result may still come."""
    steps, view, run = progress("order-2")
    run.canaries = ["order-2"]
    view.received[INPUTS["order-1"]] = 1
    assert run.idle_timeout_s() == LONG_S
    view.received.clear()
    view.positions.clear()
    assert run.idle_timeout_s() == LONG_S
    steps.committed[PLACE] = 2
    assert run.idle_timeout_s() == SETTLE_S


def test_grace_period_for_late_results_applies_only_while_a_result_is_missing() -> None:
    """`--late` costs no time in a run that has all its results."""
    assert progress("order-2", late_s=45)[2].idle_timeout_s() == 45
    assert progress(*INPUTS, late_s=45)[2].idle_timeout_s() == SHORT_S


def test_idle_timeout_is_extended_while_a_retry_topic_has_an_uncommitted_record() -> None:
    """A group of the program reads the topic `audit`, and may wait there before it tries again."""
    _, view, run = progress("order-2")
    view.group_offsets |= {PLACE: 2, ("audit", 0): -1}
    assert run.idle_timeout_s() == 30
    view.group_offsets["audit", 0] = 1
    assert run.idle_timeout_s() == LONG_S


def test_first_run_has_a_longer_idle_timeout_until_the_program_commits() -> None:
    """It may write its batch rarely. A program that has committed all has nothing left to write."""
    steps = StepRecorder(lambda: 0.0, ["orders"], usage=KafkaUsage(groups=["shop"]))
    steps.inputs |= INPUTS
    view = ClientRequestObserver(steps)
    view.positions[PLACE], view.ever_located = 2, {PLACE}
    results: Any = SimpleNamespace(version=0, results=[], counted=[], step_s=0.0)
    run = RunProgress(steps, view, results, None, 120, StallAdjustedClock(steps.now))
    assert run.idle_timeout_s() == 60
    steps.committed[PLACE] = 2
    assert run.idle_timeout_s() == 6


def test_only_a_new_result_or_commit_is_progress() -> None:
    _, view, run = progress("order-1")
    assert run.track_progress(0)
    view.mark_program_active()
    assert not run.track_progress(0)
    assert run.track_progress(1)
