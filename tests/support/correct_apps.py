"""Applications that turn orders into invoices without a mistake: the cures of `faulty_apps`."""

import asyncio
from collections.abc import Sequence
from typing import Any

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener, TopicPartition

WORK_S = 0.02


def consumer(bootstrap: str, topics: Sequence[str] = ("orders",), **options: Any) -> AIOKafkaConsumer:
    """Return a consumer of the group `billing` that commits nothing by itself."""
    settings = {"enable_auto_commit": False, "auto_offset_reset": "earliest", **options}
    return AIOKafkaConsumer(*topics, bootstrap_servers=bootstrap, group_id="billing", **settings)


def producer(bootstrap: str, **options: Any) -> AIOKafkaProducer:
    """Return an idempotent producer."""
    settings = {"acks": "all", "enable_idempotence": True, **options}
    return AIOKafkaProducer(bootstrap_servers=bootstrap, **settings)


async def commits_after(bootstrap: str) -> None:
    """Commit each record after its result is acknowledged."""
    async with consumer(bootstrap) as source, producer(bootstrap) as sink:
        async for record in source:
            await asyncio.sleep(WORK_S)
            await sink.send_and_wait("invoices", record.value)
            await source.commit()


async def commits_own_partition(bootstrap: str) -> None:
    """Commit the offset of each record in its own partition, after slow work."""
    async with consumer(bootstrap) as source, producer(bootstrap) as sink:
        async for record in source:
            await asyncio.sleep(0.3)
            await sink.send_and_wait("invoices", record.value)
            place = TopicPartition(record.topic, record.partition)
            await source.commit({place: record.offset + 1})


async def commits_finished(bootstrap: str) -> None:
    """Work in parallel, and commit when all records of a batch are done."""
    async with consumer(bootstrap) as source, producer(bootstrap) as sink:

        async def work(record: Any) -> None:
            await asyncio.sleep(0.2 if record.offset % 3 == 0 else WORK_S)
            await sink.send_and_wait("invoices", record.value)

        while True:
            found = await source.getmany(timeout_ms=500)
            records = [*each for each in found.values()]
            if records:
                await asyncio.gather(*map(work, records))
                await source.commit()


async def waits_at_end(bootstrap: str) -> None:
    """Send in batches, and wait for all results before each commit, the last one included.

    The program can end while it waits for `send`, so it commits the offsets of sent records only.
    """
    async with consumer(bootstrap) as source, producer(bootstrap, linger_ms=100) as sink:
        results, ends = [], {}

        async def commit() -> None:
            await asyncio.gather(*results)
            results.clear()
            assigned = source.assignment()
            offsets = {each: end for each, end in ends.items() if each in assigned}
            ends.clear()
            if offsets:
                await source.commit(offsets)

        try:
            async for record in source:
                results.append(await sink.send("invoices", record.value))
                ends[TopicPartition(record.topic, record.partition)] = record.offset + 1
                if len(results) == 5:
                    await commit()
        finally:
            await commit()


class _Between(ConsumerRebalanceListener):
    """Lets the group rebalance between two transactions only."""

    def __init__(self) -> None:
        self.lock = asyncio.Lock()

    async def on_partitions_revoked(self, revoked: Any) -> None:
        async with self.lock:
            return

    async def on_partitions_assigned(self, assigned: Any) -> None: ...


async def exactly_once(bootstrap: str) -> None:
    """Write results and offsets in one transaction."""
    sink, between = producer(bootstrap, transactional_id="billing"), _Between()
    source = consumer(bootstrap, topics=(), isolation_level="read_committed")
    source.subscribe(["orders"], listener=between)
    async with sink, source:
        while True:
            found = await source.getmany(timeout_ms=500)
            if not found:
                continue
            async with between.lock, sink.transaction():
                for records in found.values():
                    for record in records:
                        await sink.send_and_wait("invoices", record.value)
                offsets = {place: each[-1].offset + 1 for place, each in found.items()}
                await sink.send_offsets_to_transaction(offsets, "billing")
