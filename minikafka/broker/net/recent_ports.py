"""Chooses free ports that no recent listener of this test run has had.

A client often outlives its test, and keeps reconnecting to the addresses that it knows. If a later
cluster listened there, the client would write into it.
"""

from _thread import allocate_lock
from collections.abc import Callable, Mapping
from contextlib import suppress

from minikafka.unpatched.files import os
from minikafka.unpatched.sockets import socket

RECENT_PORTS_MAX = 5_000
"""The number of ports that a test run avoids. Linux chooses among about 7,000 for a listener."""

_TRIES_PER_WORKER = 60


class RecentPorts:
    """The ports that this process has got from the system.

    The workers of pytest-xdist cannot see each other's ports, so each one takes only its own share.

    Args:
        environment: has the variables of pytest-xdist, in its workers.
    """

    def __init__(self, environment: Mapping[str, str]) -> None:
        worker = environment.get("PYTEST_XDIST_WORKER", "").removeprefix("gw")
        count = environment.get("PYTEST_XDIST_WORKER_COUNT", "")
        is_worker = worker.isdecimal() and count.isdecimal() and int(count) > 0
        self._workers = int(count) if is_worker else 1
        self._share = int(worker) % self._workers if is_worker else 0
        self._recent: dict[int, int] = {}  # the number of each port's last use, oldest first
        self._uses = 0
        self._lock = allocate_lock()

    def bind(self, bind_free_port: Callable[[], list[socket.socket]]) -> list[socket.socket]:
        """Call `bind_free_port` until it returns sockets with a suitable port.

        If the system offers none, take the port that has been unused for the longest time.
        """
        best = bind_free_port()
        with suppress(OSError):  # no second port is free
            for _ in range(_TRIES_PER_WORKER * self._workers):
                if self._rank(best) == (False, 0):
                    break
                best, worse = sorted((best, bind_free_port()), key=self._rank)
                _close(worse)
        with self._lock:
            self._remember(_port_of(best))
        return best

    def _rank(self, sockets: list[socket.socket]) -> tuple[bool, int]:
        port = _port_of(sockets)
        # Linux gives listeners only every second port.
        return port // 2 % self._workers != self._share, self._recent.get(port, 0)

    def _remember(self, port: int) -> None:
        self._uses += 1
        self._recent.pop(port, None)
        self._recent[port] = self._uses
        if len(self._recent) > RECENT_PORTS_MAX // self._workers:
            del self._recent[next(iter(self._recent))]


def _port_of(sockets: list[socket.socket]) -> int:
    return int(sockets[0].getsockname()[1])


def _close(sockets: list[socket.socket]) -> None:
    for bound in sockets:
        bound.close()


RECENT_PORTS = RecentPorts(os.environ)
