"""Reports the fetches of consumers to the history of clients. Unbroken reading only moves the end of a run."""

from collections.abc import Mapping, Sequence

from minikafka.broker.clients.connections import NO_POSITION, ClientConnection
from minikafka.broker.clients.guard import guarded
from minikafka.broker.clients.history import ClientHistory
from minikafka.broker.context import RequestContext
from minikafka.broker.fetch.fetch_operation import READ_COMMITTED
from minikafka.broker.fetch.fetch_sessions import TargetKey
from minikafka.broker.fetch.fetch_targets import FetchTarget
from minikafka.broker.fetch.idle_partitions import IdlePartitionCache
from minikafka.broker.partition import Partition
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.records.batch import Batch
from minikafka.core.wire.fetch import FetchRequest, FetchResponse

# After these errors, the next record does not reach the consumer at the offset that it asked for.
_REFUSED_POSITION = (
    ErrorCode.OFFSET_OUT_OF_RANGE,
    ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ErrorCode.UNKNOWN_TOPIC_ID,
    ErrorCode.INCONSISTENT_TOPIC_ID,
)


@guarded
def record_fetch(
    clients: ClientHistory,
    request: FetchRequest,
    context: RequestContext,
    partitions: Mapping[TargetKey, object],
    targets: Mapping[TargetKey, FetchTarget],
    idle: IdlePartitionCache | None,
) -> ClientConnection | None:
    """Record which partitions a consumer reads and from which offsets, and return its connection."""
    replicas = context.broker.replicas
    reader = clients.connection(context.connection_record_id, context.client_id)
    if reader is None:
        return None
    if reader.stale_responses:
        _record_used_responses(replicas, reader, targets, idle)
    # Equal to `unadvanced_monotonic_ms` at the arrival of the request, without reading the clock again.
    now_ms = context.received_ms - replicas.clock.advanced_by_ms
    reader.on_fetch(partitions, now_ms, is_read_committed=request.isolation_level == READ_COMMITTED)
    fetchers, has_new_run = reader.fetchers, False
    for key, target in targets.items():
        fetcher = fetchers.get(key)
        is_new_run = fetcher is None or fetcher.end != target.fetch_offset
        if is_new_run and (replica := _readable_replica(replicas, target)) is not None:
            clients.fetches.on_fetch(reader, key, target.fetch_offset, replica)
            has_new_run = True
    for each in () if idle is None else idle.entered:
        key, offset = (each.topic, each.request.index), each.request.fetch_offset
        fetcher = fetchers.get(key)
        if fetcher is None or fetcher.end != offset or fetcher.topic_id is not each.partition.topic_id:
            clients.fetches.on_fetch(reader, key, offset, each.partition)
            has_new_run = True
    if has_new_run:
        clients.fetches.wake_held_members()
    return reader


def _record_used_responses(
    replicas: ReplicaManager,
    reader: ClientConnection,
    targets: Mapping[TargetKey, FetchTarget],
    idle: IdlePartitionCache | None,
) -> None:
    """Count a stale response as a delivery after all, if the next fetch goes on behind it.

    The Java client keeps such a response, and uses it if it joins again and gets the partition back.
    """
    fetches = [(key, target.fetch_offset, _readable_replica(replicas, target)) for key, target in targets.items()]
    entered = () if idle is None else idle.entered
    fetches += [((each.topic, each.request.index), each.request.fetch_offset, each.partition) for each in entered]
    for key, next_offset, replica in fetches:
        offset, batches = reader.stale_responses.pop(key, (0, ()))
        if batches and batches[-1].next_offset == next_offset:
            _note_delivery(replicas, reader, key, offset, replica, batches)


def _readable_replica(replicas: ReplicaManager, target: FetchTarget) -> Partition | None:
    """Return the replica that a target names. `target.partition` is None if a follower serves it (KIP-392)."""
    replica = None if target.topic is None or target.refused else replicas.partition((target.topic, target.index))
    return replica if replica is not None and target.topic_id in (None, replica.topic_id) else None


@guarded
def record_delivery(
    clients: ClientHistory,
    replicas: ReplicaManager,
    reader: ClientConnection | None,
    key: TargetKey,
    target: FetchTarget,
    batches: Sequence[Batch],
) -> None:
    """Record which records a consumer is sent. A fetch can outlast its consumer, which then gets none."""
    if reader is None or reader.socket is None or reader.socket.client_has_left:
        return
    if reader.waiting_fetch is not None and _has_outlasted_member(reader):
        reader.stale_responses[key] = target.fetch_offset, batches
    else:
        replica = target.partition or _readable_replica(replicas, target)
        _note_delivery(replicas, reader, key, target.fetch_offset, replica, batches)


def _has_outlasted_member(reader: ClientConnection) -> bool:
    """Return True if the member of a connection has left its group while the fetch was waiting."""
    for consumer in reader.owners.values():
        lifetime = consumer.lifetime
        if not consumer.has_left_group or lifetime is None or lifetime.departed_ms < reader.last_fetch_ms:
            return False
    return bool(reader.owners) and not reader.may_have_no_group


def _note_delivery(
    replicas: ReplicaManager,
    reader: ClientConnection,
    key: TargetKey,
    offset: Offset,
    replica: Partition | None,
    batches: Sequence[Batch],
) -> None:
    records_end = reader.on_delivery(key, batches, replicas.clock.unadvanced_monotonic_ms())
    if replica is None:
        return
    fetcher = reader.fetchers.get(key)
    if fetcher is None or fetcher.end != offset or fetcher.topic_id is not replica.topic_id:
        fetcher = replicas.clients.fetches.on_fetch(reader, key, offset, replica)
        replicas.clients.fetches.wake_held_members()
        if fetcher is None:
            return
    if batches[0].leader_epoch == batches[-1].leader_epoch == fetcher.epoch:
        fetcher.advance(batches[-1].last_offset + 1, fetcher.epoch, records_end)
    else:
        replicas.clients.fetches.on_sent(fetcher, batches, records_end)


def record_unless_replaced(
    context: RequestContext,
    reader: ClientConnection | None,
    key: TargetKey,
    target: FetchTarget,
    batches: Sequence[Batch],
) -> None:
    """Record a delivery, unless a fault rule drops the response or puts an error in the place of these records."""
    assert context.is_replaced is not None
    if not context.is_replaced(target.topic, target.index):
        record_delivery(context.broker.clients, context.broker.replicas, reader, key, target, batches)


@guarded
def record_refusals(
    clients: ClientHistory,
    context: RequestContext,
    reader: ClientConnection,
    targets: Mapping[TargetKey, FetchTarget],
    response: FetchResponse,
) -> None:
    """Record the partitions in which a fetch proves no position."""
    image = context.broker.image
    for topic in response.topics:
        name = topic.name or (topic.topic_id and image.topic_names.get(topic.topic_id)) or ""
        for partition in (each for each in topic.partitions if each.error_code in _REFUSED_POSITION):
            # A fetch is recorded under the topic's name or its id.
            for key in ((name, partition.index), (topic.topic_id, partition.index)):
                if key in reader.fetch_times:
                    reader.fetch_times[key] = NO_POSITION
                if name in image.topics and key in targets and partition.error_code == ErrorCode.OFFSET_OUT_OF_RANGE:
                    place = image.topics[name].topic_id, TopicPartition(name, partition.index)
                    clients.fetches.on_out_of_range(reader, *place, targets[key].fetch_offset)
