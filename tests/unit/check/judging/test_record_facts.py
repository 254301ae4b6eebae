"""A cause is given only with its evidence, also for programs with transactions, retry topics or several results."""

from typing import Any

import pytest
from msgspec.structs import replace

from minikafka.advice.cure import Setting
from minikafka.check.anomaly_cause import LOOPS, AnomalyCause
from minikafka.check.baselines.baseline_reading import derive_baseline
from minikafka.check.check_options import CheckOptions
from minikafka.check.judging.findings import Finding
from minikafka.check.judging.run_findings import compare_run_with_baseline
from minikafka.check.judging.verdict import JudgedRun, Verdict, build_verdict
from minikafka.check.observation.application_run import KafkaUsage, Position, RunStep
from minikafka.check.observation.observed_run import EndlessLoop, ObservedRun
from minikafka.check.observation.results import STDOUT, AppResult

ORDER = Position("orders", 0, 0)
INVOICE, COPY, SECOND, SHIPMENT = (
    AppResult(Position(topic, 0, offset), None, f"{what} for order-1")
    for topic, offset, what in [
        ("invoices", 0, "invoice"),
        ("invoices", 1, "invoice"),
        ("invoices", 1, "receipt"),
        ("shipments", 0, "parcel"),
    ]
)
COMMIT = RunStep(0, "committed", position=ORDER._replace(offset=1))
RECEIVE = RunStep(0, "received", ("order-1",), ORDER)
RESTART = [RunStep(0, "killed"), RunStep(0, "started"), RunStep(0, "resumed", position=ORDER), RECEIVE]
ABORT, END = RunStep(0, "transaction-aborted"), RunStep(0, "transaction-committed")
REFUSAL = [RunStep(0, "sent", number=1), RunStep(0, "refused", text="INVALID_RECORD", number=1)]
OPTIONS = CheckOptions(program=("worker",), repeats="unavoidable")


def write(result: AppResult, number: int = 1) -> list[RunStep]:
    return [RunStep(0, "sent", number=number), RunStep(0, "acknowledged", position=result.position, number=number)]


def usage(*, offsets_in_transaction: bool | None = None, sees_calls: bool = False) -> KafkaUsage:
    used = KafkaUsage(sees_calls=sees_calls, commits=1, idempotent=True, written=["invoices", "shipments"])
    used.settings = {Setting.ACKS_ALL: True, Setting.IDEMPOTENCE: True}
    if offsets_in_transaction is not None:
        used.settings[Setting.OFFSETS_IN_TRANSACTION] = offsets_in_transaction
        used = replace(used, transactional=True, transactional_topics=["invoices"])
    return used


def judge(
    steps: list[RunStep], results: list[AppResult], used: KafkaUsage, usual: list[AppResult] | None = None, **more: Any
) -> Finding:
    """Return the only finding of a run with one order. Without faults, the order has the `usual` results."""
    usual = usual or [INVOICE]
    calm = ObservedRun([RECEIVE, COMMIT], {"order-1": ORDER}, usual, used)
    timed = [step._replace(at_s=at_s) for at_s, step in enumerate([RECEIVE, *steps])]
    run = ObservedRun(timed, calm.inputs, results, used, {1: INVOICE, 2: COPY}, **more)
    (finding,) = compare_run_with_baseline(run, derive_baseline(OPTIONS, ["orders"], [calm]), "worker", 0)
    return finding


def verdict_of(finding: Finding, options: CheckOptions = OPTIONS) -> Verdict:
    return build_verdict(options, "The basis", [JudgedRun(0, ["a kill"], [finding])], [], {})


def test_every_cause_with_a_cure_needs_a_fact() -> None:
    assert {cause.if_shown_by(set()) for cause in AnomalyCause} == {AnomalyCause.UNKNOWN}
    assert not AnomalyCause.UNKNOWN.cures


def test_brokers_are_blamed_only_for_a_loss_that_the_cluster_lists() -> None:
    steps = [*write(INVOICE), COMMIT]
    assert judge(steps, [], usage(), vanished=[INVOICE.position]).cause is AnomalyCause.RESULT_VANISHED
    text = verdict_of(judge(steps, [], usage())).text()
    assert "Why: no known cause fits" in text
    assert "Seen: the record was delivered; a broker acknowledged the result; its offset was committed" in text
    assert "Fix:" not in text


@pytest.mark.parametrize("sees_calls", [False, True])
@pytest.mark.parametrize("second", [SHIPMENT, SECOND])
def test_commit_between_two_results_is_an_early_commit(second: AppResult, sees_calls: bool) -> None:
    steps = [*write(INVOICE), COMMIT, RunStep(0, "killed")]
    finding = judge(steps, [INVOICE], usage(sees_calls=sees_calls), [INVOICE, second])
    assert finding.cause is AnomalyCause.COMMITTED_EARLY
    assert finding.story[-1].strip() == f"order-1 lacks a result in {second.sink}"
    assert finding.cures[0].startswith("commit only after all results of the record are stored")


