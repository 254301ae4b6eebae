"""Deferred: a single result with a single callback, which runs synchronously."""

import pytest

from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.errors import BrokerBug, ErrorCode, KafkaError


def test_setting_a_deferreds_result_runs_its_callback_synchronously() -> None:
    deferred: Deferred[int] = Deferred()
    heard: list[int] = []
    deferred.on_done(lambda done: heard.append(done.result()))
    assert (deferred.done, heard) == (False, [])
    deferred.set_result(7)
    assert (deferred.done, heard, deferred.result()) == (True, [7], 7)


def test_callback_added_after_completion_runs_immediately() -> None:
    deferred: Deferred[int] = Deferred()
    deferred.set_result(7)
    heard: list[int] = []
    deferred.on_done(lambda done: heard.append(done.result()))
    assert heard == [7]


def test_result_raises_the_stored_error_every_time() -> None:
    deferred: Deferred[int] = Deferred()
    error = ValueError("no")
    deferred.set_exception(error)
    for _ in range(2):
        with pytest.raises(ValueError, match="no") as raised:
            deferred.result()
        assert raised.value is error


def test_none_is_a_valid_result() -> None:
    deferred: Deferred[None] = Deferred()
    deferred.set_result(None)
    assert deferred.done
    assert deferred.result() is None  # type: ignore[func-returns-value]


def test_deferred_raises_if_read_too_early_completed_twice_or_given_a_second_callback() -> None:
    deferred: Deferred[int] = Deferred()
    with pytest.raises(BrokerBug, match="not set yet"):
        deferred.result()
    deferred.on_done(lambda done: None)
    with pytest.raises(BrokerBug, match="one listener"):
        deferred.on_done(lambda done: None)
    deferred.set_result(1)
    with pytest.raises(BrokerBug, match="set only once"):
        deferred.set_result(2)
    with pytest.raises(BrokerBug, match="set only once"):
        deferred.set_exception(ValueError())
    assert deferred.result() == 1


def test_map_deferred_yields_the_transformed_result_once_the_original_completes() -> None:
    first: Deferred[int] = Deferred()
    later = map_deferred(first, lambda value: value + 1)
    assert not later.done
    first.set_result(1)
    assert later.result() == 2
    assert map_deferred(settled_with(3), str).result() == "3"


def test_map_deferred_passes_kafka_errors_to_its_error_handler_and_propagates_others() -> None:
    refusal = KafkaError(ErrorCode.NOT_COORDINATOR)
    first: Deferred[int] = Deferred()
    first.set_exception(refusal)
    second: Deferred[int] = Deferred()
    second.set_exception(refusal)
    third: Deferred[int] = Deferred()
    third.set_exception(LookupError())
    with pytest.raises(KafkaError):
        map_deferred(first, str).result()
    assert map_deferred(second, str, lambda error: error.code.name).result() == "NOT_COORDINATOR"
    with pytest.raises(LookupError):
        map_deferred(third, str, lambda error: "").result()


def settled_with(value: int) -> Deferred[int]:
    """Return a completed Deferred."""
    deferred: Deferred[int] = Deferred()
    deferred.set_result(value)
    return deferred
