"""Typical tests with aiokafka."""

import asyncio

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.admin import AIOKafkaAdminClient, NewTopic

VALUES = [b"order %d" % number for number in range(10)]


async def _write(servers: str, topic: str = "orders") -> None:
    async with AIOKafkaProducer(bootstrap_servers=servers) as producer:
        await asyncio.gather(*[await producer.send(topic, value, partition=0) for value in VALUES])


def _consumer(servers: str, group: str | None = None) -> AIOKafkaConsumer:
    return AIOKafkaConsumer("orders", bootstrap_servers=servers, group_id=group, auto_offset_reset="earliest")


async def test_write_and_read(servers: str) -> None:
    await _write(servers)
    async with _consumer(servers) as consumer:
        assert [(await consumer.getone()).value for _ in VALUES] == VALUES


async def test_automatic_topic(servers: str) -> None:
    await _write(servers, "refunds")


async def test_group_with_a_commit(servers: str) -> None:
    await _write(servers)
    async with _consumer(servers, "billing") as consumer:
        assert [(await consumer.getone()).value for _ in VALUES] == VALUES
        await consumer.commit()


async def test_rebalance(servers: str) -> None:
    async with _consumer(servers, "billing") as first, _consumer(servers, "billing") as second:
        while not len(first.assignment()) == len(second.assignment()) == 1:
            await first.getmany(timeout_ms=10)


async def test_three_transactions(servers: str) -> None:
    async with AIOKafkaProducer(bootstrap_servers=servers, transactional_id="shop") as producer:
        for value in VALUES[:3]:
            async with producer.transaction():
                await producer.send_and_wait("orders", value, partition=0)
    async with _consumer(servers) as consumer:
        assert [(await consumer.getone()).value for _ in range(3)] == VALUES[:3]


async def test_admin_calls(servers: str) -> None:
    admin = AIOKafkaAdminClient(bootstrap_servers=servers)
    try:
        await admin.start()
        await admin.create_topics([NewTopic("refunds", 3, 1)])
        assert "refunds" in await admin.list_topics()
        await admin.delete_topics(["refunds"])
    finally:
        await admin.close()
