"""The idempotent API guides a user who numbers the batches."""

from __future__ import annotations

import pytest

from minikafka import KafkaError
from minikafka.cluster.client.errors import with_retries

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
