"""Whether the lag of a group is growing, wherever in a batch the load ends."""

import random

import pytest

from minikafka.bench.run.backlogs import is_lag_growing

RATE = 100


def lags(seconds, *, floor, period_s, growth):
    """Return the lags of a group that commits periodically, and falls behind by `growth` records a second."""
    noise = random.Random(seconds)
    times = (tenth / 10 for tenth in range(round(10 * seconds)))
    return [(at_s, round(floor + growth * at_s + RATE * (at_s % period_s)) + noise.randrange(5)) for at_s in times]


@pytest.mark.wide
@pytest.mark.parametrize("period_s", [1, 5])
@pytest.mark.parametrize(("floor", "growth"), [(0, 0), (80, 0), (2_000, -20), (0, 40), (2_000, 40)])
def test_lag_is_growing_only_if_the_group_falls_further_behind(floor, growth, period_s):
    for seconds in range(20, 31):
        assert is_lag_growing(lags(seconds, floor=floor, period_s=period_s, growth=growth), RATE, 0.0) == (growth > 0)


def test_last_batch_is_no_growing_backlog_after_a_late_change():
    assert not is_lag_growing(lags(20, floor=0, period_s=3, growth=0), RATE, steady_since_s=16)


@pytest.mark.parametrize(("later_growth", "is_growing"), [(-10, False), (0, False), (10, True)])
def test_backlog_grows_only_if_it_still_does_after_the_end_of_a_burst(later_growth, is_growing):
    times = [tenth / 10 for tenth in range(40)]
    sizes = [(at_s, round(60 * min(at_s, 3) + later_growth * max(0, at_s - 3))) for at_s in times]
    assert is_lag_growing(sizes, RATE, steady_since_s=3, strains=[(0, 3)]) is is_growing


def test_late_burst_does_not_excuse_a_backlog_that_grew_before_it():
    sizes = [(tenth / 10, 3 * tenth) for tenth in range(100)]
    assert is_lag_growing(sizes, RATE, steady_since_s=8, strains=[(8, 10)])
