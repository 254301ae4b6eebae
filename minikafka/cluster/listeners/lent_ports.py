"""Chooses a port that another process will bind, such as the value of `{free_port}`.

Nothing holds the port until that process has started, or while it is down. A port that the system
has chosen could go to any other socket in the meantime. Reserving it with a bound socket would lock
out the programs that do not set SO_REUSEADDR.
"""

import errno
from collections import deque
from itertools import chain

from minikafka.cluster.runtime.seed_and_clock import fresh_seed
from minikafka.system import IS_WINDOWS
from minikafka.unpatched.sockets import socket

LENDABLE_PORTS = range(12_000, 19_000)
"""By default, Linux chooses its ports from 32768 upwards, and macOS and Windows from 49152."""

_PROBED_HOSTS = ("127.0.0.1", "") if IS_WINDOWS else ("127.0.0.1",)
"""Windows lets one socket bind the loopback address and another the wildcard address, so it needs both probes.

Other systems need only the first, and a sandbox may forbid the second.
"""

_recently_lent: deque[int] = deque(maxlen=1_000)


def lend_port() -> int:
    """Return a free port that the system does not give to other sockets.

    Raises:
        OSError: no such port is free.
    """
    # Parallel workers must start at different ports, even if they are forked or their tests seed `random`.
    start = int(fresh_seed(), 16) % len(LENDABLE_PORTS)
    for port in chain(LENDABLE_PORTS[start:], LENDABLE_PORTS[:start]):
        if port not in _recently_lent and _can_bind(port):
            _recently_lent.append(port)
            return port
    first, last = LENDABLE_PORTS[0], LENDABLE_PORTS[-1]
    raise OSError(errno.EADDRINUSE, f"no port from {first} to {last} is free: stop the programs that use them")


def _can_bind(port: int) -> bool:
    """Probe without SO_REUSEADDR, as the strictest program binds."""
    try:
        for host in _PROBED_HOSTS:
            with socket.socket() as probe:
                probe.bind((host, port))
    except OSError:
        return False
    return True
