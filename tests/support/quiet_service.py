"""Stores orders in SQLite and prints nothing, so only its behaviour shows what it does about a locked database."""

import os
import sqlite3
import sys
import time
from pathlib import Path

from confluent_kafka import Consumer, Message, Producer

SLOW_S = 12
"""Longer than the silence after which a run without unfinished work ends."""


def store(design: str, database: sqlite3.Connection, order: Message) -> None:
    """Write an order. Depending on the design, give up, try again or fail if the database is locked."""
    while True:
        try:
            database.execute("insert or ignore into orders values (?)", [order.value().decode()])
        except sqlite3.OperationalError:
            if design == "ignores":
                return
            if design == "closes":
                sys.exit(1)
        else:
            return


def main(design: str, path: str) -> None:
    """Process orders until a signal or an error ends the process."""
    servers = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
    settings = {
        "group.id": "shop",
        "auto.offset.reset": "earliest",
        "auto.commit.interval.ms": 5000 if design == "closes" else 1000,
        "enable.auto.offset.store": design in ("closes", "timer"),
    }
    consumer = Consumer({**servers, **settings})
    producer = Producer(servers)
    database = sqlite3.connect(path, timeout=0.3, isolation_level=None)
    database.execute("create table if not exists orders (body text primary key)")
    earlier_run = Path("earlier-run")
    delay_s = SLOW_S if design == "slow" and earlier_run.exists() else 0
    earlier_run.touch()
    consumer.subscribe(["orders"])
    try:
        while True:
            order = consumer.poll(0.1)
            if order is None or order.error():
                continue
            time.sleep(delay_s)
            delay_s = 0
            store(design, database, order)
            if design == "loops":
                producer.produce("orders", order.value() + b" ")  # a new value, so that each turn stores a row
                producer.flush()
            if not settings["enable.auto.offset.store"]:
                consumer.store_offsets(order)
    finally:
        consumer.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
