"""Chooses what the short form of the results says: the columns of its table, and each cause and note once. Pure.

The table has the numbers, and gets a further column for each harm that the file's columns leave out. So most statements
need no number, and the rows that have the same cause share one statement.
"""

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from minikafka.bench.figures import metric_value
from minikafka.bench.report.labels import varying_titles
from minikafka.bench.report.shown_rows import worst_run
from minikafka.bench.results import ExperimentResults, ExperimentRow, Explanation, OutcomeCause
from minikafka.core.base.words import format_list

_HARMS_OF_WRITES = {
    "lost": "lost",
    "duplicated": "duplicates",
    "reordered": "out of order",
    "failed": "failed",
    "unknown": "unknown",
}
_HARMS_OF_GROUPS = {
    "skipped": "skipped",
    "repeated": "repeated",
    "dirty": "processed, then lost or aborted",
    "results_missing": "missing results",
    "results_duplicated": "duplicate results",
    "unknown": "unknown",
}
"""The titles of the further columns, by their figures."""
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


def is_harm(path: str) -> bool:
    """Return True if a figure counts records with a bad outcome."""
    return path.rpartition(".")[2] in _HARMS_OF_WRITES | _HARMS_OF_GROUPS


def further_columns(results: ExperimentResults) -> dict[str, str]:
    """Return the titles of the harms and pauses that a row has had without a column for them, by their paths."""
    columns: dict[str, str] = {}
    for summary in results.summaries:
        shown = {figure.path for figure in summary.figures.values()}
        for run in (results.rows[index] for index in summary.rows):
            titles = dict(_HARMS_OF_WRITES)
            for group in run.groups:
                titles |= {f"groups.{group}.{name}": f"{group}: {title}" for name, title in _HARMS_OF_GROUPS.items()}
            for stall in run.stalls:
                if stall.group is None:
                    titles["longest_pause_s"] = "pause of writes (s)"
                else:
                    titles[f"groups.{stall.group}.longest_pause_s"] = f"{stall.group}: pause (s)"
            columns |= {path: title for path, title in titles.items() if path not in shown and metric_value(run, path)}
    return columns


def build_short_form(results: ExperimentResults) -> ShortForm:
    """Return the statements about all runs; for delays, those about the worst run of each row."""
    settings = [summary.setting for summary in results.summaries]
    runs = [[results.rows[index] for index in summary.rows] for summary in results.summaries]
    has_runs = len(runs) < len(results.rows)
    causes = [
        *_reassure(results),
        *_merge(settings, runs, lambda run: _harms(run, has_shares=not has_runs)),
        *_merge(settings, [[worst_run(own)] for own in runs], _delays),
        *map(Statement, describe_unknown_causes(results)),
    ]
    return ShortForm(_merge(settings, runs, _failures), causes, _merge(settings, runs, _notes))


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


def _delays(run: ExperimentRow) -> _Found:
    return _in_brief(run.explanations_at("delay"))


def _notes(run: ExperimentRow) -> _Found:
    for name, why in run.not_covered.items():
        yield (name, why), Statement(f"Not covered: {name}, because {why}.")
    yield from _in_brief(run.explanations_at("warning", "note", "condition"))


def _merge(
    settings: Sequence[Mapping[str, str]],
    runs_of_rows: Sequence[Sequence[ExperimentRow]],
    find: Callable[[ExperimentRow], _Found],
) -> list[Statement]:
    """Return a statement for each finding, after the rows and the runs that have it. Those that all have come last."""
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
        if label := "; ".join(labels):
            particular.append(statement._replace(text=f"{label}: {statement.text}"))
        else:
            general.append(statement)
    return [*particular, *general]


def _name_runs(numbers: Collection[int], total: int) -> str:
    if len(numbers) == total:
        return ""
    return f"in run {min(numbers)}" if len(numbers) == 1 else f"in {len(numbers)} of {total} runs"


def name_rows(settings: Sequence[Mapping[str, str]], rows: Sequence[int]) -> list[str]:
    """Return labels that together select exactly these rows; one empty label for all rows.

    >>> settings = [{"acks": acks, "fault": fault} for acks in ("0", "1", "all") for fault in ("kill", "pause")]
    >>> name_rows(settings, [0, 1, 2, 3]), name_rows(settings, [0, 1, 5])
    (['acks=0 or 1'], ['acks=0', 'acks=all, fault=pause'])
    """
    values = {title: dict.fromkeys(settings[row][title] for row in rows) for title in varying_titles(settings)}
    selected = [setting for setting in settings if all(setting[title] in own for title, own in values.items())]
    divider = next((title for title, own in values.items() if len(own) > 1), None)
    if len(selected) == len(rows):
        limiting = (title for title, own in values.items() if any(setting[title] not in own for setting in settings))
        return [", ".join(f"{title}={format_list(values[title], 'or')}" for title in limiting)]
    if divider is None:  # other rows have the same settings, for example because a password is masked
        return [f"row {row + 1}" for row in rows]
    parts = ([row for row in rows if settings[row][divider] == value] for value in values[divider])
    return [*name_rows(settings, part) for part in parts]
