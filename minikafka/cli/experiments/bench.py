"""`minikafka bench run`: shows the progress of a sweep, prints its results and writes its reports."""

import signal
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import msgspec

from minikafka.bench.results import ExperimentResults
from minikafka.bench.sweep_run import RunOptions, SweepRun
from minikafka.cli.arguments.parsing import check_output_path
from minikafka.cli.experiments.bench_output import print_results
from minikafka.cli.terminal.failures import translate_errors
from minikafka.cli.terminal.output import print_to_stderr, progress_bar
from minikafka.cli.terminal.running import interrupt_on_signals
from minikafka.core.base.words import escape_control_characters
from minikafka.harness.user_files import read_text
from minikafka.system import discard_buffered_stdout, is_closed_pipe
lazy from minikafka.bench.report import charts, page


@dataclass(frozen=True, slots=True)
class OutputOptions:
    """The values of `--json`, `--report`, `--chart` and `--explain`."""

    json: str | None = None
    report: str | None = None
    chart: str | None = None
    explains: bool = False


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
        sweep = SweepRun(read_text(file, "FILE"), file, changes, options)
    with interrupt_on_signals() as signals:
        try:
            with _show_progress(sweep.run_count) as show:
                sweep.run_all(show)
        except KeyboardInterrupt:
            signals.append(signal.SIGINT)
            sweep.mark_interrupted()
    results = sweep.assemble_results()
    results.signal = int(next(iter(signals), 0))
    return results


def print_results_and_write_reports(command: str, results: ExperimentResults, output: OutputOptions) -> int:
    """Print the results and write the files; return the exit code."""
    lines = [f"{command}: {' '.join(results.failure.split())}"] if results.failure else []
    if results.left_behind:
        lines.append(f"{command}: your cluster is not as it was before:")
        lines += [f"  {leftover}" for leftover in results.left_behind]
    try:
        with translate_errors(command):
            if results.rows:
                _write_report_files(results, output)
    finally:
        try:
            if results.rows:
                print_results(results, explains=output.explains)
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


def _write_report_files(results: ExperimentResults, output: OutputOptions) -> None:
    if output.json is not None:
        data = msgspec.json.encode(results.as_dict())
        Path(output.json).write_bytes(msgspec.json.format(data) + b"\n")
    if output.report is not None:
        Path(output.report).write_text(page.render_results_page(results), "utf-8")
    if output.chart is not None:
        Path(output.chart).write_text(charts.render_chart(results), "utf-8")


@contextmanager
def _show_progress(total: int) -> Iterator[Callable[[int, str], None]]:
    """Show on a terminal how many rows are done, and what happens now."""
    if not sys.stderr.isatty():
        yield lambda done, text: None
        return
    with progress_bar() as progress:
        task = progress.add_task("starting", total=total)
        yield lambda done, text: progress.update(task, completed=done, description=escape_control_characters(text))


def _check_report_paths(output: OutputOptions) -> None:
    for option in ("json", "report", "chart"):
        check_output_path(f"--{option}", getattr(output, option))
