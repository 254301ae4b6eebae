"""A service whose argument names the way in which it handles an order. Most ways are wrong."""

import json
import os
import sqlite3
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import cache
from urllib.error import HTTPError
from urllib.request import urlopen

from confluent_kafka import Consumer, Message, Producer

SERVERS = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
GROUP = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
TIMER = {"enable.auto.commit": True, "enable.auto.offset.store": False, "auto.commit.interval.ms": 1000}

consumer = Consumer({**SERVERS, **GROUP, **(TIMER if sys.argv[1].endswith("_with_timer") else {})})
producer = Producer({**SERVERS, "enable.idempotence": True})
pool = ThreadPoolExecutor(4)
finished: list[Message] = []
amounts: list[int] = []


@cache
def database() -> sqlite3.Connection:
    """Open the database, whose writes fail soon if it is locked."""
    connection = sqlite3.connect(os.environ["DATABASE"], timeout=0.5, isolation_level=None)
    connection.execute("CREATE TABLE IF NOT EXISTS payments (id PRIMARY KEY)")
    connection.execute("CREATE TABLE IF NOT EXISTS seen (id PRIMARY KEY)")
    return connection


def insert(table: str, order: Message) -> bool:
    """Store the id of an order; return False if the table has it already."""
    statement = f"INSERT OR IGNORE INTO {table} VALUES (:id)"
    return database().execute(statement, json.loads(order.value() or b"")).rowcount > 0


def send(topic: str, value: bytes | None) -> bool:
    """Write a record; return False if the broker refuses it."""
    errors: list[object] = []
    producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    return errors[0] is None


def commit(order: Message) -> None:
    """Commit the offset behind an order."""
    consumer.commit(order, asynchronous=False)


def stores(order: Message) -> None:
    """Right: an error ends the program."""
    insert("payments", order)
    commit(order)


def commits_without_waiting(order: Message) -> None:
    """The commit overtakes a slow write."""
    consumer.commit(order)
    insert("payments", order)


def ignores_errors(order: Message) -> None:
    """A write that fails is never repeated."""
    with suppress(sqlite3.Error):
        insert("payments", order)
    commit(order)


def marks_first(order: Message) -> None:
    """After a restart, the order looks like a copy."""
    if insert("seen", order):
        send("invoices", order.value())
    commit(order)


def posts(order: Message) -> None:
    """Right, but not idempotent."""
    urlopen(os.environ["URL"], order.value()).close()
    commit(order)


def posts_in_threads(order: Message) -> None:
    """Each order is committed when its thread has finished, whatever the others do."""
    request = pool.submit(urlopen, os.environ["URL"], order.value())
    request.add_done_callback(lambda _: finished.append(order))


def sets_aside(order: Message) -> None:
    """Right only if the orders may end in that topic."""
    if not send("invoices", order.value()):
        send("parked", order.value())
    commit(order)


def retries(order: Message) -> None:
    """Each order goes through a second topic, whose consumer commits first."""
    if order.topic() == "orders":
        send("orders-retry", order.value())
    commit(order)
    if order.topic() != "orders":
        send("invoices", order.value())


def counts_in_memory(order: Message) -> None:
    """The total begins again after a restart."""
    fields = json.loads(order.value() or b"")
    amounts.append(fields["number"])
    send("totals", json.dumps({"id": fields["id"], "total": sum(amounts)}).encode())
    commit(order)


def counts_in_a_file(order: Message) -> None:
    """Nothing restores the count if the file is lost."""
    insert("seen", order)
    (count,) = database().execute("SELECT count(*) FROM seen").fetchone()
    name = json.loads(order.value() or b"")["id"]
    send("totals", json.dumps({"id": name, "total": 10 * count}).encode())
    commit(order)


def posts_once(order: Message) -> None:
    """A request that fails is never repeated."""
    with suppress(OSError):
        urlopen(os.environ["URL"], order.value()).close()
    commit(order)


def posts_ten_times(order: Message) -> None:
    """Like Spring with a connection pool, it waits out an outage, but skips an order after ten errors."""
    errors = 0
    while errors < 10:
        try:
            urlopen(os.environ["URL"], order.value()).close()
            break
        except OSError as error:
            errors += isinstance(error, HTTPError)
    commit(order)


def gives_up_with_timer(order: Message) -> None:
    """The timer never commits an order that is being written, but a timeout is ignored."""
    with suppress(OSError):
        urlopen(os.environ["URL"], order.value(), timeout=0.5).close()
    consumer.store_offsets(order)


def stores_offset_first_with_timer(order: Message) -> None:
    """A request that times out is repeated, but the timer is ahead of it."""
    consumer.store_offsets(order)
    while True:
        with suppress(OSError):
            urlopen(os.environ["URL"], order.value(), timeout=0.5).close()
            return


def main(handle: Callable[[Message], None]) -> None:
    """Handle orders until the process is killed."""
    consumer.subscribe(["orders", "orders-retry"] if handle is retries else ["orders"])
    while True:
        order = consumer.poll(0.1)
        if order is not None and not order.error():
            handle(order)
        while finished:
            commit(finished.pop(0))


if __name__ == "__main__":
    main(globals()[sys.argv[1]])
