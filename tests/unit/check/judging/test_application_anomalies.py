"""The cause of each anomaly, from the steps of a run."""

import pytest

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.judging.application_anomalies import find_anomalies
from minikafka.check.observation.application_run import ApplicationRun, KafkaUsage, Position, RunStep, StepKind

FIRST, SECOND = Position("orders", 0, 0), Position("orders", 0, 1)
INPUTS = {"order-1": FIRST, "order-2": SECOND}
RESULT, OTHER = Position("invoices", 0, 0), Position("invoices", 0, 1)


def steps(*given: tuple[StepKind, object]) -> list[RunStep]:
    """Return steps a second apart. A text names a record, a number is an offset of `orders-0`."""
    found = []
    number = 0
    for at_s, (kind, about) in enumerate(given):
        number += kind == "sent"
        if isinstance(about, int):
            found.append(RunStep(at_s, kind, position=Position("orders", 0, about)))
        elif isinstance(about, str):
            position = INPUTS[about] if kind == "received" else None
            found.append(RunStep(at_s, kind, (about,), position, number=number))
        else:
            found.append(RunStep(at_s, kind))
    return found


def causes(run: ApplicationRun) -> list[tuple[str, str, AnomalyCause]]:
    """Return what is found, without the commits."""
    return [(each.name, each.record, each.cause) for each in find_anomalies(run)]


RECEIVED = ("received", "order-1")
SENT = ("sent", "order-1")
REFUSED = ("refused", "order-1")
FORWARDED = ("forwarded", "order-1")
COMMITTED = ("committed", 1)


@pytest.mark.parametrize(
    ("given", "cause"),
    [
        ([RECEIVED, COMMITTED, ("killed", None)], AnomalyCause.COMMITTED_EARLY),
        ([RECEIVED, COMMITTED, SENT, REFUSED], AnomalyCause.COMMITTED_EARLY),
        ([RECEIVED, SENT, COMMITTED, ("killed", None)], AnomalyCause.COMMITTED_EARLY),
        ([RECEIVED, SENT, REFUSED, COMMITTED], AnomalyCause.ERROR_SWALLOWED),
        ([COMMITTED, RECEIVED, ("killed", None)], AnomalyCause.WRONG_OFFSET),
        ([("received", "order-2"), ("committed", 2)], AnomalyCause.SKIPPED),
        ([RECEIVED, ("killed", None), ("started", None), ("sought", 1), COMMITTED], AnomalyCause.SOUGHT_PAST),
        ([RECEIVED, ("killed", None), ("started", None), ("resumed", -1), COMMITTED], AnomalyCause.SKIPPED),
        ([("resumed", -1), ("stored", "order-1"), COMMITTED], AnomalyCause.WRONG_OFFSET),
        ([RECEIVED, SENT, COMMITTED, ("stopped", None)], AnomalyCause.NOT_FLUSHED),
        ([RECEIVED, SENT, ("unconfirmed", "order-1"), COMMITTED], AnomalyCause.NOT_ACKNOWLEDGED),
        ([RECEIVED, SENT, ("acknowledged", "order-1"), COMMITTED], AnomalyCause.UNKNOWN),
        (
            [RECEIVED, ("received", "order-2"), ("acknowledged", "order-2"), ("committed", 2)],
            AnomalyCause.HIGHEST_OFFSET,
        ),
    ],
)
def test_cause_of_a_loss_is_inferred_from_the_steps_before_the_commit(
    given: list[tuple[StepKind, object]], cause: AnomalyCause
) -> None:
    run = ApplicationRun(steps(*given), INPUTS, {"order-2": [RESULT]})
    assert causes(run) == [("lost", "order-1", cause)]


def test_loss_after_an_automatic_commit_is_blamed_on_auto_commit() -> None:
    """The application cannot move a commit that it never requested."""
    given = steps(RECEIVED, COMMITTED)
    given[-1] = given[-1]._replace(automatic=True)
    run = ApplicationRun(given, INPUTS, {"order-2": [RESULT]})
    assert causes(run) == [("lost", "order-1", AnomalyCause.COMMITTED_BY_TIMER)]


