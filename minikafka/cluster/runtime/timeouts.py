"""A timeout on the timers of a cluster."""

import math
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

from minikafka.core.base.clock import TimerSource
from minikafka.unpatched import asyncio


@asynccontextmanager
async def timeout_on_timers(timers: TimerSource, seconds: float) -> AsyncIterator[Callable[[], bool]]:
    """Work like `asyncio.timeout`, but on timers that stand still while the loop is blocked.

    It yields a function that returns True if the time has run out.
    """
    async with asyncio.timeout(None) as timeout:
        timer = timers.call_later(seconds, timeout.reschedule, -math.inf)
        try:
            yield timeout.expired
        finally:
            timer.cancel()
