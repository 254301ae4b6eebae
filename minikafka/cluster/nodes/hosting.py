"""Where the brokers of a cluster run: the interface between a cluster and its machines.

By default all brokers run in this process and in the running loop. The simulator gives each
broker a machine of its own.
"""

import contextvars
import uuid
from collections.abc import Callable, Collection, Sequence
from functools import cache
from typing import Protocol

from msgspec import Struct

from minikafka.broker.broker import BrokerObserver
from minikafka.broker.event_history import EventHistory
from minikafka.broker.memory_limit import MemoryBudget
from minikafka.broker.net.network import Network
from minikafka.broker.services import Races
from minikafka.cluster.listeners.cluster_listeners import ClusterListeners
from minikafka.core.base.addresses import ClientListener
from minikafka.core.base.clock import Clock, TimerSource, TimeSource
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.base.seeds import Seeds, random_id
from minikafka.core.log.storage import Storage
from minikafka.faults import CrashMode, Endpoint, Fault, LinkFault, Restart
from minikafka.system import physical_memory_bytes
from minikafka.unpatched.files import Path
lazy from minikafka.cluster.nodes.node import Node


class DataDirectoryRefused(RuntimeError):
    """A broker or a cluster cannot use its directory; the message has the reason in one line."""


class DataDirectoryDamaged(DataDirectoryRefused):
    """Files that a start needs are damaged or lost. The records may still be intact."""


class BrokerEnvironment(Struct, frozen=True):
    """Where one incarnation of a broker runs.

    Args:
        listeners: the listeners for clients; port 0 picks a free port.
        network: connects this broker to the others.
        storage: keeps its data when the broker stops.
        timers: run on `clock`; None if nothing advances the clock.
        broker_port: the port for brokers, with transport "tcp"; 0 picks a free port.
        context: returns a new context in which the broker's code runs.
        observer: receives the broker's events, for checks.
        broker_host: address for brokers; None is that of the first listener.
        advertised_to_brokers: host and port that other brokers get; port 0 is the real one. None
            if they share this network.
        directory_id: id of the disk, which changes when the disk is replaced. ZERO_ID if the
            voters are fixed by config.
        log_directory: identifies the directory that this process has locked; ZERO_ID if none.
        log_memory_max_bytes: bounds the records in memory. None is the config if the broker has
            a `log_directory`, and otherwise keeps all records in memory.
        memory_budget: default limit for a storage in memory; None for no limit.
        is_from_files: the storage may differ from what the broker's last process has left, so the
            broker compares its logs with other replicas. False after a fault that a test injects.
        events: the history of the cluster; None gives the broker one of its own.
        races: None unless the cluster has `races=True`.
    """

    listeners: tuple[ClientListener, ...]
    network: Network
    storage: Storage
    clock: Clock
    timers: TimerSource | None = None
    broker_port: int = 0
    context: Callable[[], contextvars.Context] = contextvars.copy_context
    observer: BrokerObserver | None = None
    broker_host: str | None = None
    advertised_to_brokers: tuple[str, int] | None = None
    directory_id: uuid.UUID = ZERO_ID
    log_directory: uuid.UUID = ZERO_ID
    log_memory_max_bytes: int | None = None
    memory_budget: MemoryBudget | None = None
    is_from_files: bool = False
    events: EventHistory | None = None
    races: Races | None = None


class Hosting(Protocol):
    """Provides an environment whenever a broker starts, and injects machine and link faults.

    Attributes:
        on_fault: functions that get each fault.
    """

    on_fault: list[Callable[[Fault], None]]

    @property
    def client_names(self) -> Collection[str]:
        """The names of all known clients."""

    @property
    def clock(self) -> Clock:
        """The clock for code outside the brokers, such as `Client`."""

    @property
    def time(self) -> TimeSource:
        """The time source for waits; it stops while a real event loop is blocked."""

    def advance_clock(self, ms: int) -> None:
        """Move the clock forward, and the timers that run on it."""

    def directory_id(self, broker: int) -> uuid.UUID:
        """Return the id of the broker's disk."""

    def readable_disk(self, broker: int) -> Storage:
        """Return the files of a broker for an observer. Reading them triggers no injected fault."""

    def prepare_broker_environment(self, broker: int, listeners: ClusterListeners) -> BrokerEnvironment:
        """Return where the broker runs next, with the storage of its last run."""

    def assign_listener_ports(self, listeners: tuple[ClientListener, ...]) -> tuple[ClientListener, ...]:
        """Return the listeners of a broker that starts, with a free port for port 0 if possible."""

    def open_load_balancer(
        self, listener: ClientListener, listener_index: int, choose_node: Callable[[], Node | None]
    ) -> str:
        """Open an address whose connections reach the chosen broker, and return `host:port`.

        Args:
            listener: the listener of the first broker.
            listener_index: the position of this listener among those of a broker.
        """

    def notify_fault_callbacks(self, fault: Fault) -> None:
        """Pass a fault that happens now to `on_fault`."""

    async def crash(self, broker: int, mode: CrashMode) -> None:
        """End the process of a running broker, or cut its power."""

    async def stop(self, broker: int) -> None:
        """Shut a running broker down cleanly."""

    async def restart(self, broker: int, fault: Restart) -> None:
        """Start a broker that is down; return when it listens."""

    def pause(self, broker: int, seconds: float | None) -> None:
        """Freeze the machine of a broker whose node is paused."""

    def resume(self, broker: int) -> None:
        """End `pause`."""

    def replace_disk(self, broker: int) -> None:
        """Replace the disk of a stopped broker with an empty one."""

    def apply_link_fault(self, fault: LinkFault) -> None:
        """Carry out a fault of the network."""

    def severed_links(self) -> Sequence[tuple[Endpoint, ...]]:
        """Return sender and receiver of each link that is cut."""

    def are_connected(self, a: Endpoint, b: Endpoint) -> bool:
        """Return True if neither end is paused, and neither direction is cut."""

    async def end_faults_before_close(self) -> None:
        """Remove the faults that would keep the cluster from closing."""


class DirectoryIds:
    """The ids of the brokers' disks, drawn from `seeds`."""

    def __init__(self, seeds: Seeds) -> None:
        self._seeds = seeds
        self._replaced: dict[int, int] = {}

    def directory_id(self, broker: int) -> uuid.UUID:
        """Return the id of the broker's current disk."""
        number = self._replaced.get(broker, 0)
        return random_id(self._seeds.new_generator(f"directory:{broker}:{number}"))

    def assign_new_directory_id(self, broker: int) -> None:
        """Give the broker another disk."""
        self._replaced[broker] = self._replaced.get(broker, 0) + 1

    def copy(self) -> DirectoryIds:
        """Return directories with the same ids."""
        other = DirectoryIds(self._seeds)
        other._replaced.update(self._replaced)
        return other


_CONTAINER_LIMITS = ("/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes")


@cache
def process_memory_budget() -> MemoryBudget:
    """Return the default room for the records of all brokers in this process."""
    return MemoryBudget("the brokers' process", _host_memory_bytes() // 2)


def _host_memory_bytes() -> int:
    """Return the memory of this machine, or of the container."""
    limit = physical_memory_bytes()
    for path in _CONTAINER_LIMITS:
        try:
            text = Path(path).read_text("utf-8").strip()
        except OSError:
            continue
        if text.isdecimal():
            limit = min(limit, int(text))
    return limit
