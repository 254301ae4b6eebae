"""The `ServiceHost` of a cluster in this process."""

from functools import partial
from typing import NoReturn

from minikafka.cluster.brokers import NOT_STARTED, Brokers
from minikafka.cluster.embedded_registry import EmbeddedRegistry
from minikafka.cluster.security.client_settings import client_settings
from minikafka.cluster.security.security_plan import SecurityPlan
from minikafka.cluster.services.command_template import ClusterAccess, first_local_listener
from minikafka.cluster.services.killed_clients import KilledClients
from minikafka.cluster.services.service_clients import ServiceClients
from minikafka.cluster.services.service_host import ServiceHost
from minikafka.cluster.timing.cluster_clock import sleep_on_timers
from minikafka.cluster.waits.waits import Waits
from minikafka.core.base.properties import client_properties_file


def local_host(brokers: Brokers, security: SecurityPlan, registry: EmbeddedRegistry, waits: Waits) -> ServiceHost:
    """Return the host for one service that runs beside these brokers.

    Raises:
        RuntimeError: the cluster is not started, or is simulated.
    """
    if not brokers.addresses:
        raise RuntimeError(NOT_STARTED)
    if brokers.is_simulated:
        raise RuntimeError("a process cannot reach a simulated cluster: run the service's coroutine on a host")

    def access() -> ClusterAccess:
        listener = first_local_listener(brokers.addresses) or next(iter(brokers.addresses))
        servers = brokers.addresses[listener]
        settings = client_settings("java", security.connection_details(listener=listener))
        # A service that starts after a fault could not bootstrap from a broker that is down.
        addresses = dict(zip(brokers.first_ids, servers.split(","), strict=True))
        working = (addresses[broker] for broker in addresses if waits.observed.broker_problem(broker) is None)
        properties = client_properties_file(settings)
        return ClusterAccess(servers, properties, registry.url, server=next(working, None), token=registry.token)

    def address_problem(address: str) -> str | None:
        for servers in brokers.addresses.values():
            for broker, server in zip(brokers.first_ids, servers.split(","), strict=False):
                if server == address and (problem := waits.observed.broker_problem(broker)):
                    return f"broker {broker} {problem}"
        return None

    def ports() -> list[int]:
        return [each.advertised_listener.port for bound in brokers.bound_listeners.values() for each in bound]

    clients = ServiceClients(brokers)
    killed = KilledClients(brokers, waits, clients)
    return ServiceHost(
        brokers,
        access,
        ports,
        _refuse_registry,
        timeout_s=waits.seconds(None),
        sleep=partial(sleep_on_timers, brokers.hosting.time),
        watch_clients=clients.watching,
        open_connections=clients.open_connections,
        seconds_without_members=clients.seconds_without_members,
        notice_kill=killed.notice_kill,
        expire_clients=killed.expire,
        address_problem=address_problem,
    )


def _refuse_registry() -> NoReturn:
    raise ValueError("{registry} needs a schema registry: give the cluster schema_registry=True")
