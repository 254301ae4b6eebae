"""Posts batches of orders. The designs that its argument names differ only under a backlog."""

import os
import sys
import time
from contextlib import suppress
from itertools import takewhile
from pathlib import Path
from urllib.request import urlopen

from confluent_kafka import Consumer, KafkaException, TopicPartition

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
    commit(queue if DESIGN == "commits-queue-when-revoked" else [])
    queue.clear()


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


consumer.subscribe(["orders"], on_revoke=on_revoke)
while True:
    handle([order for order in consumer.consume(100, 0.02) if not order.error()])
