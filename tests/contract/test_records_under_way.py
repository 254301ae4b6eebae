"""A fault that meets a pipelining producer harms the records that are under way, as on Kafka.

Which records those are is a race, so a scenario repeats its fault until the harm has occurred.
"""

from concurrent.futures import ThreadPoolExecutor
from threading import Event

import pytest

from minikafka import Cluster

confluent_kafka = pytest.importorskip("confluent_kafka")

pytestmark = [pytest.mark.long, pytest.mark.parametrize("transport", ["memory", "tcp"])]

FAULTS_MAX = 30


def pipelining_producer(kafka, **config):
    settings = {"linger.ms": 0, "batch.num.messages": 1, "log_level": 0}
    return confluent_kafka.Producer({"bootstrap.servers": kafka.bootstrap_servers, **settings, **config})


def write_until(stop, producer, topic, acknowledged):
    def note(error, record):
        if error is None:
            acknowledged.add(record.value())

    number = 0
    while not stop.is_set():
        if len(producer) < 200:
            producer.produce(topic, str(number), on_delivery=note)
            number += 1
        else:
            producer.poll(0.01)
    assert producer.flush(120) == 0


def harm_of_one_fault(kafka, topic, fault, acks):
    kafka.create_topic(topic)
    leader = kafka.leader(topic, 0)
    stop = Event()
    acknowledged = set()
    with ThreadPoolExecutor() as pool:
        producer = pipelining_producer(kafka, acks=acks)
        writing = pool.submit(write_until, stop, producer, topic, acknowledged)
        try:
            kafka.wait_until(lambda: len(acknowledged) > 200, 120)
            kafka.crash(leader, "power") if fault == "power" else getattr(kafka, fault)(leader)
        finally:
            stop.set()
        kafka.restart(leader)
        writing.result()
    kafka.wait_in_sync()
    kafka.produce(topic, "moves the high watermark")
    stored = [record.value for record in kafka.records(topic)]
    return {"lost": bool(acknowledged - set(stored)), "repeated": len(stored) > len(set(stored))}


@pytest.mark.parametrize(
    ("fault", "acks", "kind"),
    [("stop", 1, "lost"), ("crash", 1, "lost"), ("power", 1, "lost"), ("crash", -1, "repeated")],
)
def test_fault_of_the_leader_harms_an_unsafe_producer(transport, fault, acks, kind):
    with Cluster(2, controllers=1, transport=transport) as kafka:
        assert any(harm_of_one_fault(kafka, f"orders-{number}", fault, acks)[kind] for number in range(FAULTS_MAX))


@pytest.mark.parametrize("is_idempotent", [False, True])
def test_retried_batch_is_reordered_unless_the_producer_is_idempotent(transport, is_idempotent):
    with Cluster(2, transport=transport) as kafka:
        kafka.create_topic("orders")
        config = {"enable.idempotence": is_idempotent, "retry.backoff.ms": 1000}
        producer = pipelining_producer(kafka, **config)
        producer.produce("orders", "0")
        assert producer.flush(120) == 0
        kafka.fail_next("Produce", "NOT_ENOUGH_REPLICAS")
        kafka.network.set_link("clients", kafka.brokers, latency=0.3)
        for number in range(1, 5):
            producer.produce("orders", str(number))
        assert producer.flush(120) == 0
        stored = [int(record.value) for record in kafka.records("orders")]
        assert sorted(stored) == list(range(5))
        assert (stored == sorted(stored)) == is_idempotent
