"""The waits of a run do not count the time in which the machine could not run it."""

import os

import pytest

from minikafka import system
from minikafka.check.process.work_clock import StallAdjustedClock


def clock_after(seconds: int, *, poll_s: float, waiting: float) -> StallAdjustedClock:
    """Return the clock of a program that waits for a processor for a share of the time."""
    now_s = 0.0
    clock = StallAdjustedClock(lambda: now_s, lambda _: {"idle": 0.0, "busy": waiting * now_s})
    for number in range(1, round(seconds / poll_s) + 1):
        now_s = number * poll_s
        clock.advance_excluding_cpu_waits([1])
    return clock


@pytest.mark.parametrize(
    ("poll_s", "waiting", "expected_s"), [(1 / 32, 0.0, 10.0), (1 / 32, 0.5, 5.0), (1 / 32, 1.0, 2.0), (0.25, 0.0, 4.0)]
)
def test_clock_excludes_time_spent_waiting_for_a_processor(poll_s: float, waiting: float, expected_s: float) -> None:
    """Either the program or the check is delayed. The clock never stops entirely."""
    clock = clock_after(10, poll_s=poll_s, waiting=waiting)
    assert clock.now() == pytest.approx(expected_s)
    assert clock.seconds_since(5.0) == pytest.approx(expected_s / 2)


@pytest.mark.skipif(not system.IS_LINUX, reason="only Linux reports these waits")
def test_scheduler_wait_times_are_read_for_live_processes() -> None:
    assert str(os.getpid()) in system.cpu_wait_seconds_by_thread([2**22 + 1, os.getpid()])
