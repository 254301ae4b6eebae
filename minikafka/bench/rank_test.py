"""The Mann-Whitney U test, which tells whether two small samples differ by more than chance. Pure.

It uses only the order of the values, so it suits figures such as a loss that is either zero or large.
"""

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Sequence
from functools import lru_cache
from math import comb, sqrt
from statistics import NormalDist, pvariance
from typing import NamedTuple

EXACT_VALUES_MAX = 30
"""With more values in both samples together, the normal approximation is close enough, and much quicker."""


class RankTest(NamedTuple):
    """The outcome of the two-sided test.

    Attributes:
        p_value: the chance of an order at least this lopsided, if both samples come from the same distribution.
        is_higher: True if the second sample has the higher ranks.
    """

    p_value: float
    is_higher: bool


def compare_ranks(first: Sequence[float], second: Sequence[float]) -> RankTest:
    """Test two samples, neither of which is empty.

    >>> compare_ranks([1, 2, 3], [4, 5, 6])
    RankTest(p_value=0.1, is_higher=True)
    """
    pooled = sorted([*first, *second])
    total = len(pooled)
    count = len(second)

    def centred_rank(value: float) -> int:
        """Equal values share their mean rank. Twice its distance from the middle is a whole number."""
        return bisect_left(pooled, value) + bisect_right(pooled, value) - total

    ranks = tuple(map(centred_rank, pooled))
    observed = sum(map(centred_rank, second))
    if not observed:
        return RankTest(1.0, is_higher=False)
    if total <= EXACT_VALUES_MAX:
        splits = _count_splits_by_rank_sum(ranks, count)
        p_value = sum(n for rank_sum, n in splits.items() if abs(rank_sum) >= abs(observed)) / comb(total, count)
    else:
        deviation = sqrt(pvariance(ranks) * count * len(first) / (total - 1))
        p_value = 2 * NormalDist().cdf((1 - abs(observed)) / deviation)  # 1 is the continuity correction
    return RankTest(p_value, observed > 0)


@lru_cache(maxsize=256)
def _count_splits_by_rank_sum(ranks: tuple[int, ...], count: int) -> Counter[int]:
    """Return how many choices of `count` ranks have each sum."""
    by_size = [Counter({0: 1}), *(Counter[int]() for _ in range(count))]
    for rank in ranks:
        for size in range(count, 0, -1):
            by_size[size].update({rank_sum + rank: n for rank_sum, n in by_size[size - 1].items()})
    return by_size[count]
