"""Counts and latencies over time, in bounded memory. Pure.

The steps become twice as long whenever there are too many. Latencies go into DDSketch histograms,
which can be merged.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field

from ddsketch import DDSketch

from minikafka.bench.results import Latency, RoleChange, Series

STEPS_MAX = 1_200
ACCURACY = 0.01  # the relative error of a percentile; the sketch grows with its inverse
_LEAST_MS = 0.01


def latencies_ms_with_counts(
    at_s: float, planned_s: Callable[[int], float], numbers: range, interval_s: float
) -> list[tuple[float, int]]:
    """Return (milliseconds, count) for records that ended together, the slowest first.

    Records whose latencies differ by less than `ACCURACY` share an item.
    """
    latencies = []
    number = numbers.start
    while number < numbers.stop:
        latency_s = at_s - planned_s(number)
        count = min(max(1, int(latency_s * ACCURACY / interval_s)), numbers.stop - number)
        latencies.append((max(latency_s * 1000, _LEAST_MS), count))
        number += count
    return latencies


class LatencyHistogram:
    """A histogram with the exact maximum, which begins with the latencies of some others."""

    def __init__(self, others: Iterable[LatencyHistogram] = ()) -> None:
        self._sketch = DDSketch(ACCURACY)
        self._max_ms: float | None = None
        for other in others:
            self.merge(other)

    def add(self, latencies: Sequence[tuple[float, int]]) -> None:
        """Add the result of `latencies_ms_with_counts`."""
        for latency_ms, count in latencies:
            self._sketch.add(latency_ms, count)
        self._max_ms = max(self._max_ms or 0.0, latencies[0][0])

    def merge(self, other: LatencyHistogram) -> None:
        """Add all latencies of another histogram."""
        if other._max_ms is not None:
            self._sketch.merge(other._sketch)
            self._max_ms = max(self._max_ms or 0.0, other._max_ms)

    def percentile(self, part: float) -> float | None:
        """Return the latency that this part of the records does not exceed."""
        if self._max_ms is None:
            return None
        return round(min(self._sketch.get_quantile_value(part) or 0.0, self._max_ms), 2)

    def percentiles(self) -> Latency:
        """Return the percentiles."""
        if self._max_ms is None:
            return Latency()
        p50, p99, p999 = map(self.percentile, (0.5, 0.99, 0.999))
        return Latency(p50, p99, p999, round(self._max_ms, 2))


@dataclass(slots=True)
class _TimeBucket:
    written: int = 0
    latencies: LatencyHistogram = field(default_factory=LatencyHistogram)
    processed: Counter[str] = field(default_factory=Counter)
    lag: dict[str, int] = field(default_factory=dict)

    def merge(self, other: _TimeBucket) -> _TimeBucket:
        self.written += other.written
        self.latencies.merge(other.latencies)
        self.processed += other.processed
        self.lag |= {name: max(lag, self.lag.get(name, 0)) for name, lag in other.lag.items()}
        return self


class TimeSeries:
    """The steps of one run."""

    def __init__(self) -> None:
        self._step_s = 0.1
        self._steps: list[_TimeBucket] = []

    def record_written(self, at_s: float, count: int, latencies: Sequence[tuple[float, int]]) -> None:
        """Count acknowledged records."""
        step = self._bucket_at(at_s)
        step.written += count
        if latencies:
            step.latencies.add(latencies)

    def record_processed(self, at_s: float, group: str, count: int) -> None:
        """Count processed records."""
        self._bucket_at(at_s).processed[group] += count

    def record_lag(self, at_s: float, group: str, lag: int) -> None:
        """Store the lag of a group; a step shows its greatest one."""
        step = self._bucket_at(at_s)
        step.lag[group] = max(lag, step.lag.get(group, 0))

    def lags(self, group: str, end_s: float) -> list[tuple[float, int]]:
        """Return the time and the lag of each step before a time in which the lag of a group was sampled."""
        steps = enumerate(self._steps[: round(end_s / self._step_s)])
        return [(index * self._step_s, step.lag[group]) for index, step in steps if group in step.lag]

    def to_series(self, end_s: float, groups: Sequence[str], roles: Sequence[RoleChange]) -> Series:
        """Return all whole steps up to a time, or up to the last record."""
        self._bucket_at(end_s)
        steps = self._steps
        step_s = self._step_s
        used = (index for index, step in enumerate(steps) if step.written or step.processed)
        steps = steps[: max(1, round(end_s / step_s), *(index + 1 for index in used))]
        return Series(
            step_s,
            [round(step.written / step_s, 1) for step in steps],
            [step.latencies.percentile(0.5) for step in steps],
            [step.latencies.percentile(0.99) for step in steps],
            {name: [round(s.processed[name] / step_s, 1) for s in steps] for name in groups},
            {name: [step.lag.get(name) for step in steps] for name in groups},
            _smallest_isr_size_per_step(roles, step_s, len(steps)),
        )

    def _bucket_at(self, at_s: float) -> _TimeBucket:
        while (index := int(max(0.0, at_s) / self._step_s)) >= STEPS_MAX:
            steps = self._steps + [_TimeBucket()] * (len(self._steps) % 2)
            self._steps = [a.merge(b) for a, b in zip(steps[::2], steps[1::2], strict=True)]
            self._step_s *= 2
        if index >= len(self._steps):
            self._steps += [_TimeBucket() for _ in range(index + 1 - len(self._steps))]
        return self._steps[index]


def _smallest_isr_size_per_step(roles: Sequence[RoleChange], step_s: float, count: int) -> list[int | None]:
    changes = [change for change in reversed(roles) if change.of != "controller"]
    sizes: dict[str, int] = {}
    smallest = []
    for index in range(count):
        seen = [min(sizes.values())] if sizes else []
        while changes and changes[-1].at_s < (index + 1) * step_s:
            change = changes.pop()
            sizes[change.of] = len(change.isr)
            seen.append(len(change.isr))
        smallest.append(min(seen, default=None))
    return smallest
