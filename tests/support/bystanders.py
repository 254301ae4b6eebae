"""Small programs that have nothing to do with Kafka, and that depend on the thread of their finalizers.

Each prints what it has observed. The judge is the same program without a cluster:

    python -m tests.support.bystanders PROGRAM SURROUNDINGS

The file imports only public names, so `PYTHONPATH` can select another release.
"""

import asyncio
import gc
import sqlite3
import subprocess
import sys
import threading
import time
import weakref
from contextlib import closing, contextmanager, nullcontext

LOAD = """
import sys, threading
from confluent_kafka import Consumer, Producer

settings = {"bootstrap.servers": sys.argv[1], "log_level": 0}
ended = threading.Thread(target=sys.stdin.read)
ended.start()
while ended.is_alive():
    producer = Producer({**settings, "linger.ms": 0})
    consumer = Consumer({**settings, "group.id": "load"})
    consumer.subscribe(["load"])
    for _ in range(50):
        producer.produce("load", b"one coffee")
        producer.flush(5)
        consumer.poll(0.002)
    consumer.close()
    print(flush=True)
"""


@contextmanager
def idle_cluster():
    from minikafka import Cluster

    with Cluster(topics={"load": 3}) as cluster:
        yield cluster


@contextmanager
def busy_cluster():
    """Run a cluster whose clients, in another process, write, read and reconnect."""
    with idle_cluster() as cluster:
        command = [sys.executable, "-c", LOAD, cluster.bootstrap_servers]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as load:
            assert load.stdout.readline()
            try:
                yield cluster
            finally:
                load.kill()


SURROUNDINGS = {"alone": nullcontext, "idle": idle_cluster, "busy": busy_cluster}


class Cycle:
    """Keeps a value until a garbage collection."""

    def __init__(self, value):
        self.value = value
        self.itself = self


def work_until_collected(value):
    """Leave a value as garbage, wait while only the brokers can collect it, and then allocate."""
    cycle = weakref.ref(Cycle(value.pop()))
    time.sleep(0.3)
    kept = []
    while cycle() is not None:
        kept.append([[] for _ in range(1000)])
        time.sleep(0.001)
    time.sleep(0.05)  # another thread may be running the finalizer
    gc.collect()


def started(generator):
    next(generator)
    return [generator]


def unclosed_sqlalchemy_session():
    from sqlalchemy import create_engine, text
    from sqlalchemy.orm import Session

    engine = create_engine("sqlite://")
    with engine.begin() as connection:
        connection.execute(text("create table orders (name)"))
    session = [Session(engine)]
    session[0].execute(text("select * from orders"))
    work_until_collected(session)
    with engine.connect() as connection:
        return connection.execute(text("select name from sqlite_master")).all()


def generator_in_django_transaction():
    import django
    from django.conf import settings
    from django.db import connection, transaction

    if not settings.configured:
        settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}})
        django.setup()

    def rows():
        with transaction.atomic():
            yield 1

    work_until_collected(started(rows()))
    return connection.in_atomic_block


def generator_in_opentelemetry_span():
    from opentelemetry import trace
    from opentelemetry.sdk.trace import TracerProvider

    def rows():
        with TracerProvider().get_tracer("shop").start_as_current_span("query"):
            yield 1

    work_until_collected(started(rows()))
    return trace.get_current_span().is_recording(), trace.get_current_span() is trace.INVALID_SPAN


def generator_with_a_lock():
    lock = threading.RLock()

    def rows():
        with lock:
            yield 1

    work_until_collected(started(rows()))
    return repr(lock).startswith("<unlocked")


def store_that_commits_in_its_finalizer():
    class Store:
        def __del__(self):
            database.commit()

    with closing(sqlite3.connect(":memory:")) as database:
        database.execute("create table orders (name)")
        database.execute("insert into orders values ('tea')")
        work_until_collected([Store()])
        return database.in_transaction


def finalizer_that_schedules_a_callback():
    closed = []

    class Client:
        def __del__(self):
            asyncio.get_running_loop().call_soon(closed.append, True)

    async def main():
        work_until_collected([Client()])
        await asyncio.sleep(0)

    asyncio.run(main())
    return closed


PROGRAMS = {
    program.__name__: program
    for program in (
        unclosed_sqlalchemy_session,
        generator_in_django_transaction,
        generator_in_opentelemetry_span,
        generator_with_a_lock,
        store_that_commits_in_its_finalizer,
        finalizer_that_schedules_a_callback,
    )
}

if __name__ == "__main__":
    with SURROUNDINGS[sys.argv[2]]():
        for _ in range(5):
            print(PROGRAMS[sys.argv[1]]())
