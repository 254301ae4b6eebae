"""A single Produce request fails with one of twenty errors: what real clients do.

An error that the client retries ends in a delivered record. Any other error reaches the
application. The client's other partition never notices.
"""

import asyncio
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from minikafka import Cluster, ErrorCode
from tests.support.external import BOOTSTRAP_VARIABLE, external_bootstrap

pytestmark = [
    pytest.mark.client,
    pytest.mark.skipif(external_bootstrap() is not None, reason=f"{BOOTSTRAP_VARIABLE}: no requests to break"),
]

CODES = (
    ErrorCode.UNKNOWN_SERVER_ERROR,
    ErrorCode.CORRUPT_MESSAGE,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ErrorCode.LEADER_NOT_AVAILABLE,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.MESSAGE_TOO_LARGE,
    ErrorCode.NETWORK_EXCEPTION,
    ErrorCode.INVALID_TOPIC_EXCEPTION,
    ErrorCode.RECORD_LIST_TOO_LARGE,
    ErrorCode.NOT_ENOUGH_REPLICAS,
    ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    ErrorCode.INVALID_REQUIRED_ACKS,
    ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
    ErrorCode.INVALID_TIMESTAMP,
    ErrorCode.INVALID_REQUEST,
    ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT,
    ErrorCode.POLICY_VIOLATION,
    ErrorCode.KAFKA_STORAGE_ERROR,
)
# rd_kafka_handle_Produce_error in librdkafka; all other errors are permanent there.
RETRIED_BY_LIBRDKAFKA = {
    ErrorCode.CORRUPT_MESSAGE,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ErrorCode.LEADER_NOT_AVAILABLE,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.NOT_ENOUGH_REPLICAS,
    ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    ErrorCode.KAFKA_STORAGE_ERROR,
}
QUICK_MS = 5

type Outcomes = dict[ErrorCode, list[int]]
"""By the error of partition 0: what the application gets for partitions 0 and 1; 0 is success."""


def confluent(servers: str, begin: Callable[[ErrorCode], str]) -> tuple[Outcomes, set[ErrorCode]]:
    """Produce with librdkafka; return the outcomes and the errors that it retries."""
    client = pytest.importorskip("confluent_kafka", reason="confluent-kafka is not installed")
    producer = client.Producer(
        {"bootstrap.servers": servers, "retry.backoff.ms": QUICK_MS, "retry.backoff.max.ms": QUICK_MS, "linger.ms": 0}
    )
    outcomes: Outcomes = {}
    for code in CODES:
        topic, found = begin(code), {}
        # One after the other: after TOPIC_AUTHORIZATION_FAILED the client also fails the records of
        # the topic that it has not sent yet.
        for index in (1, 0):
            producer.produce(
                topic,
                b"x",
                partition=index,
                on_delivery=lambda error, message, found=found: found.update(
                    {message.partition(): error.code() if error else 0}
                ),
            )
            assert producer.flush(120) == 0
        outcomes[code] = [found[0], found[1]]
    return outcomes, RETRIED_BY_LIBRDKAFKA


def kafka_python(servers: str, begin: Callable[[ErrorCode], str]) -> tuple[Outcomes, set[ErrorCode]]:
    """Produce with kafka-python, whose error classes have an attribute `retriable`."""
    client = pytest.importorskip("kafka", reason="kafka-python is not installed")
    producer = client.KafkaProducer(
        bootstrap_servers=servers, acks="all", retry_backoff_ms=QUICK_MS, enable_idempotence=False
    )
    outcomes: Outcomes = {}
    try:
        for code in CODES:
            topic = begin(code)
            futures = [producer.send(topic, b"x", partition=index) for index in (0, 1)]
            outcomes[code] = [outcome(lambda future=future: future.get(120)) for future in futures]
    finally:
        producer.close()
    return outcomes, {code for code in CODES if client.errors.for_code(code).retriable}


def aiokafka(servers: str, begin: Callable[[ErrorCode], str]) -> tuple[Outcomes, set[ErrorCode]]:
    """Produce with aiokafka, whose error classes have an attribute `retriable`."""
    client = pytest.importorskip("aiokafka", reason="aiokafka is not installed")
    outcomes: Outcomes = {}

    async def produce() -> None:
        producer = client.AIOKafkaProducer(bootstrap_servers=servers, acks="all", retry_backoff_ms=QUICK_MS)
        async with producer:
            for code in CODES:
                topic = begin(code)
                futures = [await producer.send(topic, b"x", partition=index) for index in (0, 1)]
                await asyncio.wait(futures)
                outcomes[code] = [outcome(future.result) for future in futures]

    asyncio.run(produce())
    return outcomes, {code for code in CODES if client.errors.for_code(code).retriable}


def outcome(result: Callable[[], Any]) -> int:
    """Return 0 for a delivered record, else the code of the client's error."""
    try:
        result()
    except Exception as error:  # noqa: BLE001 - each client has its own classes
        return int(getattr(error, "errno", -99))
    return 0


@pytest.fixture(scope="module")
def kafka_broker() -> Iterator[Cluster]:
    """One broker for the tests of this file."""
    with Cluster(1) as cluster:
        yield cluster


@pytest.mark.long
@pytest.mark.parametrize("produce", [confluent, kafka_python, aiokafka], ids=lambda client: client.__name__)
def test_client_retries_retriable_produce_errors_and_reports_the_others(
    kafka_broker: Cluster, produce: Callable[[str, Callable[[ErrorCode], str]], tuple[Outcomes, set[ErrorCode]]]
) -> None:
    """Each error comes once, and only for its partition."""
    faults = {}

    def begin(code: ErrorCode) -> str:
        topic = f"{produce.__name__}-{code.name}"
        kafka_broker.create_topic(topic, partitions=2)
        faults[code] = kafka_broker.fail_next("Produce", code, topic=topic, partition=0)
        return topic

    outcomes, retried = produce(kafka_broker.bootstrap_servers, begin)
    assert 5 < len(retried) < len(CODES)
    assert outcomes == {code: [0 if code in retried else code, 0] for code in CODES}
    assert [fault.fired for fault in faults.values()] == [1] * len(CODES)
    for code in CODES:
        records = kafka_broker.records(f"{produce.__name__}-{code.name}")
        assert [record.partition for record in records] == ([0, 1] if code in retried else [1])
