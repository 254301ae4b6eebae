"""Condenses the runs of each row into the one entry that the terminal and the report show. Pure."""

from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from minikafka.bench.results import ExperimentResults, ExperimentRow, Explanation, RowSummary
from minikafka.core.base.words import format_count, format_list

RANGES_TEXT = (
    "A figure is the median of a row's runs, followed by their range if they differ. "
    "To repeat one run alone, add --only-run and its number."
)
_HARMS = {
    "lost": "lost records",
    "skipped": "skipped records",
    "results_missing": "missing results",
    "failed": "failed writes",
    "duplicated": "duplicates",
    "results_duplicated": "duplicate results",
    "reordered": "records out of order",
    "repeated": "repeated records",
    "dirty": "processed records that were later lost or aborted",
}


def rows_to_show(results: ExperimentResults, *, marks_lower_bounds: bool = True) -> list[ExperimentRow]:
    """Return the worst run of each row, with the figures and the warnings of all its runs.

    Args:
        marks_lower_bounds: False leaves the words "at least" out of the figures, for programs.
    """
    if not results.summaries:
        return results.rows
    has_runs = len(results.summaries) < len(results.rows)
    rows = []
    for summary in results.summaries:
        runs = [results.rows[index] for index in summary.rows]
        row = _condense(summary, runs) if has_runs else runs[0]
        marked = {title: figure.marked_text for title, figure in summary.figures.items() if figure.cut_short}
        rows.append(replace(row, figures=row.figures | marked) if marks_lower_bounds else row)
    return rows


def shared_findings(rows: Sequence[ExperimentRow], level: str) -> list[Explanation]:
    """Return the findings of a level that all rows have, which a reader needs only once."""
    return [each for each in rows[0].explanations_at(level) if all(each in row.explanations for row in rows)]


def worst_run(runs: Sequence[ExperimentRow]) -> ExperimentRow:
    """Return the run of a row that its sentence and its timeline describe."""
    return max(runs, key=_harm)


def _condense(summary: RowSummary, runs: Sequence[ExperimentRow]) -> ExperimentRow:
    worst = worst_run(runs)
    opening = f"{_describe_frequencies(summary)}Run {worst.run} was the worst of {len(runs)}."
    # A built-in experiment adds columns of text, which have no median.
    texts = {title: "; ".join(dict.fromkeys(run.figures[title] for run in runs)) for title in worst.figures}
    return replace(
        worst,
        figures=texts | {title: figure.text for title, figure in summary.figures.items()},
        sentence=f"{opening} {worst.sentence}",
        sentence_parts=[opening, *worst.sentence_parts],
        unmet=[f"in run {run.run}, {text}" for run in runs for text in run.unmet],
        violations=[f"in run {run.run}, {text}" for run in runs for text in run.violations],
        not_covered={f"{name} in run {run.run}": why for run in runs for name, why in run.not_covered.items()},
        explanations=[*worst.explanations, *_findings_of_other_runs(worst, runs)],
    )


def _describe_frequencies(summary: RowSummary) -> str:
    """Say how often each harm occurred, because a median hides a rare one."""
    counts = [
        f"{words} in {len(summary.harmed_runs[harm])} of {format_count(len(summary.rows), 'run')}"
        for harm, words in _HARMS.items()
        if harm in summary.harmed_runs
    ]
    return f"There were {format_list(counts)}. " if counts else ""


def _harm(run: ExperimentRow) -> tuple[float, ...]:
    """Order runs by their outcomes, from a broken promise of Kafka down to a pause."""
    groups = run.groups.values()
    return (
        len(run.violations),
        run.lost or 0,
        sum((group.skipped or 0) + (group.results_missing or 0) for group in groups),
        (run.unknown or 0) + sum(group.unknown or 0 for group in groups),
        len(run.unmet),
        run.failed or 0,
        (run.duplicated or 0) + (run.reordered or 0) + sum(group.repeated or 0 for group in groups),
        max([run.longest_pause_s, *(group.longest_pause_s for group in groups)]),
    )


def _findings_of_other_runs(shown: ExperimentRow, runs: Sequence[ExperimentRow]) -> Iterator[Explanation]:
    """Yield the conditions and the notes about other subjects than those so far."""
    seen = {each.subject for each in shown.explanations}
    for run in runs:
        for each in run.explanations_at("condition", "note"):
            if each.subject not in seen:
                seen.add(each.subject)
                yield replace(each, text=f"Run {run.run}: {each.text}") if each.level == "note" else each
