"""Runs the seeds of a job on the machines of an existing Dask cluster.

Each Dask worker starts its own worker process (`run_seeds`), so a seed gives the same run as on
the local machine.
"""

from __future__ import annotations

import sys
from collections.abc import Generator, Sequence
from dataclasses import asdict
from importlib import import_module
from importlib.util import find_spec
from typing import Any

from minikafka.sim.runner.job import Job, JobRefused, Report
from minikafka.sim.runner.seed_runner import WorkerFailed, run_seeds

__all__ = ["run_seeds_on_dask"]

CONNECT_S = 10.0
SHARES = 4
"""Tasks per thread of the cluster. More tasks balance the load better, but each task takes
seconds to start.
"""
SHARE_SEEDS_MAX = 20
"""The most seeds in a task. A task reports all its seeds at its end, and the caller may need
only the first seeds.
"""


def run_seeds_on_dask(job: Job, seeds: Sequence[int], scheduler: str) -> Generator[Report]:
    """Run seeds and yield their reports when they are ready, as `run_seeds` does.

    Closing the generator cancels the tasks that have not started.

    Args:
        scheduler: address of the Dask scheduler, e.g. "tcp://10.0.0.5:8786".

    Raises:
        JobRefused: the job's options are invalid.
        WorkerFailed: the package `distributed` is missing, the scheduler cannot be reached, or a
            worker cannot run the job.
    """
    if find_spec("distributed") is None:
        raise WorkerFailed("Dask is not installed; run: pip install 'minikafka[dask]'")
    distributed: Any = import_module("distributed")  # much of it has no type annotations
    try:
        if not scheduler.startswith("inproc:"):
            distributed.comm.get_address_host_port(scheduler, strict=True)
        client = distributed.Client(scheduler, timeout=CONNECT_S, set_as_default=False)
    except (OSError, ValueError) as error:
        raise WorkerFailed(f"no Dask scheduler answers at {scheduler}: {error}") from error
    with client:
        threads = sum(client.nthreads().values())
        if not threads:
            raise WorkerFailed(f"the Dask cluster at {scheduler} has no workers")
        size = min(max(1, len(seeds) // (threads * SHARES)), SHARE_SEEDS_MAX)
        parts = [list(seeds[start : start + size]) for start in range(0, len(seeds), size)]
        # With `pure=False`, Dask runs a repeated request again instead of reusing its result.
        futures = client.map(_run_part, parts, job=asdict(job), path=sys.path, pure=False)
        try:
            for future in distributed.as_completed(futures, loop=client.loop):
                yield from _reports(future)
        finally:
            client.cancel(futures)


def _run_part(seeds: list[int], job: dict[str, Any], path: list[str]) -> list[dict[str, Any]]:
    """Run seeds on a Dask worker; return their reports."""
    # On machines that share files, the worker finds the modules of the caller's directory.
    sys.path += [entry for entry in path if entry and entry not in sys.path]
    return [report.as_dict() for report in run_seeds(Job(**job), seeds, jobs=1)]


def _reports(future: Any) -> list[Report]:
    try:
        return [Report.from_dict(each) for each in future.result()]
    except (JobRefused, WorkerFailed):
        raise
    except Exception as error:
        where = f"a Dask worker cannot run the job: {type(error).__name__}: {error}"
        hint = "install the same versions of minikafka and of the application on all machines"
        raise WorkerFailed(f"{where}; {hint}") from error
