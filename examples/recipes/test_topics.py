"""Topics: partitions, configs, compaction and deleted records."""

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import (
    AdminClient,
    ConfigResource,  # pyright: ignore[reportPrivateImportUsage]
    NewPartitions,  # pyright: ignore[reportPrivateImportUsage]
    NewTopic,  # pyright: ignore[reportPrivateImportUsage]
)

import minikafka
from minikafka import Cluster


@pytest.fixture
def admin(kafka: Cluster) -> AdminClient:
    """An admin client, as an application has for its set-up."""
    return AdminClient({"bootstrap.servers": kafka.bootstrap_servers})


def test_application_creates_its_topics(kafka: Cluster, admin: AdminClient) -> None:
    """Partitions and configs are as ordered."""
    topic = NewTopic("orders", num_partitions=3, config={"retention.ms": "60000"})
    admin.create_topics([topic])["orders"].result(30)
    kafka.wait_for_leader("orders", 2)
    resource = ConfigResource(ConfigResource.Type.TOPIC, "orders")
    configs = admin.describe_configs([resource])[resource].result(30)
    assert configs["retention.ms"].value == "60000"
    assert configs["cleanup.policy"].value == "delete"
    # On an existing cluster, a topic that the application has created outlives the test.
    admin.delete_topics(["orders"])["orders"].result(30)


@pytest.mark.kafka(topics=["orders"])
def test_topic_grows(kafka: Cluster, admin: AdminClient) -> None:
    """New partitions take records, and the old ones keep theirs."""
    kafka.produce("orders", [b"old"])
    admin.create_partitions([NewPartitions("orders", 2)])["orders"].result(30)
    kafka.wait_for_leader("orders", 1)
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers})
    producer.produce("orders", b"new", partition=1)
    assert producer.flush(30) == 0
    assert [(each.partition, each.value) for each in kafka.records("orders")] == [(0, b"old"), (1, b"new")]


@pytest.mark.kafka(topics=["orders"])
def test_reader_of_deleted_records_starts_at_the_first_left(kafka: Cluster, admin: AdminClient) -> None:
    """An offset that is gone counts as none: `auto.offset.reset` decides."""
    kafka.produce("orders", [b"1", b"2", b"3"])
    end = TopicPartition("orders", 0, 2)
    admin.delete_records([end])[end].result(30)
    settings = {"group.id": "billing", "auto.offset.reset": "earliest"}
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, **settings})
    assert consumer.get_watermark_offsets(TopicPartition("orders", 0), timeout=30) == (2, 3)
    consumer.assign([TopicPartition("orders", 0, 0)])
    message = consumer.poll(30)
    assert message is not None
    assert (message.offset(), message.value()) == (2, b"3")
    consumer.close()


@pytest.mark.kafka(config={"log.cleaner.backoff.ms": 100})
def test_compacted_topic_keeps_the_newest_value_of_each_key(kafka: Cluster) -> None:
    """A reader that starts late gets the state, and not the history."""
    kafka.create_topic(
        "prices", config={"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0, "segment.ms": 100}
    )
    kafka.produce("prices", [(b"coffee", b"2"), (b"tea", b"1"), (b"coffee", b"3")])

    def compacted() -> bool:
        # The newest segment is never compacted, and a record after its time begins the next one.
        kafka.produce("prices", [(b"time", b"now")])
        return [each.value for each in kafka.records("prices")][:2] == [b"1", b"3"]

    kafka.wait_until(compacted, timeout=60)


def test_unknown_topic_is_an_error(kafka: Cluster) -> None:
    """A test that reads a misspelt topic fails, instead of finding nothing."""
    with pytest.raises(minikafka.KafkaError, match="UNKNOWN_TOPIC_OR_PARTITION"):
        kafka.records("ordres")
