"""Four incidents that users of Kafka have reported. The first three lines of each failure name its cause."""

import time
from contextlib import contextmanager

import pytest
from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewPartitions
from kafka import KafkaConsumer

from minikafka import Cluster
from tests.support.patience import PATIENCE_S

pytestmark = pytest.mark.client

DAY_MS = 86_400_000


@pytest.fixture
def cluster():
    with Cluster(1, topics=["events"]) as started:
        yield started


@contextmanager
def sink(cluster, reset="earliest"):
    settings = {"group.id": "sink", "auto.offset.reset": reset, "enable.auto.commit": False, "log_level": 0}
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap_servers, "allow.auto.create.topics": False, **settings})
    consumer.subscribe(["events"])
    try:
        yield consumer
    finally:
        consumer.close()


def handle_until(cluster, consumer, last):
    """Return the values that a consumer gets up to this one, and commit them."""
    values = []

    def has_last():
        while (message := consumer.poll(0.05)) is not None:
            values.extend([] if message.error() else [message.value()])
        return last in values

    cluster.wait_until(has_last, PATIENCE_S)
    consumer.commit(asynchronous=False)
    return values


def beginning_of_failure(wait, *arguments):
    with pytest.raises(TimeoutError) as timeout:
        wait(*arguments, timeout=0)
    return "\n".join(str(timeout.value).splitlines()[:3])


def test_backfill_with_old_timestamps_is_deleted_before_the_sink_reads_it(cluster):
    """openmeterio/openmeter#5005."""
    month_ago_ms = time.time_ns() // 10**6 - 30 * DAY_MS

    def backfill(*values):
        producer = Producer({"bootstrap.servers": cluster.bootstrap_servers})
        for value in values:
            producer.produce("events", value, timestamp=month_ago_ms)
        assert producer.flush(PATIENCE_S) == 0

    with sink(cluster) as consumer:
        backfill(b"first")
        handle_until(cluster, consumer, b"first")
    backfill(*[b"unread"] * 5)
    cluster.clock.advance(minutes=6)
    cluster.produce("events", b"today")
    with sink(cluster) as consumer:
        assert handle_until(cluster, consumer, b"today") == [b"today"]
    assert cluster.group("sink").lag == 0
    assert "events-0 (offsets 1 to 5): retention" in beginning_of_failure(cluster.wait_consumed, "sink")
    assert "older than retention.ms=604800000" in beginning_of_failure(cluster.wait_for_records, "events", 7)


def test_running_consumer_keeps_its_position_in_a_topic_that_was_created_again(cluster):
    """strimzi/strimzi-kafka-operator#9269."""
    with sink(cluster) as consumer:
        cluster.produce("events", [f"old {number}" for number in range(10)])
        handle_until(cluster, consumer, b"old 9")
        # A fetch that met the short log would reset the position.
        refusal = cluster.faults.fail_next("Fetch", "REPLICA_NOT_AVAILABLE", times=10**6)
        cluster.wait_until(lambda: refusal.firings, PATIENCE_S)
        cluster.delete_topic("events")
        cluster.create_topic("events")
        cluster.produce("events", [f"new {number}" for number in range(15)])
        cluster.faults.clear()
        assert len(handle_until(cluster, consumer, b"new 14")) == 5
    (gap,) = cluster.missed_records("sink")
    assert gap.reason == "recreated"
    assert f"events-0 (offsets 0 to 9): {gap.cause}" in beginning_of_failure(cluster.wait_consumed, "sink")


def test_group_at_latest_skips_the_first_records_of_a_new_partition(cluster):
    """IBM/sarama#1739."""

    def receive_new_record(partition):
        with sink(cluster, "latest") as consumer:
            cluster.wait_until(lambda: consumer.poll(0.05) is None and consumer.assignment(), PATIENCE_S)
            cluster.wait_for_group("sink", timeout=PATIENCE_S)
            cluster.produce("events", b"seen", partition=partition)
            assert handle_until(cluster, consumer, b"seen") == [b"seen"]

    receive_new_record(0)
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap_servers})
    admin.create_partitions([NewPartitions("events", 2)])["events"].result(PATIENCE_S)
    del admin
    cluster.wait_until(lambda: cluster.leader("events", 1), PATIENCE_S)
    cluster.produce("events", [b"early"] * 3, partition=1)
    receive_new_record(1)
    (gap,) = cluster.missed_records("sink")
    assert gap.reason == "new-partition"
    assert f"events-1 (offsets 0 to 2): {gap.cause}" in beginning_of_failure(cluster.wait_consumed, "sink")


def test_slow_handler_gets_the_same_records_again(cluster):
    """dpkp/kafka-python#2065."""
    cluster.produce("events", [b"job"] * 10)
    timing = {"max_poll_interval_ms": 2_000, "heartbeat_interval_ms": 200, "session_timeout_ms": 6_000}
    consumer = KafkaConsumer(
        "events", bootstrap_servers=cluster.bootstrap_server, group_id="sink", auto_offset_reset="earliest", **timing
    )
    try:
        for _ in range(2):
            cluster.wait_until(lambda: consumer.poll(100), PATIENCE_S)
            cluster.wait_until(lambda: not cluster.group("sink").members, PATIENCE_S)  # the handler takes this long
        beginning = beginning_of_failure(cluster.wait_consumed, "sink")
    finally:
        consumer.close(autocommit=False)
    assert "was sent the same records again, in events-0 (offsets 0 to 9)" in beginning
    assert "max.poll.interval.ms" in beginning
