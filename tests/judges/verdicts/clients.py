"""The three Python clients behind one blocking interface. Each imports its library on demand."""

import os
import threading
from collections.abc import Coroutine, Mapping
from contextlib import suppress
from functools import partial
from typing import Any, NamedTuple, override

from tests.judges.verdicts.design import Design

type Offsets = Mapping[tuple[str, int], int]
GROUP = "billing"
POLL_MS = 100
POLL_INTERVAL_S = 6
"""The `max.poll.interval.ms` of a service that is too slow for it."""


class Order(NamedTuple):
    """A record that the service has polled."""

    topic: str
    partition: int
    offset: int
    value: bytes


def _topics(design: Design) -> list[str]:
    return ["orders"] if design.retry_topic == "none" else ["orders", "orders-retry"]


def _consumer_arguments(design: Design) -> dict[str, Any]:
    return {
        "bootstrap_servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
        "group_id": GROUP,
        "auto_offset_reset": design.start,
        "enable_auto_commit": design.commit == "auto",
    }


def _producer_arguments(design: Design) -> dict[str, Any]:
    return {
        "bootstrap_servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
        "acks": 1 if design.acks == "1" else "all",
        "enable_idempotence": False,
    }


def _produces(design: Design) -> bool:
    has_side_topic = design.errors in ("dead-letter", "park") or design.retry_topic != "none"
    return design.sink == "topic" or has_side_topic


class Client:
    """A consumer in the group, and a producer."""

    has_lost_partitions = False

    def poll(self, count_max: int) -> list[Order]:
        """Return the next orders, or none after a short wait."""
        raise NotImplementedError

    def commit(self, offsets: Offsets, *, wait: bool) -> bool:
        """Commit offsets; return False if the commit is known to have failed."""
        raise NotImplementedError

    def send(self, topic: str, value: bytes) -> None:
        """Write a record, and wait for its acknowledgement."""
        raise NotImplementedError

    def close(self) -> None:
        """Leave the group."""
        raise NotImplementedError


class Confluent(Client):
    """confluent-kafka."""

    def __init__(self, design: Design) -> None:
        import confluent_kafka

        self._library = confluent_kafka
        settings = {k.replace("_", "."): v for k, v in _consumer_arguments(design).items()}
        if design.speed == "stuck":
            settings |= dict.fromkeys(("session.timeout.ms", "max.poll.interval.ms"), POLL_INTERVAL_S * 1000)
        self._consumer: Any = confluent_kafka.Consumer(settings)
        self._consumer.subscribe(_topics(design), **({} if design.expiry == "rejoins" else {"on_lost": self._on_lost}))
        settings = {k.replace("_", "."): v for k, v in _producer_arguments(design).items()}
        settings |= {"enable.idempotence": design.acks == "all", "max.in.flight": 1}
        if design.has_transactions:
            settings["transactional.id"] = f"{GROUP}-{os.environ['INSTANCE']}"
        if _produces(design):
            self.producer = confluent_kafka.Producer(settings)
        if design.has_transactions:
            self.producer.init_transactions()

    def _on_lost(self, *_: object) -> None:
        self.has_lost_partitions = True

    @override
    def poll(self, count_max: int) -> list[Order]:
        """Take single messages, because `consume` can mix those of two generations."""
        orders: list[Order] = []
        while len(orders) < count_max:
            each = self._consumer.poll(0 if orders else POLL_MS / 1000)
            if each is None or each.error():
                break
            orders.append(Order(each.topic(), each.partition(), each.offset(), each.value()))
        return orders

    def _partitions(self, offsets: Offsets) -> list[Any]:
        return [self._library.TopicPartition(*place, at) for place, at in offsets.items()]

    @override
    def commit(self, offsets: Offsets, *, wait: bool) -> bool:
        """See `Client`."""
        with suppress(self._library.KafkaException):
            self._consumer.commit(offsets=self._partitions(offsets), asynchronous=not wait)
            return True
        return False

    def commit_transaction(self, offsets: Offsets) -> None:
        """Commit the results of the open transaction together with offsets."""
        group = self._consumer.consumer_group_metadata()
        # This call can hang after the group coordinator has restarted, and it ignores its timeout
        # (librdkafka issues 5511 and 5456). A correct service must not stall, so it exits.
        watchdog = threading.Timer(5, os._exit, [1])
        watchdog.start()
        try:
            self.producer.send_offsets_to_transaction(self._partitions(offsets), group)
        finally:
            watchdog.cancel()
        self.producer.commit_transaction()

    def abort_transaction(self, *, goes_back: bool) -> None:
        """Abort the open transaction, and perhaps seek to the committed offsets."""
        self.producer.abort_transaction(10)
        if goes_back:
            for each in self._consumer.committed(self._consumer.assignment(), 10):
                each.offset = each.offset if each.offset >= 0 else self._library.OFFSET_BEGINNING
                self._consumer.seek(each)

    @override
    def send(self, topic: str, value: bytes) -> None:
        """See `Client`."""
        errors: list[object] = []
        self.producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
        while not errors:
            self.producer.poll(0.02)
        if errors[0] is not None:
            raise self._library.KafkaException(errors[0])

    @override
    def close(self) -> None:
        """See `Client`."""
        self._consumer.close()


