"""The limits of size, nesting and work that keep the time for any schema bounded.

Parsers and comparisons count their steps with `spend`. The count does not depend on the speed of
the machine, so a schema gets the same verdict everywhere.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

import msgspec

from minikafka.schema_registry.parsed_schema import InvalidSchema

__all__ = [
    "LEVELS_MAX",
    "REFERENCED_BYTES_MAX",
    "SCHEMA_BYTES_MAX",
    "STEPS_MAX",
    "check_depth",
    "counting_steps",
    "parse_json",
    "pausing",
    "spend",
]

SCHEMA_BYTES_MAX = 1 << 20
"""The limit of a schema's text. A record of `_schemas` has about the same limit."""
REFERENCED_BYTES_MAX = 2 << 20
"""The limit of all texts that one schema refers to."""
LEVELS_MAX = 200
"""The limit of types inside types, and of references that lead to references."""
_JSON_LEVELS_MAX = 3 * LEVELS_MAX + 10  # a record of Avro has three levels
STEPS_MAX = 4_000_000
"""The limit of work to parse one schema, or to compare two. A step takes about a microsecond."""
_STEPS_BETWEEN_PAUSES = 500


class _Count:
    def __init__(self) -> None:
        self.left = STEPS_MAX
        self.next_pause = STEPS_MAX


_COUNT: ContextVar[_Count | None] = ContextVar("count", default=None)
_PAUSE: ContextVar[Callable[[], None] | None] = ContextVar("pause", default=None)


@contextmanager
def counting_steps() -> Iterator[None]:
    """Allow `STEPS_MAX` steps in the block. Steps outside of such a block are not counted."""
    token = _COUNT.set(_Count())
    try:
        yield
    except RecursionError:
        raise InvalidSchema("the schema is nested too deeply for Python's stack") from None
    finally:
        _COUNT.reset(token)


@contextmanager
def pausing(pause: Callable[[], None]) -> Iterator[None]:
    """Call `pause` between the counted steps of the block, about twice in a millisecond."""
    token = _PAUSE.set(pause)
    try:
        yield
    finally:
        _PAUSE.reset(token)


def spend(steps: int = 1) -> None:
    """Count steps of work.

    Raises:
        InvalidSchema: the limit is exceeded.
    """
    count = _COUNT.get()
    if count is None:
        return
    count.left -= steps
    if count.left < 0:
        raise InvalidSchema(
            f"the schema needs more than {STEPS_MAX:,} steps of work, the limit of this "
            "registry: split its largest union, or simplify its patterns"
        )
    if count.left < count.next_pause:
        count.next_pause = count.left - _STEPS_BETWEEN_PAUSES
        if (pause := _PAUSE.get()) is not None:
            pause()


def check_depth(levels: int, limit: int = LEVELS_MAX) -> None:
    """Raise InvalidSchema if a schema is nested deeper than the limit."""
    if levels > limit:
        raise InvalidSchema(f"the schema is nested more than {limit} levels deep")


def parse_json(text: str) -> Any:
    """Return the value of a JSON text.

    Raises:
        InvalidSchema: the text is not JSON, or is nested too deeply.
    """
    try:
        value = msgspec.json.decode(text)
    except msgspec.DecodeError as error:
        raise InvalidSchema(f"this is not JSON: {error}") from None
    except RecursionError:
        raise InvalidSchema(
            f"this is not JSON with at most {_JSON_LEVELS_MAX} levels of nesting"
        ) from None
    level, depth = [value], 0
    while level:
        depth += 1
        check_depth(depth, _JSON_LEVELS_MAX)
        inner: list[Any] = []
        for node in level:
            spend()
            if isinstance(node, dict | list):
                inner += node.values() if isinstance(node, dict) else node
        level = inner
    return value
