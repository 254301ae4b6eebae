"""Transactions of unmodified producers, read by unmodified consumers of what is committed."""

import asyncio
import gc
import uuid
from typing import Any

import pytest

from minikafka import Cluster

pytestmark = [
    pytest.mark.client,
    pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning"),
    pytest.mark.kafka(brokers=3, topics={"orders": 2}),
]
WANT = [(0, 0, b"a"), (0, 4, b"c"), (1, 0, b"b")]


def committed(kafka: Cluster, count: int) -> list[tuple[int, int, bytes]]:
    """Return what a consumer of committed records sees: partition, offset and value."""
    confluent = pytest.importorskip("confluent_kafka")
    consumer = confluent.Consumer(
        {
            "bootstrap.servers": kafka.bootstrap_servers,
            "group.id": str(uuid.uuid4()),
            "auto.offset.reset": "earliest",
            "isolation.level": "read_committed",
        }
    )
    consumer.subscribe(["orders"])
    found: list[tuple[int, int, bytes]] = []
    while len(found) < count:
        message: Any = consumer.poll()
        assert message.error() is None
        found.append((message.partition(), message.offset(), message.value()))
    consumer.close()
    gc.collect()
    return sorted(found)


@pytest.mark.long
def test_aiokafka_commits_and_aborts(kafka: Cluster) -> None:
    """Markers take an offset each; what was aborted is not read."""
    aiokafka = pytest.importorskip("aiokafka")

    async def produce() -> None:
        producer = aiokafka.AIOKafkaProducer(bootstrap_servers=kafka.bootstrap_servers, transactional_id="shop")
        await producer.start()
        async with producer.transaction():
            await producer.send_and_wait("orders", b"a", partition=0)
            await producer.send_and_wait("orders", b"b", partition=1)
        await producer.begin_transaction()
        await producer.send_and_wait("orders", b"no", partition=0)
        await producer.abort_transaction()
        async with producer.transaction():
            await producer.send_and_wait("orders", b"c", partition=0)
        await producer.stop()

    asyncio.run(produce())
    assert committed(kafka, len(WANT)) == WANT


def test_confluent_commits_and_aborts(kafka: Cluster) -> None:
    confluent = pytest.importorskip("confluent_kafka")
    producer = confluent.Producer({"bootstrap.servers": kafka.bootstrap_servers, "transactional.id": "shop"})
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce("orders", b"a", partition=0)
    producer.produce("orders", b"b", partition=1)
    producer.commit_transaction()
    producer.begin_transaction()
    producer.produce("orders", b"no", partition=0)
    producer.flush()
    producer.abort_transaction()
    producer.begin_transaction()
    producer.produce("orders", b"c", partition=0)
    producer.commit_transaction()
    del producer
    gc.collect()
    assert committed(kafka, len(WANT)) == WANT


@pytest.mark.long
def test_a_second_producer_fences_the_first(kafka: Cluster) -> None:
    """The first producer's open transaction is aborted, and its commit fails."""
    confluent = pytest.importorskip("confluent_kafka")
    settings = {"bootstrap.servers": kafka.bootstrap_servers, "transactional.id": "shop"}
    first = confluent.Producer(settings)
    first.init_transactions()
    first.begin_transaction()
    first.produce("orders", b"no", partition=0)
    first.flush()
    second = confluent.Producer(settings)
    second.init_transactions()
    second.begin_transaction()
    second.produce("orders", b"yes", partition=0)
    second.commit_transaction()
    with pytest.raises(confluent.KafkaException) as caught:
        first.commit_transaction()
    assert caught.value.args[0].code() == confluent.KafkaError._FENCED
    assert committed(kafka, 1) == [(0, 2, b"yes")]
    del first, second
    gc.collect()


@pytest.mark.long
def test_offsets_in_a_transaction_are_committed_only_if_it_commits(kafka: Cluster) -> None:
    confluent = pytest.importorskip("confluent_kafka")
    for number in range(4):
        kafka.client().produce("orders", 0, [b"%d" % number])
    settings = {
        "bootstrap.servers": kafka.bootstrap_servers,
        "group.id": "shop",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "isolation.level": "read_committed",
    }
    consumer = confluent.Consumer(settings)
    consumer.subscribe(["orders"])
    producer = confluent.Producer({"bootstrap.servers": kafka.bootstrap_servers, "transactional.id": "shop"})
    producer.init_transactions()
    where = confluent.TopicPartition("orders", 0)
    for number, committed in ((0, True), (1, False)):
        message: Any = consumer.poll()
        assert message is not None
        assert message.value() == b"%d" % number
        producer.begin_transaction()
        producer.produce("orders", message.value() * 2, partition=1)
        producer.send_offsets_to_transaction(consumer.position([where]), consumer.consumer_group_metadata())
        (producer.commit_transaction if committed else producer.abort_transaction)()
    (found,) = consumer.committed([where])
    assert found.offset == 1
    consumer.close()
    del producer
    gc.collect()