def test_loss_after_a_commit_during_shutdown_is_blamed_on_that_commit() -> None:
    given = steps(RECEIVED, ("signalled", None), COMMITTED, ("stopped", None))
    given[2] = given[2]._replace(ending=True)
    run = ApplicationRun(given, INPUTS, {"order-2": [RESULT]})
    assert causes(run) == [("lost", "order-1", AnomalyCause.NOT_FLUSHED)]
    given = steps(RECEIVED, SENT, REFUSED, COMMITTED, ("stopped", None))
    given[2] = given[2]._replace(text="TooLarge")
    for text, cause in (("TooLarge: 5", AnomalyCause.NOT_FLUSHED), ("it returned", AnomalyCause.ERROR_SWALLOWED)):
        given[-1] = given[-1]._replace(text=text)
        run = ApplicationRun(given, INPUTS, {"order-2": [RESULT]})
        assert causes(run) == [("lost", "order-1", cause)]


def test_loss_is_blamed_on_an_unchecked_send_error() -> None:
    """It differs from an error that the application caught."""
    given = steps(RECEIVED, SENT, REFUSED, COMMITTED)
    run = ApplicationRun(given, INPUTS, {"order-2": [RESULT]}, unseen={1})
    assert causes(run) == [("lost", "order-1", AnomalyCause.ERROR_SWALLOWED)]


@pytest.mark.parametrize(("commits", "anomaly"), [([COMMITTED], "lost"), ([], "stuck")])
def test_record_left_in_a_retry_topic_is_lost_if_its_offset_is_committed_and_otherwise_stuck(
    commits: list[tuple[StepKind, object]], anomaly: str
) -> None:
    """Otherwise the next process receives it again."""
    given = steps(RECEIVED, FORWARDED, *commits)
    given[1] = given[1]._replace(position=Position("parked", 0, 0))
    run = ApplicationRun(given, INPUTS, {"order-2": [RESULT]}, usage=KafkaUsage(commits=1))
    assert causes(run) == [(anomaly, "order-1", AnomalyCause.SET_ASIDE)]


@pytest.mark.parametrize(
    ("writes", "fetched", "cause"),
    [
        ([FORWARDED, SENT, SENT], ["retries"], AnomalyCause.REPEATED_ON_THE_WAY),
        ([FORWARDED], ["retries"], AnomalyCause.REPEATED_ON_THE_WAY),  # the results are in a database
        ([SENT, FORWARDED, SENT], ["retries"], AnomalyCause.SENT_AGAIN),
        ([FORWARDED, SENT, SENT], [], AnomalyCause.SENT_AGAIN),
    ],
)
def test_repeat_is_not_blamed_on_a_resend_if_a_retry_topic_may_have_delivered_the_record_twice(writes, fetched, cause):
    given = [
        step._replace(position=Position("retries", 0, 0)) if step.kind == "forwarded" else step
        for step in steps(RECEIVED, *writes)
    ]
    outputs = {"order-1": [RESULT, OTHER]}
    run = ApplicationRun(given, {"order-1": FIRST}, outputs, usage=KafkaUsage(fetched=fetched))
    assert causes(run) == [("repeated", "order-1", cause)]


def test_unprocessed_uncommitted_record_is_reported_as_stuck() -> None:
    """It is not lost: a new process would receive it."""
    run = ApplicationRun(steps(RECEIVED), INPUTS, {"order-2": [RESULT]}, usage=KafkaUsage(commits=1))
    assert causes(run) == [("stuck", "order-1", AnomalyCause.NOT_REACHED)]


@pytest.mark.parametrize(
    ("ending", "commits", "cause"),
    [
        ([], 0, AnomalyCause.STOPPED_WRITING),
        ([("stopped", None)], 0, AnomalyCause.NOT_REACHED),
        ([], 1, AnomalyCause.NOT_REACHED),
    ],
)
def test_forwarder_without_a_group_that_runs_on_after_a_failed_write_is_told_so(ending, commits, cause) -> None:
    given = steps(RECEIVED, SENT, REFUSED, ("received", "order-2"), *ending)
    run = ApplicationRun(given, INPUTS, {}, usage=KafkaUsage(sees_calls=False, commits=commits))
    assert causes(run) == [("stuck", record, cause) for record in INPUTS]


