"""Applies retention and compaction to the logs of a broker, and expires idle producers.

Compaction works in small steps, so that requests run in between. Counterparts:
LogManager.cleanupLogs, LogCleaner, UnifiedLog.removeExpiredProducers.
"""

from collections.abc import Iterable
from functools import partial

from minikafka.broker.partition import Partition
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.broker.services import BrokerServices
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.events import RetentionApplied
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.log.log_memory import DamagedRecords
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.retention import apply_retention
from minikafka.core.metadata.image_parts import MetadataDelta
from minikafka.unpatched import asyncio
lazy from minikafka.core.log.compaction import Backlog, Compaction, compaction_backlog

logger = BrokerLogger(__name__)

TURN_BYTES = 65_536
"""How many bytes of a log one step reads, which takes some milliseconds."""
_RATE_MIN = 0.001
"""The bytes per second for a configured rate of 0: compaction practically stops, as in Kafka."""


class LogCleaner:
    """Cleans the logs of one broker."""

    def __init__(self, services: BrokerServices, replicas: ReplicaManager) -> None:
        self._replicas = replicas
        self._clock = services.clock
        self._metadata = services.metadata
        self._work = services.work
        self._running = False
        self._uncleanable: dict[TopicPartition, PartitionLog] = {}

    def run_retention(self) -> None:
        """Apply retention.ms and retention.bytes to the partitions that this broker leads.

        `compact_due_logs` does so for topics with the cleanup policy `compact,delete`, unless
        log.cleaner.enable is false.
        """
        cleans = self._metadata.image.broker_config().log_cleaner_enable
        self._apply_retention(
            replica for replica in self._replicas if not (cleans and replica.log.config.has_compact_policy)
        )

    def _apply_retention(self, partitions: Iterable[Partition]) -> None:
        now_timestamp_ms = self._clock.wall_ms()
        deletions = []
        for partition in partitions:
            # Damage can make a segment look older than it is, and followers would delete it, too.
            is_known = not partition.log.awaits_copy and not partition.log.unverified_below
            # DIVERGENCE(retention-on-leader): Kafka's followers apply retention too.
            if partition.leader is not None and is_known:
                before, size_bytes = partition.log.log_start_offset, _size_bytes(partition.log)
                lead_ms = partial(self._clock_lead_ms_when_written, partition)
                if apply_retention(partition.log, now_timestamp_ms, lead_ms, partial(self._report, partition)) > before:
                    # Followers need the new log start to delete these records, too.
                    partition.wake_waiting_requests()
                    if _size_bytes(partition.log) < size_bytes:  # compaction leaves empty segments
                        deletions.append(self._describe_deletion(partition.log, before))
        self._replicas.events.record(*deletions)

    def _report(self, partition: Partition, end: Offset) -> None:
        self._replicas.clients.ledger.on_deleting(partition, end, "retention")

    def _describe_deletion(self, log: PartitionLog, start_offset: Offset) -> RetentionApplied:
        # retention.bytes never leaves less than its limit.
        is_by_size = 0 <= log.config.retention_bytes <= _size_bytes(log)
        return RetentionApplied(
            reason="size" if is_by_size else "age",
            broker=self._replicas.node_id,
            topic=log.partition.topic,
            partition=log.partition.partition,
            start_offset=start_offset,
            end_offset=log.log_start_offset,
            limit=log.config.retention_bytes if is_by_size else log.config.retention_ms,
        )

    def _clock_lead_ms_when_written(self, partition: Partition, offset: Offset) -> int:
        """Return how far the clock was advanced when the record at `offset` was written."""
        if partition.log.config.uses_log_append_time:
            return 0
        return self._clock.leads.at(partition.topic_id, partition.topic_partition.partition, offset)

    def expire_producers(self) -> None:
        """Forget producers that have written nothing for `producer.id.expiration.ms`."""
        now_timestamp_ms = self._clock.wall_ms()
        expiration_ms = self._metadata.image.broker_config().producer_id_expiration_ms
        for partition in self._replicas:
            partition.log.producers.remove_expired(now_timestamp_ms, expiration_ms)

    def start_compaction_if_needed(self, delta: MetadataDelta) -> None:
        """Start the compaction task when the broker hosts its first compacted topic."""
        if self._running or not self._metadata.image.broker_config().log_cleaner_enable:
            return
        if delta.partitions_changed or delta.configs_changed:
            self._running = self._replicas.has_hosted_compacted_log
            if self._running:
                self._work.run_until_stopped("log cleaner", self._compact_periodically())

    async def _compact_periodically(self) -> None:
        while True:
            await self._work.sleep(self._metadata.image.broker_config().log_cleaner_backoff_ms / 1000)
            await self.compact_due_logs()

    async def compact_due_logs(self) -> None:
        """Compact the logs that are due, the dirtiest first; then apply their retention."""
        if self._running:
            while (chosen := self._find_dirtiest()) is not None and await self._try_compact_log(*chosen):
                continue
            self._apply_retention(replica for replica in self._replicas if replica.log.config.has_compact_policy)

    async def compact(self, partition: Partition) -> None:
        """Compact one log now, regardless of min.cleanable.dirty.ratio."""
        log = partition.log
        if log.high_watermark == log.log_end_offset:
            # Compaction never reads the active segment.
            log.roll()
        done = False
        while not done and not log.holes:
            done = await self._try_compact_log(log, _compaction_backlog(log, self._clock.wall_ms()))

    def _find_dirtiest(self) -> tuple[PartitionLog, Backlog] | None:
        """Return the log with the highest dirty ratio, or None if no log is due."""
        now_timestamp_ms = self._clock.wall_ms()
        due: list[tuple[PartitionLog, Backlog]] = []
        for partition in self._replicas:
            log = partition.log
            if not log.config.has_compact_policy or self._uncleanable.get(log.partition) is log:
                continue
            # Damaged or unverified files must not decide which records are removed.
            if log.holes or log.unverified_below:
                continue
            pending = _compaction_backlog(log, now_timestamp_ms)
            if pending.is_compaction_due(log.config.min_cleanable_dirty_ratio):
                due.append((log, pending))
        return max(due, key=lambda candidate: candidate[1].ratio, default=None)

    def _is_hosted(self, log: PartitionLog) -> bool:
        partition = self._replicas.partition(log.partition)
        return partition is not None and partition.log is log

    async def _try_compact_log(self, log: PartitionLog, pending: Backlog) -> bool:
        """Compact a log; return False if a truncation or retention interfered."""
        config = self._metadata.image.broker_config()
        expiry_ms = config.producer_id_expiration_ms
        rate = config.get_parsed("log.cleaner.io.max.bytes.per.second")
        assert isinstance(rate, float)
        compaction = Compaction(log, pending, self._clock.wall_ms(), expiry_ms)
        looked_at = 0
        try:
            for size in compaction.run_in_steps():
                looked_at += size
                if looked_at >= TURN_BYTES:
                    pause_s = round(looked_at / max(rate, _RATE_MIN), 6)
                    looked_at = 0
                    await (self._work.sleep(pause_s) if pause_s else asyncio.sleep(0))
                    if not self._is_hosted(log):
                        return True  # the log's files are deleted and must not be written again
        except DamagedRecords:
            await asyncio.sleep(0)  # the repair begins; a later pass compacts the log
            return False
        except KafkaError as error:
            # The records are corrupt or the disk has failed, so another attempt would fail, too.
            logger.warning("%s is not compacted any more: %s", log.partition, error)
            self._uncleanable[log.partition] = log
            return True
        return log.compacted_to >= compaction.end


def _compaction_backlog(log: PartitionLog, now_timestamp_ms: int) -> Backlog:
    return compaction_backlog(log, now_timestamp_ms)


def _size_bytes(log: PartitionLog) -> int:
    return sum(segment.size for segment in log.segments)
