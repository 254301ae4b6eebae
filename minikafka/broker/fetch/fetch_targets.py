"""Reads one partition for one fetch.

A follower reads to the log end, a consumer to the high watermark of the replica that it asks
(R16). That replica is the leader, or a follower, which learns the high watermark one fetch
later (KIP-392). With read_committed, a consumer reads to the last stable offset (KIP-98).
Counterpart: ReplicaManager.readFromLog. KIP-320 (epochs), KIP-595 (divergence), KIP-951 (leader
hints).

Rules of this file
    fetch-in-current-epoch: A fetch with another leader epoch gets no records; a session checks
        the epoch on every fetch.
    consumers-read-committed: Consumers get committed records only, and are redirected to
        members of the ISR only.
"""

import math
from collections.abc import Mapping

from minikafka.broker.partition import Partition
from minikafka.broker.quorum.metadata_leader import MetadataLeader
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import Offset, ProducerId, TopicId
from minikafka.core.log.log_memory import DamagedRecords
from minikafka.core.log.partition_log import PartitionLog, Slice
from minikafka.core.replication.follower import COPY_EPOCH, END_EPOCH
from minikafka.core.replication.leader import PartitionLeader
from minikafka.core.replication.progress import SessionActivity
from minikafka.core.wire.fetch import FetchPartition, FetchPartitionResponse


class FetchTarget:
    """One partition of a fetch. A fetch session keeps the target between its requests.

    Attributes:
        topic: None while the applied metadata lacks the topic id.
        cached_high_watermark: the value that this session sent last; -1 before the first
            (KIP-227).
        partition: the partition as found last; valid while its leader epoch is the requested
            one.
        replica_id: the follower that fetches; -1 for a consumer.
        replica_epoch: the broker epoch that the follower named.
        directory_id: the id of the follower's disk (KIP-853).
        any_replica: True for a consumer that can read from followers, too (KIP-392).
        refused: True if the client has no permission to read the topic.
        rack: the rack of a consumer that the leader may redirect to a closer replica; else
            None.
        noted_by: the leadership that has recorded the follower's offset, or None.
        activity: the activity of the fetch session that keeps this target; None without a session.
    """

    __slots__ = (
        "activity",
        "any_replica",
        "cached_high_watermark",
        "cached_log_start_offset",
        "current_leader_epoch",
        "directory_id",
        "fetch_offset",
        "high_watermark",
        "index",
        "last_fetched_epoch",
        "log_start_offset",
        "max_bytes",
        "noted_by",
        "partition",
        "rack",
        "refused",
        "replica_epoch",
        "replica_id",
        "topic",
        "topic_id",
    )

    def __init__(self, topic: str | None, topic_id: TopicId | None, requested: FetchPartition) -> None:
        self.topic = topic
        self.topic_id = topic_id
        self.index = requested.index
        self.cached_high_watermark = -1
        self.cached_log_start_offset = -1
        self.partition: Partition | None = None
        self.replica_id = -1
        self.replica_epoch = -1
        self.any_replica = False
        self.rack: str | None = None
        self.refused = False
        self.activity: SessionActivity | None = None
        self.update_from_request(requested)

    @property
    def is_repair_fetch(self) -> bool:
        """True if a broker asks for a copy of records that its disk has damaged."""
        return self.current_leader_epoch == COPY_EPOCH and self.replica_id >= 0

    def update_from_request(self, requested: FetchPartition) -> None:
        """Take the values of a later request."""
        self.fetch_offset = requested.fetch_offset
        self.max_bytes = requested.max_bytes
        self.current_leader_epoch = requested.current_leader_epoch
        self.last_fetched_epoch = requested.last_fetched_epoch
        self.log_start_offset = requested.log_start_offset
        self.high_watermark = requested.high_watermark
        self.directory_id = requested.replica_directory_id
        self.noted_by: PartitionLeader | None = None


# Errors that a follower may get only because its leader has older metadata.
_NOT_YET = frozenset(
    {
        ErrorCode.UNKNOWN_TOPIC_ID,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.NOT_LEADER_OR_FOLLOWER,
        ErrorCode.UNKNOWN_LEADER_EPOCH,
    }
)


