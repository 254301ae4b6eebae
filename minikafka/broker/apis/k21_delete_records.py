"""DeleteRecords (api key 21).

Behaviour
    The leader moves its log start offset at once (-1: to the high watermark). The response
    waits until every live replica has done the same. After the timeout it has REQUEST_TIMED_OUT
    and the current low watermark; the records are deleted nevertheless.
    An offset above the high watermark or below 0 is OFFSET_OUT_OF_RANGE, an internal topic
    INVALID_TOPIC_EXCEPTION, and a topic with the cleanup.policy `compact` POLICY_VIOLATION.
    If a partition is named twice, the last offset applies.

Versions
    2   flexible
"""

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.broker.purgatory import wait_for
from minikafka.broker.replicas import record_deletion
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_OFFSET, Offset, TopicPartition
from minikafka.core.metadata.names import is_internal_topic
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, build_partition_results, group_entries_by_topic, to_ms
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DeleteRecordsRequest


def _partition_result(index: int, code: ErrorCode, low_watermark: Offset = NO_OFFSET) -> Shape:
    return {"partition_index": index, "low_watermark": low_watermark, "error_code": code}


def _error_response(request: DeleteRecordsRequest, error: KafkaError, version: int) -> Shape:
    def partition_error(topic: str, partition: DeleteRecordsRequest.Partition) -> Shape:
        return _partition_result(partition.partition_index, error.code)

    return {"topics": build_partition_results(request.topics, partition_error)}


@api_handler(ApiKey.DELETE_RECORDS, on_error=_error_response)
async def handle_delete_records(request: DeleteRecordsRequest, context: RequestContext) -> Shape:
    """Delete the records below an offset; return the low watermark of each partition.

    All partitions start before the first one is awaited. Safe to cancel: the deletion continues
    without a response.
    """
    offsets = {
        TopicPartition(topic.name, partition.partition_index): partition.offset
        for topic in request.topics
        for partition in topic.partitions
    }
    deadline_ms = context.received_ms + to_ms(request.timeout)
    started = {
        partition: _start_deletion(partition, offset, deadline_ms, context) for partition, offset in offsets.items()
    }
    results = [
        (partition.topic, await _await_deletion(partition, waiting, context)) for partition, waiting in started.items()
    ]
    return {"topics": group_entries_by_topic(results)}


def _start_deletion(
    partition: TopicPartition, offset: Offset, deadline_ms: int, context: RequestContext
) -> Deferred[Offset] | ErrorCode:
    if not context.is_authorized(Operation.DELETE, ResourceType.TOPIC, partition.topic):
        return ErrorCode.TOPIC_AUTHORIZATION_FAILED
    if is_internal_topic(partition.topic):
        return ErrorCode.INVALID_TOPIC_EXCEPTION
    replicas = context.broker.replicas
    try:
        config = replicas.get_leader_state(partition).log.config
        if config.has_compact_policy and not config.has_delete_policy:
            return ErrorCode.POLICY_VIOLATION
        return record_deletion.delete_records(replicas, partition, offset, deadline_ms)
    except KafkaError as error:
        return error.code


async def _await_deletion(
    partition: TopicPartition, waiting: Deferred[Offset] | ErrorCode, context: RequestContext
) -> Shape:
    index = partition.partition
    if isinstance(waiting, ErrorCode):
        return _partition_result(index, waiting)
    try:
        return _partition_result(index, ErrorCode.NONE, await wait_for(waiting))
    except KafkaError as error:
        replicas = context.broker.replicas
        replica = replicas.partition(partition)
        if error.code is ErrorCode.REQUEST_TIMED_OUT and replica is not None and replica.leader:
            return _partition_result(index, error.code, record_deletion.low_watermark(replicas, replica))
        return _partition_result(index, error.code)
