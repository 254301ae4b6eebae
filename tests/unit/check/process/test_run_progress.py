"""What can still become of the records of a run."""

from __future__ import annotations

from minikafka.check.application_run import Position
from minikafka.check.input_records import record_names
from minikafka.check.process.program_steps import ProgramSteps
from minikafka.check.process.run_progress import RecordProgress, RunProgress

FIRST = Position("orders", 0, 0)


def progress(*, commits: bool = True) -> tuple[ProgramSteps, RunProgress]:
    """Return a run with one record."""
    steps = ProgramSteps(lambda: 0.0, record_names([]), (), lambda _: None, prints=False)
    steps.inputs["order-1"] = FIRST
    return steps, RunProgress(steps, ["invoices"], {}, commits=commits)


def test_record_is_done_with_result_and_commit() -> None:
    """Before the commit, a kill would bring it back."""
    steps, run = progress()
    assert run.states() == {RecordProgress.OPEN}
    steps.stored["audit"]["order-1"] += 1
    assert run.states() == {RecordProgress.OPEN}
    steps.stored["invoices"]["order-1"] += 1
    assert run.states() == {RecordProgress.OPEN}
    steps.committed["orders", 0] = 1
    assert run.states() == {RecordProgress.DONE}
    assert run.is_committed()


def test_record_is_done_with_its_result_if_no_commit_is_due() -> None:
    """The timer of auto-commit would take seconds."""
    steps, run = progress(commits=False)
    steps.stored["invoices"]["order-1"] += 1
    assert run.states() == {RecordProgress.DONE}
    assert not run.is_committed()


def test_record_of_an_aborted_transaction_is_not_awaited() -> None:
    """A program that reads committed records never receives it."""
    steps, run = progress()
    steps.aborted["order-1"] = None
    assert run.states() == set()


def test_record_is_lost_when_its_process_has_ended() -> None:
    """Until the next process reads on behind it, the result may still come."""
    steps, run = progress()
    steps.received.add(FIRST)
    steps.committed["orders", 0] = 1
    assert run.states() == {RecordProgress.ABANDONED}
    steps.started()
    assert run.states() == {RecordProgress.ABANDONED}
    steps.resumed["orders", 0] = 1
    assert run.states() == {RecordProgress.LOST}
