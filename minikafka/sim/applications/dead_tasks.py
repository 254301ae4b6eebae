"""Finds the exceptions of applications that no code has retrieved."""

import asyncio
import traceback
from collections.abc import Iterator
from typing import Any, NamedTuple

from minikafka.sim.engine.hosts import Incarnation
from minikafka.sim.engine.loop import SimLoop

_LOOP_MODULES = ("asyncio.", "minikafka.sim.engine.", __name__)
_CLIENT_CLASSES = ("AIOKafkaProducer", "AIOKafkaConsumer", "AIOKafkaAdminClient")


class DeadTask(NamedTuple):
    """A task or a callback that has raised an exception, and the name of its host."""

    host: str
    error: BaseException

    def describe(self) -> str:
        """Return the host and the exception in one line."""
        return f"a task on {self.host} died of {describe_exception(self.error)}"

    def format_traceback(self) -> str:
        """Return the exception as Python prints it, below a heading."""
        lines = traceback.format_exception(self.error)
        return f"A task on {self.host} died, and no code retrieved its exception:\n{''.join(lines).rstrip()}"


def describe_exception(error: BaseException) -> str:
    """Return the type and the text of an exception in one line; for a group, those of its first member."""
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    text = " ".join(str(error).split())
    name = type(error).__name__
    return text if name in text else f"{name}: {text}".rstrip(": ")


def distinct_tasks(tasks: list[DeadTask]) -> list[DeadTask]:
    """Return the first task for each host and type of exception."""
    first: dict[tuple[str, type], DeadTask] = {}
    for task in tasks:
        first.setdefault((task.host, type(task.error)), task)
    return list(first.values())


class DeadTaskFinder:
    """Looks at the hosts without a broker. It schedules nothing, so it does not change the run."""

    def __init__(self, loop: SimLoop) -> None:
        self._loop = loop
        self._cancellations: dict[Incarnation, BaseException] = {}

    def find(self) -> list[DeadTask]:
        """Return the tasks whose exceptions are unretrieved at this moment."""
        network = self._loop.network
        dead = [
            DeadTask(host, error)
            for host, _, error in self._loop.unhandled
            if error is not None and isinstance(network.hosts[host].endpoint, str)
        ]
        for process in network.incarnations():
            if isinstance(process.host.endpoint, str):
                dead += self._dead_tasks_of(process)
        return [task for task in dead if _comes_from_application(task.error)]

    def _dead_tasks_of(self, process: Incarnation) -> Iterator[DeadTask]:
        host = process.host.name
        main = process.main_task
        tasks: list[Any] = [*process.failed_tasks.values(), *process.tasks.values()]
        for task in tasks:
            if task._log_traceback:  # noqa: SLF001 - `exception()` would mark the exception as retrieved
                yield DeadTask(host, task._exception)  # noqa: SLF001
        # A program that ends as cancelled, although no code has cancelled it, has let a CancelledError escape.
        if main is not None and main.cancelled() and not main.cancelling():
            try:
                main.result()
            except asyncio.CancelledError as error:
                self._cancellations.setdefault(process, error)  # only the first one has the traceback
            if self._cancellations[process] not in process.server_closings:
                yield DeadTask(host, self._cancellations[process])


def _comes_from_application(error: BaseException) -> bool:
    """Return False for aiokafka's own tasks and futures, whose errors it leaves behind after ordinary faults."""
    for frame, _ in traceback.walk_tb(error.__traceback__):
        module = frame.f_globals.get("__name__", "")
        if module.startswith("aiokafka."):
            owner, _, method = frame.f_code.co_qualname.partition(".")
            return owner in _CLIENT_CLASSES and not method.startswith("_")
        if not module.startswith(_LOOP_MODULES):
            return True
    return False
