"""`cluster.requests` in virtual time: an idle consumer, and writes without a response."""

import asyncio

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

from minikafka import RecordedPartition, sim
from minikafka.cluster.internals import brokers_of


async def write(s: sim.Simulation, client_id: str, topic: str, count: int = 1, acks: int | str = "all") -> None:
    async def work() -> None:
        async with AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, client_id=client_id, acks=acks) as producer:
            for _ in range(count):
                await producer.send_and_wait(topic, b"one coffee")

    await s.host("shop").spawn(work())


@pytest.mark.long
@sim.test(seeds=1, brokers=1, topics={"orders": 1})
async def test_every_request_of_an_idle_consumer_counts_as_idle(s: sim.Simulation) -> None:
    async def consume() -> None:
        options = {"auto_offset_reset": "earliest", "auto_commit_interval_ms": 500, "metadata_max_age_ms": 500}
        servers = s.bootstrap_servers
        async with AIOKafkaConsumer("orders", bootstrap_servers=servers, group_id="billing", **options) as consumer:
            async for _ in consumer:
                pass

    await write(s, "shop", "orders", 3)
    s.host("billing").spawn(consume())
    await asyncio.sleep(10)
    journal = brokers_of(s.cluster).traffic.journal
    before, idle_count = list(journal.ordinary.entries), len(journal.idle.entries)
    await asyncio.sleep(60)
    assert list(journal.ordinary.entries) == before
    idle = {each.api for each in s.cluster.requests[len(before) + idle_count :]}
    assert idle == {"Fetch", "Heartbeat", "Metadata", "OffsetCommit"}


@sim.test(seeds=1, topics={"orders": 1})
async def test_write_has_its_time_and_offsets_even_without_a_response(s: sim.Simulation) -> None:
    s.cluster.lose_response("Produce")
    await write(s, "shop", "orders")
    await s.cluster.clock.advance(60)
    await write(s, "shop", "orders", acks=0)
    await asyncio.sleep(1)
    writes = s.cluster.requests.filter(api="Produce")
    assert [each.response is None for each in writes] == [True, False, True]
    assert [each.partitions for each in writes] == [(RecordedPartition("orders", 0, n, n + 1),) for n in range(3)]
    sent_ms = [record.timestamp_ms for record in s.records("orders")]
    assert 0 <= writes[0].time_ms - sent_ms[0] < 1_000
    assert 60_000 < writes[2].time_ms - writes[1].time_ms < 61_000
