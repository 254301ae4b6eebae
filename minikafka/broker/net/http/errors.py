"""Errors of the HTTP API: an HTTP status, with the name and the code of a Kafka error.

Every error has the same body: `{"error": {"name": ..., "code": ..., "message": ...}}`.
"""

from collections.abc import Iterable, Mapping

from minikafka.core.base.errors import ErrorCode, KafkaError

BAD_REQUEST = 400
NOT_FOUND = 404
REQUEST_TIMEOUT = 408
CONFLICT = 409
TOO_LARGE = 413
INTERNAL_ERROR = 500
UNAVAILABLE = 503
GATEWAY_TIMEOUT = 504


class HttpError(Exception):
    """The response to a request that failed.

    Args:
        status: HTTP status.
        code: the Kafka error that is closest.
        message: one line: the problem, and the fix if there is one. A failed wait adds a line for each likely cause.
        headers: additional response headers.
    """

    def __init__(self, status: int, code: ErrorCode, message: str, headers: Mapping[str, str] | None = None) -> None:
        self.status = status
        self.code = code
        self.message = message
        self.headers = dict(headers or {})
        super().__init__(f"{status} {code.name}: {message}")


# Other codes are 503 if Kafka's clients retry after them, otherwise 400.
_STATUS: Mapping[ErrorCode, int] = {
    ErrorCode.UNKNOWN_SERVER_ERROR: INTERNAL_ERROR,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION: NOT_FOUND,
    ErrorCode.UNKNOWN_TOPIC_ID: NOT_FOUND,
    ErrorCode.BROKER_ID_NOT_REGISTERED: NOT_FOUND,
    ErrorCode.GROUP_ID_NOT_FOUND: NOT_FOUND,
    ErrorCode.RESOURCE_NOT_FOUND: NOT_FOUND,
    ErrorCode.TOPIC_ALREADY_EXISTS: CONFLICT,
    ErrorCode.NON_EMPTY_GROUP: CONFLICT,
    ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER: CONFLICT,
    ErrorCode.DUPLICATE_SEQUENCE_NUMBER: CONFLICT,
    ErrorCode.INVALID_PRODUCER_EPOCH: CONFLICT,
    ErrorCode.INVALID_TXN_STATE: CONFLICT,
    ErrorCode.INVALID_PRODUCER_ID_MAPPING: CONFLICT,
    ErrorCode.UNKNOWN_PRODUCER_ID: CONFLICT,
    ErrorCode.PRODUCER_FENCED: CONFLICT,
    ErrorCode.TRANSACTION_ABORTABLE: CONFLICT,
    ErrorCode.CONCURRENT_TRANSACTIONS: CONFLICT,
    ErrorCode.DUPLICATE_BROKER_REGISTRATION: CONFLICT,
    ErrorCode.MESSAGE_TOO_LARGE: TOO_LARGE,
    ErrorCode.RECORD_LIST_TOO_LARGE: TOO_LARGE,
    ErrorCode.CORRUPT_MESSAGE: BAD_REQUEST,
    ErrorCode.BROKER_NOT_AVAILABLE: UNAVAILABLE,
    ErrorCode.INVALID_REPLICATION_FACTOR: BAD_REQUEST,
    ErrorCode.REQUEST_TIMED_OUT: GATEWAY_TIMEOUT,
}


def http_status_of(code: ErrorCode) -> int:
    """Return the HTTP status of a Kafka error.

    >>> (http_status_of(ErrorCode.NOT_ENOUGH_REPLICAS), http_status_of(ErrorCode.OFFSET_OUT_OF_RANGE))
    (503, 400)
    """
    retriable = KafkaError(code).retriable
    return _STATUS.get(code, UNAVAILABLE if retriable else BAD_REQUEST)


def http_error_of(error: KafkaError) -> HttpError:
    """Return the HTTP error for a broker's error."""
    message = error.message or f"the broker returned {error.code.name}"
    return HttpError(http_status_of(error.code), error.code, message)


def bad_request(message: str) -> HttpError:
    """Return a 400 for a request that is invalid in itself."""
    return HttpError(BAD_REQUEST, ErrorCode.INVALID_REQUEST, message)


def unknown_broker_error(broker: int, known_brokers: Iterable[int]) -> HttpError:
    """Return the 404 for a broker id that the cluster does not have."""
    message = f"there is no broker {broker}; the cluster has {', '.join(map(str, known_brokers))}"
    return HttpError(NOT_FOUND, ErrorCode.BROKER_ID_NOT_REGISTERED, message)


def error_body(error: HttpError) -> dict[str, object]:
    """Return the body of the response."""
    shown = {"name": error.code.name, "code": int(error.code), "message": error.message}
    return {"error": shown}
