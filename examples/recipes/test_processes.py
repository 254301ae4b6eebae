"""An application in a process of its own, in any language."""

import sys

import pytest

from minikafka import Cluster

BILLING = """
import os
from confluent_kafka import Consumer

servers = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer({**servers, "group.id": "billing", "auto.offset.reset": "earliest"})
consumer.subscribe(["orders"])
while True:
    if order := consumer.poll(1):
        consumer.commit(order)
"""
COMMAND = [sys.executable, "-c", BILLING]


@pytest.mark.kafka(topics=["orders"])
def test_restarted_service_continues(kafka: Cluster) -> None:
    """`restart` kills all processes of the service, and skips the session of its member."""
    with kafka.service(COMMAND) as billing:
        kafka.produce("orders", "one coffee")
        kafka.wait_consumed("billing", timeout=60)

        billing.restart()
        kafka.produce("orders", "one tea")
        kafka.wait_consumed("billing", timeout=120)


@pytest.mark.kafka(topics={"orders": 2})
def test_killed_member_is_replaced(kafka: Cluster) -> None:
    """A killed member keeps its partitions until its session of 45 seconds ends."""
    with kafka.service(COMMAND), kafka.service(COMMAND) as second:
        kafka.wait_for_group("billing", members=2, timeout=60)
        second.kill()
        assert len(kafka.group("billing").members) == 2

        kafka.clock.advance(seconds=46)
        kafka.wait_for_group("billing", members=1, timeout=60)
        for partition in range(2):
            kafka.produce("orders", "one coffee", partition=partition)
        kafka.wait_consumed("billing", timeout=60)
