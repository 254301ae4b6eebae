"""The types of the numbers on the command line. Unlike click's own, they refuse `nan` and what overflows."""

import math
from typing import Any, override

import click

_NUMBER_MAX = 2**63 - 1
_TIMEOUT_S_MAX = 2_000_000.0
"""About 23 days. Sockets and Kafka's requests count their timeouts in 32 bits of milliseconds."""


class Number(click.ParamType[float]):
    """An `int` or a `float` within limits, which default to those of 64 bits."""

    name = "number"

    def __init__(self, kind: type, least: float | None = None, most: float | None = None) -> None:
        self.kind = kind
        self.least = -_NUMBER_MAX if least is None else least
        self.most = _NUMBER_MAX if most is None else most

    @override
    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Return the number in a text, or fail and name the limit."""
        try:
            number = self.kind(value)
        except ValueError:
            self.fail(f"it must be {'an integer' if self.kind is int else 'a number'}, not {value!r}", param, ctx)
        if number < self.least:
            self.fail(f"it must be at least {self.least}, not {value}", param, ctx)
        if number > self.most:
            self.fail(f"it must be at most {self.most}, not {value}", param, ctx)
        if self.kind is float and math.isnan(number):
            self.fail("it must be a number, not nan", param, ctx)
        return number


class Timeout(Number):
    """A time limit in seconds. A very large one, such as `inf`, means the longest possible time."""

    def __init__(self, least: float | None = None) -> None:
        super().__init__(float, least, math.inf)

    @override
    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Return the seconds in a text."""
        return min(super().convert(value, param, ctx), _TIMEOUT_S_MAX)


SEED = Number(int, -math.inf, math.inf)
"""Any integer is a seed."""
