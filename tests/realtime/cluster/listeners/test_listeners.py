"""Where brokers listen, and which addresses clients get, over real sockets."""

import socket

import pytest

from minikafka import AsyncCluster
from minikafka.cluster.client.connection import ClientConnection
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey
from tests.support.processes import free_ports


def has_ipv6() -> bool:
    """Return True if this machine has the IPv6 loopback address."""
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


needs_ipv6 = pytest.mark.skipif(not has_ipv6(), reason="this machine has no IPv6")


async def told(host: str, port: int) -> list[tuple[str, int]]:
    """Return the addresses of the brokers that a client gets at this address."""
    connection = await ClientConnection.open(host, port, "test", 5.0)
    try:
        answer = await connection.request_from_fields(ApiKey.METADATA, {"topics": []}, max_version=9)
    finally:
        await connection.close()
    return [(broker.host, broker.port) for broker in answer.brokers]


async def test_clients_get_the_advertised_address_instead_of_the_bound_one() -> None:
    """Clients get the address of the proxy, not the one on which the broker listens."""
    port = free_ports(1)[0]
    config = {"listeners": f"PLAINTEXT://127.0.0.1:{port}", "advertised.listeners": "PLAINTEXT://proxy.example:29092"}
    async with AsyncCluster(1, config) as cluster:
        assert cluster.bootstrap_servers == "proxy.example:29092"
        assert await told("127.0.0.1", port) == [("proxy.example", 29092)]


@needs_ipv6
async def test_an_ipv6_address_is_written_in_brackets() -> None:
    """Clients split the text at its last colon."""
    async with AsyncCluster(1, host="::1") as cluster:
        host, _, port = cluster.bootstrap_servers.rpartition(":")
        assert host == "[::1]"
        assert await told("::1", int(port)) == [("::1", int(port))]


@needs_ipv6
@pytest.mark.parametrize("host", ["::", ""])
@pytest.mark.parametrize("transport", ["memory", "tcp"])
async def test_wildcard_host_listens_on_ipv4_and_ipv6(host: str, transport: str) -> None:
    async with AsyncCluster(2, host=host, transport=transport) as cluster:  # type: ignore[arg-type]
        first = cluster.bootstrap_servers.split(",")[0]
        port = int(first.removeprefix("localhost:"))
        assert await told("127.0.0.1", port) == await told("::1", port)


async def test_describe_configs_shows_the_actual_listener_addresses() -> None:
    config = {"listeners": "PLAINTEXT://127.0.0.1:0"}
    names = ["listeners", "advertised.listeners"]
    resource = {"resource_type": 4, "resource_name": "2", "configuration_keys": names}
    request = build_request(ApiKey.DESCRIBE_CONFIGS, 4, {"resources": [resource]})
    for given in ({}, config):
        async with AsyncCluster(2, given, advertised_host="localhost") as cluster:
            port = cluster.bootstrap_servers.rpartition(":")[2]
            response = await cluster.client().call(2, ApiKey.DESCRIBE_CONFIGS, 4, request)
        found = {each.name: each for each in response.results[0].configs}
        assert found["listeners"].value == f"PLAINTEXT://127.0.0.1:{port}"
        assert found["advertised.listeners"].value == f"PLAINTEXT://localhost:{port}"
        assert {each.config_source for each in found.values()} == {4}
