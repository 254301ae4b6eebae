"""Real clients before and after a restore: those that go on, and new ones."""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import closing
from typing import Any, Protocol

import pytest

from minikafka import Cluster, FaultRule
from tests.support.aiokafka_stop import stop_consumer
from tests.support.external import BOOTSTRAP_VARIABLE, external_bootstrap
from tests.support.patience import PATIENCE_S

aiokafka = pytest.importorskip("aiokafka")
confluent_kafka = pytest.importorskip("confluent_kafka")
kafka_python = pytest.importorskip("kafka")

pytestmark = [
    pytest.mark.client,
    pytest.mark.kafka(topics=["orders"]),
    pytest.mark.skipif(external_bootstrap() is not None, reason=f"{BOOTSTRAP_VARIABLE}: it has no snapshots"),
]

FIRST, UNDONE, LAST = [b"1", b"2"], [b"3", b"4", b"5"], [b"6", b"7"]


class App(Protocol):
    """An application with one producer and one consumer, which commits what it reads."""

    def write(self, values: Sequence[bytes]) -> None:
        """Produce the values and wait for their acknowledgements."""

    def read(self, last: bytes) -> list[bytes]:
        """Return the next values up to `last`, and commit the offsets."""

    def close(self) -> None:
        """Close both clients."""


class Confluent:
    """confluent-kafka."""

    def __init__(self, servers: str) -> None:
        common = {"bootstrap.servers": servers}
        self.producer = confluent_kafka.Producer({**common, "enable.idempotence": True, "linger.ms": 0})
        self.consumer = confluent_kafka.Consumer(
            {**common, "group.id": "app", "auto.offset.reset": "earliest", "enable.auto.commit": False}
        )
        self.consumer.subscribe(["orders"])

    def write(self, values: Sequence[bytes]) -> None:
        errors: list[Any] = []
        for value in values:
            self.producer.produce("orders", value, on_delivery=lambda error, _: errors.append(error))
        assert self.producer.flush(PATIENCE_S) == 0
        assert errors == [None] * len(values)

    def read(self, last: bytes) -> list[bytes]:
        found: list[bytes] = []
        while last not in found:
            (message,) = self.consumer.consume(1, PATIENCE_S)
            assert message.error() is None
            found.append(message.value())
        self.consumer.commit(asynchronous=False)
        return found

    def close(self) -> None:
        self.consumer.close()
        self.producer.flush()


class KafkaPython:
    """kafka-python."""

    def __init__(self, servers: str) -> None:
        self.producer = kafka_python.KafkaProducer(bootstrap_servers=servers, acks="all")
        self.consumer = kafka_python.KafkaConsumer(
            "orders", bootstrap_servers=servers, group_id="app", auto_offset_reset="earliest", enable_auto_commit=False
        )

    def write(self, values: Sequence[bytes]) -> None:
        for sent in [self.producer.send("orders", value) for value in values]:
            sent.get(timeout=PATIENCE_S)

    def read(self, last: bytes) -> list[bytes]:
        found: list[bytes] = []
        while last not in found:
            polled = self.consumer.poll(timeout_ms=1_000, max_records=1)
            found += [record.value for records in polled.values() for record in records]
        self.consumer.commit()
        return found

    def close(self) -> None:
        self.consumer.close()
        self.producer.close()


class AioKafka:
    """aiokafka, on an event loop of its own."""

    def __init__(self, servers: str) -> None:
        self.runner = asyncio.Runner()

        async def start() -> tuple[Any, Any]:
            producer = aiokafka.AIOKafkaProducer(bootstrap_servers=servers, enable_idempotence=True)
            consumer = aiokafka.AIOKafkaConsumer(
                "orders",
                bootstrap_servers=servers,
                group_id="app",
                auto_offset_reset="earliest",
                enable_auto_commit=False,
            )
            await producer.start()
            await consumer.start()
            return producer, consumer

        self.producer, self.consumer = self.runner.run(start())

    def write(self, values: Sequence[bytes]) -> None:
        async def write() -> None:
            for value in values:
                await self.producer.send_and_wait("orders", value)

        self.runner.run(write())

    def read(self, last: bytes) -> list[bytes]:
        async def read() -> list[bytes]:
            found: list[bytes] = []
            while last not in found:
                found.append((await self.consumer.getone()).value)
            await self.consumer.commit()
            return found

        return self.runner.run(read())

    def close(self) -> None:
        async def close() -> None:
            await stop_consumer(self.consumer)
            await self.producer.stop()

        self.runner.run(close())
        self.runner.close()


each_app = pytest.mark.parametrize(
    "application", [Confluent, KafkaPython, AioKafka], ids=lambda kind: str(kind.__name__)
)


