"""Prints the results of an experiment: a table, a sentence for each row, and the comparisons."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from minikafka.bench.comparison import describe_comparisons, summarize_figure
from minikafka.bench.figures import LEFT_OUT_OF_LATENCY
from minikafka.bench.report.shown_rows import RANGES_TEXT, rows_to_show, shared_texts
from minikafka.bench.results import ExperimentResults, ExperimentRow
from minikafka.cli.terminal.output import is_stdout_terminal, show_lines, show_table
from minikafka.core.base.words import escape_control_characters

TERMINAL_FIGURES = 7
"""Number of figures that fit on a terminal; a pipe and the files get all."""
_GROUP_COLUMNS = {
    "processed": "processed",
    "repeated": "repeated",
    "skipped": "skipped",
    "rebalances": "rebalances",
    "longest pause (s)": "longest_pause_s",
    "max lag": "lag_max",
}


def format_settings_as_prefix(setting: Mapping[str, str]) -> str:
    """Return the label before a sentence about a row."""
    if not setting:
        return ""
    return ", ".join(f"{name}={value}" for name, value in setting.items()) + ": "


def print_results(results: ExperimentResults) -> None:
    """Print a table and sentences. A pipe gets every column, separated by tabs."""
    rows = rows_to_show(results, marks_lower_bounds=is_stdout_terminal())
    first = rows[0]
    varying = [k for k, v in first.setting.items() if any(row.setting[k] != v for row in rows)]
    if is_stdout_terminal():
        _show_tables(results, rows, varying)
    else:
        lines = [[*first.setting, *first.figures]]
        lines += [[*row.setting.values(), *row.figures.values()] for row in rows]
        show_lines("\t".join(map(escape_control_characters, line)) for line in lines)
    if len(rows) < len(results.rows):
        show_lines([RANGES_TEXT])
    common = shared_texts([row.conditions for row in rows])
    common += shared_texts([row.notes for row in rows]) if len(rows) > 1 else []
    for row in rows:
        label = format_settings_as_prefix({name: row.setting[name] for name in varying})
        unmet = [f"Not as expected: {text}" for text in row.unmet]
        show_lines([label + row.sentence])
        missing = [f"Not covered: {name}, because {why}." for name, why in row.not_covered.items()]
        own = [text for text in (*row.conditions, *row.notes) if text not in common]
        show_lines(f"  {text}" for text in (*missing, *own, *unmet))
    show_lines(common)
    if results.comparisons:
        show_lines(["", *describe_comparisons(results.comparisons), results.comparison_method])


def _show_tables(results: ExperimentResults, rows: Sequence[ExperimentRow], varying: Sequence[str]) -> None:
    first = rows[0]
    labels = [[row.setting[name] for name in varying] for row in rows]
    own = [t for t in first.figures if not t.startswith(tuple(f"{g}: " for g in first.groups))]
    left_out = [t for t in first.figures if t.rpartition(": ")[2] in LEFT_OUT_OF_LATENCY]
    figures = list(dict.fromkeys([*own[:TERMINAL_FIGURES], *left_out]))
    _show_figures(results.title, [*varying, *figures], labels, [[row.figures[t] for t in figures] for row in rows])
    for name in dict.fromkeys(name for row in rows for name in row.groups):
        cells = []
        for summary in results.summaries:
            runs = [results.rows[index] for index in summary.rows if name in results.rows[index].groups]
            paths = (f"groups.{name}.{path}" for path in _GROUP_COLUMNS.values())
            cells.append([summarize_figure(path, runs).marked_text for path in paths])
        _show_figures(f"Group {name}", [*varying, *_GROUP_COLUMNS], labels, cells)
    if same := format_settings_as_prefix({k: v for k, v in first.setting.items() if k not in varying}):
        show_lines([f"In all rows: {same[:-2]}.", ""])


def _show_figures(title: str, columns: Sequence[str], labels: list[list[str]], cells: list[list[str]]) -> None:
    show_table(title, columns, [[*label, *figures] for label, figures in zip(labels, cells, strict=True)])
