"""Holds waiting requests: conditions wake them, and deadlines end them.

Every request that waits in a broker waits here. A condition belongs to the thing that changes,
for example the log end of a partition, and keeps its watchers; nothing polls. Counterpart:
Kafka's DelayedOperationPurgatory, with a heap instead of a timing wheel (docs/maintainers/design/0006).
"""

from collections.abc import Callable, Iterable
from functools import partial
from heapq import heapify, heappop, heappush
from typing import Any, TypeAlias, override

from minikafka.broker.net.turns import CallbackQueue
from minikafka.core.base.clock import Clock, Timer, TimerSource
from minikafka.core.base.deferred import Deferred
from minikafka.unpatched import asyncio

_Entry: TypeAlias = list[Any]
"""Deadline, number and operation. A finished operation is set to None to free its memory."""


class Watcher:
    """An object that is called whenever one of its conditions wakes."""

    __slots__ = ()

    def on_condition_changed(self, condition: Condition) -> None:
        """React to a change that `condition` reports."""
        raise NotImplementedError


class Condition:
    """A source of changes, with its watchers in the order in which they were added.

    Args:
        owner: the object that changes; identifies the condition for a watcher.
    """

    __slots__ = ("owner", "watchers")

    def __init__(self, owner: object = None) -> None:
        self.owner = owner
        self.watchers: dict[Watcher, None] = {}

    def notify_watchers(self) -> None:
        """Call every current watcher; a watcher that joins meanwhile waits for the next wake."""
        if self.watchers:
            for watcher in tuple(self.watchers):
                watcher.on_condition_changed(self)


class DelayedOperation(Watcher):
    """A waiting request, which a condition or the deadline ends once.

    A subclass answers in `try_complete`, which returns True then, and in `expire`.
    """

    __slots__ = ("conditions", "done", "entry")

    def __init__(self) -> None:
        self.done = False
        self.conditions: tuple[Condition, ...] = ()
        self.entry: _Entry | None = None

    def try_complete(self) -> bool:
        """Answer if the request can be answered now; return whether it was."""
        raise NotImplementedError

    def expire(self) -> None:
        """Answer because the deadline has come."""
        raise NotImplementedError

    @override
    def on_condition_changed(self, condition: Condition) -> None:
        """Try again. If a wake and the deadline come in the same tick, the wake wins."""
        if not self.done and self.try_complete():
            self.mark_done()

    def mark_done(self) -> None:
        """Stop watching all conditions and the deadline."""
        self.done = True
        if self.entry is not None:
            self.entry[2] = None
        for condition in self.conditions:
            condition.watchers.pop(self, None)


class Alarm(DelayedOperation):
    """Calls `action` at a deadline, in monotonic milliseconds."""

    __slots__ = ("_action", "deadline_ms")

    def __init__(self, deadline_ms: int, action: Callable[[], None]) -> None:
        super().__init__()
        self.deadline_ms = deadline_ms
        self._action = action

    @override
    def try_complete(self) -> bool:
        """Return False: no condition ends an alarm."""
        return False

    @override
    def expire(self) -> None:
        """Call the action."""
        self._action()