class KafkaPython(Client):
    """kafka-python."""

    def __init__(self, design: Design) -> None:
        import kafka

        self._library = kafka
        self._consumer = kafka.KafkaConsumer(*_topics(design), **_consumer_arguments(design))
        if _produces(design):
            self._producer = kafka.KafkaProducer(**_producer_arguments(design), max_in_flight_requests_per_connection=1)

    @override
    def poll(self, count_max: int) -> list[Order]:
        """See `Client`."""
        return _orders(self._consumer.poll(POLL_MS, count_max))

    @override
    def commit(self, offsets: Offsets, *, wait: bool) -> bool:
        """See `Client`."""
        kafka = self._library
        named = {kafka.TopicPartition(*p): kafka.OffsetAndMetadata(o) for p, o in offsets.items()}
        with suppress(kafka.errors.KafkaError):
            (self._consumer.commit if wait else self._consumer.commit_async)(named)
            return True
        return False

    @override
    def send(self, topic: str, value: bytes) -> None:
        """See `Client`."""
        self._producer.send(topic, value).get()

    @override
    def close(self) -> None:
        """See `Client`."""
        self._consumer.close()


class Aiokafka(Client):
    """aiokafka, with its event loop in a thread."""

    def __init__(self, design: Design) -> None:
        import asyncio

        import aiokafka

        self._library = aiokafka
        loop = asyncio.new_event_loop()
        threading.Thread(target=loop.run_forever, daemon=True).start()
        self._submit = partial(asyncio.run_coroutine_threadsafe, loop=loop)
        self._call(self._start(design))

    def _call(self, work: Coroutine[Any, Any, Any]) -> Any:
        return self._submit(work).result()

    async def _start(self, design: Design) -> None:
        if _produces(design):
            self._producer = self._library.AIOKafkaProducer(**_producer_arguments(design))
            await self._producer.start()
        arguments = _consumer_arguments(design)
        self._consumer = self._library.AIOKafkaConsumer(*_topics(design), **arguments)
        await self._consumer.start()

    @override
    def poll(self, count_max: int) -> list[Order]:
        """See `Client`."""
        polling = self._consumer.getmany(timeout_ms=POLL_MS, max_records=count_max)
        return _orders(self._call(polling))

    @override
    def commit(self, offsets: Offsets, *, wait: bool) -> bool:
        """See `Client`."""
        named = {self._library.TopicPartition(*place): at for place, at in offsets.items()}
        committing = self._submit(self._consumer.commit(named))
        return not wait or committing.exception() is None

    @override
    def send(self, topic: str, value: bytes) -> None:
        """See `Client`."""
        self._call(self._producer.send_and_wait(topic, value))

    @override
    def close(self) -> None:
        """See `Client`."""
        self._call(self._consumer.stop())


def _orders(polled: Mapping[Any, list[Any]]) -> list[Order]:
    records = (each for batch in polled.values() for each in batch)
    return [Order(each.topic, each.partition, each.offset, each.value) for each in records]


CLIENTS = {"confluent-kafka": Confluent, "kafka-python": KafkaPython, "aiokafka": Aiokafka}
