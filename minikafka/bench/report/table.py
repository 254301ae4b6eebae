"""The table of an experiment, which the terminal, the chart and the page share.

It has the file's columns, and a further one for each harm that these would hide.
"""

from collections.abc import Hashable, Iterator, Sequence
from typing import NamedTuple

from minikafka.bench.comparison import format_range, summarize_figure
from minikafka.bench.figures import format_metric, metric_value, round_metric
from minikafka.bench.labels import varying_titles
from minikafka.bench.results import ExperimentResults, FigureRange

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
_ABSENT = FigureRange("", "-")


class Cell(NamedTuple):
    """One figure of a row that has so many runs."""

    figure: FigureRange
    runs: int

    @property
    def text(self) -> str:
        """The median, and how the runs differ."""
        if not self.figure.measured:
            return self.figure.text
        return self._at_least + format_range(self.figure, self.runs, groups_digits=True)

    @property
    def words(self) -> str:
        """The text for a place in which a dash would not be understood."""
        return self.text if self.figure.measured else "not measured"

    @property
    def median_text(self) -> str:
        """The median alone, for a drawing that shows the range."""
        return self._at_least + format_metric(self.figure.path, self.figure.median, groups_digits=True)

    @property
    def is_harm(self) -> bool:
        """True if the figure counts records with a bad outcome, and a run had some."""
        return bool(self.figure.max) and self.figure.path.rpartition(".")[2] in _HARMS_OF_WRITES | _HARMS_OF_GROUPS

    @property
    def is_partial(self) -> bool:
        """True if only some runs have the figure."""
        return 0 < self.figure.measured < self.runs

    @property
    def value(self) -> Hashable:
        """What two cells that read the same have in common."""
        figure = self.figure
        numbers = (round_metric(figure.path, number) for number in (figure.median, figure.min, figure.max))
        return *numbers, (figure.measured, self.runs) if self.is_partial else None

    @property
    def _at_least(self) -> str:
        return "at least " if self.figure.cut_short else ""


def are_equal(cells: Sequence[Cell]) -> bool:
    """Return True if some cells read the same. Lower bounds can stand for different values."""
    return len({cell.value for cell in cells}) == 1 and not any(cell.figure.cut_short for cell in cells)


class Column(NamedTuple):
    """A figure, with a cell for each row."""

    title: str
    cells: list[Cell]

    @property
    def highest(self) -> float:
        """The greatest value of any run."""
        return max(cell.figure.max or 0 for cell in self.cells)


class Table(NamedTuple):
    """The rows of a sweep.

    Attributes:
        keys: the settings in which the rows differ, each with its value in each row.
        columns: the figures in which the rows differ; all figures if they differ in none.
        equal: the other figures.
    """

    keys: dict[str, list[str]]
    columns: list[Column]
    equal: list[Column]

    def describe_equal_figures(self) -> list[str]:
        """Return the phrases of the line that replaces the columns in which all rows are equal, if there are any."""
        return ["In all rows:", *describe_figures(self.equal, 0, ".")] if self.equal else []

    def choose_columns(self, count: int) -> list[Column]:
        """Return at most so many columns, in their order. Harms and pauses are the last to be left out."""

        def is_minor(column: Column) -> bool:
            return not any(cell.is_harm or cell.figure.path.endswith("longest_pause_s") for cell in column.cells)

        chosen = sorted(self.columns, key=is_minor)[:count]
        return [column for column in self.columns if column in chosen]


def describe_figures(columns: Sequence[Column], row: int, ending: str = "") -> list[str]:
    """Return some figures of a row as the phrases of a list. A line should break only between them."""
    marks = [*";" * (len(columns) - 1), ending]
    return [f"{each.title} {each.cells[row].words}{mark}" for each, mark in zip(columns, marks, strict=False)]


def build_table(results: ExperimentResults) -> Table:
    """Return the table with one row for all runs of each combination of settings."""
    settings = [summary.setting for summary in results.summaries]
    keys = {title: [setting[title] for setting in settings] for title in varying_titles(settings)}
    columns = list(_columns(results))
    differing = [column for column in columns if len(settings) == 1 or not are_equal(column.cells)] or columns
    return Table(keys, differing, [column for column in columns if column not in differing])


def measure_column(results: ExperimentResults, title: str, path: str) -> Column:
    """Return any figure of the rows. A row may lack the figure's group."""
    group = path.removeprefix("groups.").rpartition(".")[0]
    runs_of_rows = ([run for run in runs if not group or group in run.groups] for runs in results.runs_of_rows)
    return Column(title, [Cell(summarize_figure(path, runs), len(runs)) for runs in runs_of_rows])


def _columns(results: ExperimentResults) -> Iterator[Column]:
    summaries = results.summaries
    for title in dict.fromkeys(title for summary in summaries for title in summary.figures):
        yield Column(title, [Cell(summary.figures.get(title, _ABSENT), len(summary.rows)) for summary in summaries])
    for title in dict.fromkeys(title for run in results.rows for title in run.given_figures):
        values = (runs[0].given_figures[title] for runs in results.runs_of_rows)
        figures = (_ABSENT if n is None else FigureRange("", str(n), n, n, n, measured=1) for n in values)
        yield Column(title, [Cell(figure, 1) for figure in figures])
    for path, title in _further_titles(results).items():
        yield measure_column(results, title, path)


def _further_titles(results: ExperimentResults) -> dict[str, str]:
    """Return the titles of the harms and pauses that a row has had without a column for them, by their paths."""
    further: dict[str, str] = {}
    for summary, runs in zip(results.summaries, results.runs_of_rows, strict=True):
        shown = {figure.path for figure in summary.figures.values()}
        for run in runs:
            titles = dict(_HARMS_OF_WRITES)
            for group in run.groups:
                titles |= {f"groups.{group}.{name}": f"{group}: {title}" for name, title in _HARMS_OF_GROUPS.items()}
            for stall in run.stalls:
                if stall.group is None:
                    titles["longest_pause_s"] = "pause of writes (s)"
                else:
                    titles[f"groups.{stall.group}.longest_pause_s"] = f"{stall.group}: pause (s)"
            further |= {path: title for path, title in titles.items() if path not in shown and metric_value(run, path)}
    return further
