"""Messages of Kafka 4.4 that kio has no schemas for, found by API key and version.

Counterpart: the JSON files in clients/src/main/resources/common/message.
"""

from __future__ import annotations

from importlib import import_module
from typing import Any

__all__ = ["later_message"]

_MODULES = {
    (18, 5): "cluster_messages",
    (28, 6): "offset_messages",
    (42, 3): "offset_messages",
    (88, 1): "streams_messages",
    (89, 1): "streams_messages",
    (93, 0): "streams_messages",
    (94, 0): "cluster_messages",
}


def later_message(api_key: int, version: int, is_request: bool) -> Any:
    """Return the class of a request or response body; None if kio has its schema."""
    name = _MODULES.get((api_key, version))
    if name is None:
        return None
    request, response = import_module(f"{__name__}.{name}").MESSAGES[api_key]
    return request if is_request else response
