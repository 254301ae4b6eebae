"""`minikafka check APP`: find out what an aiokafka application loses or repeats under faults."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

from minikafka.check.simulated.application_check import ApplicationCheck, CheckImpossible
from minikafka.cli.check_options import COMMAND, CheckOptions
from minikafka.cli.engines import run_on
from minikafka.cli.failures import UsageFailed
from minikafka.cli.output import show_note
from minikafka.sim.runner.job import JobRefused
from minikafka.sim.runner.seed_runner import WorkerFailed

__all__ = ["check"]


def check(application: str, options: CheckOptions, scheduler: str | None = None) -> int:
    """Run the application with many seeds; return 1 if a record was lost, repeated or left.

    With the address of a Dask `scheduler`, the runs take place on its machines.
    """
    module, colon, function = application.partition(":")
    application = f"{module.removesuffix('.py')}{colon}{function}"
    checked = ApplicationCheck(
        application,
        topics=options.topics,
        records=options.records,
        outputs=options.outputs,
        accept_repeats=options.at_least_once,
        config=options.configs,
        engine=partial(run_on, scheduler),
    )
    with _failures(), options.progress() as advance:
        if options.seed is None:
            outcome = checked.run(options.runs, advance)
        else:
            outcome = checked.run_seed(options.seed)
    for broken, why in outcome.broken.items():
        show_note(f"seed {broken} has no verdict: {why}")
    return options.report(outcome.findings, outcome.runs, application=[application])


@contextmanager
def _failures() -> Iterator[None]:
    """Let workers import from the current directory; turn failures into exit code 2.

    Exit code 1 always means that something was found.
    """
    here = os.getcwd()
    if here not in sys.path:
        sys.path.insert(0, here)
    try:
        yield
    except (CheckImpossible, JobRefused, WorkerFailed) as error:
        raise UsageFailed(COMMAND, str(error)) from error
