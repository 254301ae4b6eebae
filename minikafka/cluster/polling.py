"""Waits for a condition on a cluster: brokers wake the waiter after each change.

`ChangeNotifier.notify` is the callback that brokers run after a change. `ConditionPoller` calls
the condition and keeps the last error for the message; it is the same for blocking and for
asynchronous waits. `PollThrottle` spaces the checks out, so that a wait does not slow down the
work that it waits for.
"""

import inspect
import math
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from typing import Any, NamedTuple, Protocol, TypeAlias, runtime_checkable

from minikafka.cluster.runtime.timeouts import timeout_on_timers
from minikafka.core.base.clock import TimeSource
from minikafka.core.base.errors import ConnectionLost, KafkaError
from minikafka.core.base.words import escape_control_characters
from minikafka.unpatched import asyncio

# A predicate may depend on something that no broker reports, such as a client's state. It is
# therefore called this often at least.
_RECHECK_S = 0.005

REST_RATIO = 15
"""A wait rests this many times as long as a check takes."""
_WAKE_S = 0.0002
"""The approximate cost of waking a waiter, which is added to the cost of each check."""
_GROWTH_MAX = 8
"""A check that is this much slower than the last has met an import or a garbage collection."""
_UNPACED_S = 0.002
"""A wait does not rest until its checks have cost this much, so short waits end at once."""
_UNFINISHED_S = 0.5
"""Time after the timeout in which a condition may finish reading, so that `timeout=0` works."""
_AWAITED_REST_S_MAX = 0.1
"""The longest rest after an awaited check, whose measured cost includes all else that the loop did meanwhile."""

KAFKA_SESSION_MS = 9_000
"""Kafka's default of `broker.session.timeout.ms`."""

_OF_WAIT = "_minikafka_wait"
"""Marks the error of a wait. A subclass would change the name that users see."""
_FAILED_ATTEMPT = "the last attempt failed with {}"
_IN_LOOP = (
    "This wait blocked the event loop that runs in this thread, so the loop's own tasks stood "
    "still meanwhile. In `async def` code use minikafka.AsyncCluster, or the pytest fixture "
    "`async_kafka`, and `await` the wait."
)


class Unfinished(NamedTuple):
    """The result of a `Condition` that has more to read, and wants its next check at once."""

    missing: str


Condition: TypeAlias = Callable[[], str | Unfinished | None]
"""Checks a condition once: returns None if it holds, else a text about what is missing."""

type AsyncCondition = Callable[[], str | Unfinished | Awaitable[str | None] | None]
"""A `Condition` whose result may have to be awaited."""


class ServiceFailed(RuntimeError):
    """A service has exited with an error that the test has not expected."""


type FailureFinder = Callable[[], ServiceFailed | None]
"""Returns the error that ends a wait before its timeout, if there is one."""


@runtime_checkable
class Detailed(Protocol):
    """A `Condition` that has more to say after a timeout than is worth finding out in each check."""

    def __call__(self) -> str | Unfinished | None:
        """Check the condition once."""
        ...

    def details(self) -> Iterable[str]:
        """Return the lines that follow the first one of the timeout's message."""
        ...


class PollThrottle:
    """Decides how long one wait rests between its checks."""

    def __init__(self) -> None:
        self._previous_s = 0.0
        self._total_s = 0.0

    def delay_before_next_check_s(self, check_cpu_s: float) -> float:
        """Return the rest after a check that took this much processor time."""
        usual_s = min(check_cpu_s, _GROWTH_MAX * self._previous_s) + _WAKE_S
        self._previous_s = check_cpu_s
        self._total_s += usual_s
        return REST_RATIO * usual_s if self._total_s > _UNPACED_S else 0.0


def default_wait_timeout_s(session_ms: int = KAFKA_SESSION_MS) -> float:
    """Return the timeout of a wait, given the brokers' `broker.session.timeout.ms`."""
    return max(10, 5 * session_ms / 1000)


