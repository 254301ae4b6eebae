"""Timers on a clock that stops while the event loop cannot run.

The loop of a test's cluster shares its process with the application, and its machine with other
programs. A C call that holds the GIL for seconds, a blocking call in the loop, or a busy machine
stops all brokers at once. If their clock went on meanwhile, the sessions of brokers and clients
would expire at the end of the pause, although none of them has failed.

The clock therefore moves by at most `STEP_S` between two ticks, which come often enough while a
timer is set. Requests read the clock, too. If the loop is so busy with requests that no timer
can run, the clock must not go on: a broker that cannot send its heartbeats would lose its
session, and the elections would lead to more requests.
"""

import contextvars
from collections.abc import Callable
from heapq import heapify, heappop, heappush
from typing import Any

from minikafka.unpatched import asyncio

TICK_S = 0.05
"""The longest time between two ticks in a loop that runs."""

STEP_S = 0.06
"""The most that the clock moves between two ticks: a tick, and its usual delay."""

SWEEP_MIN = 64


class _SteadyTimer:
    """One call that is due later."""

    __slots__ = ("args", "callback", "context")

    def __init__(self, callback: Callable[..., Any], args: tuple[Any, ...], context: contextvars.Context) -> None:
        self.callback: Callable[..., Any] | None = callback
        self.args = args
        self.context = context

    def cancel(self) -> None:
        """Do not make the call."""
        self.callback = None
        self.args = ()


class SteadyTime:
    """A clock and timers on an event loop; see the module.

    Only the thread of the loop may use them, except for `last_time`.

    Args:
        clock: returns seconds; the default is the loop's `time`.

    Attributes:
        last_time: the last result of `time`, for other threads.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop, clock: Callable[[], float] | None = None) -> None:
        self._loop = loop
        self._loop_time = clock or loop.time
        self._read = self.last_time = self._loop_time()
        self._heap: list[tuple[float, int, _SteadyTimer]] = []
        self._count = 0
        self._sweep_at = SWEEP_MIN
        self._left = STEP_S  # how far the clock can move before the next tick
        self._tick: asyncio.TimerHandle | None = None
        self._tick_at = 0.0
        self._condition: Callable[[], bool] | None = None

    def time(self) -> float:
        """Return the seconds during which the loop could run."""
        now = self._loop_time()
        passed = now - self._read
        self._read = now
        if not self._heap:
            self._left = STEP_S
        if passed > self._left:  # `min` is slower, and each request reads the clock
            passed = self._left
        self._left -= passed
        self.last_time = steady = self.last_time + passed
        return steady

    def call_later(
        self, delay: float, callback: Callable[..., Any], *args: Any, context: contextvars.Context | None = None
    ) -> _SteadyTimer:
        """Call `callback(*args)` after `delay` seconds."""
        return self.call_at(self.time() + delay, callback, *args, context=context)

    def call_at(
        self, when: float, callback: Callable[..., Any], *args: Any, context: contextvars.Context | None = None
    ) -> _SteadyTimer:
        """Call `callback(*args)` when `time()` is `when`."""
        timer = _SteadyTimer(callback, args, context or contextvars.copy_context())
        self._count += 1
        heappush(self._heap, (when, self._count, timer))
        if len(self._heap) > self._sweep_at:
            self._heap = [entry for entry in self._heap if entry[2].callback is not None]
            heapify(self._heap)
            self._sweep_at = max(SWEEP_MIN, 2 * len(self._heap))
        if self._tick is None or when < self._tick_at:
            self._schedule_tick()
        return timer

    def run_overdue_timers(self) -> None:
        """Make the calls that are overdue: the loop omits the tick if its own clock stands still."""
        if self._tick is not None and (self.time() >= self._tick_at or self._left <= 0):
            self._tick.cancel()
            self._on_tick()

    def run_only_while(self, condition: Callable[[], bool] | None) -> None:
        """Let the clock stand still unless a condition holds; None lets it run again.

        The condition is checked now, after each tick, and when a timer is set.
        """
        self._condition = condition
        self._schedule_tick()

    def _schedule_tick(self) -> None:
        """Set the next tick: for the next timer, or earlier."""
        if self._tick is not None:
            self._tick.cancel()
            self._tick = None
        heap = self._heap
        while heap and heap[0][2].callback is None:
            heappop(heap)
        if heap and (self._condition is None or self._condition()):
            now = self.time()
            self._tick_at = min(heap[0][0], now + TICK_S)
            self._tick = self._loop.call_later(max(0.0, self._tick_at - now), self._on_tick)

    def _on_tick(self) -> None:
        """Make the calls that are due now; timers that they set wait for the next tick."""
        self._tick = None
        now = self.time()
        heap = self._heap
        due = []
        self._left = STEP_S
        while heap and heap[0][0] <= now:
            due.append(heappop(heap)[2])
        try:
            for timer in due:
                self._fire_timer(timer)
        finally:
            self._schedule_tick()

    def _fire_timer(self, timer: _SteadyTimer) -> None:
        callback = timer.callback
        if callback is None:
            return
        timer.callback = None
        try:
            timer.context.run(callback, *timer.args)
        except Exception as error:  # noqa: BLE001 - passed to the handler of the event loop
            self._loop.call_exception_handler({"message": f"a timer failed: {callback!r}", "exception": error})
