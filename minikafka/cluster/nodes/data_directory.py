"""A broker's data directory: it belongs to one broker, and only one process uses it.

`meta.properties` names the node and the cluster. A running broker locks the file `.lock`, and the
kernel releases the lock when the process ends. Counterparts:
MetaPropertiesEnsemble, LogManager.lockLogDirs. KIP-858.
"""

import errno
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from typing import Self
from uuid import UUID

import msgspec

from minikafka.cluster.nodes.file_storage import FileStorage
from minikafka.cluster.nodes.hosting import DataDirectoryDamaged, DataDirectoryRefused
from minikafka.core.base.clock import Timer, TimerSource
from minikafka.core.base.ids import format_base64_uuid, parse_base64_uuid
from minikafka.core.log.checkpoint import write_checkpoint
from minikafka.core.log.fail_stop import FailStopStorage
from minikafka.system import close_locked, fsync_directory, open_locked
from minikafka.unpatched.files import Path, os

RETENTION_FILE = "retention.json"
PROTECTION_FILE = "protection.json"
SETTINGS_FILE = "settings.json"
JSON_DAMAGE = (msgspec.DecodeError, UnicodeError, RecursionError)
"""What decoding one of these files raises if it is damaged."""
_LOCK = ".lock"
_META = "meta.properties"
_CHECK_INTERVAL_S = 0.5
_VERSION = "1"
_KEYS = ("cluster.id", "node.id", "directory.id")
_NOTES = (RETENTION_FILE, PROTECTION_FILE, SETTINGS_FILE)
_NOT_LOGS = (_LOCK, _META, f"{_META}.tmp", *_NOTES, *(f".{name}" for name in _NOTES))


@contextmanager
def refuse_directory_on_os_error(path: Path) -> Iterator[None]:
    """Turn an error of the file system into `DataDirectoryRefused`."""
    try:
        yield
    except OSError as error:
        raise DataDirectoryRefused(f"cannot use {path}: {error.strerror or error}") from error


def replace_file_durably(file: Path, content: bytes) -> None:
    """Replace a small file, so that a power loss leaves the old or the new content."""
    new = file.with_name(f".{file.name}")
    with refuse_directory_on_os_error(file.parent):
        with new.open("wb") as stream:
            stream.write(content)
            stream.flush()
            os.fsync(stream.fileno())
        new.replace(file)
        fsync_directory(file.parent)


def close_to_other_users(folder: Path) -> None:
    """Make a folder private, because it has records and, in the metadata log, passwords."""
    mode = folder.stat().st_mode
    if mode & 0o077:
        with suppress(OSError):  # a volume can belong to another user, or to a file system without modes
            folder.chmod(mode & 0o7700)


class DataDirectory:
    """A directory that belongs to one broker, locked until `close`.

    Args:
        path: created if it does not exist, and made private to its owner.
        cluster_id: id of the cluster that the broker joins; None takes the directory's.
        new_id: returns an id for a new directory.
        default_cluster_id: the cluster id for a new directory, if `cluster_id` is None.

    Attributes:
        storage: the files in the directory.
        cluster_id: id of the cluster that the directory belongs to.
        id: the id of the directory itself.

    Raises:
        DataDirectoryRefused: another broker uses the directory, or it belongs to another one.
        OSError: the directory cannot be created, read or written.
    """

    def __init__(
        self, path: Path, node_id: int, cluster_id: str | None, *, new_id: Callable[[], UUID], default_cluster_id: str
    ) -> None:
        path.mkdir(parents=True, exist_ok=True)
        self.path = path
        lock = open_locked(path / _LOCK)
        if lock is None:
            raise DataDirectoryRefused(f"{path} is in use by another broker")
        self._lock = lock
        self._timer: Timer | None = None
        try:
            meta = path / _META
            if meta.exists() and (text := meta.read_text("utf-8", "replace")):
                self.cluster_id, self.id = self._validate_meta_properties(text, node_id, cluster_id)
            else:
                self.cluster_id = cluster_id or default_cluster_id
                self.id = new_id()
                self._format_directory(node_id)
            close_to_other_users(path)
            self.storage = FileStorage(path, ignored=_NOT_LOGS)
        except BaseException:
            close_locked(self._lock)
            raise

    def _format_directory(self, node_id: int) -> None:
        # Use a storage, so that this file is replaced atomically like the broker's other files.
        with closing(FileStorage(self.path, ignored=(_LOCK,))) as meta:
            self._refuse_foreign_files(meta)
            write_checkpoint(meta, _META, self._meta_properties_text(node_id, self.id))
        fsync_directory(self.path.parent)

    def create_fail_stop_storage(self, timers: TimerSource, on_failure: Callable[[OSError], None]) -> FailStopStorage:
        """Return the storage for a broker, which also fails if a user deletes its directories."""
        storage = FailStopStorage(self.storage, on_failure)

        def check_for_deletion_and_reschedule() -> None:
            self._timer = timers.call_later(_CHECK_INTERVAL_S, check_for_deletion_and_reschedule)
            storage.fail_if_probe_raises(self._check_not_deleted)

        self._stop_periodic_deletion_check()
        self._timer = timers.call_later(_CHECK_INTERVAL_S, check_for_deletion_and_reschedule)
        return storage

    def _check_not_deleted(self) -> None:
        lock = self.path / _LOCK
        if not lock.exists() or not os.path.samestat(lock.stat(), os.fstat(self._lock)):
            raise OSError(errno.ENOENT, "the directory was deleted or replaced")
        self.storage.check_log_directories_exist()

    def _stop_periodic_deletion_check(self) -> None:
        if self._timer is not None:
            self._timer.cancel()

    def close(self) -> None:
        """Close the files and unlock the directory."""
        self._stop_periodic_deletion_check()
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
            raise DataDirectoryDamaged(message)

    def _meta_properties_text(self, node_id: int, directory_id: UUID) -> str:
        return (
            f"version={_VERSION}\ncluster.id={self.cluster_id}\nnode.id={node_id}\n"
            f"directory.id={format_base64_uuid(directory_id)}\n"
        )

    def _validate_meta_properties(self, text: str, node_id: int, cluster_id: str | None) -> tuple[str, UUID]:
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
            raise DataDirectoryDamaged(
                f"{self.path / _META} cannot be read: it must have version={_VERSION} and {', '.join(_KEYS)}"
            )
        if stored["node.id"] != str(node_id):
            raise DataDirectoryDamaged(f"{self.path} belongs to node {stored['node.id']}, not to node {node_id}")
        if cluster_id not in (None, stored["cluster.id"]):
            message = f"{self.path} belongs to cluster {stored['cluster.id']}, not to {cluster_id}"
            raise DataDirectoryDamaged(message)
        try:
            return stored["cluster.id"], parse_base64_uuid(stored["directory.id"])
        except ValueError as error:
            message = f"{self.path / _META} has an invalid directory.id: {error}"
            raise DataDirectoryDamaged(message) from error
