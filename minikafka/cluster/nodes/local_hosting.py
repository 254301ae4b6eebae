"""Brokers in this process, and their faults: crashes, power losses, pauses and cuts.

The faults act on the sockets, links and storages of this process. `SimHosting` has the same methods
for simulated machines.
"""

import uuid
from collections import ChainMap
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cached_property
from math import inf

from msgspec import Struct

from minikafka.broker.net.connection import Connection
from minikafka.broker.net.movable_timers import MovableTimers
from minikafka.broker.net.network import Network
from minikafka.cluster.listeners.cluster_listeners import ClusterListeners
from minikafka.cluster.listeners.reserved_ports import ReservedPorts
from minikafka.cluster.nodes.hosting import BrokerEnvironment, DirectoryIds, process_memory_budget
from minikafka.cluster.nodes.node import Node
from minikafka.cluster.nodes.waking import let_sockets_be_read
from minikafka.core.base.addresses import ClientListener, format_host_port
from minikafka.core.base.clock import LoopClock
from minikafka.core.base.clock_leads import ClockLeads
from minikafka.core.base.seeds import Seeds
from minikafka.core.log.saved_log import SavedLog, SavedStorage
from minikafka.core.log.storage import MemoryStorage
from minikafka.faults import (
    CLIENTS,
    Crash,
    CrashMode,
    CreateTopic,
    DeleteTopic,
    Disconnect,
    DropConnects,
    DropIdle,
    Endpoint,
    Fault,
    Heal,
    LinkFault,
    NetworkPartition,
    Pause,
    ReplaceDisk,
    Restart,
    Resume,
    SetLink,
    Stop,
)
lazy from minikafka.broker.net.balanced_port import BalancedPort
lazy from minikafka.cluster.nodes.file_storage import FileStorage

_ENDINGS = {"close": Connection.close, "reset": Connection.reset_both_ends, "silent": Connection.blackhole}


class Disks(Struct, frozen=True):
    """Copies of the brokers' storages, with the state of open logs and the ids of the disks.

    `advanced_by_ms` is how far the clock was advanced. The timestamps on the disks follow that clock,
    apart from those that producers have set, for which `clock_leads` has the difference.
    """

    storages: Mapping[int, SavedStorage]
    directories: DirectoryIds
    advanced_by_ms: int
    clock_leads: ClockLeads


