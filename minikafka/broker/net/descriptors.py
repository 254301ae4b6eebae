"""The file descriptors of servers: their limit, and keeping them out of forked processes.

This module also keeps the sockets of servers out of forked processes.

A forked worker inherits every descriptor. It would keep the port of a crashed broker open, and the
connections of that broker, too.
"""

from __future__ import annotations

import _socket
import asyncio
import errno
import logging
import os
from contextlib import suppress
from typing import Any
from weakref import WeakSet

from minikafka.system import after_fork, descriptor_limit, raise_descriptor_limit

_ANY_HOST = ("0.0.0.0", "::")

_servers: WeakSet[asyncio.Server] = WeakSet()
_SPARE = 128
# Descriptors that clients cannot use: modules are imported and logs opened when they are needed.
_OWN_DESCRIPTORS = 64

logger = logging.getLogger(__name__)


def keep_from_forks(server: asyncio.Server) -> None:
    """Let each forked process drop the listeners and connections of a server, until it closes."""
    _servers.add(server)


def _drop_sockets() -> None:
    """Replace the sockets by the null device, because their objects still own the numbers."""
    taken: set[tuple[str, int]] = set()
    for server in _servers:
        with suppress(OSError):  # another thread was closing it
            # The sockets of the simulator have no descriptor.
            taken.update(
                each.getsockname()[:2] for each in server.sockets if each.fileno() >= 0
            )
    _servers.clear()
    if not taken:
        return
    # With a default timeout, each socket that is examined would become non-blocking.
    timeout = _socket.getdefaulttimeout()
    _socket.setdefaulttimeout(None)
    try:
        with suppress(OSError), open(os.devnull, "rb", buffering=0) as null:
            for descriptor in map(int, os.listdir("/dev/fd")):
                host, port = _local_address(descriptor)
                if any((each, port) in taken for each in (host, *_ANY_HOST)):
                    os.dup2(null.fileno(), descriptor, inheritable=False)
    finally:
        _socket.setdefaulttimeout(timeout)


def _local_address(descriptor: int) -> tuple[str, int]:
    """Return the host and port of a TCP socket; the port is -1 for any other descriptor."""
    with suppress(OSError):
        found = _socket.socket(fileno=descriptor)
        try:
            is_internet = found.family in (_socket.AF_INET, _socket.AF_INET6)
            if is_internet and found.type == _socket.SOCK_STREAM:
                host, port = found.getsockname()[:2]
                return host, port
        finally:
            found.detach()
    return "", -1


after_fork(_drop_sockets)


def make_room(descriptor: int) -> bool:
    """Raise the soft limit, up to the hard limit, if a new descriptor is in its upper half.

    Return False if the descriptor is one of the last, which the broker's files need.
    """
    if descriptor < 0:  # a socket of the simulator
        return True
    needed = 2 * descriptor + _SPARE
    limit = descriptor_limit()
    if limit is not None and limit < needed:
        raise_descriptor_limit(2 * needed)
        limit = descriptor_limit()
    return limit is None or descriptor < limit - min(_OWN_DESCRIPTORS, limit // 4)


def report_lack_of_descriptors(loop: asyncio.AbstractEventLoop) -> None:
    """Raise the limit if no descriptor is left for a connection, or report once that this fails.

    asyncio would print a traceback for each attempt to accept one. Other errors of the loop are
    reported as usual.
    """
    reported = False

    def handle(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        nonlocal reported
        error = context.get("exception")
        if isinstance(error, ValueError) and "._start_serving(" in context["message"]:
            return  # asyncio tries again after a second, even if the listener has closed
        if not isinstance(error, OSError) or error.errno not in (errno.EMFILE, errno.ENFILE):
            loop.default_exception_handler(context)
            return
        limit = descriptor_limit() or 0
        make_room(limit)
        # With a higher limit, asyncio accepts the connection after a second.
        if not reported and (descriptor_limit() or 0) == limit:
            reported = True
            logger.error(
                "no file descriptors are left, so new connections wait: raise the limit with "
                "ulimit -n, or close connections"
            )

    loop.set_exception_handler(handle)