def is_stale_metadata_error(error_code: int) -> bool:
    """Return True if a follower's error may only mean that this broker's metadata is stale."""
    return error_code in _NOT_YET


# Errors that Kafka finds before it reads a log.
_UNKNOWN: Mapping[int, int] = frozendict(
    {ErrorCode.UNKNOWN_TOPIC_ID: 1, ErrorCode.TOPIC_AUTHORIZATION_FAILED: 2, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION: 2}
)


def is_unknown_partition_error(error_code: int) -> bool:
    """Return True if the error means that the fetcher sees no such partition."""
    return error_code in _UNKNOWN


def unknown_partitions_last_sort_key(error_code: int) -> int:
    """Return the place of a partition in a response: unknown partitions come last, as in Kafka."""
    return _UNKNOWN.get(error_code, 0)


def find_partition(replicas: ReplicaManager, target: FetchTarget, *, from_replica: bool) -> Partition:
    """Return the partition that a target names, if this broker may serve it.

    Raises:
        KafkaError: TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_ID, INCONSISTENT_TOPIC_ID (a new
            topic has the same name), NOT_LEADER_OR_FOLLOWER also for a fetcher that is not a replica, and the errors of
            `ReplicaManager.get_leader_partition`.
    """
    known = target.partition
    if known is not None and known.leader is not None:
        epoch = target.current_leader_epoch
        if (epoch == known.leader.leader_epoch or epoch == -1) and not known.deleted:
            return known
    if target.refused:
        raise KafkaError(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    if target.topic is None:
        raise KafkaError(ErrorCode.UNKNOWN_TOPIC_ID)
    partition = replicas.get_leader_partition(
        target.topic,
        target.index,
        target.current_leader_epoch,
        internal=from_replica,
        or_following=target.any_replica or target.is_repair_fetch,
    )
    if target.topic_id is not None and target.topic_id != partition.topic_id:
        raise KafkaError(ErrorCode.INCONSISTENT_TOPIC_ID)
    # A consumer that reads a doubtful log would reset its offset.
    if partition.is_doubtful and not target.is_repair_fetch:
        raise KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    leader = partition.leader
    if leader is None or target.is_repair_fetch:
        return partition
    # A broker follows the metadata log without being one of its replicas.
    replica = target.replica_id
    if replica >= 0 and replica not in leader.progress and not partition.internal:
        raise KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    target.partition = partition
    return partition


def record_follower_fetch(replicas: ReplicaManager, partition: Partition, target: FetchTarget, now_ms: int) -> bool:
    """Record a follower's offset; return whether to wake waits for the high watermark.

    The offset does not count if the follower's log differs from this log.
    """
    leader = partition.leader
    log = partition.log
    offset = target.fetch_offset
    epoch = target.last_fetched_epoch
    if target.is_repair_fetch:
        return False
    if isinstance(leader, MetadataLeader):
        return leader.on_fetch((target.replica_id, target.directory_id), offset, epoch)
    if not log.log_start_offset <= offset <= log.log_end_offset:
        return False
    if epoch >= 0 and epoch != log.epochs.latest_epoch:
        # A diverged follower has other records at these offsets. Counting its fetch would
        # commit records that it does not have.
        known, end = log.epochs.end_offset_for(epoch, log.log_end_offset)
        if known != epoch or end < offset:
            return False
        is_joining = leader is not None and target.replica_id not in leader.isr
        if is_joining and 0 <= target.log_start_offset < offset == log.log_start_offset:
            # DIVERGENCE(uncompared-tail): this log has none of the follower's offsets, so their
            # records may differ. The follower deletes them when it gets the response.
            return False
    if leader is not None and target.replica_id in leader.progress:
        leader.progress[target.replica_id].session = target.activity
    return replicas.on_follower_fetch(
        partition, target.replica_id, offset, target.log_start_offset, target.replica_epoch, now_ms
    )


def is_caught_up(target: FetchTarget, *, from_replica: bool) -> bool:
    """Return True if the fetcher is at the log end, so only the high watermark can be new.

    This check is cheaper than a read, and most fetchers are at the end. Fetchers that do not
    report a high watermark send `HIGH_WATERMARK_UNSUPPORTED`, the largest value, and always
    pass (KIP-1166).
    """
    partition = target.partition
    if partition is None or partition.leader is None or partition.deleted:
        return False
    log = partition.log
    end = log.log_end_offset if from_replica else log.high_watermark
    return (
        target.fetch_offset == end
        and target.rack is None
        and (not from_replica or target.noted_by is partition.leader)
        and log.high_watermark <= target.high_watermark
        and log.log_start_offset == target.cached_log_start_offset
        and target.current_leader_epoch in (partition.leader.leader_epoch, -1)
        and target.last_fetched_epoch in (log.epochs.latest_epoch, -1)
    )


def was_watermark_sent(target: FetchTarget) -> bool:
    """Return True if the session has sent the high watermark of a quiet target."""
    assert target.partition is not None
    return target.partition.log.high_watermark == target.cached_high_watermark


def caught_up_response(partition: Partition, committed_only: bool) -> FetchPartitionResponse:
    """Return the response for a fetcher at the end: the same as a read would return."""
    log = partition.log
    return FetchPartitionResponse(
        partition.topic_partition.partition,
        high_watermark=log.high_watermark,
        last_stable_offset=log.last_stable_offset,
        log_start_offset=log.log_start_offset,
        aborted_transactions=[] if committed_only else None,
    )


def read_fetch_partition(
    replicas: ReplicaManager,
    target: FetchTarget,
    *,
    from_replica: bool,
    committed_only: bool,
    max_bytes: int,
    at_least_one: bool,
) -> FetchPartitionResponse:
    """Read one partition; an error becomes the error code of the response.

    Args:
        from_replica: True for a follower, which may read to the log end.
        committed_only: True for read_committed: read to the last stable offset and list the
            aborted transactions.
        max_bytes: the bytes that are left of the whole response.
        at_least_one: return the first batch even if it is larger than `max_bytes` (KIP-74).
    """
    response = FetchPartitionResponse(target.index)
    try:
        partition = find_partition(replicas, target, from_replica=from_replica)
    except KafkaError as error:
        response.error_code = error.code
        response.aborted_transactions = [] if is_unknown_partition_error(error.code) else None
        return response
    log = partition.log
    offset = target.fetch_offset
    epoch = target.last_fetched_epoch
    # A log that ends in our latest epoch, and not beyond our end, is a prefix of our log.
    in_latest = epoch == log.epochs.latest_epoch and offset <= log.log_end_offset
    may_part = partition.internal or not (in_latest or epoch < 0)
    aborted: list[tuple[ProducerId, Offset]] = []
    if target.rack is not None and _try_set_read_replica(replicas, partition, target, response):
        offset = log.high_watermark  # no records are read
    elif may_part and not _try_set_diverging_epoch(partition, target, response):
        # The fetcher has no offset to truncate to and must look for one.
        return _set_out_of_range_error(response, log, from_replica)
    if log.awaits_copy and _diverges_at_damaged_range(log, response):
        return FetchPartitionResponse(target.index, ErrorCode.KAFKA_STORAGE_ERROR)
    if response.diverging_epoch is None and response.snapshot_id is None:
        if not log.log_start_offset <= offset <= log.log_end_offset:
            return _set_out_of_range_error(response, log, from_replica)
        log_end = log.log_end_offset
        limit = log_end if from_replica else _consumer_end_offset(log, offset, committed_only)
        if offset < limit:
            try:
                records = _read_from_fetch_offset(log, target, limit, max_bytes, at_least_one)
            except KafkaError as error:
                code = _error_code_for_failed_read(log, target, error)
                return FetchPartitionResponse(target.index, code)
            response.batches, response.size = records.batches, records.size
            if committed_only and records.batches:
                # DIVERGENCE(later-aborted): Kafka also lists aborts that begin after `end`.
                end = records.batches[-1].next_offset
                aborted = log.producers.transactions.aborted_transactions_between(offset, end)
    response.high_watermark = log.high_watermark
    response.last_stable_offset = log.last_stable_offset
    response.log_start_offset = log.log_start_offset
    response.aborted_transactions = aborted if committed_only else None
    return response


def _read_from_fetch_offset(
    log: PartitionLog, target: FetchTarget, limit: Offset, max_bytes: int, at_least_one: bool
) -> Slice:
    most = min(max_bytes, target.max_bytes)
    if most < 0:
        raise KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR)
    # DIVERGENCE(whole-batches): Kafka fills the response with the beginning of the next batch,
    # which every client discards.
    return log.read(target.fetch_offset, most, limit, at_least_one=at_least_one)


