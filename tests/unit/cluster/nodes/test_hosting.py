"""Where brokers run: the default place, and brokers that each have a network of their own."""

import asyncio
import contextvars
import time

import pytest
from msgspec.structs import replace

from minikafka import AsyncCluster
from minikafka.broker.net.network import Network
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.listeners.cluster_listeners import ClusterListeners
from minikafka.cluster.nodes.hosting import BrokerEnvironment
from minikafka.cluster.nodes.local_hosting import LocalHosting
from minikafka.core.base.addresses import ClientListener
from minikafka.core.base.clock import LoopClock
from minikafka.core.base.seeds import Seeds

pytestmark = pytest.mark.realtime

RUNS_ON: contextvars.ContextVar[str] = contextvars.ContextVar("RUNS_ON", default="elsewhere")


def local(transport: str = "memory") -> LocalHosting:
    """Return the hosting that a cluster has without another."""
    loop = asyncio.get_running_loop()
    clock = LoopClock(loop.time, lambda: time.time_ns() // 1_000_000)
    network = Network(loop, "tcp" if transport == "tcp" else "memory")
    return LocalHosting(network, clock, Seeds(1))


class Apart(LocalHosting):
    """Gives each start of a broker a network and a context of its own.

    `heard` has the context in which each broker was heard to do something, by the port of it.
    """

    def __init__(self) -> None:
        first = local(transport="tcp")
        super().__init__(first.network, first.clock, Seeds(1))
        self._brokers_at: dict[int, tuple[str, int]] = {}
        self.starts: list[int] = []
        self.heard: dict[str, set[str]] = {}

    def prepare_broker_environment(self, broker: int, listeners: ClusterListeners) -> BrokerEnvironment:
        """Return the usual place, but apart from the others."""
        self.starts.append(broker)
        name = f"b{broker}"
        context = contextvars.copy_context()
        context.run(RUNS_ON.set, name)
        network = Network(asyncio.get_running_loop(), "tcp", self._brokers_at)
        return replace(
            super().prepare_broker_environment(broker, listeners),
            network=network,
            context=context.copy,
            observer=Listener(self.heard.setdefault(name, set())),
        )


class Listener:
    """An observer that notes where it is called."""

    def __init__(self, heard: set[str]) -> None:
        self._heard = heard

    def __getattr__(self, name: str) -> object:
        return lambda *_: self._heard.add(RUNS_ON.get())


async def test_each_broker_keeps_its_own_storage_and_gets_a_consecutive_port() -> None:
    """Each broker finds its own storage again, and listens where its number says."""
    hosting = local()
    listeners = ClusterListeners((ClientListener("127.0.0.1", 9092),))
    first, other, again = [hosting.prepare_broker_environment(broker, listeners) for broker in (1, 2, 1)]
    assert first.storage is again.storage
    assert first.storage is not other.storage
    assert (first.listeners[0].port, other.listeners[0].port) == (9092, 9093)
    assert first.context() is not first.context()


async def test_each_broker_runs_in_its_own_contextvars_context() -> None:
    hosting = Apart()
    async with AsyncCluster(hosting=hosting) as cluster:
        await cluster.create_topic("orders", partitions=3)
        for partition in range(3):
            await cluster.client().produce("orders", partition, [b"a"])
        assert hosting.starts == [3, 2, 1]
        assert RUNS_ON.get() == "elsewhere"
    assert hosting.heard == {"b1": {"b1"}, "b2": {"b2"}, "b3": {"b3"}}


async def test_each_start_has_a_new_incarnation_id() -> None:
    """The controller must tell a broker from the one it was before (KIP-631)."""
    config = {"broker.session.timeout.ms": 600, "broker.heartbeat.interval.ms": 40}
    async with AsyncCluster(2, config, seed=7) as cluster:
        drawn = [cluster._nodes[2].broker.lifecycle.incarnation_id]
        port = cluster._nodes[2].port
        servers = cluster.bootstrap_servers
        for _ in range(2):
            node = cluster._nodes[2]
            await node.stop()
            brokers_of(cluster).remove_killed_node(2)
            brokers_of(cluster).remove_killed_node(2)
            await cluster.restart(2)
            drawn.append(cluster._nodes[2].broker.lifecycle.incarnation_id)
            assert cluster._nodes[2].port == port
        assert len(set(drawn)) == 3
        assert cluster.bootstrap_servers == servers


async def test_boot_refuses_a_running_or_unknown_broker() -> None:
    async with AsyncCluster(1) as cluster:
        for broker, message in ((1, "broker 1 is running"), (2, "there is no broker 2")):
            with pytest.raises(RuntimeError, match=message):
                await cluster.restart(broker)
