"""`cluster.load_balancer` outlives the brokers and their addresses."""

import asyncio
import socket

import pytest
from confluent_kafka import Producer

from minikafka import AsyncCluster, Cluster
from tests.realtime.cluster.faults.test_disconnect import outcome
from tests.support.both_worlds import in_both, producing
from tests.support.http_api import serving


async def reached(cluster):
    """Return the broker that answers a new connection, or None."""
    host, port = cluster.load_balancer.split(":")
    try:
        streams = await asyncio.open_connection(host, int(port))
    except ConnectionError:
        return None
    works = await outcome(streams, "shop") == "works"
    streams[1].close()
    return cluster.requests[-1].broker if works else None


@pytest.mark.long
@in_both
def test_load_balancer_distributes_connections_round_robin_over_running_brokers(run):
    """New brokers and new ports count, and without a broker the connection ends."""

    async def body(cluster):
        assert [await reached(cluster) for _ in range(4)] == [1, 2, 3, 1]
        await cluster.crash(2, "power")
        assert [await reached(cluster) for _ in range(2)] == [3, 1]
        for broker in (1, 3):
            await cluster.crash(broker)
        assert await reached(cluster) is None
        for broker in cluster.brokers:
            await cluster.restart(broker, port=0)
        await cluster.wait_until(
            lambda: all(node.client_servers[0].is_accepting for node in cluster._nodes.values()), 120
        )
        await cluster.create_topic("orders")
        async with producing(cluster.load_balancer) as producer:
            await producer.send_and_wait("orders", b"1")

    run(body)


@pytest.mark.long
def test_librdkafka_rebootstraps_over_tls_via_the_load_balancer_after_a_broker_changes_port():
    """All addresses that the client has learnt are gone (KIP-899)."""
    with Cluster(1, security="ssl") as cluster:
        cluster.create_topic("orders")
        settings = cluster.client_settings("confluent-kafka")
        producer = Producer({**settings, "bootstrap.servers": cluster.load_balancer})
        for value in (b"old", b"new"):
            producer.produce("orders", value)
            assert producer.flush(120) == 0
            cluster.stop(1)
            cluster.restart(1, port=0)
        assert [each.value for each in cluster.wait_for_records("orders", 2)] == [b"old", b"new"]


async def test_load_balancer_listens_only_while_the_cluster_runs():
    with pytest.raises(RuntimeError, match="not started"):
        _ = AsyncCluster().load_balancer
    async with serving() as api:
        address = (await api.post("/v1/cluster/load-balancer")).value["bootstrap_servers"]
        assert address == api.cluster.load_balancer
        assert await reached(api.cluster) == 1
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.1", int(address.split(":")[1])))
    with pytest.raises(RuntimeError, match="closed"):
        _ = api.cluster.load_balancer
