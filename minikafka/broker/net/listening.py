"""Binds the address of a listener, for the brokers, the HTTP API and the schema registry.

`localhost` is both 127.0.0.1 and ::1 on most machines, and some clients give up after trying one
of them. A listener on the loopback interface therefore accepts both, on the same port.
"""

from __future__ import annotations

import asyncio
import errno
import logging
import socket
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial

from minikafka.broker.net.forks import close_sockets_in_forked_children
from minikafka.system import IS_WINDOWS

BACKLOG = 1024
"""The number of connections that can wait until a listener accepts them."""

_PORT_RETRIES_MAX = 20
"""A free port of one address can be in use on the other address."""

logger = logging.getLogger(__name__)


async def listen(
    protocol: Callable[[], asyncio.BaseProtocol],
    host: str,
    port: int,
    *,
    accept_now: bool = True,
) -> asyncio.Server:
    """Return a server whose sockets all have the same port.

    Args:
        host: "" and "::" stand for all interfaces, IPv4 and IPv6.
        port: 0 picks a free port.
        accept_now: if False, connections are refused until `start_serving`.

    Raises:
        OSError: the address cannot be bound.
    """
    loop = asyncio.get_running_loop()
    create = partial(loop.create_server, protocol, backlog=BACKLOG, start_serving=accept_now)
    is_simulated = hasattr(loop, "wall_ns")  # a simulated machine has a single address
    addresses = [host] if is_simulated else _addresses_to_bind(host, port)

    async def bind() -> asyncio.Server:
        if host in ("", "::"):
            return await create(sock=bind_all_interfaces(port))
        if len(addresses) == 1:
            return await create(addresses[0], port)
        # For port 0, asyncio would give each address a different port.
        return await create(addresses, port or _find_free_port(host))

    retries = 0 if port else _PORT_RETRIES_MAX
    while True:
        try:
            server = await bind()
        except OSError as error:
            if error.errno != errno.EADDRINUSE or not retries:
                raise
            retries -= 1
        else:
            close_sockets_in_forked_children(server)
            return server


def bind_sockets(host: str, port: int) -> list[socket.socket]:
    """Return a socket that does not listen yet for each address of a host; see `listen`."""
    if host in ("", "::"):
        return [bind_all_interfaces(port)]
    addresses = _addresses_to_bind(host, port)
    for _ in range(0 if port else _PORT_RETRIES_MAX):
        try:
            return _bind_all(addresses, port)
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
    return _bind_all(addresses, port)


def _bind_all(addresses: list[str], port: int) -> list[socket.socket]:
    sockets = []
    with ExitStack() as on_failure:
        for address in addresses:
            family = socket.AF_INET6 if ":" in address else socket.AF_INET
            bound = on_failure.enter_context(socket.socket(family))
            if not IS_WINDOWS:
                bound.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            bound.bind((address, port))
            port = bound.getsockname()[1]
            sockets.append(bound)
        on_failure.pop_all()
    return sockets


def _find_free_port(host: str) -> int:
    sockets = bind_sockets(host, 0)
    port: int = sockets[0].getsockname()[1]
    for bound in sockets:
        bound.close()
    return port


def _addresses_to_bind(host: str, port: int) -> list[str]:
    if host.lower() not in ("127.0.0.1", "localhost"):
        return [host]
    if not has_ipv6_loopback():
        return ["127.0.0.1"]
    if port and not _is_port_free("::1", port) and _is_port_free("127.0.0.1", port):
        logger.warning(
            "another program uses port %d on ::1, so clients of localhost may reach that program; "
            "connect to 127.0.0.1, or choose another port",
            port,
        )
        return ["127.0.0.1"]
    return ["127.0.0.1", "::1"]


def _is_port_free(address: str, port: int) -> bool:
    try:
        (probe,) = _bind_all([address], port)
    except OSError:
        return False
    probe.close()
    return True


def has_ipv6_loopback() -> bool:
    """Return True if this machine has the address ::1, which many containers lack."""
    try:
        with socket.socket(socket.AF_INET6) as probe:
            probe.bind(("::1", 0))
    except OSError:
        return False
    return True


def bind_all_interfaces(port: int) -> socket.socket:
    """Return a socket that is bound to all interfaces, IPv4 and IPv6 if the machine has both.

    asyncio would bind a socket for each family, with two different ports if `port` is 0.

    Raises:
        OSError: the port cannot be bound.
    """
    dual = socket.has_dualstack_ipv6()
    bound = socket.socket(socket.AF_INET6 if dual else socket.AF_INET)
    try:
        if dual:
            bound.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
        if not IS_WINDOWS:
            # As asyncio does, so that a restarted broker gets its port again.
            bound.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        bound.bind(("::" if dual else "0.0.0.0", port))
    except BaseException:
        bound.close()
        raise
    return bound
