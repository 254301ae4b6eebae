"""Where the brokers of a cluster run: the interface between a cluster and its machines.

By default all brokers run in this process and in the running loop. The simulator gives each
broker a machine of its own.
"""

from __future__ import annotations

import contextvars
import os
import uuid
from collections.abc import Callable, Collection, Iterable, Mapping
from functools import cache
from typing import Protocol

from msgspec import Struct

from minikafka.broker.broker import BrokerObserver
from minikafka.broker.net.links import Endpoint
from minikafka.broker.net.movable_timers import MovableTimers
from minikafka.broker.net.network import Network
from minikafka.cluster.listeners.cluster_listeners import ClusterListeners
from minikafka.core.base.addresses import ClientListener
from minikafka.core.base.clock import Clock, LoopClock, TimerSource, TimeSource
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.base.seeds import Seeds, random_id
from minikafka.core.log.saved_log import SavedLog, SavedStorage
from minikafka.core.log.storage import MemoryStorage, Storage

__all__ = ["Directories", "Disks", "Hosting", "Links", "LocalHosting", "Place", "memory_bytes"]


class Place(Struct, frozen=True):
    """Where one incarnation of a broker runs.

    Args:
        listeners: for clients; port 0 picks a free port.
        network: connects this broker to the others.
        storage: keeps its data when the broker stops.
        timers: run on `clock`; None if nothing advances the clock.
        broker_port: for brokers, with transport "tcp"; 0 picks a free port.
        context: returns a new context in which the broker's code runs.
        observer: receives the broker's events, for checks.
        broker_host: address for brokers; None is that of the first listener.
        advertised_to_brokers: host and port that other brokers get; port 0 is the real one. None
            if they share this network.
        directory_id: id of the disk, which changes when the disk is replaced. ZERO_ID if the
            voters are fixed by config.
        log_directory: identifies the directory that this process has locked; ZERO_ID if none.
        log_memory_max_bytes: bounds the records in memory; None if the storage is in memory.
        capacity_bytes: default limit for a storage in memory; None for no limit.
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
    capacity_bytes: int | None = None


class Links(Protocol):
    """The links between brokers (by id) and clients (by name)."""

    @property
    def clients(self) -> Collection[str]:
        """The names of all known clients."""
        ...

    def partition(
        self, a: Iterable[Endpoint], b: Iterable[Endpoint], *, oneway: bool = False
    ) -> None:
        """Cut the links between `a` and `b`; with `oneway`, only what `a` sends to `b`."""
        ...

    def set_link(self, a: Endpoint, b: Endpoint, *, latency: float) -> None:
        """Delay everything that `a` and `b` send each other by `latency` seconds."""
        ...

    def heal(self) -> None:
        """Repair all links: no cuts and no delays."""
        ...

    def are_connected(self, a: Endpoint, b: Endpoint) -> bool:
        """Return True if neither end is paused, and neither direction is cut."""
        ...


class Hosting(Protocol):
    """Finds a place for each start of each broker."""

    @property
    def network(self) -> Links:
        """The links between the brokers."""
        ...

    @property
    def clock(self) -> Clock:
        """The clock for code outside the brokers, such as `Client`."""
        ...

    @property
    def time(self) -> TimeSource:
        """The time source for waits; it stops while a real event loop is blocked."""
        ...

    def advance(self, ms: int) -> None:
        """Move the clock forward, and the timers that run on it."""
        ...

    def directory_id(self, broker: int) -> uuid.UUID:
        """Return the id of the broker's disk."""
        ...

    def place(self, broker: int, listeners: ClusterListeners) -> Place:
        """Return where the broker runs next, with the storage of its last run."""
        ...


