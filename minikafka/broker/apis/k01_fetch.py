"""Fetch (api key 1).

Behaviour
    Consumers read up to the high watermark. With read_committed they read up to the last stable
    offset, and the response lists the aborted transactions. Followers read up to the log end.
    A fetch waits up to `max_wait_ms` for `min_bytes`. It returns whole batches, beginning with
    the one that contains the offset; the first batch may exceed the limits (KIP-74).
    A follower's fetch reports its progress to the leader, which may advance the high watermark.
    Throttled replicas that are not in sync get nothing while the leader's quota is exceeded
    (KIP-73).
    If a follower has applied newer metadata than its leader, its fetch waits instead of
    failing.

Versions
    0-3 record formats v0 and v1; Kafka 4.0 and later reject these versions
    4   record batch v2, isolation level (KIP-98)
    5   log start offset
    7   sessions (KIP-227)
    9   current leader epoch (KIP-320)
    11  rack: the leader may send consumers to a nearby follower, and followers serve them up to
        the high watermark that they have; before, only the leader serves consumers (KIP-392)
    12  divergence (KIP-595), and the snapshot to fetch instead of records (KIP-630)
    13  topic ids (KIP-516)
    15  follower state as a tagged field (KIP-903)
    16  current leader in the response (KIP-951)
    17  directory ids (KIP-853)
    18  the follower's high watermark (KIP-1166)
"""

from collections.abc import Collection, Mapping
from functools import partial

from minikafka.broker.apis.consumer_fetches import (
    record_delivery,
    record_fetch,
    record_refusals,
    record_unless_replaced,
)
from minikafka.broker.apis.leader_hints import current_leader, with_leader_endpoint
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.clients.connections import ClientConnection
from minikafka.broker.context import RequestContext
from minikafka.broker.fetch.fetch_operation import READ_COMMITTED, FetchOperation
from minikafka.broker.fetch.fetch_sessions import FetchSession, TargetKey
from minikafka.broker.fetch.fetch_targets import FetchTarget, find_partition, record_follower_fetch
from minikafka.broker.fetch.idle_partitions import IdlePartitionCache
from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import Condition
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC, CLUSTER_METADATA_TOPIC_ID, TopicPartition
from minikafka.core.wire.fetch import (
    FINAL_EPOCH,
    INITIAL_EPOCH,
    FetchPartitionResponse,
    FetchRequest,
    FetchResponse,
    FetchTopicResponse,
)
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.broker.apis.old_formats import down_convert_response
lazy from minikafka.broker.apis.permissions import unauthorized_topics
lazy from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType

RACK_VERSION = 11
TOPIC_ID_VERSION = 13
CURRENT_LEADER_VERSION = 16
FETCH_WITH_BATCHES = 4
"""The first version whose records are batches of format v2."""


READ_UNCOMMITTED = 0


def _error_response(request: FetchRequest, error: KafkaError, version: int) -> FetchResponse:
    """Return the response to a failed request; older versions repeat a server error per partition."""
    response = FetchResponse(error_code=error.code, topics=[])
    if error.code != ErrorCode.UNKNOWN_SERVER_ERROR:
        return response
    response.session_id = request.session_id
    if version < TOPIC_ID_VERSION:
        response.topics = [
            FetchTopicResponse(
                topic.name,
                topic.topic_id,
                [
                    FetchPartitionResponse(partition.index, error.code, aborted_transactions=[])
                    for partition in topic.partitions
                ],
            )
            for topic in request.topics
        ]
    return response


@api_handler(ApiKey.FETCH, on_error=_error_response)
def fetch(request: FetchRequest, context: RequestContext) -> FetchResponse | Deferred[FetchResponse]:
    """Read the requested partitions; wait if there is too little."""
    if context.api_version < FETCH_WITH_BATCHES:
        return down_convert_response(_fetch(request, context), context.api_version)
    return _fetch(request, context)


