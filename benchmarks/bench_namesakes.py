"""Measures what many groups with one client id cost the brokers, compared with the same groups with ids of their own.

The groups start together and read one record from each partition. The broker then crashes and restarts, and they read
another one. Run it as `python -m benchmarks.bench_namesakes`.
"""

import argparse
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import NamedTuple

from confluent_kafka import Consumer

from minikafka import Cluster


class Cost(NamedTuple):
    """The brokers' processor time in seconds, and the groups for which `missed_records` answered afterwards."""

    start_s: float
    reconnection_s: float
    answered: int


def brokers_time_s() -> float:
    """Return the processor time of all Python threads but the main one."""
    others = (thread.ident for thread in threading.enumerate() if thread is not threading.main_thread())
    return sum(time.clock_gettime(time.pthread_getcpuclockid(ident)) for ident in others if ident)


def write_and_read(cluster: Cluster, consumers: list[Consumer], partitions: int) -> float:
    """Let each consumer read a new record from each partition, and return what that has cost the brokers."""
    began_s = brokers_time_s()
    cluster.wait_for_leader("orders")
    for partition in range(partitions):
        cluster.produce("orders", "order", partition=partition)
    left = dict.fromkeys(consumers, partitions)
    while left:
        for consumer in list(left):
            left[consumer] -= sum(not message.error() for message in consumer.consume(left[consumer], 0.001))
        left = {consumer: count for consumer, count in left.items() if count > 0}
    return brokers_time_s() - began_s


def measure(groups: int, partitions: int, *, has_own_ids: bool) -> Cost:
    """Return the cost of one start and one reconnection."""
    with Cluster(brokers=1, topics={"orders": partitions}) as cluster:
        names = [f"service-{number}" for number in range(groups)]
        settings = {"bootstrap.servers": cluster.bootstrap_servers, "auto.offset.reset": "earliest", "log_level": 0}
        consumers = [
            Consumer(
                {
                    **settings,
                    "enable.auto.commit": False,
                    "reconnect.backoff.max.ms": 1000,
                    "group.id": name,
                    "client.id": name if has_own_ids else "rdkafka",
                }
            )
            for name in names
        ]
        for consumer in consumers:
            consumer.subscribe(["orders"])
        start_s = write_and_read(cluster, consumers, partitions)
        for consumer in consumers:
            consumer.commit(asynchronous=False)
        cluster.crash(1)
        cluster.restart(1)
        reconnection_s = write_and_read(cluster, consumers, partitions)
        answered = 0
        for name in names:
            with suppress(RuntimeError):
                answered += cluster.missed_records(name) == []
        with ThreadPoolExecutor(groups) as pool:
            list(pool.map(Consumer.close, consumers))
    return Cost(start_s, reconnection_s, answered)


def main() -> None:
    """Print a row for each number of groups."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("groups", type=int, nargs="*", default=[10, 30, 60, 90])
    parser.add_argument("--partitions", type=int, default=24)
    options = parser.parse_args()
    measure(1, 1, has_own_ids=True)  # imports the handlers
    print(
        "| groups | start: one id, own ids | reconnection: one id, own ids | both, as a factor | groups with an answer |"
    )
    print("|--:|--:|--:|--:|--:|")
    for groups in options.groups:
        own, shared = (measure(groups, options.partitions, has_own_ids=each) for each in (True, False))
        factor = (shared.start_s + shared.reconnection_s) / (own.start_s + own.reconnection_s)
        print(
            f"| {groups} | {shared.start_s:.2f} s, {own.start_s:.2f} s | {shared.reconnection_s:.2f} s, "
            f"{own.reconnection_s:.2f} s | {factor:.1f} | {shared.answered} |"
        )


if __name__ == "__main__":
    main()