def _diverges_at_damaged_range(log: PartitionLog, response: FetchPartitionResponse) -> bool:
    """Return True if the fetcher would remove records because of the guessed epochs of a hole."""
    return response.diverging_epoch is not None and response.diverging_epoch[1] <= log.holes[-1].end


def _error_code_for_failed_read(log: PartitionLog, target: FetchTarget, error: KafkaError) -> ErrorCode:
    """Return an error that clients retry, unless no replica has the damaged records."""
    if not isinstance(error, DamagedRecords) or target.is_repair_fetch:
        return error.code
    is_lost = not log.awaits_copy and any(error.name in hole.files for hole in log.holes)
    return error.code if is_lost else ErrorCode.KAFKA_STORAGE_ERROR


def _consumer_end_offset(log: PartitionLog, offset: Offset, committed_only: bool) -> Offset:
    """Return the end offset of a client's read: Kafka sends the records of one segment."""
    committed = log.last_stable_offset if committed_only else log.high_watermark
    return min(committed, log.segment_end_offset(offset)) if offset < committed else committed


def bytes_toward_fetch_min_bytes(
    target: FetchTarget, *, from_replica: bool = False, committed_only: bool = False
) -> float:
    """Return how many bytes a partition contributes to fetch.min.bytes.

    The limit of the partition counts in full, although the response ends with a whole batch. A
    partition with a newer segment fulfils any minimum, because Kafka never waits with records of
    an older segment.
    """
    if target.partition is None:
        return 0
    log = target.partition.log
    if from_replica:
        end_offset = log.log_end_offset
    else:
        end_offset = log.last_stable_offset if committed_only else log.high_watermark
    if not log.log_start_offset <= target.fetch_offset < end_offset:
        return 0
    distance = log.bytes_between_offsets(target.fetch_offset, end_offset)
    return math.inf if distance is None else min(distance, target.max_bytes)


