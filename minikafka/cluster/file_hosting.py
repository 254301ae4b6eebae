"""Brokers in this process with their logs in files, for the argument `data`.

The folder has a data directory `broker-N` for each broker, and `cluster.json` with what the next
start must know before a broker runs. A running cluster locks the folder.
"""

from __future__ import annotations

import asyncio
import logging
import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from uuid import UUID

import msgspec
from msgspec.structs import replace

from minikafka.broker.net.network import Network
from minikafka.cluster.data_directory import DataDirectory
from minikafka.cluster.file_storage import FileStorage
from minikafka.cluster.hosting import BrokerLocation, DataDirectoryRefused, Directories
from minikafka.cluster.listeners.cluster_listeners import ClusterListeners
from minikafka.cluster.local_hosting import Disks, LocalHosting
from minikafka.core.base.clock import LoopClock
from minikafka.core.base.seeds import Seeds
from minikafka.core.log.checkpoint import DamagedFile
from minikafka.core.log.fail_stop import FailStopStorage
from minikafka.faults import Restart, named
from minikafka.system import close_locked, fsync_directory, open_locked

logger = logging.getLogger(__name__)

CLUSTER_FILE = "cluster.json"


class StoredCluster(msgspec.Struct):
    """The content of `cluster.json`.

    Args:
        first_brokers: ids of the brokers with which the cluster began.
        first_voters: the id of each first voter's disk.
        racks: of the brokers that the cluster has now, by their ids.
        last_broker: the highest id so far; a retired broker keeps its id and its files.
        runs: how often brokers were started; with 0 the folder has nothing of value.
        unfinished_inputs: the topics that `minikafka up --input` has begun to fill, each with
            the value of `runs` at that time.
    """

    cluster_id: str
    first_brokers: tuple[int, ...]
    first_voters: dict[int, UUID] = {}
    racks: dict[int, str | None] = {}
    last_broker: int = 0
    runs: int = 0
    unfinished_inputs: dict[str, int] = {}


def stored_cluster(folder: str | Path) -> StoredCluster | None:
    """Return the cluster in a folder, or None if the folder is empty or missing.

    Raises:
        DataDirectoryRefused: the folder has other files, or `cluster.json` cannot be read.
    """
    path = Path(folder)
    file = path / CLUSTER_FILE
    with _refusals(path):
        names = sorted(os.listdir(path)) if path.exists() else []
        if CLUSTER_FILE in names:
            try:
                return msgspec.json.decode(file.read_bytes(), type=StoredCluster)
            except msgspec.DecodeError as error:
                message = f"{file} is damaged: {error}. Restore it from a backup"
                raise DataDirectoryRefused(message) from error
    if "meta.properties" in names:
        raise DataDirectoryRefused(
            f"{path} has the logs of a single broker: use it with minikafka broker --data, or "
            "start with its topics in an empty folder, with --import"
        )
    for name in names:
        if not name.startswith((".", "lost+found")):
            raise DataDirectoryRefused(
                f"{path} has no {CLUSTER_FILE}, but other files such as {name}. Use an empty folder"
            )
    return None


