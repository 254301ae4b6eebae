"""Advances of the clock, seen by consumers in processes of their own."""

import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from minikafka import Cluster
from tests.support.patience import until

PARTITIONS = 4
SESSION_S = 45
"""The default session timeout of the client."""

APP = """
import sys
from confluent_kafka import Consumer
consumer = Consumer({"bootstrap.servers": sys.argv[1], "group.id": "g", "client.id": sys.argv[2]})
consumer.subscribe(["orders"])
while True:
    consumer.poll(0.1)
"""

pytestmark = [pytest.mark.client, pytest.mark.kafka(brokers=3, topics={"orders": PARTITIONS})]


@pytest.fixture
def consumers(kafka: Cluster) -> Iterator[dict[str, subprocess.Popen[bytes]]]:
    """Start two consumers of group `g`, which are killed at the end."""
    pytest.importorskip("confluent_kafka")
    with ExitStack() as stack:
        running = {}
        for name in ("first", "second"):
            command = [sys.executable, "-c", APP, kafka.bootstrap_servers, name]
            running[name] = stack.enter_context(subprocess.Popen(command))
            stack.callback(running[name].kill)
        yield running


def assigned(kafka: Cluster) -> dict[str, int]:
    """Return how many partitions each member of the group has, by client id."""
    from confluent_kafka.admin import AdminClient

    admin = AdminClient({"bootstrap.servers": kafka.bootstrap_servers})
    group = admin.describe_consumer_groups(["g"])["g"].result()
    return {member.client_id: len(member.assignment.topic_partitions) for member in group.members}


@pytest.mark.long
def test_killed_consumer_loses_its_partitions_and_a_live_one_takes_over(
    kafka: Cluster, consumers: dict[str, subprocess.Popen[bytes]]
) -> None:
    """A live consumer keeps its session, because it would have sent heartbeats."""
    until(lambda: assigned(kafka) == {"first": 2, "second": 2}, "both consumers have partitions")
    kafka.clock.advance(SESSION_S + 1)
    assert set(assigned(kafka)) == {"first", "second"}
    consumers["first"].kill()
    consumers["first"].wait()
    kafka.clock.advance(SESSION_S + 1)
    assert set(assigned(kafka)) == {"second"}
    until(lambda: assigned(kafka) == {"second": PARTITIONS}, "the live consumer has them all")


@pytest.mark.long
def test_live_consumer_survives_a_rebalance_that_begins_in_a_clock_advance(
    kafka: Cluster, consumers: dict[str, subprocess.Popen[bytes]]
) -> None:
    """The rebalance timeout would pass, too, before the consumer can join again."""
    until(lambda: assigned(kafka) == {"first": 2, "second": 2}, "both consumers have partitions")
    consumers["first"].kill()
    consumers["first"].wait()
    kafka.clock.advance(days=1)
    assert set(assigned(kafka)) == {"second"}
    until(lambda: assigned(kafka) == {"second": PARTITIONS}, "the live consumer has them all")


def test_open_transaction_is_aborted_after_its_timeout(kafka: Cluster) -> None:
    """Until then it hides later records from consumers with read_committed."""
    confluent_kafka = pytest.importorskip("confluent_kafka")
    producer = confluent_kafka.Producer(
        {"bootstrap.servers": kafka.bootstrap_servers, "transactional.id": "t", "transaction.timeout.ms": 60_000}
    )
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce("orders", b"open", partition=0)
    producer.flush()
    kafka.client().produce("orders", 0, [b"later"])
    kafka.clock.advance(50)
    assert kafka.records("orders") == []
    kafka.clock.advance(11)
    assert [record.value for record in kafka.records("orders")] == [b"later"]