@pytest.mark.parametrize(
    ("given", "cause"),
    [
        ([RECEIVED, SENT], AnomalyCause.RETRY),
        ([RECEIVED, SENT, SENT], AnomalyCause.SENT_AGAIN),
        ([RECEIVED, SENT, ("killed", None), ("resumed", 0), RECEIVED, SENT], AnomalyCause.COMMIT_LATE),
        ([RECEIVED, SENT, ("killed", None), RECEIVED, SENT], AnomalyCause.FROM_BEGINNING),
        ([RECEIVED, SENT, RECEIVED, SENT], AnomalyCause.READ_AGAIN),
        ([RECEIVED, SENT, ("resumed", 0), RECEIVED, SENT], AnomalyCause.READ_AGAIN),
        ([RECEIVED, SENT, ("resumed", 9), RECEIVED, SENT], AnomalyCause.SOUGHT_BACK),
        ([RECEIVED, SENT, COMMITTED, ("sought", 0), RECEIVED, SENT], AnomalyCause.SOUGHT_BACK),
    ],
)
def test_cause_of_a_duplicate_is_inferred_from_the_steps_of_the_run(
    given: list[tuple[StepKind, object]], cause: AnomalyCause
) -> None:
    """Two results come from the producer, from the application or from a second delivery."""
    outputs = {"order-1": [RESULT, OTHER], "order-2": [RESULT]}
    run = ApplicationRun(steps(*given), INPUTS, outputs)
    assert causes(run) == [("repeated", "order-1", cause)]


KILLED, SIGNALLED = ("killed", None), ("signalled", None)


@pytest.mark.parametrize(
    ("end", "commits", "cause"),
    [
        ([KILLED], [2], AnomalyCause.COMMIT_LATE),
        ([SIGNALLED, KILLED], [2], AnomalyCause.COMMIT_LATE),
        ([("stopped", None)], [2], AnomalyCause.COMMIT_LATE),
        ([SIGNALLED, ("stopped", None)], [2], AnomalyCause.UNCOMMITTED_AT_STOP),
        ([("committed", 0), KILLED], [2], AnomalyCause.COMMIT_LATE),
        ([("committed", 0), KILLED], [1], AnomalyCause.ONE_BEHIND),
        ([("committed", 0)], [1], AnomalyCause.ONE_BEHIND),
        ([KILLED], [], AnomalyCause.FROM_BEGINNING),
    ],
)
def test_duplicate_from_a_missing_or_off_by_one_commit_is_not_blamed_on_a_process_kill(
    end: list[tuple[StepKind, object]], commits: list[int], cause: AnomalyCause
) -> None:
    """Each cause is shown once, so the repeats after a kill would hide those of a mistake."""
    again = [("resumed", 0), RECEIVED, SENT, *(("committed", each) for each in commits)]
    given = [
        step._replace(clean=True) if step.kind == "stopped" else step
        for step in steps(RECEIVED, SENT, *end, *again)  # type: ignore[arg-type]
    ]
    outputs = {"order-1": [RESULT, OTHER], "order-2": [RESULT]}
    run = ApplicationRun(given, INPUTS, outputs, usage=KafkaUsage(sees_calls=False))
    assert causes(run) == [("repeated", "order-1", cause)]


def test_duplicate_after_a_restart_is_blamed_on_in_memory_deduplication() -> None:
    given = steps(RECEIVED, SENT, ("killed", None), ("resumed", 0), RECEIVED, SENT)
    outputs = {"order-1": [RESULT, OTHER], "order-2": [RESULT]}
    run = ApplicationRun(given, INPUTS, outputs, usage=KafkaUsage(ignores_copies=True))
    assert causes(run) == [("repeated", "order-1", AnomalyCause.COMMIT_LATE)]


def test_result_of_an_aborted_record_is_reported_as_an_aborted_read() -> None:
    run = ApplicationRun(steps(RECEIVED, SENT), INPUTS, {"order-1": [RESULT]}, aborted=set(INPUTS))
    assert causes(run) == [("aborted-read", "order-1", AnomalyCause.READ_ABORTED)]


