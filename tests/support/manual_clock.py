"""A clock that a test sets."""

from minikafka.core.base.clock_leads import ClockLeads

__all__ = ["ManualClock"]


class ManualClock:
    """A `Clock` that moves only in `advance`."""

    __slots__ = ("_now_ms", "_wall_offset_ms")
    advanced_by_ms = 0
    leads = ClockLeads()

    def __init__(self, now_ms: int = 0, wall_ms: int = 1_700_000_000_000) -> None:
        self._now_ms = now_ms
        self._wall_offset_ms = wall_ms - now_ms

    def monotonic_ms(self) -> int:
        """Return the monotonic time."""
        return self._now_ms

    def unadvanced_monotonic_ms(self) -> int:
        """Return the same as `monotonic_ms`."""
        return self._now_ms

    def wall_ms(self) -> int:
        """Return the wall-clock time, which moves with the monotonic time."""
        return self._now_ms + self._wall_offset_ms

    def advance(self, ms: int) -> None:
        """Move both times forward by `ms` milliseconds."""
        assert ms >= 0, "time does not go back"
        self._now_ms += ms
