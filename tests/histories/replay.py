"""Runs a history on minikafka, on sockets or in virtual time."""

import asyncio
from functools import partial

from minikafka import AsyncCluster, sim
from minikafka.cluster.client.cluster_connections import parse_bootstrap_servers
from minikafka.cluster.internals import broker_faults_of
from minikafka.faults import Restart
from tests.histories.history import BROKER_CONFIG, BROKERS, PRODUCER, History, Run
from tests.histories.load import run_in_virtual_time, run_load
from tests.histories.player import Load, Player
from tests.trials.planting import simulator_with_bug


class OwnNodes:
    """The faults of an `AsyncCluster`. See `player.Nodes` for the methods."""

    def __init__(self, cluster: AsyncCluster) -> None:
        addresses = parse_bootstrap_servers(cluster.bootstrap_servers)
        self.addresses = dict(enumerate(addresses, 1))
        self.bootstrap_servers = cluster.bootstrap_servers
        self._cluster = cluster
        self.kill = cluster.crash
        self.stop = cluster.stop
        self.replace_disk = cluster.replace_disk
        self.pause = cluster.pause
        self.resume = cluster.resume
        self.cut = cluster.network.partition
        self.heal = cluster.network.heal

    async def restart(self, node: int, boot_s: float) -> float:
        await asyncio.sleep(boot_s)
        await broker_faults_of(self._cluster).start_process(Restart(node))
        return boot_s

    def slow(self, one: int, other: int, latency_s: float) -> None:
        self._cluster.network.set_link(one, other, latency=latency_s)


def _cluster_options(history: History) -> dict:
    options = {"brokers": len(BROKERS), "config": BROKER_CONFIG, "defaults": "kafka"}
    return options if history.cluster == "combined" else options | {"controllers": 1}


def replay_on_sockets(history: History, load: Load = run_load) -> Run:
    """Play a history in real time, with its own client."""

    async def play() -> Run:
        async with AsyncCluster(**_cluster_options(history)) as cluster:
            return await Player(history, OwnNodes(cluster)).play(load)

    return asyncio.run(play())


def replay_in_virtual_time(history: History, seed: int = 0, mutate: str | None = None) -> Run:
    """Play a history in the simulator, where aiokafka stands in for the other clients."""

    async def scenario(simulation: sim.Simulation) -> Run:
        # Kafka's relay delivers as soon as a cut ends, without TCP's growing pauses.
        simulation.network.retransmission_max_s = 0.2
        load = partial(run_in_virtual_time, simulation.host(PRODUCER).spawn)
        return await Player(history, OwnNodes(simulation.cluster)).play(load)

    options = _cluster_options(history)
    with simulator_with_bug(mutate):
        result = sim.run(scenario, seed=seed, keep_trace=False, check_invariants=False, **options)
    if result.error is not None:
        raise result.error
    result.value.has_substitute_client = history.client != "aiokafka"
    return result.value