class LocalHosting:
    """All brokers in this process, on the running loop.

    Args:
        network: shared by all brokers.
        clock: shared by all brokers.
        seeds: the source of chance for the ids of the disks, and the delays of links.
    """

    def __init__(self, network: Network, clock: LoopClock, seeds: Seeds) -> None:
        self.network = network
        self.on_fault: list[Callable[[Fault], None]] = []
        self._are_callbacks_muted = False
        self.client_names = ChainMap(network.links.clients, {CLIENTS: None})
        self._unpowered: dict[int, Node] = {}  # their peers still wait for them
        self.clock = clock
        self.time = network.time
        self._timers = MovableTimers(network.time)
        self._storages: dict[int, SavedStorage] = {}
        self._memory_budget = process_memory_budget()
        self._memory_budget.add(self, self._storages.values(), shares_batches=network.transport == "memory")
        self.fault_count = 0  # includes advances of the clock
        self.link_faults: dict[LinkFault, None] = {}  # those in effect, oldest first
        self._directories = DirectoryIds(seeds)
        self._seeds = seeds
        self.reserved_ports = ReservedPorts()
        self._balanced: BalancedPort | None = None

    def attach_to_cluster(
        self,
        nodes: dict[int, Node],
        start_broker: Callable[[int], Awaitable[object]],
        on_fault: list[Callable[[Fault], None]],
        record_fault: Callable[[Fault], None],
    ) -> None:
        """Connect the hosting with its cluster, before the first fault.

        Args:
            nodes: the running brokers by id. This is the cluster's own table.
            start_broker: starts a broker that is down.
            on_fault: functions that get each fault.
            record_fault: adds a fault to the history. Users may change `on_fault`.
        """
        self._record_fault = record_fault
        self._nodes = nodes
        self._start = start_broker
        self.on_fault = on_fault

    def directory_id(self, broker: int) -> uuid.UUID:
        """Return the id of the broker's disk."""
        return self._directories.directory_id(broker)

    def advance_clock(self, ms: int) -> None:
        """Move the clock forward, and the timers that run on it."""
        self.fault_count += 1
        self.clock.advanced_by_ms += ms
        self._timers.advance(ms / 1000)

    def notify_fault_callbacks(self, fault: Fault) -> None:
        """Pass a fault that happens now to `on_fault`."""
        if not isinstance(fault, Heal | CreateTopic | DeleteTopic):
            self.fault_count += 1
        self._record_fault(fault)
        for function in () if self._are_callbacks_muted else self.on_fault:
            function(fault)

    @contextmanager
    def mute_fault_callbacks(self) -> Iterator[None]:
        """Keep the faults inside the block from `on_fault`. The history still gets them."""
        self._are_callbacks_muted = True
        try:
            yield
        finally:
            self._are_callbacks_muted = False

    async def crash(self, broker: int, mode: CrashMode) -> None:
        """End the process of a running broker, or cut its power."""
        await self._end_abruptly(broker, mode, Crash(broker, mode))

    async def _end_abruptly(self, broker: int, mode: CrashMode, cause: Fault) -> None:
        self.notify_fault_callbacks(cause)
        node = self._nodes.pop(broker)
        # The requests in the broker's sockets are those that are under way when it dies.
        with self.network.links.delay_like_sockets(self._nodes, broker):
            try:
                await let_sockets_be_read()
            finally:
                await self._end_process(node, mode)

    async def _end_process(self, node: Node, mode: CrashMode) -> None:
        broker = node.node_id
        if mode == "kill":
            await node.kill()
        else:
            self._unpowered[broker] = node
            await node.lose_power()
            self.storage(broker).lose_unflushed()
        node.broker.replicas.free_log_memory()

    async def stop(self, broker: int) -> None:
        """Shut a running broker down cleanly."""
        self.notify_fault_callbacks(Stop(broker))
        node = self._nodes[broker]
        with self.network.links.delay_like_sockets(self._nodes, broker):
            await node.resume_and_shut_down()
        if self._nodes.get(broker) is node:
            del self._nodes[broker]
            node.broker.replicas.free_log_memory()

    async def restart(self, broker: int, fault: Restart) -> None:
        """Start a broker that is down."""
        await self._reset_connections_after_power_loss(broker)
        self.link_faults.pop(DropConnects(broker), None)
        await self._start(broker)
        self.notify_fault_callbacks(fault)

    def pause(self, broker: int, seconds: float | None) -> None:
        """Publish the pause; the node itself imitates it."""
        self.notify_fault_callbacks(Pause(broker, seconds))

    def resume(self, broker: int) -> None:
        """Publish the end of a pause."""
        self.notify_fault_callbacks(Resume(broker))

    def replace_disk(self, broker: int) -> None:
        """Replace the disk of a stopped broker with an empty one."""
        self.notify_fault_callbacks(ReplaceDisk(broker))
        self._erase_disk(broker)

    def _erase_disk(self, broker: int) -> None:
        if broker in self._storages:
            self._storages.pop(broker).clear()
        self._directories.assign_new_directory_id(broker)

    def apply_link_fault(self, fault: LinkFault) -> None:
        """Carry out a fault of the network.

        Raises:
            ValueError: only a simulated network has the fault.
        """
        links = self.network.links
        match fault:
            case NetworkPartition(a, b, oneway):
                links.cut_links(a, b, oneway=oneway)
            case SetLink(loss=None):
                links.chance = self._link_random_source
                links.apply_link_fault(fault)
            case Disconnect():
                self._disconnect(fault)
            case DropIdle(after):
                self._set_idle_drop_timeout(after)
            case DropConnects(broker):
                self._nodes[broker].drop_connects()
            case Heal():
                self.link_faults.clear()
                self._set_idle_drop_timeout(inf)
                links.clear_link_faults()
                for node in self._nodes.values():
                    node.stop_dropping_connects()
            case _:
                missing = "packet loss" if isinstance(fault, SetLink) else fault.name
                raise ValueError(f"links over sockets have no {missing}: use a simulation")
        if fault.repair is not None:
            self.link_faults.pop(fault, None)
            self.link_faults[fault] = None
        self.notify_fault_callbacks(fault)

    @cached_property
    def _link_random_source(self) -> Callable[[], float]:
        return self._seeds.new_generator("links").random

    def _set_idle_drop_timeout(self, seconds: float) -> None:
        """Change the rule; the connections that the former one has dropped do not return."""
        for connection in self._connections():
            connection.blackhole_if_idle_too_long()
        self.network.links.drop_idle_s = seconds

    def _disconnect(self, fault: Disconnect) -> None:
        for connection in self._connections(fault.broker):
            if fault.client in (connection.client_id, CLIENTS):
                _ENDINGS[fault.how](connection, fault.reason)

    def _connections(self, only_broker: int | None = None) -> Iterator[Connection]:
        """Yield the connections of clients to one broker, or to all."""
        for broker, node in self._nodes.items():
            for server in node.client_servers if only_broker in (None, broker) else ():
                yield from server.connections

    def discard_held_data(self, reason: str) -> None:
        """Reset the client connections whose data or end has yet to arrive, so that it never does."""
        for connection in self._connections():
            if connection.is_held_up:
                connection.reset_both_ends(reason)
        self.network.links.reset_orphans()

    def severed_links(self) -> Sequence[tuple[Endpoint, ...]]:
        """Return sender and receiver of each link that is cut."""
        return self.network.links.list_cut_links()

    def are_connected(self, a: Endpoint, b: Endpoint) -> bool:
        """Return True if neither end is paused, and neither direction is cut."""
        return self.network.links.are_connected(a, b)

    async def end_faults_before_close(self) -> None:
        """Reset the connections to the brokers that lost power."""
        for broker in sorted(self._unpowered):
            await self._reset_connections_after_power_loss(broker)

    async def _reset_connections_after_power_loss(self, broker: int) -> None:
        node = self._unpowered.pop(broker, None)
        if node is not None:
            await node.reset_connections()

    def copy_disks(self, logs: Mapping[int, Mapping[str, SavedLog]]) -> Disks:
        """Return a copy of all disks as they are now.

        Args:
            logs: the state of the open logs, by broker and name.
        """
        storages = {broker: SavedStorage(storage, logs.get(broker, {})) for broker, storage in self._storages.items()}
        return Disks(storages, self._directories.copy(), self.clock.advanced_by_ms, self.clock.leads.copy())

    def storage(self, broker: int) -> MemoryStorage | FileStorage:
        """Return the storage of a broker; an empty one if the broker is new."""
        return self.memory_storage(broker)

    def readable_disk(self, broker: int) -> MemoryStorage | FileStorage:
        """Return the files of a broker for an observer."""
        return self.storage(broker)

    def memory_storage(self, broker: int) -> SavedStorage:
        """Return the storage of a broker that has no files."""
        if broker not in self._storages:
            self._storages[broker] = SavedStorage(MemoryStorage(), {})
        return self._storages[broker]

    def restore_disks(self, disks: Disks) -> None:
        """Replace the disks of all brokers by copies of `disks`, while every broker is down.

        The clock goes back, too: the time that was skipped since then would expire records,
        offsets and transactions.
        """
        for former in self._storages.values():
            former.clear()
        self._storages.clear()  # the memory budget has a view of this dictionary
        self._storages |= {broker: SavedStorage(storage, storage.logs) for broker, storage in disks.storages.items()}
        self._directories = disks.directories.copy()
        self.clock.advanced_by_ms = disks.advanced_by_ms
        self.clock.leads = disks.clock_leads.copy()

    def assign_listener_ports(self, listeners: tuple[ClientListener, ...]) -> tuple[ClientListener, ...]:
        """Return the listeners with a reserved port for port 0; see `ReservedPorts`."""
        return self.reserved_ports.reserve(listeners)

    def open_load_balancer(
        self, listener: ClientListener, listener_index: int, choose_node: Callable[[], Node | None]
    ) -> str:
        """Open a port beside those of the brokers; see `Hosting.open_load_balancer`."""
        self._balanced = BalancedPort(
            listener.host, lambda: node.client_servers[listener_index] if (node := choose_node()) else None
        )
        return format_host_port(listener.advertised_listener.host, self._balanced.port)

    async def close(self) -> None:
        """Close the port of `open_load_balancer`, and release the reserved ports and the last sockets."""
        self._memory_budget.remove(self)
        if self.network.links.orphans:
            self.network.links.reset_orphans()
            await let_sockets_be_read()
        self.reserved_ports.release()
        balanced = self._balanced
        self._balanced = None
        if balanced is not None:
            await balanced.close()

    def prepare_broker_environment(self, broker: int, listeners: ClusterListeners) -> BrokerEnvironment:
        """Return an environment in this process, with the storage of the broker's last run."""
        return BrokerEnvironment(
            listeners=listeners.for_broker(broker),
            network=self.network,
            storage=self.storage(broker),
            clock=self.clock,
            timers=self._timers,
            directory_id=self.directory_id(broker),
            memory_budget=self._memory_budget,
        )
