"""The services of this process, for the waits, the end of a cluster and the reports of pytest."""

import atexit
from collections import deque
from collections.abc import Callable, Iterable
from contextlib import ExitStack
from typing import Protocol

from minikafka.cluster.polling import ServiceFailed
from minikafka.system import register_after_fork_in_child

_CLOSED_MAX = 10


class OpenService(Protocol):
    """A service whose block has been entered.

    Attributes:
        owner: identifies its cluster.
    """

    owner: object
    name: str

    def failure(self) -> ServiceFailed | None:
        """Return the error for an exit that the test has not expected."""

    def find_causes(self) -> list[str]:
        """Return notes that do not fail the service, but may explain a failed test."""

    def last_lines(self) -> list[str]:
        """Return the end of its output, for a report."""

    def close(self) -> None:
        """Kill its processes, and remove it from this module."""


before_kill: list[Callable[[BaseException], None]] = []
"""The functions that get an error which leaves the block of a service, while the service still runs."""

_open: dict[OpenService, None] = {}
_closed: deque[OpenService] = deque(maxlen=_CLOSED_MAX)


def add_service(service: OpenService) -> None:
    """Note that the block of a service begins."""
    _open[service] = None


def remove_service(service: OpenService) -> None:
    """Note that the block of a service has ended. Its output stays for the report of the test."""
    _open.pop(service, None)
    if service not in _closed:
        _closed.append(service)


def is_open(service: OpenService) -> bool:
    """Return True during the block of a service, except in a forked process."""
    return service in _open


def open_services() -> list[OpenService]:
    """Return the open services of all clusters."""
    return list(_open)


def services_of(owner: object) -> list[OpenService]:
    """Return the open services of a cluster."""
    return [service for service in open_services() if service.owner is owner]


def first_failure(owner: object) -> ServiceFailed | None:
    """Return the error of a cluster's first service that has failed."""
    if not _open:
        return None
    return next(filter(None, (service.failure() for service in services_of(owner))), None)


def close_services(services: Iterable[OpenService]) -> None:
    """Close each service, even if Ctrl-C interrupts the closing of another."""
    with ExitStack() as stack:
        for service in services:
            stack.callback(service.close)


def recent_services() -> list[OpenService]:
    """Return the open services, and those that have closed since `forget_closed_services`."""
    return list(dict.fromkeys([*_closed, *_open]))


def forget_closed_services() -> None:
    """Drop the output of the services that have closed."""
    _closed.clear()


atexit.register(lambda: close_services(open_services()))
register_after_fork_in_child(_open.clear)  # they belong to the parent
