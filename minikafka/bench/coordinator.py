"""Measures a consumer group whose coordinator fails: processing stops at the next commit."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from minikafka.bench.bench_row import BenchRow
from minikafka.bench.commit_app import Strategy, strategy_text
from minikafka.bench.commit_runs import CommitRuns
from minikafka.bench.settings import CLUSTER_CONFIG
from minikafka.cluster.sync import Cluster

__all__ = ["coordinator_rows"]

RECOVERY_S = 30.0
RECORDS = 100_000
BATCH = 1_000
STILL_S = 0.2
"""The shortest pause that the benchmark reports."""


def coordinator_rows(
    strategies: Sequence[str],
    *,
    client: str,
    faults: int,
    rate: int,
    seed: int,
    advance: Callable[[str], None],
) -> list[BenchRow]:
    """Kill the coordinator of a group while it processes; return a row for each strategy.

    Args:
        strategies: when the consumer commits; see `Strategy.of`.
        faults: number of coordinators to kill, one after the other.
        rate: records per second.
        advance: called with the name of each finished row.
    """
    for name in strategies:
        Strategy.of(name)
    rows = []
    with Cluster(3, CLUSTER_CONFIG, transport="tcp", seed=seed) as cluster:
        for name in strategies:
            rows.append(_killed(cluster, name, client, faults, rate))
            advance(name)
    return rows


def _killed(cluster: Cluster, name: str, client: str, faults: int, rate: int) -> BenchRow:
    topic = f"orders-{name}"
    cluster.create_topic(topic)
    for _ in range(0, RECORDS, BATCH):
        cluster.client().produce(topic, 0, [b"v" * 100] * BATCH)
    with tempfile.TemporaryDirectory() as folder:
        runs = CommitRuns(client, cluster.bootstrap_servers, topic, Path(folder))
        group = runs.new_group()
        with runs.start(group, name, f"--rate={rate}", f"--records={RECORDS}") as app:
            try:
                runs.wait_for(app, group, rate)
                pauses_s = [_pause_s(cluster, runs, topic, group) for _ in range(faults)]
            finally:
                runs.kill(app)
        processed = runs.next_offset(group)
        repeated = processed - runs.finish(group, name, "--records=1")["first"]
    pause_s = max(pauses_s)
    happened = f"stood still for {pause_s:.1f} s" if pause_s >= STILL_S else "went on"
    return BenchRow(
        {"commit": name},
        {"longest pause (s)": f"{pause_s:.2f}", "processed again": str(repeated)},
        f"{strategy_text(name)}: processing {happened} when the coordinator was killed.",
        is_loss=repeated < 0,
        is_broken_promise=repeated < 0,
    )


def _pause_s(cluster: Cluster, runs: CommitRuns, topic: str, group: str) -> float:
    """Kill the coordinator; return the longest time without a processed record."""
    victim = cluster.group(group).coordinator
    assert victim is not None, "the group has committed"
    # The victim must not lead the topic, too.
    cluster.reassign(topic, 0, [broker for broker in cluster.brokers if broker != victim])
    longest_s, last_s, offset = 0.0, time.monotonic(), runs.next_offset(group)
    cluster.crash(victim)

    def recovered() -> bool:
        nonlocal longest_s, last_s, offset
        now_s, current = time.monotonic(), runs.next_offset(group)
        if current > offset:
            longest_s, last_s, offset = max(longest_s, now_s - last_s), now_s, current
        return cluster.group(group).coordinator not in (None, victim) and now_s - last_s < 0.1

    cluster.wait_until(recovered, timeout=RECOVERY_S)
    settled_s = time.monotonic() + 1.0
    while time.monotonic() < settled_s:
        recovered()
        time.sleep(0.005)
    cluster.restart(victim)
    cluster.wait_in_sync(topic, timeout=RECOVERY_S)
    return longest_s
