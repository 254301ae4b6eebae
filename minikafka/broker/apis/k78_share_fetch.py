"""ShareFetch (api key 78).

Behaviour
    Delivers records that no other member holds. The member holds them until it acknowledges
    them or their lock ends. Whole batches are sent, and `acquired_records` lists the delivered
    records in them. The fetch waits up to `max_wait_ms` for `min_bytes`. Acknowledgements in
    the same request are handled first.
    Epoch 0 begins a share session, which stores the partitions that the member reads. Epoch -1
    ends it and releases the records that the member still holds.
    A share-partition that is read for the first time starts at the high watermark, or at the
    offset that the group's `share.auto.offset.reset` selects.
    With `share.isolation.level=read_committed`, records of open transactions wait, and those of
    aborted ones are archived.
    A request that renews locks fetches nothing.
    UNSUPPORTED_VERSION unless the feature `share.version` enables share groups.

Versions
    1   share groups (KIP-932); only Kafka 4.0 had version 0
    2   strict limit of records (KIP-1206), renewed locks (KIP-1222)
"""

from collections.abc import Iterable, Mapping, Sequence

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.apis.share_requests import (
    await_acknowledgements,
    begin_acknowledging,
    build_share_response,
    check_group_access_and_member_id,
    partition_access_error,
    require_share_groups_enabled,
    session_key,
    share_partition_fields,
)
from minikafka.broker.context import RequestContext
from minikafka.broker.fetch.fetch_targets import is_unknown_partition_error
from minikafka.broker.purgatory import wait_for
from minikafka.broker.shares.share_fetch import ShareFetch, ShareFetchLimits, ShareFetchResult, ShareFetchTarget
from minikafka.broker.shares.share_sessions import PartitionKey, ShareSession
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import ZERO_ID, TopicId
from minikafka.core.shares.acquisition import AcquireMode
from minikafka.core.shares.share_state_records import ShareKey
from minikafka.core.wire.fetch import FINAL_EPOCH, INITIAL_EPOCH
from minikafka.core.wire.shapes import Shape, field_or_default, to_ms
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ShareFetchRequest


@api_handler(ApiKey.SHARE_FETCH, on_error=error_code_response)
async def handle_share_fetch(request: ShareFetchRequest, context: RequestContext) -> Shape:
    """Handle acknowledgements, then deliver records to a member."""
    require_share_groups_enabled(context)
    check_group_access_and_member_id(request, context)
    renews = bool(field_or_default(request, "is_renew_ack", False))
    if renews:
        _reject_fetch_with_lock_renewal(request)
    session = await _find_or_create_session(request, context)
    acknowledging = begin_acknowledging(request, context) if _has_acknowledgements(request) else []
    fetched: list[ShareFetchResult] = []
    if session is not None and not renews:
        fetched = await _fetch(request, context, session)
    errors = await await_acknowledgements(acknowledging)
    shape = _build_response(fetched, errors, session, request, context)
    if request.share_session_epoch == FINAL_EPOCH:
        context.broker.shares.end_session(session_key(request))
    return shape


def _reject_fetch_with_lock_renewal(request: ShareFetchRequest) -> None:
    """Raise KafkaError INVALID_REQUEST if a request that renews locks would also fetch."""
    limits = {
        "maxBytes": request.max_bytes,
        "minBytes": request.min_bytes,
        "maxRecords": request.max_records,
        "maxWaitMs": to_ms(request.max_wait),
    }
    wrong = "".join(f"{name} must be set to 0, " for name, limit in limits.items() if limit)
    if wrong:
        raise KafkaError(ErrorCode.INVALID_REQUEST, f"{wrong}if isRenewAck is true.")


def _has_acknowledgements(request: ShareFetchRequest) -> bool:
    return any(partition.acknowledgement_batches for topic in request.topics for partition in topic.partitions)


async def _find_or_create_session(request: ShareFetchRequest, context: RequestContext) -> ShareSession | None:
    """Return the member's session, or None if the request ends it."""
    sessions = context.broker.shares.sessions
    key = session_key(request)
    epoch = request.share_session_epoch
    partition_keys = list(_requested_partitions(request.topics))
    if epoch == FINAL_EPOCH:
        sessions.get_and_advance_epoch(key, epoch)
        return None
    if epoch != INITIAL_EPOCH:
        session = sessions.get_and_advance_epoch(key, epoch)
        session.update_partitions(partition_keys, _forgotten_partitions(request.forgotten_topics_data))
        return session
    if _has_acknowledgements(request):
        raise KafkaError(ErrorCode.INVALID_REQUEST)
    try:
        return sessions.create_session(key, partition_keys, context.connection_id)
    except KafkaError:
        # The client retries at once, so delay the error as long as an empty fetch.
        deadline_ms = context.received_ms + to_ms(request.max_wait)
        await wait_for(context.broker.purgatory.wait_until(lambda: False, [], deadline_ms))
        raise


def _requested_partitions(topics: Iterable[ShareFetchRequest.FetchTopic]) -> Iterable[PartitionKey]:
    for topic in topics:
        for partition in topic.partitions:
            yield topic.topic_id or ZERO_ID, partition.partition_index


