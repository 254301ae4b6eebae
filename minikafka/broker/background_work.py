"""The tasks and timers that a broker runs beside its requests."""

from collections.abc import Callable, Coroutine
from typing import Any

from minikafka.broker.net.channel import ChannelClosed
from minikafka.broker.own_tasks import create_own_task
from minikafka.core.base.clock import Timer, TimerSource
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.steps import Steps
from minikafka.unpatched import asyncio

_DONE = sentinel("_DONE")


class BackgroundWork:
    """The tasks and timers of one broker, which end when the broker stops.

    Args:
        name: the broker's name, for messages.
        timers: the timers for `run_periodically` and `sleep`; the default is the loop.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop, name: str, timers: TimerSource | None = None) -> None:
        self._loop = loop
        self._timers: TimerSource = timers or loop
        self._name = name
        self._tasks: dict[asyncio.Task[Any], None] = {}
        self._periodic: dict[str, Timer] = {}
        self._first_calls: dict[str, tuple[float, Callable[[], None]]] = {}

    def spawn[T](self, coroutine: Coroutine[Any, Any, T]) -> Deferred[T]:
        """Run `coroutine` as a task; the returned value is set when the task ends."""
        answer: Deferred[T] = Deferred()

        async def await_and_set_result() -> None:
            try:
                value = await coroutine
            except asyncio.CancelledError as error:
                answer.set_exception(error)
                raise
            except Exception as error:  # noqa: BLE001 - the waiting caller gets the error
                answer.set_exception(error)
                return
            answer.set_result(value)

        def on_task_done(done: asyncio.Task[None]) -> None:
            self._tasks.pop(done, None)
            if not answer.done:
                # The task was cancelled before its first step.
                coroutine.close()
                answer.set_exception(asyncio.CancelledError())

        task = create_own_task(self._loop, await_and_set_result())
        self._tasks[task] = None
        task.add_done_callback(on_task_done)
        return answer

    def run_until_stopped(self, task_name: str, coroutine: Coroutine[Any, Any, None]) -> None:
        """Run a coroutine until `stop`; report its exception to the event loop if it fails."""

        def on_task_done(done: Deferred[None]) -> None:
            try:
                done.result()
            except asyncio.CancelledError:
                return
            except Exception as error:  # noqa: BLE001 - handed to the loop's own handler
                message = f"{self._name} has no {task_name} any more"
                self._loop.call_exception_handler({"message": message, "exception": error})

        self.spawn(coroutine).on_done(on_task_done)

    def run_periodically(
        self, name: str, interval_ms: int, action: Callable[[], Steps[None] | None], first_ms: int | None = None
    ) -> None:
        """Call `action` periodically, the first time after `first_ms` or else one interval.

        If it returns steps, requests are served between them.
        """

        def run_and_reschedule() -> None:
            self._periodic[name] = self._timers.call_later(interval_ms / 1000, run_and_reschedule)
            run_next_step(action())

        def run_next_step(steps: Steps[None] | None) -> None:
            if steps is not None and next(steps, _DONE) is not _DONE:
                self._periodic[f"rest of {name}"] = self._timers.call_later(0, run_next_step, steps)

        delay_ms = interval_ms if first_ms is None else first_ms
        self._periodic[name] = self._timers.call_later(delay_ms / 1000, run_and_reschedule)
        self._first_calls[name] = delay_ms / 1000, run_and_reschedule

    def restart_periodic_timers(self) -> None:
        """Schedule all periodic actions as if the broker had just started."""
        for name, (delay_s, fire) in self._first_calls.items():
            self._periodic[name].cancel()
            self._periodic[name] = self._timers.call_later(delay_s, fire)

    async def sleep(self, seconds: float) -> None:
        """Wait. Cancellation: safe."""
        future: asyncio.Future[None] = self._loop.create_future()
        timer = self._timers.call_later(seconds, _resolve_future, future)
        try:
            await future
        finally:
            timer.cancel()

    async def stop(self) -> None:
        """Cancel all timers and tasks, and wait until no task is left."""
        for timer in self._periodic.values():
            timer.cancel()
        self._periodic.clear()
        self._first_calls.clear()
        # Metadata that arrives meanwhile can start another task.
        while tasks := [task for task in self._tasks if not task.done()]:
            for task in tasks:
                task.cancel()
            for task in tasks:
                try:
                    await task
                except asyncio.CancelledError, ChannelClosed, KafkaError:
                    continue


def _resolve_future(future: asyncio.Future[None]) -> None:
    if not future.done():
        future.set_result(None)
