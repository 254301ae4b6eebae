"""The three client libraries behind one blocking interface, with their default settings."""

import asyncio
import threading
from collections.abc import Coroutine
from typing import Any

Order = tuple[bytes, bytes]
"""A key and a value."""


class Confluent:
    def __init__(self, servers: str) -> None:
        from confluent_kafka import Producer

        self.settings = {"bootstrap.servers": servers}
        self.producer = Producer(self.settings)

    def subscribe(self, *, seeks_to_end: bool) -> None:
        from confluent_kafka import OFFSET_END, Consumer

        def on_assign(consumer: Any, partitions: list[Any]) -> None:
            if seeks_to_end:
                for partition in partitions:
                    partition.offset = OFFSET_END
                consumer.assign(partitions)

        self.consumer = Consumer({**self.settings, "group.id": "billing", "enable.auto.commit": False})
        self.consumer.subscribe(["orders"], on_assign=on_assign)

    def receive(self) -> Order:
        while (record := self.consumer.poll(1)) is None or record.error():
            pass
        return record.key(), record.value()

    def send(self, topic: str, key: bytes, value: bytes) -> None:
        self.producer.produce(topic, value, key)

    def flush(self) -> None:
        self.producer.flush()

    def commit(self) -> None:
        self.consumer.commit(asynchronous=False)

    def close(self) -> None:
        self.consumer.close()


class KafkaPython:
    def __init__(self, servers: str) -> None:
        from kafka import KafkaProducer

        self.servers = servers
        self.producer = KafkaProducer(bootstrap_servers=servers)

    def subscribe(self, *, seeks_to_end: bool) -> None:
        from kafka import KafkaConsumer

        self.consumer = KafkaConsumer(
            "orders", bootstrap_servers=self.servers, group_id="billing", enable_auto_commit=False
        )
        if seeks_to_end:
            while not self.consumer.assignment():
                self.consumer.poll(100)
            self.consumer.seek_to_end()

    def receive(self) -> Order:
        record = next(self.consumer)
        return record.key, record.value

    def send(self, topic: str, key: bytes, value: bytes) -> None:
        self.producer.send(topic, value, key)

    def flush(self) -> None:
        self.producer.flush()

    def commit(self) -> None:
        self.consumer.commit()

    def close(self) -> None:
        self.consumer.close()


class Aiokafka:
    def __init__(self, servers: str) -> None:
        from aiokafka import AIOKafkaProducer

        self.servers = servers
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()
        self.producer = self._run(self._start(AIOKafkaProducer))

    def _run(self, coroutine: Coroutine[Any, Any, Any]) -> Any:
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result()

    async def _start(self, kind: Any, *topics: str, **settings: object) -> Any:
        client = kind(*topics, bootstrap_servers=self.servers, **settings)
        await client.start()
        return client

    def subscribe(self, *, seeks_to_end: bool) -> None:
        from aiokafka import AIOKafkaConsumer

        self.consumer = self._run(self._start(AIOKafkaConsumer, "orders", group_id="billing", enable_auto_commit=False))
        if seeks_to_end:
            self._run(self.consumer.seek_to_end())

    def receive(self) -> Order:
        record = self._run(self.consumer.getone())
        return record.key, record.value

    def send(self, topic: str, key: bytes, value: bytes) -> None:
        self._run(self.producer.send(topic, value, key))

    def flush(self) -> None:
        self._run(self.producer.flush())

    def commit(self) -> None:
        self._run(self.consumer.commit())

    def close(self) -> None:
        self._run(self.consumer.stop())


Client = Confluent | KafkaPython | Aiokafka
LIBRARIES = {"confluent-kafka": Confluent, "kafka-python": KafkaPython, "aiokafka": Aiokafka}
