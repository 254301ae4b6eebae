"""Reads and changes the throttle time of any response (KIP-219)."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import timedelta
from typing import Any

from minikafka.core.wire.message_fields import changed

__all__ = ["throttle_ms_of", "with_throttle_ms"]

_MILLISECOND = timedelta(milliseconds=1)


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
        return changed(response, throttle_time_ms=throttle_ms)
    if hasattr(response, "throttle_time"):
        return changed(response, throttle_time=timedelta(milliseconds=throttle_ms))
    return response
