"""The clocks and timers that a broker uses.

There are two kinds of time. `cluster.clock.advance` moves the time of everything that clients
wait for: sessions of group members, timeouts, retention. It does not move the steady time, which
keeps the cluster itself alive: heartbeats and sessions of brokers, elections, replication. Seven
days of steady time would need a million heartbeats.
"""

import contextvars
from collections.abc import Callable
from typing import Any, Protocol

from minikafka.core.base.clock_leads import ClockLeads


class Clock(Protocol):
    """A monotonic clock, a steady clock and a wall clock."""

    @property
    def advanced_by_ms(self) -> int:
        """How far `cluster.clock.advance` has moved the monotonic clock and the wall clock."""
        ...

    @property
    def leads(self) -> ClockLeads:
        """What `advanced_by_ms` was when each record was written."""
        ...

    def monotonic_ms(self) -> int:
        """Return milliseconds on a clock that never goes back; only differences are meaningful."""
        ...

    def unadvanced_monotonic_ms(self) -> int:
        """Return milliseconds on a monotonic clock that `cluster.clock.advance` does not move."""
        ...

    def wall_ms(self) -> int:
        """Return milliseconds since 1970-01-01 UTC; the value may jump."""
        ...


class Timer(Protocol):
    """A call that is due later."""

    def cancel(self) -> None:
        """Do not make the call."""
        ...


class TimerSource(Protocol):
    """A scheduler of calls that are due later, such as an asyncio event loop."""

    def call_later(self, delay: float, callback: Callable[..., Any], *args: Any) -> Timer:
        """Call `callback(*args)` after `delay` seconds."""
        ...


class TimeSource(TimerSource, Protocol):
    """A clock in seconds with timers, such as an asyncio event loop."""

    def time(self) -> float:
        """Return seconds on a monotonic clock."""
        ...

    def call_at(
        self, when: float, callback: Callable[..., Any], *args: Any, context: contextvars.Context | None = None
    ) -> Timer:
        """Call `callback(*args)` when `time()` is `when`."""
        ...


class LoopClock:
    """The clock of an asyncio event loop, or of other timers.

    Args:
        loop_time: the loop's `time`, in seconds.
        wall: returns milliseconds since 1970.

    Attributes:
        advanced_by_ms: how far the monotonic clock and the wall clock were advanced.
        leads: the value of `advanced_by_ms` at the time when each record was written.
    """

    __slots__ = ("_loop_time", "_wall", "advanced_by_ms", "leads")

    def __init__(self, loop_time: Callable[[], float], wall: Callable[[], int]) -> None:
        self._loop_time = loop_time
        self._wall = wall
        self.advanced_by_ms = 0
        self.leads = ClockLeads()

    def monotonic_ms(self) -> int:
        """Return the loop's time in milliseconds, rounded down, plus the lead."""
        return int(self._loop_time() * 1000) + self.advanced_by_ms

    def unadvanced_monotonic_ms(self) -> int:
        """Return the loop's time in milliseconds, rounded down."""
        return int(self._loop_time() * 1000)

    def wall_ms(self) -> int:
        """Return the wall clock's time plus the lead."""
        return self._wall() + self.advanced_by_ms
