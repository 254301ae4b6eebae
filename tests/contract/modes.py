"""The ways to run a cluster, behind one interface, and the intended differences between them."""

import asyncio
import inspect
import shutil
import signal
import tempfile
from contextlib import ExitStack
from functools import partial
from operator import attrgetter
from pathlib import Path
from typing import NamedTuple

from minikafka import Cluster, sim
from minikafka.cluster.client.cluster_connections import parse_bootstrap_servers
from minikafka.cluster.timing.fast_defaults import faster_timing_defaults
from tests.contract.stage import BystandersFencedError
from tests.histories.kafka_nodes import kafka_nodes
from tests.histories.recording import prepare_java
from tests.support.processes import HOST, BrokerProcess, free_ports

EXCEPTIONS = {
    ("processes", "power"): "a process cannot drop the page cache of its machine",
    ("processes", "isolate"): "processes have no links that a test can cut",
    ("apache-kafka", "power"): "a process cannot drop the page cache of its machine",
}
"""The faults that a mode lacks. In every other case, all modes must give the same outcome."""


class Layout(NamedTuple):
    """The numbers of brokers and of dedicated controllers."""

    brokers: int
    controllers: int = 0

    def __str__(self):
        return f"{self.brokers}+{self.controllers}" if self.controllers else str(self.brokers)

    @property
    def node_ids(self):
        return range(1, self.brokers + self.controllers + 1)

    @property
    def broker_ids(self):
        return self.node_ids[: self.brokers]

    @property
    def voter_ids(self):
        return self.node_ids[self.brokers :] or self.node_ids[: 3 if self.brokers >= 3 else 1]

    @property
    def options(self):
        return {name: count for name, count in self._asdict().items() if count}


class _ClusterNodes:
    """The nodes of a `Cluster` or of a simulation."""

    def __init__(self, cluster, simulation=None):
        servers = parse_bootstrap_servers(cluster.bootstrap_servers)
        self.addresses = dict(zip(cluster.brokers, servers, strict=True))
        self.cluster = cluster
        self.simulation = simulation

    async def do(self, action, *nodes):
        if action in ("kill", "power"):
            method = partial(self.cluster.crash, mode=action)
        else:
            name = {"cut": "network.partition", "heal": "network.heal"}.get(action, action)
            method = attrgetter(name)(self.cluster)
        if isinstance(self.cluster, Cluster):
            await asyncio.to_thread(method, *nodes)
        elif inspect.isawaitable(result := method(*nodes)):
            await result


class _ProcessNodes:
    """One `minikafka broker --data` for each node."""

    def __init__(self, layout, stack):
        self._folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        ports = dict(zip(layout.node_ids, free_ports(len(layout.node_ids)), strict=True))
        self.addresses = {node: (HOST, ports[node]) for node in layout.broker_ids}
        voters = ",".join(f"{node}@{HOST}:{ports[node] + 1}" for node in layout.voter_ids)
        self._processes = {}
        for node, port in ports.items():
            role = f"--config=broker.registration.enable={node in self.addresses}"
            data = self._folder / str(node)
            process = BrokerProcess(node, voters, role, port=port, data=data)
            self._processes[node] = stack.enter_context(process)

    async def do(self, action, node):
        broker = self._processes[node]
        if action == "restart":
            broker.start()
        elif action == "replace_disk":
            shutil.rmtree(self._folder / str(node))
        elif action in ("pause", "resume"):
            broker.process.send_signal(signal.SIGSTOP if action == "pause" else signal.SIGCONT)
        else:
            number = {"stop": signal.SIGTERM, "kill": signal.SIGKILL}[action]
            await asyncio.to_thread(broker.end, number)


class _ApacheNodes:
    """One JVM of Apache Kafka for each node."""

    def __init__(self, layout, nodes):
        self.addresses = nodes.addresses
        self._layout = layout
        self._nodes = nodes

    async def do(self, action, *nodes):
        if action == "isolate":
            for other in set(self._layout.node_ids) - set(nodes):
                self._nodes.cut(*nodes, other)
        elif action == "restart":
            self._nodes.launch(*nodes)
        elif inspect.isawaitable(result := getattr(self._nodes, action)(*nodes)):
            await result


def _in_fixture(scenario, layout, **options):
    with Cluster(**layout.options, **options) as cluster:
        asyncio.run(scenario(_ClusterNodes(cluster)))


def _in_folder(scenario, layout):
    with tempfile.TemporaryDirectory() as folder:
        _in_fixture(scenario, layout, data=folder)


def _as_processes(scenario, layout):
    with ExitStack() as stack:
        asyncio.run(scenario(_ProcessNodes(layout, stack)))


def _in_simulator(scenario, layout, config=None):
    async def play(simulation):
        await scenario(_ClusterNodes(simulation.cluster, simulation))

    result = sim.run(play, seed=1, config=config, keep_trace=False, **layout.options)
    if result.error is not None:
        raise result.error


def _on_apache_kafka(scenario, layout):
    async def play():
        async with kafka_nodes(layout.voter_ids, layout.broker_ids, {}) as nodes:
            await scenario(_ApacheNodes(layout, nodes))

    prepare_java()
    try:
        asyncio.run(play())
    except BystandersFencedError as error:
        # By chance, Kafka fences a broker that is not a voter; see `frozen-controller` in docs/divergence.md.
        if error.brokers & set(layout.voter_ids):
            raise
        asyncio.run(play())


MODES = {
    "fixture": _in_fixture,
    "kafka-defaults": partial(_in_fixture, defaults="kafka"),
    "tcp": partial(_in_fixture, transport="tcp"),
    "folder": _in_folder,
    "processes": _as_processes,
    "simulator": _in_simulator,
    "simulator-short": partial(_in_simulator, config=faster_timing_defaults({})),
    "apache-kafka": _on_apache_kafka,
}
"""Each function starts a cluster, and runs a scenario with its nodes."""
