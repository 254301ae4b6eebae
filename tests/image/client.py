"""A real client for the tests of the image: `client.py SERVERS write FIRST END`, or `client.py SERVERS read`."""

import sys

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

TOPIC = "orders"
TIMEOUT_S = 60


def write(servers: str, numbers: range) -> None:
    """Write each number, and fail unless all are acknowledged."""
    results = []
    producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True})
    for number in numbers:
        producer.produce(TOPIC, str(number), key=str(number), on_delivery=lambda error, _: results.append(error))
    producer.flush(TIMEOUT_S)
    assert results == [None] * len(numbers), results


def read(servers: str) -> None:
    """Print the values of all partitions."""
    consumer = Consumer({"bootstrap.servers": servers, "group.id": "unused", "enable.partition.eof": True})
    unread = set(consumer.list_topics(TOPIC, TIMEOUT_S).topics[TOPIC].partitions)
    consumer.assign([TopicPartition(TOPIC, partition, 0) for partition in unread])
    while unread:
        message = consumer.poll(TIMEOUT_S)
        assert message is not None, f"the partitions {unread} do not answer"
        if message.error() is None:
            print(int(message.value()))
        else:
            assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
            unread.discard(message.partition())


if __name__ == "__main__":
    if sys.argv[2] == "write":
        write(sys.argv[1], range(*map(int, sys.argv[3:])))
    else:
        read(sys.argv[1])
