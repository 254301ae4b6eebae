"""Delta debugging finds the items that a failure needs, in few tests."""

from collections.abc import Sequence
from random import Random

import pytest

from minikafka.sim.reduction.shrinking import minimize_failing_items


class Failure:
    """Fails if all causes are there, and counts the lists that it was asked about."""

    def __init__(self, *causes: int) -> None:
        self.causes = set(causes)
        self.count = 0

    def first(self, lists: Sequence[Sequence[int]]) -> int | None:
        """Return the index of the first list with all causes."""
        for index, items in enumerate(lists):
            self.count += 1
            assert list(items) == sorted(items), "the order of the items has changed"
            if self.causes <= set(items):
                return index
        return None


@pytest.mark.parametrize("count", [1, 2, 3, 7, 200])
def test_minimizing_keeps_exactly_the_items_that_cause_the_failure(count: int) -> None:
    draws = Random(count)
    for _ in range(20):
        causes = draws.sample(range(count), draws.randint(0, min(count, 4)))
        failure = Failure(*causes)
        assert set(minimize_failing_items(range(count), failure.first)) == set(causes)


def test_minimizing_finds_a_failing_last_item_in_two_runs() -> None:
    """Most causes are at the end of the list."""
    failure = Failure(199)
    assert list(minimize_failing_items(range(200), failure.first)) == [199]
    assert failure.count == 2


def test_minimizing_200_items_to_three_takes_fewer_than_60_runs() -> None:
    """The number of tests grows with the logarithm of the list."""
    failure = Failure(20, 90, 150)
    minimize_failing_items(range(200), failure.first)
    assert failure.count < 60


def test_minimized_list_has_no_removable_item_even_if_extra_items_can_hide_the_failure() -> None:
    def first(lists: Sequence[Sequence[int]]) -> int | None:
        return next((at for at, items in enumerate(lists) if sum(items) % 7 == 3), None)

    found = minimize_failing_items([1, 2, 3, 4, 5, 6, 7, 3], first)
    assert sum(found) % 7 == 3
    rests = [[*found[:at], *found[at + 1 :]] for at in range(len(found))]
    assert first(rests) is None
