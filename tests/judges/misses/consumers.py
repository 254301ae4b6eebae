"""Consumers that obey orders and report what they do. This module does not import minikafka.

The orders are `take COUNT`, `seek PARTITION OFFSET` and `close`. A consumer that has taken its count stops polling, as
a busy service does; the count -1 has no end. The reports are `got VALUE` and `at ORDERS COUNT PARTITION:POSITION...`,
in which an unknown position is -1. A process first reports `ready` and waits for the line `begin`, so that several
can start at the same moment. Consumer.java and the programs in tests/support/line_consumers do the same.
"""

import asyncio
import importlib
import logging
import sys
import threading
from collections import deque
from contextlib import suppress
from types import SimpleNamespace

POLL_S = 0.1
SESSION_MS = 3_000
HEARTBEAT_MS = 400
AUTO_COMMIT_MS = 300
METADATA_AGE_MS = 1_000
FETCH_WAIT_MS = 200


def read_settings(arguments):
    """Parse the words NAME=VALUE. `partitions` is for `assign()`, and `skip_to` is a first offset in partition 0."""
    settings = SimpleNamespace(**dict(word.split("=", 1) for word in arguments))
    for name in ("partitions", "skip_to", "fetch_bytes", "count"):
        setattr(settings, name, int(getattr(settings, name)))
    return settings


async def obey(consumer, count, orders, report):
    await consumer.start()
    obeyed, last_status = 0, None
    while True:
        while orders:
            match orders.popleft().split():
                case ["take", number]:
                    count = int(number)
                case ["seek", partition, offset]:
                    consumer.seek(int(partition), int(offset))
                case ["close"]:
                    return await consumer.close()
            obeyed += 1
        if count == 0:
            await asyncio.sleep(POLL_S)
        elif records := await consumer.poll(count if count > 0 else 100):
            count -= len(records) if count > 0 else 0
            for _, _, value in records:
                report(f"got {value.decode()}")
            await consumer.commit({partition: offset + 1 for partition, offset, _ in records})
        positions = [f"{partition}:{offset}" for partition, offset in sorted((await consumer.positions()).items())]
        if (status := " ".join(["at", str(obeyed), str(count), *positions])) != last_status:
            report(last_status := status)


def _python_settings(settings):
    """Return what aiokafka and kafka-python have in common."""
    return {
        "bootstrap_servers": settings.servers,
        "group_id": settings.group or None,
        "auto_offset_reset": settings.reset,
        "enable_auto_commit": settings.commit == "auto",
        "auto_commit_interval_ms": AUTO_COMMIT_MS,
        "isolation_level": settings.isolation,
        "session_timeout_ms": SESSION_MS,
        "heartbeat_interval_ms": HEARTBEAT_MS,
        "metadata_max_age_ms": METADATA_AGE_MS,
        "fetch_max_wait_ms": FETCH_WAIT_MS,
        "max_partition_fetch_bytes": settings.fetch_bytes,
    } | ({"client_id": settings.client_id} if settings.client_id else {})


class _PythonConsumer:
    """The calls that aiokafka and kafka-python share."""

    def __init__(self, settings):
        self.settings = settings
        self.library = self.client = None

    def partition(self, number):
        return self.library.TopicPartition(self.settings.topic, number)

    def seek(self, partition, offset):
        self.client.seek(self.partition(partition), offset)

    def select_partitions(self):
        settings = self.settings

        def skip(partitions):
            if settings.skip_to >= 0 and self.partition(0) in partitions:
                self.seek(0, settings.skip_to)
                settings.skip_to = -1

        class Listener(self.library.ConsumerRebalanceListener):
            def on_partitions_revoked(self, revoked):
                pass

            def on_partitions_assigned(self, assigned):
                skip(assigned)

        if settings.partitions:
            self.client.assign([self.partition(number) for number in range(settings.partitions)])
            skip(self.client.assignment())
        else:
            self.client.subscribe([settings.topic], listener=Listener())


class AiokafkaConsumer(_PythonConsumer):
    async def start(self):
        import aiokafka

        self.library = aiokafka
        self.client = aiokafka.AIOKafkaConsumer(**_python_settings(self.settings))
        self.producer = None
        if self.settings.commit == "transaction":
            ids = {"client_id": self.settings.client_id} if self.settings.client_id else {}
            self.producer = aiokafka.AIOKafkaProducer(
                bootstrap_servers=self.settings.servers, transactional_id=self.settings.name, **ids
            )
            await self.producer.start()
        await self.client.start()
        self.select_partitions()

    async def poll(self, count):
        polled = await self.client.getmany(timeout_ms=POLL_S * 1000, max_records=count)
        return [(record.partition, record.offset, record.value) for records in polled.values() for record in records]

    async def commit(self, offsets):
        offsets = {self.partition(number): offset for number, offset in offsets.items()}
        with suppress(self.library.errors.KafkaError):  # a rebalance has taken the partition
            if self.producer is not None:
                async with self.producer.transaction():
                    await self.producer.send_offsets_to_transaction(offsets, self.settings.group)
            elif self.settings.commit == "each":
                await self.client.commit(offsets)

    async def positions(self):
        positions = {}
        for partition in self.client.assignment():
            positions[partition.partition] = -1
            with suppress(TimeoutError, self.library.errors.KafkaError):
                async with asyncio.timeout(0.01):
                    positions[partition.partition] = await self.client.position(partition)
        return positions

    async def close(self):
        from tests.support.aiokafka_stop import stop_consumer

        await stop_consumer(self.client)
        if self.producer is not None:
            await self.producer.stop()


