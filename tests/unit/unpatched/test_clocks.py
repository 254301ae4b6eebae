"""The brokers' clocks do not follow time-machine."""

import sys
import time

import time_machine

from minikafka.unpatched.clocks import monotonic_s, wall_ns


def test_monotonic_clock_goes_on_during_a_travel_that_stands_still():
    before = monotonic_s()
    with time_machine.travel(4_000_000_000, tick=False):
        first = monotonic_s()
        time.sleep(0.001)
        second = monotonic_s()
    assert before <= first < second <= monotonic_s()


def test_wall_clock_is_the_machines_at_each_step_of_the_start_and_end_of_a_travel():
    """The brokers' thread can run at any of these steps."""
    readings = [wall_ns()]
    former = sys.getprofile()
    sys.setprofile(lambda *_: readings.append(wall_ns()))
    try:
        with time_machine.travel(0):
            pass
    finally:
        sys.setprofile(former)
    assert len(readings) > 10
    assert max(readings) - min(readings) < 86_400 * 10**9
