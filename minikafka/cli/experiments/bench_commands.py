"""The work of each command of `minikafka bench`."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from minikafka.bench.file.built_in_files import built_in_experiment_files
from minikafka.bench.sweep_run import RunOptions
from minikafka.cli.arguments.parsing import parse_choice
from minikafka.cli.experiments.bench import OutputOptions, print_results_and_write_reports, run_experiment_file
from minikafka.cli.experiments.bench_built_in import parse_set_options, read_experiment_title, run_built_in_experiment
from minikafka.cli.experiments.engines import resolve_dask_scheduler
from minikafka.cli.terminal.failures import translate_errors
from minikafka.cli.terminal.output import show_lines, show_text


def list_built_in_experiments() -> int:
    """Print the name and the question of each built-in experiment."""
    for name, file in built_in_experiment_files().items():
        show_text(f"{name:17} {read_experiment_title(file)}")
    show_lines(
        [
            "",
            "Run one:       minikafka bench failover",
            "Copy one:      minikafka bench show failover > mine.toml",
            "Run your own:  minikafka bench run mine.toml --report mine.html",
        ]
    )
    return 0


def print_built_in_experiment(name: str) -> int:
    """Print the file of a built-in experiment."""
    files = built_in_experiment_files()
    with translate_errors("minikafka bench show"):
        show_lines(files[parse_choice("NAME", name, list(files))].read_text("utf-8").splitlines())
    return 0


def run_file(file: Path, engine: str | None, scheduler: str | None, **options: Any) -> int:
    """Run an experiment file; return the exit code."""
    command = "minikafka bench run"
    output = _output_options(options)
    with translate_errors(command):
        changes = parse_set_options(_settings(options))
    run_options = _run_options(options, resolve_dask_scheduler(command, engine, scheduler))
    results = run_experiment_file(command, file, changes, output, run_options)
    return print_results_and_write_reports(command, results, output)


def run_built_in(name: str, seed: int, **options: Any) -> int:
    """Run a built-in experiment; return the exit code."""
    output = _output_options(options)
    return run_built_in_experiment(seed, _settings(options), output, _run_options(options), name, options)


def _output_options(options: dict[str, Any]) -> OutputOptions:
    return OutputOptions(options["json_file"], options["report"], options["chart"], options["explain"])


def _run_options(options: dict[str, Any], scheduler: str | None = None) -> RunOptions:
    return RunOptions(options["virtual"], options["only_run"], options["jobs"], scheduler)


def _settings(options: dict[str, Any]) -> Sequence[str]:
    return [*options["settings"], *([] if options["runs"] is None else [f"runs={options['runs']}"])]
