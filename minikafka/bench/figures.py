"""Computes the figures of a row from the sends of a client: gaps, losses, percentiles. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict, dataclass
from itertools import pairwise
from typing import Any

from minikafka.bench.loads import TimedSend
from minikafka.bench.settings import Setting
from minikafka.core.histories.anomalies import find_anomalies, tally
from minikafka.core.histories.history import History

__all__ = ["Figures", "Span", "figures_of", "percentile"]

PERCENTILES = (50, 99)
PHASES = ("before", "during", "after")
NOT_RESUMED = "not-resumed"


@dataclass(frozen=True, slots=True)
class Span:
    """The times of one fault, in seconds since the start of the run.

    Args:
        victim: id of the broker that failed.
        at_s: start of the fault.
        led_s: time of the new leader; `at_s` if the victim did not lead the partition, None if
            there was no new leader before the fault ended.
        over_s: time when all replicas were in sync again.
        controlled_s: time of the new controller, with the same special values.
        resumed_s: time of the first acknowledged write that was sent after both.
        healed_s: end of the fault.
    """

    victim: int
    at_s: float
    led_s: float | None
    over_s: float
    controlled_s: float | None = None
    resumed_s: float | None = None
    healed_s: float | None = None


@dataclass(frozen=True, slots=True)
class Figures:
    """The figures of one row; tuples have one value per fault.

    Attributes:
        unavailable_s: longest time between two acknowledged writes.
        failover_s: time from the fault to the new leader; 0 if the victim did not lead the
            partition, None if there was no new leader.
        controller_s: time from the fault to the new controller, with the same special values.
        resumed_s: time from the fault to the first acknowledged write that was sent after both
            elections; None if there was none during the fault.
        lost: number of acknowledged records that are missing at the end.
        duplicated: number of values that are stored more than once.
        reordered: number of acknowledged records stored behind one that was sent later.
        latency_ms: milliseconds by percentile, by phase; without phases that had no
            acknowledgement.
        violations: names of anomalies that Kafka rules out for the setting.
    """

    setting: Setting
    sent: int
    acknowledged: int
    unavailable_s: tuple[float, ...]
    failover_s: tuple[float | None, ...]
    controller_s: tuple[float | None, ...]
    resumed_s: tuple[float | None, ...]
    lost: int
    duplicated: int
    reordered: int
    latency_ms: dict[str, dict[str, float]]
    violations: tuple[str, ...]

    def as_dict(self) -> dict[str, Any]:
        """Return the figures as JSON values."""
        return asdict(self)


def figures_of(
    setting: Setting,
    history: History,
    sends: Sequence[TimedSend],
    spans: Sequence[Span],
) -> Figures:
    """Return the figures of one run; `history.final` has the records stored at the end."""
    found = tally(history)
    acknowledged = [each for each in sends if each.send.outcome == "ok"]
    anomalies = find_anomalies(history, setting.rules())
    return Figures(
        setting,
        sent=len(sends),
        acknowledged=len(acknowledged),
        unavailable_s=tuple(_longest_gap(acknowledged, span) for span in spans),
        failover_s=tuple(_since(span, span.led_s) for span in spans),
        controller_s=tuple(_since(span, span.controlled_s) for span in spans),
        resumed_s=tuple(_since(span, span.resumed_s) for span in spans),
        lost=len(found.lost),
        duplicated=len(found.duplicated),
        reordered=len(found.reordered),
        latency_ms=_latencies(acknowledged, spans),
        violations=(
            *dict.fromkeys(anomaly.name for anomaly in anomalies),
            *_not_resumed(setting, spans),
        ),
    )


def percentile(values: Sequence[float], percent: float) -> float:
    """Return a percentile by the nearest-rank method.

    >>> percentile([4.0, 1.0, 3.0, 2.0], 50)
    2.0
    """
    ordered = sorted(values)
    rank = -(-len(ordered) * percent // 100)
    return ordered[max(0, int(rank) - 1)]


def _since(span: Span, when_s: float | None) -> float | None:
    return None if when_s is None else when_s - span.at_s


def _not_resumed(setting: Setting, spans: Sequence[Span]) -> list[str]:
    """Return the violation if writes must continue without the victim, and did not."""
    stuck = setting.must_resume and any(span.resumed_s is None for span in spans)
    return [NOT_RESUMED] if stuck else []


def _longest_gap(acknowledged: Sequence[TimedSend], span: Span) -> float:
    """Return the longest time without an acknowledgement that overlaps the fault."""
    times = sorted(each.acked_s for each in acknowledged if each.acked_s is not None)
    gaps = [
        later - earlier
        for earlier, later in pairwise(times)
        if later >= span.at_s and earlier <= span.over_s
    ]
    if not times or times[-1] < span.over_s:
        gaps.append(span.over_s - max([span.at_s, *times]))
    return max(gaps, default=span.over_s - span.at_s)


def _latencies(
    acknowledged: Sequence[TimedSend], spans: Sequence[Span]
) -> dict[str, dict[str, float]]:
    found: dict[str, list[float]] = {phase: [] for phase in PHASES}
    for each in acknowledged:
        if each.acked_s is not None:
            found[_phase(each, spans)].append((each.acked_s - each.began_s) * 1000)
    return {
        phase: {f"p{percent}": percentile(values, percent) for percent in PERCENTILES}
        for phase, values in found.items()
        if values
    }


def _phase(timed: TimedSend, spans: Sequence[Span]) -> str:
    """Return whether a send was before, during or after a fault."""
    acked_s = timed.began_s if timed.acked_s is None else timed.acked_s
    for span in spans:
        led_s = span.over_s if span.led_s is None else span.led_s
        if timed.began_s <= led_s and acked_s >= span.at_s:
            return "during"
        if led_s < timed.began_s <= span.over_s:
            return "after"
    return "before"
