"""The answer to a produce is lost after the append: real clients send the batch again.

With idempotence it is there once and in its place, without it twice.
"""

import asyncio
from collections import Counter
from collections.abc import Callable
from typing import Any

import pytest

from minikafka import Cluster, FaultRule
from minikafka.broker.requests.fault_rules import ActiveFault
from tests.support.external import BOOTSTRAP_VARIABLE, external_bootstrap

pytestmark = [
    pytest.mark.client,
    pytest.mark.kafka(brokers=3, topics={"t": 1}),
    pytest.mark.skipif(external_bootstrap() is not None, reason=f"{BOOTSTRAP_VARIABLE}: no answers to lose"),
]

VALUES = [b"%d" % number for number in range(20)]
LOST = (2, 3, 5)
"""Which produce requests, from 1, are carried out and never answered."""


@pytest.fixture
def lost(kafka: Cluster) -> list[ActiveFault]:
    """Let the brokers lose some responses, and return the rules for it."""
    rules = [FaultRule("Produce", drop=True, after=True, nth=number) for number in LOST]
    return [kafka.faults.add(rule) for rule in rules]


def confluent(servers: str, idempotent: bool) -> None:
    """Produce with librdkafka, one record a batch, five of them on the way."""
    client = pytest.importorskip("confluent_kafka", reason="confluent-kafka is not installed")
    producer = client.Producer(
        {
            "bootstrap.servers": servers,
            "enable.idempotence": idempotent,
            "acks": "all",
            "max.in.flight.requests.per.connection": 5,
            "batch.num.messages": 1,
            "linger.ms": 0,
            "retry.backoff.ms": 10,
            "reconnect.backoff.ms": 10,
        }
    )
    errors: list[Any] = []
    for value in VALUES:
        producer.produce("t", value, on_delivery=lambda error, _message: errors.append(error))
        producer.poll(0)
    assert producer.flush() == 0
    assert errors == [None] * len(VALUES)


def kafka_python(servers: str, idempotent: bool) -> None:
    """Produce with kafka-python."""
    client = pytest.importorskip("kafka", reason="kafka-python is not installed")
    producer = client.KafkaProducer(
        bootstrap_servers=servers,
        enable_idempotence=idempotent,
        acks="all",
        retries=10,
        retry_backoff_ms=10,
        reconnect_backoff_ms=10,
        max_in_flight_requests_per_connection=1,
    )
    try:
        for value in VALUES:
            producer.send("t", value).get()
    finally:
        producer.close()


def aiokafka(servers: str, idempotent: bool) -> None:
    """Produce with aiokafka."""
    client = pytest.importorskip("aiokafka", reason="aiokafka is not installed")

    async def produce() -> None:
        producer = client.AIOKafkaProducer(
            bootstrap_servers=servers, enable_idempotence=idempotent, acks="all", retry_backoff_ms=10
        )
        await producer.start()
        try:
            for value in VALUES:
                await producer.send_and_wait("t", value)
        finally:
            await producer.stop()

    asyncio.run(produce())


CLIENTS = pytest.mark.parametrize("produce", [confluent, kafka_python, aiokafka], ids=lambda client: client.__name__)
Produce = Callable[[str, bool], None]


def stored(kafka: Cluster) -> list[bytes | None]:
    """Return the values in the log, in their order."""
    return [record.value for record in kafka.records("t")]


@pytest.mark.wide
@CLIENTS
def test_lost_produce_response_causes_no_duplicate_with_idempotence(
    kafka: Cluster, lost: list[ActiveFault], produce: Produce
) -> None:
    produce(kafka.bootstrap_servers, True)
    assert [fault.fired for fault in lost] == [1] * len(LOST)
    assert stored(kafka) == VALUES


@pytest.mark.wide
@CLIENTS
def test_lost_produce_response_causes_duplicates_without_idempotence(
    kafka: Cluster, lost: list[ActiveFault], produce: Produce
) -> None:
    produce(kafka.bootstrap_servers, False)
    assert [fault.fired for fault in lost] == [1] * len(LOST)
    counts = Counter(stored(kafka))
    assert set(counts) == set(VALUES)
    assert max(counts.values()) > 1
