"""The port of a broker that is down stays its own."""

import socket
import sys

import pytest

from minikafka import AsyncCluster
from minikafka.broker.net.listening import bind_all_interfaces
from minikafka.cluster.listeners.reserved_ports import ReservedPorts
from minikafka.core.base.addresses import ClientListener

pytestmark = [pytest.mark.realtime, pytest.mark.skipif(sys.platform != "linux", reason="only Linux can reserve ports")]


async def test_port_of_a_crashed_broker_refuses_connections_and_stays_reserved() -> None:
    """Clients see that the broker is down, and an ordinary socket cannot take its port."""
    async with AsyncCluster(brokers=1) as cluster:
        host, _, port = cluster.bootstrap_servers.rpartition(":")
        await cluster.crash(1)
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection((host, int(port)))
        with socket.socket() as other, pytest.raises(OSError, match="in use"):
            other.bind((host, int(port)))
        await cluster.restart(1)
        assert cluster.bootstrap_servers == f"{host}:{port}"
    with socket.socket() as other:
        other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        other.bind((host, int(port)))


@pytest.mark.parametrize("host", ["127.0.0.1", "", "localhost", "192.0.2.1"])
def test_ephemeral_port_is_reserved_in_advance_only_for_a_local_ip_or_wildcard_listener(host: str) -> None:
    """A name may have several addresses; the first server then picks a port."""
    ports = ReservedPorts()
    listener = ClientListener(host, 0)
    given = ports.reserve((listener, listener, ClientListener(host, 9)))
    port, other, configured = [each.port for each in given]
    assert configured == 9
    assert bool(port) == (host in ("127.0.0.1", ""))
    if port:
        assert port != other
        server = bind_all_interfaces(port) if host == "" else socket.create_server((host, port))
        with server:
            server.listen()
    ports.release()
