"""Reads and changes the fields of any message, such as error codes and the throttle time.

Most messages are kio's dataclasses. Those of Produce and Fetch are structs of msgspec, which are
quicker to define and to create.
"""

from collections.abc import Iterable, Iterator, Mapping
from datetime import timedelta
from typing import Any
from uuid import UUID
lazy import dataclasses

from msgspec import Struct, structs

from minikafka.core.base.errors import ErrorCode

_MILLISECOND = timedelta(milliseconds=1)
_WITHOUT_FIELDS = (int, str, type(None), bytes, UUID)


def field_names(message_class: Any) -> Iterable[str]:
    """Return the names of the fields of a message's class; none if it is not such a class."""
    names: Iterable[str] = getattr(message_class, "__struct_fields__", ())
    return names or getattr(message_class, "__dataclass_fields__", ())


def replace_fields[M](message: M, **fields: object) -> M:
    """Return a copy of a message in which some fields have other values."""
    if isinstance(message, Struct):
        return structs.replace(message, **fields)
    return dataclasses.replace(message, **fields)  # type: ignore[type-var]


def has_error(entity: Any, code: ErrorCode) -> bool:
    """Return True if a response, or any struct in it, has this error code."""
    unread = [entity]
    while unread:
        value = unread.pop()
        if isinstance(value, tuple):
            unread += value
        elif not isinstance(value, _WITHOUT_FIELDS):
            # A `BrokerMessage` does not list its fields, so the code at the top is read first.
            error_code = getattr(value, "error_code", None)
            if error_code is not None and int(getattr(error_code, "value", error_code)) == code:
                return True
            unread += [getattr(value, name) for name in field_names(type(value))]
    return False


def error_codes_in(value: Any) -> Iterator[ErrorCode]:
    """Yield the error codes in a response and in all its structs, without NONE."""
    if isinstance(value, (tuple, list)):
        for item in value:
            yield from error_codes_in(item)
        return
    for name in field_names(type(value)):
        field_value = getattr(value, name)
        if not name.endswith("error_code"):
            yield from error_codes_in(field_value)
        elif field_value is not None and int(getattr(field_value, "value", field_value)) != ErrorCode.NONE:
            yield ErrorCode(int(getattr(field_value, "value", field_value)))


def throttle_ms_of(response: Any) -> int:
    """Return the throttle time of a response, an object or a shape; 0 without one."""
    if isinstance(response, Mapping):
        return int(response.get("throttle_time", 0))
    throttle_ms = getattr(response, "throttle_time_ms", None)
    if throttle_ms is None:
        return int(getattr(response, "throttle_time", timedelta(0)) / _MILLISECOND)
    return int(throttle_ms)


def with_throttle_ms(response: Any, throttle_ms: int) -> Any:
    """Return the response with another throttle time, if its version has a field for it."""
    if hasattr(response, "throttle_time_ms"):
        return replace_fields(response, throttle_time_ms=throttle_ms)
    if hasattr(response, "throttle_time"):
        return replace_fields(response, throttle_time=timedelta(milliseconds=throttle_ms))
    return response
