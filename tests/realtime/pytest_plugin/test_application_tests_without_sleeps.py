"""Ten tests of a usual application: groups, crashes and restarts, without a sleep.

They must pass however busy the machine is, so each wait has a long timeout. To repeat them under
load, run this file in several processes at once.
"""

from typing import Any

import pytest

from minikafka import AsyncCluster, Cluster

aiokafka = pytest.importorskip("aiokafka", reason="aiokafka is not installed")
confluent_kafka = pytest.importorskip("confluent_kafka", reason="confluent-kafka is not installed")

pytestmark = [
    pytest.mark.client,
    pytest.mark.kafka(topics=["orders"]),
    # aiokafka leaves sockets behind when a broker dies.
    pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning"),
]

T = 60
"""Seconds until a client or a wait gives up."""


def client(kafka: Cluster, **more: Any) -> dict[str, Any]:
    """Return the options of every client: as usual, but it reconnects soon."""
    servers = {"bootstrap.servers": kafka.bootstrap_servers, "log_level": 0}
    return {**servers, "reconnect.backoff.max.ms": 200, **more}


def consumer(kafka: Cluster, **more: Any) -> Any:
    """Return a member of the group."""
    group = {"group.id": "billing", "auto.offset.reset": "earliest", **more}
    group["heartbeat.interval.ms"] = 200
    made = confluent_kafka.Consumer(client(kafka, **group))
    made.subscribe(["orders"])
    return made


def write(kafka: Cluster, *values: bytes) -> None:
    """Produce records with a new producer, and wait until they are acknowledged."""
    producer = confluent_kafka.Producer(client(kafka))
    for value in values:
        producer.produce("orders", value)
    assert producer.flush(T) == 0


def values(kafka: Cluster) -> list[bytes | None]:
    """Return the values of all committed records."""
    return sorted(record.value for record in kafka.records("orders"))


@pytest.mark.kafka(topics={"orders": 4})
def test_two_members_split_the_partitions_and_one_takes_over_when_the_other_leaves(kafka: Cluster) -> None:
    a, b = consumer(kafka), consumer(kafka)

    def owned() -> list[int]:
        for member in (a, b):
            member.poll(0.01)
        return [len(member.assignment()) for member in (a, b)]

    kafka.wait_until(lambda: owned() == [2, 2], timeout=T)
    a.close()
    kafka.wait_until(lambda: b.poll(0.01) or len(b.assignment()) == 4, timeout=T)
    b.close()


@pytest.mark.long
def test_producer_continues_after_a_leader_crash(kafka: Cluster) -> None:
    write(kafka, b"1")
    leader = kafka.leader("orders", 0)
    kafka.crash(leader)
    write(kafka, b"2")
    assert values(kafka) == [b"1", b"2"]
    kafka.restart(leader)
    kafka.wait_in_sync("orders", timeout=T)


@pytest.mark.long
def test_records_survive_a_crash_of_all_brokers(kafka: Cluster) -> None:
    write(kafka, b"1")
    for broker in kafka.brokers:
        kafka.crash(broker)
    for broker in kafka.brokers:
        kafka.restart(broker)
    write(kafka, b"2")
    kafka.wait_until(lambda: values(kafka) == [b"1", b"2"], timeout=T)


@pytest.mark.long
def test_consumer_continues_after_a_coordinator_crash(kafka: Cluster) -> None:
    write(kafka, b"1")
    a = consumer(kafka)
    assert a.poll(T).value() == b"1"
    kafka.crash(kafka.group("billing").coordinator)
    write(kafka, b"2")
    assert a.poll(T).value() == b"2"
    a.close()
    kafka.wait_consumed("billing", timeout=T)


@pytest.mark.long
def test_committed_offsets_survive_a_coordinator_crash(kafka: Cluster) -> None:
    write(kafka, b"1", b"2")
    a = consumer(kafka, **{"enable.auto.commit": False})
    a.commit(a.poll(T), asynchronous=False)
    a.close()
    kafka.crash(kafka.group("billing").coordinator)
    b = consumer(kafka)
    assert b.poll(T).value() == b"2"
    b.close()


@pytest.mark.long
def test_transaction_commits_after_a_coordinator_crash(kafka: Cluster) -> None:
    producer = confluent_kafka.Producer(client(kafka, **{"transactional.id": "x"}))
    producer.init_transactions(T)
    producer.begin_transaction()
    producer.produce("orders", b"1")
    producer.flush(T)
    kafka.crash(kafka.leader("__transaction_state", 0))
    producer.commit_transaction(T)
    kafka.wait_for_records("orders", 1, timeout=T)


@pytest.mark.long
@pytest.mark.kafka(config={"min.insync.replicas": 2})
def test_isolated_leader_is_replaced_and_rejoins_the_isr(kafka: Cluster) -> None:
    old = kafka.leader("orders", 0)
    kafka.isolate(old)
    kafka.wait_until(lambda: kafka.leader("orders", 0) not in (old, None), timeout=T)
    kafka.client().produce("orders", 0, [b"1"])
    kafka.network.heal()
    kafka.wait_in_sync("orders", timeout=T)


def test_consumer_keeps_reading_after_a_clock_advance(kafka: Cluster) -> None:
    a = consumer(kafka)
    kafka.wait_until(lambda: a.poll(0.01) or a.assignment(), timeout=T)
    kafka.clock.advance(hours=1)
    write(kafka, b"1")
    assert a.poll(T).value() == b"1"
    a.close()


@pytest.mark.long
def test_consumer_reads_every_record_after_a_rolling_restart(kafka: Cluster) -> None:
    a = consumer(kafka)
    for broker in kafka.brokers:
        kafka.stop(broker)
        write(kafka, b"%d" % broker)
        kafka.restart(broker)
        kafka.wait_in_sync("orders", timeout=T)
    assert sorted(a.poll(T).value() for _ in kafka.brokers) == [b"1", b"2", b"3"]
    a.close()


@pytest.mark.long
async def test_aiokafka_clients_continue_after_a_leader_crash() -> None:
    async with AsyncCluster(brokers=3) as kafka:
        await kafka.create_topic("orders")
        servers = kafka.bootstrap_servers
        reading = aiokafka.AIOKafkaConsumer(
            "orders", bootstrap_servers=servers, group_id="billing", auto_offset_reset="earliest"
        )
        async with aiokafka.AIOKafkaProducer(bootstrap_servers=servers) as producer, reading:
            await producer.send_and_wait("orders", b"1")
            assert (await reading.getone()).value == b"1"
            leader = kafka.leader("orders", 0)
            assert leader is not None
            await kafka.crash(leader)
            await producer.send_and_wait("orders", b"2")
            assert (await reading.getone()).value == b"2"
            # If its coordinator is lost when it closes, aiokafka does not look for the new one.
            await reading.commit()
