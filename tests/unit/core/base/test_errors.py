"""Refusals with a Kafka error code."""

import pytest

from minikafka.core.base.errors import RETRIABLE, BrokerBug, ErrorCode, KafkaError


def test_error_shows_its_code_by_name_and_its_message() -> None:
    """A log line is readable without a table of codes."""
    assert str(KafkaError(ErrorCode.NOT_CONTROLLER)) == "NOT_CONTROLLER"
    error = KafkaError(17, "bad name")
    assert str(error) == "INVALID_TOPIC_EXCEPTION: bad name"
    assert (error.code, error.message) == (ErrorCode.INVALID_TOPIC_EXCEPTION, "bad name")


def test_unknown_error_code_is_rejected() -> None:
    with pytest.raises(ValueError, match="31999"):
        KafkaError(31_999)


@pytest.mark.parametrize(
    ("code", "retriable"),
    [
        (ErrorCode.NOT_LEADER_OR_FOLLOWER, True),
        (ErrorCode.REQUEST_TIMED_OUT, True),
        (ErrorCode.NOT_ENOUGH_REPLICAS, True),
        (ErrorCode.MESSAGE_TOO_LARGE, False),
        (ErrorCode.UNKNOWN_SERVER_ERROR, False),
        (ErrorCode.NONE, False),
    ],
)
def test_retriable_says_whether_a_client_would_try_again(code: ErrorCode, retriable: bool) -> None:
    assert KafkaError(code).retriable is retriable
    assert (code in RETRIABLE) is retriable


def test_broker_bug_exception_is_an_assertion_error_and_not_a_kafka_error() -> None:
    """Code that catches `KafkaError` must not catch a broken invariant."""
    assert not issubclass(BrokerBug, KafkaError)
    assert issubclass(BrokerBug, AssertionError)
