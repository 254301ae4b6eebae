"""Typical tests with kafka-python."""

from contextlib import closing

from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer

VALUES = [b"order %d" % number for number in range(10)]


def _write(servers: str) -> None:
    with closing(KafkaProducer(bootstrap_servers=servers)) as producer:
        for sent in [producer.send("orders", value, partition=0) for value in VALUES]:
            sent.get()


def _consumer(servers: str, group: str | None = None) -> closing[KafkaConsumer]:
    return closing(KafkaConsumer("orders", bootstrap_servers=servers, group_id=group, auto_offset_reset="earliest"))


def test_write_and_read(servers: str) -> None:
    _write(servers)
    with _consumer(servers) as consumer:
        assert [next(consumer).value for _ in VALUES] == VALUES


def test_group_with_a_commit(servers: str) -> None:
    _write(servers)
    with _consumer(servers, "billing") as consumer:
        assert [next(consumer).value for _ in VALUES] == VALUES
        consumer.commit()


def test_three_transactions(servers: str) -> None:
    with closing(KafkaProducer(bootstrap_servers=servers, transactional_id="shop")) as producer:
        producer.init_transactions()
        for value in VALUES[:3]:
            producer.begin_transaction()
            producer.send("orders", value, partition=0).get()
            producer.commit_transaction()
    with _consumer(servers) as consumer:
        assert [next(consumer).value for _ in range(3)] == VALUES[:3]


def test_admin_calls(servers: str) -> None:
    with closing(KafkaAdminClient(bootstrap_servers=servers)) as admin:
        admin.create_topics({"refunds": {"num_partitions": 3, "replication_factor": 1}})
        assert "refunds" in admin.list_topics()
        admin.delete_topics(["refunds"])
