"""Steps of one turn: first come, first served, and never one inside another."""

import pytest

from minikafka.broker.net.turns import STEPS_MAX
from tests.support.manual_loop import ManualLoop


def test_scheduled_callbacks_run_in_fifo_order() -> None:
    """A step that is scheduled by a running step runs after those already queued."""
    loop, seen = ManualLoop(), []

    def first() -> None:
        loop.turns.call_soon(seen.append, "third")
        seen.append("first")

    loop.turns.call_soon(first)
    loop.turns.call_soon(seen.append, "second")
    assert seen == []
    loop.run()
    assert seen == ["first", "second", "third"]


def test_run_and_drain_runs_newly_scheduled_callbacks_before_returning() -> None:
    loop, seen = ManualLoop(), []

    def step() -> None:
        loop.turns.call_soon(seen.append, "caused")
        seen.append("read")

    loop.turns.run_and_drain(step)
    assert seen == ["read", "caused"]


def test_nested_run_and_drain_leaves_queued_callbacks_to_the_outer_call() -> None:
    loop, seen = ManualLoop(), []

    def outer() -> None:
        loop.turns.call_soon(seen.append, "due")
        loop.turns.run_and_drain(seen.append, "inner")
        seen.append("outer")

    loop.turns.run_and_drain(outer)
    assert seen == ["inner", "outer", "due"]


def test_callback_queue_yields_to_the_event_loop_after_a_bounded_number_of_calls() -> None:
    loop = ManualLoop()
    ran = 0

    def again() -> None:
        nonlocal ran
        ran += 1
        if ran < 3 * STEPS_MAX:
            loop.turns.call_soon(again)

    loop.turns.run_and_drain(again)
    assert STEPS_MAX <= ran <= STEPS_MAX + 1
    loop.run()
    assert ran == 3 * STEPS_MAX


def test_exception_in_a_scheduled_callback_does_not_stop_later_callbacks() -> None:
    """Its error goes to the loop's handler, and the next step runs in the same turn."""
    loop, seen = ManualLoop(), []

    def fail() -> None:
        raise ValueError("this step")

    loop.turns.call_soon(fail)
    loop.turns.call_soon(seen.append, "next")
    with pytest.raises(ValueError, match="this step"):
        loop.run()
    assert seen == ["next"]


def test_run_and_drain_propagates_an_exception_and_queued_callbacks_still_run() -> None:
    loop, seen = ManualLoop(), []

    def fail() -> None:
        loop.turns.call_soon(seen.append, "due")
        raise ValueError("read")

    with pytest.raises(ValueError, match="read"):
        loop.turns.run_and_drain(fail)
    loop.run()
    assert seen == ["due"]
