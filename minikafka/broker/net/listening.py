"""Binds the address of a listener, for the brokers, the HTTP API and the schema registry.

`localhost` is both 127.0.0.1 and ::1 on most machines, and some clients give up after trying one
of them. A listener on the loopback interface therefore accepts both, on the same port.

Linux refuses a port that another program has on an overlapping address, such as all interfaces.
macOS refuses only the very same address, and gives each connection to the more specific listener.
So this module looks for such a program itself.
"""

import errno
from asyncio.selector_events import BaseSelectorEventLoop
from collections.abc import Awaitable, Callable
from contextlib import ExitStack
from functools import cache, partial
from types import MethodType

from minikafka.broker.net.forks import close_sockets_in_forked_children
from minikafka.broker.net.recent_ports import RECENT_PORTS
from minikafka.core.base.addresses import EVERY_INTERFACE
from minikafka.core.base.logs import BrokerLogger
from minikafka.system import IS_WINDOWS
from minikafka.unpatched import asyncio
from minikafka.unpatched.files import os
from minikafka.unpatched.functions import with_globals
from minikafka.unpatched.sockets import as_standard_socket, socket
lazy from minikafka.broker.net.http.guard import is_loopback

BACKLOG = 1024
"""The number of connections that can wait until a listener accepts them."""

_PORT_RETRIES_MAX = 20
"""A free port of one address can be in use on the other address."""

_PROBE_S = 0.5

logger = BrokerLogger(__name__)


async def listen(
    protocol: Callable[[], asyncio.BaseProtocol],
    host: str,
    port: int,
    *,
    accept_now: bool = True,
    also_on_loopback: bool = False,
) -> asyncio.Server:
    """Return a server whose sockets all have the same port.

    Args:
        host: "" and "::" stand for all interfaces, IPv4 and IPv6.
        port: 0 picks a free port.
        accept_now: if False, connections are refused until `start_serving`.
        also_on_loopback: bind 127.0.0.1 too, unless another program has the port there.

    Raises:
        OSError: the address cannot be bound.
    """
    loop = asyncio.get_running_loop()
    create = partial(create_server, protocol, accept_now=accept_now)
    is_simulated = hasattr(loop, "wall_ns")  # a simulated machine has a single address
    addresses = [host] if is_simulated else _addresses_to_bind(host, port, also_on_loopback=also_on_loopback)

    async def bind() -> asyncio.Server:
        # For port 0, asyncio would give each address a different port, and may repeat a recent one.
        chosen = port or (0 if is_simulated or not is_address(addresses[0]) else _find_free_port(host))
        if host in ("", "::"):
            return await create(sock=bind_all_interfaces(chosen))
        return await create(addresses[0] if len(addresses) == 1 else addresses, chosen)

    retries = 0 if port else _PORT_RETRIES_MAX
    while True:
        try:
            server = await bind()
        except OSError as error:
            if error.errno != errno.EADDRINUSE or not retries:
                raise
            retries -= 1
        else:
            for listener in server.sockets:
                _disable_nagle(listener)
            close_sockets_in_forked_children(server)
            return server


async def create_server(
    protocol: Callable[[], asyncio.BaseProtocol],
    host: str | list[str] | None = None,
    port: int | None = None,
    *,
    sock: socket.socket | None = None,
    accept_now: bool = True,
) -> asyncio.Server:
    """Call `create_server` of the running loop, so that the server gets sockets that no test has replaced."""
    loop = asyncio.get_running_loop()
    create: Callable[..., Awaitable[asyncio.Server]] = loop.create_server
    if isinstance(loop, BaseSelectorEventLoop):
        create = MethodType(with_globals(type(loop).create_server, socket=socket), loop)
    elif sock is not None:
        sock = as_standard_socket(sock)  # uvloop would close the descriptor of any other class twice
    # asyncio suspends once after it has begun to serve, and a cancellation there would lose the server.
    try:
        server = await create(protocol, host, port, sock=sock, backlog=BACKLOG, start_serving=False)
    except OSError as error:
        if error.errno is None:  # asyncio skips each address that it cannot use, and does not say why
            socket.socket().close()  # raises the cause if no descriptor is left
        raise
    try:
        if accept_now:
            await server.start_serving()
    except BaseException:
        server.close()
        raise
    return server


