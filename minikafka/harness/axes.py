"""Chooses chart axes with round ticks, and formats numbers and durations."""

import math
from dataclasses import dataclass

_LOG_TICKS_MAX = 6
_LONG_STEPS_S = (30, 60, 120, 300, 600, 900, 1800, 3600)


@dataclass(frozen=True, slots=True)
class Axis:
    """The range of a chart axis and its labelled ticks."""

    low: float
    high: float
    ticks: tuple[float, ...]
    is_log: bool = False

    def fraction_along_axis(self, value: float) -> float:
        """Return the place of a value, from 0 to 1. A value outside is placed at the edge."""
        value = min(max(value, self.low), self.high)
        if self.is_log:
            return math.log(value / self.low) / math.log(self.high / self.low)
        return (value - self.low) / (self.high - self.low)


def round_up_to_tick_step(min_value: float) -> float:
    """Return the smallest number of 1, 2, 5, 10, 20 and so on that is at least `min_value`."""
    power = 10.0 ** math.floor(math.log10(min_value))
    return next(power * factor for factor in (1, 2, 5, 10) if power * factor >= min_value * (1 - 1e-9))


def _tick_values(high: float, step: float) -> tuple[float, ...]:
    return tuple(round(index * step, 9) for index in range(int(high / step + 1e-9) + 1))


def linear_axis(max_value: float, steps_max: int = 4, step_min: float = 1.0) -> Axis:
    """Return an axis from 0 to the first tick that is at least `max_value`."""
    step = round_up_to_tick_step(max(max_value / steps_max, step_min))
    high = step * max(1, math.ceil(max_value / step - 1e-9))
    return Axis(0.0, high, _tick_values(high, step))


def time_axis(end_s: float, steps_max: int) -> Axis:
    """Return an axis from 0 to `end_s`. Long runs get ticks at whole minutes."""
    end_s = max(end_s, 1.0)
    step = round_up_to_tick_step(end_s / steps_max)
    if step > _LONG_STEPS_S[0]:
        step = next((step_s for step_s in _LONG_STEPS_S if step_s >= end_s / steps_max), step)
    return Axis(0.0, end_s, _tick_values(end_s, step))


def log_axis(min_value: float, max_value: float) -> Axis:
    """Return an axis of powers of ten that covers both values, and starts at 0.1 or above."""
    first = math.floor(math.log10(max(min_value, 0.1)))
    last = max(math.ceil(math.log10(max(max_value, 0.1))), first + 1)
    stride = math.ceil((last - first + 1) / _LOG_TICKS_MAX)
    ticks = tuple(10.0**power for power in range(first, last + 1, stride))
    return Axis(10.0**first, 10.0**last, ticks, is_log=True)


def format_number(value: float) -> str:
    """Return a number with separators of thousands and without an exponent."""
    return f"{value:,.4f}".rstrip("0").rstrip(".")


def format_seconds(seconds: float) -> str:
    """Return a time to a hundredth of a second."""
    return f"{seconds:,.2f} s"