@pytest.mark.long
@each_app
def test_client_stays_connected_and_reads_only_new_records_after_a_restore_with_keep_clients(
    kafka: Cluster, application: Callable[[str], App]
) -> None:
    """It keeps its connections, and gets exactly the new records, at offsets that are new."""
    with closing(application(kafka.bootstrap_servers)) as app:
        app.write(FIRST)
        assert app.read(FIRST[-1]) == FIRST
        snapshot = kafka.snapshot()
        app.write(UNDONE)
        assert app.read(UNDONE[-1]) == UNDONE
        kafka.restore(snapshot, keep_clients=True)
        assert "open" in {each.state for each in kafka.connections}
        app.write(LAST)
        assert app.read(LAST[-1]) == LAST
    found = {record.offset: record.value for record in kafka.records("orders")}
    assert found == dict(zip([0, 1, 5, 6], FIRST + LAST, strict=True))


@pytest.mark.long
@each_app
def test_restore_rolls_back_log_and_committed_offsets_while_a_client_runs(
    kafka: Cluster, application: Callable[[str], App]
) -> None:
    """The log and the committed offsets go back, and the producer connects again."""
    with closing(application(kafka.bootstrap_servers)) as app:
        app.write(FIRST)
        assert app.read(FIRST[-1]) == FIRST
        snapshot = kafka.snapshot()
        app.write(UNDONE)
        assert app.read(UNDONE[-1]) == UNDONE
        before = {each.id for each in kafka.connections}
        kafka.restore(snapshot)
        assert not before & {each.id for each in kafka.connections}
        assert kafka.group("app").committed == {("orders", 0): len(FIRST)}
        app.write(LAST)
        assert app.read(LAST[-1])[-2:] == LAST
    found = [(record.offset, record.value) for record in kafka.records("orders")]
    assert found == list(enumerate(FIRST + LAST))


@pytest.mark.long
@each_app
def test_new_consumer_does_not_wait_for_stale_group_members_after_a_restore(
    kafka: Cluster, application: Callable[[str], App]
) -> None:
    """The consumer that was a member at the snapshot has left; another one reads at once."""
    servers = kafka.bootstrap_servers
    with closing(application(servers)) as app:
        app.write(FIRST)
        assert app.read(FIRST[0]) == FIRST[:1]
        snapshot = kafka.snapshot()
        assert app.read(FIRST[1]) == FIRST[1:]
    kafka.restore(snapshot)
    with closing(application(servers)) as app:
        assert app.read(FIRST[1]) == FIRST[1:]


@pytest.mark.long
def test_abandoned_consumer_does_not_block_a_new_group_member_after_a_restore(kafka: Cluster) -> None:
    """It does not poll, so the next rebalance would wait five minutes for it."""
    snapshot = kafka.snapshot()
    with closing(Confluent(kafka.bootstrap_servers)) as left:
        left.write(UNDONE)
        assert left.read(UNDONE[-1]) == UNDONE
        kafka.restore(snapshot, keep_clients=True)
        (guest,) = kafka.group("app").assignment
        with closing(Confluent(kafka.bootstrap_servers)) as app:
            kafka.wait_until(lambda: guest not in kafka.group("app").assignment, PATIENCE_S / 2)
            app.write(LAST)
            assert app.read(LAST[-1]) == LAST


@pytest.mark.long
def test_new_consumer_replaces_an_unclosed_one_after_a_restore_even_if_join_group_is_slow(kafka: Cluster) -> None:
    snapshot = kafka.snapshot()
    with closing(Confluent(kafka.bootstrap_servers)) as left:
        left.write(UNDONE)
        assert left.read(UNDONE[-1]) == UNDONE
        kafka.restore(snapshot, keep_clients=True)
        kafka.faults.add(FaultRule("JoinGroup", delay=0.5))
        with closing(Confluent(kafka.bootstrap_servers)) as app:
            app.write(LAST)
            assert app.read(LAST[-1]) == LAST


def test_restore_warns_if_it_removes_the_topic_of_a_running_consumer(kafka: Cluster) -> None:
    """The topic of the next test would begin at offset 0."""
    with closing(Confluent(kafka.bootstrap_servers)) as app:
        app.write(FIRST)
        assert app.read(FIRST[-1]) == FIRST
        kafka.delete_topic("orders")
        snapshot = kafka.snapshot()
        kafka.create_topic("orders")
        with pytest.warns(UserWarning, match="'app' is still running.* topic 'orders'"):
            kafka.restore(snapshot, keep_clients=True)
        assert "orders" not in kafka.overview().topics


@pytest.mark.long
@pytest.mark.filterwarnings("error")
def test_restore_removes_the_group_of_an_unclosed_consumer_along_with_its_topic(kafka: Cluster) -> None:
    """A test that forgets to close its consumer causes no warning, and leaves no group."""
    kafka.delete_topic("orders")
    snapshot = kafka.snapshot()
    kafka.create_topic("orders")
    with closing(Confluent(kafka.bootstrap_servers)) as left:
        left.write(FIRST)
        assert left.read(FIRST[-1]) == FIRST
        kafka.restore(snapshot, keep_clients=True)
        assert kafka.groups() == []
