"""Measures what many groups with one client id cost the brokers, compared with the same groups with ids of their own.

The groups start together and read one record from each partition. The broker then crashes and restarts, and they read
another one.
"""

import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import NamedTuple

import click
from confluent_kafka import Consumer

from benchmarks.report import publish, table_of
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


@click.command(context_settings={"show_default": True})
@click.option("--groups", type=click.IntRange(1), multiple=True, default=(10, 30, 60, 90), help="number of groups")
@click.option("--partitions", type=click.IntRange(1), default=24, help="number of partitions")
def main(groups: tuple[int, ...], partitions: int) -> None:
    """Measure each number of groups."""
    measure(1, 1, has_own_ids=True)  # imports the handlers
    table = table_of("groups", "start, s", "with own ids", "reconnection, s", "with own ids", "factor", "answered")
    for count in groups:
        own, shared = (measure(count, partitions, has_own_ids=each) for each in (True, False))
        factor = (shared.start_s + shared.reconnection_s) / (own.start_s + own.reconnection_s)
        seconds = shared.start_s, own.start_s, shared.reconnection_s, own.reconnection_s
        table.add_row(str(count), *(f"{each:.2f}" for each in seconds), f"{factor:.1f}", str(shared.answered))
    publish("namesakes", [table], {})


if __name__ == "__main__":
    main()
