"""Runs rows in virtual time on the workers of `sim.runner`, several at a time.

Each run is one seed of a job, whose number is the run's index. It starts from the state of a worker
that has imported everything, so its result depends only on its experiment.
"""

import logging
from collections.abc import Generator, Sequence
from contextlib import closing
from itertools import takewhile

from msgspec import json

from minikafka.bench.experiment import Experiment, ExperimentFailed
from minikafka.bench.results import ExperimentRow
from minikafka.sim.runner.job import Job, Report
from minikafka.sim.runner.seed_runner import WorkerFailed, run_seeds
from minikafka.sim.runner.worker import OnProgress, report_progress
lazy from minikafka.bench.run.row_run import run_virtually
lazy from minikafka.core.base.errors import KafkaError

# Built at import: msgspec before 0.23 can crash if two threads decode a type for the first time.
_EXPERIMENTS = json.Decoder(Experiment)
_ROWS = json.Decoder(ExperimentRow)
_JOB = Job(f"{__name__}:_run_in_worker", imports=("aiokafka", "minikafka.bench.run.row_run", "minikafka.sim.scenario"))
_FAILED = "experiment"
_PROCESSOR_LIMIT_S = 8 * 86_400.0
"""A run has no limit of its own. This is nearly the longest time for which the runner can wait."""


def run_virtual_rows(
    experiments: Sequence[Experiment], *, jobs: int | None, on_progress: OnProgress
) -> Generator[tuple[int, ExperimentRow | ExperimentFailed]]:
    """Yield the index and the row of each run when it is ready. Closing the generator ends all processes.

    If runs fail, the failure with the lowest index comes last, after the rows of all runs before it.

    Args:
        jobs: the number of runs at a time; None for one per core.
    """
    unfinished = dict.fromkeys(range(len(experiments)))
    failures: dict[int, str] = {}
    reports = run_seeds(
        _JOB,
        takewhile(lambda _: not failures, range(len(experiments))),
        jobs=jobs,
        processor_limit_s=_PROCESSOR_LIMIT_S,
        options_of=lambda index: {"experiment": json.encode(experiments[index]).decode()},
        on_progress=on_progress,
    )
    try:
        with closing(reports):
            for report in reports:
                if report.ok:
                    del unfinished[report.seed]
                    yield report.seed, _ROWS.decode(report.text)
                else:
                    failures[report.seed] = _describe_failure(report)
                if next(iter(unfinished), None) in failures:
                    break
    except WorkerFailed as error:
        failures.setdefault(next(iter(unfinished), len(experiments) - 1), f"the run ended early: {error}")
    if failures:
        first = min(failures)
        yield first, ExperimentFailed(failures[first])


def _describe_failure(report: Report) -> str:
    if report.violations == [_FAILED]:
        return report.text
    if report.violations == ["crash"]:
        return f"the run ended early, because {report.text}"
    return f"the run ended early:\n{report.text}"


def _run_in_worker(index: int, trace_file: str | None = None, *, experiment: str) -> Report:
    """Run one experiment. The text of the report is its row as JSON, or the reason for its failure."""
    # The brokers would warn about files and commands that exist only in the simulation.
    logging.getLogger("minikafka").setLevel(logging.CRITICAL)
    try:
        row = run_virtually(_EXPERIMENTS.decode(experiment), lambda news: report_progress(str(news)))
    except (ExperimentFailed, KafkaError, OSError, ValueError) as error:
        return Report(index, violations=[_FAILED], text=str(error))
    return Report(index, text=json.encode(row).decode())
