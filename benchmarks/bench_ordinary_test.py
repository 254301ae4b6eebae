"""How long does an ordinary test take?

The test starts a cluster with a topic, writes ten records, reads them in a group, commits, and
closes its clients and the cluster. Most of its time is spent in timers, so each client runs with
its defaults and with the settings that docs/reference/fixtures.md recommends.

    python -m benchmarks.bench_ordinary_test [--rounds 7] [--no-mock]
"""

from __future__ import annotations

import asyncio
import ctypes
import logging
import statistics
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from typing import Any

import aiokafka
import click
import confluent_kafka
import kafka

from benchmarks.mock_server import POINTER, library_path, load, start_mock
from benchmarks.report import publish, table_of
from minikafka import Cluster

__all__ = ["main"]

VALUES = [b"order %d" % number for number in range(10)]
CELL_S = 2.0
"""A cell starts no further round after this time."""

Server = Callable[[], AbstractContextManager[str]]


def with_confluent_kafka(servers: str, tuned: bool, protocol: str) -> None:
    """Run the body of the test with confluent-kafka."""
    config: dict[str, Any] = {"bootstrap.servers": servers, "log_level": 0}
    if tuned:
        config |= {"reconnect.backoff.ms": 1, "retry.backoff.ms": 1, "fetch.wait.max.ms": 10}
    producer = confluent_kafka.Producer(config)
    for value in VALUES:
        producer.produce("orders", value)
    producer.flush()
    group = {"group.id": "billing", "group.protocol": protocol, "auto.offset.reset": "earliest"}
    consumer = confluent_kafka.Consumer(config | group)
    consumer.subscribe(["orders"])
    assert [record.value() for record in consumer.consume(len(VALUES), 30)] == VALUES
    consumer.commit(asynchronous=False)
    consumer.close()


def with_aiokafka(servers: str, tuned: bool) -> None:
    """Run the body of the test with aiokafka."""
    settings = {"retry_backoff_ms": 1, "fetch_max_wait_ms": 10} if tuned else {}

    async def body() -> None:
        async with aiokafka.AIOKafkaProducer(bootstrap_servers=servers) as producer:
            for value in VALUES:
                await producer.send("orders", value)
        async with aiokafka.AIOKafkaConsumer(
            "orders", bootstrap_servers=servers, group_id="billing", auto_offset_reset="earliest", **settings
        ) as consumer:
            assert [(await consumer.getone()).value for _ in VALUES] == VALUES
            await consumer.commit()

    asyncio.run(body())


def with_kafka_python(servers: str, tuned: bool) -> None:
    """Run the body of the test with kafka-python."""
    config: dict[str, Any] = {"bootstrap_servers": servers}
    producer = kafka.KafkaProducer(**config, bootstrap_timeout_ms=1000)
    for value in VALUES:
        producer.send("orders", value)
    producer.close()
    if tuned:
        config["fetch_max_wait_ms"] = 10
    consumer = kafka.KafkaConsumer("orders", group_id="billing", auto_offset_reset="earliest", **config)
    assert [next(consumer).value for _ in VALUES] == VALUES
    consumer.commit()
    consumer.close()


CLIENTS: dict[str, Callable[[str, bool], None]] = {
    "confluent-kafka, classic protocol": partial(with_confluent_kafka, protocol="classic"),
    "confluent-kafka, consumer protocol": partial(with_confluent_kafka, protocol="consumer"),
    "aiokafka": with_aiokafka,
    "kafka-python": with_kafka_python,
}


@contextmanager
def minikafka_cluster(tuned: bool) -> Iterator[str]:
    """Run the cluster of the fixture `kafka`."""
    with Cluster(config={"group.initial.rebalance.delay.ms": 0} if tuned else None) as cluster:
        cluster.create_topic("orders")
        yield cluster.bootstrap_servers


@contextmanager
def mock_cluster(library: ctypes.CDLL, tuned: bool) -> Iterator[str]:
    """Run librdkafka's mock in this process."""
    handle, cluster = start_mock(library)
    if tuned:
        library.rd_kafka_mock_group_initial_rebalance_delay_ms(POINTER(cluster), 0)
    library.rd_kafka_mock_topic_create(cluster, b"orders", 1, 3)
    try:
        yield library.rd_kafka_mock_cluster_bootstraps(cluster).decode()
    finally:
        library.rd_kafka_destroy(POINTER(handle))


def median_ms(server: Server, body: Callable[[str, bool], None], tuned: bool, rounds: int) -> str:
    """Return the median time of the test, or the error with which it fails."""
    seconds: list[float] = []
    while len(seconds) < rounds and sum(seconds) < CELL_S:
        started = time.perf_counter()
        try:
            with server() as servers:
                body(servers, tuned)
        except kafka.errors.KafkaError as error:
            return f"fails: {type(error).__name__}"
        seconds.append(time.perf_counter() - started)
    return f"{1000 * statistics.median(seconds):,.0f}"


@click.command(context_settings={"show_default": True})
@click.option("--rounds", type=click.IntRange(1), default=7, help="measurements of each cell")
@click.option("--mock/--no-mock", default=True, help="also measure librdkafka's mock")
def main(rounds: int, mock: bool) -> None:
    """Measure an ordinary test with each Python client."""
    logging.disable(logging.CRITICAL)
    systems: dict[str, Callable[[bool], AbstractContextManager[str]]]
    systems = {"minikafka": minikafka_cluster}
    path = library_path()
    if mock and path is not None:
        systems["librdkafka's mock"] = partial(mock_cluster, load(path))
    columns = {
        f"{name}, {'best settings' if tuned else 'defaults'}": (partial(system, tuned), tuned)
        for name, system in systems.items()
        for tuned in (False, True)
    }
    table = table_of("median, ms", *columns)
    for client, body in CLIENTS.items():
        cells = [median_ms(server, body, tuned, rounds) for server, tuned in columns.values()]
        table.add_row(client, *cells)
    publish("ordinary-test", [table], {})


if __name__ == "__main__":
    main()