def _disable_nagle(listener: socket.socket) -> None:
    """Let accepted sockets inherit TCP_NODELAY.

    asyncio sets it only if a socket reports its protocol, which it may not (CPython gh-148783).
    """
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)


def bind_sockets(host: str, port: int, *, also_on_loopback: bool = False) -> list[socket.socket]:
    """Return a socket that does not listen yet for each address of a host; see `listen`."""
    bind = partial(_bind_host, host, _addresses_to_bind(host, port, also_on_loopback=also_on_loopback), port)
    return bind() if port else RECENT_PORTS.bind(bind)


def is_address(host: str) -> bool:
    """Return True if a host needs no lookup: it is an IP address, or "" for all interfaces."""
    try:
        if host:
            socket.inet_pton(socket.AF_INET6 if ":" in host else socket.AF_INET, host)
    except OSError, ValueError:
        return False
    return True


@cache
def is_this_machine(host: str) -> bool:
    """Return True if a host name or an address is one of this machine. No packet goes there."""
    try:
        with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as probe:
            probe.bind((host, 0))
    except OSError, UnicodeError:
        return False
    return True


def is_beyond_loopback(host: str) -> bool:
    """Return True if other machines can reach a listener on a host name or an address."""
    if host in EVERY_INTERFACE:
        return True
    if is_loopback(host):
        return False
    try:
        return not all(is_loopback(str(address[0])) for *_, address in socket.getaddrinfo(host, None))
    except OSError, UnicodeError:
        return False  # the start fails, because it cannot listen there


def _bind_host(host: str, addresses: list[str], port: int) -> list[socket.socket]:
    if host in ("", "::"):
        return [bind_all_interfaces(port)]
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
            _disable_nagle(bound)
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


def _addresses_to_bind(host: str, port: int, *, also_on_loopback: bool) -> list[str]:
    """Return the addresses of a host; raise OSError if another program's listener overlaps."""
    is_loopback = host.lower() in ("127.0.0.1", "localhost")
    if port and _has_overlapping_listener("127.0.0.1" if is_loopback else host, port):
        raise OSError(errno.EADDRINUSE, os.strerror(errno.EADDRINUSE))
    if not is_loopback:
        return [host, *_loopback_if_free(port)] if also_on_loopback and host not in EVERY_INTERFACE else [host]
    if not has_ipv6_loopback():
        return ["127.0.0.1"]
    if port and is_port_in_use("::1", port) and not is_port_in_use("127.0.0.1", port):
        if host != "127.0.0.1":  # clients get the name, and would reach the other program
            raise OSError(errno.EADDRINUSE, os.strerror(errno.EADDRINUSE))
        logger.warning(
            "another program uses port %d on ::1, so clients of localhost may reach that program; "
            "connect to 127.0.0.1, or choose another port",
            port,
        )
        return ["127.0.0.1"]
    return ["127.0.0.1", "::1"]


def _loopback_if_free(port: int) -> list[str]:
    if port and is_port_in_use("127.0.0.1", port):
        logger.warning("another program uses port %d on 127.0.0.1, so the broker does not listen there", port)
        return []
    return ["127.0.0.1"]


def is_port_in_use(host: str, port: int) -> bool:
    """Return True if another listener has the port on this address, or on an overlapping one."""
    return _is_bound(host, port) or _has_overlapping_listener(host, port)


def _has_overlapping_listener(host: str, port: int) -> bool:
    """Return True if the system would let us bind an address that another program serves."""
    if host in EVERY_INTERFACE:
        others = ["127.0.0.1", "0.0.0.0"]
        if host != "0.0.0.0":
            others.append("::1")
        return any(_is_bound(other, port) for other in others)
    if not (_is_bound("0.0.0.0", port) or _is_bound("::", port)) or _is_bound(host, port):
        return False
    # On Linux, a listener on any other address also blocks the wildcard, but does not serve ours.
    try:
        with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as probe:
            probe.settimeout(_PROBE_S)
            probe.connect((host, port))
    except OSError:
        return False
    return True


def _is_bound(host: str, port: int) -> bool:
    try:
        probe = bind_all_interfaces(port) if host in ("", "::") else _bind_all([host], port)[0]
    except OSError as error:
        return error.errno == errno.EADDRINUSE
    probe.close()
    return False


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
        _disable_nagle(bound)
        bound.bind(("::" if dual else "0.0.0.0", port))
    except BaseException:
        bound.close()
        raise
    return bound
