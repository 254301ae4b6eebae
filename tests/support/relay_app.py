"""Copies orders to invoices, and prints each order, until its standard input ends.

python relay_app.py CLIENT SERVERS RESET [NAME=VALUE ...]
"""

import asyncio
import sys
import threading
from collections.abc import Callable

Runs = Callable[[], bool]


def with_confluent(runs: Runs, servers: str, reset: str, *settings: str) -> None:
    """Use confluent-kafka; the settings are the consumer's."""
    from confluent_kafka import Consumer, Producer

    common = {"bootstrap.servers": servers, "log_level": 0}
    own = dict(each.split("=") for each in settings)
    consumer = Consumer({**common, "group.id": "billing", "auto.offset.reset": reset, **own})
    producer = Producer({**common, "enable.idempotence": True})
    consumer.subscribe(["orders"])
    while runs():
        order = consumer.poll(0.1)
        if order is not None:
            assert order.error() is None, order.error()
            producer.produce("invoices", order.value())
            producer.flush()
            print(order.value().decode(), flush=True)
    consumer.close()


def with_kafka_python(runs: Runs, servers: str, reset: str) -> None:
    """Use kafka-python."""
    from kafka import KafkaConsumer, KafkaProducer

    producer = KafkaProducer(bootstrap_servers=servers)
    consumer = KafkaConsumer("orders", bootstrap_servers=servers, group_id="billing", auto_offset_reset=reset)
    while runs():
        for orders in consumer.poll(100).values():
            for order in orders:
                producer.send("invoices", order.value).get()
                print(order.value.decode(), flush=True)
    consumer.close()
    producer.close()


def with_aiokafka(runs: Runs, servers: str, reset: str) -> None:
    """Use aiokafka."""
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

    async def relay() -> None:
        consumer = AIOKafkaConsumer("orders", bootstrap_servers=servers, group_id="billing", auto_offset_reset=reset)
        producer = AIOKafkaProducer(bootstrap_servers=servers, enable_idempotence=True)
        async with producer, consumer:
            while runs():
                for orders in (await consumer.getmany(timeout_ms=100)).values():
                    for order in orders:
                        await producer.send_and_wait("invoices", order.value)
                        print(order.value.decode(), flush=True)

    asyncio.run(relay())


if __name__ == "__main__":
    reader = threading.Thread(target=sys.stdin.read, daemon=True)
    reader.start()
    clients = {"confluent-kafka": with_confluent, "kafka-python": with_kafka_python, "aiokafka": with_aiokafka}
    clients[sys.argv[1]](reader.is_alive, *sys.argv[2:])
