"""Simulated hosts of brokers: broker i runs on host `b<i>`, with its own disk and network."""

import uuid
from collections.abc import Callable
from itertools import count
from typing import Protocol

from msgspec.structs import replace

from minikafka.broker.broker import BrokerObserver
from minikafka.broker.net.movable_timers import MovableTimers
from minikafka.broker.net.network import Network
from minikafka.cluster.listeners.cluster_listeners import ClusterListeners
from minikafka.cluster.nodes.hosting import BrokerEnvironment, DirectoryIds
from minikafka.cluster.nodes.node import Node
from minikafka.core.base.addresses import ClientListener
from minikafka.core.base.clock import TimeSource
from minikafka.core.base.clock_leads import ClockLeads
from minikafka.core.base.seeds import Seeds
from minikafka.core.log.fail_stop import FailStopStorage
from minikafka.core.log.storage import MemoryStorage
from minikafka.faults import CrashMode, Endpoint, Fault, LinkFault, Restart
from minikafka.sim.engine.disk import SimDisk
from minikafka.sim.engine.hosts import Host
from minikafka.sim.engine.loop import SimLoop
from minikafka.sim.engine.sim_network import host_name

NS_PER_MS = 1_000_000
_FIRST_PORT = 9092


def _assign_ports(configured: list[int]) -> list[int]:
    """Return the client ports, with a free port for each 0, and then the inter-broker port."""
    free = (port for port in count(_FIRST_PORT) if port not in configured)
    return [*(port or next(free) for port in configured), next(free)]


class SimClock:
    """The clocks of the running host, in whole milliseconds.

    Attributes:
        advanced_by_ms: how far the monotonic clock and the wall clock were advanced.
        leads: the value of `advanced_by_ms` at the time when each record was written.
    """

    __slots__ = ("_loop", "advanced_by_ms", "leads")

    def __init__(self, loop: SimLoop) -> None:
        self._loop = loop
        self.advanced_by_ms = 0
        self.leads = ClockLeads()

    def monotonic_ms(self) -> int:
        """Return virtual milliseconds since the start, rounded down, plus the lead."""
        loop = self._loop
        return (loop.now_ns + loop.lag_ns) // NS_PER_MS + self.advanced_by_ms

    def unadvanced_monotonic_ms(self) -> int:
        """Return virtual milliseconds since the start, rounded down."""
        loop = self._loop
        return (loop.now_ns + loop.lag_ns) // NS_PER_MS

    def began_ms(self) -> int:
        """Return `monotonic_ms` as it was when the running callback started."""
        return self._loop.now_ns // NS_PER_MS + self.advanced_by_ms

    def wall_ms(self) -> int:
        """Return milliseconds since 1970 on the running host's wall clock, plus the lead."""
        return self._loop.wall_ns() // NS_PER_MS + self.advanced_by_ms


class _Machine(Protocol):
    """The part of `BrokerHost` that needs the simulation."""

    async def stop(self) -> None: ...

    async def reboot(self, fault: Restart) -> None: ...

    def replace_disk(self) -> None: ...


