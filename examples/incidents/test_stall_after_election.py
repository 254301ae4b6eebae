"""A consumer stalls after its first batch if the backlog is older than the last election.

Source: https://github.com/dpkp/kafka-python/issues/3106
Fails: kafka-python 3.0.5, with `the consumer repeats OffsetForLeaderEpoch`
Passes: kafka-python 3.0.6
"""

import itertools
import statistics
import time

import pytest
from kafka import KafkaConsumer

from minikafka import FaultRule


@pytest.mark.kafka(topics=["orders"])
def test_backlog_of_an_earlier_leader_is_read(kafka):
    """Lesson: A new test cluster has had no election, and production has had many. Move the
    leader before the consumer starts.
    """
    kafka.move_leader("orders", 0, to=1)
    for _ in range(20):
        kafka.produce("orders", b"coffee")
    kafka.move_leader("orders", 0, to=2)
    kafka.faults.add(FaultRule("OffsetForLeaderEpoch", delay=0.2))  # as over a network

    settings = {"auto_offset_reset": "earliest", "consumer_timeout_ms": 60_000}
    settings["max_partition_fetch_bytes"] = 1  # one batch for each fetch
    consumer = KafkaConsumer("orders", **kafka.client_settings("kafka-python"), **settings)
    deadline = time.monotonic() + 60  # the consumer's own timeout starts again with each record
    in_time = itertools.takewhile(lambda _: time.monotonic() < deadline, consumer)
    offsets = [order.offset for order in itertools.islice(in_time, 20)]

    api = statistics.mode(request.api for request in kafka.requests)
    assert offsets == list(range(20)), f"the consumer repeats {api}"
    consumer.close()
