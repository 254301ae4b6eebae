"""Loads the logs of partitions from the files of Apache Kafka.

The files are only read.
"""

from collections.abc import Iterable

from minikafka.cluster.importing.partition_directories import PartitionDirectory
from minikafka.cluster.importing.segment_files import (
    ImportRefused,
    file_content,
    last_batch,
    segment_files,
    without_preallocation,
)
from minikafka.cluster.importing.stored_topics import StoredTopic
from minikafka.core.base.ids import NO_LEADER_EPOCH, NO_OFFSET, LeaderEpoch, Offset, TopicPartition
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.config.values import BrokerConfig, LogConfig
from minikafka.core.log.log_memory import LogMemory
from minikafka.core.log.opening import open_segments
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.producer_state import AppendOrigin
from minikafka.core.log.recovery import write_compaction_checkpoint, write_log_start
from minikafka.core.log.segment import segment_name
from minikafka.core.log.segments import Segments
from minikafka.core.log.storage import Storage
from minikafka.core.records.batch import MAGIC_POSITION, MAGIC_V2
from minikafka.core.records.transaction_markers import EndTransactionMarker, build_marker

logger = BrokerLogger(__name__)

_EVERYWHERE: Offset = 2**62
"""A bound above all offsets, because compaction may have left gaps anywhere.

Followers copy such gaps into their newest segment.
"""

_TRANSACTIONS = "__transaction_state"


def newest_replica_directories(directories: Iterable[PartitionDirectory]) -> dict[TopicPartition, PartitionDirectory]:
    """Return one directory for each partition: that of the replica with the newest log."""
    copies: dict[TopicPartition, list[PartitionDirectory]] = {}
    for directory in directories:
        copies.setdefault(directory.partition, []).append(directory)
    return {
        partition: replicas[0] if len(replicas) == 1 else max(replicas, key=_last_epoch_and_offset)
        for partition, replicas in copies.items()
    }


def _last_epoch_and_offset(directory: PartitionDirectory) -> tuple[LeaderEpoch, Offset]:
    """Return the epoch and the offset of the last batch, which an election compares."""
    for segment in reversed(segment_files(directory.path)):
        last = last_batch(segment.path)
        if last is not None:
            return last.leader_epoch, last.last_offset
    return NO_LEADER_EPOCH, NO_OFFSET


def load_log(
    directory: PartitionDirectory,
    topic: StoredTopic,
    config: BrokerConfig,
    storage: Storage,
    memory: LogMemory | None = None,
) -> PartitionLog:
    """Copy a log into a storage, and open it there.

    Args:
        memory: bounds the records in memory; None keeps all of them there, without a copy.

    Raises:
        ImportRefused: the log is damaged, or it has an old message format.
    """
    name = str(directory.partition)
    files = segment_files(directory.path)
    for file in files:
        content = file_content(file.path)
        content = without_preallocation(content) if file is files[-1] else content
        storage.append(segment_name(name, file.base_offset), content)
    write_compaction_checkpoint(storage, name, _EVERYWHERE, ())
    if files and directory.log_start_offset > files[0].base_offset:
        write_log_start(storage, name, directory.log_start_offset)
    segments = open_segments(storage, name, memory, repair=False)
    _refuse_damaged_log(directory, segments, storage)
    segments.delete_discarded_tails()
    return PartitionLog(
        directory.partition,
        topic.topic_id,
        LogConfig.resolve(config, topic.configs),
        storage,
        name=name,
        segments=segments,
        memory=memory,
    )


def _refuse_damaged_log(directory: PartitionDirectory, segments: Segments, storage: Storage) -> None:
    """Accept the torn end of the newest segment: the broker was writing it during the copy."""
    if not segments.lost:
        return
    part = segments.lost[0]
    file = directory.path / part.file.rpartition("/")[2]
    magic = b"".join(storage.read(part.file, part.position + MAGIC_POSITION, 1))
    if part.size > MAGIC_POSITION and magic[0] < MAGIC_V2:
        message = (
            f"{file} has records in message format {magic[0]}, of releases before 0.11. "
            "Minikafka cannot read them. Copy the topic with a consumer and a producer of Kafka, "
            "and import the copy"
        )
        raise ImportRefused(message)
    if len(segments.lost) > 1 or not part.is_torn:
        message = f"{file} is damaged at byte {part.position}. Copy the directory again"
        raise ImportRefused(message)
    logger.warning(
        "%s has an incomplete end: the last %d bytes, from offset %d on, are left out",
        file,
        part.size,
        part.next_offset,
    )


def abort_open_transactions(logs: Iterable[PartitionLog]) -> None:
    """Abort open transactions that have no coordinator state; producers cannot end them.

    The markers have the time of the producer's last batch, so they are equal on all replicas.
    """
    logs = list(logs)
    if any(log.partition.topic == _TRANSACTIONS for log in logs):
        return
    for log in logs:
        for producer_id, entry in tuple(log.producers.entries.items()):
            if entry.transaction_start is None:
                continue
            marker = EndTransactionMarker(False, max(0, entry.coordinator_epoch))
            time_ms = entry.last_timestamp_ms
            log.append_as_leader(
                build_marker(producer_id, entry.producer_epoch, marker, time_ms),
                max(0, log.epochs.latest_epoch),
                now_timestamp_ms=time_ms,
                origin=AppendOrigin.COORDINATOR,
            )
        log.advance_high_watermark(log.log_end_offset)
