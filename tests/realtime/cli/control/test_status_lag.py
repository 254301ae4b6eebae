"""`minikafka status` shows the same lag as `minikafka groups describe`."""

from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from minikafka.cli import main
from tests.support.patience import until
from tests.support.running_up import running

pytestmark = [pytest.mark.client, pytest.mark.long]


def test_status_counts_partitions_without_a_commit_in_the_lag(capsys):
    with running("--topic", "orders:2") as up:
        producer = Producer({"bootstrap.servers": up.bootstrap})
        for partition in [0] + [1] * 8:
            producer.produce("orders", "tea", partition=partition)
        producer.flush()
        with closing(Consumer({"bootstrap.servers": up.bootstrap, "group.id": "billing"})) as consumer:
            consumer.subscribe(["orders"])
            until(lambda: consumer.poll(0) is None and consumer.assignment(), "an assignment")
            consumer.commit(offsets=[TopicPartition("orders", 0, 1)], asynchronous=False)
        assert main(["status", "--http", up.url]) == 0
        assert "state=Empty lag=8" in capsys.readouterr().out
