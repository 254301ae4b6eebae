"""Waits for a condition on a cluster: brokers wake the waiter after each change.

`Changes.note` is the callback that brokers run after a change. `Attempts` calls the condition and
keeps the last error for the message; it is the same for blocking and for asynchronous waits.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from typing import Any, TypeAlias

from minikafka.cluster.client.errors import ConnectionLost
from minikafka.core.base.clock import TimeSource
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.words import printable

# A predicate may depend on something that no broker reports, such as a client's state. It is
# therefore called this often at least.
_RECHECK_S = 0.005

KAFKA_SESSION_MS = 9_000
"""Kafka's default of `broker.session.timeout.ms`."""

_IN_LOOP = (
    "This wait blocked the event loop that runs in this thread, so the loop's own tasks stood "
    "still meanwhile. In `async def` code use minikafka.AsyncCluster, or the pytest fixture "
    "`async_kafka`, and `await` the wait."
)

Condition: TypeAlias = Callable[[], str | None]
"""Checks a condition once: returns None if it holds, else a text about what is missing."""


def default_timeout_s(session_ms: int = KAFKA_SESSION_MS) -> float:
    """Return the timeout of a wait, given the brokers' `broker.session.timeout.ms`."""
    return max(10, 5 * session_ms / 1000)


class Changes:
    """Lets any number of waiters sleep until the next change."""

    def __init__(self) -> None:
        self._waiters: list[asyncio.Future[None]] = []

    def note(self) -> None:
        """Wake all waiters; cheap if there are none."""
        if self._waiters:
            waiters, self._waiters = self._waiters, []
            for waiter in waiters:
                _settle(waiter)

    async def wait(self, timeout_s: float, time: TimeSource | None = None) -> None:
        """Sleep until the next change, for `timeout_s` or some milliseconds at most.

        Cancellation: safe at any point.
        """
        loop = asyncio.get_running_loop()
        waiter: asyncio.Future[None] = loop.create_future()
        self._waiters.append(waiter)
        timer = (time or loop).call_later(min(timeout_s, _RECHECK_S), _settle, waiter)
        try:
            await waiter
        finally:
            timer.cancel()
            if waiter in self._waiters:
                self._waiters.remove(waiter)

    async def wait_until(
        self,
        condition: Condition,
        timeout_s: float,
        status: Callable[[], str],
        time: TimeSource | None = None,
    ) -> None:
        """Return when the condition holds.

        Args:
            condition: called often in the loop's thread; must not block.
            time: the default is the loop.

        Raises:
            TimeoutError: see `Attempts`.
        """
        time = time or asyncio.get_running_loop()
        attempts = Attempts(condition, timeout_s, time.time, status)
        while not attempts.succeeded():
            await self.wait(attempts.left_s, time)


class Attempts:
    """One wait, which checks a condition repeatedly until it holds or the time is up.

    Args:
        condition: an error that a Kafka client would retry counts as "not yet".
        now: the time in seconds.
        status: returns the cluster's state for the failure message.
    """

    def __init__(
        self,
        condition: Condition,
        timeout_s: float | None,
        now: Callable[[], float],
        status: Callable[[], str],
    ) -> None:
        self._condition = condition
        self._timeout_s = default_timeout_s() if timeout_s is None else timeout_s
        self._now = now
        self._status = status
        self._deadline = now() + self._timeout_s

    def succeeded(self) -> bool:
        """Check the condition once more; return True if the wait is over.

        Raises:
            TimeoutError: something is still missing, and the time is up.
        """
        try:
            missing = self._condition()
        except (KafkaError, ConnectionLost) as error:
            if not _is_temporary(error):
                raise
            missing = f"the last attempt failed with {error}"
        if missing is None:
            return True
        if self.left_s <= 0:
            # Without the last error as context: the message names it.
            raise TimeoutError(
                f"timed out after {self._timeout_s:g} s: {printable(missing)}\n{self._status()}"
            ) from None
        return False

    @property
    def left_s(self) -> float:
        """Seconds until the time is up."""
        return self._deadline - self._now()


class Countdown:
    """The timeout of a wait that blocks a thread other than the event loop's.

    Its timer makes the clock of the cluster tick while the other thread is busy, even if no
    broker is running.
    """

    def __init__(self, time: TimeSource, seconds: float) -> None:
        self._passed = 0.0
        self._timer = time.call_later(seconds, self._end, seconds)

    def _end(self, seconds: float) -> None:
        self._passed = seconds

    def passed(self) -> float:
        """Return 0 until the countdown ends, then its seconds. Any thread may call this."""
        return self._passed

    def cancel(self) -> None:
        """Release the timer."""
        self._timer.cancel()


def _is_temporary(error: KafkaError | ConnectionLost) -> bool:
    # A client that cannot reach a broker connects again, although Kafka does not call
    # BROKER_NOT_AVAILABLE retriable.
    return (
        isinstance(error, ConnectionLost)
        or error.retriable
        or error.code == ErrorCode.BROKER_NOT_AVAILABLE
    )


def waited_in_loop(error: TimeoutError) -> TimeoutError:
    """Return the error of a blocking wait, with a hint if the wait blocked an event loop."""
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return error
    first, _, rest = str(error).partition("\n")
    return TimeoutError(f"{first}\n{_IN_LOOP}\n{rest}")


def _settle(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)


async def cancel_and_wait(*tasks: asyncio.Future[Any] | None) -> None:
    """Cancel the tasks that exist, then wait for the end of each."""
    for task in filter(None, tasks):
        task.cancel()
    for task in filter(None, tasks):
        with suppress(asyncio.CancelledError):
            await task
