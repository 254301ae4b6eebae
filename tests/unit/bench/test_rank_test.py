"""The rank test gives the probabilities of its definition."""

from itertools import combinations
from random import Random

import pytest

from minikafka.bench.rank_test import EXACT_VALUES_MAX, compare_ranks


def lopsidedness(first, second):
    """Return the distance of Mann and Whitney's U from its mean."""
    return abs(sum((b > a) - (b < a) for a in first for b in second))


@pytest.mark.parametrize("seed", range(20))
def test_p_value_is_the_share_of_the_splits_that_are_at_least_as_lopsided(seed):
    draws = Random(seed)
    first, second = ([draws.randrange(6) + shift for _ in range(draws.randint(1, 6))] for shift in (0, seed % 3))
    pooled = first + second
    splits = [
        lopsidedness([v for i, v in enumerate(pooled) if i not in chosen], [pooled[i] for i in chosen])
        for chosen in combinations(range(len(pooled)), len(second))
    ]
    expected = sum(split >= lopsidedness(first, second) for split in splits) / len(splits)
    assert compare_ranks(first, second).p_value == pytest.approx(expected)


def test_direction_follows_the_ranks_and_not_one_large_value():
    assert not compare_ranks([5, 6, 7, 8, 9], [1, 2, 3, 4, 1000]).is_higher


@pytest.mark.long
def test_approximation_for_large_samples_rejects_about_one_equal_pair_in_a_hundred():
    draws = Random(0)
    samples = [[draws.randrange(20) for _ in range(EXACT_VALUES_MAX)] for _ in range(2000)]
    rejected = sum(compare_ranks(*samples[index : index + 2]).p_value < 0.01 for index in range(0, 2000, 2))
    assert 3 <= rejected <= 17
