"""Runs the rows of an experiment file: one after the other, on all cores, or on Dask."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from minikafka.bench.experiment import ExperimentFailed
from minikafka.bench.file.sweep import SweepRow, parse_and_expand_sweep
from minikafka.bench.labels import format_settings_as_prefix, varying_titles
from minikafka.bench.results import ExperimentResults, ExperimentRow
from minikafka.bench.row_process import run_row, run_rows_on_dask
from minikafka.bench.sweep_results import Run, complete_results, settings_by_short_name
from minikafka.bench.virtual_rows import run_virtual_rows
from minikafka.core.base.words import format_count


@dataclass(frozen=True, slots=True)
class RunOptions:
    """The values of `--virtual`, `--only-run`, `--jobs` and `--scheduler`."""

    is_virtual: bool = False
    only_run: int | None = None
    jobs: int | None = None
    scheduler: str | None = None


class SweepRun:
    """Runs the sweep of a file, and keeps what has finished so far.

    Args:
        text: the content of the file.
        changes: the values of `--set`, by their keys.

    Raises:
        ValueError: the file or an option has a mistake.
    """

    def __init__(self, text: str, file: Path, changes: Mapping[str, Any], options: RunOptions) -> None:
        self._text = text
        self._file = file
        self._changes = changes
        self._options = options
        self._sweep = sweep = parse_and_expand_sweep(text, file, changes, is_virtual=options.is_virtual)
        self._runs = runs = _order_runs(sweep, options.only_run)
        _reject_impossible_parallel_runs(sweep, options)
        self._varying = varying_titles([settings_by_short_name(row) for row in sweep])
        self._experiments = [sweep[run.row].experiment_of_run(run.number) for run in runs]
        self._show: Callable[[int, str], None] = lambda done, text: None
        self._unit = "runs" if len(runs) > len(sweep) else "rows"
        self._rows: dict[Run, ExperimentRow] = {}
        self._failure = ""
        self._left_behind: list[str] = []

    @property
    def run_count(self) -> int:
        """The number of runs of all rows together."""
        return len(self._runs)

    def run_all(self, show_progress: Callable[[int, str], None] = lambda done, text: None) -> None:
        """Run until the end of the sweep, or until a run fails.

        Args:
            show_progress: gets the number of finished runs, and what happens now.
        """
        self._show = show_progress
        options = self._options
        if options.scheduler is not None:
            self._run_on_dask(options.is_virtual, options.scheduler)
        elif options.is_virtual:
            self._run_in_parallel(options.jobs)
        else:
            self._run_one_after_the_other()

    def mark_interrupted(self) -> None:
        """Record that a signal is the reason why the remaining runs did not take place."""
        self._failure = f"interrupted after {len(self._rows)} of {len(self._runs)} {self._unit}"

    def assemble_results(self) -> ExperimentResults:
        """Return the results of the runs that have finished. Call this only once."""
        results = ExperimentResults(
            title=self._sweep[0].experiment.title or self._file.stem,
            benchmark=self._file.stem,
            rows=[],
            is_virtual=self._options.is_virtual,
            source=self._text,
            failure=self._failure,
            left_behind=self._left_behind,
        )
        complete_results(results, self._sweep, self._rows, self._changes, compares=self._options.only_run is None)
        return results

    def _run_on_dask(self, is_virtual: bool, scheduler: str) -> None:
        try:
            for index, row in run_rows_on_dask(self._experiments, is_virtual, scheduler):
                self._rows[self._runs[index]] = row
                self._show(len(self._rows), self._unit)
        except ExperimentFailed as error:
            self._failure = str(error)

    def _run_in_parallel(self, jobs: int | None) -> None:
        def show_oldest_run(index: int, text: str) -> None:
            if index == oldest:
                self._on_news(index, text)

        oldest = 0
        with closing(run_virtual_rows(self._experiments, jobs=jobs, on_progress=show_oldest_run)) as outcomes:
            for index, outcome in outcomes:
                if isinstance(outcome, ExperimentFailed):
                    self._fail(index, outcome)
                    return
                self._rows[self._runs[index]] = outcome
                while oldest < len(self._runs) and self._runs[oldest] in self._rows:
                    oldest += 1

    def _run_one_after_the_other(self) -> None:
        """Runs on sockets would disturb each other."""
        for index, experiment in enumerate(self._experiments):
            try:
                self._rows[self._runs[index]] = run_row(experiment, False, partial(self._on_news, index))
            except ExperimentFailed as error:
                self._fail(index, error)
            if self._failure or self._left_behind:
                return

    def _on_news(self, index: int, news: str | list[str]) -> None:
        if isinstance(news, list):
            self._left_behind = news
        else:
            self._show(len(self._rows), _run_label(self._sweep, self._runs[index], self._varying) + news)

    def _fail(self, index: int, error: ExperimentFailed) -> None:
        """Keep only the runs before the failed one, so that the results do not depend on `--jobs`."""
        self._failure = f"{_run_label(self._sweep, self._runs[index])}{error}"
        self._rows = {run: self._rows[run] for run in self._runs[:index]}


def _order_runs(sweep: Sequence[SweepRow], only_run: int | None) -> list[Run]:
    """Let the rows take turns, so that a machine that slows down does not look like a difference between them."""
    runs = [Run(index, n) for index, row in enumerate(sweep) for n in range(1, (row.experiment.runs or 1) + 1)]
    if only_run is None:
        return sorted(runs, key=lambda run: run.number)
    if only_run > (most := max(run.number for run in runs)):
        raise ValueError(f"there is no run {only_run}, because a row has {format_count(most, 'run')}: add --runs")
    return [run for run in runs if run.number == only_run]


def _run_label(sweep: Sequence[SweepRow], run: Run, titles: Sequence[str] | None = None) -> str:
    """Return the settings with these titles, or all of them, and the number of the run."""
    row = sweep[run.row]
    setting = {
        title: value for title, value in settings_by_short_name(row).items() if titles is None or title in titles
    }
    return format_settings_as_prefix(setting) + ("" if row.experiment.runs is None else f"run {run.number}: ")


def _reject_impossible_parallel_runs(sweep: Sequence[SweepRow], options: RunOptions) -> None:
    if options.scheduler is not None and any(row.experiment.cluster.bootstrap_servers for row in sweep):
        raise ValueError("rows on Dask would share your cluster: leave out --engine")
    if options.jobs is not None and options.scheduler is not None:
        raise ValueError("Dask uses all threads of its workers: leave out --jobs")
    if options.jobs not in (None, 1) and not options.is_virtual:
        alternative = "add --virtual, or " if sweep[0].experiment.accepts_virtual else ""
        raise ValueError(f"runs on sockets would disturb each other: {alternative}leave out --jobs")
