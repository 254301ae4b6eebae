"""Faults of brokers in this process: crashes, power losses, pauses, network cuts.

They act on the sockets, links and storages of this process. In the simulator the machines have
the same faults: minikafka/sim/engine/hosts.py.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Container, Iterable
from typing import Literal, TypeAlias

from minikafka.broker.net.links import Endpoint
from minikafka.cluster.hosting import Hosting, Links, LocalHosting
from minikafka.cluster.node import Node
from minikafka.core.base.arguments import checks_arguments, one_of

__all__ = ["Breakable", "BrokerHandle", "CheckedLinks", "CrashMode", "Endpoints"]

Endpoints: TypeAlias = Endpoint | Iterable[Endpoint]

CrashMode: TypeAlias = Literal["kill", "power"]
_MODES: tuple[CrashMode, ...] = ("kill", "power")


class Breakable:
    """The faults of `AsyncCluster`."""

    # Set by AsyncCluster: running nodes by id, all ids, and where the brokers run.
    _nodes: dict[int, Node]
    _ids: tuple[int, ...]
    _hosting: Hosting | None

    def __init__(self) -> None:
        self._dark: dict[int, Node] = {}  # lost power; their peers still wait for them

    async def boot(self, broker: int) -> None:
        """Start the process of a broker that is down."""
        raise NotImplementedError

    def broker(self, broker: int) -> BrokerHandle:
        """Return a handle to stop, crash, pause and start one broker.

        Args:
            broker: id of the broker. The methods of the handle fail if there is no such broker.
        """
        return BrokerHandle(self, broker)

    async def crash(self, broker: int, mode: CrashMode = "kill") -> None:
        """Kill a broker. It stays down until `restart`.

        Args:
            broker: id of the broker.
            mode: "kill" ends the process as `kill -9` does: its connections are reset and its
                data stays. "power" switches its machine off: its peers notice only by timeouts,
                and data that was not flushed is lost.

        Raises:
            RuntimeError: the broker is not running.
        """
        mode = one_of("mode", mode, _MODES)
        hosting = self._hosting
        if not isinstance(hosting, LocalHosting):
            raise RuntimeError("this is a simulated cluster: use simulation.broker(id).crash()")
        node = self._node(broker)
        del self._nodes[broker]
        if mode == "kill":
            await node.kill()
        else:
            self._dark[broker] = node
            await node.lose_power()
            hosting.lose_power(broker)

    async def restart(self, broker: int) -> None:
        """Start a broker that is down, on the same port and with the data it kept.

        Returns when the broker listens. To wait until it has caught up, wait for the ISR:
        `wait_until(lambda: broker in cluster.isr(topic, partition))`.

        Raises:
            OSError: the broker's port is in use.
            RuntimeError: the broker is running or does not exist.
        """
        await self._unplug(broker)
        await self.boot(broker)

    def replace_disk(self, broker: int) -> None:
        """Replace the disk of a broker that is down with an empty one.

        Its logs are lost. If it was a voter, it returns as an observer of the metadata quorum
        (KIP-853): remove the old vote with `remove_voter`, and add the new one with `add_voter`.

        Raises:
            RuntimeError: the broker is running or does not exist.
        """
        hosting = self._hosting
        if not isinstance(hosting, LocalHosting):
            message = "this is a simulated cluster: use simulation.broker(id).replace_disk()"
            raise RuntimeError(message)
        self._require_down(broker, self._ids)
        hosting.replace_disk(broker)

    async def stop(self, broker: int) -> None:
        """Shut a broker down cleanly: its leaderships move to other brokers first.

        `restart` starts it again.

        Raises:
            RuntimeError: the broker is not running or does not exist.
        """
        node = self._node(broker)
        node.resume()
        await node.within(node.stop())
        if self._nodes.get(broker) is node:
            del self._nodes[broker]

    def pause(self, broker: int) -> None:
        """Freeze a broker, as SIGSTOP or a long garbage collection does, until `resume`.

        Its connections stay open, and it sends no responses.

        Raises:
            RuntimeError: the broker is not running or does not exist.
        """
        self._node(broker).pause()

    def resume(self, broker: int) -> None:
        """Let a paused broker continue with the requests that arrived during the pause.

        Raises:
            RuntimeError: the broker is not running or does not exist.
        """
        self._node(broker).resume()

    def isolate(self, broker: int) -> None:
        """Cut a broker off from all other brokers until `network.heal()`.

        Clients still reach it.

        Raises:
            RuntimeError: the broker does not exist, or the cluster is not started.
        """
        if self._hosting is None:
            raise RuntimeError("the cluster is not started: call start() or use `with`")
        if broker not in self._ids:
            raise RuntimeError(f"there is no broker {broker}")
        others = [each for each in self._ids if each != broker]
        self._hosting.network.partition([broker], others)

    async def _end_faults(self) -> None:
        """Resume paused brokers, and reset the connections to those that lost power."""
        for broker in sorted(self._dark):
            await self._unplug(broker)
        for broker in sorted(self._nodes):
            self._nodes[broker].resume()

    def _node(self, broker: int) -> Node:
        node = self._nodes.get(broker)
        if node is None:
            down = f"broker {broker} is not running"
            raise RuntimeError(down if broker in self._ids else f"there is no broker {broker}")
        return node

    def _require_down(self, broker: int, known: Container[int]) -> None:
        if broker in self._nodes:
            raise RuntimeError(f"broker {broker} is running")
        if broker not in known:
            raise RuntimeError(f"there is no broker {broker}")

    async def _unplug(self, broker: int) -> None:
        """Reset the connections to a broker, if it lost power."""
        node = self._dark.pop(broker, None)
        if node is not None:
            await node.unplug()


class BrokerHandle:
    """One broker of an `AsyncCluster`, with the cluster's methods for it."""

    def __init__(self, cluster: Breakable, broker: int) -> None:
        self.id = broker
        self._cluster = cluster

    async def stop(self) -> None:
        """Shut the broker down cleanly."""
        await self._cluster.stop(self.id)

    async def crash(self) -> None:
        """Kill the broker's process; its data stays."""
        await self._cluster.crash(self.id)

    async def power_off(self) -> None:
        """Switch the broker's machine off; data that was not flushed is lost."""
        await self._cluster.crash(self.id, "power")

    def replace_disk(self) -> None:
        """Replace the disk with an empty one, while the broker is down."""
        self._cluster.replace_disk(self.id)

    async def start(self) -> None:
        """Start the broker again with the data it kept."""
        await self._cluster.restart(self.id)

    def pause(self) -> None:
        """Freeze the broker until `resume`."""
        self._cluster.pause(self.id)

    def resume(self) -> None:
        """Let the paused broker continue."""
        self._cluster.resume(self.id)


