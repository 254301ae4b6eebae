"""A test with a fault, for a Python in which minikafka cannot be installed.

    minikafka run --port 0 --topic orders -- pytest test_crash.py

The command starts the cluster, and the test controls it through the HTTP API. The file does not import minikafka.
"""

import json
import os
from contextlib import closing
from urllib.request import Request, urlopen

import pytest
from confluent_kafka import Consumer, Producer


def post(path, **body):
    """Send a request to the cluster's HTTP API, and return the response."""
    url = os.environ["MINIKAFKA_HTTP"] + path
    with urlopen(Request(url, json.dumps(body).encode(), {"Content-Type": "application/json"})) as response:
        return json.load(response)


@pytest.fixture
def servers():
    """Provide the brokers' addresses, and undo the test's records, groups and faults afterwards."""
    snapshot = post("/v1/snapshots")
    yield {"bootstrap.servers": os.environ["MINIKAFKA_BOOTSTRAP_SERVERS"]}
    post(f"/v1/snapshots/{snapshot['id']}/restore")


def test_order_arrives_after_its_leader_has_crashed(servers):
    """The producer finds the new leader by itself."""
    post("/v1/cluster/move-leader", topic="orders", partition=0, to=2)
    post("/v1/brokers/2/crash")

    producer = Producer({**servers, "enable.idempotence": True})
    producer.produce("orders", b"one coffee", partition=0)
    assert producer.flush(30) == 0

    with closing(Consumer({**servers, "group.id": "billing", "auto.offset.reset": "earliest"})) as consumer:
        consumer.subscribe(["orders"])
        assert consumer.poll(30).value() == b"one coffee"
