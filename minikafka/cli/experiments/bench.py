"""`minikafka bench run`: runs the rows of an experiment, and reports them."""

from __future__ import annotations

import json
import platform
import signal
import sys
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from importlib import metadata
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from minikafka import __version__
from minikafka.bench.comparison import compare_rows, describe_method, summarize_row
from minikafka.bench.experiment import Experiment, ExperimentFailed
from minikafka.bench.figures import format_metric, metric_paths_by_column_title, metric_value, unmet_expectations
from minikafka.bench.file.sweep import SweepRow, parse_and_expand_sweep
from minikafka.bench.report.labels import varying_titles
from minikafka.bench.results import ExperimentResults, ExperimentRow
from minikafka.bench.row_process import run_row, run_rows_on_dask
from minikafka.bench.virtual_rows import run_virtual_rows
from minikafka.cli.arguments.parsing import check_output_path
from minikafka.cli.experiments.bench_output import format_settings_as_prefix, print_results
from minikafka.cli.terminal.failures import UsageFailed, translate_errors
from minikafka.cli.terminal.output import print_to_stderr, progress_bar
from minikafka.cli.terminal.running import interrupt_on_signals
from minikafka.core.base.words import escape_control_characters, format_count
from minikafka.harness.passwords import make_password_masker, mask_passwords_in_json
from minikafka.harness.user_files import read_text
from minikafka.system import discard_buffered_stdout, is_closed_pipe

_SEEDS_REPEAT_ONE_TIMING = (
    "The faults have fixed times, so every seed meets the periodic checks, heartbeats and commits at the same point, "
    "and the rows agree more than production would. To vary that too, replace the sweep over seed with runs = 5."
)


class _Run(NamedTuple):
    """The index of a row in the sweep, and the number of one of its runs."""

    row: int
    number: int


@dataclass(frozen=True, slots=True)
class OutputOptions:
    """The values of `--json`, `--report`, `--chart` and `--explain`."""

    json: str | None = None
    report: str | None = None
    chart: str | None = None
    explains: bool = False


@dataclass(frozen=True, slots=True)
class RunOptions:
    """The values of `--virtual`, `--only-run`, `--jobs` and `--scheduler`."""

    is_virtual: bool = False
    only_run: int | None = None
    jobs: int | None = None
    scheduler: str | None = None


def run_experiment_file(
    command: str, file: Path, changes: Mapping[str, Any], output: OutputOptions, options: RunOptions
) -> ExperimentResults:
    """Check a file and the targets of the reports, and then run all rows.

    After a failure or a signal, the results have the rows that had finished.

    Raises:
        UsageFailed: the file or an option has a mistake.
    """
    with translate_errors(command):
        _check_report_paths(output)
        text = read_text(file, "FILE")
        sweep = parse_and_expand_sweep(text, file, changes, is_virtual=options.is_virtual)
        runs = _order_runs(sweep, options.only_run)
    _reject_impossible_parallel_runs(command, sweep, options)
    progress = _SweepProgress(sweep, runs)
    with interrupt_on_signals() as signals:
        try:
            progress.run_all(options)
        except KeyboardInterrupt:
            signals.append(signal.SIGINT)
            progress.failure = f"interrupted after {len(progress.rows)} of {len(runs)} {progress.unit}"
    rows = progress.rows
    results = msgspec.structs.replace(
        _assemble_results(file, text, sweep, rows, is_virtual=options.is_virtual),
        signal=int(next(iter(signals), 0)),
        failure=progress.failure,
        left_behind=progress.left_behind,
    )
    _hide_passwords(
        results, changes, make_password_masker(_texts_with_possible_passwords([row.experiment for row in sweep]))
    )
    # From the masked settings.
    _summarize_and_compare(results, sweep, sorted(rows), compares=options.only_run is None)
    return results


