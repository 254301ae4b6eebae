"""Where requests wait: conditions wake them, deadlines end them, nothing is left behind."""

import asyncio

import pytest

from minikafka.broker.purgatory import Condition, DelayedOperation, Purgatory, Watcher, wait_for
from minikafka.core.base.deferred import Deferred
from tests.support.manual_loop import ManualLoop


class Waiting(DelayedOperation):
    """Done once `ready`; writes its name, and how it ended."""

    def __init__(self, name: str, ended: list[str]) -> None:
        super().__init__()
        self.name = name
        self.ended = ended
        self.ready = False

    def try_complete(self) -> bool:
        if self.ready:
            self.ended.append(f"{self.name} done")
        return self.ready

    def expire(self) -> None:
        self.ended.append(f"{self.name} expired")


class Room:
    """A purgatory on a loop turned by hand, and how each request in it ended."""

    def __init__(self) -> None:
        self.loop = ManualLoop()
        loop = self.loop
        self.purgatory = Purgatory(loop.clock, loop.as_loop, loop.turns)
        self.condition = Condition()
        self.ended: list[str] = []

    def enter(self, name: str, in_ms: int, *conditions: Condition) -> Waiting:
        """Let a request wait for the condition, or for as long."""
        waiting = Waiting(name, self.ended)
        deadline_ms = self.loop.clock.monotonic_ms() + in_ms
        self.purgatory.watch(waiting, conditions or (self.condition,), deadline_ms)
        return waiting


def test_request_completed_before_its_deadline_responds_once() -> None:
    room = Room()
    waiting = room.enter("a", 100)
    waiting.ready = True
    room.condition.notify_watchers()
    assert room.ended == ["a done"]
    assert room.condition.watchers == {}
    room.condition.notify_watchers()
    room.loop.advance(1_000)
    assert room.ended == ["a done"]


def test_spurious_wakeup_leaves_a_delayed_request_waiting_until_it_expires() -> None:
    """A condition says that something may have changed, not that it is enough."""
    room = Room()
    room.enter("a", 100)
    room.condition.notify_watchers()
    room.loop.advance(99)
    assert room.ended == []
    room.loop.advance(1)
    assert room.ended == ["a expired"]


def test_delayed_requests_expire_in_deadline_order() -> None:
    room = Room()
    for name, in_ms in (("c", 300), ("a", 100), ("b", 200), ("b2", 200)):
        room.enter(name, in_ms)
    room.loop.advance(200)
    assert room.ended == ["a expired", "b expired", "b2 expired"]
    room.loop.advance(100)
    assert room.ended[-1] == "c expired"


class Sending(Waiting):
    """A request whose answer leaves as a step, as those of connections do."""

    def __init__(self, room: Room) -> None:
        super().__init__("a", room.ended)
        self._room = room

    def expire(self) -> None:
        loop, ended = self._room.loop, self._room.ended
        loop.call_soon(lambda: ended.append("next turn"))
        loop.turns.call_soon(lambda: ended.append("sent"))


def test_expired_request_responds_in_the_same_event_loop_turn() -> None:
    """An expired fetch responds in the timer's turn, which saves a poll of the sockets."""
    room = Room()
    room.purgatory.watch(Sending(room), (), room.loop.clock.monotonic_ms() + 100)
    room.loop.advance(100)
    assert room.ended == ["sent", "next turn"]


def test_past_deadline_expires_on_the_next_event_loop_turn() -> None:
    room = Room()
    room.enter("a", -50)
    assert room.ended == []
    room.loop.run()
    assert room.ended == ["a expired"]


def test_completion_wins_over_a_simultaneous_timeout() -> None:
    """An acks=all produce that made it is never reported as timed out."""
    room = Room()
    waiting = room.enter("a", 100)

    def make_it() -> None:
        waiting.ready = True
        room.condition.notify_watchers()

    room.loop.clock.advance(100)
    room.loop.call_soon(make_it)
    room.loop.run()
    assert room.ended == ["a done"]


