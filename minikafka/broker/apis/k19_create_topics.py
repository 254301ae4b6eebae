"""CreateTopics (api key 19).

Behaviour
    The active controller handles the request; other brokers forward it. Each topic succeeds or
    fails on its own. The response means that the topic is committed to the metadata; its
    leaders and followers start a moment later.
    A timeout of 0 or less has already passed: REQUEST_TIMED_OUT.
    `configs` is always an array, empty after an error, and the source of each config is above
    0: the Java client fails on null and on -1.

Versions
    1   validate only, error message (KIP-4)
    2   throttle time
    4   -1 partitions or replicas for the default; as in Kafka 4, already from version 2 (KIP-464)
    5   partitions, replication factor and configs in the response (KIP-525)
    6   THROTTLING_QUOTA_EXCEEDED (KIP-599)
    7   topic id (KIP-516)

Not done
    Create topic policies.
"""

from collections import Counter
from collections.abc import Collection

from minikafka.broker.apis.partition_quota import PartitionQuota
from minikafka.broker.apis.permissions import unauthorized_topics
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC
from minikafka.core.metadata.controller_commands import ConfigEntry, CreateTopics, NewTopic, NewTopicResult
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape, field_or_default, to_ms
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import CreateTopicsRequest


def _error_response(request: CreateTopicsRequest, error: KafkaError, version: int) -> Shape:
    # A topic that is named twice has one result.
    names = dict.fromkeys(topic.name for topic in request.topics)
    refused = (NewTopicResult(name, error.code, error.message) for name in names)
    return {"topics": [_topic_result(result) for result in refused]}


def _unauthorized_topics(request: CreateTopicsRequest, context: RequestContext) -> Collection[str]:
    """Return the topics that the client may not create."""
    if context.is_authorized(Operation.CREATE, ResourceType.CLUSTER, CLUSTER_NAME):
        return ()
    # Skip duplicates and the metadata topic: the controller refuses them for other reasons.
    counts = Counter(topic.name for topic in request.topics)
    once = [name for name, count in counts.items() if count == 1]
    once = [name for name in once if name != CLUSTER_METADATA_TOPIC]
    return unauthorized_topics(context, Operation.CREATE, once)


@api_handler(ApiKey.CREATE_TOPICS, controller=True, on_error=_error_response)
async def handle_create_topics(request: CreateTopicsRequest, context: RequestContext) -> Shape:
    """Create topics; return a result for each."""
    if to_ms(request.timeout) <= 0:
        raise KafkaError(ErrorCode.REQUEST_TIMED_OUT)
    refused = _unauthorized_topics(request, context)
    command = CreateTopics(
        tuple(_parse_topic(topic) for topic in request.topics if topic.name not in refused),
        validate_only=field_or_default(request, "validate_only", False),
    )
    quota = PartitionQuota(context, strict_from_version=6)
    results = await context.broker.quorum.run_controller_operation(
        lambda controller, _: controller.create_topics(command, quota.record_mutations_or_raise)
    )
    created = [result.name for result in results if not result.error]
    hidden = unauthorized_topics(context, Operation.DESCRIBE_CONFIGS, created)
    code = ErrorCode.TOPIC_AUTHORIZATION_FAILED
    return {
        "throttle_time": quota.throttle_ms,
        "topics": [
            *(_topic_result(result, hide_configs=result.name in hidden) for result in results),
            *(_topic_result(NewTopicResult(name, code, "Authorization failed.")) for name in refused),
        ],
    }


def _parse_topic(topic: CreateTopicsRequest.CreatableTopic) -> NewTopic:
    return NewTopic(
        topic.name,
        topic.num_partitions,
        topic.replication_factor,
        tuple((assignment.partition_index, assignment.broker_ids) for assignment in topic.assignments),
        tuple((config.name, config.value) for config in topic.configs),
    )


def _topic_result(result: NewTopicResult, *, hide_configs: bool = False) -> Shape:
    """Return the result for one topic.

    Args:
        hide_configs: True if the client may not see the configs.
    """
    if hide_configs:
        return {
            "name": result.name,
            "topic_id": result.topic_id,
            "topic_config_error_code": ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        }
    return {
        "name": result.name,
        "topic_id": result.topic_id,
        "error_code": result.error,
        "error_message": result.message,
        "num_partitions": result.num_partitions,
        "replication_factor": result.replication_factor,
        "configs": [_config_entry_fields(config) for config in result.configs],
    }


def _config_entry_fields(entry: ConfigEntry) -> Shape:
    return {
        "name": entry.name,
        "value": entry.value,
        "read_only": entry.read_only,
        "config_source": entry.config_source,
        "is_sensitive": entry.is_sensitive,
    }
