"""Real producers that write numbers, and the harm that a real consumer then finds."""

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

from tests.contract.stage import PATIENCE_S, eventually
from tests.support.aiokafka_stop import stop_consumer

SETTINGS = {"acks-1": {"acks": 1}, "acks-all": {"acks": "all"}, "idempotent": {"enable_idempotence": True}}
"""The settings of each producer, by the name of its topic."""


class Writer:
    """One producer with a topic of its own."""

    def __init__(self, stage, topic):
        self.topic = topic
        self.producer = AIOKafkaProducer(bootstrap_servers=stage.servers, **SETTINGS[topic])
        self.sent = 0
        self.acknowledged = set()
        self._stage = stage

    async def send(self):
        delivery = await self.producer.send(self.topic, b"%d" % self.sent, partition=0)
        delivery.add_done_callback(partial(self._note_delivery, self.sent))
        self.sent += 1

    def _note_delivery(self, number, delivery):
        if delivery.exception() is None:
            self.acknowledged.add(number)

    async def wait_for_progress(self):
        """Send one more record, and wait until it or a later one is acknowledged."""
        first = self.sent
        await self.send()

        async def has_progressed():
            return max(self.acknowledged, default=-1) >= first

        await eventually(has_progressed, f"the producer of {self.topic} makes progress")

    async def read_back(self):
        """Return the numbers that a new consumer reads."""
        await self.producer.flush()

        async def leader_accepts_a_write():
            # A controller that has just resumed can still replace the leader, so look it up each time.
            leader = await self._stage.leader(self.topic)
            return leader is not None and await self._stage.write(leader, self.topic) == "NONE"

        # A write with acks=all moves the high watermark past all earlier records.
        await eventually(leader_accepts_a_write, f"the leader of {self.topic} accepts a write")
        partition = TopicPartition(self.topic, 0)
        consumer = AIOKafkaConsumer(self.topic, bootstrap_servers=self._stage.servers, auto_offset_reset="earliest")
        try:
            async with asyncio.timeout(PATIENCE_S):
                await consumer.start()
                end = (await consumer.end_offsets([partition]))[partition]
                values = [(await consumer.getone()).value for _ in range(end)]
        finally:
            await stop_consumer(consumer)
        return [int(value) for value in values if value.isdigit()]

    async def harm(self):
        numbers = await self.read_back()
        distinct = list(dict.fromkeys(numbers))
        kinds = {
            "lost": self.acknowledged - set(numbers),
            "repeated": distinct != numbers,
            "reordered": distinct != sorted(distinct),
        }
        return {kind for kind, has_occurred in kinds.items() if has_occurred}


@asynccontextmanager
async def open_writers(stage, replicas, config=None):
    """Yield a connected writer for each of the settings, by topic."""
    async with AsyncExitStack() as stack:
        writers = {}
        for topic in SETTINGS:
            await stage.create_topic(topic, replicas, config)
            writer = writers[topic] = Writer(stage, topic)
            stack.push_async_callback(_stop, writer.producer)
            await writer.producer.start()
            await writer.wait_for_progress()
            await stage.wait_for_writes(replicas[0], topic)
        yield writers


async def _stop(producer):
    # After a failed assertion, a producer may retry without end.
    await asyncio.wait_for(producer.stop(), PATIENCE_S)


@asynccontextmanager
async def steady_load(writers):
    """Write during the block, and until each producer has recovered after it."""

    async def write():
        while True:
            for writer in writers.values():
                await writer.send()
            await asyncio.sleep(0.05)

    task = asyncio.create_task(write())
    try:
        yield
    finally:
        task.cancel()
        await asyncio.wait([task])
    assert task.cancelled(), task.exception()
    for writer in writers.values():
        await writer.producer.flush()
        await writer.wait_for_progress()


async def assert_harm(writers, must=(), may=()):
    """Assert that all harm in `must` has occurred, and besides that only harm in `may`.

    An entry is a topic and a kind of harm, such as "acks-1 lost".
    """
    found = {f"{each.topic} {kind}" for each in writers.values() for kind in await each.harm()}
    assert set(must) <= found <= {*must, *may}, f"found {found}; must {must}; may {may}"
