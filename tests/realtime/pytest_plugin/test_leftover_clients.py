"""A client that a test leaves open costs no other test any time."""

import gc
import re
import socket
import threading
import time

import pytest
from confluent_kafka import Consumer, Producer
from kafka import KafkaProducer

from minikafka import Cluster
from minikafka.cluster import lingering
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.sync import async_cluster_and_thread_of
from tests.support.logs import own_records
from tests.support.user_project import run_pytest

pytestmark = [pytest.mark.client, pytest.mark.slow]

SESSION_TIMEOUT_S = 45
"""What a consumer without brokers waits by default. The limits below only tell that from no wait."""

FAULTS = {
    "no fault": lambda cluster: None,
    "paused brokers": lambda cluster: [cluster.pause(broker) for broker in cluster.brokers],
    "crashed brokers": lambda cluster: [cluster.crash(broker) for broker in cluster.brokers],
    "cut link": lambda cluster: cluster.network.partition("clients", list(cluster.brokers)),
    "lost responses": lambda cluster: cluster.lose_response("OffsetCommit", times=100),
}


@pytest.fixture(autouse=True)
def _no_cluster_lingers():
    lingering.close_lingering_clusters()
    yield
    lingering.close_lingering_clusters()


def forget_writers():
    """Keep a write that the test has made on purpose from failing it."""
    lingering.close_lingering_clusters()
    assert lingering.take_writers()


def reading_consumer(cluster, **settings):
    cluster.produce("orders", b"one coffee")
    own = {"group.id": "billing", "auto.offset.reset": "earliest", "log_level": 0, **settings}
    consumer = Consumer({**cluster.client_settings("confluent-kafka"), **own})
    consumer.subscribe(["orders"])
    assert consumer.poll(120).value() == b"one coffee"
    return consumer


def is_listening(address):
    host, _, port = address.rpartition(":")
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) == 0


def seconds_to_close_after_the_test(options, fault="no fault", **settings):
    with Cluster(topics=["orders"], **options) as cluster:
        consumer = reading_consumer(cluster, **settings)
        FAULTS[fault](cluster)
        lingering.linger_if_clients_remain(cluster, "a test")
    began = time.monotonic()
    consumer.close()
    return time.monotonic() - began


@pytest.mark.wide
@pytest.mark.parametrize("protocol", ["classic", "consumer"])
@pytest.mark.parametrize("fault", FAULTS)
def test_consumer_closes_without_a_timeout_whatever_fault_its_test_has_left(fault, protocol):
    assert seconds_to_close_after_the_test({}, fault, **{"group.protocol": protocol}) < SESSION_TIMEOUT_S / 2


@pytest.mark.long
def test_exit_waits_for_the_automatic_commit_of_a_consumer_whose_topic_is_gone():
    with Cluster(topics=["orders"]) as cluster:
        consumer = reading_consumer(cluster)
        cluster.delete_topic("orders")
        consumer.pause(consumer.assignment())
        time.sleep(1)  # for the response to its last fetch
        began = time.monotonic()
        lingering.linger_if_clients_remain(cluster, "a test")
    (left,) = lingering.lingering_clusters()
    left.wait_for_automatic_commits()
    waited_s = time.monotonic() - began
    consumer.close()
    assert waited_s > 5  # auto.commit.interval.ms


@pytest.mark.long
@pytest.mark.parametrize("options", [{"security": "sasl_ssl"}, {"defaults": "kafka"}, {"transport": "tcp"}], ids=str)
def test_consumer_closes_without_a_timeout_on_other_kinds_of_clusters(options):
    assert seconds_to_close_after_the_test(options) < SESSION_TIMEOUT_S / 2


def test_lingering_cluster_is_closed_for_its_test_and_unnoticed_by_others(caplog):
    caplog.set_level("DEBUG", "minikafka")
    threads = set(threading.enumerate())
    faults = []
    with Cluster(topics=["orders"], schema_registry=True) as cluster:
        consumer = reading_consumer(cluster)
        registry = cluster.schema_registry_url.removeprefix("http://")
        cluster.on_fault.append(faults.append)
        lingering.linger_if_clients_remain(cluster, "a test")
    caplog.clear()
    assert set(threading.enumerate()) <= threads
    assert not is_listening(registry)
    with pytest.raises(RuntimeError, match="the cluster is closed"):
        cluster.records("orders")
    consumer.close()
    assert (faults, own_records(caplog)) == ([], [])


