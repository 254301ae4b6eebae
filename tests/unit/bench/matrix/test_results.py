"""The results of cells, their verdicts and their texts."""

import json
from collections.abc import Iterable
from pathlib import Path

import pytest

from minikafka.bench.matrix.all_tables import select_matrix_cells
from minikafka.bench.matrix.results import (
    CellResult,
    describe_run,
    format_confirmation,
    format_outcomes_with_first_seed,
    results_from_json,
    summarize_cell,
)
from minikafka.sim.runner.job import Report


def result(settings: str, fault: str, runs: Iterable[str]) -> CellResult:
    """Return the result of a cell whose runs have these letters; `!` is a run that failed."""
    made = CellResult(select_matrix_cells([settings], [fault])[0])
    for seed, letters in enumerate(runs):
        if letters == "!":
            made.add_run(seed, Report(seed, violations=["error"], text="no\nTimeoutError: too late"))
        else:
            text = json.dumps({"examples": dict.fromkeys(letters, "order-1")})
            made.add_run(seed, Report(seed, text=text))
    return made


@pytest.mark.parametrize(
    ("settings", "runs", "problem"),
    [
        ("acks=1", ["L", ""], None),
        ("acks=1", ["", "D"], "no run shows that records are lost, and some must (2 runs)"),
        ("acks=all", ["", "L"], "records are lost with seed 1, which Kafka rules out"),
        ("acks=all", ["", "!"], "1 run failed, first seed 1: TimeoutError: too late"),
    ],
)
def test_missing_or_forbidden_outcomes_and_failed_runs_are_reported(
    settings: str, runs: list[str], problem: str | None
) -> None:
    found = result(settings, "leader-killed", runs).describe_unexpected_results()
    assert [text.partition("; leader-killed: ")[2] for text in found] == ([] if problem is None else [problem])


def test_harm_that_apache_kafka_has_shown_must_appear_within_25_runs() -> None:
    settings = "acks=all,enable.idempotence=false"
    assert result(settings, "leader-restarted", "R").describe_unexpected_results() == []
    (problem,) = result(settings, "leader-restarted", "R" * 25).describe_unexpected_results()
    assert "records are duplicated, although Apache Kafka does" in problem


def test_cell_is_confirmed_only_if_apache_kafka_showed_the_same_outcomes() -> None:
    assert format_confirmation(result("acks=0", "leader-killed", "L")) == "✓"
    assert format_confirmation(result("acks=0", "leader-killed", "LD")) == "(Kafka: L)"
    assert format_confirmation(result("acks=0", "all-power-loss", "L")) == ""


def test_published_matrix_shows_every_harm_that_apache_kafka_has_shown() -> None:
    stored = Path(__file__).parents[4] / "docs" / "reference" / "reliability-matrix.json"
    results = results_from_json(stored.read_text("utf-8"))
    assert [each.cell.key for each in results if each.outcome_codes_only_on_kafka] == []
    assert [*each.describe_unexpected_results() for each in results] == []


def test_matrix_cell_shows_the_first_seed_that_produced_each_outcome() -> None:
    assert format_outcomes_with_first_seed(result("acks=1", "leader-killed", ["", "R", "LR"])) == "L₂ R₁"
    assert format_outcomes_with_first_seed(result("acks=all", "leader-killed", ["", ""])) == "–"


def test_cell_summary_says_how_many_runs_had_each_outcome() -> None:
    assert summarize_cell(result("acks=1", "leader-killed", ["L", "LR"])) == (
        "acks=1, min.insync.replicas=1. The leader's process is killed: records are lost "
        "(in 2 of 2 runs) and records are reordered (in 1 of 2 runs)."
    )


def test_run_report_lists_the_timeline_the_number_of_lost_records_and_why_they_were_lost() -> None:
    [cell, *_] = select_matrix_cells(["acks=1"], ["leader-killed"])
    outcome = {"story": [(0.5, "it is killed"), (1.25, "it is gone")], "counts": {"L": 2}}
    assert describe_run(cell, outcome) == [
        "acks=1, min.insync.replicas=1. The leader's process is killed.",
        "   0.500 s  it is killed",
        "   1.250 s  it is gone",
        "Result: 2 records lost",
        "Why: Only the leader had the record when it was reported as written.",
    ]