def _try_set_diverging_epoch(partition: Partition, target: FetchTarget, response: FetchPartitionResponse) -> bool:
    """Set the diverging epoch in the response; return False if there is no offset to name."""
    leader = partition.leader
    log = partition.log
    offset = target.fetch_offset
    if isinstance(leader, MetadataLeader):
        leader.set_diverging_epoch_or_snapshot(offset, target.last_fetched_epoch, response)
        return True
    if target.is_repair_fetch and target.last_fetched_epoch == END_EPOCH:
        response.diverging_epoch = (log.last_epoch, log.log_end_offset)
        return True
    epoch, end = log.epochs.end_offset_for(target.last_fetched_epoch, log.log_end_offset)
    # The logs differ if this one lacks the fetcher's last epoch, or has less of that epoch.
    if epoch < target.last_fetched_epoch or end < offset:
        if epoch < 0 or offset < log.log_start_offset:
            return False
        response.diverging_epoch = (epoch, end)
    return True


def _try_set_read_replica(
    replicas: ReplicaManager, partition: Partition, target: FetchTarget, response: FetchPartitionResponse
) -> bool:
    """Name the follower that the consumer should read from, if there is one (KIP-392)."""
    assert target.rack is not None
    preferred = replicas.select_read_replica(partition, target.rack, target.fetch_offset)
    if preferred is None:
        return False
    response.preferred_read_replica = preferred
    return True


def _set_out_of_range_error(
    response: FetchPartitionResponse, log: PartitionLog, from_replica: bool
) -> FetchPartitionResponse:
    response.error_code = ErrorCode.OFFSET_OUT_OF_RANGE
    if from_replica:
        # A follower that has fallen behind retention restarts its log at this offset.
        response.log_start_offset = log.log_start_offset
    return response
