"""The time of a cluster: it counts only while the event loop can run."""

import asyncio
from typing import Any

import pytest

from minikafka.broker.net.steady_time import STEP_S, TICK_S, SteadyTime
from tests.support.manual_loop import ManualLoop


def steady() -> tuple[ManualLoop, SteadyTime]:
    """Return a steady time on a loop that a test moves."""
    loop = ManualLoop()
    return loop, SteadyTime(loop.as_loop)


def test_long_event_loop_stall_barely_advances_steady_time_and_fires_no_timer() -> None:
    loop, time = steady()
    began = time.time()
    called: list[float] = []
    time.call_later(1.0, lambda: called.append(time.time() - began))
    loop.clock.advance(10_000)
    loop.run()
    assert called == []
    assert time.time() - began == pytest.approx(STEP_S)


def test_time_spent_in_one_long_event_loop_turn_barely_counts_towards_a_timers_delay() -> None:
    loop, time = steady()
    began = time.time()
    called: list[float] = []
    time.call_later(0.5, lambda: called.append(time.time() - began))
    for _ in range(100):  # requests of one turn of the loop, 20 ms each
        loop.clock.advance(20)
        assert time.time() - began <= STEP_S + 1e-9
    loop.run()
    assert called == []
    loop.advance(500)
    assert called == [pytest.approx(0.5, abs=TICK_S)]


def test_cluster_time_follows_the_clock_while_the_loop_runs() -> None:
    """A tick reads the clock often enough, also if the only timer is far away."""
    loop, time = steady()
    began = time.time()
    called: list[float] = []
    time.call_later(5.0, lambda: called.append(time.time() - began))
    loop.advance(4_990)
    assert called == []
    loop.advance(60)
    assert called == [pytest.approx(5.0, abs=TICK_S)]


def test_timers_run_in_the_order_of_their_times() -> None:
    """Equal times keep the order in which the timers were set."""
    loop, time = steady()
    called: list[int] = []
    now = time.time()
    for name, delay in ((1, 0.02), (2, 0.01), (3, 0.01)):
        time.call_at(now + delay, called.append, name)
    loop.advance(30)
    assert called == [2, 3, 1]


def test_cancelled_timer_is_not_called_and_leaves_no_scheduled_wakeup() -> None:
    """A timer is not called if another timer of the same tick cancels it."""
    loop, time = steady()
    called: list[int] = []
    time.call_later(0.01, lambda: second.cancel())  # noqa: PLW0108 - set below
    second = time.call_later(0.01, called.append, 2)
    loop.advance(1_000)
    assert called == []
    assert loop.timers == 0


def test_cancelled_timers_do_not_accumulate() -> None:
    _, time = steady()
    for _ in range(10_000):
        time.call_later(30.0, print).cancel()
    assert len(time._heap) < 200


async def test_timer_exception_goes_to_the_loops_exception_handler_and_other_timers_still_fire() -> None:
    """The loop's exception handler gets the error."""
    loop = asyncio.get_running_loop()
    reported: list[dict[str, Any]] = []
    loop.set_exception_handler(lambda _, context: reported.append(context))
    time = SteadyTime(loop)
    over = loop.create_future()
    time.call_later(0.0, lambda: 1 / 0)
    time.call_later(0.0, over.set_result, None)
    await over
    assert [type(each["exception"]) for each in reported] == [ZeroDivisionError]
