"""The idempotent API guides a user who numbers the batches."""

import httpx
import pytest

from minikafka import KafkaError
from minikafka.cluster.client.errors import with_retries
from minikafka.http.server import HttpServer

pytestmark = pytest.mark.kafka(topics=["orders"])


def test_write_is_retriable_after_a_lost_response_and_a_crash_and_is_stored_once(kafka):
    client = kafka.client()
    numbers = {"producer_id": client.init_producer_id().producer_id, "producer_epoch": 0, "base_sequence": 0}
    leader = kafka.leader("orders", 0)
    for fault in (lambda: kafka.lose_response("Produce"), lambda: kafka.crash(leader)):
        fault()
        with pytest.raises(KafkaError, check=lambda error: type(error) is KafkaError and error.retriable):
            client.produce("orders", 0, "tea", **numbers)
    kafka.wait_for_leader("orders", 0)
    assert client.produce("orders", 0, "tea", **numbers).base_offset == 0
    assert len(kafka.records("orders")) == 1


async def test_own_clients_do_not_wait_for_a_stopped_broker(async_kafka):
    attempts = []

    async def ask():
        attempts.append(None)
        await async_kafka.client().call(3, "Metadata", 4, {"topics": None})

    await async_kafka.crash(3)
    with pytest.raises(KafkaError, match="BROKER_NOT_AVAILABLE"):
        await with_retries(ask)
    assert len(attempts) == 1


def test_sequence_without_a_producer_id_is_refused(kafka):
    with pytest.raises(ValueError, match="base_sequence has no effect without producer_id"):
        kafka.client().produce("orders", 0, "tea", base_sequence=0)
    assert kafka.records("orders") == []


def test_error_for_a_producer_id_without_a_sequence_names_the_field(kafka):
    with pytest.raises(KafkaError, match="INVALID_RECORD: producer_id needs base_sequence"):
        kafka.client().produce("orders", 0, "tea", producer_id=7, producer_epoch=0)


def test_http_api_explains_mistakes_with_sequence_numbers(kafka):
    with HttpServer(kafka) as server, httpx.Client(base_url=server.url, trust_env=False, timeout=60) as http:

        def write(**numbers):
            return http.post("/v1/topics/orders/partitions/0/records", json={"records": [{"value": "tea"}], **numbers})

        assert "without producer_id" in write(base_sequence=0).json()["error"]["message"]
        assert "needs base_sequence" in write(producer_id=7, producer_epoch=0).json()["error"]["message"]
        assert write(producer_id=7, producer_epoch=0, base_sequence=0).is_success
        assert write(producer_id=7, producer_epoch=0, base_sequence=5).status_code == 409
    assert [event.expected_sequence for event in kafka.events.filter(kind="producer")] == [1]
