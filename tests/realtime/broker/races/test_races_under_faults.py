"""With `races=True`, no fault makes a broker raise an exception, and neither does closing the cluster under load."""

import asyncio
import logging
import random
import threading
import time
from contextlib import contextmanager, suppress

import pytest
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from minikafka import AsyncCluster, KafkaError

pytestmark = [pytest.mark.client, pytest.mark.slow]

FAULTS = {
    "kill": lambda cluster, broker: cluster.crash(broker),
    "power loss": lambda cluster, broker: cluster.crash(broker, "power"),
    "stop": lambda cluster, broker: cluster.stop(broker),
    "restart": lambda cluster, broker: cluster.restart(broker),
    "new disk": lambda cluster, broker: cluster.replace_disk(broker),
    "pause": lambda cluster, broker: cluster.pause(broker, 0.1),
    "isolate": lambda cluster, broker: cluster.isolate(broker),
    "frozen metadata": lambda cluster, broker: cluster.freeze_metadata(broker),
    "cut clients": lambda cluster, broker: cluster.network.partition("clients", broker),
    "slow clients": lambda cluster, broker: cluster.network.set_link("clients", broker, latency=0.02),
    "disconnect": lambda cluster, broker: cluster.network.disconnect("clients", broker),
    "heal": lambda cluster, broker: cluster.network.heal(),
    "lost response": lambda cluster, broker: cluster.lose_response("Produce"),
    "new broker": lambda cluster, broker: cluster.add_broker(),
}
WEIGHTS = [3 if name in ("kill", "stop", "restart") else 1 for name in FAULTS]


def write(settings, acks):
    producer = Producer({**settings, "acks": acks, "linger.ms": 0})
    try:
        while True:
            for partition in range(3):
                producer.produce("orders", b"one coffee", partition=partition)
            yield producer.poll(0.005)
    finally:
        producer.purge()


def write_in_transactions(settings):
    producer = Producer({**settings, "transactional.id": "till"})
    steps = [
        producer.begin_transaction,
        lambda: producer.produce("orders", b"one tea"),
        lambda: producer.commit_transaction(0.1),
    ]
    try:
        while True:
            for step in (lambda: producer.init_transactions(0.1), *steps):
                with suppress(KafkaException, SystemError):  # most steps are refused in most states
                    step()
            yield time.sleep(0.005)
    finally:
        producer.purge()


def read(settings):
    consumer = Consumer({**settings, "group.id": "billing", "enable.auto.commit": False})
    consumer.assign([TopicPartition("orders", partition, 0) for partition in range(3)])
    try:
        while True:
            consumer.consume(1000, 0.01)
            with suppress(KafkaException):
                consumer.get_watermark_offsets(TopicPartition("orders", 0), 0.05)
            yield
    finally:
        consumer.close()


def create_topics(settings):
    admin = AdminClient(settings)
    for number in range(10**6):
        admin.create_topics([NewTopic(f"topic-{number}", 1)], request_timeout=0.1)
        with suppress(KafkaException):
            admin.list_topics(timeout=0.05)
        yield time.sleep(0.05)


@contextmanager
def load(servers):
    """Keep clients busy that can lose each of the four races."""
    settings = {"bootstrap.servers": servers, "log_level": 0, "error_cb": lambda _: None}
    clients = [write(settings, 1), write(settings, "all"), write_in_transactions(settings), read(settings)]
    ended = threading.Event()

    def drive(client):
        for _ in client:
            if ended.is_set():
                client.close()

    threads = [threading.Thread(target=drive, args=[client]) for client in (*clients, create_topics(settings))]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        ended.set()
        for thread in threads:
            thread.join()


async def inject_random_faults(cluster, draws):
    await cluster.wait_for_records("orders", 10, timeout=120)
    for inject in draws.choices(list(FAULTS.values()), WEIGHTS, k=draws.randint(1, 6)):
        await asyncio.sleep(draws.uniform(0, 0.15))
        time.sleep(0.02)  # noqa: ASYNC251 - requests gather in the sockets, and meet the fault
        # The fault may not fit the state, or may wait for a controller that is down.
        with suppress(RuntimeError, TimeoutError, KafkaError):
            if asyncio.iscoroutine(injected := inject(cluster, draws.choice(cluster.brokers))):
                await asyncio.wait_for(injected, 1)
    time.sleep(0.02)  # noqa: ASYNC251 - as above, for the end of the cluster


@pytest.mark.wide
@pytest.mark.parametrize(
    "seed", [*range(3), *(pytest.param(seed, marks=pytest.mark.nightly) for seed in range(3, 200))]
)
async def test_nothing_reaches_the_exception_handler_during_random_faults(seed, caplog):
    errors = []
    asyncio.get_running_loop().set_exception_handler(lambda _, context: errors.append(context))
    draws = random.Random(seed)
    options = {"controllers": draws.choice([0, 1]), "transport": draws.choice(["memory", "tcp"]), "seed": seed}
    cluster = AsyncCluster(draws.choice([2, 3, 3, 5]), topics={"orders": 3}, races=True, **options)
    await cluster.start()
    with load(cluster.bootstrap_servers):
        try:
            await inject_random_faults(cluster, draws)
        finally:
            await cluster.close()
    assert errors == []
    assert [record for record in caplog.records if record.levelno >= logging.ERROR and record.exc_info] == []