def test_finished_request_is_removed_from_all_watch_lists() -> None:
    room = Room()
    conditions = [Condition(), Condition(), Condition()]
    room.enter("woken", 100, *conditions).ready = True
    room.enter("late", 100, *conditions)
    conditions[1].notify_watchers()
    assert [list(c.watchers) == [] for c in conditions] == [False] * 3
    room.loop.advance(100)
    assert room.ended == ["woken done", "late expired"]
    assert [c.watchers for c in conditions] == [{}, {}, {}]


def test_purgatory_uses_one_timer_and_none_when_empty() -> None:
    room = Room()
    for number in range(1_000):
        room.enter("x", 1_000 - number)
    assert room.loop.timers == 1
    room.loop.advance(1_000)
    assert len(room.ended) == 1_000
    assert room.loop.timers == 0


def test_closing_the_purgatory_drops_its_timer_and_delayed_requests() -> None:
    room = Room()
    room.enter("a", 100).ready = True
    room.purgatory.close()
    assert room.loop.timers == 0
    room.condition.notify_watchers()
    room.loop.advance(1_000)
    assert room.ended == []


def test_completed_requests_are_purged_before_their_deadline() -> None:
    room = Room()
    largest = 0
    for _ in range(10_000):
        room.enter("x", 30_000).ready = True
        room.condition.notify_watchers()
        largest = max(largest, len(room.purgatory._heap))
    assert len(room.ended) == 10_000
    assert largest < 1_000


def test_pending_requests_still_expire_after_completed_ones_are_purged() -> None:
    room = Room()
    patient = [room.enter(f"p{number}", 5_000 + number) for number in range(3)]
    other = Condition()
    for _ in range(1_000):
        room.enter("x", 30_000, other).ready = True
        other.notify_watchers()
    room.ended.clear()
    room.loop.advance(5_002)
    assert room.ended == ["p0 expired", "p1 expired", "p2 expired"]
    assert all(waiting.done for waiting in patient)


def test_watcher_added_while_watchers_are_being_notified_is_not_called_in_that_round() -> None:
    room = Room()

    class Again(Watcher):
        heard = 0

        def on_condition_changed(self, condition: Condition) -> None:
            Again.heard += 1
            condition.watchers[Again()] = None

    room.condition.watchers[Again()] = None
    room.condition.notify_watchers()
    assert Again.heard == 1


def test_request_added_by_another_requests_expiry_callback_expires_at_its_own_deadline() -> None:
    room = Room()

    class Twice(Waiting):
        def expire(self) -> None:
            super().expire()
            room.enter("second", 50)

    twice = Twice("first", room.ended)
    room.purgatory.watch(twice, (), room.loop.clock.monotonic_ms() + 100)
    room.loop.advance(100)
    assert room.ended == ["first expired"]
    room.loop.advance(50)
    assert room.ended == ["first expired", "second expired"]


def test_wait_returns_true_when_the_predicate_holds_and_false_on_timeout() -> None:
    room = Room()
    value = [1]
    now_ms = room.loop.clock.monotonic_ms()
    at_once = room.purgatory.wait_until(lambda: value[0] == 1, [room.condition], now_ms)
    assert at_once.result() is True
    assert room.condition.watchers == {}
    woken = room.purgatory.wait_until(lambda: value[0] == 2, [room.condition], now_ms + 100)
    late = room.purgatory.wait_until(lambda: value[0] == 3, [room.condition], now_ms + 100)
    value[0] = 2
    room.condition.notify_watchers()
    assert woken.result() is True
    room.loop.advance(100)
    assert late.result() is False


async def test_awaiting_a_deferred_returns_its_value_or_raises_its_error() -> None:
    ready: Deferred[int] = Deferred()
    ready.set_result(1)
    assert await wait_for(ready) == 1
    later: Deferred[int] = Deferred()
    asyncio.get_running_loop().call_soon(later.set_exception, ValueError("no"))
    with pytest.raises(ValueError, match="no"):
        await wait_for(later)


async def test_deferred_can_be_completed_after_its_waiter_is_cancelled() -> None:
    later: Deferred[int] = Deferred()
    task = asyncio.create_task(wait_for(later))
    await asyncio.sleep(0)
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    later.set_result(1)
