"""The judge gives the known verdict for the recorded runs of real programs."""

from typing import Any

import pytest
from msgspec.structs import replace

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.baselines.baseline_reading import derive_baseline
from minikafka.check.judging.run_findings import compare_run_with_baseline
from minikafka.check.observation.application_run import Position
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.observation.results import COMMAND, AppResult
from tests.support.recorded_checks import CHECKS, options_of, recorded_runs


@pytest.mark.parametrize("name", CHECKS)
def test_saved_runs_of_sample_programs_yield_the_expected_findings_and_none_without_faults(name: str) -> None:
    """The run without faults has no finding, and each story shows what happened."""
    check, (calm, faulty) = CHECKS[name], recorded_runs(name)
    baseline = derive_baseline(options_of(name), ["orders"], [calm])
    findings = compare_run_with_baseline(faulty, baseline, "worker", 0)
    findings = [f for f in findings if not (f.is_repeat and options_of(name).at_least_once)]
    assert faulty.episodes[0].faults
    assert not compare_run_with_baseline(calm, baseline, "worker", 0)
    assert {each.cause for each in findings} == {AnomalyCause[c] for c in check.causes}
    assert all(check.line in "\n".join(each.story) for each in findings)


@pytest.mark.parametrize(
    ("name", "kind"), [("commit-first", "committed"), ("commit-last", "sent"), ("total-in-memory", None)]
)
def test_finding_reports_the_time_of_the_event_that_caused_it(name: str, kind: str | None) -> None:
    """That is the commit for a loss, and the copy for a repeat. A wrong total has no such step."""
    calm, faulty = recorded_runs(name)
    baseline = derive_baseline(options_of(name), ["orders"], [calm])
    (finding,) = compare_run_with_baseline(faulty, baseline, "worker", 0)
    kinds = {each for at_s, each, _ in finding.marks if at_s == finding.fatal_s}
    assert kind in kinds if kind else finding.fatal_s is None


def test_intermediate_topic_is_not_treated_as_a_retry_topic_if_all_records_pass_through_it() -> None:
    """If all records go through a second topic, every fault meets the consumer of that topic."""
    calm, _ = recorded_runs("retry-topic")
    assert not derive_baseline(options_of("retry-topic"), ["orders"], [calm]).detours
    calm.results = [r for r in calm.results if r.sink == "invoices" or '"order-5"' in r.value]
    assert derive_baseline(options_of("retry-topic"), ["orders"], [calm]).detours == {"order-5"}


def test_record_that_vanished_from_a_retry_topic_was_lost_by_the_brokers() -> None:
    """The consumer of that topic could not have written a result."""
    calm, faulty = recorded_runs("retry-topic")
    calm.usage.waits_for_replicas = False
    baseline = derive_baseline(options_of("retry-topic"), ["orders"], [calm])
    faulty.vanished = [each.position for each in faulty.results if each.sink == "orders-retry"]
    faulty.results = [each for each in faulty.results if each.sink != "orders-retry"]
    (finding,) = compare_run_with_baseline(faulty, baseline, "worker", 0)
    assert finding.cause is AnomalyCause.RESULT_VANISHED


@pytest.mark.parametrize("is_parallel", [False, True])
def test_reordering_is_reported_only_if_the_program_keeps_order_without_faults(is_parallel: bool) -> None:
    """A program that handles records in parallel has no order that a retry could break."""
    calm, _ = recorded_runs("commit-last")
    places = [each.position for each in calm.results]
    swap = dict(zip(places, reversed(places), strict=True))
    backwards = replace(
        calm,
        results=[replace(each, position=swap[each.position]) for each in reversed(calm.results)],
        steps=[each._replace(position=swap.get(each.position, each.position)) for each in calm.steps],
    )
    runs = [calm, backwards if is_parallel else calm]
    baseline = derive_baseline(options_of("commit-last"), ["orders"], runs)
    found = [each.kind for each in compare_run_with_baseline(backwards, baseline, "worker", 0)]
    assert found == ([] if is_parallel else ["reordered"])
    assert any(each.rule == "varying-order" for each in baseline.remarks) == is_parallel