def _fetch(request: FetchRequest, context: RequestContext) -> FetchResponse | Deferred[FetchResponse]:
    broker = context.broker
    session, full = _find_or_create_session(request, context)
    idle = _idle_partition_cache_if_usable(request, context) if session is None else None
    targets = _resolve_partitions_to_fetch(request, context, session, idle)
    requested = targets if idle is None else idle.requested
    nothing_left = False
    if context.authorizer is not None:
        nothing_left = _mark_unauthorized_partitions(request, context, targets, session)
    if not targets and session is not None and not full and session.is_empty_consumer_session:
        broker.fetch_sessions.remove(session.number)
        session = None
    if not READ_UNCOMMITTED <= request.isolation_level <= READ_COMMITTED:
        raise KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR)
    reader = None
    if request.replica_id >= 0:
        _record_follower_progress(request, context, targets, session)
    elif context.connection_record_id:
        reader = record_fetch(
            broker.clients, request, context, requested if session is None else session.targets, targets, idle
        )
    operation = FetchOperation(
        request,
        targets,
        session,
        broker.replicas,
        max_bytes=min(request.max_bytes, broker.config.fetch_max_bytes),
        full=full,
        on_refusal=partial(_on_refusal, context, reader, targets),
        on_delivery=partial(record_delivery, broker.clients, broker.replicas, reader)
        if context.is_replaced is None
        else partial(record_unless_replaced, context, reader),
        idle=idle,
    )
    nothing_left = nothing_left or (session is None and not requested)
    if operation.try_complete():
        operation.done = True
    elif request.max_wait_ms <= 0 or nothing_left:
        operation.done = True
        operation.expire()
    else:
        _wait_for_records(operation, request, context, targets, session, idle)
        if reader is not None:
            broker.clients.on_fetch_waits(reader, operation.answer)
        return operation.answer
    return operation.answer.result()


def _wait_for_records(
    operation: FetchOperation,
    request: FetchRequest,
    context: RequestContext,
    targets: dict[TargetKey, FetchTarget],
    session: FetchSession | None,
    idle: IdlePartitionCache | None,
) -> None:
    conditions: list[Condition] = []
    if session is None:
        conditions = _wake_conditions(request, context, targets)
        if idle is not None:
            conditions.append(idle.changed)
    else:
        session.parked = operation
    context.broker.purgatory.watch(operation, conditions, context.received_ms + request.max_wait_ms)


def _find_or_create_session(request: FetchRequest, context: RequestContext) -> tuple[FetchSession | None, bool]:
    """Return the session of this request, and whether the response includes all its partitions."""
    cache = context.broker.fetch_sessions
    uses_topic_ids = context.api_version >= TOPIC_ID_VERSION
    if request.session_epoch == INITIAL_EPOCH or request.session_epoch == FINAL_EPOCH:
        cache.remove(request.session_id)
        if request.session_epoch == FINAL_EPOCH:
            return None, True
        created = cache.create(
            from_replica=request.replica_id >= 0, uses_topic_ids=uses_topic_ids, now_ms=context.received_ms
        )
        return created, True
    session = cache.get_and_advance_epoch(request.session_id, request.session_epoch, uses_topic_ids=uses_topic_ids)
    session.begin_request(_forgotten_partitions(request) if request.forgotten else (), context.received_ms)
    return session, False


def _forgotten_partitions(request: FetchRequest) -> list[TargetKey]:
    return [
        (topic.topic_id if topic.name is None else topic.name, index)
        for topic in request.forgotten
        for index in topic.partitions
    ]


def _idle_partition_cache_if_usable(request: FetchRequest, context: RequestContext) -> IdlePartitionCache | None:
    """Return the idle partitions of a consumer's connection, if they need no work at all."""
    broker = context.broker
    if request.replica_id >= 0 or context.from_broker or not context.connection_id:
        return None
    if context.authorizer is not None or (request.rack_id and broker.replicas.selector):
        return None
    idle = broker.idle_partitions.get(context.connection_id)
    if idle is None:
        idle = IdlePartitionCache(broker.replicas)
        broker.idle_partitions[context.connection_id] = idle
    idle.begin_fetch(
        context.api_version,
        any_replica=context.api_version >= RACK_VERSION,
        committed_only=request.isolation_level == READ_COMMITTED,
    )
    return idle


def _resolve_partitions_to_fetch(
    request: FetchRequest, context: RequestContext, session: FetchSession | None, idle: IdlePartitionCache | None
) -> dict[TargetKey, FetchTarget]:
    """Return the partitions to read, with the names of topic ids that the metadata has."""
    replicas = context.broker.replicas
    uses_topic_ids = context.api_version >= TOPIC_ID_VERSION
    targets: dict[TargetKey, FetchTarget] = {}
    for topic in request.topics:
        name = topic.name
        topic_id = topic.topic_id if uses_topic_ids else None
        # In-process requests have names as well as ids, and hashing an id is slow.
        label: object = topic_id if name is None else name
        if name is None and topic_id is not None:
            # DIVERGENCE(server-errors): if a request has several partitions of the zero id, Kafka
            # fails the whole request; here the zero id is an unknown id like any other.
            name = replicas.topic_name(topic_id)
            if topic_id == CLUSTER_METADATA_TOPIC_ID and context.from_broker:
                name = CLUSTER_METADATA_TOPIC
        partitions = topic.partitions
        if idle is not None:
            label = topic_id if name is None else name
            partitions = idle.filter_out_idle(name, topic_id, partitions)
        for partition in partitions:
            key = (label, partition.index)
            if session is None:
                targets[key] = FetchTarget(name, topic_id, partition)
            else:
                targets[key] = session.add_or_update_partition(key, name, topic_id, partition)
    if request.replica_id < 0 and context.api_version >= RACK_VERSION:
        rack = request.rack_id if replicas.selector is not None else None
        for target in targets.values():
            target.any_replica = True
            target.rack = rack or None
    return targets