class ChangeNotifier:
    """Lets any number of waiters sleep until the next change.

    Args:
        processor_time: measures the cost of checks. None in a simulation, where a check takes no
            virtual time and nothing may depend on real time.
    """

    def __init__(self, processor_time: Callable[[], float] | None = None) -> None:
        self._processor_time = processor_time
        self._waiters: list[asyncio.Future[None]] = []

    def notify(self) -> None:
        """Wake all waiters; cheap if there are none."""
        if self._waiters:
            waiters = self._waiters
            self._waiters = []
            for waiter in waiters:
                _wake_waiter(waiter)

    async def wait(self, timeout_s: float, time: TimeSource | None = None) -> None:
        """Sleep until the next change, for `timeout_s` or some milliseconds at most.

        Cancellation: safe at any point.
        """
        loop = asyncio.get_running_loop()
        waiter: asyncio.Future[None] = loop.create_future()
        self._waiters.append(waiter)
        timer = (time or loop).call_later(min(timeout_s, _RECHECK_S), _wake_waiter, waiter)
        try:
            await waiter
        finally:
            timer.cancel()
            if waiter in self._waiters:
                self._waiters.remove(waiter)

    async def sleep_until_next_check(self, attempts: ConditionPoller, time: TimeSource) -> None:
        """Sleep until a condition that did not hold is worth checking again."""
        if attempts.is_unfinished:
            await asyncio.sleep(0)
        elif attempts.rest_s:
            rested: asyncio.Future[None] = asyncio.get_running_loop().create_future()
            timer = time.call_later(min(attempts.rest_s, attempts.seconds_until_timeout), _wake_waiter, rested)
            try:
                await rested
            finally:
                timer.cancel()
        else:
            await self.wait(attempts.seconds_until_timeout, time)

    async def wait_until(
        self,
        condition: AsyncCondition,
        timeout_s: float,
        status: Callable[[], str],
        time: TimeSource | None = None,
        rest_min_s: float = 0.0,
        find_failure: FailureFinder | None = None,
    ) -> None:
        """Return when the condition holds.

        Args:
            condition: called often in the loop's thread; must not block.
            time: the default is the loop.
            rest_min_s: the shortest time between two checks, except in a simulation.

        Raises:
            ServiceFailed, TimeoutError: see `ConditionPoller`.
        """
        time = time or asyncio.get_running_loop()
        attempts = ConditionPoller(condition, timeout_s, time.time, status, self._processor_time, find_failure)
        while not await attempts.poll_async_condition(time):
            if self._processor_time is not None:
                attempts.rest_s = max(attempts.rest_s, rest_min_s)
            await self.sleep_until_next_check(attempts, time)


class ConditionPoller:
    """One wait, which checks a condition repeatedly until it holds or the time is up.

    Args:
        condition: an error that a Kafka client would retry counts as "not yet".
        now: the time in seconds.
        status: returns the cluster's state for the failure message.
        processor_time: measures the cost of a check; without it, `rest_s` stays 0.

    Attributes:
        rest_s: how long to rest after the last check.
        is_unfinished: True if the last check returned `Unfinished`.
    """

    def __init__(
        self,
        condition: AsyncCondition,
        timeout_s: float | None,
        now: Callable[[], float],
        status: Callable[[], str],
        processor_time: Callable[[], float] | None = None,
        find_failure: FailureFinder | None = None,
    ) -> None:
        self._find_failure = find_failure
        self.rest_s = 0.0
        self.is_unfinished = False
        self._pace = PollThrottle()
        self._processor_time = processor_time
        self._condition = condition
        self._timeout_s = default_wait_timeout_s() if timeout_s is None else timeout_s
        self._now = now
        self._status = status
        self._deadline = now() + self._timeout_s

    def poll_condition(self) -> bool:
        """Check the condition once more; return True if the wait is over.

        Raises:
            ServiceFailed: something is still missing, and a service has failed.
            TimeoutError: something is still missing, and the time is up.
        """
        __tracebackhide__ = hide_frames_of_failed_wait
        failure, began_s = self._begin_check()
        try:
            missing = self._condition()
        except (KafkaError, ConnectionLost) as error:
            if not error.retriable:
                raise
            missing = _FAILED_ATTEMPT.format(error)
        assert missing is None or isinstance(missing, str | Unfinished)
        return self._end_check(missing, failure, began_s)

    async def poll_async_condition(self, time: TimeSource) -> bool:
        """Work like `poll_condition`, but await a result that needs it, in the caller's task."""
        __tracebackhide__ = hide_frames_of_failed_wait
        failure, began_s = self._begin_check()
        rest_s_max = math.inf
        try:
            missing = self._condition()
            if missing is not None and not isinstance(missing, str | Unfinished):
                rest_s_max = _AWAITED_REST_S_MAX
                missing = await self._await_until_timeout(missing, time)
        except (KafkaError, ConnectionLost) as error:
            if not error.retriable:
                raise
            missing = _FAILED_ATTEMPT.format(error)
        is_over = self._end_check(missing, failure, began_s)
        self.rest_s = min(self.rest_s, rest_s_max)
        return is_over

    async def _await_until_timeout(self, check: Awaitable[str | None], time: TimeSource) -> str | None:
        try:
            async with timeout_on_timers(time, max(self.seconds_until_timeout, _UNFINISHED_S)) as has_expired:
                return await check
        except TimeoutError:
            if not has_expired():  # the condition has raised it
                raise
        if self._find_failure is not None and (failure := self._find_failure()) is not None:
            raise failure  # the condition may have waited for this service
        return "the last call of the condition had not returned, and was cancelled"

    def _begin_check(self) -> tuple[ServiceFailed | None, float]:
        # Look for a failure first, so that the condition sees all that the service has done.
        failure = None if self._find_failure is None else self._find_failure()
        return failure, 0.0 if self._processor_time is None else self._processor_time()

    def _end_check(self, missing: str | Unfinished | None, failure: ServiceFailed | None, began_s: float) -> bool:
        __tracebackhide__ = hide_frames_of_failed_wait
        if missing is None:
            return True
        self.is_unfinished = isinstance(missing, Unfinished)
        if failure is not None and not self.is_unfinished:
            raise failure
        if self._processor_time is not None and not self.is_unfinished:
            self.rest_s = self._pace.delay_before_next_check_s(self._processor_time() - began_s)
        if self.seconds_until_timeout <= (-_UNFINISHED_S if self.is_unfinished else 0):
            heading = escape_control_characters(missing if isinstance(missing, str) else missing.missing)
            details: list[str] = []
            if isinstance(self._condition, Detailed):
                details = lines_or_error("details", self._condition.details)
            status = lines_or_error("topics and groups", lambda: [self._status()])
            # Without the last error as context: the message names it.
            raise timeout_of_wait(self._timeout_s, "\n".join([heading, *details, *status])) from None
        return False

    @property
    def seconds_until_timeout(self) -> float:
        """Seconds until the time is up."""
        return self._deadline - self._now()


