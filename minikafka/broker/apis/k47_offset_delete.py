"""OffsetDelete (api key 47).

Behaviour
    Deletes a group's offsets of topics to which no member subscribes (KIP-496). Partitions that
    do not exist or are in use get an error of their own.

Versions
    0   the only version
"""

from minikafka.broker.apis.group_requests import check_group_id, unknown_partitions
from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.context import RequestContext
from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import TopicPartition
from minikafka.core.groups.group_commands import PartitionResult
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, build_partition_results
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import OffsetDeleteRequest


@api_handler(ApiKey.OFFSET_DELETE, on_error=error_code_response)
def handle_offset_delete(request: OffsetDeleteRequest, context: RequestContext) -> Deferred[Shape]:
    """Delete some of a group's offsets."""
    context.require_permission(Operation.DELETE, ResourceType.GROUP, request.group_id)
    check_group_id(request.group_id)
    partitions = [
        TopicPartition(topic.name, partition.partition_index)
        for topic in request.topics
        for partition in topic.partitions
    ]
    codes = unknown_partitions(context.broker.image, partitions)
    codes |= {
        partition: ErrorCode.TOPIC_AUTHORIZATION_FAILED
        for partition in partitions
        if not context.is_authorized(Operation.READ, ResourceType.TOPIC, partition.topic)
    }
    known = [partition for partition in partitions if partition not in codes]

    def partition_result(topic: str, partition: OffsetDeleteRequest.Partition) -> Shape:
        index = partition.partition_index
        return {"partition_index": index, "error_code": codes[TopicPartition(topic, index)]}

    def build_response(results: tuple[PartitionResult, ...]) -> Shape:
        codes.update({TopicPartition(topic, index): code for topic, index, code in results})
        deleted = {topic for topic, _, code in results if code is ErrorCode.NONE}
        context.broker.clients.on_offsets_deleted(request.group_id, deleted)
        topics = build_partition_results(request.topics, partition_result)
        return {"error_code": ErrorCode.NONE, "topics": topics}

    answer = context.broker.groups.run_write_operation(
        request.group_id, lambda coordinator, now: coordinator.delete_offsets(request.group_id, known)
    )
    return map_deferred(answer, build_response)
