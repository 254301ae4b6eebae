"""The missed records of a group follow snapshots, restarts from a folder, and reach the HTTP API."""

import json
from contextlib import closing
from urllib.request import urlopen

import pytest
from confluent_kafka import Consumer

from minikafka import Cluster, HttpServer
from tests.support.patience import PATIENCE_S

pytestmark = pytest.mark.client


def consumer(kafka):
    settings = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False, "log_level": 0}
    service = Consumer(kafka.client_settings("confluent-kafka") | settings | {"fetch.wait.max.ms": 50})
    service.subscribe(["orders"])
    return closing(service)


def consume(service, count):
    for _ in range(count):
        service.commit(service.poll(PATIENCE_S), asynchronous=False)


def commit_two_of_five(kafka):
    kafka.create_topic("orders", config={"retention.ms": 3_600_000})
    kafka.produce("orders", ["old"] * 5)
    with consumer(kafka) as service:
        consume(service, 2)


def missed(kafka):
    return [(each.start_offset, each.end_offset, each.reason) for each in kafka.missed_records("billing")]


def test_restore_goes_back_to_the_gaps_of_its_snapshot():
    with Cluster(1) as kafka:
        commit_two_of_five(kafka)
        before = kafka.snapshot()
        kafka.clock.advance(hours=2)
        after = kafka.snapshot()
        for snapshot, expected in [(before, []), (after, [(2, 5, "retention")]), (before, [])]:
            kafka.restore(snapshot)
            assert missed(kafka) == expected
        with consumer(kafka) as service:
            consume(service, 3)
        assert missed(kafka) == []


def test_consumer_that_continues_over_restores_misses_nothing():
    with Cluster(1, topics=["orders"]) as kafka, consumer(kafka) as service:
        kafka.produce("orders", "kept")
        consume(service, 1)
        snapshot = kafka.snapshot()
        for _ in range(3):
            kafka.produce("orders", ["undone"] * 2)
            consume(service, 2)
            assert missed(kafka) == []
            kafka.restore(snapshot, keep_clients=True)
            kafka.wait_consumed("billing", PATIENCE_S)


def test_start_from_a_folder_begins_at_the_stored_offsets(tmp_path):
    with Cluster(1, data=tmp_path) as kafka:
        commit_two_of_five(kafka)
    with Cluster(1, data=tmp_path) as kafka:
        kafka.wait_until(lambda: kafka.missed_records("billing") == [], PATIENCE_S)
        topics = [{"name": "orders", "partitions": [{"partition_index": 0, "offset": 4}]}]
        kafka.client().call(1, "DeleteRecords", 2, {"topics": topics, "timeout": 5_000})
        assert missed(kafka) == [(2, 4, "delete-records")]


def test_route_has_the_ranges_with_their_causes():
    with Cluster(1) as kafka, HttpServer(kafka, port=0) as server:
        commit_two_of_five(kafka)
        kafka.clock.advance(hours=2)
        with urlopen(f"{server.url}/v1/groups/missed?group=billing") as response:
            body = json.load(response)
    (found,) = body.pop("missed")
    assert "retention deleted them" in found.pop("cause")
    place = {"topic": "orders", "partition": 0, "start_offset": 2, "end_offset": 5}
    assert found == {**place, "reason": "retention", "was_sent": True}
    assert body == {"group": "billing", "uncertain": [], "uncertainty": None, "offline": []}