class KafkaPythonConsumer(_PythonConsumer):
    async def start(self):
        import kafka

        self.library = kafka
        self.client = kafka.KafkaConsumer(**_python_settings(self.settings))
        self.select_partitions()

    async def poll(self, count):
        polled = self.client.poll(POLL_S * 1000, max_records=count)
        return [(record.partition, record.offset, record.value) for records in polled.values() for record in records]

    async def commit(self, offsets):
        if self.settings.commit == "each":
            with suppress(self.library.errors.KafkaError):
                entry = self.library.OffsetAndMetadata
                self.client.commit({self.partition(number): entry(end, "", -1) for number, end in offsets.items()})

    async def positions(self):
        positions = {}
        for partition in self.client.assignment():
            position = None
            with suppress(self.library.errors.KafkaError):
                position = self.client.position(partition, timeout_ms=10)
            positions[partition.partition] = -1 if position is None else position
        return positions

    async def close(self):
        self.client.close()


class ConfluentConsumer:
    """librdkafka reports no position before the first record, so this class follows it by the end of each partition."""

    def __init__(self, settings):
        self.settings = settings
        self._positions = {}

    async def start(self):
        import confluent_kafka

        self.library = confluent_kafka
        settings = self.settings
        config = {
            "bootstrap.servers": settings.servers,
            "group.id": settings.group or "unused",
            "group.protocol": settings.protocol,
            "auto.offset.reset": settings.reset,
            "enable.auto.commit": settings.commit == "auto",
            "auto.commit.interval.ms": AUTO_COMMIT_MS,
            "isolation.level": settings.isolation,
            "topic.metadata.refresh.interval.ms": METADATA_AGE_MS,
            "fetch.wait.max.ms": FETCH_WAIT_MS,
            "max.partition.fetch.bytes": settings.fetch_bytes,
            "enable.partition.eof": True,
            "log_level": 0,
        }
        if settings.protocol == "classic":
            config |= {"session.timeout.ms": SESSION_MS, "heartbeat.interval.ms": HEARTBEAT_MS}
        self.client = confluent_kafka.Consumer(
            config | ({"client.id": settings.client_id} if settings.client_id else {})
        )
        if settings.partitions:
            self._take(
                self.client, [self.library.TopicPartition(settings.topic, n) for n in range(settings.partitions)]
            )
        else:
            self.client.subscribe([settings.topic], on_assign=self._take, on_revoke=self._give_up)

    def _take(self, client, partitions):
        for partition in partitions:
            self._positions[partition.partition] = -1
            if partition.partition == 0 and self.settings.skip_to >= 0:
                partition.offset, self.settings.skip_to = self.settings.skip_to, -1
        is_incremental = self.settings.protocol == "consumer" and not self.settings.partitions
        (client.incremental_assign if is_incremental else client.assign)(partitions)

    def _give_up(self, client, partitions):
        for partition in partitions:
            self._positions.pop(partition.partition, None)

    def seek(self, partition, offset):
        self.client.seek(self.library.TopicPartition(self.settings.topic, partition, offset))
        self._positions[partition] = offset

    async def poll(self, count):
        message = self.client.poll(POLL_S)
        if message is not None and message.error() is None:
            self._positions[message.partition()] = message.offset() + 1
            return [(message.partition(), message.offset(), message.value())]
        if message is not None and message.error().code() == self.library.KafkaError._PARTITION_EOF:
            self._positions[message.partition()] = message.offset()
        return []

    async def commit(self, offsets):
        if self.settings.commit == "each":
            with suppress(self.library.KafkaException):
                self.client.commit(asynchronous=False)

    async def positions(self):
        return self._positions

    async def close(self):
        self.client.close()


def main():
    logging.disable()
    settings = read_settings(sys.argv[1:])
    orders = deque()

    def read_orders():
        for line in sys.stdin:
            orders.append(line)
        orders.append("close")

    importlib.import_module("kafka" if settings.library == "kafka-python" else "confluent_kafka")
    print("ready", flush=True)
    sys.stdin.readline()
    threading.Thread(target=read_orders, daemon=True).start()
    consumer = (KafkaPythonConsumer if settings.library == "kafka-python" else ConfluentConsumer)(settings)
    asyncio.run(obey(consumer, settings.count, orders, lambda line: print(line, flush=True)))


if __name__ == "__main__":
    main()
