"""Real consumers with librdkafka's default client id get right answers under the consumer protocol."""

import threading
from contextlib import ExitStack, contextmanager

import pytest
from confluent_kafka import Consumer

from minikafka import Cluster
from tests.support.patience import PATIENCE_S

pytestmark = pytest.mark.client


@contextmanager
def service(kafka, group, reset, *, is_paused=False):
    settings = {"group.id": group, "auto.offset.reset": reset, "group.protocol": "consumer", "log_level": 0}
    settings |= {"auto.commit.interval.ms": 100}
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, **settings})
    stop = threading.Event()

    def pause(_, partitions):
        consumer.incremental_assign(partitions)
        consumer.pause(partitions)

    def run():
        while not stop.is_set():
            consumer.poll(0.02)

    consumer.subscribe(["orders"], **({"on_assign": pause} if is_paused else {}))
    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
        consumer.close()


@pytest.mark.long
def test_members_that_hand_partitions_over_while_they_start_keep_their_groups():
    with Cluster(1, topics={"orders": 3}) as kafka, ExitStack() as stack:
        kafka.produce("orders", "old", partition=0)
        for group, reset in [("alerts", "latest"), ("archive", "earliest")] * 2:
            stack.enter_context(service(kafka, group, reset))
        for group in ("alerts", "archive"):
            kafka.wait_for_group(group, 2, timeout=PATIENCE_S)
        kafka.produce("orders", "new", partition=0)
        for group in ("alerts", "archive"):
            kafka.wait_consumed(group, timeout=PATIENCE_S)
        assert kafka.missed_records("archive") == []
        assert [(each.start_offset, each.end_offset) for each in kafka.missed_records("alerts")] == [(0, 1)]


@pytest.mark.long
def test_group_starts_beside_a_namesake_that_has_just_paused():
    with Cluster(1, topics={"orders": 3}) as kafka, service(kafka, "idle", "earliest", is_paused=True):
        kafka.wait_until(lambda: kafka.requests.filter(api="OffsetFetch"), timeout=PATIENCE_S)
        with service(kafka, "billing", "latest"):
            kafka.wait_for_group("billing", timeout=PATIENCE_S)
            kafka.produce("orders", "new")
            kafka.wait_consumed("billing", timeout=PATIENCE_S)
            assert kafka.missed_records("billing") == []


@pytest.mark.long
def test_three_members_that_start_together_at_latest_miss_only_the_old_records():
    """librdkafka begins to fetch some partitions after it has handed them over."""
    with Cluster(3, topics={"orders": 50}) as kafka, ExitStack() as stack:
        for partition in range(50):
            kafka.produce("orders", "old", partition=partition)
        for _ in range(3):
            stack.enter_context(service(kafka, "alerts", "latest"))
        kafka.wait_for_group("alerts", 3, timeout=PATIENCE_S)
        for partition in range(50):
            kafka.produce("orders", "new", partition=partition)
        kafka.wait_consumed("alerts", timeout=PATIENCE_S)
        missed = [(each.partition, each.end_offset, each.reason) for each in kafka.missed_records("alerts")]
        assert missed == [(partition, 1, "latest") for partition in range(50)]
