"""Correct tests that come close to losing something in the reset of `kafka_session`, or in an existing cluster's clean-up."""

import pytest

from minikafka import Cluster
from tests.support.user_project import run_pytest

pytestmark = [pytest.mark.client, pytest.mark.long]

HEAD = """
import threading
import pytest
from confluent_kafka import Consumer, Producer
from minikafka import FaultRule, KafkaError

def values(kafka, topic):
    return [record.value for record in kafka.records(topic)]

def bill(kafka, seen, stop):
    settings = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, **settings})
    consumer.subscribe(["orders"])
    while not stop.is_set():
        if (order := consumer.poll(0.05)) and not order.error():
            seen.append(order.value())
            consumer.commit(order, asynchronous=False)
    consumer.close()
"""

LAZY_APPLICATION = """
@pytest.fixture(scope="module")
def application(kafka_session):
    kafka_session.create_topic("orders", partitions=2)
    kafka_session.produce("orders", "old", partition=0)
    seen, stop = [], threading.Event()
    thread = threading.Thread(target=bill, args=(kafka_session, seen, stop), daemon=True)
    yield lambda: (thread.is_alive() or thread.start(), seen)[1]
    stop.set()
    thread.join()
    assert sorted(seen) == [b"gin", b"old", b"rum", b"tea"]

@pytest.mark.parametrize("order", [b"tea", b"rum", b"gin"])
def test_order(kafka_session, application, order):
    seen = application()
    kafka_session.produce("orders", order, partition=1)
    kafka_session.wait_consumed("billing", timeout=60)
    assert order in seen
"""

LATE_SESSION_FIXTURE = """
@pytest.fixture(scope="session")
def application(kafka_session):
    kafka_session.produce("orders", "of the session")
    seen, stop = [], threading.Event()
    thread = threading.Thread(target=bill, args=(kafka_session, seen, stop), daemon=True)
    thread.start()
    kafka_session.wait_consumed("billing", timeout=60)
    yield seen
    stop.set()
    thread.join()

class TestFirst:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def orders(cls, kafka_session):
        kafka_session.create_topic("orders")
        kafka_session.produce("orders", "of the class")

    def test_without(self):
        pass

    def test_with(self, application):
        assert application == [b"of the class", b"of the session"]

def test_later(kafka_session, application):
    kafka_session.produce("orders", "new")
    kafka_session.wait_consumed("billing", timeout=60)
    assert application[2:] == [b"new"]
    assert values(kafka_session, "orders") == [b"of the session", b"new"]
"""

FIXTURE_THAT_CLEANS_UP = """
@pytest.fixture(scope="module", params=[1, 2])
def outage(request, kafka_session):
    kafka_session.create_topic("orders")
    kafka_session.stop(request.param)
    yield
    kafka_session.restart(request.param)
    kafka_session.delete_topic("orders")

@pytest.mark.parametrize("turn", [1, 2])
def test_order(kafka_session, outage, turn):
    kafka_session.produce("orders", "tea")
    assert values(kafka_session, "orders") == [b"tea"]
"""

FIXTURE_THAT_CHECKS_ITS_FAULT = """
@pytest.fixture(scope="module")
def refusal(kafka_session):
    kafka_session.create_topic("orders")
    fault = kafka_session.fail_next("Produce", "INVALID_RECORD")
    yield
    assert fault.fired == 1

def test_refused(kafka_session, refusal):
    errors = []
    producer = Producer({"bootstrap.servers": kafka_session.bootstrap_servers})
    producer.produce("orders", b"tea", on_delivery=lambda error, _: errors.append(error))
    producer.flush(60)
    assert errors[0].name() == "INVALID_RECORD"

def test_nothing_is_written(kafka_session, refusal):
    assert values(kafka_session, "orders") == []
"""

