"""Timers that fire earlier if the clock is advanced."""

import contextvars
from collections.abc import Callable
from typing import Any

from msgspec import Struct

from minikafka.core.base.clock import Timer, TimeSource


class _MovableTimer(Struct, eq=False):
    """One call that is due later; `_when` is a time of the underlying clock."""

    _pending: dict[_MovableTimer, None]
    _when: float
    _callback: Callable[..., Any]
    _args: tuple[Any, ...]
    _context: contextvars.Context
    _set: Timer | None = None

    __repr__ = object.__repr__

    def schedule(self, time: TimeSource, earlier_by_s: float = 0.0) -> None:
        """Set the timer, `earlier_by_s` earlier than it was set before."""
        if self._set is not None:
            self._set.cancel()
        self._when -= earlier_by_s
        self._pending[self] = None
        self._set = time.call_at(self._when, self._run_callback, context=self._context)

    def cancel(self) -> None:
        """Do not make the call."""
        self._pending.pop(self, None)
        if self._set is not None:
            self._set.cancel()

    def _run_callback(self) -> None:
        self._pending.pop(self, None)
        self._set = None  # break the reference cycle, which only a collection would free
        self._callback(*self._args)


class MovableTimers:
    """Timers on a clock that cannot be set; `advance` makes them fire earlier instead."""

    def __init__(self, time: TimeSource) -> None:
        self._time = time
        self._pending: dict[_MovableTimer, None] = {}

    def call_later(self, delay: float, callback: Callable[..., Any], *args: Any) -> _MovableTimer:
        """Call `callback(*args)` after `delay` seconds."""
        when = self._time.time() + delay
        timer = _MovableTimer(self._pending, when, callback, args, contextvars.copy_context())
        timer.schedule(self._time)
        return timer

    def advance(self, seconds: float) -> None:
        """Make all timers fire `seconds` earlier. Timers that become due keep their order."""
        for timer in tuple(self._pending):
            timer.schedule(self._time, seconds)
