"""DescribeShareGroupOffsets (api key 90).

Behaviour
    Returns the start offset of share-partitions, below which all records are finished; -1 if a
    share-partition has none yet. Without topics in the request, returns all partitions for
    which the group has share state. As in Kafka the offset may lag, because it is stored only
    with the next state.
    The lag is the number of records that are not finished; -1 if the start offset was never set.
    UNSUPPORTED_VERSION unless the feature `share.version` enables share groups.

Versions
    0   share groups (KIP-932)
    1   lag (KIP-1226)
"""

from collections.abc import Iterable
from contextlib import suppress
from typing import Any

from minikafka.broker.apis.permissions import unauthorized_topics
from minikafka.broker.apis.registry import api_handler, error_fields
from minikafka.broker.apis.share_requests import require_share_groups_enabled
from minikafka.broker.context import RequestContext
from minikafka.broker.net.channel import ChannelClosed
from minikafka.broker.purgatory import wait_for
from minikafka.broker.services import BrokerServices
from minikafka.broker.shares.persister import ShareSummary
from minikafka.core.base.errors import ErrorCode, KafkaError, error_with_default_message
from minikafka.core.base.ids import NO_LEADER, NO_OFFSET, ZERO_ID, Offset, TopicPartition
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.shares.share_state_records import ShareKey
from minikafka.core.wire.shapes import Shape, build_request
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DescribeShareGroupOffsetsRequest

_NO_STATE = ShareSummary(NO_OFFSET, 0, -1)
# The values that Kafka returns if the leader of the partition does not answer.
_NO_ANSWER = ShareSummary(0, 0, -1)
_LIST_OFFSETS_VERSION = 7
_LATEST = -1


def _error_response(request: DescribeShareGroupOffsetsRequest, error: KafkaError, version: int) -> Shape:
    return {"groups": [_group_error(group.group_id, error) for group in request.groups]}


def _group_error(group_id: str, error: KafkaError) -> Shape:
    return {"group_id": group_id, "topics": [], **error_fields(error)}


@api_handler(ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS, on_error=_error_response)
async def handle_describe_share_group_offsets(
    request: DescribeShareGroupOffsetsRequest, context: RequestContext
) -> Shape:
    """Return the start offsets of share groups."""
    require_share_groups_enabled(context)
    return {"groups": [await _describe_group(group, context) for group in request.groups]}


async def _describe_group(group: DescribeShareGroupOffsetsRequest.Group, context: RequestContext) -> Shape:
    if not context.is_authorized(Operation.DESCRIBE, ResourceType.GROUP, group.group_id):
        # Kafka sends no message here.
        return _group_error(group.group_id, KafkaError(ErrorCode.GROUP_AUTHORIZATION_FAILED))
    try:
        requested = list(_requested_partitions(group, context))
        refused = unauthorized_topics(context, Operation.DESCRIBE, [name for name, _ in requested])
        topics = [
            await _describe_topic(group.group_id, name, partition_indexes, context)
            for name, partition_indexes in requested
            if name not in refused
        ]
        if group.topics is not None:
            topics += [
                _unauthorized_topic_result(name, partition_indexes)
                for name, partition_indexes in requested
                if name in refused
            ]
    except KafkaError as error:
        return _group_error(group.group_id, error)
    return {"group_id": group.group_id, "topics": topics, **error_fields(None)}


def _unauthorized_topic_result(name: str, partition_indexes: Iterable[int]) -> Shape:
    """Return the error result for a topic that the client may not describe."""
    error = error_with_default_message(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    partitions = [_partition_result(number, _NO_STATE, -1, error) for number in partition_indexes]
    return {"topic_name": name, "topic_id": ZERO_ID, "partitions": partitions}


def _requested_partitions(
    group: DescribeShareGroupOffsetsRequest.Group, context: RequestContext
) -> Iterable[tuple[str, Iterable[int]]]:
    if group.topics is not None:
        return [(topic.topic_name, topic.partitions) for topic in group.topics]
    names = context.broker.image.topic_names
    partitions = context.broker.share_groups.initialized_partitions(group.group_id)
    return [
        (names[topic_id], partition_indexes) for topic_id, partition_indexes in partitions.items() if topic_id in names
    ]


async def _describe_topic(group_id: str, name: str, partition_indexes: Iterable[int], context: RequestContext) -> Shape:
    topic = context.broker.image.topics.get(name)
    partitions: list[Shape] = []
    for number in partition_indexes:
        summary = _NO_STATE
        error = None
        lag = -1
        if topic is not None:
            topic_partition = TopicPartition(name, number)
            # Like Kafka, send -1 if the share coordinator returns an error.
            with suppress(KafkaError):
                summary = await context.broker.share_state_persister.read_summary(
                    ShareKey(group_id, topic.topic_id, number)
                )
            try:
                lag = await _compute_lag(topic_partition, summary, context)
            except KafkaError as refusal:
                summary = _NO_ANSWER
                error = refusal
        partitions.append(_partition_result(number, summary, lag, error))
    topic_id = ZERO_ID if topic is None else topic.topic_id
    return {"topic_name": name, "topic_id": topic_id, "partitions": partitions}


def _partition_result(partition_index: int, summary: ShareSummary, lag: int, error: KafkaError | None) -> Shape:
    return {
        "partition_index": partition_index,
        "start_offset": summary.start_offset,
        "leader_epoch": summary.leader_epoch,
        "lag": lag,
        **error_fields(error),
    }


async def _compute_lag(topic_partition: TopicPartition, summary: ShareSummary, context: RequestContext) -> int:
    if summary.start_offset == NO_OFFSET or summary.complete_count == -1:
        return -1
    end = await _fetch_latest_offset(context.broker.services, topic_partition)
    return end - summary.start_offset - summary.complete_count


async def _fetch_latest_offset(services: BrokerServices, topic_partition: TopicPartition) -> Offset:
    """Ask the leader of a partition for its high watermark.

    Counterpart: NetworkPartitionMetadataClient.

    Raises:
        KafkaError: the error of the leader; LEADER_NOT_AVAILABLE if there is none, or if it
            does not respond.
    """
    state = services.metadata.image.partition(topic_partition)
    if state is None or state.leader == NO_LEADER:
        raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE)
    partition = {"partition_index": topic_partition.partition, "current_leader_epoch": -1, "timestamp": _LATEST}
    shape = {
        "replica_id": -1,
        "isolation_level": 0,
        "topics": [{"name": topic_partition.topic, "partitions": [partition]}],
    }
    request = build_request(ApiKey.LIST_OFFSETS, _LIST_OFFSETS_VERSION, shape)
    channel = services.channels.to_broker(state.leader, "latest-offset")
    try:
        answer: Any = await wait_for(channel.request(ApiKey.LIST_OFFSETS, _LIST_OFFSETS_VERSION, request))
    except ChannelClosed as error:
        raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, str(error)) from error
    result = answer.topics[0].partitions[0]
    code = ErrorCode(int(result.error_code))
    if code is not ErrorCode.NONE:
        raise KafkaError(code)
    offset: Offset = result.offset
    return offset
