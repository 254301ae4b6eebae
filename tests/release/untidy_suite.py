"""A user's test suite that is untidy on purpose. `test_untidy_suite.py` runs it in random order.

It leaves clients open and threads running, and requests fixtures of every scope by name.
"""

import queue
import threading

import pytest
from confluent_kafka import Consumer, Producer
from kafka import KafkaConsumer

from minikafka import FaultRule

PATIENCE_S = 60
SCOPES = ("session", "package", "module", "class", "function")
LEFT_OPEN = []


@pytest.fixture(scope="session")
def kafka_session_options():
    return {"topics": ["orders", "payments", "pings", "scratch", "noise"]}


def values(cluster, topic):
    return [record.value for record in cluster.records(topic)]


def prices_fixture(scope):
    @pytest.fixture(scope=scope, name=f"{scope}_prices")
    def prices(request):
        cluster = request.getfixturevalue("kafka_session")
        cluster.create_topic(scope, config={"retention.ms": -1})
        cluster.produce(scope, b"price")
        yield cluster
        cluster.delete_topic(scope)

    return prices


_session, _package, _module, _class, _function = map(prices_fixture, SCOPES)


@pytest.mark.parametrize("scope", SCOPES)
class TestFixturesByName:
    def test_records_produced_by_a_shared_fixture_are_kept_between_tests(self, request, scope):
        cluster = request.getfixturevalue(f"{scope}_prices")
        cluster.produce(scope, b"own")
        assert values(cluster, scope) == [b"price", b"own"]

    @pytest.mark.kafka(topics=["marked"])
    def test_records_produced_before_requesting_a_fixture_last_only_for_that_test(self, request, kafka_session, scope):
        kafka_session.produce("scratch", b"own")
        kafka_session.produce("marked", b"own")
        request.getfixturevalue(f"{scope}_prices")
        assert values(kafka_session, scope) == [b"price"]
        assert values(kafka_session, "scratch") == values(kafka_session, "marked") == [b"own"]


@pytest.mark.parametrize("order", [b"tea", b"milk", b"rum", b"gin"])
def test_kafka_python_consumer_works_despite_those_left_open_by_earlier_tests(kafka_session, order):
    kafka_session.produce("orders", order)
    consumer = KafkaConsumer(
        "orders",
        bootstrap_servers=[kafka_session.bootstrap_server],
        group_id="billing",
        auto_offset_reset="earliest",
        consumer_timeout_ms=PATIENCE_S * 1000,
    )
    LEFT_OPEN.append(consumer)
    assert next(consumer).value == order


@pytest.mark.parametrize("payment", [b"cash", b"card", b"gold"])
def test_confluent_clients_work_despite_those_left_open_by_earlier_tests(kafka_session, payment):
    servers = {"bootstrap.servers": kafka_session.bootstrap_servers, "log_level": 0}
    producer = Producer(servers)
    producer.produce("payments", payment)
    assert producer.flush(PATIENCE_S) == 0
    consumer = Consumer({**servers, "group.id": "bank", "auto.offset.reset": "earliest"})
    LEFT_OPEN.extend([producer, consumer])
    consumer.subscribe(["payments"])
    assert consumer.poll(PATIENCE_S).value() == payment


@pytest.fixture(scope="session")
def received(kafka_session):
    """Run an application that is never stopped."""
    pings = queue.Queue()
    servers = kafka_session.bootstrap_servers
    consumer = KafkaConsumer("pings", bootstrap_servers=servers, group_id="app")

    def application():
        for record in consumer:
            pings.put(record.value)

    threading.Thread(target=application, daemon=True).start()
    kafka_session.wait_for_group("app", timeout=PATIENCE_S)
    return pings


@pytest.mark.parametrize("ping", [b"1", b"2", b"3"])
def test_application_shared_between_tests_receives_the_record_of_each_test(kafka_session, request, ping):
    pings = request.getfixturevalue("received")
    kafka_session.produce("pings", ping)
    assert pings.get(timeout=PATIENCE_S) == ping


def test_producer_thread_may_keep_writing_after_its_test_ends(kafka_session):
    producer = Producer({"bootstrap.servers": kafka_session.bootstrap_servers, "log_level": 0})

    def write():
        while not threading.Event().wait(0.02):
            producer.produce("noise", b"noise")

    threading.Thread(target=write, daemon=True).start()
    assert kafka_session.wait_for_records("noise", 1, timeout=PATIENCE_S)


def test_fault_rule_left_by_an_earlier_test_is_removed(kafka_session):
    kafka_session.faults.add(FaultRule("Produce", error="INVALID_RECORD", topic="scratch"))
    assert len(kafka_session.faults) == 1


def test_per_test_cluster_has_no_topics_of_the_session_cluster(kafka):
    assert not kafka.overview().topics
