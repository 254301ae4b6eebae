"""Shows where two long values differ. Pure."""

from collections.abc import Mapping, Set
from difflib import unified_diff
from itertools import zip_longest
from pprint import pformat

_LINES_MAX = 20
_LINE_CHARACTERS_MAX = 1_000
_ALIGNED_LINES_MAX = 5_000
"""difflib needs quadratic time for many scattered differences, such as duplicates."""


def describe_difference(left: object, right: object) -> list[str]:
    """Return the items that only one side has, with their neighbours; nothing if all items look the same.

    >>> describe_difference([*range(50)], [*range(30), *range(31, 50)])
    ['Difference (- only left, + only right):', '@@ -30,3 +30,2 @@', ' 29', '-30', ' 31']
    """
    left_lines, right_lines = _split_into_lines(left), _split_into_lines(right)
    if max(len(left_lines), len(right_lines)) > _ALIGNED_LINES_MAX:
        lines = _first_difference(left_lines, right_lines)
    else:
        lines = [*unified_diff(left_lines, right_lines, n=1, lineterm="")][2:]
    if not lines:
        return []
    shown = [line[:_LINE_CHARACTERS_MAX] + "..." * (len(line) > _LINE_CHARACTERS_MAX) for line in lines[:_LINES_MAX]]
    rest = [f"... and {len(lines) - _LINES_MAX} more"] if len(lines) > _LINES_MAX else []
    return ["Difference (- only left, + only right):", *shown, *rest]


def _first_difference(left: list[str], right: list[str]) -> list[str]:
    for number, pair in enumerate(zip_longest(left, right), 1):
        if pair[0] != pair[1]:
            heading = f"@@ the first difference is at line {number} of {len(left)} and {len(right)} @@"
            return [heading, *(sign + line for sign, line in zip("-+", pair, strict=True) if line is not None)]
    return []


def _split_into_lines(value: object) -> list[str]:
    if isinstance(value, Mapping):
        items = sorted(f"{key!r}: {item!r}" for key, item in value.items())
    elif isinstance(value, Set):
        items = sorted(map(repr, value))
    elif isinstance(value, list | tuple):
        items = [*map(repr, value)]
    else:
        items = [pformat(value)]
    return [*item.splitlines() for item in items]
