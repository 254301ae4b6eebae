"""The arguments of `clock.advance`."""

import pytest

from minikafka.cluster.timing.cluster_clock import duration_ms


def test_duration_units_are_summed_and_rounded_up_to_milliseconds() -> None:
    assert duration_ms(1.5, 2, 3, 4) == 356_521_500
    assert duration_ms(0.0001, 0, 0, 0) == 1


@pytest.mark.parametrize(
    ("seconds", "minutes", "error", "text"),
    [
        (-1, 0, ValueError, "seconds must be between 0 and 36500 days, not -1"),
        (0, float("nan"), ValueError, "minutes must be between 0 and 36500 days, not nan"),
        (float("inf"), 0, ValueError, "not inf"),
        ("5", 0, TypeError, "seconds must be a number, not '5'"),
        (True, 0, TypeError, "not True"),
        (None, 0, TypeError, "not None"),
        (0, 0, ValueError, r"give seconds, minutes, hours or days"),
    ],
)
def test_invalid_duration_is_refused(seconds: float, minutes: float, error: type[Exception], text: str) -> None:
    with pytest.raises(error, match=text):
        duration_ms(seconds, minutes, 0, 0)
