"""Metadata (api key 3).

Behaviour
    Every broker responds from the metadata that it has applied. Requested topics appear once
    each, existing ones first, sorted by name; partitions by index; brokers by id, without
    fenced ones. The response names a live broker as controller.
    Addresses are those of the listener that the client uses (KIP-103). Brokers without this
    listener are left out. If such a broker leads a partition, its error is LISTENER_NOT_FOUND.
    A missing topic is UNKNOWN_TOPIC_OR_PARTITION even if this request creates it
    (auto.create.topics.enable and the flag in the request): clients retry. An invalid name is
    INVALID_TOPIC_EXCEPTION. With ZooKeeper, a topic that it creates is LEADER_NOT_AVAILABLE.
    If the request has a topic id, names are ignored (version 12 on).

Versions
    0   an empty list requests all topics; replicas on fenced brokers are omitted
    1   null requests all topics, an empty list none; controller, rack, internal flag
    4   flag to create missing topics
    6   LISTENER_NOT_FOUND; before, LEADER_NOT_AVAILABLE
    7   leader epoch (KIP-320)
    8   authorized operations, if requested (KIP-430); those of the cluster only up to 10
    10  topic ids in responses (KIP-516); a null name or an id in a request is INVALID_REQUEST
    12  topic ids in requests
    13  error for the whole response (KIP-1102)
"""

from collections.abc import Collection, Container, Sequence
from typing import Any

from minikafka.broker.apis.auto_topics import create_missing_topics
from minikafka.broker.apis.permissions import (
    authorized_cluster_operations,
    authorized_operations_field,
    unauthorized_topics,
)
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.apis.topic_shapes import (
    advertised_controller,
    build_partition_metadata,
    build_topic_metadata,
    missing_topic_error_code,
    unauthorized_topic_metadata,
)
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import BrokerId, TopicId
from minikafka.core.metadata.image import MetadataImage, TopicImage
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.codec import with_cached_encoding
from minikafka.core.wire.shapes import Shape, build_response, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import MetadataRequest

# From this number of partitions on, a response is kept for the next client.
_LARGE = 200
_KEPT_MAX = 4


def _error_response(request: MetadataRequest, error: KafkaError, version: int) -> Shape:
    return {
        "brokers": [],
        "cluster_id": None,
        "controller_id": -1,
        "topics": [
            build_topic_metadata(
                requested_topics.name or "", field_or_default(requested_topics, "topic_id", None), error.code
            )
            for requested_topics in request.topics or ()
        ],
        "error_code": error.code,
    }


@api_handler(ApiKey.METADATA, on_error=_error_response)
def handle_metadata(request: MetadataRequest, context: RequestContext) -> Any:
    """Return the brokers and topics in this broker's applied metadata.

    All clients get the same bytes of a large response until the metadata changes, because it
    takes a broker milliseconds to build them. With an authorizer, each user has a response of its
    own.
    """
    view = context.broker.metadata
    image = context.image_for_lookups
    cache = view.large_answers
    controller_id = advertised_controller(image, view.controller_id)
    key: object = None
    if cache and context.authorizer is None:
        key = _cache_key(request, context, controller_id)
        cached = cache.get(key)
        if cached is not None and cached[0] is image:
            return cached[1]
    topics = _describe_topics(request, image, image.broker_addresses(context.listener), context)
    shape = _build_response(request, context, controller_id, topics)
    if context.authorizer is not None or not _should_cache_response(topics):
        return shape
    version = context.api_version
    answer = with_cached_encoding(build_response(ApiKey.METADATA, version, shape))
    key = key or _cache_key(request, context, controller_id)
    cache.pop(key, None)
    if len(cache) >= _KEPT_MAX:
        del cache[next(iter(cache))]
    cache[key] = image, answer
    return answer


def _cache_key(request: MetadataRequest, context: RequestContext, controller_id: BrokerId) -> object:
    """Return everything besides the metadata on which a response depends."""
    requested_topics = request.topics
    return (
        context.api_version,
        context.listener,
        controller_id,
        None if requested_topics is None else tuple(requested_topics),
        field_or_default(request, "include_topic_authorized_operations", False),
        field_or_default(request, "include_cluster_authorized_operations", False),
    )


def _should_cache_response(topics: list[Any]) -> bool:
    """Return True for a large response without errors; a missing topic may need creating."""
    return sum(len(topic["partitions"]) for topic in topics) >= _LARGE and all(
        topic["error_code"] is ErrorCode.NONE for topic in topics
    )


def _build_response(
    request: MetadataRequest, context: RequestContext, controller_id: BrokerId, topics: list[Shape]
) -> Shape:
    broker = context.broker
    image = context.image_for_lookups
    is_requested = field_or_default(request, "include_cluster_authorized_operations", False)
    addresses = image.broker_addresses(context.listener)
    return {
        "brokers": [
            {
                "node_id": registration.broker_id,
                "host": addresses[registration.broker_id][0],
                "port": addresses[registration.broker_id][1],
                "rack": registration.rack,
            }
            for registration in image.alive_brokers()
            if registration.broker_id in addresses
        ],
        "cluster_id": broker.cluster_id,
        "controller_id": controller_id,
        "topics": topics,
        "cluster_authorized_operations": authorized_cluster_operations(context, is_requested=is_requested),
        "error_code": ErrorCode.NONE,
    }


