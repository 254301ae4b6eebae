"""Keeps the brokers' tasks out of `asyncio.all_tasks()` on an event loop of the application.

A service usually shuts down by cancelling all other tasks and waiting for them, and tools report
unknown tasks as leaks. Neither may reach the brokers.
"""

from collections.abc import AsyncGenerator, Coroutine
from contextlib import suppress
from contextvars import Context, ContextVar
from typing import Any

from minikafka.unpatched import asyncio

has_no_application: ContextVar[bool] = ContextVar("has_no_application", default=False)
"""True in a program of this package, such as `minikafka up`, whose brokers need no protection."""


def is_own_loop(loop: asyncio.AbstractEventLoop | None) -> bool:
    """Return True for the event loop of a `Cluster` or of a simulation."""
    return type(loop).__module__.startswith("minikafka.")


def is_applications_loop(loop: asyncio.AbstractEventLoop) -> bool:
    """Return True if the brokers on this loop share it with an application."""
    return not is_own_loop(loop) and not has_no_application.get()


class _HiddenTasks:
    """The hidden tasks of one loop, for as long as it has any."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.tasks: dict[asyncio.Task[Any], None] = {}
        self._loop = loop
        # `asyncio.run` cancels the tasks that it finds, and then closes all asynchronous generators.
        self._end_of_loop = self._cancel_when_closed()
        _advance(self._end_of_loop)

    def add(self, task: asyncio.Task[Any]) -> None:
        asyncio.unregister_task(task)
        self.tasks[task] = None
        task.add_done_callback(self._remove)

    def _remove(self, task: asyncio.Task[Any]) -> None:
        del self.tasks[task]
        if not self.tasks and _HIDDEN.get(self._loop) is self:
            del _HIDDEN[self._loop]
            _advance(self._end_of_loop)

    async def _cancel_when_closed(self) -> AsyncGenerator[None]:
        try:
            yield
        except GeneratorExit:  # the application has not closed its cluster
            del _HIDDEN[self._loop]
            for task in self.tasks:
                task.cancel()
            await asyncio.gather(*self.tasks, return_exceptions=True)


def _advance(generator: AsyncGenerator[None]) -> None:
    with suppress(StopIteration, StopAsyncIteration):
        generator.asend(None).send(None)


_HIDDEN: dict[asyncio.AbstractEventLoop, _HiddenTasks] = {}


def create_own_task[T](
    loop: asyncio.AbstractEventLoop, coroutine: Coroutine[Any, Any, T], context: Context | None = None
) -> asyncio.Task[T]:
    """Return a new task of the brokers. Its owner must end it."""
    if not is_applications_loop(loop):
        return loop.create_task(coroutine, context=context)
    task = asyncio.Task(coroutine, loop=loop, context=context)  # without the application's task factory
    if loop not in _HIDDEN:
        for closed in [other for other in _HIDDEN.copy() if other.is_closed()]:
            _HIDDEN.pop(closed, None)
        _HIDDEN[loop] = _HiddenTasks(loop)
    _HIDDEN[loop].add(task)
    return task
