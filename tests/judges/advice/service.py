"""The services that use a Python client. The only argument is a `Service` as JSON."""

import asyncio
import json
import os
import sys
import urllib.request
from contextlib import AbstractContextManager, nullcontext, suppress
from typing import Any

from tests.judges.advice.broken_services import Service

BOOTSTRAP = os.environ["KAFKA_BOOTSTRAP_SERVERS"]


def post(value: bytes) -> None:
    """Send a result to the HTTP server."""
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(os.environ["URL"], value).close()


def error_handling(service: Service) -> AbstractContextManager[None]:
    """Return the block around a write."""
    return nullcontext() if service.checks else suppress(Exception)


def consumer_arguments(service: Service) -> dict[str, Any]:
    """Return the settings of the consumer, as kafka-python and aiokafka spell them."""
    return {
        "bootstrap_servers": BOOTSTRAP,
        "group_id": "billing" if service.has_group else None,
        "auto_offset_reset": service.start,
        "enable_auto_commit": service.auto_commit,
    }


def run_confluent_kafka(service: Service) -> None:
    """Copy orders with confluent-kafka."""
    from confluent_kafka import Consumer, Producer

    consumer = Consumer({name.replace("_", "."): value for name, value in consumer_arguments(service).items()})
    producer = Producer({"bootstrap.servers": BOOTSTRAP, "enable.idempotence": True})
    consumer.subscribe(["orders"])
    reports: list[object] = []
    while True:
        order: Any = consumer.poll(1)
        if order is None or order.error():
            continue
        if service.commit == "before":
            consumer.commit(message=order, asynchronous=False)
        if service.sink == "http":
            with error_handling(service):
                post(order.value())
        else:
            reports.clear()
            producer.produce("invoices", order.value(), on_delivery=lambda error, _: reports.append(error))
            producer.flush(5 if service.waits else 0)
            if service.waits and service.checks and reports != [None]:
                sys.exit(f"the invoice was not written: {reports}")
        if service.commit == "after":
            consumer.commit(message=order, asynchronous=False)


def run_kafka_python(service: Service) -> None:
    """Copy orders with kafka-python."""
    from kafka import KafkaConsumer, KafkaProducer

    consumer = KafkaConsumer("orders", **consumer_arguments(service))
    producer = KafkaProducer(bootstrap_servers=BOOTSTRAP, enable_idempotence=True) if service.sink == "topic" else None
    for order in consumer:
        if service.commit == "before":
            consumer.commit()
        with error_handling(service):
            if producer is None:
                post(order.value)
            else:
                written = producer.send("invoices", order.value)
                if service.waits:
                    written.get()
        if service.commit == "after":
            consumer.commit()


async def run_aiokafka(service: Service) -> None:
    """Copy orders with aiokafka."""
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener, TopicPartition

    consumer = AIOKafkaConsumer(**consumer_arguments(service))
    producer = AIOKafkaProducer(bootstrap_servers=BOOTSTRAP, enable_idempotence=True)
    working = asyncio.Lock()

    class FinishesRunningOrder(ConsumerRebalanceListener):  # type: ignore[misc]
        """aiokafka rebalances in the background, which would repeat the running order."""

        async def on_partitions_revoked(self, revoked: object) -> None:
            """Wait for the commit of the running order."""
            async with working:
                pass

        def on_partitions_assigned(self, assigned: object) -> None:
            """Start at the committed offsets."""

    async def write(value: bytes) -> None:
        if service.sink == "http":
            await asyncio.to_thread(post, value)
            return
        written = await producer.send("invoices", value)
        if service.waits:
            await written

    consumer.subscribe(["orders"], listener=FinishesRunningOrder() if service.delays_rebalance else None)
    async with consumer, producer:
        async for order in consumer:
            async with working:
                offsets = {TopicPartition(order.topic, order.partition): order.offset + service.offset_step}
                if service.commit == "before":
                    await consumer.commit(offsets)
                with error_handling(service):
                    await write(order.value)
                if service.commit == "after":
                    await consumer.commit(offsets)


def main() -> None:
    """Run the service that the argument describes."""
    service = Service(**json.loads(sys.argv[1]))
    if service.client == "aiokafka":
        asyncio.run(run_aiokafka(service))
    elif service.client == "kafka-python":
        run_kafka_python(service)
    else:
        run_confluent_kafka(service)


if __name__ == "__main__":
    main()
