"""Posts batches of orders. The designs that its argument names differ only under a backlog."""

import os
import sys
import time
from contextlib import suppress
from itertools import takewhile
from pathlib import Path
from types import SimpleNamespace
from urllib.request import urlopen

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition

DESIGN = sys.argv[1]
OUTBOX = Path(sys.argv[2])

consumer = Consumer(
    {
        "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
        "group.id": "billing",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
    }
)
queue = []
timer = SimpleNamespace(due_s=0.0)


def post(value):
    """Return True if the receiver has stored the value."""
    with suppress(OSError), urlopen(os.environ["URL"], value):
        return True
    return False


def commit(orders):
    """Commit the offset behind the orders; return False if the coordinator refuses it."""
    with suppress(KafkaException):
        return not orders or bool(consumer.commit(orders[-1], asynchronous=False))
    return False


def on_revoke(*_):
    """Forget the queued orders."""
    commit(queue if DESIGN.endswith("-when-revoked") else [])
    queue.clear()


def post_or_set_aside(batch):
    """Write a dead letter for each failed order, without looking at its delivery report."""
    for order in batch:
        if not post(order.value()):
            producer = Producer({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]})
            producer.produce("dead", order.value())
            producer.flush()
        commit([order])


def retry_first_chunk(batch):
    """Forget all but the first 32 orders after an error."""
    done = list(takewhile(lambda order: post(order.value()), batch))
    for order in batch[len(done) : 32]:
        post(order.value())
    commit(batch)


def retry_endlessly(batch):
    """Write the same order again and again after an error."""
    for order in batch:
        has_failed = not post(order.value())
        while has_failed:
            post(order.value())
            time.sleep(0.1)
        commit([order])


def flush_after_a_second(batch):
    """Collect orders in a buffer until the oldest one has waited for a second."""
    if not queue:
        timer.due_s = time.monotonic() + 1
    queue.extend(batch)
    if queue and time.monotonic() > timer.due_s and all(post(order.value()) for order in queue):
        commit(queue)
        queue.clear()


def on_assign(_, partitions):
    """Start from the beginning if the committed offsets are late."""
    if DESIGN == "impatient":
        try:
            consumer.committed(partitions, timeout=4)
        except KafkaException:
            consumer.assign([TopicPartition("orders", 0, OFFSET_BEGINNING)])


def handle(batch):
    """Handle the orders of one poll."""
    if DESIGN == "commits-queue-when-revoked":
        queue.extend(batch)
        if queue and post(queue[0].value()):
            commit([queue.pop(0)])
    elif DESIGN == "retries-from-memory":
        queue[:] = [order for order in queue + batch if not post(order.value())]
        commit(batch)
    elif DESIGN == "outbox":
        for order in batch:
            (OUTBOX / order.key().decode()).write_bytes(order.value())
        commit(batch)
        for path in filter(lambda path: post(path.read_bytes()), OUTBOX.iterdir()):
            path.unlink()
    else:
        done = list(takewhile(lambda order: post(order.value()), batch))
        is_committed = commit(done)
        skips = {"skips-rest-of-batch": done, "seeks-after-commit": not is_committed}
        if len(done) < len(batch) and not skips.get(DESIGN):
            consumer.seek(TopicPartition("orders", 0, batch[len(done)].offset()))
            time.sleep(0.1)


HANDLERS = {
    "ignores-dead-letter": post_or_set_aside,
    "buffers": flush_after_a_second,
    "commits-buffer-when-revoked": flush_after_a_second,
    "drops-chunks": retry_first_chunk,
    "retries-endlessly": retry_endlessly,
}
consumer.subscribe(["orders"], on_assign=on_assign, on_revoke=on_revoke)
while True:
    HANDLERS.get(DESIGN, handle)([order for order in consumer.consume(100, 0.02) if not order.error()])
