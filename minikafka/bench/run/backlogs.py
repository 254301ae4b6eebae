"""Finds the times in which a producer or a group could not keep up with its records. Pure."""

from collections.abc import Iterator, Sequence
from itertools import accumulate, groupby, pairwise
from statistics import fmean
from typing import NamedTuple

from minikafka.bench.run.ledger import STALL_S, RecordStream

_GROWTH_MIN_S = 1.0
_ACKNOWLEDGEMENTS_MIN = 5
_NOISE = 0.1
"""The part by which the latency may fall within one backlog."""
_STEP_SHARE_MAX = 0.5
"""A latency that has grown mostly in one step shows a pause, not a backlog."""
_TREND_MIN_S = 3.0
"""The trend of a lag is taken from the last change on, but over at least this time."""
_OVERLOAD_MIN = 0.02
"""A lag that grows by a smaller share of the input counts as steady."""
SIMILAR = 2 / 3
"""An earlier pause or backlog resembles a later one if it has at least this share of its size."""


class ProducerBacklog(NamedTuple):
    """A time in which acknowledgements kept arriving, but later and later.

    Attributes:
        latency_s: the latency of the last of these acknowledgements.
    """

    from_s: float
    to_s: float
    latency_s: float


def find_backlogs(stream: RecordStream) -> Iterator[ProducerBacklog]:
    """Yield the backlogs of one producer in one partition."""
    latencies = {run.at_s: run.at_s - stream.planned_s(run.first + run.count - 1) for run in stream.samples}
    rising: list[tuple[float, float]] = []
    peak_s = 0.0
    for at_s, latency_s in latencies.items():
        if latency_s < peak_s * (1 - _NOISE):
            yield from _backlog_from_rising_delays(rising)
            rising = []
            peak_s = 0.0
        if latency_s > peak_s:
            rising.append((at_s, latency_s))
            peak_s = latency_s
    yield from _backlog_from_rising_delays(rising)


def _backlog_from_rising_delays(rising_delays: Sequence[tuple[float, float]]) -> Iterator[ProducerBacklog]:
    steps = [after - before for (_, before), (_, after) in pairwise(rising_delays)]
    growth_s = sum(steps)
    if len(rising_delays) < _ACKNOWLEDGEMENTS_MIN or growth_s < _GROWTH_MIN_S:
        return
    if max(steps) <= _STEP_SHARE_MAX * growth_s:
        # Small variations can precede the backlog by a long time.
        floor_s = rising_delays[0][1] + _NOISE * _GROWTH_MIN_S
        from_s = next(at_s for at_s, latency_s in rising_delays if latency_s > floor_s)
        yield ProducerBacklog(from_s, *rising_delays[-1])


def is_lag_growing(
    lags: Sequence[tuple[float, int]], rate: float, steady_since_s: float, strains: Sequence[tuple[float, float]] = ()
) -> bool:
    """Return True if a group ends with a backlog that grows, unlike those that it has worked off.

    Args:
        lags: times and lags, in the order of time.
        rate: the records that the group gets in a second.
        steady_since_s: the last change of its conditions. A single earlier backlog says nothing about the last one.
        strains: the start and the end of each burst or fault that is over, and would not return in a longer load.
    """
    usual = max(1.0, STALL_S * rate)
    if not lags or lags[-1][1] <= usual:
        return False
    *earlier, last = (list(part) for is_behind, part in groupby(lags, lambda each: each[1] > usual) if is_behind)
    for from_s, to_s in strains:
        since = [lag for at_s, lag in last if at_s >= to_s] or [0]
        if from_s <= last[0][0] <= to_s and max(since) <= since[0] + 1:
            return False  # the backlog began under this strain, and has not grown since
    last = [each for each in last if each[0] >= min(steady_since_s, last[-1][0] - _TREND_MIN_S)]
    seconds = last[-1][0] - last[0][0]
    sizes = [lag for _, lag in last]
    similar_s = [part[0][0] for part in earlier if max(lag for _, lag in part) >= SIMILAR * max(sizes)]
    is_usual = len(similar_s) > 1 or any(from_s >= steady_since_s for from_s in similar_s)
    third = len(sizes) // 3
    if seconds < _GROWTH_MIN_S or not third or is_usual:
        return False
    growth = fmean(sizes[-third:]) - fmean(sizes[-2 * third : -third])
    return growth > _OVERLOAD_MIN * rate * seconds / 3 and _is_near_a_new_peak(sizes, third, usual)


def _is_near_a_new_peak(sizes: Sequence[int], recent: int, usual: float) -> bool:
    """Return True if one of the `recent` last lags is the highest, and has been followed by no unusual fall.

    Batches and periodic commits make a lag rise and fall, and their peaks vary a little.
    """
    falls = [peak - size for peak, size in zip(accumulate(sizes, max), sizes, strict=True)]
    earlier_fall = max(falls[: sizes.index(max(sizes)) + 1])
    gain = max(sizes[-recent:]) - max(sizes[:-recent])
    return gain > min(usual, earlier_fall / 4) and falls[-1] <= earlier_fall + usual
