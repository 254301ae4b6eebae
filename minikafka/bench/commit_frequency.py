"""Measures the cost of frequent commits, and the repeats of rare commits after a crash."""

from __future__ import annotations

import random
import statistics
import tempfile
import uuid
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import NoReturn

from minikafka.bench.bench_row import BenchRow
from minikafka.bench.commit_app import Strategy, strategy_text
from minikafka.bench.commit_runs import CommitRuns
from minikafka.cluster.remote.existing_cluster import ExistingCluster
from minikafka.cluster.sync import Cluster
from minikafka.core.base.words import counted

__all__ = ["commit_frequency_rows"]

BATCH = 1_000
SETTLED = 200
"""The number of records read before a kill, in addition to those between two commits."""


def commit_frequency_rows(
    strategies: Sequence[str],
    *,
    client: str,
    crashes: int,
    rate: float,
    seconds: float,
    records: int,
    seed: int,
    bootstrap: str | None,
    advance: Callable[[str], None],
) -> list[BenchRow]:
    """Measure an application that commits by each strategy; return a row for each.

    Args:
        strategies: see `Strategy.of`.
        crashes: kills of each strategy, at random moments between two commits.
        rate: records per second until a kill.
        seconds: length of the measurement of the speed.
        bootstrap: an existing cluster; None for one of this process.
        advance: called with the name of each finished row.

    Raises:
        ValueError: a strategy is unknown, or needs more records.
        RuntimeError: the application failed.
    """
    spans = [Strategy.of(name).span(rate) for name in strategies]
    if 2 * max(spans) + SETTLED >= records:
        needed = 2 * max(spans) + SETTLED + 1
        raise ValueError(
            f"--commit {strategies[spans.index(max(spans))]} needs --records {needed}"
        )
    chance = random.Random(seed)  # noqa: S311 - reproducible
    rows = []
    with _filled_topic(records, bootstrap, seed) as (servers, topic), _folder() as folder:
        runs = CommitRuns(client, servers, topic, folder)
        for name, span in zip(strategies, spans, strict=True):
            budget = (f"--records={records}", f"--budget={seconds}")
            found = runs.finish(runs.new_group(), name, *budget)
            repeated = []
            for _ in range(crashes):
                after = SETTLED + span + chance.randrange(span)
                repeated.append(_repeated(runs, name, rate, records, after))
            rows.append(_row(name, rate, found["records"] / found["seconds"], repeated, span))
            advance(name)
    return rows


def _repeated(runs: CommitRuns, name: str, rate: float, records: int, after: int) -> int:
    """Kill an application at an offset; return the number of records that the next one repeats."""
    group = runs.new_group()
    with runs.start(group, name, f"--rate={rate}", f"--records={records}") as app:
        try:
            runs.wait_for(app, group, after)
        finally:
            runs.kill(app)
    processed = runs.next_offset(group)
    return int(processed - runs.finish(group, name, "--records=1")["first"])


def _row(name: str, rate: float, per_s: float, repeated: Sequence[int], span: int) -> BenchRow:
    most = max(repeated)
    text = f"{strategy_text(name)}: {per_s:,.0f} records/s. "
    if min(repeated) < 0:
        text += f"After a crash, {counted(-min(repeated), 'record')} were never processed."
    elif most <= 1:
        text += "After a crash, at most one record was processed again."
    else:
        text += f"After a crash, up to {most:,} records were processed again."
    return BenchRow(
        {"commit": name},
        {
            "records/s": f"{per_s:.0f}",
            "repeated after a crash, median": f"{statistics.median(repeated):.0f}",
            "repeated at most": str(most),
            f"records between two commits at {rate:g}/s": str(span),
        },
        text,
        is_loss=min(repeated) < 0,
        is_broken_promise=min(repeated) < 0,
    )


@contextmanager
def _filled_topic(records: int, bootstrap: str | None, seed: int) -> Iterator[tuple[str, str]]:
    """Yield bootstrap servers and the name of a topic with so many records, and delete it later."""
    topic = f"commit-frequency-{uuid.UUID(int=random.Random().getrandbits(128)).hex[:8]}"  # noqa: S311
    cluster = (
        Cluster(3, transport="tcp", seed=seed)
        if bootstrap is None
        else ExistingCluster(bootstrap, _refuse)
    )
    with cluster:
        cluster.create_topic(topic)
        client = cluster.client()
        for start in range(0, records, BATCH):
            client.produce(topic, 0, [b"v" * 100] * min(BATCH, records - start))
        try:
            yield cluster.bootstrap_servers, topic
        finally:
            cluster.delete_topic(topic)


@contextmanager
def _folder() -> Iterator[Path]:
    with tempfile.TemporaryDirectory() as name:
        yield Path(name)


def _refuse(method: str) -> NoReturn:
    raise AssertionError(f"{method} needs a cluster of this process")
