"""The clock of an event loop."""

from minikafka.core.base.clock import LoopClock


def test_loop_clock_rounds_the_event_loop_time_down_to_whole_milliseconds() -> None:
    """Rounded down: a deadline never seems to have come before it has."""
    now_s = [1.0]
    clock = LoopClock(lambda: now_s[0], lambda: 1_700_000_000_123)
    assert clock.monotonic_ms() == 1_000
    now_s[0] = 1.0019
    assert clock.monotonic_ms() == 1_001
    assert clock.wall_ms() == 1_700_000_000_123