class _SweepProgress:
    """Runs a sweep, and keeps what has finished so far.

    Attributes:
        unit: what the progress counts.
        failure: why the remaining runs did not take place.
        left_behind: the changes of the user's cluster that are not undone.
    """

    def __init__(self, sweep: Sequence[SweepRow], runs: Sequence[_Run]) -> None:
        self._sweep = sweep
        self._runs = runs
        self._varying = varying_titles([_settings_by_short_name(row) for row in sweep])
        self._experiments = [sweep[run.row].experiment_of_run(run.number) for run in runs]
        self._show: Callable[[int, str], None] = lambda done, text: None
        self.unit = "runs" if len(runs) > len(sweep) else "rows"
        self.rows: dict[_Run, ExperimentRow] = {}
        self.failure = ""
        self.left_behind: list[str] = []

    def run_all(self, options: RunOptions) -> None:
        """Run until the end of the sweep, or until a run fails."""
        with _show_progress(len(self._runs)) as self._show:
            if options.scheduler is not None:
                self._run_on_dask(options.is_virtual, options.scheduler)
            elif options.is_virtual:
                self._run_in_parallel(options.jobs)
            else:
                self._run_one_after_the_other()

    def _run_on_dask(self, is_virtual: bool, scheduler: str) -> None:
        try:
            for index, row in run_rows_on_dask(self._experiments, is_virtual, scheduler):
                self.rows[self._runs[index]] = row
                self._show(len(self.rows), self.unit)
        except ExperimentFailed as error:
            self.failure = str(error)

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
                self.rows[self._runs[index]] = outcome
                while oldest < len(self._runs) and self._runs[oldest] in self.rows:
                    oldest += 1

    def _run_one_after_the_other(self) -> None:
        """Runs on sockets would disturb each other."""
        for index, experiment in enumerate(self._experiments):
            try:
                self.rows[self._runs[index]] = run_row(experiment, False, partial(self._on_news, index))
            except ExperimentFailed as error:
                self._fail(index, error)
            if self.failure or self.left_behind:
                return

    def _on_news(self, index: int, news: str | list[str]) -> None:
        if isinstance(news, list):
            self.left_behind = news
        else:
            self._show(len(self.rows), _run_label(self._sweep, self._runs[index], self._varying) + news)

    def _fail(self, index: int, error: ExperimentFailed) -> None:
        """Keep only the runs before the failed one, so that the results do not depend on `--jobs`."""
        self.failure = f"{_run_label(self._sweep, self._runs[index])}{error}"
        self.rows = {run: self.rows[run] for run in self._runs[:index]}


def _order_runs(sweep: Sequence[SweepRow], only_run: int | None) -> list[_Run]:
    """Let the rows take turns, so that a machine that slows down does not look like a difference between them."""
    runs = [_Run(index, n) for index, row in enumerate(sweep) for n in range(1, (row.experiment.runs or 1) + 1)]
    if only_run is None:
        return sorted(runs, key=lambda run: run.number)
    if only_run > (most := max(run.number for run in runs)):
        raise ValueError(f"there is no run {only_run}, because a row has {format_count(most, 'run')}: add --runs")
    return [run for run in runs if run.number == only_run]


def _summarize_and_compare(
    results: ExperimentResults, sweep: Sequence[SweepRow], finished: Sequence[_Run], *, compares: bool
) -> None:
    """Add the summaries and the comparisons. `finished` has the run of each of the results' rows."""
    indexes: dict[int, list[int]] = {}
    for index, run in enumerate(finished):
        indexes.setdefault(run.row, []).append(index)
    results.summaries = [
        summarize_row(results.rows, own, metric_paths_by_column_title(sweep[row].experiment))
        for row, own in indexes.items()
    ]
    if compares and any(row.experiment.runs is not None for row in sweep):
        results.comparisons = compare_rows(results, [sweep[row].position for row in indexes])
        results.comparison_method = describe_method(results.comparisons)


def _hide_passwords(results: ExperimentResults, changes: Mapping[str, Any], mask: Callable[[str], str]) -> None:
    """Add the values of `--set`, and mask each text that repeats the user's settings."""
    results.source = mask(results.source)
    results.failure = mask(results.failure)
    results.left_behind = mask_passwords_in_json(results.left_behind, mask)
    results.changes = [
        f"{key}={json.dumps(value, default=str)}" for key, value in mask_passwords_in_json(dict(changes), mask).items()
    ]
    for row in results.rows:
        row.settings, row.setting, row.notes = mask_passwords_in_json([row.settings, row.setting, row.notes], mask)


def _texts_with_possible_passwords(experiments: Sequence[Experiment]) -> Iterator[str]:
    """Yield the settings and commands of a file that may have a password."""
    for experiment in experiments:
        yield from experiment.cluster.commands.values()
        tables: list[Mapping[str, object]] = [experiment.cluster.client_config, experiment.cluster.config]
        for plan in (*experiment.producers, *experiment.consumers):
            tables += [plan.config, plan.env]
            yield from plan.command
        yield from (f"{name}={value}" for table in tables for name, value in table.items())


def print_results_and_write_reports(
    command: str,
    results: ExperimentResults,
    output: OutputOptions,
    content: dict[str, Any] | None = None,
    *,
    bars: tuple[str, str] | None = None,
    text_columns: Sequence[str] = (),
) -> int:
    """Print the results and write the files; return the exit code.

    Args:
        content: the content of the JSON file, in place of the results.
        bars: the title and path of a figure that the chart shows, not the writes over time.
        text_columns: see `print_results`.
    """
    lines = [f"{command}: {' '.join(results.failure.split())}"] if results.failure else []
    if results.left_behind:
        lines.append(f"{command}: your cluster is not as it was before:")
        lines += [f"  {leftover}" for leftover in results.left_behind]
    try:
        with translate_errors(command):
            if results.rows:
                _write_report_files(results, output, content, bars)
    finally:
        try:
            if results.rows:
                print_results(results, explains=output.explains, text_columns=text_columns)
                sys.stdout.flush()
        except OSError as error:
            # Neither a closed pipe nor a closed terminal may turn a failure into exit code 0.
            if not (is_closed_pipe(error) or results.signal):
                raise
            discard_buffered_stdout()
        finally:
            with suppress(OSError):
                for line in lines:
                    print_to_stderr(line)
    has_failed = bool(lines) or any(row.unmet or row.violations for row in results.rows)
    return 128 + results.signal if results.signal else int(has_failed)


