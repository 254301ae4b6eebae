"""Posts each order with confluent-kafka. The argument names what it does in a burst or after a fault."""

import os
import random
import sqlite3
import sys
import threading
import time
import urllib.request
from contextlib import suppress

from confluent_kafka import Consumer, KafkaException

BATCH_MAX = 100


def post(value: bytes) -> None:
    """Write a result."""
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(os.environ["URL"], value).close()


def open_outbox() -> sqlite3.Connection:
    """Return a connection to the results that are still to be posted."""
    outbox = sqlite3.connect(os.environ["OUTBOX"], timeout=60, isolation_level=None)
    outbox.execute("create table if not exists outbox (value primary key)")
    return outbox


def empty_outbox(*, survives_errors: bool) -> None:
    """Post the saved results. Without `survives_errors`, a failed write ends this thread alone."""
    outbox = open_outbox()
    while True:
        with suppress(*[OSError] * survives_errors):
            for (value,) in outbox.execute("select value from outbox order by rowid").fetchall():
                post(value)
                outbox.execute("delete from outbox where value = ?", [value])
        time.sleep(0.1)


def main(design: str) -> None:
    """Process orders in batches."""
    settings = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], **settings})
    revoked = threading.Event()
    consumer.subscribe(["orders"], on_revoke=lambda *_: revoked.set())
    outbox = open_outbox() if design.endswith("outbox") else None
    if outbox:
        threading.Thread(target=empty_outbox, kwargs={"survives_errors": design == "outbox"}, daemon=True).start()
    # A second instance stays healthy, so it could hide the state of the first.
    gives_up = design.endswith("when-revoked") and os.environ["INSTANCE"] == "0"
    while not (gives_up and revoked.is_set()):
        batch = [order for order in consumer.consume(BATCH_MAX, 0.2) if not order.error()]
        if batch and design == "drops-oldest":
            # The timeout can end in the middle of a burst, and neither half would be large enough for a loss.
            batch += [order for order in consumer.consume(BATCH_MAX, 0.1) if not order.error()]
        for order in batch[-47:] if design == "drops-oldest" else batch:
            if outbox:
                outbox.execute("insert or ignore into outbox values (?)", [order.value()])
            elif design != "samples" or random.random() < 0.5:
                post(order.value())
        with suppress(KafkaException):
            if batch:
                consumer.commit(asynchronous=False)
    consumer.close()
    if design == "idles-when-revoked":
        threading.Event().wait()
    sys.exit(1)


if __name__ == "__main__":
    main(sys.argv[1])