def causes_of_rows(place: str, *texts: str, **options: Any) -> list[AnomalyCause]:
    """Return the causes for an idempotent write that is repeated, beside results without ids.

    Args:
        texts: those results in two runs without faults and in the run with a kill.
    """
    calm, faulty = recorded_runs("commit-last")
    faulty.results = calm.results

    def with_rows(run: ObservedRun, text: str) -> ObservedRun:
        partition = -1 if place == COMMAND else 0
        rows = [AppResult(Position(place, partition, 100 + n), None, row) for n, row in enumerate(text.split())]
        return replace(run, results=[*run.results, *rows])

    *runs, last = map(with_rows, (calm, calm, faulty), texts, strict=False)
    if place == COMMAND:
        options |= {"results": "cat", "output": ("invoices",)}
    baseline = derive_baseline(replace(options_of("commit-last"), **options), ["orders"], runs)
    found = {each.cause for each in compare_run_with_baseline(last, baseline, "worker", 0)}
    return [each for each in AnomalyCause if each in found]


@pytest.mark.parametrize("place", [COMMAND, "invoices", "totals"])
@pytest.mark.parametrize(
    ("first", "second", "faulty", "cause"),
    [
        ("a|4 b|6", "b|6 a|4", "a|5 b|6", "COUNTED_TWICE"),
        ("a|4 b|5", "a|4 b|5", "a|4 b|6", "COUNTED_TWICE"),
        ("a|10|1700", "a|10|1800", "a|11|1900", "COUNTED_TWICE"),
        ("a|4 b|6", "a|4 b|6", "a|3 b|6", "STATE_LOST"),
        ("a|4 b|6", "a|4 b|6", "b|6", "STATE_LOST"),
        ("a|4 b|6", "a|4 b|6", "b|6 a|4 started|2", None),
        ("a|10|1700", "a|10|1800", "a|10|1900", None),  # a time as a number
        ("a|10|12:00:01", "a|10|12:00:01", "a|10|12:00:09", None),
        ("1|a|4 2|b|6", "1|a|4 2|b|6", "1|a|4 34|b|6", None),  # serial ids
        ("a|10|1", "a|10|1", "a|10|2", None),  # attempts
        ("a|10 starts|1", "a|10 starts|1", "a|10 starts|2", None),
    ],
)
def test_aggregate_result_must_match_that_of_the_fault_free_run(
    place: str, first: str, second: str, faulty: str, cause: str | None
) -> None:
    """Each record has its one result, so only the total shows that it was processed twice."""
    expected = [AnomalyCause[cause]] if cause else []
    assert causes_of_rows(place, first, second, faulty) == expected


def test_aggregate_split_over_two_time_windows_is_not_reported_as_wrong() -> None:
    """The runs without faults are short enough for one row."""
    assert not causes_of_rows(COMMAND, "12:00|10", "12:00|10", "12:00|9 12:01|1")


@pytest.mark.parametrize("options", [{"compare": "ids"}, {"ignore": ("2",)}])
def test_options_can_exclude_aggregates_without_a_record_id_from_the_comparison(options: dict[str, Any]) -> None:
    """`--compare ids` judges only results with ids."""
    assert not causes_of_rows(COMMAND, "a|10", "a|10", "a|11", **options)


def test_changed_aggregate_is_not_reported_as_wrong_if_the_run_consumed_extra_records() -> None:
    assert not causes_of_rows(COMMAND, "a|10", "a|10", "a|11 order-11")


@pytest.mark.parametrize(
    ("kind", "cause", "is_avoidable"),
    [
        ("killed", AnomalyCause.COMMIT_LATE, False),
        ("disrupted", AnomalyCause.READ_AGAIN, False),
        ("failed", AnomalyCause.READ_AGAIN, False),
        ("refused", AnomalyCause.READ_AGAIN, True),  # of another record
        ("rebalanced", AnomalyCause.READ_AGAIN, True),
        ("fault", AnomalyCause.SENT_AGAIN, True),  # the producer is idempotent
    ],
)
def test_duplicate_counts_as_unavoidable_after_a_kill_but_avoidable_after_a_rebalance(kind, cause, is_avoidable):
    calm, faulty = recorded_runs("commit-last")
    steps = [step for step in faulty.steps if step.kind != "started"]
    faulty.steps = [step._replace(kind=kind, number=1) if step.kind == "killed" else step for step in steps]
    baseline = derive_baseline(options_of("commit-last"), ["orders"], [calm])
    (finding,) = compare_run_with_baseline(faulty, baseline, "worker", 0)
    assert (finding.cause, finding.is_avoidable) == (cause, is_avoidable)
