"""A listener gets no port of a recent one, in this process or in another worker of pytest-xdist."""

import random

import pytest

from minikafka import Cluster
from minikafka.broker.net.recent_ports import RecentPorts
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.sync import async_cluster_and_thread_of

LINUX_PORTS = range(32_769, 46_885, 2)
"""The ports that Linux gives to sockets with SO_REUSEADDR."""


class BoundSocket:
    def __init__(self, port, open_sockets):
        self._port, self._open = port, open_sockets
        open_sockets.add(self)

    def getsockname(self):
        return "127.0.0.1", self._port

    def close(self):
        self._open.remove(self)


def take_ports(count, environment, offered=LINUX_PORTS):
    recent, chance, open_sockets = RecentPorts(environment), random.Random(1), set()
    ports = []
    for _ in range(count):
        (bound,) = recent.bind(lambda: [BoundSocket(chance.choice(offered), open_sockets)])
        assert open_sockets == {bound}
        ports.append(bound.getsockname()[1])
        bound.close()
    return ports


def shortest_distance_between_repeats(ports):
    last, distances = {}, []
    for index, port in enumerate(ports):
        if port in last:
            distances.append(index - last[port])
        last[port] = index
    return min(distances)


@pytest.mark.long
def test_long_suite_gets_a_port_again_only_after_five_thousand_others():
    assert shortest_distance_between_repeats(take_ports(15_000, {})) > 5_000


def test_suite_goes_on_with_the_oldest_ports_if_the_system_has_few():
    assert shortest_distance_between_repeats(take_ports(300, {}, offered=range(40_001, 40_101, 2))) > 25


def test_workers_of_xdist_share_no_port():
    workers = [{"PYTEST_XDIST_WORKER": f"gw{number}", "PYTEST_XDIST_WORKER_COUNT": "3"} for number in range(3)]
    ports = [*take_ports(1_000, worker) for worker in workers]
    assert len(set(ports)) == len(ports)


@pytest.mark.realtime
@pytest.mark.long
def test_successive_clusters_share_no_port_of_any_listener():
    ports = []
    for _ in range(60):
        with Cluster(transport="tcp") as cluster:
            nodes = brokers_of(async_cluster_and_thread_of(cluster)[0]).nodes.values()
            ports += [server.port for node in nodes for server in node._servers()]
            ports.append(int(cluster.load_balancer.rpartition(":")[2]))
    assert len(set(ports)) == len(ports) == 420
