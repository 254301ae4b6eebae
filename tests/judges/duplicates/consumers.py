"""The consumers with aiokafka, kafka-python and confluent-kafka. This module does not import minikafka.

They extend those of tests/judges/misses/consumers.py by the settings `session_ms` and `poll_ms`, and by the orders `commit
PARTITION OFFSET`, `pause`, `resume` and `resubscribe`. They report no positions. GroupMember.java does the same.
"""

import asyncio
import importlib
import logging
import os
import sys
import threading
from collections import deque

from tests.judges.misses import consumers as base


async def obey(consumer, orders, report):
    await consumer.start()
    count, obeyed, last_status = consumer.settings.count, 0, None
    while True:
        while orders:
            order, *numbers = orders.popleft().split()
            if order == "close":
                return await consumer.close()
            if order == "take":
                count = int(numbers[0])
            else:
                await _carry_out(consumer, order, *map(int, numbers))
            obeyed += 1
        if count == 0:
            await asyncio.sleep(base.POLL_S)
        elif records := await consumer.poll(count if count > 0 else 100):
            count -= len(records) if count > 0 else 0
            for _, _, value in records:
                report(f"got {value.decode()}")
            await consumer.commit({partition: offset + 1 for partition, offset, _ in records})
        if (status := f"at {obeyed} {count}") != last_status:
            report(last_status := status)


async def _carry_out(consumer, order, *numbers):
    match order:
        case "seek":
            consumer.seek(*numbers)
        case "commit" | "abort":
            await getattr(consumer, f"{order}_offset")(*numbers)
        case "pause" | "resume":
            consumer.call_with_assignment(order)
        case "resubscribe":
            consumer.client.unsubscribe()
            consumer.client.subscribe([consumer.settings.topic])


def _python_settings(settings):
    limits = {"session_timeout_ms": int(settings.session_ms)}
    if hasattr(settings, "poll_ms"):
        limits["max_poll_interval_ms"] = int(settings.poll_ms)
    return base._python_settings(settings) | limits


class AiokafkaConsumer(base.AiokafkaConsumer):
    """With `commit=ordered-transaction`, it commits on order in a transaction, and also obeys `abort PARTITION OFFSET`."""

    async def start(self):
        import aiokafka

        self.library, self.producer = aiokafka, None
        if self.settings.commit.endswith("transaction"):
            names = {"bootstrap_servers": self.settings.servers, "transactional_id": self.settings.name}
            self.producer = aiokafka.AIOKafkaProducer(**names)
            await self.producer.start()
        self.client = aiokafka.AIOKafkaConsumer(self.settings.topic, **_python_settings(self.settings))
        await self.client.start()

    async def commit(self, offsets):
        if self.settings.commit != "ordered-transaction":
            await super().commit(offsets)

    async def commit_offset(self, partition, offset):
        if self.producer is None:
            await self.client.commit({self.partition(partition): offset})
        else:
            await super().commit({partition: offset})

    async def abort_offset(self, partition, offset):
        await self.producer.begin_transaction()
        await self.producer.send_offsets_to_transaction({self.partition(partition): offset}, self.settings.group)
        await self.producer.abort_transaction()

    def call_with_assignment(self, method):
        getattr(self.client, method)(*self.client.assignment())


class KafkaPythonConsumer(base.KafkaPythonConsumer):
    async def start(self):
        import kafka

        self.library = kafka
        self.client = kafka.KafkaConsumer(self.settings.topic, **_python_settings(self.settings))

    async def commit_offset(self, partition, offset):
        self.client.commit({self.partition(partition): self.library.OffsetAndMetadata(offset, "", -1)})

    call_with_assignment = AiokafkaConsumer.call_with_assignment


class ConfluentConsumer(base.ConfluentConsumer):
    async def start(self):
        import confluent_kafka

        self.library = confluent_kafka
        settings = self.settings
        config = {
            "bootstrap.servers": settings.servers,
            "group.id": settings.group,
            "group.protocol": settings.protocol,
            "client.id": settings.client_id or "rdkafka",
            "auto.offset.reset": settings.reset,
            "enable.auto.commit": settings.commit == "auto",
            "auto.commit.interval.ms": base.AUTO_COMMIT_MS,
            "isolation.level": settings.isolation,
            "fetch.wait.max.ms": base.FETCH_WAIT_MS,
            "max.partition.fetch.bytes": settings.fetch_bytes,
            "max.poll.interval.ms": getattr(settings, "poll_ms", 300_000),
            "log_level": 0,
        }
        if settings.protocol == "classic":
            config |= {"session.timeout.ms": settings.session_ms, "heartbeat.interval.ms": base.HEARTBEAT_MS}
        self.client = confluent_kafka.Consumer(config)
        self.client.subscribe([settings.topic])

    async def commit_offset(self, partition, offset):
        offsets = [self.library.TopicPartition(self.settings.topic, partition, offset)]
        self.client.commit(offsets=offsets, asynchronous=False)

    def call_with_assignment(self, method):
        getattr(self.client, method)(self.client.assignment())


LIBRARIES = {
    "aiokafka": ("aiokafka", AiokafkaConsumer),
    "kafka-python": ("kafka", KafkaPythonConsumer),
    "confluent": ("confluent_kafka", ConfluentConsumer),
}


def main():
    logging.disable()
    settings = base.read_settings(sys.argv[1:])
    module, consumer_class = LIBRARIES[settings.library]
    importlib.import_module(module)
    orders = deque()

    def read_orders():
        for line in sys.stdin:
            orders.append(line)
        os._exit(0)

    print("ready", flush=True)
    sys.stdin.readline()
    threading.Thread(target=read_orders, daemon=True).start()
    asyncio.run(obey(consumer_class(settings), orders, lambda line: print(line, flush=True)))
    os._exit(0)  # the other thread holds the lock of the input


if __name__ == "__main__":
    main()
