"""Scoring the search for planted bugs."""

from __future__ import annotations

import pytest

from minikafka.sim.runner.job import Report
from tests.trials.mutations.mutation import Mutation
from tools.mutation_scores import (
    RecordedSeed,
    SearchResult,
    category_of_rule,
    find_bug_in_reports,
    render_scores_document,
    render_scores_table,
    seed_with_earliest_violation,
)


def report(seed: int, *violations: str, virtual_s: float = 9.0) -> Report:
    """Return what a seed came to."""
    return Report(seed, violations=list(violations), virtual_s=virtual_s)


@pytest.mark.parametrize(
    ("rule", "oracle"),
    [
        ("R13", "rule"),
        ("C11", "rule"),
        ("L4", "liveness"),
        ("error:Livelock", "liveness"),
        ("lost-write", "history"),
        ("", ""),
    ],
)
def test_violation_is_classified_by_name_as_invariant_liveness_or_client_anomaly(rule: str, oracle: str) -> None:
    assert category_of_rule(rule) == oracle


def test_seed_search_stops_at_the_first_expected_violation() -> None:
    seeds = iter([report(0), report(1, "R1"), report(2, "R13"), report(3, "R13")])
    found = SearchResult(3, "R13", "rule", ("R1",), RecordedSeed(2, "R13", 9.0))
    assert find_bug_in_reports(seeds, ("R4", "R13")) == found
    assert next(seeds).seed == 3


def test_seed_with_the_earliest_violation_is_chosen_for_replay() -> None:
    reports = [report(0, "R1", virtual_s=0.5), report(3, "R4", virtual_s=2.5), report(4, "R13", virtual_s=3.0)]
    assert seed_with_earliest_violation(reports, ("R4", "R13"), RecordedSeed(1, "R13", 9.0)) == RecordedSeed(
        3, "R4", 2.5
    )
    assert seed_with_earliest_violation(reports, ("R4", "R13"), RecordedSeed(1, "R13", 2.0)) == RecordedSeed(
        1, "R13", 2.0
    )


def test_unsuccessful_search_reports_the_number_of_seeds_tried() -> None:
    found = find_bug_in_reports([report(0), report(1)], ("R13",))
    assert (found.seeds, found.is_bug_caught) == (2, False)


def test_search_result_round_trips_through_a_dict() -> None:
    found = SearchResult(3, "R13", "rule", ("R1",), RecordedSeed(4, "R4", 1.5))
    assert SearchResult.from_dict(found.as_dict()) == found


def test_mutation_testing_report_lists_undetected_bugs_with_reasons() -> None:
    mutations = {
        "a": Mutation("one", ("R1",), list, kinds=("kill",), tier=1),
        "b": Mutation("other", ("R2",), list, survives="nobody asks"),
        "c": Mutation("third", ("R2",), list),
    }
    results = {"a": SearchResult(2, "R1", "rule"), "b": SearchResult(40)}
    text = render_scores_document(mutations, results)
    assert "**1 of 3 bugs are detected**, 1 of 1 of tier 1" in text
    assert "| `a` | 1 | one | – | `kill` | R1 (rule) | 2 |" in render_scores_table(mutations, results)
    assert "- `b`, in 40 seeds: nobody asks." in text
    assert "- `c`, in 0 seeds: the reason is unknown." in text