class Countdown:
    """The timeout of a wait that blocks a thread other than the event loop's.

    Its timer makes the clock of the cluster tick while the other thread is busy, even if no
    broker is running.
    """

    def __init__(self, time: TimeSource, seconds: float) -> None:
        self._time = time
        self._began = time.time()
        self._passed = 0.0
        self._timer = time.call_later(seconds, self._expire, seconds)

    def _expire(self, seconds: float) -> None:
        self._passed = seconds

    def update_elapsed_time(self) -> None:
        """Read the clock. Only the thread of the event loop may call this."""
        self._passed = max(self._passed, self._time.time() - self._began)

    def elapsed_s(self) -> float:
        """Return the seconds up to the last update, or to the end. Any thread may call this."""
        return self._passed

    def cancel(self) -> None:
        """Release the timer."""
        self._timer.cancel()


def lines_or_error(subject: str, describe: Callable[[], Iterable[str]]) -> list[str]:
    """Return one part of an explanation, or a line with the error that has prevented it.

    Args:
        subject: what the part is about, in the plural.
    """
    try:
        return list(describe())
    except Exception as error:  # noqa: BLE001 - the failure that is being explained matters more
        return [escape_control_characters(f"{subject} are unknown: {describe_error(error)}")]


def describe_error(error: Exception) -> str:
    """Return the error that has prevented a part of an explanation."""
    return str(error) if isinstance(error, KafkaError) else f"{type(error).__name__}: {error}"


def is_true(result: object) -> bool:
    """Return the truth value of what a caller's predicate has returned.

    Raises:
        TypeError: the predicate is a coroutine function.
    """
    if result is not True and result is not False and inspect.isawaitable(result):
        if inspect.iscoroutine(result):
            result.close()
        # A coroutine object is truthy, so the wait would always end at once.
        raise TypeError("the condition must be a plain function, not `async def`")
    return bool(result)


def timeout_of_wait(timeout_s: float, missing: str) -> TimeoutError:
    """Return the error of a wait whose time is up."""
    error = TimeoutError(f"timed out after {timeout_s:g} s: {missing}")
    vars(error)[_OF_WAIT] = True
    return error


def is_failed_wait(error: object) -> bool:
    """Return True for the error of a wait that cannot succeed, in whose traceback only the caller's frames matter."""
    return isinstance(error, ServiceFailed) or hasattr(error, _OF_WAIT)


def hide_frames_of_failed_wait(excinfo: Any) -> bool:
    """Tell pytest to leave out a frame if a wait has failed. This is a module's `__tracebackhide__`."""
    return excinfo is not None and is_failed_wait(excinfo.value)


def add_blocked_loop_hint(error: TimeoutError) -> TimeoutError:
    """Return the error of a blocking wait, with a hint if the wait blocked an event loop."""
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return error
    first, _, rest = str(error).partition("\n")
    error.args = (f"{first}\n{_IN_LOOP}\n{rest}",)
    return error


def _wake_waiter(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)


async def cancel_and_wait(*tasks: asyncio.Future[Any] | None) -> None:
    """Cancel the tasks that exist, then wait for the end of each."""
    for task in filter(None, tasks):
        task.cancel()
    for task in filter(None, tasks):
        with suppress(asyncio.CancelledError):
            await task
