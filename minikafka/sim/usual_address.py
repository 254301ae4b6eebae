"""Lets an application reach the cluster at the address in its code, such as `localhost:9092`."""

from minikafka.cluster.cluster import AsyncCluster
from minikafka.core.base.addresses import parse_host_port
from minikafka.sim.engine.hosts import Host
from minikafka.sim.engine.servers import Address

_KAFKA_PORT = 9092


def route_to_cluster(cluster: AsyncCluster, target: Host, port: int) -> Address | None:
    """Return the address of a broker if a connection is meant for Kafka, and None otherwise.

    Kafka's port leads to the cluster on the caller's own host, and on a host named `kafka`
    if nothing has ever run on it. Any other host may be a proxy that has yet to start.
    """
    if port != _KAFKA_PORT or isinstance(target.endpoint, int):
        return None
    network = target.network
    is_only_name = target.name == "kafka" and not target.incarnation.tasks and target.crashed_ns < 0
    if not (is_only_name or target.incarnation is network.loop.running_incarnation):
        return None
    servers = map(parse_host_port, cluster.bootstrap_servers.split(","))
    brokers = [(network.host(name), number) for name, number in servers]
    host, number = next((broker for broker in brokers if network.listener(*broker)), brokers[0])
    return host.ip, number
