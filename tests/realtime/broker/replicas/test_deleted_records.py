"""A cluster that keeps deleting its records runs without end in bounded memory and disk space."""

import tempfile

import pytest

from minikafka import Cluster
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.sync import async_cluster_and_thread_of
from tests.conformance.kafka import fast_folder

LIMIT_BYTES = 2_000_000
VALUE = bytes(100_000)
RECORDS_PER_ROUND = 5
ROUNDS = 100 * LIMIT_BYTES // (RECORDS_PER_ROUND * len(VALUE))
CONFIG = {
    "log.memory.max.bytes": LIMIT_BYTES,
    "log.retention.check.interval.ms": 20,
    "log.initial.task.delay.ms": 0,
}
TOPICS = {"expiring": {"retention.ms": 1}, "emptied": {}, "trimmed": {}}


def stored_bytes(cluster: Cluster) -> int:
    """Return the size of all files of the fullest broker."""
    inner, thread = async_cluster_and_thread_of(cluster)
    disks = [brokers_of(inner).hosting.readable_disk(broker) for broker in cluster.brokers]
    return thread.call(lambda: max(sum(map(disk.size, disk.list(""))) for disk in disks))


def delete_records(cluster: Cluster, topic: str, offset: int) -> None:
    partitions = [{"partition_index": 0, "offset": offset}]
    request = {"topics": [{"name": topic, "partitions": partitions}], "timeout": 300_000}
    response = cluster.client().call(cluster.leader(topic, 0), "DeleteRecords", 2, request)
    assert response.topics[0].partitions[0].error_code == 0


@pytest.mark.long
@pytest.mark.parametrize("has_folder", [False, True])
@pytest.mark.sampled(2)
def test_cluster_writes_and_deletes_100_times_its_memory_limit(has_folder: bool) -> None:
    sizes = []
    with (
        tempfile.TemporaryDirectory(dir=fast_folder()) as folder,  # each deletion flushes several files
        Cluster(config=CONFIG, topics=TOPICS, data=folder if has_folder else None) as cluster,
    ):
        for number in range(ROUNDS):
            topic = list(TOPICS)[number % 3]
            broker = number // 25 % 3 + 1
            if number % 50 == 0:
                cluster.stop(broker)
                cluster.restart(broker)
                cluster.wait_in_sync()
            elif number % 25 == 0:
                cluster.move_leader(topic, 0, to=broker)
            for _ in range(RECORDS_PER_ROUND):
                cluster.produce(topic, VALUE)
            if topic == "expiring":
                cluster.wait_until(lambda: not cluster.records("expiring"))
            else:
                end = (number // 3 + 1) * RECORDS_PER_ROUND - (topic == "trimmed")
                delete_records(cluster, topic, end)
            sizes.append(stored_bytes(cluster))
        assert len(cluster.records("trimmed")) == 1
    assert max(sizes) < LIMIT_BYTES / 2
