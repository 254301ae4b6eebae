"""Measures a producer while the brokers are restarted one after the other."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from minikafka.bench.bench_row import BenchRow
from minikafka.bench.load_run import TOPIC, LoadRun
from minikafka.bench.settings import acks_text
from minikafka.core.base.words import counted

__all__ = ["RESTARTS", "rolling_restart_rows"]

RESTARTS = ("shutdown", "kill")
"""A controlled shutdown hands leadership over first; a killed broker is replaced after its session."""


def rolling_restart_rows(
    acks: Sequence[int],
    how: Sequence[str],
    *,
    client: str,
    rate: int,
    seed: int,
    advance: Callable[[str], None],
) -> list[BenchRow]:
    """Restart all brokers under load; return a row for each combination.

    Args:
        how: members of `RESTARTS`.
        advance: called with the name of each finished row.
    """
    rows = []
    for each in acks:
        for kind in how:
            rows.append(_restarted(each, kind, client, rate, seed))
            advance(f"acks={acks_text(each)}, {kind}")
    return rows


def _restarted(acks: int, kind: str, client: str, rate: int, seed: int) -> BenchRow:
    with LoadRun(acks, client, rate, seed) as run:
        run.rest(0.5)
        began_s = run.log.now_s()
        for broker in run.cluster.brokers:
            if kind == "kill":
                run.cluster.crash(broker)
                run.wait(lambda down=broker: run.cluster.leader(TOPIC, 0) not in (None, down))  # type: ignore[misc]
            else:
                run.cluster.stop(broker)
            run.rest(0.3)
            run.cluster.restart(broker)
            run.cluster.wait_in_sync(TOPIC, timeout=30)
        run.rest(0.3)
        took_s, pause_s = run.log.now_s() - began_s, run.longest_pause_s(began_s)
        found = run.finish()
    acknowledged = len(run.log.acknowledged)
    lost, repeated = len(found.lost), len(found.duplicated)
    ended = "shut down in turn" if kind == "shutdown" else "killed in turn"
    text = f"acks={acks_text(acks)}: all brokers were {ended}, and "
    if lost:
        text += f"{lost:,} of {counted(acknowledged, 'acknowledged record')} were lost."
    else:
        text += "no acknowledged record was lost."
    text += f" The longest pause of writes was {pause_s:.1f} s."
    return BenchRow(
        {
            "acks": acks_text(acks),
            "brokers are": "shut down" if kind == "shutdown" else "killed",
        },
        {
            "acknowledged": str(acknowledged),
            "lost": str(lost),
            "stored twice": str(repeated),
            "longest pause (s)": f"{pause_s:.2f}",
            "all restarted after (s)": f"{took_s:.1f}",
        },
        text,
        is_loss=lost > 0,
        is_broken_promise=lost > 0 and acks == -1,
    )
