"""Measures a producer with a slow follower; acks=all waits for it while it is in the ISR."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from minikafka.bench.bench_row import BenchRow
from minikafka.bench.load_run import TOPIC, LoadRun, latency_ms
from minikafka.bench.loads import TimedSend
from minikafka.bench.settings import CLUSTER_CONFIG, acks_text

__all__ = ["slow_follower_rows"]

SETTLE_S = 0.3
"""The pause after a change, in which records that were sent before it are acknowledged."""
LAG_MAX_S = CLUSTER_CONFIG["replica.lag.time.max.ms"] / 1000


def slow_follower_rows(
    acks: Sequence[int],
    delays_ms: Sequence[int],
    *,
    client: str,
    rate: int,
    seconds: float,
    seed: int,
    advance: Callable[[str], None],
) -> list[BenchRow]:
    """Delay the links of one follower, then cut them; return a row for each.

    Args:
        delays_ms: latency of the follower's links, each way.
        seconds: length of each measurement.
        advance: called with the name of each finished measurement.
    """
    rows = []
    for each in acks:
        with LoadRun(each, client, rate, seed) as run:
            leader = run.leader()
            follower = next(broker for broker in run.cluster.brokers if broker != leader)
            for delay_ms in delays_ms:
                run.cluster.network.set_link(leader, follower, latency=delay_ms / 1000)
                run.rest(SETTLE_S + 4 * delay_ms / 1000)
                rows.append(_delayed(run, each, delay_ms, seconds))
                advance(f"acks={acks_text(each)}, {delay_ms} ms")
            run.cluster.network.set_link(leader, follower, latency=0)
            run.cluster.wait_in_sync(TOPIC, timeout=30)
            rows.append(_cut(run, each, leader, follower, seconds))
            advance(f"acks={acks_text(each)}, cut off")
    return rows


def _delayed(run: LoadRun, acks: int, delay_ms: int, seconds: float) -> BenchRow:
    began_s = run.log.now_s()
    sends = run.rest(seconds, at_least=1)
    pause_s = run.longest_pause_s(began_s)
    in_sync = len(run.cluster.isr(TOPIC, 0))
    median_ms = latency_ms(sends, 50)
    took = f"acks={acks_text(acks)}: a write takes {median_ms:.0f} ms"
    if not delay_ms:
        text = f"{took} if every follower is quick."
    elif in_sync < 3:
        text = f"{took}, because the leader removed the slow follower from the ISR."
    elif acks == -1:
        text = f"{took} with a follower {delay_ms} ms away, because the follower is in sync."
    else:
        text = f"{took} with a follower {delay_ms} ms away: no follower has to answer first."
    return _row(
        acks, f"{delay_ms} ms away" if delay_ms else "quick", sends, pause_s, in_sync, text
    )


def _cut(run: LoadRun, acks: int, leader: int, follower: int, seconds: float) -> BenchRow:
    """Cut the follower off: it is in sync until replica.lag.time.max.ms has passed."""
    others = [broker for broker in run.cluster.brokers if broker != follower]
    began_s = run.log.now_s()
    run.cluster.network.partition([follower], others)
    run.wait(lambda: follower not in run.cluster.isr(TOPIC, 0))
    run.rest(SETTLE_S)
    sends = run.rest(seconds, at_least=1)
    pause_s = run.longest_pause_s(began_s)
    in_sync = len(run.cluster.isr(TOPIC, 0))
    text = f"acks={acks_text(acks)}: "
    if acks == -1:
        text += (
            f"writes pause for {pause_s:.1f} s if a follower is cut off, until the leader "
            f"removes it from the ISR (replica.lag.time.max.ms is {LAG_MAX_S:g} s here)."
        )
    else:
        text += "writes go on if a follower is cut off."
    return _row(acks, "cut off", sends, pause_s, in_sync, text)


def _row(
    acks: int, follower: str, sends: list[TimedSend], pause_s: float, in_sync: int, text: str
) -> BenchRow:
    times = [latency_ms(sends, percent) for percent in (50, 99)]
    return BenchRow(
        {"acks": acks_text(acks), "one follower": follower},
        {
            "median write (ms)": _number(times[0]),
            "99 % of writes within (ms)": _number(times[1]),
            "longest pause (s)": f"{pause_s:.2f}",
            "replicas in sync": str(in_sync),
        },
        text,
    )


def _number(value: float | None) -> str:
    return "-" if value is None else f"{value:.0f}"
