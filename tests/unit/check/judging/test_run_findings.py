"""The findings of one run, by its baseline."""

from collections.abc import Iterable
from typing import Any

import pytest
from msgspec.structs import replace

from minikafka.check.baselines.baseline_reading import derive_baseline
from minikafka.check.check_options import CheckOptions
from minikafka.check.judging.run_findings import compare_run_with_baseline
from minikafka.check.observation.application_run import KafkaUsage, Position, RunStep
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.observation.results import AppResult

INPUTS = {f"order-{n}": Position("orders", 0, n) for n in range(4)}
RECEIVED = [RunStep(1, "received", (name,), position) for name, position in INPUTS.items()]
COMMITTED = RunStep(3, "committed", position=Position("orders", 0, 4))
KILLED = [*RECEIVED, COMMITTED, RunStep(4, "killed")]


def run(values: Iterable[str], steps: list[RunStep], **more: Any) -> ObservedRun:
    """Return a run of a process whose results have one key."""
    results = [AppResult(Position("totals", 0, n), "shop", each) for n, each in enumerate(values)]
    return ObservedRun(steps, INPUTS, results, KafkaUsage(sees_calls=False, commits=1), **more)


def judged(faulty: ObservedRun, *calm: ObservedRun, **options: Any) -> list[tuple[str, str, str]]:
    """Return the anomaly, the record and the name of the cause of each finding."""
    baseline = derive_baseline(CheckOptions(program=("worker",), **options), ["orders"], calm)
    assert not compare_run_with_baseline(calm[-1], baseline, "worker", 0)
    return [
        (each.kind, each.record, each.cause.name) for each in compare_run_with_baseline(faulty, baseline, "worker", 1)
    ]


@pytest.mark.parametrize(
    ("totals", "steps", "cause"), [("1212", KILLED, "STATE_LOST"), ("12345", [RECEIVED[0], *KILLED], "COUNTED_TWICE")]
)
def test_wrong_final_total_is_blamed_on_lost_state_or_double_counting(
    totals: str, steps: list[RunStep], cause: str
) -> None:
    calm = run("1234", [*RECEIVED, COMMITTED])
    assert judged(run(totals, steps), calm, calm, compare="last") == [("different", "shop", cause)]


def test_running_total_may_differ_in_order_but_not_in_its_final_value() -> None:

    def totals(order: str, values: str) -> ObservedRun:
        pairs = zip(order, values, strict=True)
        return run((f'{{"id": "order-{n}", "total": {total}}}' for n, total in pairs), KILLED)

    calm = totals("0123", "2468"), totals("3210", "2468")
    assert judged(totals("1032", "2468"), *calm) == []
    assert judged(totals("0123", "2424"), *calm) == [("different", "order-3", "STATE_LOST")]


def test_lost_result_without_an_id_is_traced_to_its_input_record() -> None:
    """A run that got one record at a time shows which result belongs to it."""
    calm = run("abcd", [*RECEIVED, COMMITTED])
    calm.owners = list(zip(INPUTS, calm.results, strict=True))
    assert judged(run("abd", KILLED), calm, calm) == [("lost", "order-2", "HIGHEST_OFFSET")]


def test_record_skipped_by_offset_reset_latest_is_lost_instead_of_stuck() -> None:
    """Without a committed offset, the next process begins behind it."""
    steps = [
        *RECEIVED[:3],
        RunStep(2, "killed"),
        RunStep(2.5, "stored", ("order-3",), INPUTS["order-3"], "broker 1"),
        RunStep(3, "started"),
        RunStep(4, "resumed", position=Position("orders", 0, -1)),
        RunStep(5, "began", position=Position("orders", 0, 4)),
    ]
    done, calm = list(INPUTS)[:3], run(INPUTS, KILLED)
    assert judged(run(done, steps), calm) == [("lost", "order-3", "SKIPPED")]
    assert judged(run(done, steps[:-2]), calm) == [("stuck", "order-3", "NOT_REACHED")]


@pytest.mark.parametrize(
    ("error", "transactional", "cause"),
    [
        ("INVALID_RECORD", False, "ERROR_SWALLOWED"),
        ("INVALID_RECORD", True, "CLIENT_COMMITTED"),
        ("OUT_OF_ORDER_SEQUENCE_NUMBER", False, "SEQUENCE_GAP"),
    ],
)
def test_loss_caused_by_the_client_library_is_not_blamed_on_the_application(
    error: str, transactional: bool, cause: str
) -> None:
    calm = run(INPUTS, KILLED)
    calm.usage.transactional = transactional
    steps = [*RECEIVED, RunStep(2, "sent", number=1), RunStep(2, "refused", text=error, number=1)]
    steps += [RunStep(2.5, "transaction-committed")] * transactional + [COMMITTED]
    assert judged(run(list(INPUTS)[:3], steps, sent={1: calm.results[3]}), calm) == [("lost", "order-3", cause)]