class SimHosting:
    """The hosts and disks of a simulated cluster's brokers.

    Args:
        observer: creates the observer of one broker process.
        log_memory_max_bytes: limit for the records that a broker keeps in memory. The broker
            reads the others from its disk. None keeps all records in memory.

    Attributes:
        ports: the ports on which brokers listen; empty before the first broker starts.
        machines: the machines by broker id; the simulation adds them.
        halts: the disk error that halted a broker's latest process, by broker id.
    """

    def __init__(
        self, loop: SimLoop, observer: Callable[[int], BrokerObserver | None], log_memory_max_bytes: int | None = None
    ) -> None:
        self._log_memory_max_bytes = log_memory_max_bytes
        self.on_fault = loop.network.on_fault
        self.client_names = loop.network.hosts
        self.machines: dict[int, _Machine] = {}
        self.clock = SimClock(loop)
        self.time: TimeSource = loop
        self._timers = MovableTimers(loop)
        self._loop = loop
        self._observer = observer
        self._seeds = Seeds(loop.seed)
        self._addresses: dict[int, tuple[str, int]] = {}
        self._disks: dict[int, SimDisk] = {}
        self._stores: dict[int, MemoryStorage] = {}
        self._directories = DirectoryIds(self._seeds)
        self.ports: list[int] = []
        self.halts: dict[int, str] = {}

    def directory_id(self, broker: int) -> uuid.UUID:
        """Return the id of the broker's disk."""
        return self._directories.directory_id(broker)

    def notify_fault_callbacks(self, fault: Fault) -> None:
        """Add a fault to the trace, and pass it to `on_fault`."""
        self._loop.network.publish(fault)

    async def crash(self, broker: int, mode: CrashMode) -> None:
        """End the process of a broker, or cut its power."""
        self.host(broker).crash(mode)

    async def stop(self, broker: int) -> None:
        """Shut a broker down cleanly, and end its process."""
        await self.machines[broker].stop()

    async def restart(self, broker: int, fault: Restart) -> None:
        """Start the machine of a broker; return when the broker listens."""
        await self.machines[broker].reboot(fault)

    def pause(self, broker: int, seconds: float | None) -> None:
        """Freeze the process of a broker."""
        self.host(broker).pause(seconds)

    def resume(self, broker: int) -> None:
        """Let the process of a broker continue."""
        self.host(broker).resume()

    def replace_disk(self, broker: int) -> None:
        """Replace the disk of a stopped broker, and record the loss for the invariants."""
        self.machines[broker].replace_disk()

    def apply_link_fault(self, fault: LinkFault) -> None:
        """Carry out a fault of the network."""
        fault.apply(self._loop)

    def severed_links(self) -> list[tuple[Endpoint, ...]]:
        """Return sender and receiver of each link that is cut."""
        return [self._loop.network.endpoints(pair) for pair in self._loop.network.cuts]

    def are_connected(self, a: Endpoint, b: Endpoint) -> bool:
        """Return True if neither end is paused, and neither direction is cut."""
        network = self._loop.network
        one = network.host(host_name(a))
        other = network.host(host_name(b))
        is_cut = network.is_cut(one, other) or network.is_cut(other, one)
        return not (is_cut or one.paused or other.paused)

    async def end_faults_before_close(self) -> None:
        """Do nothing: `Simulation.end` repairs the machines."""

    def erase_disk(self, broker: int) -> None:
        """Replace the disk of a stopped broker by an empty one."""
        self.disk(broker).replace()
        self._directories.assign_new_directory_id(broker)

    def advance_clock(self, ms: int) -> None:
        """Move the clocks of all brokers forward, and the timers that run on them."""
        self.clock.advanced_by_ms += ms
        self._timers.advance(ms / 1000)

    def host(self, broker: int) -> Host:
        """Return the host of a broker."""
        host = self._loop.network.host(host_name(broker))
        host.endpoint = broker
        return host

    def disk(self, broker: int) -> SimDisk:
        """Return the disk of a broker, which survives crashes."""
        disk = self._disks.get(broker)
        if disk is None:
            host = self.host(broker)
            draws = self._seeds.new_generator(f"disk-{broker}")
            store = self._stores[broker] = MemoryStorage()
            disk = self._disks[broker] = SimDisk(host, store, draws)
            host.disk = disk
        return disk

    def readable_disk(self, broker: int) -> MemoryStorage:
        """Return the files of a broker, without the faults of its disk."""
        return self._stores[broker]

    def assign_listener_ports(self, listeners: tuple[ClientListener, ...]) -> tuple[ClientListener, ...]:
        """Return the listeners with an unused port for port 0, and add their ports to `ports`."""
        free = (port for port in count(_FIRST_PORT) if port not in self.ports)
        bound = tuple(replace(listener, port=listener.port or next(free)) for listener in listeners)
        self.ports += [listener.port for listener in bound if listener.port not in self.ports]
        return bound

    def open_load_balancer(
        self, listener: ClientListener, listener_index: int, choose: Callable[[], Node | None]
    ) -> str:
        """Add the host `load-balancer`; see `Hosting.open_load_balancer`."""
        network = self._loop.network

        def pick_broker_address() -> tuple[str, int] | None:
            for node in filter(None, (choose() for _ in self.machines)):
                machine = self.host(node.node_id)
                if not machine.incarnation.drops_connects:
                    return machine.ip, node.listeners[listener_index].port
            return None

        host = network.host("load-balancer")
        network.balanced[host.ip, _FIRST_PORT] = pick_broker_address
        return f"{host.name}:{_FIRST_PORT}"

    def prepare_broker_environment(self, broker: int, listeners: ClusterListeners) -> BrokerEnvironment:
        """Return listeners, clock, storage and network for a broker that is starting.

        Every broker has a host of its own, so all of them have the same ports.
        """
        host = self.host(broker)
        loop = self._loop
        incarnation = host.incarnation
        self.halts.pop(broker, None)

        def halt_on_disk_error(error: OSError) -> None:
            # A broker whose only log directory fails ends its process.
            self.halts[broker] = str(error)
            if host.incarnation is incarnation:
                loop.schedule_at_ns(loop.now_ns, host.exit, str(error))

        if not self.ports:
            self.ports += _assign_ports([listener.port for listener in listeners.first])
        *ports, broker_port = self.ports[: len(listeners.first) + 1]
        network = Network(loop, "tcp", self._addresses)
        network.delays_any_broker = loop.network.delays_any_broker
        return BrokerEnvironment(
            listeners=tuple(
                ClientListener(
                    host.name,
                    port,
                    name=listener.name,
                    protocol=listener.protocol,
                    is_advertised=listener.is_advertised,
                )
                for listener, port in zip(listeners.first, ports, strict=True)
            ),
            broker_port=broker_port,
            network=network,
            storage=FailStopStorage(self.disk(broker), halt_on_disk_error),
            clock=self.clock,
            timers=self._timers,
            context=host.context,
            observer=self._observer(broker),
            directory_id=self.directory_id(broker),
            log_memory_max_bytes=self._log_memory_max_bytes,
            is_from_files=self.disk(broker).is_edited,
        )
