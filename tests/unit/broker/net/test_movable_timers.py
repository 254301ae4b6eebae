"""Timers that fire earlier when the clock is advanced."""

import asyncio
import contextvars
import weakref

from minikafka.broker.net.movable_timers import MovableTimers
from tests.support.manual_loop import ManualLoop

WHERE: contextvars.ContextVar[str] = contextvars.ContextVar("where")


class _Loop(ManualLoop):
    """Accepts a context, as asyncio does."""

    def call_at(self, when, callback, *args, context):  # type: ignore[no-untyped-def]
        """Run `callback` in `context`."""
        return super().call_at(when, context.run, callback, *args)


def test_advancing_the_clock_makes_all_timers_fire_earlier() -> None:
    """Those that are due keep their order; the others wait for the rest of their time."""
    loop = _Loop()
    timers = MovableTimers(loop)  # type: ignore[arg-type]
    called: list[int] = []
    for name, delay in ((1, 9.0), (2, 5.0), (3, 7.0)):
        timers.call_later(delay, called.append, name)
    timers.advance(7.0)
    loop.run()
    assert called == [2, 3]
    loop.advance(1_999)
    assert called == [2, 3]
    loop.advance(1)
    assert called == [2, 3, 1]


def test_clock_advance_does_not_revive_a_cancelled_timer() -> None:
    loop = _Loop()
    timers = MovableTimers(loop)  # type: ignore[arg-type]
    called: list[int] = []
    timers.call_later(1.0, called.append, 1).cancel()
    timers.advance(5.0)
    loop.advance(5_000)
    assert called == []
    assert loop.timers == 0


async def test_timer_keeps_its_contextvars_after_a_clock_advance() -> None:
    """A simulated broker stays on its own host."""
    loop = asyncio.get_running_loop()
    timers = MovableTimers(loop)
    over: asyncio.Future[str] = loop.create_future()
    there = contextvars.copy_context()
    there.run(WHERE.set, "there")
    there.run(timers.call_later, 3600.0, lambda: over.set_result(WHERE.get("here")))
    timers.advance(3600.0)
    assert await over == "there"


async def test_fired_timer_is_freed_without_garbage_collection() -> None:
    """Brokers and simulated runs collect rarely."""
    fired = asyncio.Event()
    MovableTimers(asyncio.get_running_loop()).call_later(0, fired.set)
    await fired.wait()
    reference = weakref.ref(fired)
    del fired
    assert reference() is None
