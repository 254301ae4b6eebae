"""A snapshot has the reasons of its duplicates, and a restore takes back the later ones."""

import pytest
from confluent_kafka import Producer

from minikafka import Cluster

pytestmark = pytest.mark.client


@pytest.mark.parametrize("restarts", [False, True])
def test_reasons_follow_a_restore(restarts):
    with Cluster(brokers=1, topics=["orders"]) as kafka:

        def write_twice(value):
            producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, "client.id": value, "log_level": 0})
            kafka.lose_response("Produce")
            producer.produce("orders", value)
            assert producer.flush(60) == 0

        write_twice("tea")
        assert kafka.summary().count("sent 1 Produce request") == 2
        snapshot = kafka.snapshot()
        write_twice("pie")
        if restarts:
            kafka.crash(1)
        kafka.restore(snapshot)
        kafka.produce("orders", "jam")
        kafka.produce("orders", "jam")
        seen = [(each.record.offset, each.client_id, each.reason) for each in kafka.duplicate_records("orders")]
        assert seen == [(1, "tea", "unacknowledged"), (3, "minikafka-client", "sent-again")]
        assert kafka.summary().startswith("client tea wrote 1 duplicate to orders-0 (offset 1)")
