"""A service that commits orders and ignores refunds, with the default client id of its library.

Run it with a kind from `KINDS`, the bootstrap servers, a group id, which may be empty, and its topics.
It closes its consumer and exits when its standard input ends.
"""

import asyncio
import sys
import threading
from collections.abc import Sequence

__all__ = ["KINDS", "SESSION_MS"]

KINDS = ("confluent-classic", "confluent-consumer", "kafka-python", "aiokafka")
"""kafka-python and aiokafka have only the classic protocol."""
SESSION_MS = 600_000
"""No session expires during a test, however busy the machine is."""


def run_confluent(protocol: str, servers: str, group: str, topics: Sequence[str], stop: threading.Event) -> None:
    from confluent_kafka import OFFSET_END, Consumer, TopicPartition

    settings = {"bootstrap.servers": servers, "group.id": group or "unused", "enable.auto.commit": False}
    if protocol == "classic":
        settings |= {"session.timeout.ms": SESSION_MS, "max.poll.interval.ms": SESSION_MS}
    consumer = Consumer({**settings, "group.protocol": protocol, "log_level": 0})
    if group:
        consumer.subscribe(list(topics))
    else:
        consumer.assign([TopicPartition(topic, 0, OFFSET_END) for topic in topics])
    while not stop.is_set():
        record = consumer.poll(0.1)
        if group and record is not None and not record.error() and record.topic() == "orders":
            consumer.commit(record, asynchronous=False)
    consumer.close()


def run_kafka_python(servers: str, group: str, topics: Sequence[str], stop: threading.Event) -> None:
    from kafka import KafkaConsumer, OffsetAndMetadata

    consumer = KafkaConsumer(
        *topics,
        bootstrap_servers=servers,
        group_id=group or None,
        enable_auto_commit=False,
        session_timeout_ms=SESSION_MS,
        max_poll_interval_ms=SESSION_MS,
        request_timeout_ms=SESSION_MS + 1_000,
        connections_max_idle_ms=SESSION_MS + 2_000,
    )
    while not stop.is_set():
        for partition, records in consumer.poll(100).items():
            if group and partition.topic == "orders":
                consumer.commit({partition: OffsetAndMetadata(records[-1].offset + 1, "", -1)})
    consumer.close()


async def run_aiokafka(servers: str, group: str, topics: Sequence[str], stop: threading.Event) -> None:
    from aiokafka import AIOKafkaConsumer

    async with AIOKafkaConsumer(
        *topics,
        bootstrap_servers=servers,
        group_id=group or None,
        enable_auto_commit=False,
        session_timeout_ms=SESSION_MS,
    ) as consumer:
        while not stop.is_set():
            for partition, records in (await consumer.getmany(timeout_ms=100)).items():
                if group and partition.topic == "orders":
                    await consumer.commit({partition: records[-1].offset + 1})


def main(kind: str, servers: str, group: str, *topics: str) -> None:
    stop = threading.Event()

    def stop_at_end_of_input() -> None:
        sys.stdin.read()
        stop.set()

    threading.Thread(target=stop_at_end_of_input, daemon=True).start()
    if kind == "aiokafka":
        asyncio.run(run_aiokafka(servers, group, topics, stop))
    elif kind == "kafka-python":
        run_kafka_python(servers, group, topics, stop)
    else:
        run_confluent(kind.removeprefix("confluent-"), servers, group, topics, stop)


if __name__ == "__main__":
    main(*sys.argv[1:])
