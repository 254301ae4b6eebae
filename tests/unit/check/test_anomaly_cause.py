"""What can be said of a cause from outside."""

from functools import partial

import pytest

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.judging.application_anomalies import find_anomalies
from minikafka.check.observation.application_run import (
    ApplicationRun,
    KafkaUsage,
    Position,
    RunStep,
)

ORDER, RESULT, OTHER = Position("orders", 0, 0), Position("inv", 0, 0), Position("inv", 0, 1)
RECEIVED = RunStep(1, "received", ("order-1",), ORDER)
SENT = RunStep(2, "sent", ("order-1",), number=1)
COMMITTED = RunStep(3, "committed", position=ORDER._replace(offset=1))
STORED = RunStep(4, "acknowledged", ("order-1",), RESULT, number=1)
KILLED = RunStep(5, "killed")

of_process = partial(KafkaUsage, sees_calls=False)


def cause(steps: list[RunStep], usage: KafkaUsage, outputs: dict[str, list[Position]]) -> object:
    """Return the cause of the only anomaly of a run with one record."""
    run = ApplicationRun(steps, {"order-1": ORDER}, outputs, usage=usage)
    (anomaly,) = find_anomalies(run)
    return anomaly.cause


@pytest.mark.parametrize(
    ("steps", "usage", "expected"),
    [
        ([RECEIVED, COMMITTED, KILLED], of_process(), AnomalyCause.COMMITTED_EARLY),
        ([RECEIVED, SENT, COMMITTED, KILLED], of_process(), AnomalyCause.COMMITTED_EARLY),
        ([RECEIVED, COMMITTED, KILLED], of_process(commit_s=5), AnomalyCause.COMMITTED_EARLY),
        ([RECEIVED, SENT, COMMITTED, KILLED], of_process(awaits_acks=False), AnomalyCause.NOT_ACKNOWLEDGED),
        ([RECEIVED, RunStep(2, "fault"), COMMITTED], of_process(awaits_acks=False), AnomalyCause.NOT_ACKNOWLEDGED),
        ([RECEIVED, COMMITTED, KILLED], of_process(awaits_acks=False), AnomalyCause.NOT_ACKNOWLEDGED),
        ([RECEIVED, COMMITTED, RunStep(5, "stopped", text="exit code 1")], of_process(), AnomalyCause.COMMITTED_EARLY),
        ([RECEIVED, COMMITTED, RunStep(5, "stopped", clean=True)], of_process(commit_s=5), AnomalyCause.NOT_FLUSHED),
        (
            [RECEIVED, SENT, RunStep(2, "refused", ("order-1",), number=1), COMMITTED, KILLED],
            of_process(),
            AnomalyCause.ERROR_SWALLOWED,
        ),
        ([RECEIVED, SENT, COMMITTED, STORED], of_process(), AnomalyCause.UNKNOWN),
    ],
)
def test_cause_of_a_loss_is_inferred_from_what_the_brokers_saw(
    steps: list[RunStep], usage: KafkaUsage, expected: AnomalyCause
) -> None:
    """The brokers do not see what the program works on when it commits."""
    assert cause(steps, usage, {}) is expected


@pytest.mark.parametrize("steps", [[RECEIVED, SENT, COMMITTED, STORED], [RECEIVED, COMMITTED, SENT, STORED]])
def test_loss_is_blamed_on_reused_producer_sequences_if_another_record_has_the_acked_offset(
    steps: list[RunStep],
) -> None:
    """The result of another record is where this one's was acknowledged."""
    outputs = {"order-2": [RESULT]}
    assert cause(steps, of_process(idempotent=True), outputs) is AnomalyCause.RENUMBERED


@pytest.mark.parametrize(("idempotent", "expected"), [(False, AnomalyCause.RETRY), (True, AnomalyCause.RENUMBERED)])
def test_cause_of_a_duplicate_result_depends_on_idempotence(idempotent: bool, expected: AnomalyCause) -> None:
    """An idempotent producer repeats a result only if it gives it another sequence number."""
    outputs = {"order-1": [RESULT, OTHER]}
    usage = of_process(idempotent=idempotent)
    assert cause([RECEIVED, SENT, STORED, COMMITTED], usage, outputs) is expected


@pytest.mark.parametrize(
    ("after_commit", "expected"),
    [
        (RunStep(9, "event", text="the paused instance continued"), AnomalyCause.DROPPED),
        (RunStep(9, "event", ends_instance=True), AnomalyCause.COMMITTED_EARLY),
        (RunStep(9, "killed"), AnomalyCause.COMMITTED_EARLY),
        (RunStep(9, "failed"), AnomalyCause.COMMITTED_EARLY),
    ],
)
def test_early_commit_is_blamed_only_if_the_work_was_interrupted_after_the_commit(after_commit, expected):
    assert cause([RECEIVED, COMMITTED, after_commit], of_process(commit_s=5), {}) is expected


