"""Prints the results of an experiment: in short or in full on a terminal, and always in full in a pipe."""

import sys
from collections.abc import Iterable, Iterator, Sequence

from minikafka.bench.comparison import describe_comparisons, describe_comparisons_briefly
from minikafka.bench.labels import format_settings, format_settings_as_prefix, varying_titles
from minikafka.bench.report.short_form import Statement, build_short_form, describe_unknown_causes
from minikafka.bench.report.shown_rows import RANGES_TEXT, rows_to_show, shared_findings
from minikafka.bench.report.table import Table, build_table, measure_column
from minikafka.bench.results import ExperimentResults, ExperimentRow, Explanation
from minikafka.cli.experiments.bench_grids import lay_out_grids
from minikafka.cli.terminal.output import is_stdout_terminal, show_lines, show_text
from minikafka.cli.terminal.tables import lay_out_table
from minikafka.cli.terminal.text import (
    Harm,
    Heading,
    fit_text,
    harm_if,
    printable,
    terminal_height,
    terminal_width,
    text_width,
    wrap_line,
    write_marked_lines,
)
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


def print_results(results: ExperimentResults, *, explains: bool = False) -> None:
    """Print a table and sentences. A pipe gets every column, separated by tabs.

    Args:
        explains: a terminal gets all sentences, too.
    """
    if not is_stdout_terminal():
        show_lines(_lines_for_pipe(results))
        return
    table = build_table(results)
    paragraphs = [] if explains else _short_paragraphs(results)
    _show_table(results.title, table, sum(map(_count_lines, paragraphs)))
    for paragraph in paragraphs:
        _show_paragraph(paragraph)
    if explains:
        _show_explanations(results, table)


def _short_paragraphs(results: ExperimentResults) -> list[list[str]]:
    short_form = build_short_form(results)
    ranges = [_SHORT_RANGES_TEXT] if len(results.summaries) < len(results.rows) else []
    return [
        list(map(Harm, _with_cures(short_form.failures))),
        list(_with_cures(short_form.causes)),
        list(describe_comparisons_briefly(results)),
        [*_with_cures(short_form.notes), *ranges, "Add --explain for the details."],
    ]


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


def _show_explanations(results: ExperimentResults, table: Table) -> None:
    rows = rows_to_show(results)
    for name in dict.fromkeys(name for row in rows for name in row.groups):
        columns = [measure_column(results, title, f"groups.{name}.{path}") for title, path in _GROUP_COLUMNS.items()]
        show_text("")
        _show_table(f"Group {name}", Table(table.keys, columns, []))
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


def _count_lines(paragraph: Sequence[str]) -> int:
    """Return the lines that `_show_paragraph` takes."""
    return sum(fit_text(sys.stdout, printable(text)).count("\n") + 1 for text in paragraph) + bool(paragraph)


def _show_table(title: str, table: Table, lines_below: int = 0) -> None:
    """Show a line for each row; or grids, if these are lower, and the table would scroll off the screen."""
    width = terminal_width(sys.stdout)
    figures = [(column.title, [harm_if(cell.is_harm, cell.text) for cell in column.cells]) for column in table.columns]
    titles, cells = zip(*table.keys.items(), *figures, strict=True)
    lines = lay_out_table(titles, list(zip(*cells, strict=True)), width, len(table.keys))
    is_harmed = any(column.cells[0].is_harm for column in table.equal)
    phrases = list(map(printable, table.describe_equal_figures()))
    whole = [phrase for phrase in phrases if text_width(phrase) <= width]
    equal = [harm_if(is_harmed, line) for line in wrap_line(" ".join(phrases), width, whole=whole) if line]
    # The prompt takes a line, too.
    room = terminal_height(sys.stdout) - _count_lines([title]) - _count_lines(equal) - lines_below - 1
    if len(table.keys) > 1 and len(lines) > room:
        lines = min(lines, lay_out_grids(table.keys, figures, width) or lines, key=len)
    show_text(printable(Heading(title)))
    write_marked_lines(sys.stdout, [[], *lines])
    _show_paragraph(equal)
