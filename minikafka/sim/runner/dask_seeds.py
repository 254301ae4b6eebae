"""Runs the seeds of a job on the machines of an existing Dask cluster.

Each Dask worker starts its own worker process (`run_seeds`), so a seed gives the same run as on
the local machine.
"""

import logging
import os
import sys
import threading
import time
from collections.abc import Callable, Generator, Iterator, Sequence
from concurrent.futures import CancelledError, Future
from contextlib import closing, contextmanager, suppress
from dataclasses import asdict
from functools import partial
from importlib import import_module
from importlib.util import find_spec
from typing import Any

from minikafka.core.base.extras import install_instruction
from minikafka.sim.runner.job import Job, JobRefused, Report
from minikafka.sim.runner.seed_runner import WorkerFailed, run_seeds

CONNECT_S = 10.0
POLL_S = 0.5
RETURN_S = 10.0
"""The time in which a cluster without workers must get one back; a nanny restarts its worker."""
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
        scheduler: address of the Dask scheduler, e.g. "10.0.0.5:8786" or "tls://10.0.0.5:8786".

    Raises:
        JobRefused: the job's options are invalid.
        WorkerFailed: the package `distributed` is missing, the scheduler cannot be reached, or a
            worker cannot run the job.
    """
    with connect_to_dask(scheduler) as cluster:
        size = min(max(1, len(seeds) // (cluster.threads * SHARES)), SHARE_SEEDS_MAX)
        parts = [list(seeds[start : start + size]) for start in range(0, len(seeds), size)]
        # Dask would store a large keyword argument under its name, for the jobs of all clients.
        task = partial(_run_seed_chunk, job=asdict(job), path=_caller_import_paths())
        with closing(cluster.map_unordered(task, parts)) as results:
            for _, reports in results:
                yield from map(Report.from_dict, reports)


@contextmanager
def connect_to_dask(scheduler: str) -> Iterator[DaskCluster]:
    """Connect to a Dask cluster.

    Raises:
        WorkerFailed: `distributed` is missing, or the cluster does not answer, has no workers, or loses its scheduler.
    """
    if find_spec("distributed") is None:
        raise WorkerFailed(f"Dask is not installed; {install_instruction('dask')}")
    distributed: Any = import_module("distributed")  # much of it has no type annotations
    try:
        if not scheduler.startswith("inproc:"):
            distributed.comm.get_address_host_port(scheduler)  # the client would wait for an invalid address
        client = _create_client(distributed, scheduler)
    except (OSError, ValueError) as error:
        raise WorkerFailed(f"no Dask scheduler answers at {scheduler}: {error}") from error
    # Dask logs a traceback at the level INFO if the scheduler dies just before a write.
    with _filtered_log("distributed.batched", lambda record: record.levelno > logging.INFO), client:
        try:
            yield DaskCluster(client, scheduler)
        except Exception as error:
            # Without its scheduler, each call of the client fails in another way.
            if client.status == "running":
                raise
            # The client is trying to reconnect, and would log tracebacks for the cancelled attempt.
            with _filtered_log("distributed.client", lambda _: False):
                client.close()
            raise _scheduler_gone_error(scheduler) from error


@contextmanager
def _filtered_log(name: str, is_kept: Callable[[logging.LogRecord], bool]) -> Iterator[None]:
    logger = logging.getLogger(name)
    logger.addFilter(is_kept)
    try:
        yield
    finally:
        logger.removeFilter(is_kept)


def _create_client(distributed: Any, scheduler: str) -> Any:
    """Return a connected client. Its own timeout does not cover a server that accepts the connection and stays silent.

    Raises:
        OSError: no scheduler answers in time.
    """
    created: Future[Any] = Future()

    def create() -> None:
        try:
            created.set_result(distributed.Client(scheduler, timeout=CONNECT_S, set_as_default=False))
        except Exception as error:  # noqa: BLE001 - the caller raises it
            created.set_exception(error)

    thread = threading.Thread(target=create, daemon=True)
    thread.start()
    thread.join(2 * CONNECT_S)
    if not created.done():
        raise TimeoutError("the server accepts connections, but does not reply; check the port")
    return created.result()


def _scheduler_gone_error(scheduler: str) -> WorkerFailed:
    return WorkerFailed(f"the Dask scheduler at {scheduler} is gone: restart it, and run the command again")


class DaskCluster:
    """A connection to a Dask cluster.

    Attributes:
        client: a `distributed.Client`.
        threads: the number of tasks that the cluster ran at a time when the connection was made.
    """

    def __init__(self, client: Any, scheduler: str) -> None:
        self.client = client
        self._scheduler = scheduler
        self.threads: int = sum(client.nthreads().values())
        self._seen_s = time.monotonic()  # noqa: TID251 - the user's waiting time
        if not self.threads:
            raise WorkerFailed(f"the Dask cluster at {scheduler} has no workers")

    def raise_if_no_workers(self) -> None:
        """Raise `WorkerFailed` if no worker is left. Dask would wait for one without a limit."""
        now_s = time.monotonic()  # noqa: TID251
        if now_s - self._seen_s < POLL_S:
            return
        try:
            has_workers = bool(self.client.nthreads())
        except (OSError, RuntimeError, AttributeError) as error:
            raise _scheduler_gone_error(self._scheduler) from error
        if has_workers:
            self._seen_s = now_s
        elif now_s - self._seen_s > RETURN_S:
            raise WorkerFailed(
                f"the Dask cluster at {self._scheduler} has lost its last worker: "
                "start a worker, and run the command again"
            )

    def map_unordered(self, task: Callable[[Any], Any], items: Sequence[Any]) -> Generator[tuple[int, Any]]:
        """Yield the index and the result of each item when it is ready; closing cancels the rest."""
        distributed: Any = import_module("distributed")
        # With `pure=False`, Dask runs a repeated request again instead of reusing its result.
        waiting = {future: n for n, future in enumerate(self.client.map(task, items, pure=False))}
        try:
            while waiting:
                with suppress(TimeoutError, CancelledError), self.client.as_current():
                    distributed.wait(list(waiting), POLL_S, "FIRST_COMPLETED")
                self.raise_if_no_workers()
                for future in [future for future in waiting if future.done()]:
                    yield waiting.pop(future), self.result(future)
        finally:
            self.client.cancel(list(waiting))

    def result(self, future: Any) -> Any:
        """Return the result of a task that has ended.

        Raises:
            WorkerFailed: the task failed.
        """
        try:
            while True:
                # The worker that has the result may be gone.
                with suppress(TimeoutError):
                    return future.result(RETURN_S)
                self.raise_if_no_workers()
        except JobRefused, WorkerFailed:
            raise
        except Exception as error:
            where = f"a Dask worker cannot run the job: {type(error).__name__}: {error}"
            hint = "install the same versions of minikafka and of the application on all machines"
            raise WorkerFailed(f"{where}; {hint}") from error


def _caller_import_paths() -> list[str]:
    """Return the folders of the caller's modules, without those of its Python."""
    entries = (os.path.abspath(entry) for entry in sys.path)
    homes = tuple(os.path.join(prefix, "") for prefix in (sys.prefix, sys.base_prefix))
    return [entry for entry in entries if not entry.startswith(homes)]


def _run_seed_chunk(seeds: list[int], job: dict[str, Any], path: list[str]) -> list[dict[str, Any]]:
    """Run seeds on a Dask worker; return their reports.

    On machines that share files, the job finds the modules of the caller first. The worker's own
    path stays unchanged, because it also runs the jobs of other checkouts.
    """
    reports = run_seeds(Job(**job), seeds, jobs=1, path=[*path, *sys.path])
    return [report.as_dict() for report in reports]
