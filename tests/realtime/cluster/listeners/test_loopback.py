"""Default listeners accept both loopback addresses, and only once the cluster is ready."""

import asyncio
import errno
import socket
from contextlib import suppress
from typing import Any

import pytest

from minikafka import AsyncCluster
from minikafka.broker.net.listening import has_ipv6_loopback
from minikafka.cluster.internals import brokers_of, schema_registry_of
from minikafka.http.server import HttpServer
from minikafka.unpatched import sockets

pytestmark = pytest.mark.realtime
needs_ipv6 = pytest.mark.skipif(not has_ipv6_loopback(), reason="this machine has no ::1")
BOTH = ["127.0.0.1", "::1"]


async def accepting(address: str, hosts: list[str] = BOTH) -> list[str]:
    """Return the hosts on which the port of an address accepts a connection."""
    accepted = []
    for host in hosts:
        with suppress(ConnectionRefusedError):
            _, writer = await asyncio.open_connection(host, address.rpartition(":")[2])
            writer.close()
            await writer.wait_closed()
            accepted.append(host)
    return accepted


@needs_ipv6
async def test_every_listener_accepts_ipv4_and_ipv6_loopback_after_faults() -> None:
    async with AsyncCluster(schema_registry=True) as cluster, HttpServer(cluster) as server:
        brokers = cluster.bootstrap_servers.split(",")
        await cluster.crash(2)
        assert await accepting(brokers[1]) == []
        await cluster.restart(2)
        node = brokers_of(cluster).nodes[2]
        await node.wait_until_ready(node.time.time() + 60)
        node.drop_connects()
        node.stop_dropping_connects()
        await cluster.stop_schema_registry()
        await cluster.start_schema_registry()
        for address in (*brokers, server.url, cluster.schema_registry_url, cluster.load_balancer):
            assert await accepting(address) == BOTH, address


@needs_ipv6
async def test_cluster_starts_with_a_warning_if_its_port_is_taken_only_on_ipv6(caplog) -> None:
    with socket.create_server(("127.0.0.1", 0)) as reserved:
        port = reserved.getsockname()[1]
        other = socket.create_server(("::1", port), family=socket.AF_INET6)
    with other:
        async with AsyncCluster(1, port=port) as cluster:
            assert await accepting(cluster.bootstrap_servers, BOTH[:1]) == BOTH[:1]
    assert f"port {port} on ::1" in caplog.text


@needs_ipv6
async def test_localhost_is_refused_if_its_port_is_taken_on_ipv6() -> None:
    """Clients would get that name, and reach the other program."""
    with socket.create_server(("127.0.0.1", 0)) as reserved:
        port = reserved.getsockname()[1]
        other = socket.create_server(("::1", port), family=socket.AF_INET6)
    with other, pytest.raises(OSError, match="in use"):
        async with AsyncCluster(1, host="localhost", port=port):
            pass


async def test_cluster_starts_without_ipv6(monkeypatch: pytest.MonkeyPatch) -> None:
    bind = socket.socket.bind

    def bind_only_ipv4(self: socket.socket, address: Any) -> None:
        if self.family == socket.AF_INET6:
            raise OSError(errno.EADDRNOTAVAIL, "Cannot assign requested address")
        bind(self, address)

    monkeypatch.setattr(sockets.socket.socket, "bind", bind_only_ipv4)
    async with AsyncCluster(1, schema_registry=True) as cluster:
        for address in (cluster.bootstrap_servers, cluster.schema_registry_url):
            assert await accepting(address, BOTH[:1]) == BOTH[:1]


async def test_brokers_refuse_clients_until_topics_and_registry_are_ready() -> None:
    cluster = AsyncCluster(1, schema_registry=True)
    seen = []

    async def try_to_connect() -> None:
        seen.append(await accepting(cluster.bootstrap_servers, BOTH[:1]))

    async def start_registry(registry: Any) -> None:
        await try_to_connect()
        await registry.start()

    brokers_of(cluster).before_clients = try_to_connect
    schema_registry_of(cluster).listen = start_registry
    async with cluster:
        await try_to_connect()
    assert seen == [[], [], ["127.0.0.1"]]
