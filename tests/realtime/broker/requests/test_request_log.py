"""The times and offsets of a real client's requests, and which of its requests count as idle."""

import time
from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer, ShareConsumer, TopicPartition

from minikafka import Cluster, RecordedPartition, RecordedRequest
from minikafka.broker.requests.request_journal import BYTES_MAX, RECORDS_BYTES_MAX
from minikafka.broker.requests.request_log import Exchange
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.sync import async_cluster_and_thread_of

PATIENCE_S = 120


def ranges(kafka: Cluster, api: str) -> list[RecordedPartition]:
    requests = kafka.requests.filter(api=api, topic="orders")
    return [each for request in requests for each in request.partitions if each.start_offset is not None]


@pytest.mark.parametrize("size", [10, RECORDS_BYTES_MAX])
def test_requests_have_their_time_and_the_offsets_that_they_wrote_read_and_committed(size: int) -> None:
    with Cluster(brokers=1, topics={"orders": 2}) as kafka:
        config = {"bootstrap.servers": kafka.bootstrap_servers}
        producer = Producer(config | {"linger.ms": 60_000})
        producer.list_topics("orders", PATIENCE_S)
        start_ms = time.time() * 1000
        for _ in range(5):
            producer.produce("orders", b"x" * size, partition=1)
        assert producer.flush(PATIENCE_S) == 0
        assert start_ms - 3 <= kafka.requests.filter(api="Produce")[0].time_ms <= time.time() * 1000 + 3
        with closing(Consumer(config | {"group.id": "billing", "enable.auto.commit": False})) as consumer:
            consumer.assign([TopicPartition("orders", 1, 2)])
            assert len(consumer.consume(3, PATIENCE_S)) == 3
            consumer.commit(asynchronous=False)
        kafka.wait_until(lambda: ranges(kafka, "OffsetCommit"), PATIENCE_S)
        assert ranges(kafka, "Produce") == [RecordedPartition("orders", 1, 0, 5)]
        assert ranges(kafka, "Fetch") == [RecordedPartition("orders", 1, 2, 5)]
        assert ranges(kafka, "OffsetCommit") == [RecordedPartition("orders", 1, 5, 5)]


def test_share_fetch_has_the_offsets_that_it_acquired() -> None:
    with Cluster(brokers=1, topics={"orders": 1}) as kafka:
        config = {"bootstrap.servers": kafka.bootstrap_servers, "group.id": "billing"}
        with closing(ShareConsumer(config)) as consumer:
            consumer.subscribe(["orders"])
            # The second fetch follows the one that sets the start offset.
            kafka.wait_until(lambda: consumer.poll(0.05) or kafka.requests.filter(api="ShareFetch")[1:], PATIENCE_S)
            kafka.produce("orders", b"one coffee")
            kafka.wait_until(lambda: consumer.poll(0.05), PATIENCE_S)
        assert ranges(kafka, "ShareFetch") == [RecordedPartition("orders", 0, 0, 1)]


def test_each_of_many_pipelined_writes_has_only_its_own_offsets() -> None:
    with Cluster(topics={"orders": 1}) as kafka:
        producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, "batch.num.messages": 1})
        start_ms = time.time() * 1000
        for _ in range(200):
            producer.produce("orders", b"a")
        assert producer.flush(PATIENCE_S) == 0
        kafka.wait_until(lambda: len(ranges(kafka, "Produce")) == 200, PATIENCE_S)
        assert ranges(kafka, "Produce") == [RecordedPartition("orders", 0, n, n + 1) for n in range(200)]
        assert all(each.time_ms >= start_ms - 3 for each in kafka.requests.filter(api="Produce"))


def test_only_a_repeated_commit_or_refresh_with_an_error_counts_as_idle() -> None:
    with Cluster(brokers=1, topics={"orders": 1}) as kafka:
        config = {"bootstrap.servers": kafka.bootstrap_servers, "group.id": "billing"}
        with closing(Consumer(config)) as consumer:
            for offset in (1, 1, 2, 1, 1, 1):
                consumer.commit(offsets=[TopicPartition("orders", 0, offset)], asynchronous=False)
            for _ in range(20):
                assert consumer.list_topics("missing", PATIENCE_S).topics["missing"].error is not None
        journal = brokers_of(async_cluster_and_thread_of(kafka)[0]).traffic.journal
        kept = [RecordedRequest(Exchange(*entry), lambda _: None) for entry in tuple(journal.ordinary.entries)]
        assert [each.partitions[0].start_offset for each in kept if each.api == "OffsetCommit"] == [1, 2, 1]
        # The consumer has at most three connections: for the bootstrap, to the broker and to the coordinator.
        assert 1 <= len([each for each in kept if each.topics == ("missing",)]) <= 3


def test_requests_stay_within_their_limit_of_bytes() -> None:
    with Cluster(brokers=1, topics={"orders": 1}) as kafka:
        producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, "batch.num.messages": 1})
        for _ in range(1_000):
            producer.produce("orders", b"x" * 15_000)
        assert producer.flush(PATIENCE_S) == 0
        kept = ranges(kafka, "Produce")
        assert 0.9 < len(kept) * 15_000 / BYTES_MAX < 1
        assert [each.start_offset for each in kept] == [*range(kept[0].start_offset, kept[-1].end_offset)]