class Purgatory:
    """The waiting requests of one broker, with one timer for all deadlines.

    Args:
        clock: the broker's clock. Deadlines are in its monotonic milliseconds.
        timers: run on `clock`.
        turns: sends the responses that a deadline causes within the turn of the deadline.
    """

    def __init__(self, clock: Clock, timers: TimerSource, turns: CallbackQueue | None = None) -> None:
        self._clock = clock
        self._timers = timers
        expire = self._on_timer
        self._expire = expire if turns is None else partial(turns.run_and_drain, expire)
        self._heap: list[_Entry] = []
        self._count = 0
        self._timer: Timer | None = None
        self._timer_ms = 0
        self._sweep_at = 256

    def watch(self, operation: DelayedOperation, conditions: Iterable[Condition], deadline_ms: int) -> None:
        """Let `operation` wait; the caller has just checked that it cannot be answered yet.

        Args:
            deadline_ms: monotonic; a deadline in the past ends the wait in the next turn of the
                loop.
        """
        operation.conditions = tuple(conditions)
        for condition in operation.conditions:
            condition.watchers[operation] = None
        self._count += 1
        operation.entry = [deadline_ms, self._count, operation]
        heappush(self._heap, operation.entry)
        if self._timer is None or deadline_ms < self._timer_ms:
            self._schedule_timer()
        if len(self._heap) > self._sweep_at:
            self._purge_completed()

    def wait_until(
        self, predicate: Callable[[], bool], conditions: Iterable[Condition], deadline_ms: int
    ) -> Deferred[bool]:
        """Return a value that becomes True when `predicate` holds, or False at the deadline."""
        answer: Deferred[bool] = Deferred()
        if predicate():
            answer.set_result(True)
        else:
            self.watch(_PredicateWait(predicate, answer), conditions, deadline_ms)
        return answer

    async def sleep(self, pause_ms: int) -> None:
        """Wait `pause_ms`. The wait does not end if the purgatory closes.

        Cancellation: safe.
        """
        deadline_ms = self._clock.monotonic_ms() + pause_ms
        await wait_for(self.wait_until(lambda: False, (), deadline_ms))

    def ensure_alarm_by_deadline(
        self, alarm: Alarm | None, deadline_ms: int | None, action: Callable[[], None]
    ) -> Alarm | None:
        """Return an alarm that goes off at `deadline_ms` or earlier.

        Args:
            alarm: the former alarm. It stays if it goes off early enough.
            deadline_ms: None changes nothing.
        """
        if deadline_ms is None or (alarm is not None and not alarm.done and alarm.deadline_ms <= deadline_ms):
            return alarm
        if alarm is not None:
            alarm.mark_done()
        alarm = Alarm(deadline_ms, action)
        self.watch(alarm, (), deadline_ms)
        return alarm

    def expire_all(self, operation_type: type[DelayedOperation]) -> None:
        """End the waiting requests of one kind, as if their deadlines had come."""
        for operation in [entry[2] for entry in self._heap]:
            if isinstance(operation, operation_type) and not operation.done:
                operation.mark_done()
                operation.expire()

    def close(self) -> None:
        """Stop the timer and drop all waiting requests without a response."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        for _, _, operation in self._heap:
            if operation is not None:
                operation.mark_done()
        self._heap.clear()

    def _schedule_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        heap = self._heap
        while heap and heap[0][2] is None:
            heappop(heap)
        if heap:
            self._timer_ms = heap[0][0]
            delay_ms = max(0, self._timer_ms - self._clock.monotonic_ms())
            self._timer = self._timers.call_later(delay_ms / 1000, self._expire)

    def _on_timer(self) -> None:
        self._timer = None
        now_ms = self._clock.monotonic_ms()
        heap = self._heap
        while heap and (heap[0][0] <= now_ms or heap[0][2] is None):
            operation = heappop(heap)[2]
            if operation is not None:
                operation.mark_done()
                operation.expire()
        self._schedule_timer()

    def _purge_completed(self) -> None:
        """Drop finished requests; most acks=all waits end long before their deadline."""
        self._heap = [entry for entry in self._heap if entry[2] is not None]
        heapify(self._heap)
        self._sweep_at = max(256, 2 * len(self._heap))


class _PredicateWait(DelayedOperation):
    __slots__ = ("_answer", "_predicate")

    def __init__(self, predicate: Callable[[], bool], answer: Deferred[bool]) -> None:
        super().__init__()
        self._predicate = predicate
        self._answer = answer

    @override
    def try_complete(self) -> bool:
        if not self._predicate():
            return False
        self._answer.set_result(True)
        return True

    @override
    def expire(self) -> None:
        self._answer.set_result(False)


async def wait_for[T](deferred: Deferred[T]) -> T:
    """Wait for `deferred` and return its value, or raise its error.

    Cancellation: safe at any point; the value is lost.
    """
    if not deferred.done:
        future: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        deferred.on_done(lambda _: None if future.done() else future.set_result(None))
        await future
    return deferred.result()
