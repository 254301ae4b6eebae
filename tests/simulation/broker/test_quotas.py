"""Quotas in virtual time, with unmodified aiokafka.

A client may use ten seconds of its quota at once, and Kafka's window forgets them eleven seconds
later. So the rate goes up and down, and the tests measure many windows.
"""

import asyncio
from collections.abc import Callable
from datetime import timedelta
from typing import Any

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

from minikafka import sim
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.codec import decode_response, encode_request
from minikafka.core.wire.fetch import FetchPartition, FetchRequest, FetchTopic
from minikafka.core.wire.shapes import Shape, build_request
from minikafka.core.wire.versions import ApiKey

RATE = 20_000
"""Bytes per second."""
WINDOW_S = 11
VALUE = bytes(10_000)


async def produce(s: sim.Simulation, count: int) -> None:
    """Write numbered records, in order and as fast as the broker takes them."""
    producer = AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, client_id="shop", enable_idempotence=True)
    async with producer:
        for number in range(count):
            await producer.send("orders", b"%06d" % number + VALUE, partition=0)


async def rate(s: sim.Simulation, count: Callable[[], int]) -> float:
    """Return the bytes per second over ten windows, from a count of records."""
    await s.sleep(2 * WINDOW_S)
    before = count()
    await s.sleep(10 * WINDOW_S)
    return (count() - before) * len(VALUE) / (10 * WINDOW_S)


@pytest.mark.slow
@sim.test(seeds=1, topics={"orders": 1})
async def test_producer_runs_at_its_quota(s: sim.Simulation) -> None:
    """The rate is within 10 % of the quota."""
    await s.cluster.set_quotas(client_id="shop", producer_byte_rate=RATE)
    sending = s.host("shop").spawn(produce(s, 350))
    assert 0.9 * RATE < await rate(s, lambda: len(s.records("orders"))) < 1.1 * RATE
    await s.cluster.set_quotas(client_id="shop")
    await sending


@pytest.mark.long
@sim.test(seeds=1, topics={"orders": 1})
async def test_consumer_runs_at_its_quota(s: sim.Simulation) -> None:
    """It gets every record once, although some fetches return nothing."""
    await s.host("shop").spawn(produce(s, 350))
    await s.cluster.set_quotas(client_id="", consumer_byte_rate=RATE)
    seen: list[bytes] = []

    async def consume() -> None:
        consumer = AIOKafkaConsumer(
            bootstrap_servers=s.bootstrap_servers,
            client_id="mail",
            auto_offset_reset="earliest",
            max_partition_fetch_bytes=len(VALUE),
        )
        async with consumer:
            consumer.assign([TopicPartition("orders", 0)])
            while len(seen) < 350:
                seen.append((await consumer.getone()).value[:6])

    reading = s.host("mail").spawn(consume())
    assert 0.9 * RATE < await rate(s, lambda: len(seen)) < 1.1 * RATE
    await reading
    assert seen == [b"%06d" % number for number in range(350)]


@pytest.mark.long
@sim.test(seeds=3, topics={"orders": 1})
async def test_throttled_producer_loses_and_repeats_nothing(s: sim.Simulation) -> None:
    """Brokers fail while they hold back requests."""
    await s.cluster.set_quotas(client_id="shop", producer_byte_rate=RATE)
    sending = s.host("shop").spawn(produce(s, 100))
    await s.chaos(sim.kill, sim.partition, sim.pause, until=40)
    await sending
    await s.converged()
    s.check(sim.no_acked_lost)
    values = [record.value[:6] for record in s.records("orders")]
    assert values == [b"%06d" % number for number in range(100)]


