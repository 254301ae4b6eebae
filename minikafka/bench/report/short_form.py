"""Chooses what the short form of the results says beside its table: each cause and each note once. Pure.

The table has the numbers of all harms. So most statements need no number, and the rows that have the same cause share one.
"""

import math
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from minikafka.bench.labels import name_rows
from minikafka.bench.report.shown_rows import worst_run
from minikafka.bench.results import ExperimentResults, ExperimentRow, Explanation, OutcomeCause
from minikafka.core.base.words import format_list

_OUTCOMES = {
    "lost": "Records were lost",
    "duplicated": "Records were duplicated",
    "reordered": "Records were stored out of order",
    "skipped": "Group {} skipped records",
    "repeated": "Group {} processed records again",
}
_SUBJECTS = {
    "lost": "the lost records",
    "duplicated": "the duplicates",
    "reordered": "the records out of order",
    "skipped": "the records that group {} skipped",
    "repeated": "the records that group {} repeated",
}
_LABEL_LENGTH_MAX = 80
_VIOLATIONS = {"lost-write": "an acknowledged record was lost"}


class Statement(NamedTuple):
    """One or two sentences, and the cure for what they describe."""

    text: str
    cure: str = ""


type _Found = Iterator[tuple[Hashable, Statement]]
"""The findings of a run, each with its words. Rows that have equal findings share the words."""


class ShortForm(NamedTuple):
    """What the short form says beside its table. Each statement begins with the rows for which it holds.

    Attributes:
        failures: the reasons for an exit code of 1.
        causes: those of harms, and then those of delays.
        notes: what a reader needs to judge the table.
    """

    failures: list[Statement]
    causes: list[Statement]
    notes: list[Statement]


def build_short_form(results: ExperimentResults) -> ShortForm:
    """Return the statements about all runs; for delays, those about the worst run of each row."""
    settings = [summary.setting for summary in results.summaries]
    runs = results.runs_of_rows
    has_runs = len(runs) < len(results.rows)
    worst_runs = list(map(worst_run, runs))
    causes = [
        *_reassure(results),
        *_merge(settings, runs, lambda run: _harms(run, has_shares=not has_runs)),
        *_merge(settings, [[run] for run in worst_runs], partial(_delays, gists=_shared_gists(worst_runs))),
        *map(Statement, describe_unknown_causes(results)),
    ]
    return ShortForm(_merge(settings, runs, _failures), causes, _merge(settings, runs, _notes))


def describe_conditions(results: ExperimentResults) -> list[str]:
    """Return the settings that a reader needs to judge the figures, each after the rows that have it, for a chart."""
    settings = [summary.setting for summary in results.summaries]
    return [statement.text for statement in _merge(settings, results.runs_of_rows, _conditions, _LABEL_LENGTH_MAX)]


def describe_unknown_causes(results: ExperimentResults) -> Iterator[str]:
    """Yield the one sentence of an experiment about all the causes that its runs could not name, if there are any."""
    subjects = [
        _SUBJECTS[cause.of].format(cause.group)
        for run in results.rows
        for cause in run.causes
        if not cause.reason and cause.kind != "ruled out"
    ]
    subjects += [each.text for run in results.rows for each in run.explanations_at("unexplained")]
    if subjects:
        yield f"Some causes are unknown: the observed events do not fully explain {format_list(dict.fromkeys(subjects))}."


def _reassure(results: ExperimentResults) -> Iterator[Statement]:
    has_column = any(figure.path == "lost" for summary in results.summaries for figure in summary.figures.values())
    if not has_column and all(run.acknowledged and run.lost == 0 and not run.unknown for run in results.rows):
        yield Statement("No acknowledged record was lost.")


def _failures(run: ExperimentRow) -> _Found:
    for name in run.violations:
        yield name, Statement(f"Kafka rules this out: {_VIOLATIONS[name]}.")
    yield from ((unmet, Statement(f"Not as expected: {unmet}")) for unmet in run.unmet)


