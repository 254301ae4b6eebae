"""Copies the records of one hole from one other replica.

A copy counts up to its last batch whose offset has the same leader epoch in both logs. Both logs are
then equal up to that batch. The epochs of a hole may be guessed, so a different one proves nothing:
the comparison continues after the hole, and after any holes that follow it directly.
"""

from collections.abc import Sequence
from itertools import chain, takewhile

from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import wait_for
from minikafka.broker.replicas.received_batches import received_batches
from minikafka.broker.replicas.replica_fetcher import FETCH_VERSION
from minikafka.broker.services import BrokerServices
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER_EPOCH, BrokerId, LeaderEpoch, Offset, TopicId
from minikafka.core.log.damage.holes import Hole, placeholder_batches
from minikafka.core.log.file_batches import read_valid_batches
from minikafka.core.log.storage import Storage
from minikafka.core.records.batch import ATTRIBUTES_POSITION, Batch
from minikafka.core.replication.follower import COPY_EPOCH
from minikafka.core.wire.fetch import FetchPartition, FetchPartitionResponse, FetchRequest, FetchTopic
from minikafka.core.wire.versions import ApiKey

_NOT_THERE = (ErrorCode.OFFSET_OUT_OF_RANGE, ErrorCode.CORRUPT_MESSAGE)


def staging_file_name(log_name: str) -> str:
    """Return the name of the file in which copied batches wait."""
    return f"{log_name}/replica.copy"


def other_replicas(services: BrokerServices, partition: Partition) -> list[BrokerId]:
    """Return the other brokers that host a partition, except those that were unregistered."""
    image = services.metadata.image
    state = image.partition(partition.topic_partition)
    return [
        replica
        for replica in (() if state is None else state.replicas)
        if replica != services.node_id and replica in image.brokers
    ]


async def fetch_partition_from_replica(
    services: BrokerServices,
    partition: Partition,
    broker_id: BrokerId,
    offset: Offset,
    last_epoch: LeaderEpoch = NO_LEADER_EPOCH,
) -> FetchPartitionResponse:
    """Fetch from any replica, up to its log end.

    Raises:
        ChannelClosed, KafkaError: the broker is down or has not responded, or the log is deleted.
    """
    responses = await fetch_partitions_from_replica(services, [partition], broker_id, offset, last_epoch)
    if partition.deleted or partition not in responses:
        raise KafkaError(ErrorCode.OPERATION_NOT_ATTEMPTED)
    return responses[partition]


async def fetch_partitions_from_replica(
    services: BrokerServices,
    partitions: Sequence[Partition],
    broker_id: BrokerId,
    offset: Offset,
    last_epoch: LeaderEpoch,
) -> dict[Partition, FetchPartitionResponse]:
    """Fetch several partitions from any replica in one request, up to their log ends."""
    config = services.config
    broker = services.metadata.image.brokers.get(broker_id)
    if broker is None or broker.fenced:
        raise KafkaError(ErrorCode.BROKER_NOT_AVAILABLE)
    topics: dict[TopicId, FetchTopic] = {}
    partitions_by_id: dict[tuple[TopicId, int], Partition] = {}
    for partition in partitions:
        name, index = partition.topic_partition
        topic = topics.setdefault(partition.topic_id, FetchTopic(name, partition.topic_id, []))
        topic.partitions.append(
            FetchPartition(index, COPY_EPOCH, offset, last_epoch, max_bytes=config.replica_fetch_max_bytes)
        )
        partitions_by_id[partition.topic_id, index] = partition
    request = FetchRequest(replica_id=services.node_id, topics=list(topics.values()))
    channel = services.channels.to_broker(broker_id, "repair", config.broker_session_timeout_ms)
    response = await wait_for(channel.request(ApiKey.FETCH, FETCH_VERSION, request))
    return {
        partitions_by_id[topic.topic_id, fetched.index]: fetched
        for topic in response.topics
        for fetched in topic.partitions
    }


