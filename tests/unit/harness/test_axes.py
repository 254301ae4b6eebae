"""Axes cover their values with few round numbers."""

import pytest

from minikafka.harness.axes import format_number, linear_axis, log_axis, time_axis

VALUES = [0.0, *(digits * 10.0**power for power in range(-3, 8) for digits in (1, 1.01, 3, 7.7))]


def test_axis_spans_its_maximum_value_with_a_few_distinct_ticks() -> None:
    """This holds from nothing to millions."""
    for value in VALUES:
        axes = {4: linear_axis(value), 5: log_axis(0, value), 9: time_axis(value, 9)}
        for steps_max, axis in axes.items():
            assert axis.high >= value * (1 - 1e-9)
            assert 2 <= len(set(map(format_number, axis.ticks))) == len(axis.ticks) <= steps_max + 1
            assert (axis.fraction_along_axis(-1), axis.fraction_along_axis(axis.high * 2)) == (0, 1)


def test_axis_ticks_are_round_numbers() -> None:
    """Counts get whole numbers, and an hour gets minutes."""
    assert linear_axis(3, 3).ticks == (0, 1, 2, 3)
    assert linear_axis(1).ticks == (0, 1)
    assert linear_axis(525).ticks == (0, 200, 400, 600)
    assert time_axis(3600, 9).ticks == (0, 600, 1200, 1800, 2400, 3000, 3600)
    assert log_axis(2, 900).fraction_along_axis(10) == pytest.approx(1 / 3)
    assert list(map(format_number, (0, 0.1, 100, 2e6))) == ["0", "0.1", "100", "2,000,000"]
