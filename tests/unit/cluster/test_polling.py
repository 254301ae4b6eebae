"""Waiting for a condition: woken by changes, given up with the state shown."""

import asyncio
from collections.abc import Callable

import pytest

from minikafka.cluster.polling import ChangeNotifier, PollThrottle, add_blocked_loop_hint
from minikafka.cluster.waits.conditions import predicate_condition
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError


def unused() -> str:
    """Stand for the state where no message is expected."""
    raise AssertionError("no message is needed")


async def test_wait_returns_at_once_if_the_condition_holds() -> None:
    await ChangeNotifier().wait_until(predicate_condition(lambda: True), 0.0, unused)


async def test_cluster_change_wakes_a_waiter_in_the_same_event_loop_iteration() -> None:
    """After a change the predicate is asked again without any time passing."""
    changes, seen = ChangeNotifier(), [False]
    loop = asyncio.get_running_loop()
    task = loop.create_task(changes.wait_until(predicate_condition(lambda: seen[0]), 5.0, unused))
    await asyncio.sleep(0)
    seen[0] = True
    changes.notify()
    await asyncio.sleep(0)
    await asyncio.sleep(0)
    assert task.done()
    await task


@pytest.mark.realtime
async def test_condition_is_polled_even_without_a_cluster_change() -> None:
    seen: list[int] = []
    asyncio.get_running_loop().call_soon(seen.append, 1)
    await ChangeNotifier().wait_until(predicate_condition(lambda: bool(seen)), 5.0, unused)


@pytest.mark.realtime
async def test_timeout_message_includes_the_cluster_state() -> None:
    with pytest.raises(TimeoutError, match=r"after 0\.02 s(.|\n)*leader=none"):
        await ChangeNotifier().wait_until(predicate_condition(lambda: False), 0.02, lambda: "orders-0: leader=none")


def failing(*errors: Exception) -> Callable[[], bool]:
    """Return a condition that raises each error once, and is true then."""
    left = list(errors)

    def condition() -> bool:
        if left:
            raise left.pop(0)
        return True

    return condition


@pytest.mark.realtime
async def test_retriable_error_does_not_end_the_wait() -> None:
    condition = failing(
        KafkaError(ErrorCode.LEADER_NOT_AVAILABLE),
        KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
        KafkaError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS),
        KafkaError(ErrorCode.BROKER_NOT_AVAILABLE),
        ConnectionLost("closed"),
    )
    await ChangeNotifier().wait_until(predicate_condition(condition), 5.0, unused)


async def test_non_retriable_error_ends_the_wait() -> None:
    for error in (KafkaError(ErrorCode.TOPIC_AUTHORIZATION_FAILED), ZeroDivisionError()):
        with pytest.raises(type(error)):
            await ChangeNotifier().wait_until(predicate_condition(failing(error)), 5.0, unused)


async def test_wait_timeout_message_includes_the_last_error() -> None:
    """A wait that saw only errors says which."""

    def condition() -> bool:
        raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "there is no topic 'order'")

    with pytest.raises(TimeoutError, match="there is no topic 'order'"):
        await ChangeNotifier().wait_until(predicate_condition(condition), 0.0, lambda: "state")


async def test_async_predicate_is_refused() -> None:
    """A coroutine is true, so the wait would end at once."""

    async def condition() -> bool:
        return False

    with pytest.raises(TypeError, match="plain function"):
        await ChangeNotifier().wait_until(predicate_condition(condition), 5.0, unused)  # type: ignore[arg-type]


async def test_timeout_of_a_blocking_wait_inside_an_event_loop_blames_the_blocked_loop() -> None:
    """The loop's own tasks stood still, which the user cannot see otherwise."""
    error = TimeoutError("timed out after 1 s: no records\norders-0: leader=1")
    first, cause, *rest = str(add_blocked_loop_hint(error)).splitlines()
    assert first == "timed out after 1 s: no records"
    assert "event loop" in cause
    assert "async_kafka" in cause
    assert rest == ["orders-0: leader=1"]


def test_timeout_outside_an_event_loop_gets_no_blocked_loop_hint() -> None:
    """Without an event loop in this thread there is nothing to add."""
    error = TimeoutError("timed out after 1 s: no records")
    assert add_blocked_loop_hint(error) is error


async def test_cancelling_a_wait_for_a_cluster_change_removes_it_from_the_waiter_list() -> None:
    """Cancelling a wait leaves nothing for the next change to wake."""
    changes = ChangeNotifier()
    task = asyncio.get_running_loop().create_task(changes.wait(5.0))
    await asyncio.sleep(0)
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)
    assert changes._waiters == []


def test_expensive_wait_conditions_are_polled_less_often() -> None:
    pace = PollThrottle()
    rests = [pace.delay_before_next_check_s(0.01) for _ in range(100)]
    assert sum(rests) / 10 > 100 * 0.01


def test_single_slow_condition_check_does_not_lengthen_the_polling_interval() -> None:
    pace = PollThrottle()
    assert [pace.delay_before_next_check_s(cost) for cost in (0.5, 0.0, 0.5, 0.0)] == [0, 0, 0, 0]


async def test_error_in_the_explanation_does_not_replace_the_timeout() -> None:
    class Unexplainable:
        def __call__(self) -> str:
            return "not yet"

        def details(self) -> list[str]:
            raise KeyError("a\nb")

    with pytest.raises(TimeoutError) as timeout:
        await ChangeNotifier().wait_until(Unexplainable(), 0.0, unused)
    assert str(timeout.value).splitlines() == [
        "timed out after 0 s: not yet",
        r"details are unknown: KeyError: 'a\nb'",
        "topics and groups are unknown: AssertionError: no message is needed",
    ]
