"""The group coordinator's timers."""

from minikafka.core.base.decisions import NOTHING, Decision, Moment
from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups.state.group_timers import RETRY_MS, Action, Timers


def noting(seen: list[str], name: str) -> Action:
    """Return an action that appends its name to `seen`."""

    def act(now: Moment) -> Decision[None]:
        seen.append(name)
        return NOTHING

    return act


def due(timers: Timers, now_ms: int) -> None:
    """Fire all timers that are due."""
    while (action := timers.pop_due_action(now_ms)) is not None:
        action(Moment(now_ms, now_ms))


def test_timers_fire_by_deadline_then_in_scheduling_order() -> None:
    timers, seen = Timers(), list[str]()
    for name, deadline_ms in (("late", 9), ("first", 5), ("second", 5)):
        timers.schedule((name,), deadline_ms, noting(seen, name))
    due(timers, 4)
    assert (seen, timers.next_deadline_ms()) == ([], 5)
    due(timers, 8)
    assert (seen, timers.next_deadline_ms()) == (["first", "second"], 9)


def test_rescheduled_timer_fires_only_at_its_most_recently_set_deadline() -> None:
    timers, seen = Timers(), list[str]()
    for deadline_ms in (5, 9, 7):
        timers.schedule(("k",), deadline_ms, noting(seen, str(deadline_ms)))
    due(timers, 6)
    assert seen == []
    due(timers, 100)
    assert (seen, timers.next_deadline_ms()) == (["7"], None)


def test_cancelled_timer_does_not_fire() -> None:
    timers, seen = Timers(), list[str]()
    timers.schedule(("k",), 5, noting(seen, "k"))
    timers.cancel(("k",))
    timers.cancel(("k",))
    due(timers, 100)
    assert (seen, timers.next_deadline_ms()) == ([], None)


def test_rescheduling_a_timer_many_times_does_not_accumulate_stale_entries() -> None:
    """A member that commits often can extend its session a thousand times a second."""
    timers, seen = Timers(), list[str]()
    for number in range(10_000):
        timers.schedule(("k",), number, noting(seen, str(number)))
    assert len(timers._heap) < 100
    due(timers, 10_000)
    assert seen == ["9999"]


def test_timer_is_retried_after_a_failed_write_unless_rescheduled() -> None:
    timers = Timers()

    def fail_at(now_ms: int) -> None:
        action = timers.pop_due_action(now_ms)
        assert action is not None
        on_commit = action(Moment(now_ms, 0)).on_commit
        assert on_commit is not None
        on_commit(ErrorCode.NOT_ENOUGH_REPLICAS, Moment(now_ms, 0))

    timers.schedule_until_committed(("k",), 5, lambda now: Decision(("record",), None))
    fail_at(5)
    assert timers.next_deadline_ms() == 5 + RETRY_MS
    fail_at(5 + RETRY_MS)
    action = timers.pop_due_action(5 + 2 * RETRY_MS)
    assert action is not None
    decision = action(Moment(5 + 2 * RETRY_MS, 0))
    timers.schedule(("k",), 9_999, noting([], "other"))
    assert decision.on_commit is not None
    decision.on_commit(ErrorCode.NOT_ENOUGH_REPLICAS, Moment(5 + 2 * RETRY_MS, 0))
    assert timers.next_deadline_ms() == 9_999


def test_timer_is_not_retried_after_a_successful_or_empty_write() -> None:
    timers = Timers()
    timers.schedule_until_committed(("k",), 5, lambda now: Decision(("record",), None))
    timers.schedule_until_committed(("n",), 5, lambda now: NOTHING)
    action = timers.pop_due_action(5)
    assert action is not None
    decision = action(Moment(5, 0))
    assert decision.replays
    assert decision.on_commit is not None
    decision.on_commit(ErrorCode.NONE, Moment(5, 0))
    due(timers, 5)
    assert timers.next_deadline_ms() is None
