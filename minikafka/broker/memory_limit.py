"""Refuses the records of producers before the logs in memory exhaust the machine.

DIVERGENCE(full-memory): Kafka has its logs on disks, and halts if a disk is full.
"""

from collections import Counter
from collections.abc import Collection
from weakref import WeakKeyDictionary

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.log.log_memory import BATCH_BYTES
from minikafka.core.log.storage import MemoryStorage

logger = BrokerLogger(__name__)

_WARNING_PERCENT = 80
_CURE = (
    "Delete topics, set log.retention.bytes and log.segment.bytes, raise log.memory.max.bytes, or "
    "store the logs in files with --data"
)
_MEASUREMENTS_MAX = 1024
"""A broker that fills the memory measures it this often, because each measurement visits all files."""


class MemoryBudget:
    """The room for records that one or more brokers share, with one warning before it is used up.

    Args:
        owner: the subject of the warning and of the error, such as "broker 1".
        max_bytes: the greatest size of all records, with the memory that each batch takes besides its bytes.
    """

    def __init__(self, owner: str, max_bytes: int) -> None:
        self.max_bytes = max_bytes
        self._owner = owner
        self._has_warned = False
        self._clusters: WeakKeyDictionary[object, tuple[Collection[MemoryStorage], bool]] = WeakKeyDictionary()

    def add(self, cluster: object, storages: Collection[MemoryStorage], *, shares_batches: bool = False) -> None:
        """Count the storages of a cluster, until it is removed or collected.

        Args:
            storages: the cluster may change this collection later.
            shares_batches: the replicas of a partition refer to the same buffers, so only the largest one counts.
        """
        self._clusters[cluster] = storages, shares_batches

    def remove(self, cluster: object) -> None:
        """Stop counting the storages of a cluster."""
        self._clusters.pop(cluster, None)

    def raise_if_exceeded(self) -> None:
        """Raise if no more records fit.

        Raises:
            KafkaError: POLICY_VIOLATION. Clients do not send the records again, and report the
                message to the application.
        """
        used = self._used_bytes()
        state = f"{self._owner} has {used >> 20} MiB of records in memory"
        limit_mib = self.max_bytes >> 20
        if used >= self.max_bytes:
            raise KafkaError(ErrorCode.POLICY_VIOLATION, f"{state}, and its limit is {limit_mib} MiB. {_CURE}")
        if used >= self.max_bytes * _WARNING_PERCENT // 100 and not self._has_warned:
            self._has_warned = True
            logger.warning("%s, and refuses more at %d MiB. %s.", state, limit_mib, _CURE)

    def _used_bytes(self) -> int:
        # Other clusters can run in other threads, so each loop reads a copy.
        used = 0
        for storages, shares_batches in list(self._clusters.values()):
            if not shares_batches:
                used += sum(map(_bytes_of, list(storages)))
                continue
            largest = Counter[str]()
            for storage in list(storages):
                largest |= storage.sizes_of_directories(BATCH_BYTES)
            used += largest.total()
        return used


class MemoryLimit:
    """Checks a budget for one broker, whenever the broker's storage has changed noticeably.

    Args:
        storage: has all logs of the broker.
        budget: counts `storage`, and possibly those of other brokers.
    """

    __slots__ = ("_accepted_bytes", "_budget", "_step_bytes", "_storage")

    # _accepted_bytes: the size of the storage when the budget last had room.

    def __init__(self, storage: MemoryStorage, budget: MemoryBudget) -> None:
        self._storage = storage
        self._budget = budget
        self._step_bytes = budget.max_bytes // _MEASUREMENTS_MAX
        self._accepted_bytes = 0

    @classmethod
    def of_one_broker(cls, node_id: int, storage: MemoryStorage, max_bytes: int) -> MemoryLimit:
        """Return a limit that counts only this storage."""
        budget = MemoryBudget(f"broker {node_id}", max_bytes)
        budget.add(budget, [storage])
        return cls(storage, budget)

    def raise_if_exceeded(self) -> None:
        """Raise POLICY_VIOLATION if no more records fit."""
        size = _bytes_of(self._storage)
        if abs(size - self._accepted_bytes) >= self._step_bytes:
            self._budget.raise_if_exceeded()
            self._accepted_bytes = size


def _bytes_of(storage: MemoryStorage) -> int:
    return storage.size_bytes + storage.piece_count * BATCH_BYTES