def test_aborted_transaction_is_not_blamed_if_the_next_process_started_past_the_record():
    restart = [RunStep(5, "killed"), RunStep(6, "started"), RunStep(7, "resumed", position=ORDER._replace(offset=-1))]
    steps = [RECEIVED, SENT, STORED, *restart, COMMITTED._replace(at_s=8)]
    assert cause(steps, of_process(transactional=True), {}) is AnomalyCause.SKIPPED


def test_loss_without_a_process_exit_is_not_blamed_on_an_early_commit() -> None:
    """An early commit loses a record only if the process ends afterwards."""
    refused = RunStep(2, "refused", ("order-2",), text="INVALID_RECORD", number=7)
    steps = [RECEIVED, refused, COMMITTED]
    assert cause(steps, of_process(), {}) is AnomalyCause.ERROR_SWALLOWED
    again = [RunStep(1.5, "killed"), RunStep(1.6, "started"), RECEIVED._replace(at_s=2)]
    assert cause([RECEIVED, *again, COMMITTED], of_process(), {}) is AnomalyCause.TAKEN_FOR_DONE


@pytest.mark.parametrize(
    ("results", "expected"), [([RESULT], AnomalyCause.HIGHEST_OFFSET), ([], AnomalyCause.COMMITTED_EARLY)]
)
def test_lost_record_is_blamed_on_committing_the_offset_of_a_later_finished_record(
    results: list[Position], expected: AnomalyCause
) -> None:
    later = ORDER._replace(offset=1)
    commit = COMMITTED._replace(position=ORDER._replace(offset=2))
    steps = [RECEIVED, RunStep(1, "received", ("order-2",), later), commit, KILLED]
    inputs, usage = {"order-1": ORDER, "order-2": later}, of_process(commit_s=5)
    run = ApplicationRun(steps, inputs, {"order-2": results}, usage=usage)
    assert find_anomalies(run)[0].cause is expected


@pytest.mark.parametrize(
    ("step", "expected"),
    [
        (RunStep(2, "failed", text="the store was down"), AnomalyCause.ERROR_SWALLOWED),
        (RunStep(2, "saved", ("order-1",)), AnomalyCause.SAVED_ONLY),
    ],
)
def test_loss_in_an_external_store_is_not_blamed_on_an_early_commit(step: RunStep, expected: AnomalyCause) -> None:
    assert cause([RECEIVED, step, COMMITTED], of_process(), {}) is expected


def test_store_failure_after_the_commit_is_not_named_as_the_cause() -> None:
    steps = [RECEIVED, COMMITTED, RunStep(4, "failed")]
    assert cause(steps, of_process(), {}) is AnomalyCause.COMMITTED_EARLY


def test_pending_commit_is_not_off_by_one_if_the_program_has_committed_a_next_offset() -> None:
    steps = [
        RECEIVED,
        COMMITTED._replace(position=ORDER),
        KILLED,
        RunStep(6, "resumed", position=ORDER),
        RECEIVED._replace(at_s=7),
    ]
    outputs = {"order-1": [RESULT, OTHER]}
    assert cause(steps, of_process(), outputs) is AnomalyCause.ONE_BEHIND
    assert cause(steps, of_process(commits_next_offset=True), outputs) is AnomalyCause.COMMIT_LATE


@pytest.mark.parametrize(
    ("error", "is_excuse"), [("OUT_OF_ORDER_SEQUENCE_NUMBER", False), ("TOPIC_AUTHORIZATION_FAILED", True)]
)
def test_only_an_injected_error_excuses_the_duplicate_of_an_idempotent_producer(error, is_excuse):
    steps = [RunStep(1, "fault"), RunStep(2, "refused", text=error), RunStep(3, "stopped")]
    run = ApplicationRun(steps, {}, {}, usage=of_process(idempotent=True))
    assert run.are_duplicates_unavoidable(0, 9) == is_excuse


def test_idempotent_retry_of_a_stored_result_is_no_reordering() -> None:
    """A paused producer times out, and sends a batch again that the broker has answered."""
    second = RunStep(5, "acknowledged", ("order-2",), OTHER, number=2)
    steps = [STORED, second, STORED._replace(at_s=6, number=3)]
    inputs = {"order-1": ORDER, "order-2": ORDER._replace(offset=1)}
    outputs = {"order-1": [RESULT], "order-2": [OTHER]}
    assert not find_anomalies(ApplicationRun(steps, inputs, outputs, usage=of_process()))
