"""Summarizes the runs of each row, and says which differences between rows exceed chance. Pure."""

import math
from collections.abc import Hashable, Iterator, Mapping, Sequence
from statistics import median
from typing import NamedTuple

from minikafka.bench.figures import count_records_that_could_change, format_metric, metric_value, round_metric
from minikafka.bench.labels import name_rows
from minikafka.bench.rank_test import compare_ranks
from minikafka.bench.results import (
    Comparison,
    ExperimentResults,
    ExperimentRow,
    FigureComparison,
    FigureRange,
    RowSummary,
)
from minikafka.core.base.words import format_list

LEVEL = 0.01
"""Two rows have several figures, so the usual 5 % for each would often claim a difference in one of them."""
RUNS_MIN = 5
"""With fewer runs in both rows, no order of the values reaches that level."""
_HARMS_OF_WRITES = ("lost", "failed", "duplicated", "reordered")
_HARMS_OF_READS = ("skipped", "repeated", "dirty", "results_missing", "results_duplicated")
_WITHOUT_DIFFERENCE = {
    "chance": "Within chance",
    "too few runs": "Too few runs to tell",
    "unknown": "Unknown in some runs",
    "equal": "Equal in all runs",
}
_CUT_SHORT = "Undecided, because some values are lower bounds"
_METHOD = (
    "A difference exceeds chance if the two-sided Mann-Whitney U test gives p < 0.01. Chance alone does that for at "
    "most 1 figure in 100. A difference within chance may still be real; more runs can show it."
)


def summarize_figure(path: str, runs: Sequence[ExperimentRow]) -> FigureRange:
    """Return the median and the range of a figure in the runs that have measured it."""
    values = [value for run in runs if (value := metric_value(run, path)) is not None]
    if not values:
        return FigureRange(path, format_metric(path, None) if runs else "-")
    middle = median(values)
    if isinstance(values[0], int) and middle == int(middle):
        middle = int(middle)
    cut_short = sum(path in run.lower_bounds for run in runs)
    figure = FigureRange(path, "", middle, min(values), max(values), len(values), cut_short)
    figure.text = format_range(figure, len(runs))
    return figure


def format_range(figure: FigureRange, runs: int, *, groups_digits: bool = False) -> str:
    """Return the median of a measured figure, and in brackets how the runs of its row differ."""
    middle, low, high = (
        format_metric(figure.path, value, groups_digits=groups_digits)
        for value in (figure.median, figure.min, figure.max)
    )
    details = [f"{low} to {high}"] if low != high else []
    if figure.measured < runs:
        details.append(f"in {figure.measured} of {runs} runs")
    return middle + (f" ({' '.join(details)})" if details else "")


def summarize_row(rows: Sequence[ExperimentRow], indexes: Sequence[int], paths: Mapping[str, str]) -> RowSummary:
    """Return the summary of some runs.

    Args:
        rows: all runs of the file.
        indexes: the runs of this row.
        paths: the row's figures, by their titles.
    """
    runs = [rows[index] for index in indexes]
    figures = {title: summarize_figure(path, runs) for title, path in paths.items()}
    harmed_runs: dict[str, list[int]] = {}
    for run in runs:
        for harm in (harm for harm, count in _count_harms(run).items() if count):
            harmed_runs.setdefault(harm, []).append(run.run)
    return RowSummary(runs[0].settings, runs[0].setting, list(indexes), figures, harmed_runs)


def _count_harms(run: ExperimentRow) -> dict[str, int]:
    """Return the number of records with each bad outcome, for all producers and groups together."""
    counts = {name: getattr(run, name) or 0 for name in _HARMS_OF_WRITES}
    return counts | {name: sum(getattr(group, name) or 0 for group in run.groups.values()) for name in _HARMS_OF_READS}


def compare_rows(results: ExperimentResults, positions: Sequence[tuple[int, ...]]) -> list[Comparison]:
    """Compare each row with those that have the first or the previous value of one swept key.

    The comparisons of all pairs would be too many to read, and chance would produce a difference in some of them.

    Args:
        positions: for each summary, the index of its value of each swept key.
    """
    index_at = {position: index for index, position in enumerate(positions)}
    comparisons = []
    for index, position in enumerate(positions):
        for axis, place in enumerate(position):
            for earlier in sorted({0, place - 1}) if place else ():
                other = index_at.get((*position[:axis], earlier, *position[axis + 1 :]))
                if other is not None:
                    comparisons.append(_compare_two_rows(results, other, index, axis))
    shared = _titles_equal_in_all(comparisons)
    for comparison in comparisons:
        comparison.sentence = _label(results, comparison) + " ".join(_describe_verdicts(results, comparison, shared))
    return comparisons


def _titles_equal_in_all(comparisons: Sequence[Comparison]) -> list[str]:
    equal = FigureComparison("equal")
    titles = comparisons[0].figures if len(comparisons) > 1 else ()
    return [title for title in titles if all(each.figures.get(title) == equal for each in comparisons)]


def describe_comparisons(comparisons: Sequence[Comparison]) -> Iterator[str]:
    """Yield the sentence of each comparison, and then what they all leave out because they share it."""
    yield from (comparison.sentence for comparison in comparisons)
    if shared := _titles_equal_in_all(comparisons):
        yield f"Equal in all runs of all rows: {format_list(shared)}."