@pytest.mark.parametrize("sees_calls", [False, True])
@pytest.mark.parametrize(
    ("steps", "kind", "cause"),
    [
        ([*REFUSAL, END, COMMIT], "lost", "CLIENT_COMMITTED"),
        ([*REFUSAL, ABORT, END, COMMIT], "lost", "NOT_REWOUND"),
        ([*write(INVOICE), ABORT, END, COMMIT], "lost", "NOT_REWOUND"),
        ([*REFUSAL, ABORT], "stuck", "NOT_REWOUND"),
    ],
)
def test_end_of_the_transaction_decides_who_is_blamed(steps, kind, cause, sees_calls) -> None:
    finding = judge(steps, [], usage(offsets_in_transaction=True, sees_calls=sees_calls), unseen=[1])
    assert (finding.kind, finding.cause.name) == (kind, cause)
    assert any("its transaction" in line for line in finding.story)


def test_program_that_got_the_record_again_after_its_abort_is_not_told_to_seek() -> None:
    finding = judge([*REFUSAL, ABORT, RECEIVE, END, COMMIT], [], usage(offsets_in_transaction=True))
    assert finding.cause is not AnomalyCause.NOT_REWOUND


def test_repeat_after_a_kill_is_avoidable_if_the_offsets_could_be_in_the_transaction() -> None:
    steps = [*write(INVOICE), END, *RESTART, *write(COPY, 2), END, COMMIT]
    assert not verdict_of(judge(steps, [INVOICE, COPY], usage())).findings
    verdict = verdict_of(judge(steps, [INVOICE, COPY], usage(offsets_in_transaction=False)))
    assert [finding.cause for finding in verdict.findings] == [AnomalyCause.OFFSETS_OUTSIDE]
    assert "Fix: commit the offsets in the transaction of the results" in verdict.text()
    assert verdict.conclusion == "The check failed."


def test_idempotent_program_that_sends_again_is_not_told_to_enable_idempotence() -> None:
    finding = judge([*write(INVOICE), *write(COPY, 2), COMMIT], [INVOICE, COPY], usage())
    assert finding.cause is AnomalyCause.SENT_AGAIN
    assert "=" not in " ".join(finding.cures)


def test_repeat_after_a_lost_response_is_blamed_on_the_rebalance_that_delivered_the_record_again() -> None:
    rebalance = [RunStep(0, "fault"), RunStep(0, "rebalanced"), RunStep(0, "resumed", position=ORDER), RECEIVE]
    finding = judge([*write(INVOICE), *rebalance, *write(COPY, 2), COMMIT], [INVOICE, COPY], usage())
    assert finding.cause is AnomalyCause.READ_AGAIN


@pytest.mark.parametrize("departure", LOOPS)
def test_no_option_accepts_an_endless_loop(departure: str) -> None:
    finding = judge([RECEIVE, RECEIVE], [INVOICE, COPY], usage(), loop=EndlessLoop("order-1", departure, True))
    assert (finding.kind, finding.cause) == ("repeated", LOOPS[departure])
    assert verdict_of(finding, replace(OPTIONS, repeats="any")).findings


@pytest.mark.parametrize(
    ("dead_letter", "sinks"),
    [("order-2", ["invoices"]), ("a wrapped record", ["invoices"]), (None, ["invoices", "retries"])],
)
def test_retry_topic_is_a_step_if_its_records_end_as_dead_letters(dead_letter: str | None, sinks: list[str]) -> None:
    results = [INVOICE, *(AppResult(Position("retries", 0, n), None, "order-2") for n in range(2))]
    results += [AppResult(Position("dead", 0, 0), None, dead_letter)] if dead_letter else []
    inputs = {"order-1": ORDER, "order-2": ORDER._replace(offset=1)}
    run = ObservedRun([], inputs, results, KafkaUsage(fetched=["retries"]))
    assert derive_baseline(replace(OPTIONS, dead_letters=("dead",)), ["orders"], [run]).sinks == sinks


def test_records_in_a_retry_topic_do_not_count_as_rejected_input() -> None:
    results = [AppResult(Position(sink, number, 0), None, "order-1") for sink, number in [("retry", 0), (STDOUT, -1)]]
    run = ObservedRun([], {"order-1": ORDER}, results, KafkaUsage(fetched=["retry"]))
    assert derive_baseline(replace(OPTIONS, results="stdout"), ["orders"], [run]).sinks == [STDOUT]
