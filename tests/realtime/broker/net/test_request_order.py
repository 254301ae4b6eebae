"""Requests that a client sends without waiting for responses, on one connection."""

from minikafka import Cluster
from tests.conformance.batches import batch
from tests.conformance.raw_client import RawClient, build, decode_response, encode_request, frame

PRODUCE, FIND, INIT, ADD = 0, 10, 22, 24
VERSION = 9


def test_produce_does_not_overtake_one_awaiting_transaction_verification() -> None:
    """Kafka handles one request of a connection at a time."""
    with Cluster(brokers=1) as kafka:
        kafka.create_topic("t")
        with RawClient.to(kafka.bootstrap_servers) as client:
            found = {"key": "x", "key_type": 1}
            kafka.wait_until(lambda: client.send(FIND, 3, **found).error_code == 0)
            fields = {"transactional_id": "x", "transaction_timeout": 60_000}
            kafka.wait_until(lambda: client.send(INIT, 4, **fields).error_code == 0)
            producer = client.send(INIT, 4, **fields)
            identity = (producer.producer_id, producer.producer_epoch, 0)
            partitions = [{"name": "t", "partitions": [0]}]
            client.send(
                ADD,
                3,
                v3_and_below_transactional_id="x",
                v3_and_below_producer_id=producer.producer_id,
                v3_and_below_producer_epoch=producer.producer_epoch,
                v3_and_below_topics=partitions,
            )
            first = _produce(batch(b"a", producer=identity, attributes=0x10), "x")
            client.write(first + _produce(batch(b"b"), None))
            answers = [decode_response(PRODUCE, VERSION, client.read()) for _ in range(2)]
    offsets = [each.responses[0].partition_responses[0].base_offset for each in answers]
    assert offsets == [0, 1]


def _produce(records: bytes, transactional_id: str | None) -> bytes:
    data = [{"name": "t", "partition_data": [{"index": 0, "records": records}]}]
    request = build(PRODUCE, VERSION, transactional_id=transactional_id, acks=-1, timeout=120_000, topic_data=data)
    return frame(encode_request(request))
