"""Finds the log of each replica of a partition, in its broker's memory or on its disk.

`ReplicaLogs` keeps the logs that it has read from disks for as long as their files stay the same.
"""

from collections.abc import Iterator
from itertools import islice
from typing import NamedTuple

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.nodes.hosting import DataDirectoryRefused
from minikafka.cluster.nodes.local_hosting import LocalHosting
from minikafka.cluster.views.disk_log import DiskLog, segment_sizes
from minikafka.core.base.ids import Offset, TopicId, TopicPartition
from minikafka.core.base.steps import Steps
from minikafka.core.log.checkpoint import DamagedFile
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.batch import Batch

type ReplicaLog = PartitionLog | DiskLog

DISK_LOGS_MAX = 32


class LogUnknown(Exception):
    """A replica's log cannot be shown; the message says why."""


class _Loading(NamedTuple):
    """A log on a disk, the steps that are left to load it, and the number of its broker's starts."""

    log: DiskLog
    steps: Steps[None]
    starts: int


class ReplicaLogs:
    """The logs of all replicas, also of those whose brokers are down."""

    def __init__(self, brokers: Brokers) -> None:
        self._brokers = brokers
        self._disk_logs: dict[tuple[int, TopicId, int], _Loading] = {}

    def find(self, broker: int, partition: TopicPartition, topic_id: TopicId) -> ReplicaLog | None:
        """Return a replica's log. If that needs its disk, read one step, and return None unless it was the last.

        Raises:
            LogUnknown: the disk cannot be read.
        """
        key = broker, topic_id, partition.partition
        known = self._disk_logs.pop(key, None)
        node = self._brokers.nodes.get(broker)
        replica = None if node is None else node.broker.replicas.partition(partition)
        if replica is not None and replica.topic_id == topic_id:
            return replica.log
        try:
            loading = self._loading_of_present_files(known, broker, partition, topic_id)
            has_stepped = any(True for _ in islice(loading.steps, 1))
        except (OSError, DamagedFile, DataDirectoryRefused) as error:
            raise LogUnknown(f"its disk cannot be read: {error}") from error
        if len(self._disk_logs) >= DISK_LOGS_MAX:
            del self._disk_logs[next(iter(self._disk_logs))]
        self._disk_logs[key] = loading
        return None if has_stepped else loading.log

    def _loading_of_present_files(
        self, known: _Loading | None, broker: int, partition: TopicPartition, topic_id: TopicId
    ) -> _Loading:
        hosting = self._brokers.hosting
        if not isinstance(hosting, LocalHosting):
            raise LogUnknown("its disk belongs to a simulated machine")
        storage = hosting.storage(broker)
        starts = self._brokers.starts.get(broker, 0)
        is_same_disk = known is not None and known.log.storage is storage and known.starts == starts
        if known is not None and is_same_disk and known.log.files == segment_sizes(storage, partition):
            return known
        log = DiskLog(storage, partition, topic_id)
        return _Loading(log, log.load(), starts)


def batches_between(log: ReplicaLog, start: Offset, end: Offset) -> Iterator[Batch]:
    """Yield the batches that have offsets from `start` to `end`, which is exclusive.

    Raises:
        DamagedRecords, OSError: from the iterator.
    """
    if isinstance(log, DiskLog):
        yield from log.batches_between(start, end)
        return
    while start < min(end, log.log_end_offset):
        batches = log.read(start, 0, log.log_end_offset, at_least_one=True).batches
        if not batches or batches[0].base_offset >= end:
            return
        yield batches[0]
        start = batches[0].next_offset
