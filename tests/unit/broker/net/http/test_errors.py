"""HTTP statuses of Kafka's errors."""

import pytest

from minikafka.broker.net.http.errors import error_body, http_error_of, http_status_of
from minikafka.core.base.errors import RETRIABLE, ErrorCode, KafkaError


@pytest.mark.parametrize(
    ("code", "status"),
    [
        (ErrorCode.NOT_ENOUGH_REPLICAS, 503),
        (ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND, 503),
        (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 404),
        (ErrorCode.TOPIC_ALREADY_EXISTS, 409),
        (ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 409),
        (ErrorCode.INVALID_PARTITIONS, 400),
        (ErrorCode.MESSAGE_TOO_LARGE, 413),
        (ErrorCode.REQUEST_TIMED_OUT, 504),
        (ErrorCode.UNKNOWN_SERVER_ERROR, 500),
    ],
)
def test_kafka_errors_map_to_http_statuses(code: ErrorCode, status: int) -> None:
    """The status tells a client whether it can retry."""
    assert http_status_of(code) == status


def test_only_unknown_server_error_is_500_and_only_retriable_errors_are_503() -> None:
    for code in ErrorCode:
        assert (http_status_of(code) == 500) == (code == ErrorCode.UNKNOWN_SERVER_ERROR)
        if http_status_of(code) == 503:
            assert code in RETRIABLE or code == ErrorCode.BROKER_NOT_AVAILABLE


def test_error_body_has_the_kafka_error_name_and_code() -> None:
    """An error without a message gets one."""
    shape = error_body(http_error_of(KafkaError(ErrorCode.NOT_ENOUGH_REPLICAS)))
    assert shape == {
        "error": {"name": "NOT_ENOUGH_REPLICAS", "code": 19, "message": "the broker returned NOT_ENOUGH_REPLICAS"}
    }
