"""Brokers in this process with their logs in files, for the argument `data`.

The folder has a data directory `broker-N` for each broker, and `cluster.json` with what the next
start must know before a broker runs. A running cluster locks the folder.
"""

import errno
import math
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from functools import partial
from typing import Any, override
from uuid import UUID

import msgspec
from msgspec.structs import replace

from minikafka.broker.net.network import Network
from minikafka.broker.own_tasks import create_own_task
from minikafka.cluster.listeners.cluster_listeners import ClusterListeners
from minikafka.cluster.nodes.data_directory import (
    JSON_DAMAGE,
    DataDirectory,
    close_to_other_users,
    refuse_directory_on_os_error,
    replace_file_durably,
)
from minikafka.cluster.nodes.file_storage import FileStorage
from minikafka.cluster.nodes.hosting import BrokerEnvironment, DataDirectoryDamaged, DataDirectoryRefused, DirectoryIds
from minikafka.cluster.nodes.local_hosting import Disks, LocalHosting
from minikafka.core.base.clock import LoopClock
from minikafka.core.base.ids import METADATA_PARTITION
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.base.seeds import Seeds
from minikafka.core.log.checkpoint import DamagedFile
from minikafka.core.log.fail_stop import is_storage_error
from minikafka.core.log.storage import MemoryStorage
from minikafka.faults import Exit, Restart, named
from minikafka.system import close_locked, expand_home, open_locked
from minikafka.unpatched import asyncio
from minikafka.unpatched.files import Path, os, remove_tree

logger = BrokerLogger(__name__)

CLUSTER_FILE = "cluster.json"


class StoredCluster(msgspec.Struct):
    """The content of `cluster.json`.

    Args:
        first_brokers: ids of the brokers with which the cluster began.
        first_voters: the id of each first voter's disk.
        racks: the racks of the brokers that the cluster has now, by their ids.
        last_broker: the highest id so far; a retired broker keeps its id and its files.
        runs: how often brokers were started; with 0 the folder has nothing of value.
        unfinished_inputs: the topics that `minikafka up --input` has begun to fill, each with
            the value of `runs` at that time.
        controllers: ids of the dedicated controllers.
    """

    cluster_id: str
    first_brokers: tuple[int, ...]
    first_voters: dict[int, UUID] = {}
    racks: dict[int, str | None] = {}
    last_broker: int = 0
    runs: int = 0
    unfinished_inputs: dict[str, int] = {}
    controllers: tuple[int, ...] = ()

    @property
    def node_ids(self) -> tuple[int, ...]:
        """The brokers and dedicated controllers, each of which has a directory."""
        return (*self.racks, *self.controllers)


def read_stored_cluster(folder: str | Path) -> StoredCluster | None:
    """Return the cluster in a folder, or None if the folder is empty or missing.

    Raises:
        DataDirectoryRefused: the folder has other files, or `cluster.json` cannot be read.
    """
    path = Path(expand_home(folder))
    file = path / CLUSTER_FILE
    with refuse_directory_on_os_error(path):
        names = sorted(os.listdir(path)) if path.exists() else []
        if CLUSTER_FILE in names:
            try:
                return msgspec.json.decode(file.read_bytes(), type=StoredCluster)
            except JSON_DAMAGE as error:
                message = f"{file} is damaged: {error}. Restore it from a backup"
                raise DataDirectoryDamaged(message) from error
    if "meta.properties" in names:
        raise DataDirectoryRefused(
            f"{path} has the logs of a single broker: use it with minikafka broker --data, or "
            "start with its topics in an empty folder, with --import"
        )
    for name in names:
        if not name.startswith((".", "lost+found")):
            raise DataDirectoryDamaged(
                f"{path} has no {CLUSTER_FILE}, but other files such as {name}. Use an empty folder"
            )
    return None


def require_broker_folders_and_logs(path: Path, stored: StoredCluster) -> None:
    """Raise DataDirectoryRefused if a cluster's folder lacks a directory, or all logs."""
    for folder in (path / f"broker-{broker}" for broker in stored.node_ids):
        if not folder.is_dir():
            raise DataDirectoryRefused(
                f"{folder} is missing: restore it, or create it as an empty folder, and the "
                "broker copies what the other replicas have"
            )
    has_run = any(path.glob(f"broker-*/{METADATA_PARTITION}/quorum-state"))
    if has_run and not any(path.glob("broker-*/*/*.log")):
        raise DataDirectoryRefused(
            f"{path} lacks all files named *.log, which contain the records: restore the "
            "files. If the folder comes from git, a .gitignore may have left them out"
        )


