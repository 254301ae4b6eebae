"""How much processor time does a wait add to the work that it waits for?

The work runs in a thread, alone and then while the main thread waits for it. The figures are for the
whole process, and include decoding the records that a wait returns.

    python -m benchmarks.bench_waits [--records 100000] [--topics 1] [--rounds 1]
"""

import gc
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor

import click
from confluent_kafka import Consumer, Producer

from benchmarks.report import publish, table_of
from minikafka import Cluster

__all__ = ["main"]

STEP = 20
"""The application flushes or commits after this many records."""
TIMEOUT_S = 120


class Scenario:
    """A cluster whose records are spread over some topics of three partitions."""

    def __init__(self, cluster: Cluster, records: int, topics: int) -> None:
        self.cluster = cluster
        self.topics = [f"topic-{number}" for number in range(topics)]
        self.per_topic = records // topics // STEP * STEP
        self._config = {"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0}
        self._consumers: list[Consumer] = []
        for topic in self.topics:
            cluster.create_topic(topic, partitions=3)

    def write(self) -> None:
        """Write all records."""
        producer = Producer(self._config)
        for topic in self.topics:
            producer.list_topics(topic)
        for step in range(self.per_topic // STEP):
            for topic in self.topics:
                for _ in range(STEP):
                    producer.produce(topic, bytes(100), partition=step % 3)
                producer.flush()

    def _subscribe(self) -> Consumer:
        group = {"group.id": "billing", "auto.offset.reset": "earliest"}
        consumer = Consumer(self._config | group)
        consumer.subscribe(self.topics)
        self._consumers.append(consumer)
        return consumer

    def join(self) -> None:
        """Join the group, and read until each partition has delivered a record."""
        consumer = self._subscribe()
        seen: set[tuple[str | None, int | None]] = set()
        while len(seen) < 3 * len(self.topics):
            records = consumer.consume(STEP, TIMEOUT_S)
            seen.add((records[0].topic(), records[0].partition()))

    def consume(self) -> None:
        """Read and commit all records."""
        consumer = self._subscribe()
        for _ in range(self.per_topic * len(self.topics) // STEP):
            consumer.consume(STEP, TIMEOUT_S)
            consumer.commit(asynchronous=False)

    def close_consumers(self) -> None:
        """Leave the group."""
        while self._consumers:
            self._consumers.pop().close()


def processor_s(work: Callable[[], object], wait: Callable[[], object]) -> float:
    """Return the processor time of the process while `work` runs in a thread beside `wait`."""
    gc.collect()
    started = time.process_time()
    with ThreadPoolExecutor(1) as pool:
        done = pool.submit(work)
        wait()
        done.result()
    return time.process_time() - started


def measure(scenario: Scenario, rounds: int) -> Iterator[tuple[str, float, float]]:
    """Yield the name of each wait, and the least processor time without and with it."""
    cluster = scenario.cluster
    last = scenario.topics[-1]
    count = scenario.per_topic

    def compare(
        work: Callable[[], object], waits: Mapping[str, Callable[[], object]], rounds: int
    ) -> Iterator[tuple[str, float, float]]:
        snapshot = cluster.snapshot()
        samples = defaultdict(list)
        for _ in range(rounds):
            for name, wait in {"": lambda: None, **waits}.items():
                cluster.restore(snapshot)
                samples[name].append(processor_s(work, wait))
                scenario.close_consumers()
        for name in waits:
            yield name, min(samples[""]), min(samples[name])

    def catch_up() -> None:
        cluster.restart(3)
        while 3 not in cluster.isr(last, 2):
            time.sleep(0.05)

    waits = {
        "`wait_for_records`": lambda: cluster.wait_for_records(last, count, TIMEOUT_S),
        "`wait_until` that calls `records`": lambda: cluster.wait_until(
            lambda: len(cluster.records(last)) == count, TIMEOUT_S
        ),
    }
    yield from compare(scenario.write, waits, rounds)
    written = cluster.snapshot()
    waits = {"`wait_for_group`": lambda: cluster.wait_for_group("billing", 1, TIMEOUT_S)}
    yield from compare(scenario.join, waits, 3 * rounds)
    cluster.restore(written)
    waits = {"`wait_consumed`": lambda: cluster.wait_consumed("billing", TIMEOUT_S)}
    yield from compare(scenario.consume, waits, rounds)
    cluster.stop(3)
    cluster.replace_disk(3)
    waits = {"`wait_in_sync`": lambda: cluster.wait_in_sync(timeout=TIMEOUT_S)}
    yield from compare(catch_up, waits, 3 * rounds)


@click.command(context_settings={"show_default": True})
@click.option("--records", type=click.IntRange(20_000), default=100_000, help="records in all topics")
@click.option("--topics", type=click.IntRange(1, 200), default=1, help="number of topics")
@click.option("--rounds", type=click.IntRange(1), default=1, help="measurements of each row")
def main(records: int, topics: int, rounds: int) -> None:
    """Measure each wait."""
    subject = f"records: {records:,}; topics: {topics}"
    table = table_of(subject, "work alone, ms", "with the wait, ms", "added")
    with Cluster() as cluster:
        for name, alone, waited in measure(Scenario(cluster, records, topics), rounds):
            added = f"{waited / alone - 1:+.0%}"
            table.add_row(name, f"{1000 * alone:,.0f}", f"{1000 * waited:,.0f}", added)
    publish("waits", [table], {})


if __name__ == "__main__":
    main()
