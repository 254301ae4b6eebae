"""Typical tests with confluent-kafka."""

import json
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource
from confluent_kafka.cimpl import NewTopic

from minikafka import Cluster

VALUES = [b"order %d" % number for number in range(10)]
TIMEOUT_S = 10
protocols = pytest.mark.parametrize("protocol", ["classic", "consumer"])


def _config(servers: str, **settings: Any) -> dict[str, Any]:
    return {"bootstrap.servers": servers, "log_level": 0} | {key.replace("_", "."): settings[key] for key in settings}


def _write(producer: Producer, topic: str = "orders", values: list[bytes] = VALUES) -> None:
    errors: list[object] = []
    for value in values:
        producer.produce(topic, value, partition=0, on_delivery=lambda error, _: errors.append(error))
    producer.flush(TIMEOUT_S)
    assert errors == [None] * len(values)


@contextmanager
def _consumer(servers: str, **settings: Any) -> Iterator[Consumer]:
    with closing(Consumer(_config(servers, group_id="billing", auto_offset_reset="earliest", **settings))) as consumer:
        yield consumer


def _read(servers: str, topic: str, count: int) -> list[Any]:
    with _consumer(servers) as consumer:
        consumer.assign([TopicPartition(topic, 0, 0)])
        return [record.value() for record in consumer.consume(count, TIMEOUT_S)]


def test_write_and_read(servers: str) -> None:
    _write(Producer(_config(servers)))
    assert _read(servers, "orders", len(VALUES)) == VALUES


def test_automatic_topic(servers: str) -> None:
    _write(Producer(_config(servers)), "refunds")


def test_idempotent_write(servers: str) -> None:
    _write(Producer(_config(servers, enable_idempotence=True)))


@protocols
def test_group_with_a_commit(servers: str, protocol: str) -> None:
    _write(Producer(_config(servers)))
    with _consumer(servers, group_protocol=protocol) as consumer:
        consumer.subscribe(["orders"])
        assert [record.value() for record in consumer.consume(len(VALUES), TIMEOUT_S)] == VALUES
        consumer.commit(asynchronous=False)


@protocols
def test_rebalance(servers: str, protocol: str) -> None:
    with _consumer(servers, group_protocol=protocol) as first, _consumer(servers, group_protocol=protocol) as second:
        first.subscribe(["orders"])
        while not first.assignment():
            first.poll(0.01)
        second.subscribe(["orders"])
        while not len(first.assignment()) == len(second.assignment()) == 1:
            first.poll(0.01)
            second.poll(0.01)


def test_three_transactions(servers: str) -> None:
    producer = Producer(_config(servers, transactional_id="shop"))
    producer.init_transactions(TIMEOUT_S)
    for _ in range(3):
        producer.begin_transaction()
        _write(producer)
        producer.commit_transaction(TIMEOUT_S)
    assert _read(servers, "orders", 3 * len(VALUES)) == 3 * VALUES


def test_exactly_once_loop(servers: str) -> None:
    producer = Producer(_config(servers, transactional_id="billing"))
    producer.init_transactions(TIMEOUT_S)
    with _consumer(servers) as consumer:
        for offset, value in enumerate(VALUES, 1):
            producer.begin_transaction()
            _write(producer, "invoices", [value])
            offsets = [TopicPartition("orders", 0, offset)]
            producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), TIMEOUT_S)
            producer.commit_transaction(TIMEOUT_S)
    assert _read(servers, "invoices", len(VALUES)) == VALUES


def test_admin_calls(servers: str) -> None:
    admin = AdminClient(_config(servers))
    admin.create_topics([NewTopic("refunds", 3, 1, config={"retention.ms": "60000"})])["refunds"].result(TIMEOUT_S)
    assert len(admin.list_topics(timeout=TIMEOUT_S).topics["refunds"].partitions) == 3
    [configs] = admin.describe_configs([ConfigResource("topic", "refunds")]).values()
    assert configs.result(TIMEOUT_S)["retention.ms"].value == "60000"
    admin.delete_topics(["refunds"])["refunds"].result(TIMEOUT_S)


@pytest.mark.parametrize("fault", ["crash", "stop"])
def test_write_after_a_fault(cluster: Cluster, fault: str) -> None:
    producer = Producer(_config(cluster.bootstrap_servers))
    _write(producer)
    leader = cluster.leader("orders", 0)
    assert leader is not None
    getattr(cluster, fault)(leader)
    _write(producer)
    cluster.restart(leader)


@pytest.mark.kafka(schema_registry=True)
def test_avro_round_trip(cluster: Cluster) -> None:
    from confluent_kafka.schema_registry import SchemaRegistryClient
    from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
    from confluent_kafka.serialization import MessageField, SerializationContext

    registry = SchemaRegistryClient({"url": cluster.schema_registry_url})
    schema = json.dumps({"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]})
    context = SerializationContext("orders", MessageField.VALUE)
    value = AvroSerializer(registry, schema)({"id": 17}, context)
    _write(Producer(_config(cluster.bootstrap_servers)), values=[value])
    [stored] = _read(cluster.bootstrap_servers, "orders", 1)
    assert AvroDeserializer(registry)(stored, context) == {"id": 17}
