"""An event loop that runs callbacks only when the test calls `run` or `advance`.

Has the calls that channels, links, fetchers and the purgatory use, and no I/O. Time moves only
in `advance`, together with `clock`.
"""

import asyncio
import math
from collections import deque
from collections.abc import Callable
from heapq import heappop, heappush
from typing import Any, cast

from minikafka.broker.net.turns import CallbackQueue
from tests.support.manual_clock import ManualClock

__all__ = ["ManualLoop"]

TURNS_MAX = 10_000


class _Handle:
    def __init__(self, callback: Callable[..., Any], args: tuple[Any, ...]) -> None:
        self._callback = callback
        self._args = args
        self.over = False

    def cancel(self) -> None:
        self.over = True

    def run(self) -> None:
        if not self.over:
            self.over = True
            self._callback(*self._args)


class ManualLoop:
    """Runs callbacks in the order of an asyncio loop; its time starts at 1 s."""

    def __init__(self) -> None:
        self.clock = ManualClock(now_ms=1_000)
        self._soon: deque[_Handle] = deque()
        self._timers: list[tuple[int, int, _Handle, float]] = []
        self._latest_due_s = 0.0
        self._count = 0
        self._turns: CallbackQueue | None = None
        self._failures: list[BaseException] = []

    @property
    def as_loop(self) -> asyncio.AbstractEventLoop:
        """This loop, typed as an asyncio loop, for code that only uses timers."""
        return cast("asyncio.AbstractEventLoop", self)

    @property
    def turns(self) -> CallbackQueue:
        """The one queue of steps on this loop."""
        if self._turns is None:
            self._turns = CallbackQueue(self.as_loop)
        return self._turns

    @property
    def timers(self) -> int:
        """How many timers are set and not cancelled."""
        return sum(not handle.over for _, _, handle, _ in self._timers)

    def time(self) -> float:
        """Return the time in seconds."""
        # A deadline can exceed its millisecond by a rounding error, but has passed when its timer runs.
        return max(self.clock.monotonic_ms() / 1000, self._latest_due_s)

    def call_soon(self, callback: Callable[..., Any], *args: Any) -> _Handle:
        """Run `callback` in the next `run`."""
        handle = _Handle(callback, args)
        self._soon.append(handle)
        return handle

    def call_later(self, delay: float, callback: Callable[..., Any], *args: Any) -> _Handle:
        """Run `callback` once `delay` seconds have passed."""
        return self.call_at(self.time() + delay, callback, *args)

    def call_at(self, when: float, callback: Callable[..., Any], *args: Any) -> _Handle:
        """Run `callback` at `when` seconds of `time`."""
        handle = _Handle(callback, args)
        self._count += 1
        heappush(self._timers, (math.ceil(round(when * 1000, 3)), self._count, handle, when))
        return handle

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        """Store the exception of a callback; `run` raises it."""
        self._failures.append(context["exception"])

    def run(self) -> None:
        """Run all due callbacks, and the callbacks that they schedule for now."""
        for _ in range(TURNS_MAX):
            self._move_due()
            if not self._soon:
                return
            self._soon.popleft().run()
            if self._failures:
                raise self._failures.pop(0)
        raise AssertionError(f"something keeps itself busy: {TURNS_MAX} turns without waiting")

    def advance(self, ms: int) -> None:
        """Advance the time by `ms` milliseconds, and run the callbacks that become due."""
        end_ms = self.clock.monotonic_ms() + ms
        self.run()
        while self._timers and self._timers[0][0] <= end_ms:
            self.clock.advance(max(0, self._timers[0][0] - self.clock.monotonic_ms()))
            self.run()
        self.clock.advance(end_ms - self.clock.monotonic_ms())

    def _move_due(self) -> None:
        now_ms = self.clock.monotonic_ms()
        while self._timers and self._timers[0][0] <= now_ms:
            _, _, handle, when = heappop(self._timers)
            self._latest_due_s = max(self._latest_due_s, when)
            self._soon.append(handle)
