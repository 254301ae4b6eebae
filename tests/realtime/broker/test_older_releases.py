"""Clients of the time of Kafka 0.9 and 0.10 use a broker that emulates 2.8 or 3.9."""

import pytest

from minikafka import Cluster

client = pytest.importorskip("kafka", reason="kafka-python is not installed")

pytestmark = [pytest.mark.client, pytest.mark.kafka(brokers=1, topics=["orders"], version="3.9")]


@pytest.mark.wide
@pytest.mark.parametrize("api_version", [(0, 9), (0, 10)])
@pytest.mark.parametrize("codec", [None, "gzip"])
def test_old_clients_produce_and_consume_legacy_message_sets(
    kafka: Cluster, api_version: tuple[int, int], codec: str | None
) -> None:
    settings = {"bootstrap_servers": kafka.bootstrap_servers, "api_version": api_version}
    producer = client.KafkaProducer(compression_type=codec, linger_ms=5, **settings)
    sent = [producer.send("orders", b"%d" % each, key=b"k") for each in range(5)]
    assert [each.get(10).offset for each in sent] == list(range(5))
    producer.close()
    consumer = client.KafkaConsumer(**settings)
    place = client.TopicPartition("orders", 0)
    consumer.assign([place])
    consumer.seek_to_beginning(place)
    values: list[bytes] = []
    while len(values) < 5:
        values += [each.value for each in consumer.poll(timeout_ms=200).get(place, ())]
    consumer.close()
    assert values == [b"%d" % each for each in range(5)]
    assert [each.value for each in kafka.records("orders")] == values


@pytest.mark.parametrize(("release", "value_version"), [("3.9", 3), ("4.0", 3), ("4.1", 4)])
def test_offset_commit_is_stored_in_the_format_of_the_emulated_kafka_release(release: str, value_version: int) -> None:
    """Lag monitors decode these records. A restarted coordinator reads them, too."""
    confluent = pytest.importorskip("confluent_kafka")
    with Cluster(1, version=release) as cluster:
        cluster.create_topic("orders")
        settings = {"bootstrap.servers": cluster.bootstrap_servers, "group.id": "billing"}
        consumer = confluent.Consumer(settings)
        consumer.commit(offsets=[confluent.TopicPartition("orders", 0, 7, "note")], asynchronous=False)
        consumer.close()
        (record,) = cluster.records("__consumer_offsets")
        assert record.value is not None
        assert int.from_bytes(record.value[:2]) == value_version

        cluster.stop(1)
        cluster.restart(1)
        consumer = confluent.Consumer(settings)
        (committed,) = consumer.committed([confluent.TopicPartition("orders", 0)], 30)
        consumer.close()
        assert (committed.offset, committed.metadata) == (7, "note")