@contextmanager
def _refusals(path: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise DataDirectoryRefused(f"cannot use {path}: {error.strerror or error}") from error


class FileHosting(LocalHosting):
    """All brokers in this process, with their files below one folder; valid after `load`."""

    def __init__(self, network: Network, clock: LoopClock, seeds: Seeds, folder: str) -> None:
        super().__init__(network, clock, seeds)
        self.path = Path(folder)
        self._lock: int | None = None
        self._open: dict[int, DataDirectory] = {}
        self._failures: dict[int, OSError] = {}
        self._halting: list[asyncio.Task[None]] = []

    def load(self, new: StoredCluster, voters: int, *, is_given: bool) -> StoredCluster:
        """Lock the folder, and return the cluster there; `new` if none has run yet.

        Args:
            voters: their number in a new cluster.
            is_given: the user has chosen this number.

        Raises:
            DataDirectoryRefused: the folder is in use, or is not of this cluster.
        """
        path = self.path
        stored_cluster(path)  # leaves no lock file in a folder that is refused
        with _refusals(path):
            path.mkdir(parents=True, exist_ok=True)
            self._lock = open_locked(path / ".lock")
        if self._lock is None:
            message = (
                f"{path} is in use by another cluster: stop that one, or use another folder"
            )
            raise DataDirectoryRefused(message)
        stored = stored_cluster(path)
        if stored is None or not stored.runs:
            for broker in stored.racks if stored else ():
                self._erase(broker)
            self.stored = new
            self.save()
            disks = {broker: self.directory_id(broker) for broker in new.first_brokers}
            new.first_voters = dict(list(disks.items())[:voters])
            return new
        first, count = stored.first_brokers, len(stored.first_voters)
        if first != new.first_brokers or (is_given and voters != count):
            raise DataDirectoryRefused(
                f"the cluster in {path} began with {named(first)}, and {count} of them as voters: "
                "ask for the same brokers and voters, or use another folder"
            )
        for folder in map(self._folder, stored.racks):
            if not folder.is_dir():
                fix = "restore it, or create it as an empty folder to give the broker an empty disk"
                raise DataDirectoryRefused(f"{folder} is missing: {fix}")
        self.stored = stored
        self._directories = Directories(self._seeds.child(f"run-{stored.runs}"))
        return stored

    def save(self) -> None:
        """Replace `cluster.json` durably with `stored`."""
        stored, new = self.stored, self.path / f".{CLUSTER_FILE}"
        stored.last_broker = max(stored.last_broker, *stored.racks)
        with _refusals(self.path):
            with new.open("wb") as file:
                file.write(msgspec.json.format(msgspec.json.encode(stored)))
                file.flush()
                os.fsync(file.fileno())
            new.replace(self.path / CLUSTER_FILE)
            fsync_directory(self.path)

    def explain(self, broker: int, error: BaseException) -> None:
        """Raise DataDirectoryRefused if its files are why a broker did not start."""
        if isinstance(error, DamagedFile):
            raise DataDirectoryRefused(f"{self._folder(broker)}/{error}") from error
        if broker in self._failures:
            with _refusals(self._folder(broker)):
                raise self._failures[broker]

    def directory_id(self, broker: int) -> UUID:
        """Return the id of the broker's data directory."""
        return self._directory(broker).id

    def storage(self, broker: int) -> FileStorage:
        """Return the files of a broker."""
        return self._directory(broker).storage

    def place(self, broker: int, listeners: ClusterListeners) -> BrokerLocation:
        """Return a place in this process, with the broker's data directory."""
        directory = self._directory(broker)
        return replace(
            super().place(broker, listeners),
            storage=FailStopStorage(directory.storage, partial(self._on_failure, broker)),
            log_directory=directory.id,
        )

    async def restart(self, broker: int, fault: Restart) -> None:
        """Start a broker that is down, with its files as they are now."""
        self._release(broker)
        await super().restart(broker, fault)

    def replace_disk(self, broker: int) -> None:
        """Delete the files of a stopped broker."""
        self._erase(broker)
        super().replace_disk(broker)
        self._directory(broker)

    def put_back(self, disks: Disks) -> None:
        """Copy imported logs to the empty data directories."""
        for broker, source in disks.storages.items():
            target = self.storage(broker)
            with _refusals(self._folder(broker)):
                for name in source.list(""):
                    target.append(name, b"".join(source.read(name, 0, source.size(name))))
                    target.fsync(name)

    async def close(self) -> None:
        """Close the files, and unlock the folder."""
        await asyncio.gather(*self._halting)
        for broker in tuple(self._open):
            self._release(broker)
        lock, self._lock = self._lock, None
        if lock is not None:
            close_locked(lock)
        await super().close()

    def _folder(self, broker: int) -> Path:
        return self.path / f"broker-{broker}"

    def _directory(self, broker: int) -> DataDirectory:
        if broker not in self._open:
            folder, cluster_id = self._folder(broker), self.stored.cluster_id
            new_id = partial(self._directories.id, broker)
            with _refusals(folder):
                self._open[broker] = DataDirectory(
                    folder, broker, cluster_id, new_id=new_id, default_cluster_id=cluster_id
                )
        return self._open[broker]

    def _release(self, broker: int) -> None:
        self._failures.pop(broker, None)
        if broker in self._open:
            self._open.pop(broker).close()

    def _erase(self, broker: int) -> None:
        self._release(broker)
        if self._folder(broker).exists():
            with _refusals(self._folder(broker)):
                shutil.rmtree(self._folder(broker))

    def _on_failure(self, broker: int, error: OSError) -> None:
        """Halt a broker whose disk has failed, as Kafka does. The others go on."""
        self._failures[broker] = error

        async def halt() -> None:
            if broker in self._nodes:
                problem = f"it cannot use {self._folder(broker)}: {error.strerror or error}"
                logger.error("broker %d has halted, because %s. Restart it", broker, problem)
                await self.crash(broker, "kill")

        self._halting.append(asyncio.get_running_loop().create_task(halt()))
