"""A set of whole numbers whose memory grows with its gaps, not with its size."""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from typing import override


class NumberRanges:
    """Sorted ranges that do not touch each other. Only `add` changes a set; the operators return a new one.

    >>> numbers = NumberRanges()
    >>> numbers.add(0, 5), numbers.add(3, 4), numbers.add(9, 1), list(numbers)
    (0, 2, 0, [range(0, 7), range(9, 10)])
    >>> numbers - NumberRanges.between(2, 4), 7 in numbers
    (NumberRanges([range(0, 2), range(4, 7), range(9, 10)]), False)
    """

    __slots__ = ("_count", "_ends", "_starts")

    def __init__(self, parts: Iterable[range] = ()) -> None:
        self._starts: list[int] = []
        self._ends: list[int] = []
        self._count = 0
        for part in filter(None, parts):
            self.add(part.start, len(part))

    @classmethod
    def between(cls, first: int, end: int) -> NumberRanges:
        """Return the numbers from `first` to before `end`."""
        return cls([range(first, end)])

    @override
    def __repr__(self) -> str:
        return f"NumberRanges({list(self)})"

    def __contains__(self, number: int) -> bool:
        return any(self.ranges_within(number, number + 1))

    def __or__(self, other: NumberRanges) -> NumberRanges:
        return NumberRanges((*self, *other))

    def __and__(self, other: NumberRanges) -> NumberRanges:
        return self - (self - other)

    def __len__(self) -> int:
        return self._count

    def __iter__(self) -> Iterator[range]:
        return map(range, self._starts, self._ends, strict=True)

    def copy(self) -> NumberRanges:
        """Return an equal set."""
        copy = NumberRanges.__new__(NumberRanges)
        copy._starts, copy._ends, copy._count = self._starts[:], self._ends[:], self._count  # noqa: SLF001 - of this class
        return copy

    @property
    def end(self) -> int:
        """The greatest number plus one; 0 for the empty set."""
        return self._ends[-1] if self._ends else 0

    def add(self, first: int, count: int) -> int:
        """Add `count` numbers from `first` on; return how many of them were in the set."""
        end = first + count
        known = sum(map(len, self.ranges_within(first, end)))
        low = bisect_left(self._ends, first)
        high = bisect_right(self._starts, end)
        if low < high:
            first = min(first, self._starts[low])
            end = max(end, self._ends[high - 1])
        self._starts[low:high] = [first]
        self._ends[low:high] = [end]
        self._count += count - known
        return known

    def ranges_within(self, first: int, end: int) -> Iterator[range]:
        """Yield the parts of the set from `first` to before `end`."""
        for index in range(bisect_right(self._ends, first), bisect_left(self._starts, end)):
            yield range(max(first, self._starts[index]), min(end, self._ends[index]))

    def gaps_within(self, first: int, end: int) -> Iterator[range]:
        """Yield the numbers from `first` to before `end` that the set lacks."""
        for taken in (*self.ranges_within(first, end), range(end, end)):
            if taken.start > first:
                yield range(first, taken.start)
            first = taken.stop

    def __sub__(self, other: NumberRanges) -> NumberRanges:
        rest = NumberRanges()
        for own in self:
            for gap in other.gaps_within(own.start, own.stop):
                rest.add(gap.start, len(gap))
        return rest