def _write_report_files(
    results: ExperimentResults, output: OutputOptions, content: object, bars: tuple[str, str] | None
) -> None:
    from minikafka.bench.report import charts, page

    if output.json is not None:
        data = msgspec.json.encode(results.as_dict() if content is None else content)
        Path(output.json).write_bytes(msgspec.json.format(data) + b"\n")
    if output.report is not None:
        Path(output.report).write_text(page.render_results_page(results), "utf-8")
    if output.chart is not None:
        chart = charts.render_bar_chart(results, *bars) if bars else charts.render_timeline_chart(results)
        Path(output.chart).write_text(chart, "utf-8")


@contextmanager
def _show_progress(total: int) -> Iterator[Callable[[int, str], None]]:
    """Show on a terminal how many rows are done, and what happens now."""
    if not sys.stderr.isatty():
        yield lambda done, text: None
        return
    with progress_bar() as progress:
        task = progress.add_task("starting", total=total)
        yield lambda done, text: progress.update(task, completed=done, description=escape_control_characters(text))


def _settings_by_short_name(row: SweepRow) -> dict[str, str]:
    """Return the values of a row by short titles: `acks` for `producers.config.acks`."""
    short = {key: key.partition("config.")[2] or key.rpartition(".")[2] for key in row.settings}
    uses = Counter(short.values())
    return {
        short[key] if uses[short[key]] == 1 else key: _format_setting_value(value)
        for key, value in row.settings.items()
    }


def _format_setting_value(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value, default=str)


def _run_label(sweep: Sequence[SweepRow], run: _Run, titles: Sequence[str] | None = None) -> str:
    """Return the settings with these titles, or all of them, and the number of the run."""
    row = sweep[run.row]
    setting = {
        title: value for title, value in _settings_by_short_name(row).items() if titles is None or title in titles
    }
    return format_settings_as_prefix(setting) + ("" if row.experiment.runs is None else f"run {run.number}: ")


def _check_report_paths(output: OutputOptions) -> None:
    for option in ("json", "report", "chart"):
        check_output_path(f"--{option}", getattr(output, option))


def _reject_impossible_parallel_runs(command: str, sweep: Sequence[SweepRow], options: RunOptions) -> None:
    if options.scheduler is not None and any(row.experiment.cluster.bootstrap_servers for row in sweep):
        raise UsageFailed(command, "rows on Dask would share your cluster: leave out --engine")
    if options.jobs is not None and options.scheduler is not None:
        raise UsageFailed(command, "Dask uses all threads of its workers: leave out --jobs")
    if options.jobs not in (None, 1) and not options.is_virtual:
        raise UsageFailed(command, "runs on sockets would disturb each other: add --virtual, or leave out --jobs")


def _assemble_results(
    file: Path, text: str, sweep: Sequence[SweepRow], rows: Mapping[_Run, ExperimentRow], *, is_virtual: bool
) -> ExperimentResults:
    columns: dict[str, str] = {}
    versions = {"python": platform.python_version(), "minikafka": __version__}
    for sweep_row in sweep:
        columns |= metric_paths_by_column_title(sweep_row.experiment)
        plans = (*sweep_row.experiment.producers, *sweep_row.experiment.consumers)
        versions |= {p.client: metadata.version(p.client) for p in plans if not p.command}
    has_seeds = len({row.experiment.seed for row in sweep}) > 1
    for (index, number), row in rows.items():
        row.run = number
        if has_seeds and _repeats_one_timing(sweep[index].experiment):
            row.conditions.append(_SEEDS_REPEAT_ONE_TIMING)
        row.settings = sweep[index].settings
        row.setting = _settings_by_short_name(sweep[index])
        own = metric_paths_by_column_title(sweep[index].experiment)
        row.figures = {
            title: format_metric(path, metric_value(row, own[title]) if title in own else None)
            for title, path in columns.items()
        }
        row.unmet = unmet_expectations(sweep[index].experiment, row)
    title = sweep[0].experiment.title or file.stem
    ordered = [rows[run] for run in sorted(rows)]
    return ExperimentResults(title, file.stem, ordered, source=text, versions=versions, is_virtual=is_virtual)


def _repeats_one_timing(experiment: Experiment) -> bool:
    """Return True if a fault comes at the same moment of every run."""
    faults = experiment.faults
    if experiment.runs is not None or not faults:
        return False
    return any(step.at is not None for step in faults) or not isinstance(faults[0].after, list)