def test_clock_of_a_lingering_cluster_stands_still_until_a_client_needs_it():
    with Cluster(topics=["orders"]) as cluster:
        producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0})
        producer.produce("orders", b"one coffee")
        producer.flush()
        clock = brokers_of(async_cluster_and_thread_of(cluster)[0]).watch.time
        lingering.linger_if_clients_remain(cluster, "a test")
    began = clock.last_time
    time.sleep(2.5)
    assert clock.last_time - began < 1
    producer.produce("farewells", b"from a finalizer")
    assert producer.flush(120) == 0
    forget_writers()


def test_request_behind_a_waiting_fetch_gets_its_response():
    with Cluster(brokers=1, topics=["orders"]) as cluster:
        consumer = reading_consumer(cluster)
        lingering.linger_if_clients_remain(cluster, "a test")
    for _ in range(3):
        time.sleep(0.6)  # the consumer sends its next fetch on the connection that it uses for metadata
        assert "orders" in consumer.list_topics(timeout=SESSION_TIMEOUT_S / 2).topics
    consumer.close()


@pytest.mark.long
def test_cluster_closes_after_its_last_client():
    with Cluster(topics=["orders"]) as cluster:
        consumer = reading_consumer(cluster)
        lingering.linger_if_clients_remain(cluster, "a test")
    [waiting] = lingering.lingering_clusters()
    consumer.close()
    while lingering.lingering_clusters():
        waiting.join()
    waiting.join()
    assert not is_listening(cluster.bootstrap_server)


@pytest.mark.long
def test_cluster_closes_if_a_leftover_keeps_working():
    with Cluster(topics=["orders"]) as cluster:
        producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0})
        producer.produce("orders", b"one coffee")
        producer.flush()
        lingering.linger_if_clients_remain(cluster, "a test")
    while lingering.lingering_clusters():
        producer.produce("orders", b"one more")
        producer.flush(0.1)
    producer.purge()
    forget_writers()


