"""Reads the fields of any message, and copies it with changes.

Most messages are kio's dataclasses. Those of Produce and Fetch are structs of msgspec, which are
quicker to define and to create.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, TypeVar

from msgspec import Struct, structs

__all__ = ["changed", "field_names"]

M = TypeVar("M")


def field_names(kind: Any) -> Iterable[str]:
    """Return the names of the fields of a message's class; none if it is no such class."""
    names: Iterable[str] = getattr(kind, "__struct_fields__", ())
    return names or getattr(kind, "__dataclass_fields__", ())


def changed(message: M, **fields: object) -> M:
    """Return a copy of a message in which some fields have other values."""
    if isinstance(message, Struct):
        return structs.replace(message, **fields)
    from dataclasses import replace

    return replace(message, **fields)  # type: ignore[type-var]
