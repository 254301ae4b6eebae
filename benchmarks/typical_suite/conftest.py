"""Gives each test a new cluster of the system that the variable BENCH_SYSTEM names, with two topics."""

import os
from collections.abc import Iterator

import pytest

from minikafka import Cluster

SYSTEM = os.environ["BENCH_SYSTEM"]
TOPICS = ("orders", "invoices")
PARTITIONS = 2


def _mock() -> Iterator[str]:
    from benchmarks.mock_server import POINTER, library_path, load, start_mock

    path = library_path()
    assert path is not None
    library = load(path)
    handle, cluster = start_mock(library)
    for topic in TOPICS:
        library.rd_kafka_mock_topic_create(cluster, topic.encode(), PARTITIONS, 3)
    yield library.rd_kafka_mock_cluster_bootstraps(cluster).decode()
    library.rd_kafka_destroy(POINTER(handle))


def _tansu() -> Iterator[str]:
    from confluent_kafka.admin import AdminClient
    from confluent_kafka.cimpl import NewTopic

    from benchmarks.systems import ALL

    with ALL["tansu"].running() as tansu:
        admin = AdminClient({"bootstrap.servers": tansu.bootstrap, "log_level": 0})
        for created in admin.create_topics([NewTopic(topic, PARTITIONS, 1) for topic in TOPICS]).values():
            created.result()
        yield tansu.bootstrap
        tansu.process.kill()


@pytest.fixture
def cluster(request: pytest.FixtureRequest) -> Cluster:
    """The cluster of a test that needs more than Kafka's protocol."""
    if SYSTEM != "minikafka":
        pytest.skip("needs minikafka")
    kafka: Cluster = request.getfixturevalue("kafka")
    for topic in TOPICS:
        kafka.create_topic(topic, partitions=PARTITIONS)
    return kafka


@pytest.fixture
def servers(request: pytest.FixtureRequest) -> Iterator[str]:
    """The bootstrap servers."""
    if SYSTEM == "minikafka":
        yield request.getfixturevalue("cluster").bootstrap_servers
    else:
        yield from {"mock": _mock, "tansu": _tansu}[SYSTEM]()
