"""A test module that writes a record right after `wait_for_group`, as text.

Its consumers have their default settings, so they start at the end of the log.
"""

__all__ = ["LATE_READERS"]

LATE_READERS = """
import asyncio
import threading

import aiokafka
import confluent_kafka
import kafka as kafka_python
import pytest


def confluent(servers, received, stop, protocol="classic"):
    settings = {"bootstrap.servers": servers, "group.id": "billing", "group.protocol": protocol}
    consumer = confluent_kafka.Consumer(settings)
    consumer.subscribe(["orders"])
    while not stop.is_set():
        if (order := consumer.poll(0.1)) and not order.error():
            received.add(order.partition())
    consumer.close()


def confluent_with_the_consumer_protocol(servers, received, stop):
    confluent(servers, received, stop, "consumer")


def with_kafka_python(servers, received, stop):
    consumer = kafka_python.KafkaConsumer("orders", bootstrap_servers=servers, group_id="billing")
    while not stop.is_set():
        received.update(partition.partition for partition in consumer.poll(1_000))
    consumer.close()


def with_aiokafka(servers, received, stop):
    async def consume():
        async with aiokafka.AIOKafkaConsumer("orders", bootstrap_servers=servers, group_id="billing") as consumer:
            while not stop.is_set():
                received.update(partition.partition for partition in await consumer.getmany(timeout_ms=100))

    asyncio.run(consume())


APPLICATIONS = [confluent, confluent_with_the_consumer_protocol, with_kafka_python, with_aiokafka]


@pytest.mark.parametrize("members", [1, 2])
@pytest.mark.parametrize("application", APPLICATIONS)
@pytest.mark.kafka(topics={"orders": 3})
def test_next_record_reaches_the_group(kafka, application, members):
    received, stop = set(), threading.Event()
    arguments = [kafka.bootstrap_servers, received, stop]
    threads = [threading.Thread(target=application, args=arguments) for _ in range(members)]
    for thread in threads:
        thread.start()
    try:
        kafka.wait_for_group("billing", members, timeout=120)
        for partition in range(3):
            kafka.produce("orders", "one coffee", partition=partition)
        kafka.wait_until(lambda: len(received) == 3, timeout=60)
    finally:
        stop.set()
        for thread in threads:
            thread.join()
"""
