"""DeleteTopics (api key 20).

Behaviour
    The active controller handles the request; other brokers forward it. Each topic succeeds or
    fails on its own; a topic that is named twice is INVALID_REQUEST. The response means that
    the deletion is committed to the metadata.
    With delete.topic.enable=false the error is TOPIC_DELETION_DISABLED, before version 3
    INVALID_REQUEST. A timeout of 0 or less is REQUEST_TIMED_OUT.

Versions
    1   throttle time
    3   TOPIC_DELETION_DISABLED (KIP-322)
    5   error message, THROTTLING_QUOTA_EXCEEDED (KIP-599)
    6   by name or by id (KIP-516)
"""

from collections import Counter

from minikafka.broker.apis.partition_quota import PartitionQuota
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError, error_with_default_message
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.metadata.controller_commands import DeletedTopic, DeleteTopics, TopicRef
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape, to_ms
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DeleteTopicsRequest


def _error_response(request: DeleteTopicsRequest, error: KafkaError, version: int) -> Shape:
    # Kafka sends no message if the whole request fails.
    refused = dict.fromkeys(
        DeletedTopic(topic.name, topic.topic_id, error.code) for topic in _requested_topics(request, version)
    )
    return {"responses": [_topic_result(result) for result in refused]}


def _authorization_error(topic: TopicRef, context: RequestContext) -> DeletedTopic | None:
    """Return the error if the client may not delete a topic, or None.

    The error for an id has the name of the topic only if the client may describe the topic.
    """
    image = context.broker.image
    by_id = topic.name is None
    name = image.topic_names.get(topic.topic_id) if by_id else topic.name
    if name is None or (not by_id and topic.topic_id != ZERO_ID):
        return None  # the controller refuses it for another reason
    is_visible = context.is_authorized(Operation.DESCRIBE, ResourceType.TOPIC, name)
    if is_visible and (name not in image.topics or context.is_authorized(Operation.DELETE, ResourceType.TOPIC, name)):
        return None
    error = error_with_default_message(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    shown = name if is_visible or not by_id else None
    return DeletedTopic(shown, topic.topic_id, error.code, error.message)


@api_handler(ApiKey.DELETE_TOPICS, controller=True, on_error=_error_response)
async def handle_delete_topics(request: DeleteTopicsRequest, context: RequestContext) -> Shape:
    """Delete topics; return a result for each."""
    if not context.broker.config.delete_topic_enable:
        old = context.api_version < 3
        raise KafkaError(ErrorCode.INVALID_REQUEST if old else ErrorCode.TOPIC_DELETION_DISABLED)
    if to_ms(request.timeout) <= 0:
        raise KafkaError(ErrorCode.REQUEST_TIMED_OUT)
    topics = _requested_topics(request, context.api_version)
    refused: dict[TopicRef, DeletedTopic] = {}
    if not context.is_authorized(Operation.DELETE, ResourceType.CLUSTER, CLUSTER_NAME):
        # The controller refuses topics that are named twice.
        once = [topic for topic, count in Counter(topics).items() if count == 1]
        refusals = ((topic, _authorization_error(topic, context)) for topic in once)
        refused = {topic: error for topic, error in refusals if error is not None}
    command = DeleteTopics(tuple(topic for topic in topics if topic not in refused))
    quota = PartitionQuota(context, strict_from_version=5)
    results = await context.broker.quorum.run_controller_operation(
        lambda controller, _: controller.delete_topics(command, quota.record_mutations_or_raise)
    )
    return {
        "throttle_time": quota.throttle_ms,
        "responses": [_topic_result(result) for result in (*results, *refused.values())],
    }


def _requested_topics(request: DeleteTopicsRequest, version: int) -> tuple[TopicRef, ...]:
    if version < 6:
        return tuple(TopicRef(name) for name in request.topic_names)
    return tuple(TopicRef(topic.name, topic.topic_id or ZERO_ID) for topic in request.topics)


def _topic_result(result: DeletedTopic) -> Shape:
    return {
        "name": result.name,
        "topic_id": result.topic_id,
        "error_code": result.error,
        "error_message": result.message,
    }
