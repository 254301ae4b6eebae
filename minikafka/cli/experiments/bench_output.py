"""Prints the results of an experiment: in short or in full on a terminal, and always in full in a pipe."""

from collections.abc import Iterable, Iterator, Sequence

from minikafka.bench.comparison import (
    describe_comparisons,
    describe_comparisons_briefly,
    format_range,
    summarize_figure,
)
from minikafka.bench.report.labels import format_settings, format_settings_as_prefix, varying_titles
from minikafka.bench.report.short_form import (
    Statement,
    build_short_form,
    describe_unknown_causes,
    further_columns,
    is_harm,
)
from minikafka.bench.report.shown_rows import RANGES_TEXT, rows_to_show, shared_findings
from minikafka.bench.results import ExperimentResults, ExperimentRow, Explanation, FigureRange
from minikafka.cli.terminal.output import is_stdout_terminal, show_lines, show_table, show_text
from minikafka.cli.terminal.text import Harm, Heading, printable
from minikafka.core.base.words import escape_control_characters

_GROUP_COLUMNS = {
    "processed": "processed",
    "repeated": "repeated",
    "skipped": "skipped",
    "rebalances": "rebalances",
    "longest pause (s)": "longest_pause_s",
    "max lag": "lag_max",
}
_SHORT_RANGES_TEXT = "A figure is the median of a row's runs, with their range. Delays are explained for the worst run."

_Column = tuple[str, list[str]]
"""A title, and a cell for each row."""


def print_results(results: ExperimentResults, *, explains: bool = False) -> None:
    """Print a table and sentences. A pipe gets every column, separated by tabs.

    Args:
        explains: a terminal gets all sentences, too.
    """
    if not is_stdout_terminal():
        show_lines(_lines_for_pipe(results))
        return
    _show_columns(results, results.title, list(_main_columns(results)))
    if explains:
        _show_explanations(results)
        return
    short_form = build_short_form(results)
    _show_paragraph(map(Harm, _with_cures(short_form.failures)))
    _show_paragraph(_with_cures(short_form.causes))
    _show_paragraph(describe_comparisons_briefly(results))
    ranges = [_SHORT_RANGES_TEXT] if len(results.summaries) < len(results.rows) else []
    _show_paragraph([*_with_cures(short_form.notes), *ranges, "Add --explain for the details."])


def _lines_for_pipe(results: ExperimentResults) -> Iterator[str]:
    rows = rows_to_show(results, marks_lower_bounds=False)
    table = [[*rows[0].setting, *rows[0].figures], *([*row.setting.values(), *row.figures.values()] for row in rows)]
    yield from ("\t".join(map(escape_control_characters, line)) for line in table)
    if len(rows) < len(results.rows):
        yield RANGES_TEXT
    common = _common_remarks(rows)
    for setting, row in zip(_varying_settings(rows), rows, strict=True):
        yield format_settings_as_prefix(setting) + row.sentence
        yield from (f"  {text}" for text in _own_remarks(row, common))
    yield from (each.text for each in common)
    yield from describe_unknown_causes(results)
    if results.comparisons:
        yield from ("", *describe_comparisons(results.comparisons), results.comparison_method)


def _show_explanations(results: ExperimentResults) -> None:
    rows = rows_to_show(results)
    for name in dict.fromkeys(name for row in rows for name in row.groups):
        columns = [(title, _cells(results, f"groups.{name}.{path}")) for title, path in _GROUP_COLUMNS.items()]
        show_text("")
        _show_columns(results, f"Group {name}", columns)
    common = _common_remarks(rows)
    for setting, row in zip(_varying_settings(rows), rows, strict=True):
        _show_list(format_settings(setting), [*row.sentence_parts, *_own_remarks(row, common)])
    varying = varying_titles([row.setting for row in rows])
    same = format_settings({name: value for name, value in rows[0].setting.items() if name not in varying})
    remarks = [*([f"{same}."] if same else []), *(each.text for each in common)]
    remarks += [RANGES_TEXT] if len(rows) < len(results.rows) else []
    _show_list("In all rows" if len(rows) > 1 else "", remarks)
    _show_paragraph(describe_unknown_causes(results))
    if results.comparisons:
        _show_list("Comparisons", [*describe_comparisons(results.comparisons), results.comparison_method])


def _varying_settings(rows: Sequence[ExperimentRow]) -> list[dict[str, str]]:
    varying = varying_titles([row.setting for row in rows])
    return [{name: row.setting[name] for name in varying} for row in rows]


def _common_remarks(rows: Sequence[ExperimentRow]) -> list[Explanation]:
    return [*shared_findings(rows, "condition"), *(shared_findings(rows, "note") if len(rows) > 1 else ())]


def _own_remarks(row: ExperimentRow, common: Sequence[Explanation]) -> Iterator[str]:
    yield from (f"Not covered: {name}, because {why}." for name, why in row.not_covered.items())
    yield from (each.text for each in row.explanations_at("condition", "note") if each not in common)
    yield from (f"Not as expected: {text}" for text in row.unmet)


def _with_cures(statements: Iterable[Statement]) -> Iterator[str]:
    for statement in statements:
        yield statement.text
        if statement.cure:
            yield f"  Fix: {statement.cure}"


def _show_list(heading: str, items: Sequence[str]) -> None:
    lines = [f"- {item}" for item in items]
    _show_paragraph([Heading(f"{heading}:"), *lines] if heading and lines else lines)


def _show_paragraph(lines: Iterable[str]) -> None:
    for number, line in enumerate(lines):
        if number == 0:
            show_text("")
        show_text(printable(line))


def _main_columns(results: ExperimentResults) -> Iterator[_Column]:
    summaries = results.summaries
    for title in dict.fromkeys(title for summary in summaries for title in summary.figures):
        yield (
            title,
            [_cell(each.figures[title], len(each.rows)) if title in each.figures else "-" for each in summaries],
        )
    for title in results.rows[0].given_figures:
        values = (results.rows[summary.rows[0]].given_figures[title] for summary in summaries)
        yield title, ["-" if value is None else f"{value:,}" for value in values]
    for path, title in further_columns(results).items():
        yield title, _cells(results, path)


def _cells(results: ExperimentResults, path: str) -> list[str]:
    """Return a figure of each row. A row may lack the figure's group."""
    group = path.removeprefix("groups.").rpartition(".")[0]
    cells = []
    for summary in results.summaries:
        runs = [run for index in summary.rows if group in (run := results.rows[index]).groups or not group]
        cells.append(_cell(summarize_figure(path, runs), len(runs)))
    return cells


def _cell(figure: FigureRange, runs: int) -> str:
    if not figure.measured:
        return figure.text
    text = ("at least " if figure.cut_short else "") + format_range(figure, runs, groups_digits=True)
    return Harm(text) if figure.max and is_harm(figure.path) else text


def _show_columns(results: ExperimentResults, title: str, figures: Sequence[_Column]) -> None:
    settings = [summary.setting for summary in results.summaries]
    keys = [(name, [setting[name] for setting in settings]) for name in varying_titles(settings)]
    columns = [*keys, *figures]
    rows = zip(*(cells for _, cells in columns), strict=True)
    show_table(title, [name for name, _ in columns], rows, keys=len(keys))
