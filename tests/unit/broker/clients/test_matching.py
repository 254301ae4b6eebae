"""`largest_matchings` agrees with a search through all matchings."""

from itertools import product
from random import Random

from minikafka.broker.clients.matching import largest_matchings


def all_largest(candidates):
    choices = product(*([None, *own] for own in candidates.values()))
    matchings = [{pair for pair in zip(candidates, each, strict=True) if pair[1] is not None} for each in choices]
    matchings = [each for each in matchings if len({taken for _, taken in each}) == len(each)]
    size = max(map(len, matchings))
    return [each for each in matchings if len(each) == size]


def test_largest_matchings_agrees_with_a_brute_force_search():
    draws = Random(0)
    for _ in range(500):
        candidates = {slot: draws.sample(range(5), draws.randint(0, 3)) for slot in "abcde"[: draws.randint(0, 5)]}
        matchings = all_largest(candidates)
        assert largest_matchings(candidates) == (
            set().union(*matchings),
            {slot for each in matchings for slot in candidates.keys() - dict(each)},
            set.intersection(*({taken for _, taken in each} for each in matchings)),
        ), candidates
