"""Sets of offsets, as sorted lists of ranges that do not overlap. Ends are exclusive."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Sequence
from typing import TypeAlias

from minikafka.core.base.ids import Offset

Range: TypeAlias = tuple[Offset, Offset]
Ranges: TypeAlias = Sequence[Range]


def union(*parts: Iterable[Range]) -> list[Range]:
    """Return the offsets of all parts, which need not be sorted.

    >>> union([(5, 7), (9, 9)], [(0, 2), (2, 3)])
    [(0, 3), (5, 7)]
    """
    merged: list[Range] = []
    for start, end in sorted(each for part in parts for each in part):
        if merged and start <= merged[-1][1]:
            merged[-1] = merged[-1][0], max(merged[-1][1], end)
        elif start < end:
            merged.append((start, end))
    return merged


def difference(ranges: Iterable[Range], removed: Ranges) -> list[Range]:
    """Return the offsets of `ranges` that are not in `removed`.

    >>> difference([(0, 10)], [(2, 3), (8, 12)])
    [(0, 2), (3, 8)]
    """
    left: list[Range] = []
    for start, end in ranges:
        position = start
        index = bisect_right(removed, start, key=lambda each: each[1])
        while index < len(removed) and removed[index][0] < end:
            if position < removed[index][0]:
                left.append((position, removed[index][0]))
            position = removed[index][1]
            index += 1
        if position < end:
            left.append((position, end))
    return left


def intersection(ranges: Ranges, other: Ranges) -> list[Range]:
    """Return the offsets that are in both.

    >>> intersection([(0, 10)], [(2, 3), (8, 12)])
    [(2, 3), (8, 10)]
    """
    return difference(ranges, difference(ranges, other))
