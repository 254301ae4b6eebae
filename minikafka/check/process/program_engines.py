"""Runs the runs of a program on this machine, or on the machines of a Dask cluster."""

import asyncio
import os
from collections.abc import AsyncIterator, Collection, Coroutine, Iterable
from contextlib import asynccontextmanager
from functools import partial
from itertools import count
from typing import Any, override

from minikafka.check.check_impossible import CheckImpossible, TopicsMissing
from minikafka.check.process.worker_run import Run, perform_run_on_worker
lazy from minikafka.sim.runner.dask_seeds import connect_to_dask
lazy from minikafka.sim.runner.seed_runner import WorkerFailed

POLL_S = 0.05

_RUNS = count(1)


async def gather_or_cancel_on_error[T](works: Iterable[Coroutine[Any, Any, T]]) -> list[T]:
    """Run coroutines concurrently. If one fails, cancel the others and then raise its error."""
    tasks = [asyncio.create_task(work) for work in works]
    try:
        if tasks:
            await asyncio.wait(tasks, return_when=asyncio.FIRST_EXCEPTION)  # noqa: TID251 - its sets are not used
        return [task.result() for task in tasks if task.done()]
    finally:
        await cancel_and_wait(tasks)


async def cancel_and_wait(tasks: Collection[asyncio.Task[Any]]) -> None:
    """Cancel the tasks and wait for them to finish, ignoring their errors."""
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


class ProgramEngine:
    """Performs the runs of a check in this process.

    Attributes:
        slots: the number of runs that the engine can have at a time; None if this machine's
            processors are the limit.
    """

    slots: int | None = None

    async def perform[T](self, run: Run[T]) -> T:
        """Perform a run with a new value for `{run}`, and return its result."""
        return await run(_next_run_id())


class _DaskEngine(ProgramEngine):
    def __init__(self, cluster: Any) -> None:
        self._cluster = cluster
        self.slots = cluster.threads

    @override
    async def perform[T](self, run: Run[T]) -> T:
        # As arguments of the task, Dask would search tuples and lists for further tasks.
        future = self._cluster.client.submit(partial(perform_run_on_worker, run), _next_run_id(), pure=False)
        try:
            while not future.done():
                self._cluster.raise_if_no_workers()
                await asyncio.sleep(POLL_S)
            outcome: T | CheckImpossible | TopicsMissing = self._cluster.result(future)
        finally:
            future.cancel()
        if isinstance(outcome, CheckImpossible | TopicsMissing):
            raise outcome
        return outcome


def _next_run_id() -> str:
    """Return a value for `{run}`, which no other check on this machine has at the same time."""
    return f"{os.getpid()}{next(_RUNS):04}"


@asynccontextmanager
async def open_local_or_dask_engine(scheduler: str | None) -> AsyncIterator[ProgramEngine]:
    """Yield the engine for the address of a Dask scheduler, or for None.

    Raises:
        CheckImpossible: the Dask cluster cannot run the program.
    """
    if scheduler is None:
        yield ProgramEngine()
        return
    try:
        with connect_to_dask(scheduler) as cluster:
            yield _DaskEngine(cluster)
    except WorkerFailed as error:
        raise CheckImpossible(str(error)) from error
