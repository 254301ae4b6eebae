"""The registry of handlers by API, and the error responses that they register.

Each `kNN_*.py` registers its handler on import, and is imported when the first request of its API
comes: a cluster starts much faster without the APIs that no client uses. Frames and connections are
the task of `dispatch`. Counterpart: the big match in kafka.server.KafkaApis.
"""

from collections.abc import Callable
from importlib import import_module
from typing import Any, TypeAlias

from msgspec import Struct

from minikafka.core.base.errors import BrokerBug, ErrorCode, KafkaError
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import SERVED, ApiKey

# A handler returns a shape or a Deferred of a shape, or is a coroutine function.
Handler: TypeAlias = Callable[..., Any]
# The answer for a request refused as a whole: (request, error, version) -> shape.
ErrorResponseBuilder: TypeAlias = Callable[[Any, KafkaError, int], Any]


def error_code_response(request: object, error: KafkaError, version: int) -> Shape:
    """Return a response with the error code."""
    return {"error_code": error.code}


def error_message_response(request: object, error: KafkaError, version: int) -> Shape:
    """Return a response with the error code and the message."""
    return error_fields(error)


def error_fields(error: KafkaError | None) -> Shape:
    """Return the code and the message of an error, or those of a success for None."""
    if error is None:
        return {"error_code": ErrorCode.NONE, "error_message": None}
    return {"error_code": error.code, "error_message": error.message}


def downgrade_fenced_error(code: ErrorCode, supports_producer_fenced: bool) -> ErrorCode:
    """Return the error code for a client; older versions lack PRODUCER_FENCED (KIP-588)."""
    if code is ErrorCode.PRODUCER_FENCED and not supports_producer_fenced:
        return ErrorCode.INVALID_PRODUCER_EPOCH
    return code


class CloseConnection(Exception):
    """Raised to close the connection instead of answering a request."""


class Registration(Struct, frozen=True):
    """One API's handler.

    Attributes:
        controller: True if only the active controller answers; others forward.
        on_error: shape of the answer when the handler raises `KafkaError`.
    """

    key: ApiKey
    handler: Handler
    controller: bool
    on_error: ErrorResponseBuilder | None


_DECLARED: dict[int, Registration] = {}


class _Handlers(dict[int, Registration]):
    """The handlers by API key; the first look-up of a key imports the module.

    A handler is added only after its module is fully imported, because clusters in other
    threads read this table, too.
    """

    def __missing__(self, key: int) -> Registration:
        served = SERVED[key]
        import_module(f"minikafka.broker.apis.k{served:02d}_{served.name.lower()}")
        if key not in _DECLARED:
            raise BrokerBug(f"the module of {served.name} has no handler for it")
        return self.setdefault(key, _DECLARED[key])


REGISTERED: dict[int, Registration] = _Handlers()
"""The handler of every served API."""


def api_handler[H: Handler](
    key: ApiKey, *, controller: bool = False, on_error: ErrorResponseBuilder | None = None
) -> Callable[[H], H]:
    """Register the decorated function as the handler of `key`.

    Raises:
        BrokerBug: the API has a handler already.
    """

    def register(handler: H) -> H:
        declared = _DECLARED.get(key)
        # A module may be imported again: after an interrupted import, or by a test of a plugin.
        if declared is not None and declared.handler.__module__ != handler.__module__:
            raise BrokerBug(f"{key.name} has two handlers")
        _DECLARED[int(key)] = Registration(key, handler, controller, on_error)
        return handler

    return register
