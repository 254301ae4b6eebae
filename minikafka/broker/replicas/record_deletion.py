"""Handles DeleteRecords on the leader: moves the log start and waits for the replicas. KIP-107."""

from minikafka.broker.partition import Partition
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import Offset, TopicPartition


def delete_records(
    replicas: ReplicaManager, topic_partition: TopicPartition, offset: Offset, deadline_ms: int
) -> Deferred[Offset]:
    """Move the log start to `offset`, and wait until every live replica has done the same.

    Args:
        offset: the first offset that stays; -1 for the high watermark.
        deadline_ms: monotonic; the request fails with REQUEST_TIMED_OUT then.

    Returns:
        The lowest log start offset of all live replicas.

    Raises:
        KafkaError: as `ReplicaManager.get_leader_partition`; OFFSET_OUT_OF_RANGE above the high watermark or
            below 0.
    """
    partition = replicas.get_leader_partition(*topic_partition)
    log = partition.log
    target = log.high_watermark if offset == -1 else offset
    if not 0 <= target <= log.high_watermark:
        raise KafkaError(ErrorCode.OFFSET_OUT_OF_RANGE)
    if target > log.log_start_offset:
        replicas.clients.ledger.on_deleting(partition, target, "delete-records")
        log.advance_log_start(target)
        partition.wake_waiting_requests()
    answer: Deferred[Offset] = Deferred()
    waited = replicas.purgatory.wait_until(
        lambda: partition.leader is None or low_watermark(replicas, partition) >= target,
        [partition.high_watermark_moved],
        deadline_ms,
    )

    def resolve_with_low_watermark(done: Deferred[bool]) -> None:
        if not done.result():
            answer.set_exception(KafkaError(ErrorCode.REQUEST_TIMED_OUT))
        elif partition.leader is None:
            answer.set_exception(KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER))
        else:
            answer.set_result(low_watermark(replicas, partition))

    waited.on_done(resolve_with_low_watermark)
    return answer


def low_watermark(replicas: ReplicaManager, partition: Partition) -> Offset:
    """Return the lowest log start offset of the live replicas; dead ones must not delay it."""
    leader = partition.leader
    image = replicas.image
    assert leader is not None and image is not None
    lowest = leader.log.log_start_offset
    for replica, progress in leader.progress.items():
        broker = image.brokers.get(replica)
        if broker is not None and not broker.fenced:
            lowest = min(lowest, progress.log_start_offset)
    return lowest
