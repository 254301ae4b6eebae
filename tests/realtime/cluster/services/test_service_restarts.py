"""`restart()` of a service with real consumers: their sessions are skipped, and no other member's."""

import json
import sys
import time

import pytest
from confluent_kafka import Consumer, Producer

from minikafka import Cluster
from minikafka.cluster.services import service_clients

CONSUMER = """
import json, os, sys
from confluent_kafka import Consumer
consumer = Consumer({"bootstrap.servers": os.environ["MINIKAFKA_BOOTSTRAP_SERVERS"], **json.loads(sys.argv[1])})
consumer.subscribe(["orders"])
while True:
    consumer.poll(1)
"""
OPENS_TRANSACTION = """
import os, sys
from confluent_kafka import Producer
settings = {"transactional.id": f"billing-{os.getpid()}", "transaction.timeout.ms": sys.argv[2]}
producer = Producer({"bootstrap.servers": os.environ["MINIKAFKA_BOOTSTRAP_SERVERS"], **settings})
producer.init_transactions()
producer.begin_transaction()
producer.produce("orders", b"unfinished")
producer.flush()
print(settings["transactional.id"])
"""
LONG_S = 120

pytestmark = [pytest.mark.client, pytest.mark.kafka(topics={"orders": 2})]


def consumer(group="billing", **settings):
    settings = {"group.id": group, **{name.replace("_", "."): value for name, value in settings.items()}}
    return [sys.executable, "-c", CONSUMER, json.dumps(settings)]


def member_ids(kafka, group="billing"):
    return {member.member_id for member in kafka.group(group).members}


def skipped_s(kafka):
    """Return how far the clock of the brokers is ahead."""
    kafka.create_topic("now", config={"message.timestamp.type": "LogAppendTime"})
    kafka.produce("now", "")
    return kafka.records("now")[0].timestamp_ms / 1000 - time.time()


@pytest.mark.wide
@pytest.mark.parametrize(
    "settings",
    [{"session_timeout_ms": 200_000}, {"group_protocol": "consumer"}, {"group_instance_id": "one"}],
    ids=["classic", "consumer", "static"],
)
def test_restart_expires_its_member_without_advancing_the_clock(kafka, settings):
    with kafka.service(consumer(**settings)) as billing:
        kafka.wait_for_group("billing", timeout=LONG_S)
        killed = member_ids(kafka)
        billing.restart()
        assert not killed & member_ids(kafka)
        assert skipped_s(kafka) < 1
        kafka.wait_for_group("billing", timeout=LONG_S)


@pytest.mark.long
def test_kill_and_start_keep_the_member_until_a_restart(kafka):
    with kafka.service(consumer()) as billing:
        kafka.wait_for_group("billing", timeout=LONG_S)
        killed = member_ids(kafka)
        billing.kill()
        billing.start()
        kafka.wait_until(lambda: len(member_ids(kafka)) == 2, LONG_S)
        killed |= member_ids(kafka)  # the second one waits in its join
        billing.restart()
        assert not killed & member_ids(kafka)


@pytest.mark.long
def test_restart_skips_no_time_for_the_member_of_another_service(kafka):
    with (
        kafka.service(consumer()) as billing,
        kafka.service([sys.executable, "-c", "import time; time.sleep(600)"]) as web,
    ):
        kafka.wait_for_group("billing", timeout=LONG_S)
        billing.kill()
        web.restart()
        web.kill()
        web.restart()
        assert len(member_ids(kafka)) == 1
        assert skipped_s(kafka) < 1


@pytest.mark.long
def test_restart_during_a_failover_of_the_coordinator_removes_only_the_killed_member(kafka):
    with kafka.service(consumer(client_id="stays", heartbeat_interval_ms=500)):
        kafka.wait_for_group("billing", timeout=LONG_S)
        running = member_ids(kafka)
        with kafka.service(consumer()) as second:
            kafka.wait_for_group("billing", members=2, timeout=LONG_S)
            killed = member_ids(kafka) - running
            kafka.crash(kafka.coordinator(group="billing"))
            second.restart()
            assert not killed & member_ids(kafka)
            kafka.wait_for_group("billing", members=2, timeout=LONG_S)
            assert running < member_ids(kafka)