class DamagedRangeCopier:
    """One attempt to fill a hole. The batches wait in a file, because they may be many.

    Attributes:
        start: the first offset that the log needs.
        end: the offset up to which the copy is known to be right.
        other_start: the log start offset of the other replica, if it lies after `start`.
    """

    def __init__(self, services: BrokerServices, storage: Storage, partition: Partition, hole: Hole) -> None:
        self._services = services
        self._storage = storage
        self._partition = partition
        self._log = partition.log
        self._hole = hole
        self._file = staging_file_name(self._log.name)
        self.start = self.end = max(hole.start, self._log.log_start_offset)
        self.other_start: Offset | None = None
        self._next = self._first = self.start
        self._gaps_below = 0

    async def copy_from_replica(self, broker_id: BrokerId) -> None:
        """Fill as much of the hole as the other replica has.

        Raises:
            ChannelClosed, KafkaError: it is not known what the other replica has.
        """
        self._storage.delete(self._file)  # left by an attempt that failed
        is_more = True
        while is_more:
            fetched = await fetch_partition_from_replica(self._services, self._partition, broker_id, self._next)
            if self._hole not in self._log.holes:
                raise KafkaError(ErrorCode.OPERATION_NOT_ATTEMPTED, "the hole has changed")
            if fetched.error_code and fetched.error_code not in _NOT_THERE:
                raise KafkaError(ErrorCode(fetched.error_code))
            if fetched.log_start_offset > self._next:
                self.other_start = fetched.log_start_offset
            batches = received_batches(fetched)
            is_more = bool(batches) and all(map(self._stage_batch_and_check_for_more, batches))
        if self.end > self.start:
            self._write_staged_batches_to_log()
        self._storage.delete(self._file)

    def _stage_batch_and_check_for_more(self, batch: Batch) -> bool:
        """Add the next batch of the other replica; return True if the copy needs more."""
        hole = self._hole
        log = self._log
        first = batch.base_offset
        epoch = log.epochs.epoch_of(max(first, self.start))
        matches = first < log.log_end_offset and (
            epoch == batch.leader_epoch or (epoch > batch.leader_epoch and self._matches_damaged_header(batch))
        )
        is_after_gap = first > self._next
        if is_after_gap:
            self._gaps_below = min(first, hole.end)
        if first >= hole.end:
            # Compaction removes only committed records, so a gap after a right copy is right.
            if matches or (is_after_gap and self.end == self._next):
                self.end = hole.end
                return False
            self._next = batch.next_offset
            return any(later.start <= first < later.end for later in log.holes)
        starts_log = self._next == self.start and hole.start == log.segments[0].base_offset
        if batch.next_offset > hole.end or (first < hole.start and not starts_log):
            return False
        self._first = min(self._first, first)
        self._storage.append(self._file, batch.view)
        self._next = batch.next_offset
        if matches:
            self.end = self._next
        return self.end < hole.end

    def _matches_damaged_header(self, batch: Batch) -> bool:
        """Return True if the damaged bytes have this batch's offset, length, epoch and CRC."""
        location = self._hole.files[0], self._storage.size(self._file)
        start = b"".join(self._storage.read(*location, ATTRIBUTES_POSITION))
        return start == batch.view[:ATTRIBUTES_POSITION]

    def _write_staged_batches_to_log(self) -> None:
        log = self._log
        end = self.end
        if self._gaps_below:
            log.allow_compaction_gaps(min(self._gaps_below, end))
        # The file can have batches after `end`, which no matching epoch has confirmed.
        stored = read_valid_batches(self._storage, self._file)
        batches = takewhile(lambda batch: batch.base_offset < end, stored)
        # If compaction has removed the last batches of the log, an empty one keeps its end.
        last = placeholder_batches(self._next if end == log.log_end_offset else end, end, log.epochs)
        log.fill_hole(self._hole, chain(batches, last), self._first, end)