@checks_arguments
class CheckedLinks:
    """The links between brokers, and between brokers and clients.

    An endpoint is a broker id or the `client.id` of a client that has sent a request.

    Args:
        links: cuts and delays the links.
        brokers: returns the ids of all brokers.
    """

    def __init__(self, links: Links, brokers: Callable[[], Collection[int]]) -> None:
        self._links = links
        self._brokers = brokers

    def partition(self, a: Endpoints, b: Endpoints, *, oneway: bool = False) -> None:
        """Cut the links between `a` and `b`. Data that is sent meanwhile arrives after `heal`.

        Args:
            a: a broker id, the client id of a client that has sent a request, or a list of them.
            b: the same.
            oneway: cut only what `a` sends to `b`.

        Raises:
            ValueError: an endpoint does not exist, or a link has a client at both ends.
        """
        ones, others = _listed("a", a), _listed("b", b)
        self._check(ones, others)
        self._links.partition(ones, others, oneway=oneway)

    def set_link(self, a: Endpoint, b: Endpoint, *, latency: float) -> None:
        """Delay everything that `a` and `b` send each other by `latency` seconds.

        Args:
            a: a broker id, or a client id.
            b: the same.

        Raises:
            ValueError: an endpoint does not exist, both are clients, or the latency is negative.
        """
        self._check([a], [b])
        self._links.set_link(a, b, latency=latency)

    def heal(self) -> None:
        """Repair all links: no cuts and no delays."""
        self._links.heal()

    def _check(self, ones: Collection[Endpoint], others: Collection[Endpoint]) -> None:
        brokers, clients = tuple(self._brokers()), self._links.clients
        for endpoint in (*ones, *others):
            if isinstance(endpoint, str):
                if endpoint not in clients:
                    raise ValueError(_no_client(endpoint, brokers, clients))
            elif endpoint not in brokers:
                ids = ", ".join(map(str, brokers))
                raise ValueError(f"there is no broker {endpoint!r}: the brokers are {ids}")
        if any(isinstance(a, str) and isinstance(b, str) for a in ones for b in others):
            raise ValueError("clients have no links to each other: name a broker at one end")


def _listed(name: str, endpoints: Endpoints) -> list[Endpoint]:
    # A string is one client id, not a sequence of characters.
    if isinstance(endpoints, str | int):
        return [endpoints]
    if not isinstance(endpoints, Iterable):
        raise TypeError(f"{name} must be a list of broker ids, not {endpoints!r}")
    return list(endpoints)


def _no_client(name: str, brokers: Collection[int], clients: Collection[str]) -> str:
    if name.isdecimal() and int(name) in brokers:
        return f"no client has the id {name!r}; for the broker, write {name} without quotes"
    from minikafka.broker.requests.protocol_names import did_you_mean

    hint = did_you_mean(name, clients)
    return f"no client with the id {name!r} has sent a request yet{hint}"
