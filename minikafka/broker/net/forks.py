"""Keeps the sockets of servers out of forked processes.

A forked worker inherits every descriptor. It would keep the port of a crashed broker open, and the
connections of that broker, too.
"""

import _socket
from contextlib import suppress
from weakref import WeakSet

from minikafka.system import register_after_fork_in_child
from minikafka.unpatched import asyncio
from minikafka.unpatched.files import Path, os

_ANY_HOST = ("0.0.0.0", "::")

_servers: WeakSet[asyncio.Server] = WeakSet()


def close_sockets_in_forked_children(server: asyncio.Server) -> None:
    """Let each forked process drop the listeners and connections of a server, until it closes."""
    _servers.add(server)


def _close_inherited_sockets() -> None:
    """Replace the sockets by the null device, because their objects still own the numbers."""
    taken: set[tuple[str, int]] = set()
    for server in _servers:
        with suppress(OSError):  # another thread was closing it
            # The sockets of the simulator have no descriptor.
            taken.update(listener.getsockname()[:2] for listener in server.sockets if listener.fileno() >= 0)
    _servers.clear()
    if not taken:
        return
    # With a default timeout, each socket that is examined would become non-blocking.
    timeout = _socket.getdefaulttimeout()
    _socket.setdefaulttimeout(None)
    try:
        with suppress(OSError), Path(os.devnull).open("rb", buffering=0) as null:
            for descriptor in map(int, os.listdir("/dev/fd")):
                host, port = _local_address(descriptor)
                if any((bound_host, port) in taken for bound_host in (host, *_ANY_HOST)):
                    os.dup2(null.fileno(), descriptor, inheritable=False)
    finally:
        _socket.setdefaulttimeout(timeout)


def _local_address(descriptor: int) -> tuple[str, int]:
    """Return the host and port of a TCP socket; the port is -1 for any other descriptor."""
    with suppress(OSError):
        sock = _socket.socket(fileno=descriptor)
        try:
            is_internet = sock.family in (_socket.AF_INET, _socket.AF_INET6)
            if is_internet and sock.type == _socket.SOCK_STREAM:
                host, port = sock.getsockname()[:2]
                return host, port
        finally:
            sock.detach()
    return "", -1


register_after_fork_in_child(_close_inherited_sockets)
