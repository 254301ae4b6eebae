"""Helpers for the APIs of share groups. KIP-932."""

from collections.abc import Iterable, Sequence

from msgspec.structs import asdict

from minikafka.broker.apis.leader_hints import current_leader, with_leader_endpoint
from minikafka.broker.apis.registry import error_fields
from minikafka.broker.context import RequestContext
from minikafka.broker.purgatory import wait_for
from minikafka.broker.shares.share_group_config import record_lock_duration_ms
from minikafka.broker.shares.share_sessions import PartitionKey, SessionKey
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError, error_with_default_message
from minikafka.core.base.ids import ZERO_ID, BrokerId, LeaderEpoch, TopicId, TopicPartition
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.shares.share_partition import RENEW, AcknowledgementBatch
from minikafka.core.shares.share_state_records import ShareKey
from minikafka.core.wire.endpoints import NodeEndpoint
from minikafka.core.wire.shapes import Shape, field_or_default, group_entries_by_topic
lazy from minikafka.core.wire.request_types import ShareAcknowledgeRequest, ShareFetchRequest

type _ShareRequest = ShareFetchRequest | ShareAcknowledgeRequest
type _WireBatch = ShareFetchRequest.AcknowledgementBatch | ShareAcknowledgeRequest.AcknowledgementBatch


MEMBER_ID_MAX = 36
_HINTED = (ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.FENCED_LEADER_EPOCH)


def require_share_groups_enabled(context: RequestContext) -> None:
    """Raise KafkaError UNSUPPORTED_VERSION unless share groups are enabled.

    Either the feature `share.version` enables them, or the config with which they were a preview.
    """
    broker = context.broker
    if not (broker.image.feature_level("share.version") or broker.config.get_parsed("group.share.enable")):
        raise error_with_default_message(ErrorCode.UNSUPPORTED_VERSION)


def check_group_access_and_member_id(request: _ShareRequest, context: RequestContext) -> None:
    """Raise KafkaError unless a request names a valid member of a group that the client may read."""
    if request.group_id is None:
        raise KafkaError(ErrorCode.INVALID_REQUEST, "Invalid group id in the request.")
    context.require_permission(Operation.READ, ResourceType.GROUP, request.group_id)
    if not request.member_id or len(request.member_id) > MEMBER_ID_MAX:
        raise KafkaError(ErrorCode.INVALID_REQUEST, "Invalid member id in the request.")


def session_key(request: _ShareRequest) -> SessionKey:
    """Return the key of the session to which a request belongs."""
    return SessionKey(request.group_id or "", request.member_id or "")


# --- acknowledging -----------------------------------------------------------------------


def begin_acknowledging(request: _ShareRequest, context: RequestContext) -> list[tuple[PartitionKey, Deferred[None]]]:
    """Start to acknowledge records; each partition succeeds or fails on its own.

    Members can renew locks only if the request sets `is_renew_ack` (KIP-1222). As in Kafka,
    partitions without acknowledgements succeed if another partition has some, and are left out
    otherwise.
    """
    key = session_key(request)
    max_acknowledge_type = RENEW if field_or_default(request, "is_renew_ack", False) else RENEW - 1
    partitions = [
        ((topic.topic_id or ZERO_ID, partition.partition_index), partition.acknowledgement_batches)
        for topic in request.topics
        for partition in topic.partitions
    ]
    has_acknowledgements = any(batches for _, batches in partitions)
    return [
        (partition_key, _acknowledge_partition(key, partition_key, batches, max_acknowledge_type, context))
        for partition_key, batches in partitions
        if has_acknowledgements or partition_access_error(partition_key, context) is not None
    ]


async def await_acknowledgements(
    pending: Iterable[tuple[PartitionKey, Deferred[None]]],
) -> dict[PartitionKey, KafkaError | None]:
    """Return each partition's error, after all acknowledgements are stored or rejected."""
    errors: dict[PartitionKey, KafkaError | None] = {}
    for partition_key, answer in pending:
        try:
            await wait_for(answer)
        except KafkaError as error:
            errors[partition_key] = error
        else:
            errors[partition_key] = None
    return errors