def _forgotten_partitions(topics: Iterable[ShareFetchRequest.ForgottenTopic]) -> Iterable[PartitionKey]:
    for topic in topics:
        for index in topic.partitions:
            yield topic.topic_id or ZERO_ID, index


async def _fetch(request: ShareFetchRequest, context: RequestContext, session: ShareSession) -> list[ShareFetchResult]:
    """Fetch all partitions of the session, rotating their order so that none is starved.

    Partitions that the client cannot see do not shorten the wait for the others.
    """
    broker = context.broker
    partition_keys = list(session.partition_keys)
    if partition_keys:
        turn = max(0, request.share_session_epoch) % len(partition_keys)
        partition_keys = [*partition_keys[turn:], *partition_keys[:turn]]
    max_bytes = min(request.max_bytes, broker.config.fetch_max_bytes)
    strict = field_or_default(request, "share_acquire_mode", 0) == AcquireMode.RECORD_LIMIT
    limits = ShareFetchLimits(
        min(request.min_bytes, max_bytes),
        max_bytes,
        request.max_records,
        request.batch_size,
        AcquireMode.RECORD_LIMIT if strict else AcquireMode.BATCH_OPTIMIZED,
    )
    if not (max_bytes and request.max_records):
        partition_keys = []
    requested = [_resolve_fetch_target(session, partition_key, context) for partition_key in partition_keys]
    unknown = [
        ShareFetchResult(target, target.error)
        for target in requested
        if target.error is not None and is_unknown_partition_error(target.error.code)
    ]
    targets = [
        target for target in requested if target.error is None or not is_unknown_partition_error(target.error.code)
    ]
    reader = broker.clients.on_share_fetch(
        context.connection_record_id, context.client_id, (session.key.group_id, session.key.member_id)
    )
    fetch = ShareFetch(session.key.member_id, targets, limits, broker.replicas)
    if not targets or fetch.try_complete():
        fetch.done = True
        if not targets:
            fetch.answer.set_result([])
    else:
        deadline_ms = context.received_ms + to_ms(request.max_wait)
        broker.purgatory.watch(fetch, fetch.wake_conditions(), deadline_ms)
        if reader is not None:
            broker.clients.on_fetch_waits(reader, fetch.answer)
    fetched = await wait_for(fetch.answer)
    if reader is not None:  # by now the partitions have their start offsets
        sent = {(result.target.topic_id, result.target.index): result.batches for result in fetched}
        broker.clients.on_shares_sent(reader, session.partition_keys, sent)
    return [*fetched, *unknown]


def _resolve_fetch_target(
    session: ShareSession, partition_key: PartitionKey, context: RequestContext
) -> ShareFetchTarget:
    topic_id, index = partition_key
    topic = context.broker.image.topic_names.get(topic_id)
    refusal = partition_access_error(partition_key, context)
    if topic is not None:
        session.topic_ids.add(topic_id)
    elif topic_id in session.topic_ids:  # Kafka's session remembers the name, and looks the partition up by it
        refusal = KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    if topic is None or refusal is not None:
        return ShareFetchTarget(topic_id, index, topic, error=refusal)
    try:
        runner = context.broker.shares.get_or_load(ShareKey(session.key.group_id, topic_id, index), topic)
    except KafkaError as error:
        return ShareFetchTarget(topic_id, index, topic, error=error)
    return ShareFetchTarget(topic_id, index, topic, runner)


def _build_response(
    fetched: Sequence[ShareFetchResult],
    errors: Mapping[PartitionKey, KafkaError | None],
    session: ShareSession | None,
    request: ShareFetchRequest,
    context: RequestContext,
) -> Shape:
    epoch = request.share_session_epoch
    group_id = request.group_id or ""
    results: list[tuple[TopicId, Shape]] = []
    acknowledge_errors = dict(errors)
    for result in fetched:
        partition_key = result.target.partition_key
        is_included = True
        if session is not None and epoch != INITIAL_EPOCH:
            is_included = session.update_and_check_must_respond(
                partition_key, has_records=bool(result.acquired), has_error=result.error is not None
            )
        if is_included:
            results.append(
                (partition_key[0], _partition_result(result, acknowledge_errors.pop(partition_key, None), context))
            )
    for partition_key, error in acknowledge_errors.items():
        # These partitions have only acknowledgements and no records.
        empty = ShareFetchResult(ShareFetchTarget(*partition_key))
        results.append((partition_key[0], _partition_result(empty, error, context)))
    refused = [(result.target.partition_key, result.error) for result in fetched]
    return build_share_response(group_id, results, refused, context)


def _partition_result(result: ShareFetchResult, acknowledge_error: KafkaError | None, context: RequestContext) -> Shape:
    return {
        **share_partition_fields(result.target.partition_key, result.error, context),
        "acknowledge_error_code": 0 if acknowledge_error is None else int(acknowledge_error.code),
        "acknowledge_error_message": None if acknowledge_error is None else acknowledge_error.message,
        "records": b"".join(batch.view for batch in result.batches),
        "acquired_records": [
            {"first_offset": first, "last_offset": last, "delivery_count": count}
            for first, last, count in result.acquired
        ],
    }
