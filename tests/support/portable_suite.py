"""A test module that passes on minikafka and on any other Kafka cluster, as text."""

__all__ = ["PORTABLE"]

PORTABLE = """
import minikafka
import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer


@pytest.mark.kafka(topics={"orders": 2})
def test_records(kafka):
    client = kafka.client()
    assert client.produce("orders", 0, [b"a", (b"k", b"b")]).base_offset == 0
    client.produce("orders", 1, [b"c"])
    assert [each.value for each in client.fetch("orders", 0, 1).records] == [b"b"]
    assert [each.value for each in kafka.wait_for_records("orders", 3)] == [b"a", b"b", b"c"]
    assert kafka.leader("orders", 0) in kafka.isr("orders", 0)
    kafka.wait_until(lambda: len(kafka.records("orders", 1)) == 1)
    kafka.delete_topic("orders")
    with pytest.raises(minikafka.KafkaError, match="UNKNOWN_TOPIC_OR_PARTITION"):
        kafka.records("orders")


@pytest.mark.parametrize("turn", [1, 2])
@pytest.mark.kafka(topics=["orders"])
async def test_group(async_kafka, turn):
    servers = async_kafka.bootstrap_servers
    async with AIOKafkaProducer(bootstrap_servers=servers) as producer:
        for value in (b"a", b"b"):
            await producer.send_and_wait("orders", value)
    await async_kafka.wait_for_records("orders", 2)
    consumer = AIOKafkaConsumer(
        "orders", group_id="billing", bootstrap_servers=servers, auto_offset_reset="earliest"
    )
    async with consumer:
        await async_kafka.wait_for_group("billing", timeout=60)
        assert async_kafka.group("billing").lag == 2
        assert [(await consumer.getone()).value for _ in range(2)] == [b"a", b"b"]
        await consumer.commit()
        await async_kafka.wait_consumed("billing", timeout=60)
        assert async_kafka.group("billing").committed == {("orders", 0): 2}
        await async_kafka.wait_until(lambda: async_kafka.group("billing").lag == 0)


@pytest.mark.kafka(topics=["orders"])
async def test_group_without_commits(async_kafka):
    servers = async_kafka.bootstrap_servers
    async with AIOKafkaConsumer(
        "orders", group_id="reader", bootstrap_servers=servers, enable_auto_commit=False
    ) as consumer:
        assert consumer.assignment()


@pytest.mark.parametrize("turn", [1, 2])
def test_session(kafka_session, turn):
    kafka_session.create_topic("own")
    kafka_session.client().produce("own", 0, [b"a"])
    assert len(kafka_session.records("own")) == 1


def test_fault(kafka):
    kafka.crash(1)


@pytest.mark.kafka(config={"num.partitions": 77})
def test_config(kafka):
    assert kafka.brokers


@pytest.mark.kafka(topics=["orders"])
def test_failing(kafka):
    kafka.wait_for_records("orders", 1, timeout=0.1)
"""