def _harms(run: ExperimentRow, *, has_shares: bool) -> _Found:
    """Yield the causes. With `has_shares`, several causes of one outcome each say how many records they explain."""
    outcomes: dict[tuple[str, str | None], dict[Hashable, list[OutcomeCause]]] = {}
    for cause in run.causes:
        outcomes.setdefault((cause.of, cause.group), {}).setdefault(cause.finding, []).append(cause)
    for findings in outcomes.values():
        counts = {finding: sum(cause.records for cause in causes) for finding, causes in findings.items()}
        for finding, (cause, *_) in findings.items():
            # Without these, the table has the count, and `describe_unknown_causes` the rest.
            if cause.reason or cause.cure or cause.kind == "ruled out":
                share = (counts[finding], sum(counts.values())) if has_shares and len(counts) > 1 else None
                yield (finding, share), Statement(_describe_harm(cause, share), cause.cure)


def _describe_harm(cause: OutcomeCause, share: tuple[int, int] | None) -> str:
    outcome = _OUTCOMES[cause.of].format(cause.group) + (f" ({share[0]:,} of the {share[1]:,})" if share else "")
    if cause.reason:
        return f"{outcome}, because {cause.reason}."
    return f"{outcome}, although no event permits that." if cause.kind == "ruled out" else f"{outcome}."


def _in_brief(findings: Iterable[Explanation]) -> _Found:
    """A finding without a brief form appears in full, so a new kind cannot be hidden by mistake."""
    for each in findings:
        yield (each.subject, Statement(each.brief, each.cure)) if each.brief else (each, Statement(each.text))


def _shared_gists(runs: Iterable[ExperimentRow]) -> set[tuple[str, ...]]:
    """Return the subjects of the gists that stand for several findings."""
    variants: dict[tuple[str, ...], set[tuple[str, ...]]] = {}
    for each in [*run.explanations for run in runs]:
        if each.gist is not None:
            variants.setdefault(each.gist.subject, set()).add(each.subject)
    return {gist for gist, subjects in variants.items() if len(subjects) > 1}


def _delays(run: ExperimentRow, gists: Collection[tuple[str, ...]]) -> _Found:
    delays = run.explanations_at("delay")
    return _in_brief(each.gist if each.gist and each.gist.subject in gists else each for each in delays)


def _conditions(run: ExperimentRow) -> _Found:
    return _in_brief(run.explanations_at("condition"))


def _notes(run: ExperimentRow) -> _Found:
    for name, why in run.not_covered.items():
        yield (name, why), Statement(f"Not covered: {name}, because {why}.")
    yield from _in_brief(run.explanations_at("warning", "note", "condition"))


def _merge(
    settings: Sequence[Mapping[str, str]],
    runs_of_rows: Sequence[Sequence[ExperimentRow]],
    find: Callable[[ExperimentRow], _Found],
    label_length_max: float = math.inf,
) -> list[Statement]:
    """Return a statement for each finding, after the rows and the runs that have it. Those that all have come last.

    Args:
        label_length_max: rows whose names would be longer are only counted.
    """
    statements: dict[Hashable, Statement] = {}
    places: dict[Hashable, dict[str, list[int]]] = {}
    for row, runs in enumerate(runs_of_rows):
        numbers: dict[Hashable, set[int]] = {}
        for run in runs:
            for finding, statement in find(run):
                statements.setdefault(finding, statement)
                numbers.setdefault(finding, set()).add(run.run)
        for finding, own in numbers.items():
            places.setdefault(finding, {}).setdefault(_name_runs(own, len(runs)), []).append(row)
    particular = []
    general = []
    for finding, statement in statements.items():
        labels = (
            " ".join(filter(None, (name, named_runs)))
            for named_runs, rows in places[finding].items()
            for name in name_rows(settings, rows)
        )
        if len(label := "; ".join(labels)) > label_length_max:
            label = f"In {sum(map(len, places[finding].values()))} of {len(settings)} rows"
        if label:
            particular.append(statement._replace(text=f"{label}: {statement.text}"))
        else:
            general.append(statement)
    return [*particular, *general]


def _name_runs(numbers: Collection[int], total: int) -> str:
    if len(numbers) == total:
        return ""
    return f"in run {min(numbers)}" if len(numbers) == 1 else f"in {len(numbers)} of {total} runs"
