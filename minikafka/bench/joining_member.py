"""Measures how long partitions pause if a member joins a group, for each rebalance protocol."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Mapping, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING

from minikafka.bench.bench_row import BenchRow
from minikafka.cluster.sync import Cluster

if TYPE_CHECKING:
    from confluent_kafka import TopicPartition

__all__ = ["PROTOCOLS", "rebalance_rows"]

PROTOCOLS: dict[str, tuple[str, dict[str, str]]] = {
    "eager": (
        "every member gives up all partitions first",
        {"partition.assignment.strategy": "range"},
    ),
    "cooperative": (
        "members give up only the partitions that move",
        {"partition.assignment.strategy": "cooperative-sticky"},
    ),
    "consumer": (
        "the coordinator moves partitions one by one (KIP-848)",
        {"group.protocol": "consumer"},
    ),
}
"""The description of each protocol, and its settings for confluent-kafka."""

TOPIC = "orders"
PARTITIONS = 6
MEMBERS = 2
JOIN_S = 30.0
STEADY_S = 1.0
WORK_S = 0.02


def rebalance_rows(
    protocols: Sequence[str], *, seed: int, advance: Callable[[str], None]
) -> list[BenchRow]:
    """Let a third member join two others while they process; return a row for each protocol.

    Args:
        protocols: keys of `PROTOCOLS`.
        advance: called with the name of each finished row.
    """
    rows = []
    with Cluster(3, transport="tcp", seed=seed) as cluster:
        for name in protocols:
            rows.append(_joined(cluster, name))
            advance(name)
    return rows


class _Member:
    """A consumer in a thread, which notes when it processed and gave up which partition."""

    def __init__(self, bootstrap: str, group: str, topic: str, more: Mapping[str, str]) -> None:
        from confluent_kafka import Consumer

        self.processed: list[tuple[float, int]] = []
        self.given_up: list[tuple[float, int]] = []
        self._stopping = threading.Event()
        self._consumer = Consumer(
            {
                "bootstrap.servers": bootstrap,
                "group.id": group,
                "auto.offset.reset": "earliest",
                "log_level": 0,
                **({} if "group.protocol" in more else {"heartbeat.interval.ms": 500}),
                **more,
            }
        )
        self._consumer.subscribe([topic], on_revoke=self._on_revoke)
        self._thread = threading.Thread(target=self._run)
        self._thread.start()

    def _on_revoke(self, _: object, partitions: Sequence[TopicPartition]) -> None:
        now_s = time.monotonic()
        self.given_up += [(now_s, each.partition) for each in partitions]

    def _run(self) -> None:
        while not self._stopping.is_set():
            message = self._consumer.poll(0.1)
            if message is not None and message.error() is None:
                self.processed.append((time.monotonic(), message.partition() or 0))
        self._consumer.close()

    def stop(self) -> None:
        """Leave the group."""
        self._stopping.set()
        self._thread.join()


def _joined(cluster: Cluster, name: str) -> BenchRow:
    about, settings = PROTOCOLS[name]
    topic = f"{TOPIC}-{name}"
    cluster.create_topic(topic, partitions=PARTITIONS)
    members: list[_Member] = []
    writing = threading.Event()
    writer = threading.Thread(target=_write, args=(cluster, topic, writing))
    writer.start()
    try:
        members += [
            _Member(cluster.bootstrap_servers, name, topic, settings) for _ in range(MEMBERS)
        ]
        cluster.wait_for_group(name, members=MEMBERS, timeout=JOIN_S)
        time.sleep(STEADY_S)
        began_s = time.monotonic()
        members.append(_Member(cluster.bootstrap_servers, name, topic, settings))
        cluster.wait_for_group(name, members=MEMBERS + 1, timeout=JOIN_S)
        cluster.wait_until(lambda: bool(members[-1].processed), timeout=JOIN_S)
        took_s = time.monotonic() - began_s
        time.sleep(STEADY_S)
        ended_s = time.monotonic()
    finally:
        writing.set()
        writer.join()
        for member in members:
            member.stop()
    stopped = {
        partition
        for member in members
        for at_s, partition in member.given_up
        if began_s <= at_s <= ended_s
    }
    pause_s = max((_pause_s(members, each, began_s) for each in stopped), default=0.0)
    text = (
        f"{name}: {about}. {len(stopped)} of {PARTITIONS} partitions stood still, "
        f"the longest for {pause_s:.1f} s."
    )
    return BenchRow(
        {"protocol": name},
        {
            "longest pause (s)": f"{pause_s:.2f}",
            "partitions that stood still": str(len(stopped)),
            "new member works after (s)": f"{took_s:.2f}",
        },
        text,
    )


def _write(cluster: Cluster, topic: str, stopping: threading.Event) -> None:
    """Write a record to each partition again and again."""
    client = cluster.client()
    while not stopping.wait(WORK_S):
        for partition in range(PARTITIONS):
            client.produce(topic, partition, [b"tea"], acks=1)


def _pause_s(members: Sequence[_Member], partition: int, since_s: float) -> float:
    """Return the longest time between two processed records of a partition."""
    times = sorted(
        at_s
        for member in members
        for at_s, of in member.processed
        if of == partition and at_s >= since_s
    )
    return max((after - before for before, after in pairwise(times)), default=0.0)
