"""Collects the runs of cells, and compares them with the outcomes of Kafka's rules."""

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from minikafka.bench.matrix.all_tables import find_cell_by_row_and_column
from minikafka.bench.matrix.table import LETTERS, Cell
from minikafka.core.base.words import format_count, format_list
from minikafka.sim.runner.job import Report

SEEDS_MAX = 25
"""The most runs of a cell in the search for an outcome that must appear."""
_SUBSCRIPTS = str.maketrans("0123456789", "₀₁₂₃₄₅₆₇₈₉")
PHRASES = {
    "L": "records are lost",
    "D": "records are duplicated",
    "R": "records are reordered",
    "T": "consumers see a part of a transaction",
    "U": "the topic accepts no records",
}


@dataclass
class CellResult:
    """All runs of one cell.

    Args:
        runs: number of runs with an outcome.
        first_seeds: the first seed that shows each letter.
        counts: the number of runs that show each letter.
        errors: why a run has no outcome, by its seed.
    """

    cell: Cell
    runs: int = 0
    first_seeds: dict[str, int] = field(default_factory=dict)
    counts: dict[str, int] = field(default_factory=dict)
    errors: dict[int, str] = field(default_factory=dict)

    def add_run(self, seed: int, report: Report) -> None:
        """Add a run."""
        if not report.ok:
            # An error outside the scenario has no sentence, only Python's traceback.
            self.errors[seed] = report.sentence or report.text.strip().rpartition("\n")[2] or report.verdict
            return
        self.runs += 1
        for letter in json.loads(report.text)["examples"]:
            self.first_seeds[letter] = min(seed, self.first_seeds.get(letter, seed))
            self.counts[letter] = self.counts.get(letter, 0) + 1

    @property
    def outcome_codes(self) -> str:
        """The letters that some run shows, worst first."""
        return "".join(letter for letter in LETTERS if letter in self.first_seeds)

    @property
    def missing_outcome_codes(self) -> str:
        """The letters that must appear in some run and have not."""
        return "".join(letter for letter in self.cell.required_outcome_codes if letter not in self.first_seeds)

    @property
    def outcome_codes_only_on_kafka(self) -> str:
        """The letters that Apache Kafka has shown, and no run here."""
        on_kafka = self.cell.outcome_codes_on_kafka or ""
        return "".join(letter for letter in on_kafka if letter not in self.first_seeds)

    def describe_unexpected_results(self) -> list[str]:
        """Return how the runs contradict Kafka's rules; empty if they do not."""
        name = f"{self.cell.row.title}; {self.cell.column.name}"
        problems = []
        if self.errors:
            seed, why = min(self.errors.items())
            problems.append(f"{name}: {_format_run_count(len(self.errors))} failed, first seed {seed}: {why}")
        problems += [
            f"{name}: {PHRASES[letter]} with seed {self.first_seeds[letter]}, which Kafka rules out"
            for letter in self.first_seeds
            if letter not in self.cell.expected_outcome_codes.upper()
        ]
        problems += [
            f"{name}: no run shows that {PHRASES[letter]}, and some must ({_format_run_count(self.runs)})"
            for letter in self.missing_outcome_codes
        ]
        if self.runs >= SEEDS_MAX:  # a few runs can miss a race
            problems += [
                f"{name}: no run shows that {PHRASES[letter]}, although Apache Kafka does "
                f"({_format_run_count(self.runs)})"
                for letter in self.outcome_codes_only_on_kafka
                if letter not in self.missing_outcome_codes
            ]
        return problems

    def as_dict(self) -> dict[str, Any]:
        """Return the result as it is printed with --json."""
        return {
            "settings": dict(self.cell.row.settings),
            "fault": self.cell.column.name,
            "runs": self.runs,
            "outcomes": {
                LETTERS[letter]: {"runs": self.counts[letter], "first_seed": self.first_seeds[letter]}
                for letter in self.outcome_codes
            },
            "problems": self.describe_unexpected_results(),
        }


def results_to_json(results: Iterable[CellResult]) -> str:
    """Return results as JSON, a line for each cell, for `results_from_json`."""
    lines = [json.dumps([*result.cell.key, result.runs, result.first_seeds, result.counts]) for result in results]
    return "[\n" + ",\n".join(lines) + "\n]\n"


def results_from_json(text: str) -> list[CellResult]:
    """Return the results that `results_to_json` has written."""
    return [
        CellResult(find_cell_by_row_and_column((row, column)), runs, first_seeds, counts)
        for row, column, runs, first_seeds, counts in json.loads(text)
    ]


def format_outcomes_with_first_seed(result: CellResult) -> str:
    """Return e.g. `L₀ D₂`: the letters, each with the first seed that shows it."""
    if not result.runs:
        return "?"
    labels = [letter + str(result.first_seeds[letter]).translate(_SUBSCRIPTS) for letter in result.outcome_codes]
    return " ".join(labels) or "–"


def format_confirmation(result: CellResult) -> str:
    """Return the mark that compares a cell with its runs on Apache Kafka; empty without any."""
    on_kafka = result.cell.outcome_codes_on_kafka
    if on_kafka is None:
        return ""
    return "✓" if on_kafka == result.outcome_codes else f"(Kafka: {' '.join(on_kafka) or '–'})"


def summarize_cell(result: CellResult) -> str:
    """Return the result of a cell in one sentence."""
    title = result.cell.row.title
    column = result.cell.column.title
    begin = f"{title}. {column}:"
    if not result.outcome_codes:
        return f"{begin} nothing is lost, duplicated or reordered in {_format_run_count(result.runs)}."
    shown = [
        f"{PHRASES[letter]} (in {result.counts[letter]} of {_format_run_count(result.runs)})"
        for letter in result.outcome_codes
    ]
    return f"{begin} {format_list(shown)}."


def describe_run(cell: Cell, outcome: Mapping[str, Any]) -> list[str]:
    """Return the story of one run as lines.

    Args:
        outcome: a `CellOutcome` as a dictionary.
    """
    lines = [f"{cell.row.title}. {cell.column.title}."]
    for at_s, text in outcome["story"]:
        lines.append(f"{at_s:8.3f} s  {text}")
    counts = outcome["counts"]
    phrases = [
        PHRASES[letter] if letter in "TU" else f"{format_count(counts[letter], 'record')} {LETTERS[letter]}"
        for letter in LETTERS
        if letter in counts
    ]
    lines.append(f"Result: {format_list(phrases) if phrases else 'all records are there, once, in order'}")
    reason = cell.table.reason(cell.row, cell.column.name)
    return [*lines, f"Why: {reason}"] if "L" in counts and reason else lines


def _format_run_count(count: int) -> str:
    return format_count(count, "run")
