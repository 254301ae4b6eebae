"""What do `duplicate_records` and the summary cost on a large topic, and does the history of writes stay level?

python -m benchmarks.bench_duplicates [--records 1000000] [--connections 10000]
"""

import argparse
import socket
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import psutil
from confluent_kafka import Producer

from benchmarks.report import publish, table_of
from minikafka import Cluster
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.core.wire.codec import encode_request
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.versions import ApiKey

ROUNDS = 3
STEPS = 5
# The share of `--records`, the bytes of a value, and how often each record occurs.
TOPICS = {
    "distinct": (1, 100, 1),
    "each twice": (1, 100, 2),
    "large values": (0.005, 50_000, 1),
    "small topic": (0.001, 100, 1),
}


def best_ms(work: Callable[[], object]) -> float:
    """Return the shortest of a few runs."""
    times = []
    for _ in range(ROUNDS):
        began = time.perf_counter()
        work()
        times.append(time.perf_counter() - began)
    return 1000 * min(times)


def measure_queries(count: int, size: int, times: int) -> dict[str, float]:
    """Return the milliseconds of each query, on a keyed topic whose producer has lost one response."""
    with Cluster(brokers=1, topics={"orders": 6}) as kafka:
        producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, "log_level": 0})
        for number in range(count):
            if number == count // 2:
                producer.flush(120)
                kafka.lose_response("Produce")
            order = number % (count // times)
            producer.produce("orders", (b"%d" % order).ljust(size), b"customer-%d" % order)
            if number % 50_000 == 0:
                producer.flush(120)
        assert producer.flush(120) == 0
        assert "duplicate" in kafka.summary().splitlines()[0]
        return {
            "records": best_ms(lambda: kafka.records("orders")),
            "duplicate_records": best_ms(lambda: kafka.duplicate_records("orders")),
            "summary": best_ms(kafka.summary),
        }


def measure_memory(writes: int, connections: int) -> Iterator[float]:
    """Yield the MiB of this process after each step. Retention keeps the log small."""
    limits = {"log.retention.bytes": 1 << 20, "log.segment.bytes": 1 << 20, "log.retention.check.interval.ms": 100}
    with Cluster(brokers=1, topics=["orders"], config={**limits, "log.initial.task.delay.ms": 0}) as kafka:
        batch = build_batch([DecodedRecord(0, int(time.time() * 1000), None, b"one coffee")])
        request = ProduceRequest(
            None, 1, 30_000, [ProduceTopic("orders", None, [ProducePartition(0, memoryview(batch.view))])]
        )
        host, port = kafka.bootstrap_servers.split(":")
        each = writes // connections
        for number in range(1, connections + 1):
            with socket.create_connection((host, int(port))) as client, client.makefile("rb") as responses:
                client.sendall(b"".join(encode_request(ApiKey.PRODUCE, 9, 0, f"shop-{number}", request)) * each)
                for _ in range(each):
                    responses.read(int.from_bytes(responses.read(4), "big"))
            if number % (connections // STEPS) == 0:
                yield psutil.Process().memory_info().rss / 2**20


def main() -> None:
    """Print the memory after each fifth of the writes, and the times of the queries."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--records", type=int, default=1_000_000)
    parser.add_argument("--connections", type=int, default=10_000)
    parser.add_argument("--output", type=Path, help="the file for the samples; the default is in benchmarks/results/")
    options = parser.parse_args()
    sizes = list(measure_memory(options.records, options.connections))
    memory = table_of("writes", "MiB")
    for step, size in enumerate(sizes, 1):
        memory.add_row(f"{options.records * step // STEPS:,}", f"{size:.0f}")
    queries = table_of("topic", "records, ms", "duplicate_records, ms", "ratio", "summary, ms")
    samples: dict[str, dict[str, float]] = {}
    for title, (share, size, times) in TOPICS.items():
        count = int(options.records * share)
        records, duplicates, summary = (samples.setdefault(title, measure_queries(count, size, times))).values()
        figures = f"{records:.1f}", f"{duplicates:.1f}", f"{duplicates / records:.2f}", f"{summary:.0f}"
        queries.add_row(f"{count:,} of {size:,} bytes, {title}", *figures)
    publish("duplicates", [memory, queries], {"memory": sizes, "queries": samples}, options.output)


if __name__ == "__main__":
    main()