class Directories:
    """The ids of the brokers' disks, drawn from `seeds`."""

    def __init__(self, seeds: Seeds) -> None:
        self._seeds = seeds
        self._replaced: dict[int, int] = {}

    def id(self, broker: int) -> uuid.UUID:
        """Return the id of the broker's current disk."""
        number = self._replaced.get(broker, 0)
        return random_id(self._seeds.generator(f"directory:{broker}:{number}"))

    def replace(self, broker: int) -> None:
        """Give the broker another disk."""
        self._replaced[broker] = self._replaced.get(broker, 0) + 1

    def copy(self) -> Directories:
        """Return directories with the same ids."""
        other = Directories(self._seeds)
        other._replaced.update(self._replaced)
        return other


class Disks(Struct, frozen=True):
    """Copies of the brokers' storages, with the state of open logs and the ids of the disks.

    `lead_ms` is how far the clock was advanced. The timestamps on the disks follow that clock.
    """

    storages: Mapping[int, SavedStorage]
    directories: Directories
    lead_ms: int


class LocalHosting:
    """All brokers in this process, on the running loop.

    Args:
        network: shared by all brokers.
        clock: shared by all brokers.
        seeds: for the ids of the disks.
    """

    def __init__(self, network: Network, clock: LoopClock, seeds: Seeds) -> None:
        self.network = network
        self.clock = clock
        self.time = network.time
        self._timers = MovableTimers(network.time)
        self._storages: dict[int, MemoryStorage] = {}
        self._directories = Directories(seeds)

    def directory_id(self, broker: int) -> uuid.UUID:
        """Return the id of the broker's disk."""
        return self._directories.id(broker)

    def advance(self, ms: int) -> None:
        """Move the clock forward, and the timers that run on it."""
        self.clock.lead_ms += ms
        self._timers.advance(ms / 1000)

    def replace_disk(self, broker: int) -> None:
        """Replace the disk of a stopped broker with an empty one."""
        self._storages.pop(broker, None)
        self._directories.replace(broker)

    def lose_power(self, broker: int) -> None:
        """Drop the data that a stopped broker has not flushed."""
        storage = self._storages.get(broker)
        if storage is not None:
            storage.lose_unflushed()

    def disks(self, logs: Mapping[int, Mapping[str, SavedLog]]) -> Disks:
        """Return a copy of all disks as they are now.

        Args:
            logs: the state of the open logs, by broker and name.
        """
        storages = {
            broker: SavedStorage(storage, logs.get(broker, {}))
            for broker, storage in self._storages.items()
        }
        return Disks(storages, self._directories.copy(), self.clock.lead_ms)

    def storage(self, broker: int) -> MemoryStorage:
        """Return the storage of a broker; an empty one if the broker is new."""
        return self._storages.setdefault(broker, MemoryStorage())

    def put_back(self, disks: Disks) -> None:
        """Replace the disks of all brokers by copies of `disks`, while every broker is down.

        The clock goes back, too: the time that was skipped since then would expire records,
        offsets and transactions.
        """
        self._storages = {
            broker: SavedStorage(storage, storage.logs)
            for broker, storage in disks.storages.items()
        }
        self._directories = disks.directories.copy()
        self.clock.lead_ms = disks.lead_ms

    def place(self, broker: int, listeners: ClusterListeners) -> Place:
        """Return a place in this process, with the storage of the broker's last run."""
        return Place(
            listeners=listeners.of(broker),
            network=self.network,
            storage=self.storage(broker),
            clock=self.clock,
            timers=self._timers,
            directory_id=self.directory_id(broker),
            capacity_bytes=memory_bytes() // 2,
        )


_CONTAINER_LIMITS = (
    "/sys/fs/cgroup/memory.max",
    "/sys/fs/cgroup/memory/memory.limit_in_bytes",
)
_UNKNOWN = 4 << 30


@cache
def memory_bytes() -> int:
    """Return the memory of this machine, or of the container; 4 GiB if it is unknown."""
    try:
        found = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
    except (AttributeError, OSError, ValueError):
        found = _UNKNOWN
    for path in _CONTAINER_LIMITS:
        try:
            with open(path, encoding="utf-8") as file:
                text = file.read().strip()
        except OSError:
            continue
        if text.isdecimal():
            found = min(found, int(text))
    return found
