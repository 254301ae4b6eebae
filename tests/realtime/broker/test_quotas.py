"""Quotas over a real socket. The throttle time in a response tells, so that no test waits for it."""

from datetime import timedelta

from minikafka import Cluster
from minikafka.core.wire.versions import ApiKey
from tests.conformance.raw_client import CLIENT_ID, RawClient

LIST_GROUPS = 16


def test_request_percentage_quota_throttles_a_client() -> None:
    with Cluster(brokers=1) as cluster, RawClient.to(cluster.bootstrap_servers) as client:
        assert client.send(LIST_GROUPS, 4).throttle_time == timedelta(0)
        cluster.set_quotas(client_id=CLIENT_ID, request_percentage=1e-9)
        assert client.send(LIST_GROUPS, 4).throttle_time == timedelta(seconds=1)


def test_clock_advance_ends_a_clients_throttle_delay() -> None:
    with Cluster(brokers=1) as cluster, RawClient.to(cluster.bootstrap_servers) as client:
        cluster.set_quotas(client_id=CLIENT_ID, controller_mutation_rate=0.001)
        topic = {"name": "a", "num_partitions": 1, "replication_factor": 1}
        fields = {"topics": [topic], "timeout": 10_000}
        throttled = client.send(ApiKey.CREATE_TOPICS, 5, **fields).throttle_time
        assert throttled > timedelta(minutes=10)
        cluster.clock.advance(throttled.total_seconds())
        assert client.send(LIST_GROUPS, 4).throttle_time == timedelta(0)