@pytest.mark.long
def test_restart_during_a_rebalance_removes_only_the_killed_member(kafka):
    """The skipped session is longer than the time that the running member has to join."""
    quick = {"session_timeout_ms": 30_000, "max_poll_interval_ms": 30_000}
    with kafka.service(consumer(heartbeat_interval_ms=1500, **quick)):
        kafka.wait_for_group("billing", timeout=LONG_S)
        running = member_ids(kafka)
        with kafka.service(consumer(**quick)) as second:
            kafka.wait_until(lambda: len(member_ids(kafka)) == 2, LONG_S)
            killed = member_ids(kafka) - running
            second.restart()
            assert running <= member_ids(kafka) - killed == member_ids(kafka)


def assert_restart_expires_the_member(kafka):
    with kafka.service(consumer()) as billing:
        kafka.wait_for_group("billing", timeout=LONG_S)
        killed = member_ids(kafka)
        billing.restart()
        assert not killed & member_ids(kafka)


@pytest.mark.long
def test_restart_expires_the_member_in_a_cluster_with_files(tmp_path):
    with Cluster(1, data=tmp_path, topics=["orders"]) as kafka:
        assert_restart_expires_the_member(kafka)


@pytest.mark.long
def test_restart_expires_a_member_whose_socket_the_system_does_not_show(kafka, monkeypatch):
    monkeypatch.setattr(service_clients, "has_tcp_port", lambda pid, port: False)
    assert_restart_expires_the_member(kafka)


@pytest.mark.long
def test_restart_expires_a_static_member_in_its_first_join_and_the_dead_replica_that_it_waits_for(kafka):
    with kafka.service(consumer(session_timeout_ms=200_000)) as first:
        kafka.wait_for_group("billing", timeout=LONG_S)
        first.kill()
        with kafka.service(consumer(group_instance_id="two")) as second:
            kafka.wait_until(lambda: len(member_ids(kafka)) == 2, LONG_S)
            before = member_ids(kafka)
            second.restart()
            assert not before & member_ids(kafka)


@pytest.mark.long
def test_restart_expires_a_member_that_has_rejoined_and_waits_for_a_slow_neighbour(kafka):
    slow = Consumer({"bootstrap.servers": kafka.bootstrap_servers, "group.id": "billing", "heartbeat.interval.ms": 100})
    slow.subscribe(["orders"])
    with kafka.service(consumer(client_id="service", heartbeat_interval_ms=100)) as billing:
        kafka.wait_until(lambda: slow.poll(0.01) or len(slow.assignment()) == 1, LONG_S)
        before = member_ids(kafka)
        kafka.requests.clear()
        with kafka.service(consumer()):
            kafka.wait_until(lambda: any(each.errors for each in kafka.requests.filter(client_id="service")), LONG_S)
            billing.restart()
            assert before & member_ids(kafka) == {slow.memberid()}
    slow.close()


@pytest.mark.long
@pytest.mark.parametrize(("timeout_s", "restarts"), [(150, 1), (350, 2)])
def test_skipped_sessions_pass_only_for_the_transactions_of_the_service(kafka, timeout_s, restarts):
    def aborted():
        return [event.transactional_id for event in kafka.events if type(event).__name__ == "TransactionAborted"]

    neighbour = Producer({"bootstrap.servers": kafka.bootstrap_servers, "transactional.id": "payments"})
    neighbour.init_transactions(LONG_S)
    neighbour.begin_transaction()
    neighbour.produce("orders", b"paid")
    neighbour.flush(LONG_S)
    settings = consumer(session_timeout_ms=200_000)[-1]
    with kafka.service([sys.executable, "-c", OPENS_TRANSACTION + CONSUMER, settings, f"{timeout_s}000"]) as billing:
        for _ in range(restarts):
            kafka.wait_for_group("billing", timeout=LONG_S)
            assert aborted() == []
            billing.restart()
        assert aborted() == [line for line in billing.output.splitlines() if line.startswith("billing-")][:1]
    neighbour.commit_transaction(LONG_S)


@pytest.mark.long
def test_restart_after_a_kill_expires_a_member_whose_socket_the_system_does_not_show(kafka, monkeypatch):
    monkeypatch.setattr(service_clients, "has_tcp_port", lambda pid, port: False)
    with kafka.service(consumer()) as billing:
        kafka.wait_for_group("billing", timeout=LONG_S)
        killed = member_ids(kafka)
        billing.kill()
        billing.restart()
        assert not killed & member_ids(kafka)


def test_fault_callback_can_kill_a_service(kafka):
    with kafka.service(consumer()) as billing:
        kafka.on_fault.append(lambda _: billing.kill())
        kafka.crash(3)
        assert billing.wait(LONG_S) != 0