def _mark_unauthorized_partitions(
    request: FetchRequest,
    context: RequestContext,
    requested: dict[TargetKey, FetchTarget],
    session: FetchSession | None,
) -> bool:
    """Mark the partitions that the client may not read; return True if no other is left.

    Each request checks all partitions of its session again, because permissions change.
    """
    targets = requested if session is None else session.targets
    refused: Collection[str | None] = ()
    if request.replica_id < 0:
        names = dict.fromkeys(target.topic for target in targets.values() if target.topic is not None)
        refused = unauthorized_topics(context, Operation.READ, names)
    elif not context.is_authorized(Operation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_NAME):
        refused = {target.topic for target in targets.values()}
    for key, target in targets.items():
        target.refused = target.topic in refused
        if target.refused:
            target.partition = None
            if session is not None:
                session.dirty.setdefault(key, target)
    return all(target.refused for target in targets.values())


def _record_follower_progress(
    request: FetchRequest, context: RequestContext, targets: dict[TargetKey, FetchTarget], session: FetchSession | None
) -> None:
    """Report the follower's progress to the leaders; wake waiting requests after all are updated."""
    replicas = context.broker.replicas
    # Equal to `unadvanced_monotonic_ms` at the arrival of the request, without reading the clock again.
    now_ms = context.received_ms - replicas.clock.advanced_by_ms
    if session is not None:
        session.activity.fetched_ms = now_ms
        if session.replica_epoch != request.replica_epoch:
            # The follower has registered again, so its progress is new for all partitions.
            session.replica_epoch = request.replica_epoch
            targets = session.targets
    moved: list[Partition] = []
    for target in targets.values():
        target.replica_id = request.replica_id
        target.replica_epoch = request.replica_epoch
        try:
            partition = find_partition(replicas, target, from_replica=True)
            target.noted_by = partition.leader
            if record_follower_fetch(replicas, partition, target, now_ms):
                moved.append(partition)
        except KafkaError:
            # Reading this partition fails with the same error, which the response then has.
            continue
    for partition in moved:
        partition.high_watermark_moved.notify_watchers()


def _wake_conditions(
    request: FetchRequest, context: RequestContext, targets: dict[TargetKey, FetchTarget]
) -> list[Condition]:
    """Return the conditions for which a fetch without a session waits."""
    conditions = []
    for target in targets.values():
        if target.topic is not None:
            partition = context.broker.replicas.partition((target.topic, target.index))
            if partition is not None:
                follows = request.replica_id >= 0
                moved = partition.log_end_moved if follows else partition.high_watermark_moved
                conditions.append(moved)
                if follows and partition.internal:
                    # A new high watermark is sent at once (KIP-1166).
                    conditions.append(partition.high_watermark_moved)
    return conditions


def _on_refusal(
    context: RequestContext,
    reader: ClientConnection | None,
    targets: Mapping[TargetKey, FetchTarget],
    response: FetchResponse,
) -> None:
    _add_leader_hints(context, response)
    if reader is not None:
        record_refusals(context.broker.clients, context, reader, targets, response)


def _add_leader_hints(context: RequestContext, response: FetchResponse) -> None:
    """Add the current leader to partitions with an error about leadership (KIP-951)."""
    if context.api_version < CURRENT_LEADER_VERSION:
        return
    for topic in response.topics:
        for partition in topic.partitions:
            if topic.name == CLUSTER_METADATA_TOPIC:
                machine = context.broker.quorum.machine
                partition.current_leader = (machine.leader_id, machine.epoch)
                continue
            if partition.error_code not in (ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.FENCED_LEADER_EPOCH):
                continue
            name = topic.name
            if name is None and topic.topic_id is not None:
                name = context.broker.image.topic_names.get(topic.topic_id)
            if name is None:
                continue
            image = context.broker.image
            leader = current_leader(image, TopicPartition(name, partition.index))
            if leader is not None:
                partition.current_leader = leader
                response.node_endpoints = with_leader_endpoint(
                    image, response.node_endpoints, leader[0], context.listener
                )
