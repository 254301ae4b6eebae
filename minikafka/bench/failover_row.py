"""Puts the figures of a failover into a row with one sentence. Pure."""

from __future__ import annotations

from collections.abc import Sequence

from minikafka.bench.bench_row import BenchRow
from minikafka.bench.figures import Figures
from minikafka.bench.settings import Setting
from minikafka.core.base.words import counted

__all__ = ["failover_row", "fault_text"]

_STRUCK = {
    "kill": "was killed",
    "power": "lost power",
    "pause": "froze",
    "cut": "was cut off from the other brokers",
    "cut-in": "received nothing from the other brokers",
    "cut-out": "could not send to the other brokers",
    "alone": "lost power while it was the only replica in sync",
}
_TARGETS = {
    "leader": "the leader",
    "controller": "the controller",
    "both": "the broker that was leader and controller",
}
NEVER = "never"


def failover_row(figures: Figures) -> BenchRow:
    """Return the row of a setting."""
    setting = figures.setting
    return BenchRow(
        {
            "acks": setting.acks_text,
            "min.insync.replicas": str(setting.min_insync_replicas),
            "unclean elections": "on" if setting.unclean else "off",
            "fault": setting.fault,
            "target": setting.target,
            "client": setting.client,
        },
        {
            "acknowledged": f"{figures.acknowledged}",
            "lost": f"{figures.lost}",
            "stored twice": f"{figures.duplicated}",
            "out of order": f"{figures.reordered}",
            "longest pause (s)": f"{max(figures.unavailable_s):.2f}",
            "new leader after (s)": _worst(figures.failover_s),
            "new controller after (s)": _worst(figures.controller_s),
            "next write after (s)": _worst(figures.resumed_s),
            **{
                f"latency {phase} (ms, median/99 %)": _latency(figures, phase)
                for phase in ("before", "during", "after")
            },
            "Kafka's promise": f"broken: {', '.join(figures.violations)}"
            if figures.violations
            else "kept",
        },
        _sentence(figures),
        is_loss=figures.lost > 0,
        is_broken_promise=bool(figures.violations),
    )


def fault_text(setting: Setting) -> str:
    """Return what happened, e.g. `the leader was killed`."""
    return f"{_TARGETS[setting.target]} {_STRUCK[setting.fault]}"


def _sentence(figures: Figures) -> str:
    setting = figures.setting
    text = f"acks={setting.acks_text}: {fault_text(setting)}, and "
    if figures.lost:
        lost = f"{figures.lost:,} of {counted(figures.acknowledged, 'acknowledged record')}"
        text += f"{lost} were lost, because {_why_lost(setting)}."
    else:
        text += "no acknowledged record was lost."
    pause_s = max(figures.unavailable_s)
    text += f" Writes paused for {pause_s:.1f} s"
    if None in figures.failover_s:
        text += ", until it came back, because no replica could replace it"
    text += "."
    if figures.duplicated:
        stored = counted(figures.duplicated, "record")
        text += f" The producer's retries stored {stored} twice."
    if figures.violations:
        text += f" Kafka rules this out: {', '.join(figures.violations)}."
    return text


def _why_lost(setting: Setting) -> str:
    if setting.acks == 0:
        return "the producer did not wait for any broker"
    if setting.unclean and (setting.acks == -1 or setting.fault == "alone"):
        return "a replica that was not in sync became leader"
    if setting.acks == 1:
        return "only the old leader had them"
    return "it had the only copy that was in sync"


def _worst(found: Sequence[float | None]) -> str:
    """Return the longest of a row's times, and how many faults had none."""
    times = [each for each in found if each is not None]
    never = len(found) - len(times)
    if not times:
        return NEVER
    return f"{max(times):.2f}" + (f" ({never} {NEVER})" if never else "")


def _latency(figures: Figures, phase: str) -> str:
    found = figures.latency_ms.get(phase)
    return "-" if found is None else f"{found['p50']:.0f}/{found['p99']:.0f}"
