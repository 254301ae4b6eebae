"""What a service needs from its cluster."""

from __future__ import annotations

from collections.abc import Callable, Collection, Coroutine
from typing import Any, NamedTuple, NoReturn

from minikafka.cluster.services.command_template import ClusterAccess


class ServiceHost(NamedTuple):
    """The cluster of a service, which is in this process or elsewhere.

    Args:
        owner: identifies the cluster in `open_services.py`.
        access: returns the present addresses.
        ports: returns the ports of the brokers.
        refuse_registry: raises the error for `{registry}` without a registry.
        timeout_s: the default timeout of the cluster's waits.
        sleep: sleeps for some seconds.
        gone_members: returns the group id and member id of the members that have closed their connections.
        expire_members: skips the sessions of the members without a connection, except for the given ones.
    """

    owner: object
    access: Callable[[], ClusterAccess]
    ports: Callable[[], Collection[int]]
    refuse_registry: Callable[[], NoReturn]
    timeout_s: float
    sleep: Callable[[float], Coroutine[Any, Any, None]]
    gone_members: Callable[[], Collection[tuple[str, ...]]] = tuple
    expire_members: Callable[[Collection[tuple[str, ...]]], Coroutine[Any, Any, None]] | None = None