def describe_comparisons_briefly(results: ExperimentResults) -> Iterator[str]:
    """Yield the verdicts without the values and the equal figures, which the table shows.

    The comparisons of the same two values share a sentence if they have the same verdicts.
    """
    alike: dict[Hashable, list[Comparison]] = {}
    for each in results.comparisons:
        pair = [results.summaries[index] for index in (each.row, each.against)]
        title = _title_of_key(results, each)
        verdicts = tuple((name, figure.verdict) for name, figure in each.figures.items())
        cut_short = tuple(name for summary in pair for name, figure in summary.figures.items() if figure.cut_short)
        alike.setdefault((title, *(summary.setting[title] for summary in pair), verdicts, cut_short), []).append(each)
    for comparisons in alike.values():
        first = comparisons[0]
        equal = [title for title, figure in first.figures.items() if figure.verdict == "equal"]
        yield _label(results, *comparisons) + " ".join(_describe_verdicts(results, first, equal, has_values=False))
    if results.comparisons:
        yield f"A difference counts if p < {LEVEL}; others may still be real.{_advise_runs(results.comparisons)}"


def describe_method(comparisons: Sequence[Comparison]) -> str:
    """Return the sentences that state the test."""
    return _METHOD + _advise_runs(comparisons) if comparisons else ""


def _advise_runs(comparisons: Sequence[Comparison]) -> str:
    verdicts = {figure.verdict for comparison in comparisons for figure in comparison.figures.values()}
    return f" The test needs runs = {RUNS_MIN} or more." if "too few runs" in verdicts else ""


def _compare_two_rows(results: ExperimentResults, against: int, row: int, axis: int) -> Comparison:
    first = results.summaries[against]
    second = results.summaries[row]
    figures = {
        title: _compare_figure(_values_as_shown(results, first, title), _values_as_shown(results, second, title))
        for title in first.figures | second.figures
    }
    return Comparison(row, against, list(second.settings)[axis], figures, "")


def _title_of_key(results: ExperimentResults, comparison: Comparison) -> str:
    summary = results.summaries[comparison.row]
    return list(summary.setting)[list(summary.settings).index(comparison.key)]


def _label(results: ExperimentResults, *comparisons: Comparison) -> str:
    """Return the two values of some comparisons, and the other settings of their rows."""
    key = _title_of_key(results, comparisons[0])
    first, second = (results.summaries[index].setting[key] for index in (comparisons[0].against, comparisons[0].row))
    peers = [index for index, summary in enumerate(results.summaries) if summary.setting[key] == second]
    settings = [results.summaries[index].setting for index in peers]
    others = "; ".join(name_rows(settings, [peers.index(each.row) for each in comparisons], all_rows="any settings"))
    return f"{key}={second} against {first}" + (f", with {others}: " if others else ": ")


class _Sample(NamedTuple):
    """A figure in each run of a row: as measured, and with infinity in place of each lower bound."""

    measured: list[float]
    highest: list[float]


def _values_as_shown(results: ExperimentResults, summary: RowSummary, title: str) -> _Sample | None:
    """Return a figure of each run, or None if a run does not know it.

    The runs that lack a figure are often the worst ones, so the others are not a fair sample. The values are rounded
    as in the table, which would otherwise show two equal numbers for a difference.
    """
    figure = summary.figures.get(title)
    runs = [results.rows[index] for index in summary.rows]
    if figure is None or figure.measured < len(runs):
        return None
    if any(count_records_that_could_change(run, figure.path) for run in runs):
        return None
    values = [round_metric(figure.path, metric_value(run, figure.path)) or 0.0 for run in runs]
    highest = [math.inf if figure.path in run.lower_bounds else value for run, value in zip(runs, values, strict=True)]
    return _Sample(values, highest)


def _compare_figure(first: _Sample | None, second: _Sample | None) -> FigureComparison:
    if first is None or second is None:
        return FigureComparison("unknown")
    if (first.measured, second.measured) == (first.highest, second.highest):
        return _compare_values(first.measured, second.measured)
    # A difference must also hold if the lower bounds of the lower row stand for much higher values.
    if (comparison := _compare_values(first.highest, second.measured)).verdict == "higher":
        return comparison
    if (comparison := _compare_values(first.measured, second.highest)).verdict == "lower":
        return comparison
    return FigureComparison("unknown")


def _compare_values(first: list[float], second: list[float]) -> FigureComparison:
    if len({*first, *second}) == 1:
        return FigureComparison("equal")
    if compare_ranks(range(len(first)), range(len(first), len(first) + len(second))).p_value >= LEVEL:
        return FigureComparison("too few runs")
    p_value, is_higher = compare_ranks(first, second)
    if p_value >= LEVEL:
        return FigureComparison("chance", p_value)
    return FigureComparison("higher" if is_higher else "lower", p_value)


def _describe_verdicts(
    results: ExperimentResults, comparison: Comparison, shared: Sequence[str], *, has_values: bool = True
) -> Iterator[str]:
    first, second = (results.summaries[index].figures for index in (comparison.against, comparison.row))
    differences = []
    titles: dict[str, list[str]] = {words: [] for words in (*_WITHOUT_DIFFERENCE.values(), _CUT_SHORT)}
    for title, figure in comparison.figures.items():
        if figure.verdict in ("higher", "lower"):
            values = f"{second[title].marked_text} against {first[title].marked_text}"
            differences.append(f"{title} is {figure.verdict}" + (f", {values}" if has_values else ""))
        elif any(title in figures and figures[title].cut_short for figures in (first, second)):
            titles[_CUT_SHORT].append(title)
        elif title not in shared:
            titles[_WITHOUT_DIFFERENCE[figure.verdict]].append(title)
    yield f"{'; '.join(differences)}." if differences else "no difference was shown."
    yield from (f"{words}: {format_list(own)}." for words, own in titles.items() if own)
