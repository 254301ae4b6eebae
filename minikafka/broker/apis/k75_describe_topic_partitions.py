"""DescribeTopicPartitions (api key 75).

Behaviour
    Returns topics sorted by name, and their partitions by index. The number of partitions is
    limited by the request and by max.request.partition.size.limit, but at least 1. If more
    follow, `next_cursor` names the first of them. An empty list of topics requests all.
    The topic of a cursor must be one of the requested topics. Unknown and invalid names are
    included with an error, and do not count towards the limit.
    A replica in `eligible_leader_replicas` can become leader if the ISR is empty;
    `last_known_elr` has the last leader while there is none. Both are never null, because the
    Java client fails on null.

Versions
    0   KIP-966

Not done
    DIVERGENCE(server-errors): an empty name is INVALID_TOPIC_EXCEPTION; Kafka fails on it.
"""

from collections.abc import Container

from minikafka.broker.apis.permissions import authorized_operations_field, unauthorized_topics
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.apis.topic_shapes import (
    build_partition_metadata,
    build_topic_metadata,
    missing_topic_error_code,
    unauthorized_topic_metadata,
)
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import BrokerId
from minikafka.core.metadata.image import MetadataImage, TopicImage
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DescribeTopicPartitionsRequest


def _error_response(request: DescribeTopicPartitionsRequest, error: KafkaError, version: int) -> Shape:
    topics = [build_topic_metadata(topic.name, None, error.code) for topic in request.topics]
    return {"topics": topics, "next_cursor": None}


@api_handler(ApiKey.DESCRIBE_TOPIC_PARTITIONS, on_error=_error_response)
def handle_describe_topic_partitions(request: DescribeTopicPartitionsRequest, context: RequestContext) -> Shape:
    """Return the partitions of the requested topics, up to the limit."""
    image = context.image_for_lookups
    addresses = image.broker_addresses(context.listener)
    names = _topic_names_from_cursor(request, image)
    refused = unauthorized_topics(context, Operation.DESCRIBE, names)
    hidden = [unauthorized_topic_metadata(name) for name in refused] if request.topics else []
    first = request.cursor.partition_index if request.cursor is not None else 0
    most = context.broker.config.max_request_partition_size_limit
    left = max(1, min(most, request.response_partition_limit))
    topics: list[Shape] = []
    for name in names:
        if name in refused:
            continue
        if left == 0:
            return _response_with_cursor(topics + hidden, name, 0)
        start = first if request.cursor is not None and name == request.cursor.topic_name else 0
        topic = image.topics.get(name)
        operations = authorized_operations_field(context, ResourceType.TOPIC, name)
        if topic is None:
            if request.topics:
                topics.append(build_topic_metadata(name, None, missing_topic_error_code(name), (), operations))
            continue
        end = min(len(topic.partitions), start + left)
        partitions = _describe_partitions(topic, range(start, end), image, addresses)
        topics.append(build_topic_metadata(name, topic.topic_id, ErrorCode.NONE, partitions, operations))
        if end < len(topic.partitions):
            return _response_with_cursor(topics + hidden, name, end)
        left -= max(0, end - start)
    return {"topics": topics + hidden, "next_cursor": None}


def _topic_names_from_cursor(request: DescribeTopicPartitionsRequest, image: MetadataImage) -> list[str]:
    """Return the requested topics in order, from the cursor on."""
    cursor = request.cursor
    named = {topic.name: None for topic in request.topics} or dict.fromkeys(image.topics)
    if cursor is None:
        return sorted(named)
    if request.topics and cursor.topic_name not in named:
        raise KafkaError(ErrorCode.INVALID_REQUEST)
    if cursor.partition_index < 0:
        raise KafkaError(ErrorCode.INVALID_REQUEST)
    return sorted(name for name in named if name >= cursor.topic_name)


def _describe_partitions(
    topic: TopicImage, indexes: range, image: MetadataImage, addresses: Container[BrokerId]
) -> list[Shape]:
    return [
        {
            **build_partition_metadata(index, topic.partitions[index], image, addresses),
            # A partition without a leader is not an error in this API; its leader_id is -1.
            "error_code": ErrorCode.NONE,
            "eligible_leader_replicas": topic.partitions[index].elr,
            "last_known_elr": topic.partitions[index].last_known_elr,
        }
        for index in indexes
    ]


def _response_with_cursor(topics: list[Shape], topic: str, partition: int) -> Shape:
    cursor = {"topic_name": topic, "partition_index": partition}
    return {"topics": topics, "next_cursor": cursor}
