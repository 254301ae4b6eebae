"""How long does a cluster take to return to a snapshot?

Three brokers, with records in three partitions and one consumer group. The second figure of each row
is processor time, which a busy machine changes less.

    python -m benchmarks.bench_restore [--records 10000] [--rounds 50]
"""

import asyncio
import statistics
import time
from collections.abc import Awaitable, Callable
from functools import partial

import click
from aiokafka import AIOKafkaConsumer, TopicPartition
from rich.table import Table

from benchmarks.report import publish, table_of
from minikafka import AsyncCluster
from minikafka.cluster.snapshots.saved_cluster import ClusterSnapshot

__all__ = ["main"]

PARTITIONS = 3


@click.command(context_settings={"show_default": True})
@click.option("--records", type=click.IntRange(1), default=10_000, help="records in the snapshot")
@click.option("--rounds", type=click.IntRange(1), default=50, help="measurements of each row")
def main(records: int, rounds: int) -> None:
    """Measure `restore`, and a new cluster for comparison."""
    table = table_of(f"{records:,} records", "clock, ms", "processor time, ms")
    asyncio.run(_measure(table, records, rounds))
    publish("restore", [table], {})


async def _measure(table: Table, records: int, rounds: int) -> None:
    for batch in (1000, 1):
        async with AsyncCluster(brokers=3) as cluster:
            await _fill(cluster, records, batch)
            snapshot = await cluster.snapshot()
            median = await _median(partial(_restore_after_fault, cluster, snapshot), rounds)
            table.add_row(f"`restore` after a fault, in batches of {batch:,}", *median)
    for topics in (1, 100):
        async with AsyncCluster(brokers=3) as cluster:
            for number in range(topics + 1):
                await cluster.create_topic(f"topic-{number}", partitions=PARTITIONS)
            work = partial(_write_and_reset, cluster, await cluster.snapshot())
            label = f"write one record and reset; untouched topics: {topics}"
            table.add_row(label, *await _median(work, rounds))
    table.add_row("start and close a new cluster", *await _median(_start, rounds))


async def _write_and_reset(cluster: AsyncCluster, snapshot: ClusterSnapshot) -> None:
    await cluster.produce("topic-0", b"one coffee")
    await cluster.restore(snapshot, keep_clients=True)


async def _restore_after_fault(cluster: AsyncCluster, snapshot: ClusterSnapshot) -> None:
    cluster.pause(1)
    await cluster.restore(snapshot)


async def _start() -> None:
    async with AsyncCluster(brokers=3):
        pass


async def _fill(cluster: AsyncCluster, records: int, batch: int) -> None:
    """Write the records, and commit an offset for each partition."""
    await cluster.create_topic("orders", partitions=PARTITIONS)
    client = cluster.client()
    for number, start in enumerate(range(0, records, batch)):
        values = [b"%d" % each for each in range(start, min(start + batch, records))]
        await client.produce("orders", number % PARTITIONS, values)
    consumer = AIOKafkaConsumer(bootstrap_servers=cluster.bootstrap_servers, group_id="app")
    async with consumer:
        partitions = [TopicPartition("orders", number) for number in range(PARTITIONS)]
        consumer.assign(partitions)
        await consumer.commit(dict.fromkeys(partitions, 1))


async def _median(work: Callable[[], Awaitable[None]], rounds: int) -> tuple[str, str]:
    """Return the medians of clock time and processor time, in milliseconds."""
    await work()
    clock, processor = [], []
    for _ in range(rounds):
        started = time.perf_counter(), time.process_time()
        await work()
        clock.append(time.perf_counter() - started[0])
        processor.append(time.process_time() - started[1])
    return (f"{1000 * statistics.median(clock):.1f}", f"{1000 * statistics.median(processor):.1f}")


if __name__ == "__main__":
    main()
