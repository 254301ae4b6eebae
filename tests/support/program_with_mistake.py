"""Turns orders into invoices with confluent-kafka; the argument names its mistake."""

import os
import signal
import sys
import time
import zlib

from confluent_kafka import Consumer, KafkaException, Message, Producer, TopicPartition

stopping = False


def stop(*_: object) -> None:
    """End the loop."""
    global stopping  # noqa: PLW0603 - a signal handler has no other way
    stopping = True


def fail_if_refused(error: object, _: Message) -> None:
    """End the program if a result is not written."""
    if error is not None:
        raise KafkaException(error)


def commit(consumer: Consumer, order: Message, *, skips: bool) -> None:
    """Commit a record; with `skips`, also the only one that waits behind it in partition 2."""
    place = TopicPartition("orders", order.partition(), order.offset() + 1)
    if skips and place.partition == 2:
        place.offset += consumer.get_watermark_offsets(place, cached=True)[1] == place.offset + 1
    consumer.commit(offsets=[place], asynchronous=False)


def main(mistake: str) -> None:  # noqa: C901 - one branch for each mistake
    """Process orders until SIGTERM."""
    servers = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
    has_filter, mistake = mistake.startswith("filters-"), mistake.removeprefix("filters-")
    by_itself = mistake in ("auto-commit", "no-flush")
    settings = {
        "group.id": "billing",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": by_itself,
        "isolation.level": ("read_uncommitted" if mistake == "read-uncommitted" else "read_committed"),
        "auto.commit.interval.ms": 1000,
    }
    if mistake == "also-auto-commit":
        settings |= {"enable.auto.commit": True, "auto.commit.interval.ms": 5000}
    consumer = Consumer({**servers, **settings})
    producer = Producer({**servers, "enable.idempotence": mistake != "no-idempotence"})
    consumer.subscribe(["orders"])
    signal.signal(signal.SIGTERM, stop)
    while not stopping:
        order = consumer.poll(0.1)
        if order is None or order.error():
            continue
        if mistake in ("commit-first", "prints"):
            consumer.commit(order, asynchronous=False)
        if mistake == "auto-commit":
            time.sleep(0.15)
        if mistake == "prints":
            print(f"charged {order.key().decode()}")
            continue
        if not (has_filter and zlib.crc32(order.value()) % 5 == 0):
            producer.produce("invoices", order.value(), on_delivery=fail_if_refused)
        if mistake in ("audits", "audits-unchecked"):
            producer.produce("audit", b"invoiced", on_delivery=fail_if_refused if mistake == "audits" else None)
        if mistake == "no-flush":
            producer.poll(0)
            continue
        producer.flush()
        if not by_itself and mistake != "commit-first":
            commit(consumer, order, skips=mistake == "commits-backlog")
        if mistake == "audits-after-commit":
            time.sleep(0.05)
            producer.produce("audit", b"invoiced", on_delivery=fail_if_refused)
            producer.flush()
    consumer.close()


if __name__ == "__main__":
    main(sys.argv[1])