class FileHosting(LocalHosting):
    """All brokers in this process, with their files below one folder.

    Call `lock_and_load_cluster` first.

    Attributes:
        deleted: set when a broker has noticed that the whole folder is gone.
        emptied: the brokers that have run before, and whose directories were empty at the start.
    """

    def __init__(self, network: Network, clock: LoopClock, seeds: Seeds, folder: str) -> None:
        super().__init__(network, clock, seeds)
        self.path = Path(folder)
        self._lock: int | None = None
        self._open: dict[int, DataDirectory] = {}
        self._failures: dict[int, OSError] = {}
        self._halting: dict[int, asyncio.Task[None]] = {}
        self._on_halt: list[Callable[[int], None]] = []
        # The brokers whose files may differ from what their last process has left.
        self._from_files: set[int] = set()
        self._restore_handler: Callable[[], None] | None = None
        self.deleted = asyncio.Event()
        self.emptied: list[int] = []

    def lock_and_load_cluster(
        self, new_cluster: StoredCluster, voters: tuple[int, ...], *, are_voters_explicit: bool
    ) -> StoredCluster:
        """Lock the folder, and return the cluster there; `new_cluster` if none has run yet.

        Args:
            voters: the voters of a new cluster.
            are_voters_explicit: the user has chosen them.

        Raises:
            DataDirectoryRefused: the folder is in use, or is not of this cluster.
        """
        path = self.path
        read_stored_cluster(path)  # leaves no lock file in a folder that is refused
        with refuse_directory_on_os_error(path):
            path.mkdir(parents=True, exist_ok=True)
            self._lock = open_locked(path / ".lock")
        if self._lock is None:
            message = f"{path} is in use by another cluster: stop that one, or use another folder"
            raise DataDirectoryRefused(message)
        stored = read_stored_cluster(path)
        close_to_other_users(path)
        if stored is None or not stored.runs:
            for broker in stored.node_ids if stored else ():
                self._erase_directory(broker)
            self.stored = new_cluster
            self.write_cluster_file()
            disks = {broker: self.directory_id(broker) for broker in new_cluster.node_ids}
            new_cluster.first_voters = {voter: disks[voter] for voter in voters}
            return new_cluster
        first = stored.first_brokers
        count = len(stored.first_voters)
        if first != new_cluster.first_brokers or (are_voters_explicit and voters != tuple(stored.first_voters)):
            quorum = f"controllers={count}" if stored.controllers else f"{count} of them as voters"
            raise DataDirectoryRefused(
                f"the cluster in {path} began with {named(first)}, and {quorum}: "
                "ask for the same brokers and voters, or use another folder"
            )
        self.stored = stored
        require_broker_folders_and_logs(path, stored)
        self._directories = DirectoryIds(self._seeds.for_component(f"run-{stored.runs}"))
        self._from_files.update(stored.node_ids)
        self.emptied = [broker for broker in stored.racks if not any(self._folder(broker).glob("*/*.log"))]
        for broker in stored.node_ids:
            # A voter with an empty folder keeps its vote, because the start compares the logs of
            # all voters. A sole voter would begin an empty cluster.
            self._open_directory(broker, stored.first_voters.get(broker) if count > 1 else None)
        return stored

    def write_cluster_file(self) -> None:
        """Replace `cluster.json` durably with `stored`."""
        stored = self.stored
        stored.last_broker = max(stored.last_broker, *stored.racks)
        replace_file_durably(self.path / CLUSTER_FILE, msgspec.json.format(msgspec.json.encode(stored)))

    def raise_if_caused_by_storage(self, broker: int, error: BaseException) -> None:
        """Raise DataDirectoryRefused if its files are why a broker did not start."""
        if isinstance(error, DamagedFile):
            raise DataDirectoryDamaged(f"{self._folder(broker)}/{error}") from error
        if broker in self._failures:
            with refuse_directory_on_os_error(self._folder(broker)):
                raise self._failures[broker]

    @asynccontextmanager
    async def fail_if_halted(self, *brokers: int) -> AsyncIterator[None]:
        """End a block that waits for these brokers as soon as the disk of one of them fails.

        Raises:
            DataDirectoryRefused: a broker has halted; the message has its reason.
        """
        interruption = asyncio.timeout(None)

        def interrupt(broker: int) -> None:
            if broker in brokers and not interruption.expired():
                interruption.reschedule(-math.inf)

        self._on_halt.append(interrupt)
        try:
            async with interruption:
                yield
        except Exception:  # a wait can also fail first, because its broker has gone
            self._raise_if_halted(brokers)
            raise
        finally:
            self._on_halt.remove(interrupt)
        self._raise_if_halted(brokers)

    def _raise_if_halted(self, brokers: tuple[int, ...]) -> None:
        for broker, error in self._failures.items():
            if broker in brokers:
                raise DataDirectoryRefused(self.why_halted(broker)) from error

    def why_halted(self, broker: int) -> str | None:
        """Return the failure of a broker's disk and the fix; None unless the broker has halted since its start."""
        error = self._failures.get(broker)
        if error is None:
            return None
        fix = "free some space" if error.errno in (errno.ENOSPC, errno.EDQUOT) else "repair that"
        return f"cannot use {self._folder(broker)}: {error.strerror or error}; {fix}, and start again"

    @override
    def directory_id(self, broker: int) -> UUID:
        """Return the id of the broker's data directory."""
        return self._open_directory(broker).id

    @override
    def storage(self, broker: int) -> FileStorage:
        """Return the files of a broker."""
        return self._open_directory(broker).storage

    @override
    def prepare_broker_environment(self, broker: int, listeners: ClusterListeners) -> BrokerEnvironment:
        """Return an environment in this process, with the broker's data directory."""
        directory = self._open_directory(broker)
        return replace(
            super().prepare_broker_environment(broker, listeners),
            storage=directory.create_fail_stop_storage(self.time, partial(self._on_disk_failure, broker)),
            log_directory=directory.id,
            is_from_files=broker in self._from_files,
        )

    @override
    async def restart(self, broker: int, fault: Restart) -> None:
        """Start a broker that is down, with its files as they are now."""
        if broker in self._halting:
            await self._halting.pop(broker)
        left = self.storage(broker).file_sizes() if broker in self._open else None
        self._close_directory(broker)
        if self.storage(broker).file_sizes() == left:
            self._from_files.discard(broker)
        else:
            self._from_files.add(broker)
        await super().restart(broker, fault)

    @override
    def readable_disk(self, broker: int) -> MemoryStorage | FileStorage:
        """Return the files of a broker for an observer; none if its directory could not be opened."""
        return self.storage(broker) if broker in self._open else MemoryStorage()

    @override
    def _erase_disk(self, broker: int) -> None:
        self._erase_directory(broker)
        super()._erase_disk(broker)
        self._open_directory(broker)

    @override
    def restore_disks(self, disks: Disks) -> None:
        """Copy imported logs to the empty data directories."""
        for broker, source in disks.storages.items():
            target = self.storage(broker)
            with refuse_directory_on_os_error(self._folder(broker)):
                for name in source.list(""):
                    target.append(name, b"".join(source.read(name, 0, source.size(name))))
                    target.fsync(name)

    @override
    async def close(self) -> None:
        """Close the files, and unlock the folder."""
        await asyncio.gather(*self._halting.values())
        if self._restore_handler is not None:
            self._restore_handler()
            self._restore_handler = None
        for broker in tuple(self._open):
            self._close_directory(broker)
        lock = self._lock
        self._lock = None
        if lock is not None:
            close_locked(lock)
        await super().close()

    def _folder(self, broker: int) -> Path:
        return self.path / f"broker-{broker}"

    def _open_directory(self, broker: int, id_if_empty: UUID | None = None) -> DataDirectory:
        if broker not in self._open:
            folder = self._folder(broker)
            cluster_id = self.stored.cluster_id
            new_id = id_if_empty or self._directories.directory_id(broker)
            with refuse_directory_on_os_error(folder):
                self._open[broker] = DataDirectory(
                    folder, broker, cluster_id, new_id=lambda: new_id, default_cluster_id=cluster_id
                )
        return self._open[broker]

    def _close_directory(self, broker: int) -> None:
        self._failures.pop(broker, None)
        if broker in self._open:
            self._open.pop(broker).close()

    def _erase_directory(self, broker: int) -> None:
        self._close_directory(broker)
        if self._folder(broker).exists():
            with refuse_directory_on_os_error(self._folder(broker)):
                target = self._folder(broker).resolve()
                remove_tree(target)
                if self._folder(broker).is_symlink():
                    target.mkdir()

    def _silence_storage_errors(self) -> None:
        """Keep the loop from printing a traceback for each part that uses a failed disk."""
        if self._restore_handler is not None:
            return
        loop = asyncio.get_running_loop()
        former = loop.get_exception_handler()
        report = former or type(loop).default_exception_handler

        def handle_exception(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
            if not (self._failures and is_storage_error(context.get("exception"))):
                report(loop, context)

        loop.set_exception_handler(handle_exception)
        self._restore_handler = partial(loop.set_exception_handler, former)

    def _on_disk_failure(self, broker: int, error: OSError) -> None:
        """Halt a broker whose disk has failed, as Kafka does. The others go on."""
        self._failures[broker] = error
        self._silence_storage_errors()
        for interrupt in self._on_halt:
            interrupt(broker)
        if not (self.path / CLUSTER_FILE).exists():
            if not self.deleted.is_set():
                logger.error("%s was deleted or moved, so the brokers halt", self.path)
            self.deleted.set()
        elif broker in self._nodes:
            problem = f"it cannot use {self._folder(broker)}: {error.strerror or error}"
            logger.error("broker %d has halted, because %s. Restart it", broker, problem)

        async def halt_broker_if_running() -> None:
            if broker in self._nodes:
                await self._end_abruptly(broker, "kill", Exit(broker, error.strerror or str(error)))

        self._halting[broker] = create_own_task(asyncio.get_running_loop(), halt_broker_if_running())