@pytest.mark.parametrize(("numbers", "found"), [((1, 2), ["order-1"]), ((2, 1), [])])
def test_results_stored_out_of_send_order_are_reported_as_reordered(numbers: tuple[int, int], found: list[str]) -> None:
    """An application may itself send the later record's result first."""
    given = [
        RunStep(0, "acknowledged", ("order-1",), OTHER, number=numbers[0]),
        RunStep(1, "acknowledged", ("order-2",), RESULT, number=numbers[1]),
    ]
    run = ApplicationRun(given, INPUTS, {"order-1": [OTHER], "order-2": [RESULT]})
    assert [each.record for each in find_anomalies(run)] == found


def test_behavior_also_seen_without_faults_is_not_reported_as_an_anomaly() -> None:
    """An application may filter records, or write several results for one."""
    outputs = {"order-2": [RESULT, OTHER]}
    run = ApplicationRun([], INPUTS, outputs, expected={"order-1": 0, "order-2": 2})
    assert causes(run) == []


@pytest.mark.parametrize(
    ("restart", "cause"),
    [
        ([], AnomalyCause.ERROR_SWALLOWED),
        ([("stopped", None), ("started", None), RECEIVED], AnomalyCause.TAKEN_FOR_DONE),
    ],
)
def test_loss_is_blamed_on_an_ignored_write_error_unless_the_process_restarted_after_it(
    restart: list[tuple[StepKind, object]], cause: AnomalyCause
) -> None:
    """A process that ends after the failure does the right thing, and its successor does not."""
    given = steps(RECEIVED, ("failed", None), *restart, COMMITTED)
    run = ApplicationRun(given, INPUTS, {"order-2": [OTHER]}, usage=KafkaUsage(sees_calls=False))
    assert causes(run) == [("lost", "order-1", cause)]


@pytest.mark.parametrize(
    ("writes", "cause"),
    [
        ([("sent", "order-2")], AnomalyCause.NOT_ACKNOWLEDGED),
        ([("sent", None)], AnomalyCause.COMMITTED_EARLY),
        ([("sent", None), ("sent", "order-2"), ("acknowledged", "order-2")], AnomalyCause.COMMITTED_EARLY),
    ],
)
def test_loss_is_blamed_on_acks_0_only_if_the_program_sends_results_that_way(writes, cause):
    """A record that names no input, such as a heartbeat, is no result."""
    given = steps(*writes, RECEIVED, COMMITTED, ("killed", None))
    run = ApplicationRun(given, INPUTS, {"order-2": [OTHER]}, usage=KafkaUsage(sees_calls=False, awaits_acks=False))
    assert causes(run) == [("lost", "order-1", cause)]


@pytest.mark.parametrize("end", [None, "killed", "stopped"])
def test_loss_notes_whether_the_program_has_kept_running(end: StepKind | None) -> None:
    given = [RECEIVED, ("sent", "order-1"), ("refused", "order-1"), COMMITTED, *([(end, None)] if end else [])]
    run = ApplicationRun(steps(*given), {"order-1": FIRST}, {}, usage=KafkaUsage(sees_calls=False, commits=1))
    assert [anomaly.has_kept_running for anomaly in find_anomalies(run)] == [end is None]


RESTART = [("stopped", None), ("started", None)]
OTHER_REFUSED = [("sent", "order-2"), ("refused", "order-2")]


@pytest.mark.parametrize(
    ("given", "cause", "alternatives"),
    [
        ([RECEIVED, SENT, REFUSED], "ERROR_SWALLOWED", []),
        ([RECEIVED, *RESTART, RECEIVED, SENT, REFUSED], "ERROR_SWALLOWED", []),
        ([RECEIVED, SENT, REFUSED, *RESTART, RECEIVED], "TAKEN_FOR_DONE", []),
        ([RECEIVED, *RESTART, RECEIVED, *OTHER_REFUSED], "ERROR_SWALLOWED", ["TAKEN_FOR_DONE"]),
        ([("resumed", -1), RECEIVED], "DROPPED", []),
        ([("resumed", -1), ("resumed", 0), RECEIVED], "DROPPED", []),
        ([("resumed", -1), ("resumed", -1), RECEIVED], "DROPPED", ["SKIPPED"]),
    ],
)
def test_record_lost_after_a_redelivery_or_an_offset_reset_can_have_an_alternative_cause(given, cause, alternatives):
    run = ApplicationRun(steps(*given, COMMITTED), INPUTS, {"order-2": [RESULT]}, usage=KafkaUsage(sees_calls=False))
    (loss,) = find_anomalies(run)
    assert (loss.cause.name, [each.name for each in loss.alternative_causes]) == (cause, alternatives)


