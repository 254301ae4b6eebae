"""A queue of steps that run within the current turn of the event loop, in order.

One produce to a cluster in one process takes half a dozen small steps: leader, link, follower,
link, leader, response. As callbacks of the event loop each would cost a handle, a context and a
poll of all sockets, which is more than the step itself. This queue is emptied before the turn
ends. Steps never nest, and sockets wait for at most `STEPS_MAX` steps, or until a shared round
of replication has ended.
"""

from collections import deque
from collections.abc import Callable
from typing import Any

from minikafka.core.base.clock import Timer, TimerSource
from minikafka.core.base.deferred import Deferred
from minikafka.unpatched import asyncio

# Steps in a row after which the event loop polls the sockets.
STEPS_MAX = 256


class CallbackQueue:
    """A first-in, first-out queue of steps on an event loop.

    Steps that are added during `run_and_drain` need no callback of the event loop.

    Args:
        timers: the timers for `later`; the default is the loop.

    Attributes:
        later: calls a function after a number of seconds.
        must_finish: the steps go on past the limit until these values are set, or none is left.
    """

    __slots__ = ("_entered", "_last_steps", "_long_steps", "_loop", "_scheduled", "_steps", "later", "must_finish")

    def __init__(self, loop: asyncio.AbstractEventLoop, timers: TimerSource | None = None) -> None:
        self._loop = loop
        self._steps: deque[tuple[Callable[..., Any], tuple[Any, ...]]] = deque()
        self._last_steps: list[Callable[[], None]] = []
        self._long_steps: deque[Callable[[], None]] = deque()
        self._entered = False
        self._scheduled = False
        self.must_finish: list[Deferred[Any]] = []
        self.later: Callable[..., Timer] = (timers or loop).call_later

    @property
    def is_empty(self) -> bool:
        """True if no step waits, so that no message is under way in memory."""
        return not self._steps

    def call_soon(self, step: Callable[..., Any], *args: Any) -> None:
        """Run `step(*args)` after all steps that are due already, in this turn if possible."""
        self._steps.append((step, args))
        if not self._entered and not self._scheduled:
            self._scheduled = True
            self._loop.call_soon(self._run_scheduled_drain)

    def call_when_drained(self, step: Callable[[], None]) -> None:
        """Run `step` after the other steps of this turn, before the event loop continues."""
        if self._entered:
            self._last_steps.append(step)
        else:
            self.call_soon(step)

    def call_in_own_turn(self, step: Callable[[], None]) -> None:
        """Run a long `step` in a later turn. The loop serves its sockets before each such step."""
        self._long_steps.append(step)
        if len(self._long_steps) == 1:
            self._schedule_long_step()

    def _schedule_long_step(self) -> None:
        # The callbacks of the next turn come before its sockets, so this takes the turn after it.
        self._loop.call_soon(self._loop.call_soon, self._run_long_step)

    def _run_long_step(self) -> None:
        step = self._long_steps.popleft()
        if self._long_steps:
            self._schedule_long_step()
        self.run_and_drain(step)

    def run_and_drain(self, step: Callable[..., Any], *args: Any) -> None:
        """Run `step(*args)` now, then all steps that it added.

        For callbacks of the event loop. Within another step, only `step` runs.
        """
        if self._entered:
            step(*args)
            return
        self._entered = True
        try:
            step(*args)
        finally:
            self._run_queued_callbacks()

    def _run_scheduled_drain(self) -> None:
        self._scheduled = False
        self._entered = True
        self._run_queued_callbacks()

    def _has_unfinished_value(self) -> bool:
        values = self.must_finish
        while values and values[-1].done:
            values.pop()
        return bool(values)

    def _run_queued_callbacks(self) -> None:
        """Run the queued steps, up to the limit; a step that fails does not stop the others."""
        steps = self._steps
        left = STEPS_MAX
        try:
            while True:
                if steps and (left > 0 or self._has_unfinished_value()):
                    left -= 1
                    step, args = steps.popleft()
                elif self._last_steps:
                    step = self._last_steps.pop(0)
                    args = ()
                else:
                    break
                try:
                    step(*args)
                except Exception as error:  # noqa: BLE001 - passed to the handler of the event loop
                    self._loop.call_exception_handler({"message": f"a step failed: {step!r}", "exception": error})
        finally:
            self._entered = False
            self.must_finish.clear()
            if steps and not self._scheduled:
                self._scheduled = True
                self._loop.call_soon(self._run_scheduled_drain)
