"""Applications that turn orders into invoices, each with a well-known mistake."""

import asyncio
from contextlib import suppress
from typing import Any

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener, TopicPartition
from aiokafka.errors import KafkaError

from tests.support.correct_apps import WORK_S, commits_after, consumer, producer


async def commits_first(bootstrap: str) -> None:
    """Mistake: it commits before it processes."""
    async with consumer(bootstrap) as source, producer(bootstrap) as sink:
        async for record in source:
            await source.commit()
            await asyncio.sleep(WORK_S)
            await sink.send_and_wait("invoices", record.value)


async def commits_automatically(bootstrap: str) -> None:
    """Mistake: auto-commit, with slow work."""
    source = consumer(bootstrap, enable_auto_commit=True)
    async with source, producer(bootstrap) as sink:
        async for record in source:
            await asyncio.sleep(0.3)
            await sink.send_and_wait("invoices", record.value)


async def retries_without_idempotence(bootstrap: str) -> None:
    """Mistake: the producer's retries are not idempotent."""
    sink = producer(bootstrap, enable_idempotence=False)
    async with consumer(bootstrap) as source, sink:
        async for record in source:
            await sink.send_and_wait("invoices", record.value)
            await source.commit()


async def waits_for_the_leader_only(bootstrap: str) -> None:
    """Mistake: the default `acks` of aiokafka, which is 1."""
    sink = AIOKafkaProducer(bootstrap_servers=bootstrap)
    async with consumer(bootstrap) as source, sink:
        async for record in source:
            await sink.send_and_wait("invoices", record.value)
            await source.commit()


async def waits_for_no_broker(bootstrap: str) -> None:
    """Mistake: `acks=0`."""
    sink = producer(bootstrap, acks=0, enable_idempotence=False)
    async with consumer(bootstrap) as source, sink:
        async for record in source:
            await sink.send_and_wait("invoices", record.value)
            await source.commit()


async def fires_and_forgets(bootstrap: str) -> None:
    """Mistake: it does not wait for the result of `send`."""
    async with consumer(bootstrap) as source, producer(bootstrap) as sink:
        async for record in source:
            await sink.send("invoices", record.value)
            await source.commit()


async def swallows_errors(bootstrap: str) -> None:
    """Mistake: it goes on after an error of the producer."""
    async with consumer(bootstrap) as source, producer(bootstrap) as sink:
        async for record in source:
            with suppress(KafkaError):
                await sink.send_and_wait("invoices", record.value)
            await source.commit()


async def commits_highest(bootstrap: str) -> None:
    """Mistake: parallel workers, each of which commits the offset of its own record."""
    async with consumer(bootstrap) as source, producer(bootstrap) as sink:

        async def work(record: Any) -> None:
            await asyncio.sleep(0.2 if record.offset % 3 == 0 else WORK_S)
            await sink.send_and_wait("invoices", record.value)
            place = TopicPartition(record.topic, record.partition)
            await source.commit({place: record.offset + 1})

        async with asyncio.TaskGroup() as workers:
            async for record in source:
                workers.create_task(work(record))


async def commits_wrong_partition(bootstrap: str) -> None:
    """Mistake: it commits the offset of the last record in every partition."""
    async with consumer(bootstrap) as source, producer(bootstrap) as sink:
        async for record in source:
            await sink.send_and_wait("invoices", record.value)
            await source.commit(dict.fromkeys(source.assignment(), record.offset + 1))


async def skips_to_the_end(bootstrap: str) -> None:
    """Mistake: the default `auto_offset_reset`, which is `latest`."""
    source = consumer(bootstrap, auto_offset_reset="latest")
    async with source, producer(bootstrap) as sink:
        async for record in source:
            await sink.send_and_wait("invoices", record.value)
            await source.commit()


async def stops_silently(bootstrap: str) -> None:
    """Mistake: the program stays alive after the end of the task that does the work."""
    working = asyncio.create_task(commits_after(bootstrap))
    await asyncio.Event().wait()
    await working


async def reads_uncommitted(bootstrap: str) -> None:
    """Mistake: transactions, but a consumer without `read_committed`."""
    sink = producer(bootstrap, transactional_id="billing")
    async with sink, consumer(bootstrap) as source:
        while True:
            found = await source.getmany(timeout_ms=500)
            if not found:
                continue
            async with sink.transaction():
                for records in found.values():
                    for record in records:
                        await sink.send_and_wait("invoices", record.value)
                offsets = {place: each[-1].offset + 1 for place, each in found.items()}
                await sink.send_offsets_to_transaction(offsets, "billing")


async def loses_buffer(bootstrap: str) -> None:
    """Mistake: its last commit covers results that it has not written yet."""
    async with consumer(bootstrap) as source, producer(bootstrap) as sink:
        buffer = []
        try:
            async for record in source:
                buffer.append(record.value)
                if len(buffer) == 5:
                    for value in buffer:
                        await sink.send_and_wait("invoices", value)
                    buffer.clear()
                    await source.commit()
        finally:
            await source.commit()


class _SeekToEnd(ConsumerRebalanceListener):
    def __init__(self, source: AIOKafkaConsumer) -> None:
        self.source = source

    async def on_partitions_revoked(self, revoked: Any) -> None: ...

    async def on_partitions_assigned(self, assigned: Any) -> None:
        if assigned:
            await self.source.seek_to_end(*assigned)


async def seeks_after_rebalance(bootstrap: str) -> None:
    """Mistake: it skips what arrived during a rebalance."""
    source = consumer(bootstrap, topics=())
    source.subscribe(["orders"], listener=_SeekToEnd(source))
    async with source, producer(bootstrap) as sink:
        async for record in source:
            await sink.send_and_wait("invoices", record.value)
            await source.commit()


async def deduplicates_in_memory(bootstrap: str) -> None:
    """Mistake: after a restart, it does not remember what it has processed."""
    processed = set()
    async with consumer(bootstrap) as source, producer(bootstrap) as sink:
        async for record in source:
            if record.key not in processed:
                await sink.send_and_wait("invoices", record.value)
                processed.add(record.key)
            await source.commit()


async def never_flushes(bootstrap: str) -> None:
    """Mistake: when it ends, the producer still holds results."""
    sink = producer(bootstrap, linger_ms=100)
    await sink.start()
    async with consumer(bootstrap) as source:
        results = []
        try:
            async for record in source:
                results.append(await sink.send("invoices", record.value))
                if len(results) == 5:
                    await asyncio.gather(*results)
                    results.clear()
                    await source.commit()
        finally:
            await source.commit()
