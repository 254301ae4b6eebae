"""What a service needs from its cluster."""

from collections.abc import Callable, Collection, Coroutine
from contextlib import AbstractContextManager, nullcontext
from typing import Any, NamedTuple, NoReturn

from minikafka.cluster.services.command_template import ClusterAccess


class ServiceHost(NamedTuple):
    """The cluster of a service, which is in this process or elsewhere.

    Args:
        owner: identifies the cluster in `open_services.py`.
        access: returns the current addresses.
        ports: returns the ports of the brokers.
        refuse_registry: raises the error for `{registry}` without a registry.
        timeout_s: the default timeout of the cluster's waits.
        sleep: sleeps for some seconds.
        watch_clients: see `ServiceClients.watching`. Only a cluster in this process has this and the following.
        open_connections, seconds_without_members: see `ServiceClients`.
        notice_kill, expire_clients: see `KilledClients`.
        address_problem: returns why the broker at an address cannot serve clients, such as "broker 1 is down".
    """

    owner: object
    access: Callable[[], ClusterAccess]
    ports: Callable[[], Collection[int]]
    refuse_registry: Callable[[], NoReturn]
    timeout_s: float
    sleep: Callable[[float], Coroutine[Any, Any, None]]
    watch_clients: Callable[[Callable[[], int | None]], AbstractContextManager[object]] = nullcontext
    open_connections: Callable[[], Collection[int]] = tuple
    seconds_without_members: Callable[[], float | None] = lambda: None
    notice_kill: Callable[[Collection[int]], Coroutine[Any, Any, None]] | None = None
    expire_clients: Callable[[], Coroutine[Any, Any, None]] | None = None
    address_problem: Callable[[str], str | None] = lambda _: None
