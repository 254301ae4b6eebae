"""Memory does not wait for the cycle collector, and does not grow with the cluster's history."""

import gc
import tracemalloc

import pytest
from confluent_kafka import Producer

from minikafka import Cluster
from minikafka.broker.net.connection import Connection
from minikafka.cluster.internals import brokers_of
from minikafka.sim.scenario import run


@pytest.mark.long
@pytest.mark.parametrize("restores", [False, True])
def test_removed_records_are_freed_without_the_garbage_collector(restores):
    """Of 40 MB in deleted topics or restored states, less than a quarter stays."""
    with Cluster() as cluster:
        snapshot = cluster.snapshot()
        gc.disable()
        tracemalloc.start()
        try:
            for _ in range(5):
                cluster.create_topic("t")
                for _ in range(16):
                    cluster.produce("t", bytes(500_000))
                cluster.restore(snapshot) if restores else cluster.delete_topic("t")
            assert tracemalloc.get_traced_memory()[0] < 10_000_000
        finally:
            tracemalloc.stop()
            gc.enable()


@pytest.mark.wide
@pytest.mark.client
@pytest.mark.parametrize("security", [None, "sasl_ssl"])
def test_closed_connections_are_freed_without_the_garbage_collector(security):
    """The brokers' thread collects no garbage, and the application's threads may be blocked."""

    def connections():
        return sum(type(each) is Connection for each in gc.get_referrers(Connection))

    with Cluster(brokers=1, topics=["orders"], security=security) as cluster:
        gc.collect()
        gc.disable()
        try:
            before = connections()
            for _ in range(10):
                producer = Producer({**cluster.client_settings("confluent-kafka"), "log_level": 0})
                producer.produce("orders", b"one coffee")
                assert producer.flush(120) == 0
                producer.close()
            cluster.wait_until(lambda: all(each.state == "closed" for each in cluster.connections), timeout=120)
            assert connections() < before + 5
        finally:
            gc.enable()


@pytest.mark.long
def test_metadata_log_stays_short_and_a_late_broker_catches_up():
    """The broker that was down gets a snapshot in place of the deleted records."""

    async def scenario(s):
        await s.broker(3).stop()
        for _ in range(63):
            await s.cluster.create_topic("t", partitions=100, replication_factor=1)
            await s.cluster.delete_topic("t")
        await s.cluster.restart(3)
        await s.sleep(5)
        brokers = [node.broker for node in brokers_of(s.cluster).nodes.values()]
        assert len({broker.image.offset for broker in brokers}) == 1
        return min(broker.quorum.machine.log.log_start_offset for broker in brokers)

    result = run(scenario, seed=1, keep_trace=False)
    assert result.error is None, result.text()
    assert result.value >= 2000
