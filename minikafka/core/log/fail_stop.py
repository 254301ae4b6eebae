"""A storage that refuses every call after its first failure.

Kafka halts a broker whose only log directory fails, because a second failure could lose records
acknowledged after the first (KAFKA-10778). Counterpart: ReplicaManager.handleLogDirFailure.

Rules of this file
    no-write-after-failure: Nothing is written after a failed write.
"""

import builtins
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.log.storage import Buffer, Storage


def is_storage_error(error: object) -> bool:
    """Return True for the exception with which a failed storage refuses a call."""
    return isinstance(error, KafkaError) and error.code == ErrorCode.KAFKA_STORAGE_ERROR


class FailStopStorage:
    """Delegates to a storage until that raises OSError.

    Then this and every later call raises KafkaError KAFKA_STORAGE_ERROR.

    Args:
        on_failure: called once, with the first error, to halt the broker.
    """

    __slots__ = ("_failed", "_on_failure", "_storage")

    def __init__(self, storage: Storage, on_failure: Callable[[OSError], None]) -> None:
        self._storage = storage
        self._on_failure = on_failure
        self._failed = False

    def append(self, name: str, data: Buffer) -> int:
        """See `Storage`."""
        if self._failed:
            raise KafkaError(ErrorCode.KAFKA_STORAGE_ERROR)
        try:
            return self._storage.append(name, data)
        except OSError as error:
            raise self._mark_failed(error) from error

    def read(self, name: str, position: int, size: int) -> builtins.list[memoryview]:
        """See `Storage`."""
        pieces: list[memoryview] = self._call_and_stop_on_os_error(self._storage.read, name, position, size)
        return pieces

    def size(self, name: str) -> int:
        """See `Storage`."""
        size: int = self._call_and_stop_on_os_error(self._storage.size, name)
        return size

    def fsync(self, name: str) -> None:
        """See `Storage`."""
        self._call_and_stop_on_os_error(self._storage.fsync, name)

    def truncate(self, name: str, size: int) -> None:
        """See `Storage`."""
        self._call_and_stop_on_os_error(self._storage.truncate, name, size)

    def rename(self, old: str, new: str) -> None:
        """See `Storage`."""
        self._call_and_stop_on_os_error(self._storage.rename, old, new)

    def delete(self, name: str) -> None:
        """See `Storage`."""
        self._call_and_stop_on_os_error(self._storage.delete, name)

    def delete_all(self, names: Sequence[str]) -> None:
        """See `Storage`."""
        self._call_and_stop_on_os_error(self._storage.delete_all, names)

    def list(self, prefix: str) -> builtins.list[str]:
        """See `Storage`."""
        names: list[str] = self._call_and_stop_on_os_error(self._storage.list, prefix)
        return names

    def fail_if_probe_raises(self, probe: Callable[[], None]) -> None:
        """Fail as after a failed write if `probe` raises OSError."""
        with suppress(KafkaError):  # `on_failure` reports it
            self._call_and_stop_on_os_error(probe)

    def _call_and_stop_on_os_error(self, call: Callable[..., Any], *args: Any) -> Any:
        if self._failed:
            raise KafkaError(ErrorCode.KAFKA_STORAGE_ERROR)
        try:
            return call(*args)
        except OSError as error:
            raise self._mark_failed(error) from error

    def _mark_failed(self, error: OSError) -> KafkaError:
        self._failed = True
        self._on_failure(error)
        return KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, str(error))
