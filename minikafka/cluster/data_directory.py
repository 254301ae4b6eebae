"""A broker's data directory: it belongs to one broker, and only one process uses it.

`meta.properties` names the node and the cluster. A running broker locks the file `.lock`, and the
kernel releases the lock when the process ends. Counterparts:
MetaPropertiesEnsemble, LogManager.lockLogDirs. KIP-858.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Self
from uuid import UUID

from minikafka.cluster.file_storage import FileStorage
from minikafka.cluster.hosting import DataDirectoryRefused
from minikafka.core.base.ids import parse_short_id, short_id
from minikafka.core.log.checkpoint import read_checkpoint, write_checkpoint
from minikafka.system import close_locked, fsync_directory, open_locked

_LOCK = ".lock"
_META = "meta.properties"
_VERSION = "1"
_KEYS = ("cluster.id", "node.id", "directory.id")


class DataDirectory:
    """A directory that belongs to one broker, locked until `close`.

    Args:
        path: created if it does not exist.
        cluster_id: id of the cluster that the broker joins; None takes the directory's.
        new_id: returns an id for a new directory.
        default_cluster_id: for a new directory, if `cluster_id` is None.

    Attributes:
        storage: the files in the directory.
        cluster_id: id of the cluster that the directory belongs to.
        id: of the directory itself.

    Raises:
        DataDirectoryRefused: another broker uses the directory, or it belongs to another one.
        OSError: the directory cannot be created, read or written.
    """

    def __init__(
        self,
        path: Path,
        node_id: int,
        cluster_id: str | None,
        *,
        new_id: Callable[[], UUID],
        default_cluster_id: str,
    ) -> None:
        path.mkdir(parents=True, exist_ok=True)
        self.path = path
        lock = open_locked(path / _LOCK)
        if lock is None:
            raise DataDirectoryRefused(f"{path} is in use by another broker")
        self._lock = lock
        # Use a storage, so that this file is replaced atomically like the broker's other files.
        try:
            with closing(FileStorage(path, ignored=(_LOCK,))) as meta:
                found = read_checkpoint(meta, _META)
                if found is None:
                    self.cluster_id = cluster_id or default_cluster_id
                    self._refuse_foreign_files(meta)
                    self.id = new_id()
                    write_checkpoint(meta, _META, self._text(node_id, self.id))
                    fsync_directory(path.parent)
                else:
                    self.cluster_id, self.id = self._check(found, node_id, cluster_id)
            self.storage = FileStorage(path, ignored=(_LOCK, _META, f"{_META}.tmp"))
        except BaseException:
            close_locked(self._lock)
            raise

    def close(self) -> None:
        """Close the files and unlock the directory."""
        self.storage.close()
        close_locked(self._lock)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exc_info: object) -> None:
        self.close()

    def _refuse_foreign_files(self, meta: FileStorage) -> None:
        files = [name for name in meta.list("") if not name.startswith(f"{_META}.")]
        if files:
            message = (
                f"{self.path} is not a data directory: it has no {_META}, but other files "
                f"such as {files[0]}. Use an empty directory"
            )
            raise DataDirectoryRefused(message)

    def _text(self, node_id: int, directory_id: UUID) -> str:
        return (
            f"version={_VERSION}\ncluster.id={self.cluster_id}\nnode.id={node_id}\n"
            f"directory.id={short_id(directory_id)}\n"
        )

    def _check(self, text: str, node_id: int, cluster_id: str | None) -> tuple[str, UUID]:
        """Return the ids of cluster and directory in the directory's `meta.properties`."""
        if text.startswith("#"):  # Java's Properties begin with the date
            message = (
                f"{self.path} belongs to Apache Kafka, whose metadata minikafka cannot read. "
                f"To start a cluster with its topics, run: minikafka up --import {self.path}"
            )
            raise DataDirectoryRefused(message)
        lines = (line.partition("=") for line in text.splitlines() if "=" in line)
        stored = {key.strip(): value.strip() for key, _, value in lines}
        if stored.get("version") != _VERSION or not all(stored.get(key) for key in _KEYS):
            raise DataDirectoryRefused(
                f"{self.path / _META} cannot be read: it must have version={_VERSION} and "
                f"{', '.join(_KEYS)}"
            )
        if stored["node.id"] != str(node_id):
            raise DataDirectoryRefused(
                f"{self.path} belongs to node {stored['node.id']}, not to node {node_id}"
            )
        if cluster_id not in (None, stored["cluster.id"]):
            message = (
                f"{self.path} belongs to cluster {stored['cluster.id']}, not to {cluster_id}"
            )
            raise DataDirectoryRefused(message)
        try:
            return stored["cluster.id"], parse_short_id(stored["directory.id"])
        except ValueError as error:
            message = f"{self.path / _META} has an invalid directory.id: {error}"
            raise DataDirectoryRefused(message) from error
