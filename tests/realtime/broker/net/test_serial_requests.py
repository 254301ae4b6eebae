"""A connection serves one request at a time, however many the client has in flight."""

import time

import pytest

from minikafka import Cluster

confluent = pytest.importorskip("confluent_kafka")

pytestmark = pytest.mark.client


@pytest.mark.kafka(topics=["orders"])
def test_next_batch_is_not_appended_while_one_waits_for_a_follower(kafka: Cluster) -> None:
    """A producer's backlog stays out of the log, where a retry would duplicate it."""
    kafka.move_leader("orders", 0, 2)
    producer = confluent.Producer({"bootstrap.servers": kafka.bootstrap_servers})
    producer.produce("orders", b"first")
    assert producer.flush(30) == 0
    kafka.network.partition(2, 3)
    for number in range(20):
        producer.produce("orders", b"%d" % number)
        kafka.wait_until(lambda: _log_end(kafka) >= 2)
        time.sleep(0.01)
    assert _log_end(kafka) == 2
    kafka.network.heal()
    assert producer.flush(30) == 0
    assert len(kafka.records("orders")) == 21


def _log_end(kafka: Cluster) -> int:
    return kafka.describe("orders", 0).replica_states[2].log_end_offset