@pytest.mark.parametrize(
    ("given", "alternatives"),
    [
        ([("resumed", 0)], ()),
        ([("resumed", 0), ("rebalanced", None), *RESTART, ("resumed", 0)], ()),
        ([("resumed", 0), ("resumed", 0)], (AnomalyCause.DROPPED,)),
        ([("resumed", 0), ("rebalanced", None)], (AnomalyCause.DROPPED,)),
    ],
)
def test_killed_process_may_have_dropped_the_record_if_it_went_through_a_rebalance(given, alternatives):
    run_steps = steps(*given, RECEIVED, COMMITTED, ("killed", None))
    (loss,) = find_anomalies(ApplicationRun(run_steps, {"order-1": FIRST}, {}, usage=KafkaUsage(sees_calls=False)))
    assert (loss.cause, loss.alternative_causes) == (AnomalyCause.COMMITTED_EARLY, alternatives)


STOPPED = ("stopped", None)
PAUSE = [("event", None)] * 3


@pytest.mark.parametrize(
    ("after_commit", "cause"),
    [
        ([STOPPED], AnomalyCause.COMMITTED_ON_CLOSE),
        ([*PAUSE, STOPPED], AnomalyCause.COMMITTED_EARLY),
        ([("sent", "order-2"), STOPPED], AnomalyCause.ERROR_SWALLOWED),
        ([("committed", 2), STOPPED], AnomalyCause.ERROR_SWALLOWED),
        ([("signalled", None), STOPPED], AnomalyCause.ERROR_SWALLOWED),
        ([], AnomalyCause.ERROR_SWALLOWED),
    ],
)
def test_program_that_a_failed_write_has_ended_is_not_said_to_have_gone_on(after_commit, cause):
    run_steps = steps(RECEIVED, SENT, REFUSED, COMMITTED, *after_commit)
    run = ApplicationRun(run_steps, {"order-1": FIRST}, {}, usage=KafkaUsage(sees_calls=False))
    assert causes(run) == [("lost", "order-1", cause)]


@pytest.mark.parametrize(("offset", "cause"), [(1, AnomalyCause.COMMITTED_ON_CLOSE), (2, AnomalyCause.ERROR_SWALLOWED)])
def test_program_that_exits_with_code_0_has_gone_on_only_if_it_finished_a_later_record(offset, cause):
    *earlier, end = steps(RECEIVED, SENT, REFUSED, ("committed", offset), STOPPED)
    usage = KafkaUsage(sees_calls=False)
    run = ApplicationRun([*earlier, end._replace(clean=True)], INPUTS, {"order-2": [RESULT]}, usage=usage)
    assert causes(run) == [("lost", "order-1", cause)]


@pytest.mark.parametrize(
    ("after_restart", "outputs", "anomaly"),
    [
        ([("began", 2)], {"order-1": [RESULT]}, ("lost", "order-2")),
        ([RECEIVED, SENT], {"order-1": [RESULT, OTHER], "order-2": [OTHER]}, ("repeated", "order-1")),
    ],
)
def test_consumer_that_commits_but_never_reads_its_offsets_is_not_said_to_have_none(after_restart, outputs, anomaly):
    run_steps = steps(RECEIVED, SENT, COMMITTED, *RESTART, *after_restart)
    run = ApplicationRun(run_steps, INPUTS, outputs, usage=KafkaUsage(sees_calls=False, commits=1))
    assert causes(run) == [(*anomaly, AnomalyCause.OFFSETS_UNREAD)]
