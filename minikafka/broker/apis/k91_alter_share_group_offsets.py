"""AlterShareGroupOffsets (api key 91).

Behaviour
    Resets a share group without members to other offsets, from which all records are delivered
    again. A group that does not exist is created. Each partition has its own error.
    UNSUPPORTED_VERSION unless the feature `share.version` enables share groups.

Versions
    0   share groups (KIP-932)
"""

from minikafka.broker.apis.permissions import unauthorized_topics
from minikafka.broker.apis.registry import api_handler, error_fields, error_message_response
from minikafka.broker.apis.share_requests import require_share_groups_enabled
from minikafka.broker.context import RequestContext
from minikafka.broker.shares.share_sessions import PartitionKey
from minikafka.core.base.errors import ErrorCode, KafkaError, error_with_default_message
from minikafka.core.base.ids import ZERO_ID, TopicPartition
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import AlterShareGroupOffsetsRequest

_UNKNOWN = error_with_default_message(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
_REFUSED = error_with_default_message(ErrorCode.TOPIC_AUTHORIZATION_FAILED)


@api_handler(ApiKey.ALTER_SHARE_GROUP_OFFSETS, on_error=error_message_response)
async def handle_alter_share_group_offsets(request: AlterShareGroupOffsetsRequest, context: RequestContext) -> Shape:
    """Reset a share group to other offsets."""
    require_share_groups_enabled(context)
    context.require_permission(Operation.READ, ResourceType.GROUP, request.group_id)
    if not request.group_id:
        raise error_with_default_message(ErrorCode.INVALID_GROUP_ID)
    image = context.broker.image
    refused = unauthorized_topics(context, Operation.READ, [topic.topic_name for topic in request.topics])
    offsets = {
        (image.topics[topic.topic_name].topic_id, partition.partition_index): partition.start_offset
        for topic in request.topics
        if topic.topic_name not in refused
        for partition in topic.partitions
        if image.partition(TopicPartition(topic.topic_name, partition.partition_index)) is not None
    }
    errors: dict[PartitionKey, KafkaError | None] = {}
    if request.topics:
        errors = await context.broker.share_groups.reset_offsets(request.group_id, offsets)
    responses: list[Shape] = []
    for topic in request.topics:
        known = image.topics.get(topic.topic_name)
        topic_id = ZERO_ID if known is None else known.topic_id
        missing = _REFUSED if topic.topic_name in refused else _UNKNOWN
        partitions = [
            {"partition_index": index, **error_fields(errors.get((topic_id, index), missing))}
            for index in (partition.partition_index for partition in topic.partitions)
        ]
        responses.append({"topic_name": topic.topic_name, "topic_id": topic_id, "partitions": partitions})
    return {"error_code": ErrorCode.NONE, "error_message": None, "responses": responses}