@pytest.mark.long
def test_oldest_cluster_closes_if_too_many_linger():
    owners = [f"test {number}" for number in range(lingering.CLUSTERS_MAX + 1)]
    producers = []
    for owner in owners:
        with Cluster(brokers=1, topics=["orders"]) as cluster:
            producers.append(Producer({"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0}))
            producers[-1].produce("orders", b"one coffee")
            producers[-1].flush()
            lingering.linger_if_clients_remain(cluster, owner)
    assert [waiting.owner for waiting in lingering.lingering_clusters()] == owners[1:]


def test_cluster_without_a_client_or_with_a_chosen_port_closes_at_once():
    with Cluster(brokers=1) as unused:
        assert lingering.linger_if_clients_remain(unused, "a test") is None
    with Cluster(brokers=1, topics=["orders"]) as moved:
        moved.stop(1)
        moved.restart(1, port=int(moved.bootstrap_server.rpartition(":")[2]))
        consumer = reading_consumer(moved)
        assert lingering.linger_if_clients_remain(moved, "a test") is None
        assert lingering.lingering_clusters() == []
        consumer.close()


LEAKING_TESTS = """
import gc, time
import pytest
from confluent_kafka import Consumer

pytestmark = pytest.mark.kafka(topics=["orders"])
left = []

def reading_consumer(kafka, name):
    kafka.produce("orders", b"one coffee")
    settings = {"group.id": name, "client.id": name, "auto.offset.reset": "earliest", "log_level": 0}
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, **settings})
    consumer.subscribe(["orders"])
    assert consumer.poll(120).value() == b"one coffee"
    return consumer

def test_leaks(FIXTURE):
    left.append(reading_consumer(FIXTURE, "billing"))
    left.append(reading_consumer(FIXTURE, "audit"))  # Python frees it during its exit

def test_fails(FIXTURE):
    consumer = reading_consumer(FIXTURE, "shipping")
    began = time.monotonic()
    left[0].close()
    assert time.monotonic() - began < 22
    pytest.fail("on purpose")
"""


@pytest.mark.long
@pytest.mark.parametrize("fixture", ["kafka", "kafka_session"])
def test_leftovers_delay_neither_a_later_test_nor_the_exit_and_cause_no_warning(fixture, tmp_path):
    tests = LEAKING_TESTS.replace("FIXTURE", fixture) + "\ndef teardown_module():\n    print('ended', time.time())\n"
    output = run_pytest(tmp_path, {"test_shop.py": tests}, "-Werror", "-s", EXIT_CODE="1").stdout
    assert time.time() - float(re.search(r"ended (\S+)", output)[1]) < SESSION_TIMEOUT_S / 2
    assert "Failed: on purpose" in output
    assert "1 failed, 1 passed in" in output


@pytest.mark.long
@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_leftovers_of_an_async_cluster_and_of_a_stored_one_end_without_a_timeout(protocol, tmp_path):
    tests = f"""
        import asyncio, time
        import pytest
        from confluent_kafka import Consumer

        SETTINGS = {{"group.id": "billing", "group.protocol": "{protocol}", "auto.offset.reset": "earliest"}}
        left = []

        def read(servers):
            left.append(Consumer({{"bootstrap.servers": servers, **SETTINGS}}))
            left[-1].subscribe(["orders"])
            assert left[-1].poll(120).value() == b"one coffee"

        @pytest.mark.asyncio
        @pytest.mark.kafka(topics=["orders"])
        async def test_async(async_kafka):
            await async_kafka.produce("orders", b"one coffee")
            await asyncio.to_thread(read, async_kafka.bootstrap_servers)

        @pytest.mark.kafka(topics=["orders"], data="data")
        def test_stored(kafka):
            kafka.produce("orders", b"one coffee")
            read(kafka.bootstrap_servers)

        @pytest.mark.kafka(data="data")
        def test_later(kafka):
            assert len(kafka.records("orders")) == 1
            for consumer in left:
                began = time.monotonic()
                consumer.close()
                assert time.monotonic() - began < 22
    """
    options = ("-Werror", "-pasyncio", "-oasyncio_default_fixture_loop_scope=function")
    assert "3 passed in" in run_pytest(tmp_path, {"test_shop.py": tests}, *options).stdout


@pytest.mark.long
def test_failure_report_names_the_open_clients_of_this_test_and_of_earlier_ones(tmp_path):
    tests = LEAKING_TESTS.replace("FIXTURE", "kafka").replace("left[0].close()", "")
    output = run_pytest(tmp_path, {"test_shop.py": tests}, EXIT_CODE="1").stdout
    assert "'audit', 'billing': still connected to the cluster of test_shop.py::test_leaks" in output
    assert re.search(r"^client shipping\b.*\(connected", output, re.MULTILINE)


KEPT_PRODUCER = """
import functools
import pytest
from confluent_kafka import Producer

pytestmark = pytest.mark.kafka(topics=["orders"])
servers = []

@functools.cache
def producer():
    return Producer({"bootstrap.servers": servers[0], "client.id": "till\\x1b", "log_level": 0})

@pytest.mark.parametrize("number", [1, 2, 3])
def test_order(FIXTURE, number):
    servers.append(FIXTURE.bootstrap_servers)
    producer().produce("orders", b"one coffee")
    assert producer().flush(120) == 0

def test_without_kafka():
    producer().produce("orders", b"one tea")
    assert producer().flush(120) == 0
"""


@pytest.mark.long
@pytest.mark.parametrize("options", [(), ("-n1",)], ids=str)
def test_write_to_the_cluster_of_an_earlier_test_fails_the_running_one(options, pytester):
    pytester.makepyfile(test_shop=KEPT_PRODUCER.replace("FIXTURE", "kafka"))
    result = pytester.runpytest_subprocess("-pno:asyncio", "-Werror", *options)
    result.assert_outcomes(passed=2, failed=2)
    output = result.stdout.str()
    assert "'till\\x1b' wrote to the cluster of an earlier test, test_shop.py::test_order[1]" in output
    assert "kafka_session" in output


@pytest.mark.long
def test_shared_cluster_and_a_producer_that_its_own_test_flushes_are_no_stray_writes(tmp_path):
    flushed_late = """
        import pytest
        from confluent_kafka import Producer

        @pytest.fixture
        def producers():
            yield (created := [])
            created[0].produce("orders", b"farewell")
            assert created[0].flush(120) == 0

        def test_order(producers, kafka):
            producers.append(Producer({"bootstrap.servers": kafka.bootstrap_servers, "log_level": 0}))
            producers[0].produce("orders", b"one coffee")
            assert producers[0].flush(120) == 0
    """
    files = {"test_late.py": flushed_late, "test_shop.py": KEPT_PRODUCER.replace("FIXTURE", "kafka_session")}
    output = run_pytest(tmp_path, files).stdout
    assert "5 passed in" in output
    assert "earlier test" not in output


@pytest.mark.nightly
def test_cluster_lingers_until_a_client_has_ended_its_longest_backoff():
    """After an outage of a minute, kafka-python waits 24 to 36 s before it connects again."""
    with Cluster(brokers=1, topics=["orders"]) as cluster:
        producer = KafkaProducer(bootstrap_servers=cluster.bootstrap_servers, reconnect_backoff_ms=30_000)
        producer.send("orders", b"one coffee").get(120)
        cluster.crash(1)
        time.sleep(2)  # the producer fails to connect
        lingering.linger_if_clients_remain(cluster, "a test")
    try:
        assert producer.send("orders", b"one tea").get(120).offset == 1
    finally:
        producer.close(0)
    del producer
    gc.collect()
    forget_writers()
