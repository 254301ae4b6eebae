"""Connects get no answer after `network.drop_connects`, and after a power loss."""

import asyncio

import pytest
from confluent_kafka import Producer

from minikafka import Cluster
from minikafka.broker.net.socket_server import ListenBacklogFiller
from minikafka.system import IS_LINUX
from tests.realtime.cluster.faults.test_disconnect import connected, outcome
from tests.realtime.cluster.listeners.test_load_balancer import reached
from tests.support.both_worlds import in_both, on_sockets

on_linux = pytest.mark.skipif(not IS_LINUX, reason="other systems accept the connect")


async def unanswered(cluster, broker):
    """Return a connect that has neither succeeded nor failed. Load cannot end it."""
    host, port = cluster.bootstrap_servers.split(",")[broker - 1].rsplit(":", 1)
    connect = asyncio.ensure_future(asyncio.open_connection(host, int(port)))
    await asyncio.wait([connect], timeout=0.2)
    assert not connect.done()
    return connect


@pytest.mark.wide
@on_linux
@in_both
def test_drop_connects_fault_stalls_only_new_connections_until_heal(run):

    async def body(cluster):
        old = await connected(cluster, "shop")
        for _ in range(2):
            cluster.network.drop_connects(1)
        connect = await unanswered(cluster, 1)
        assert await outcome(old, "shop") == "works"
        assert await reached(cluster) == 2
        await cluster.create_topic("orders", partitions=2)
        for partition in (0, 1):
            await cluster.produce("orders", b"x", partition=partition)
        cluster.network.heal()
        new = await connect
        assert await outcome(new, "shop") == "works"
        for _, writer in (old, new):
            writer.close()

    run(body, brokers=2)


@pytest.mark.long
@on_linux
@in_both
def test_connect_hangs_after_a_power_loss_and_is_refused_after_a_kill(run):
    """`heal` does not bring the power back, and the fault ends with the process."""

    async def body(cluster):
        await cluster.crash(2, "power")
        cluster.network.heal()
        (await unanswered(cluster, 2)).cancel()
        with pytest.raises(RuntimeError, match="broker 2 is not running"):
            cluster.network.drop_connects(2)
        await cluster.restart(2)
        cluster.network.drop_connects(2)  # before the broker accepts clients
        await cluster.wait_until(lambda: cluster._nodes[2].broker.lifecycle.is_unfenced, 120)
        await cluster._nodes[2].run_in_broker_context(cluster._nodes[2]._open_client_listeners())
        (await unanswered(cluster, 2)).cancel()
        await cluster.crash(2)
        with pytest.raises(ConnectionRefusedError):
            await connected(cluster, "shop", 2)
        await cluster.restart(2)
        await cluster.wait_until(lambda: cluster._nodes[2].client_servers[0].is_accepting, 120)
        (await connected(cluster, "shop", 2))[1].close()

    run(body, brokers=2)


@on_linux
@pytest.mark.parametrize("host", ["", "0.0.0.0", "localhost"])
def test_drop_connects_fault_works_for_wildcard_and_named_listen_hosts(host):
    """A listener may have a socket for both families, or one for each."""

    async def body(cluster):
        cluster.network.drop_connects(1)
        (await unanswered(cluster, 1)).cancel()
        cluster.network.heal()
        (await connected(cluster, "shop"))[1].close()

    on_sockets(body, brokers=1, host=host)


def test_drop_connects_fault_outside_linux_accepts_connections_but_answers_only_after_heal(monkeypatch):
    """The request is answered after `heal`, and not after the end of a pause."""
    monkeypatch.setattr(ListenBacklogFiller, "is_supported", lambda _: False)

    async def body(cluster):
        cluster.network.drop_connects(1)
        asked = asyncio.ensure_future(connected(cluster, "shop"))
        await cluster.wait_until(lambda: cluster._nodes[1].client_servers[0].connections)
        cluster.pause(1)
        cluster.resume(1)
        await asyncio.wait([asked], timeout=0.2)
        assert not asked.done()
        cluster.network.heal()
        (await asked)[1].close()

    on_sockets(body, brokers=1)


@pytest.mark.long
@on_linux
def test_librdkafka_reports_its_connection_timeout(capfd):
    """The client is still in its state CONNECT, so the TCP handshake has not ended."""
    with Cluster(1) as cluster:
        cluster.create_topic("orders")
        cluster.network.drop_connects(1)
        producer = Producer(
            {"bootstrap.servers": cluster.bootstrap_servers, "socket.connection.setup.timeout.ms": 1000}
        )
        producer.produce("orders", b"x")
        cluster.wait_until(lambda: "timed out in state CONNECT" in capfd.readouterr().err, 60)
        cluster.network.heal()
        assert producer.flush(120) == 0
