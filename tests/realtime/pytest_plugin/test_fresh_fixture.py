"""Each test gets a new cluster from the fixture, and nothing of that cluster is left afterwards."""

from __future__ import annotations

import socket
from collections import Counter
from collections.abc import Iterator

import pytest

from tests.support.patience import PATIENCE_S
from tests.support.process import live_tasks, needs_proc, no_thread_left, open_sockets
lazy from minikafka import Cluster

confluent_kafka = pytest.importorskip("confluent_kafka", reason="confluent-kafka is not installed")

pytestmark = [pytest.mark.client, needs_proc]

RECORDS = 10


@pytest.fixture(autouse=True)
def addresses() -> Iterator[list[str]]:
    """Where the test's brokers listened; after the test nothing of them may be left.

    Set up before the fixture `kafka`, thus asked after its end.
    """
    sockets, tasks = open_sockets(), live_tasks()
    used: list[str] = []
    with no_thread_left():
        yield used
    # Only additions are leaks: what an earlier test has left behind may end at any time.
    assert not Counter(live_tasks()) - Counter(tasks)
    assert not open_sockets() - sockets
    assert used, "the test said nothing of its brokers"
    for address in used:
        host, _, port = address.rpartition(":")
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection((host, int(port)))


@pytest.mark.parametrize("number", range(3))
def test_fixture_cluster_starts_empty_and_leaks_no_resources(kafka: Cluster, addresses: list[str], number: int) -> None:
    addresses += kafka.bootstrap_servers.split(",")
    kafka.create_topic("orders")
    config = {"bootstrap.servers": kafka.bootstrap_servers}
    producer = confluent_kafka.Producer({**config, "acks": "all", "linger.ms": 0})
    values = [b"order %d of test %d" % (each, number) for each in range(RECORDS)]
    for value in values:
        producer.produce("orders", value)
    assert producer.flush() == 0

    consumer = confluent_kafka.Consumer({**config, "group.id": "reader", "enable.auto.commit": False})
    consumer.assign([confluent_kafka.TopicPartition("orders", 0, 0)])
    read: list[bytes | None] = []
    try:
        while len(read) < RECORDS:
            messages = consumer.consume(RECORDS - len(read), PATIENCE_S)
            assert [message.error() for message in messages if message.error()] == []
            read += [message.value() for message in messages]
    finally:
        consumer.close()
    assert read == values
