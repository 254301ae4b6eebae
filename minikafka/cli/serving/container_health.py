"""Tells the image's health check which broker of `minikafka up` accepts connections.

A container stays healthy while a test crashes some of its brokers, because an orchestrator would
otherwise replace it, and its records with it. The check cannot guess the other brokers' ports: the
next port may be that of a controller, or of another program. The HTTP API can be off, and the root
can be read-only, so the check asks on an abstract socket of Linux, which belongs to the container's network.
"""

import asyncio
import socket
from collections.abc import AsyncIterator
from contextlib import ExitStack, asynccontextmanager, suppress
from typing import override

from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of
from minikafka.core.base.addresses import format_host_port, host_for_clients
from minikafka.system import IS_LINUX

_ANSWER_BYTES_MAX = 8


def _socket_name(host: str, port: int) -> str:
    host = host_for_clients(host).replace("127.0.0.1", "localhost")
    return f"\0minikafka-health-{format_host_port(host, port)}"


@asynccontextmanager
async def answer_health_checks(cluster: AsyncCluster) -> AsyncIterator[None]:
    """Answer under the address of the first broker, with the port of a broker that accepts connections."""
    brokers = brokers_of(cluster)
    first = brokers.bound_listeners[cluster.brokers[0]][0]

    class Answer(asyncio.Protocol):
        @override
        def connection_made(self, transport: asyncio.BaseTransport) -> None:
            assert isinstance(transport, asyncio.WriteTransport)
            servers = (node.client_servers[0] for node in brokers.nodes.values())
            transport.write(b"%d" % next((server.port for server in servers if server.is_accepting), first.port))
            transport.close()

    with ExitStack() as stack:
        if IS_LINUX:
            name = _socket_name(first.host, first.port)
            with suppress(OSError):  # the check then tries only the first broker
                stack.callback((await asyncio.get_running_loop().create_unix_server(Answer, name)).close)
        yield


def find_accepting_port(host: str, port: int, timeout_s: float) -> int:
    """Return the port that the cluster with this first broker names; `port` if there is no such cluster."""
    if IS_LINUX:
        with suppress(OSError, ValueError), socket.socket(socket.AddressFamily["AF_UNIX"]) as question:
            question.settimeout(timeout_s)
            question.connect(_socket_name(host, port))
            return int(question.recv(_ANSWER_BYTES_MAX))
    return port
