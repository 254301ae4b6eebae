"""Unmodified clients of one cluster, each over another listener."""

import asyncio

import pytest

from minikafka import AsyncCluster

aiokafka = pytest.importorskip("aiokafka", reason="aiokafka is not installed")
confluent_kafka = pytest.importorskip("confluent_kafka", reason="confluent-kafka is not installed")

pytestmark = pytest.mark.client

CONFIG = {
    "listeners": "INTERNAL://127.0.0.1:0,EXTERNAL://127.0.0.1:0",
    "advertised.listeners": "INTERNAL://127.0.0.1:0,EXTERNAL://localhost:0",
    "listener.security.protocol.map": "INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT",
    "inter.broker.listener.name": "INTERNAL",
    "group.initial.rebalance.delay.ms": 0,
}


def read_outside(addresses: str) -> tuple[set[str], list[bytes]]:
    """Return the hosts of the brokers and three records, as a member of a group."""
    consumer = confluent_kafka.Consumer(
        {"bootstrap.servers": addresses, "group.id": "g", "auto.offset.reset": "earliest"}
    )
    consumer.subscribe(["orders"])
    found: list[bytes] = []
    while len(found) < 3:
        found += [message.value() for message in consumer.consume(3, timeout=1.0)]
    consumer.commit(asynchronous=False)
    hosts = {broker.host for broker in consumer.list_topics().brokers.values()}
    consumer.close()
    return hosts, found


async def write_inside(addresses: str) -> set[str]:
    """Write a record to each partition, and return the hosts of the brokers."""
    producer = aiokafka.AIOKafkaProducer(bootstrap_servers=addresses)
    await producer.start()
    for partition in range(3):
        await producer.send_and_wait("orders", b"%d" % partition, partition=partition)
    hosts = {broker.host for broker in producer.client.cluster.brokers()}
    await producer.stop()
    return hosts


async def test_each_client_gets_the_advertised_addresses_of_its_listener() -> None:
    async with AsyncCluster(3, CONFIG) as cluster:
        await cluster.create_topic("orders", partitions=3)
        inside = await write_inside(cluster.bootstrap_servers)
        outside, values = await asyncio.to_thread(read_outside, cluster.addresses("EXTERNAL"))
    assert (inside, outside) == ({"127.0.0.1"}, {"localhost"})
    assert sorted(values) == [b"0", b"1", b"2"]
