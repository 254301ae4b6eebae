"""Looks for error codes in a response of any API."""

from __future__ import annotations

from typing import Any

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.message_fields import field_names

__all__ = ["has_error"]


def has_error(entity: Any, code: ErrorCode) -> bool:
    """Return True if a response, or any struct in it, has this error code."""
    if isinstance(entity, tuple):
        return any(has_error(item, code) for item in entity)
    names = field_names(type(entity))
    if not names:
        return False
    found = getattr(entity, "error_code", None)
    if found is not None and int(getattr(found, "value", found)) == code:
        return True
    return any(has_error(getattr(entity, name), code) for name in names)