def in_topics(usage: KafkaUsage | None = None, **topics: str) -> ObservedRun:
    """Return a killed run. Each topic has the orders whose numbers are the digits of its text."""
    results = [
        AppResult(Position(topic, 0, offset), None, f"order-{number}")
        for topic, numbers in topics.items()
        for offset, number in enumerate(numbers)
    ]
    sent = dict(enumerate(results, 1))
    steps = [RunStep(2, "acknowledged", position=r.position, number=n) for n, r in sent.items()]
    usage = replace(usage or KafkaUsage(), sees_calls=False, commits=1, written=list(topics))
    return ObservedRun([*RECEIVED, *steps, *KILLED[-2:]], INPUTS, results, usage, sent)


@pytest.mark.parametrize("name", ["declined", "failed", "errors", "dlq", "retry"])
def test_verdict_does_not_depend_on_the_names_of_the_topics(name: str) -> None:
    """The topic is an outcome, a step on the way, or a place for records after a fault."""
    outcomes = in_topics(invoices="01", **{name: "23"})
    assert judged(in_topics(invoices="01", **{name: "2"}), outcomes) == [("lost", "order-3", "COMMITTED_EARLY")]
    retried = in_topics(KafkaUsage(fetched=[name]), invoices="0123", **{name: "23"})
    assert judged(in_topics(invoices="012", **{name: "23"}), retried) == [("lost", "order-3", "LOST_ON_THE_WAY")]
    assert judged(in_topics(invoices="0123", **{name: "2331"}), retried) == []
    calm, diverted = in_topics(invoices="0123"), in_topics(invoices="012", **{name: "3"})
    assert judged(diverted, calm) == [("lost", "order-3", "SET_ASIDE")]
    assert judged(diverted, calm, dead_letters=(name,)) == []


def test_dead_letter_exempts_only_its_own_record_from_being_reported_as_lost() -> None:
    """This holds with ids and without."""
    calm, faulty = in_topics(invoices="0123"), in_topics(invoices="01", dlq="2")
    assert judged(faulty, calm, dead_letters=("dlq",)) == [("lost", "order-3", "COMMITTED_EARLY")]
    options = {"dead_letters": ("dlq",), "compare": "all"}
    assert judged(in_topics(invoices="012", dlq="3"), calm, **options) == []
    assert [each[0] for each in judged(faulty, calm, **options)] == ["different"]


def test_reset_running_total_is_reported_as_lost_state_despite_dead_letters_and_duplicates() -> None:
    """The run has the dead letter that each run has, one repeat, and a total that began again."""

    def totals(*pairs: tuple[int, int]) -> ObservedRun:
        observed = run((f'{{"id": "order-{n}", "total": {total}}}' for n, total in pairs), KILLED)
        observed.results.append(AppResult(Position("dlq", 0, 0), None, "order-3"))
        return observed

    calm, faulty = totals((0, 10), (1, 20), (2, 30)), totals((0, 10), (0, 10), (1, 20), (2, 10))
    findings = judged(faulty, calm, dead_letters=("dlq",))
    assert ("different", "order-2", "STATE_LOST") in findings


def test_run_waits_only_for_records_without_a_result_or_a_dead_letter() -> None:
    options = CheckOptions(program=("worker",), dead_letters=("dlq",))
    baseline = derive_baseline(options, ["orders"], [in_topics(invoices="0123")])
    assert baseline.records_lacking_results(in_topics(invoices="01", dlq="2").results, INPUTS) == ["order-3"]


def test_record_with_only_some_of_its_results_is_reported_as_lost() -> None:
    findings = judged(in_topics(invoices="0011223"), in_topics(invoices="00112233"))
    assert [finding[:2] for finding in findings] == [("lost", "order-3")]


def test_loss_is_detected_in_an_output_topic_that_the_program_also_consumes() -> None:
    """The program reads its own invoices, and writes only some orders to another topic."""
    calm = in_topics(KafkaUsage(fetched=["invoices"]), invoices="0123", audit="0")
    findings = judged(in_topics(invoices="012", audit="0"), calm)
    assert [finding[:2] for finding in findings] == [("lost", "order-3")]


def test_only_accepted_http_requests_are_expected_to_have_results() -> None:
    """A request that failed has no result, and the totals behind it are lower."""

    def served(accepted: str, totals: str) -> ObservedRun:
        inputs = {f"order-{n}": Position("the requests", -1, int(n)) for n in accepted}
        steps = [RunStep(1, "answered", (name,), at, "202") for name, at in inputs.items()]
        pairs = zip(inputs, totals, strict=False)
        values = (f'{{"id": "{name}", "total": {total}}}' for name, total in pairs)
        return replace(run(values, [*steps, RunStep(2, "killed")]), inputs=inputs)

    calm = served("0123", "2468")
    assert judged(served("023", "246"), calm) == []
    assert judged(served("023", "24"), calm) == [("lost", "order-3", "ANSWERED_EARLY")]