def _describe_topics(
    request: MetadataRequest, image: MetadataImage, addresses: Container[BrokerId], context: RequestContext
) -> list[Shape]:
    version = context.api_version
    requested_topics = request.topics

    def describe_topic(name: str) -> Shape:
        operations = _topic_authorized_operations(request, name, context)
        return _describe_existing_topic(image.topics[name], image, addresses, version, operations)

    if requested_topics is None or (version == 0 and not requested_topics):
        refused = unauthorized_topics(context, Operation.DESCRIBE, image.topics)
        return [describe_topic(name) for name in sorted(image.topics) if name not in refused]
    names, topic_ids = _requested_names_and_ids(requested_topics, version)
    if topic_ids:
        unknown = [topic_id for topic_id in topic_ids if topic_id not in image.topic_names]
        names = [image.topic_names[topic_id] for topic_id in topic_ids if topic_id in image.topic_names]
        no_id = ErrorCode.UNKNOWN_TOPIC_ID
        refused = unauthorized_topics(context, Operation.DESCRIBE, names)
        return [
            *(build_topic_metadata(None, topic_id, no_id) for topic_id in unknown),
            *(describe_topic(name) for name in sorted(names) if name not in refused),
            *(unauthorized_topic_metadata(None, image.topics[name].topic_id) for name in refused),
        ]
    refused = unauthorized_topics(context, Operation.DESCRIBE, names)
    visible = sorted(name for name in names if name not in refused)
    return [
        *(describe_topic(name) for name in visible if name in image.topics),
        *_handle_missing_topics([name for name in visible if name not in image.topics], request, context),
        *(unauthorized_topic_metadata(name) for name in refused),
    ]


def _requested_names_and_ids(
    requested_topics: Sequence[MetadataRequest.Topic], version: int
) -> tuple[list[str], list[TopicId]]:
    """Return the distinct names and the distinct ids of a request."""
    names = dict.fromkeys(topic.name for topic in requested_topics)
    topic_ids = dict.fromkeys(field_or_default(topic, "topic_id", None) for topic in requested_topics)
    topic_ids.pop(None, None)
    if version < 12 and (None in names or topic_ids):
        raise KafkaError(ErrorCode.INVALID_REQUEST)
    if None in names and not topic_ids:
        # Neither name nor id: Kafka fails with this code.
        raise KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR)
    return [name for name in names if name is not None], list(topic_ids)


def _describe_existing_topic(
    topic: TopicImage, image: MetadataImage, addresses: Container[BrokerId], version: int, operations: int
) -> Shape:
    unlisted = ErrorCode.LEADER_NOT_AVAILABLE if version < 6 else ErrorCode.LISTENER_NOT_FOUND
    return build_topic_metadata(
        topic.name,
        topic.topic_id,
        ErrorCode.NONE,
        (
            build_partition_metadata(index, partition, image, addresses, alive_only=version == 0, no_listener=unlisted)
            for index, partition in enumerate(topic.partitions)
        ),
        operations,
    )


def _handle_missing_topics(names: list[str], request: MetadataRequest, context: RequestContext) -> list[Shape]:
    """Return the errors of missing topics, and create them if the request and the broker allow it."""
    creates = (
        field_or_default(request, "allow_auto_topic_creation", True) and context.broker.config.auto_create_topics_enable
    )
    refused: Collection[str] = ()
    if creates and not context.is_authorized(Operation.CREATE, ResourceType.CLUSTER, CLUSTER_NAME):
        refused = unauthorized_topics(context, Operation.CREATE, names)
    codes = {name: missing_topic_error_code(name) for name in names if name not in refused}
    creatable = [name for name, code in codes.items() if code is ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]
    if creatable and creates:
        context.broker.work.spawn(create_missing_topics(creatable, context))
        if context.broker.config.uses_zookeeper_era_errors:
            # kafkajs retries only after this error.
            codes |= dict.fromkeys(creatable, ErrorCode.LEADER_NOT_AVAILABLE)
    return [
        *(
            build_topic_metadata(name, None, code, (), _topic_authorized_operations(request, name, context))
            for name, code in codes.items()
        ),
        *(build_topic_metadata(name, None, ErrorCode.TOPIC_AUTHORIZATION_FAILED) for name in refused),
    ]


def _topic_authorized_operations(request: MetadataRequest, name: str, context: RequestContext) -> int:
    is_requested = field_or_default(request, "include_topic_authorized_operations", False)
    return authorized_operations_field(context, ResourceType.TOPIC, name, is_requested=is_requested)