def _acknowledge_partition(
    key: SessionKey,
    partition_key: PartitionKey,
    batches: Sequence[_WireBatch],
    max_acknowledge_type: int,
    context: RequestContext,
) -> Deferred[None]:
    answer: Deferred[None] = Deferred()
    try:
        refusal = partition_access_error(partition_key, context)
        if refusal is not None and refusal.code is ErrorCode.UNKNOWN_TOPIC_ID:
            raise refusal
        _check_acknowledgement_batches(batches, max_acknowledge_type)
        if refusal is not None:
            raise refusal
        if batches:
            return context.broker.shares.acknowledge(
                ShareKey(key.group_id, *partition_key),
                key.member_id,
                [
                    AcknowledgementBatch(batch.first_offset, batch.last_offset, tuple(batch.acknowledge_types))
                    for batch in batches
                ],
            )
        answer.set_result(None)
    except KafkaError as error:
        answer.set_exception(error)
    return answer


def _check_acknowledgement_batches(batches: Iterable[_WireBatch], max_acknowledge_type: int) -> None:
    """Reject batches that are out of order or have invalid types; two may share an offset."""
    end = -1
    for batch in batches:
        first = batch.first_offset
        last = batch.last_offset
        types = batch.acknowledge_types
        fits = len(types) == 1 or (len(types) > 1 and len(types) == last - first + 1)
        if not (end <= first <= last and fits and all(0 <= t <= max_acknowledge_type for t in types)):
            raise KafkaError(ErrorCode.INVALID_REQUEST)
        end = last


def partition_access_error(partition_key: PartitionKey, context: RequestContext) -> KafkaError | None:
    """Return the error of a partition that does not exist or that the client may not read.

    DIVERGENCE(server-errors): with an authorizer, Kafka fails on an unknown topic id.
    """
    image = context.broker.image
    name = image.topic_names.get(partition_key[0])
    if name is None:
        return KafkaError(ErrorCode.UNKNOWN_TOPIC_ID)
    if not context.is_authorized(Operation.READ, ResourceType.TOPIC, name):
        return KafkaError(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    if image.partition(TopicPartition(name, partition_key[1])) is None:
        return KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    return None


# --- answering ---------------------------------------------------------------------------


def share_partition_fields(partition_key: PartitionKey, error: KafkaError | None, context: RequestContext) -> Shape:
    """Return a partition, with the current leader if the error means that another broker leads."""
    leader_id, leader_epoch = _leader_hint(partition_key, error, context)
    leader = {"leader_id": leader_id, "leader_epoch": leader_epoch}
    return {"partition_index": partition_key[1], **error_fields(error), "current_leader": leader}


def _leader_hint(
    partition_key: PartitionKey, error: KafkaError | None, context: RequestContext
) -> tuple[BrokerId, LeaderEpoch]:
    image = context.broker.image
    name = image.topic_names.get(partition_key[0])
    leader = None
    if error is not None and error.code in _HINTED and name is not None:
        leader = current_leader(image, TopicPartition(name, partition_key[1]))
    return (0, 0) if leader is None else leader


def build_share_response(
    group_id: str,
    results: Iterable[tuple[TopicId, Shape]],
    partition_errors: Iterable[tuple[PartitionKey, KafkaError | None]],
    context: RequestContext,
) -> Shape:
    """Return a response with its partitions, and the addresses of the leaders that they name."""
    image = context.broker.image
    nodes: Sequence[NodeEndpoint] = ()
    for partition_key, error in partition_errors:
        if error is not None and error.code in _HINTED:
            leader = _leader_hint(partition_key, error, context)
            nodes = with_leader_endpoint(image, nodes, leader[0], context.listener)
    return {
        **error_fields(None),
        "acquisition_lock_timeout": record_lock_duration_ms(image, group_id),
        "responses": group_entries_by_topic(results, "topic_id"),
        "node_endpoints": [asdict(node) for node in nodes],
    }