OWN_SNAPSHOT = """
@pytest.fixture(scope="module")
def empty(kafka_session):
    kafka_session.create_topic("orders")
    snapshot = kafka_session.snapshot()
    kafka_session.produce("orders", "old")
    yield snapshot
    kafka_session.restore(snapshot)

@pytest.mark.parametrize("turn", [1, 2])
def test_order(kafka_session, empty, turn):
    assert values(kafka_session, "orders") == [b"old"]
    kafka_session.restore(empty)
    assert values(kafka_session, "orders") == []
"""

UNRELATED_FIXTURE_DURING_AN_OUTAGE = """
@pytest.fixture(scope="module")
def prices():
    return {"tea": 2}

@pytest.mark.parametrize("turn", [1, 2])
def test_price(request, kafka_session, turn):
    kafka_session.crash(1)
    kafka_session.crash(2)
    assert request.getfixturevalue("prices") == {"tea": 2}
"""

FAULT_THAT_ONE_WORKER_MEETS = """
@pytest.fixture(scope="module")
def refusal(kafka_session):
    kafka_session.create_topic("orders")
    kafka_session.fail_next("Produce", "INVALID_RECORD")

@pytest.mark.xdist_group("writer")
def test_refused(kafka_session, refusal):
    with pytest.raises(KafkaError, match="INVALID_RECORD"):
        kafka_session.client().produce("orders", 0, [b"tea"])

@pytest.mark.xdist_group("reader")
def test_nothing_is_written(kafka_session, refusal):
    assert values(kafka_session, "orders") == []
"""

TOPIC_OF_A_FIXTURE = """
@pytest.fixture(scope="module")
def orders(kafka_session):
    kafka_session.create_topic("orders")

@pytest.mark.parametrize("order", [b"tea", b"rum"])
def test_order(kafka_session, orders, order):
    kafka_session.produce("orders", order)
    assert values(kafka_session, "orders")[-1] == order
"""

TOPIC_THAT_THE_TEST_DELETES = """
@pytest.mark.kafka(topics=["orders"])
@pytest.mark.parametrize("turn", [1, 2])
def test_deletion(kafka, turn):
    kafka.delete_topic("orders")
    assert values(kafka, "prices") == [b"2"]
"""


@pytest.mark.parametrize(
    ("tests", "count"),
    [
        pytest.param(LAZY_APPLICATION, 3, id="lazy application"),
        pytest.param(LATE_SESSION_FIXTURE, 3, id="late session fixture"),
        pytest.param(FIXTURE_THAT_CLEANS_UP, 4, id="fixture that cleans up"),
        pytest.param(FIXTURE_THAT_CHECKS_ITS_FAULT, 2, id="fixture that checks its fault"),
        pytest.param(OWN_SNAPSHOT, 2, id="own snapshot"),
        pytest.param(UNRELATED_FIXTURE_DURING_AN_OUTAGE, 2, id="unrelated fixture during an outage"),
    ],
)
def test_suite_passes_on_the_shared_cluster(tmp_path, tests, count):
    assert f"{count} passed in" in run_pytest(tmp_path, {"test_shop.py": HEAD + tests}, "-Werror").stdout


def test_suite_passes_if_only_one_worker_of_xdist_meets_the_fault_of_a_fixture(tmp_path):
    files = {"test_shop.py": HEAD + FAULT_THAT_ONE_WORKER_MEETS}
    assert "2 passed in" in run_pytest(tmp_path, files, "-pxdist.plugin", "-n2", "--dist=loadgroup").stdout


@pytest.mark.parametrize("tests", [TOPIC_OF_A_FIXTURE, TOPIC_THAT_THE_TEST_DELETES], ids=["fixture", "deletion"])
def test_suite_passes_twice_on_an_existing_cluster(tmp_path, tests):
    with Cluster(brokers=1, topics=["prices"]) as existing:
        existing.produce("prices", "2")
        for _ in range(2):
            option = f"--kafka-bootstrap={existing.bootstrap_servers}"
            assert "2 passed in" in run_pytest(tmp_path, {"test_shop.py": HEAD + tests}, "-Werror", option).stdout
        assert [name for name in existing.overview().topics if not name.startswith("__")] == ["prices"]
