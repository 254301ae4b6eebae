"""Do the clients that tests leave open slow a suite down?

Each test writes a record and reads it in a group. Every fifth one uses a consumer or a producer of
confluent-kafka, kafka-python or aiokafka in turn. In the second suite it leaves that client open:
as garbage, or in a list from which a later test drops it.

    python -m benchmarks.bench_leftovers [--tests 200] [--rounds 1]
"""

import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import click

from benchmarks.report import publish, table_of

__all__ = ["main"]

SUITE = """
import asyncio, os
import aiokafka, confluent_kafka, kafka as kafka_python, pytest

LEAKS = os.environ["LEAKS"] == "True"
kept = []

def confluent_producer(servers, close):
    producer = confluent_kafka.Producer({"bootstrap.servers": servers})
    producer.produce("orders", b"one coffee")
    producer.flush()
    return None if close else producer

def confluent_consumer(servers, close):
    settings = {"bootstrap.servers": servers, "group.id": "billing", "auto.offset.reset": "earliest"}
    consumer = confluent_kafka.Consumer(settings)
    consumer.subscribe(["orders"])
    assert consumer.poll(30).value() == b"one coffee"
    return consumer.close() if close else consumer

def kafka_python_producer(servers, close):
    producer = kafka_python.KafkaProducer(bootstrap_servers=servers)
    producer.send("orders", b"one coffee").get(30)
    return producer.close() if close else producer

def kafka_python_consumer(servers, close):
    settings = {"bootstrap_servers": servers, "group_id": "billing", "auto_offset_reset": "earliest"}
    consumer = kafka_python.KafkaConsumer("orders", **settings)
    assert next(consumer).value == b"one coffee"
    return consumer.close() if close else consumer

async def aiokafka_producer(servers, close):
    producer = aiokafka.AIOKafkaProducer(bootstrap_servers=servers)
    await producer.start()
    await producer.send_and_wait("orders", b"one coffee")
    return await producer.stop() if close else producer

async def aiokafka_consumer(servers, close):
    settings = {"bootstrap_servers": servers, "group_id": "billing", "auto_offset_reset": "earliest"}
    consumer = aiokafka.AIOKafkaConsumer("orders", **settings)
    await consumer.start()
    assert (await consumer.getone()).value == b"one coffee"
    return await consumer.stop() if close else consumer

CLIENTS = (
    confluent_consumer, confluent_producer, kafka_python_consumer, kafka_python_producer,
    aiokafka_consumer, aiokafka_producer,
)

@pytest.mark.kafka(topics=["orders"])
@pytest.mark.parametrize("number", range(int(os.environ["TESTS"])))
def test_order(kafka, number):
    confluent_producer(kafka.bootstrap_servers, True)
    turn, rest = divmod(number, 5)
    if rest:
        return confluent_consumer(kafka.bootstrap_servers, True)
    client = CLIENTS[turn % len(CLIENTS)](kafka.bootstrap_servers, not LEAKS)
    service = [asyncio.run(client) if asyncio.iscoroutine(client) else client]
    service.append(service)  # only a collection frees it
    if turn // len(CLIENTS) % 2:
        kept.append(service)
    del kept[:-8]
"""


def suite_seconds(folder: Path, tests: int, *, leaks: bool) -> float:
    """Return the time of the whole pytest process, including its exit."""
    variables = {**os.environ, "TESTS": str(tests), "LEAKS": str(leaks), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-m", "pytest", "-q", "-pminikafka"]
    started = time.perf_counter()
    done = subprocess.run(command, cwd=folder, env=variables, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"the suite has failed:\n{done.stdout}")
    return time.perf_counter() - started


@click.command(context_settings={"show_default": True})
@click.option("--tests", type=click.IntRange(5), default=200, help="tests in each suite")
@click.option("--rounds", type=click.IntRange(1), default=1, help="alternating runs of both suites")
def main(tests: int, rounds: int) -> None:
    """Measure a suite with and without leftover clients."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "test_shop.py").write_text(SUITE)
        runs = [[suite_seconds(folder, tests, leaks=leaks) for leaks in (False, True)] for _ in range(rounds)]
    closed_s, leaking_s = map(statistics.median, zip(*runs, strict=True))
    table = table_of("", "all clients closed, s", "every fifth test leaves one open, s", "ratio")
    table.add_row(f"{tests} tests", f"{closed_s:.1f}", f"{leaking_s:.1f}", f"{leaking_s / closed_s:.2f}")
    publish("leftovers", [table], {})


if __name__ == "__main__":
    main()
