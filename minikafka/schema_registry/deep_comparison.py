"""Compares two graphs of types, each pair of types once and without recursion.

Types refer to each other by name, so a small schema can have cycles, long chains, and exponentially
many paths to one type.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from typing import Any, NamedTuple, TypeAlias

from minikafka.schema_registry.schema_limits import spend

__all__ = ["PROBLEMS_MAX", "Comparing", "TypePair", "compare_deeply"]

PROBLEMS_MAX = 100
"""The limit of problems that one pair of types reports."""


class TypePair(NamedTuple):
    """Two types to compare. They are identified as objects, so they must outlive the comparison.

    Attributes:
        context: an argument for the comparison that does not change its verdict.
    """

    one: Any
    other: Any
    context: Any = None


Comparing: TypeAlias = Generator[Any, Any, None]
"""The comparison of one pair. It yields its problems.

For the problems of inner types it yields a `TypePair`, and receives their list.
"""


def compare_deeply(compare: Callable[[TypePair], Comparing], first: TypePair) -> list[Any]:
    """Return the problems of a pair. A cycle back to a pair adds no problem."""
    none: list[Any] = []
    found = {_key(first): none}
    stack: list[tuple[TypePair, Comparing, list[Any]]] = [(first, compare(first), [])]
    answer: list[Any] | None = None
    while stack:
        spend(2)
        pair, steps, problems = stack[-1]
        try:
            step = steps.send(answer) if len(problems) < PROBLEMS_MAX else None
        except StopIteration:
            step = None
        if step is None:
            answer = found[_key(pair)] = problems or none
            stack.pop()
        elif not isinstance(step, TypePair):
            problems.append(step)
            answer = None
        elif (answer := found.get(key := _key(step))) is None:
            spend(10)
            found[key] = none
            stack.append((step, compare(step), []))
    return answer or []


def _key(pair: TypePair) -> int:
    """Return a number, which Python's collector does not have to visit as it does a tuple."""
    return id(pair.one) << 64 | id(pair.other)