class Connection:
    """Sends single requests to one broker."""

    async def open(self, address: str) -> Connection:
        """Connect to `host:port`."""
        host, port = address.split(":")
        self._reader, self._writer = await asyncio.open_connection(host, int(port))
        return self

    async def ask(self, key: ApiKey, version: int, request: Shape | FetchRequest) -> Any:
        """Return the response."""
        if not isinstance(request, FetchRequest):
            request = build_request(key, version, request)
        self._writer.writelines(encode_request(key, version, 1, "shop", request))
        size = int.from_bytes(await self._reader.readexactly(4))
        frame = await self._reader.readexactly(size)
        return decode_response(key, version, memoryview(frame))[1]

    async def outcome(self) -> str:
        """Return what the broker does with a request within five seconds."""
        try:
            await asyncio.wait_for(self.ask(ApiKey.API_VERSIONS, 0, {}), 5)
        except TimeoutError:
            return "waits"
        except asyncio.IncompleteReadError:
            return "closed"
        return "answered"

    def close(self) -> None:
        """End the connection."""
        self._writer.close()


@sim.test(seeds=1, brokers=1, config={"max.connections": 2})
async def test_connection_over_max_connections_waits_for_a_free_slot(s: sim.Simulation) -> None:

    async def work() -> list[str]:
        first, second, third = [await Connection().open(s.bootstrap_servers) for _ in range(3)]
        seen = [await each.outcome() for each in (first, second, third)]
        first.close()
        await asyncio.sleep(1)
        return [*seen, await third.outcome()]

    assert await s.host("shop").spawn(work()) == ["answered", "answered", "waits", "answered"]


@sim.test(seeds=1, brokers=1)
async def test_connections_over_the_creation_rate_quota_are_closed(s: sim.Simulation) -> None:
    await s.cluster.set_quotas(ip="", connection_creation_rate=1)

    async def work() -> list[str]:
        return [await (await Connection().open(s.bootstrap_servers)).outcome() for _ in range(12)]

    seen = await s.host("shop").spawn(work())
    assert seen == ["answered"] * 10 + ["closed"] * 2
    assert set(await s.host("mail").spawn(work())) == {"answered", "closed"}


@sim.test(seeds=1, brokers=3)
async def test_creating_partitions_too_quickly_is_refused(s: sim.Simulation) -> None:
    """The controller counts, whichever broker gets the request, and the client can try again."""
    await s.cluster.set_quotas(client_id="shop", controller_mutation_rate=1)

    async def create(address: str, name: str, version: int) -> tuple[int, int]:
        connection = await Connection().open(address)
        topic = {"name": name, "num_partitions": 14, "replication_factor": 1}
        shape = {"topics": [topic], "timeout": 30_000}
        response = await connection.ask(ApiKey.CREATE_TOPICS, version, shape)
        return response.topics[0].error_code, response.throttle_time // timedelta(seconds=1)

    async def work() -> list[tuple[int, int]]:
        first, second, third = s.bootstrap_servers.split(",")
        seen = [await create(first, "a", 7), await create(second, "b", 7)]
        await asyncio.sleep(3)
        return [*seen, await create(third, "b", 7), await create(first, "c", 5)]

    refused = ErrorCode.THROTTLING_QUOTA_EXCEEDED
    assert await s.host("shop").spawn(work()) == [(0, 0), (refused, 2), (0, 0), (0, 27)]


@sim.test(seeds=1, brokers=1, topics={"orders": 1})
async def test_fetch_session_returns_throttled_records_in_a_later_response(s: sim.Simulation) -> None:
    """The client does not name the partition again after a response without records."""
    for _ in range(4):
        await s.cluster.client().produce("orders", 0, [bytes(4_000)])
    await s.cluster.set_quotas(client_id="shop", consumer_byte_rate=1_000)

    async def work() -> list[tuple[bool, bool]]:
        connection, session, seen = await Connection().open(s.bootstrap_servers), 0, []
        for epoch in range(10):
            asked = FetchPartition(0, fetch_offset=epoch, max_bytes=4_000)
            topics = [FetchTopic("orders", None, [asked])] if epoch < 3 else []
            request = FetchRequest(session_id=session, session_epoch=epoch, topics=topics)
            response = await connection.ask(ApiKey.FETCH, 11, request)
            session = response.session_id
            seen.append((bool(response.topics), response.throttle_time_ms > 0))
            if epoch > 2 and response.topics:
                break
        return seen

    first, second, third, *later = await s.host("shop").spawn(work())
    assert [first, second, third] == [(True, False), (True, False), (False, True)]
    assert later[-1] == (True, False)
