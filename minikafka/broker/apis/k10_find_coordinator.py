"""FindCoordinator (api key 10).

Behaviour
    The coordinator of a group is the leader of the group's partition of `__consumer_offsets`.
    Transactional ids use `__transaction_state`, and share-partitions, with keys of the form
    `group:topic id:partition`, use `__share_group_state`.
    The first request creates the topic. DIVERGENCE(coordinator-topic-awaited): with shortcuts,
    the response waits a moment for it, whereas Kafka responds COORDINATOR_NOT_AVAILABLE. That is
    also the response if the partition has no leader.
    An unknown key type or a malformed key is INVALID_REQUEST.

Versions
    0   groups only
    1   key type, error message (KIP-98)
    4   several keys in one request (KIP-699)
    6   share coordinators (KIP-932)
"""

import re
from collections.abc import Sequence
from typing import Any

from minikafka.broker.apis.auto_topics import create_missing_topics
from minikafka.broker.apis.registry import api_handler, error_fields
from minikafka.broker.context import RequestContext
from minikafka.broker.coordinators.coordinator_registry import CoordinatorRegistry
from minikafka.core.base.errors import ErrorCode, KafkaError, error_with_default_message
from minikafka.core.base.ids import NO_LEADER
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType, authorization_failed_error
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import FindCoordinatorRequest

_GROUP = 0
_TRANSACTION = 1
_SHARE = 2
_RESOURCE_TYPES = frozendict({_GROUP: ResourceType.GROUP, _TRANSACTION: ResourceType.TRANSACTIONAL_ID})
_SHARES_FROM = 6
# group:topic id:partition, the id in Kafka's base64 of 22 characters (KIP-932).
_SHARE_KEY = re.compile(r".*\S.*:[A-Za-z0-9_-]{22}:[0-9]{1,10}", re.DOTALL)
_NO_NODE = {"node_id": -1, "host": "", "port": -1}
# Long enough to create a topic, and much shorter than the request timeout of any client.
_TOPIC_WAIT_MS = 1_000


def _error_response(request: FindCoordinatorRequest, error: KafkaError, version: int) -> Shape:
    refused = {**error_fields(error), **_NO_NODE}
    if version < 4:
        return refused
    return {"coordinators": [{"key": key, **refused} for key in request.coordinator_keys]}


@api_handler(ApiKey.FIND_COORDINATOR, on_error=_error_response)
async def handle_find_coordinator(request: FindCoordinatorRequest, context: RequestContext) -> Shape:
    """Return the coordinator of each key."""
    version = context.api_version
    key_type = field_or_default(request, "key_type", _GROUP)
    broker = context.broker
    registries: dict[int, CoordinatorRegistry[Any]] = {
        _GROUP: broker.groups,
        _TRANSACTION: broker.transactions,
        _SHARE: broker.share_state,
    }
    if key_type not in registries:
        raise error_with_default_message(ErrorCode.INVALID_REQUEST)
    keys: Sequence[str] = request.coordinator_keys if version >= 4 else (request.key,)
    refusals = {key: _key_error_code(key, key_type, context) for key in keys}
    topic = registries[key_type].topic
    if not all(refusals.values()) and topic not in broker.image.topics:
        await create_missing_topics((topic,), context)
        # A call in this process has no connection, and no client that would repeat it.
        if broker.config.shortcuts_enable or not context.connection_id:
            await broker.metadata.wait_until(
                lambda image: _all_partitions_have_leaders(image, topic), context.received_ms + _TOPIC_WAIT_MS
            )
        else:
            unavailable = ErrorCode.COORDINATOR_NOT_AVAILABLE
            refusals = {key: code or unavailable for key, code in refusals.items()}
    coordinators: dict[str, dict[str, Any]] = {
        key: _look_up_coordinator(key, registries[key_type], context)
        if code is ErrorCode.NONE
        else {"error_code": code, **_NO_NODE}
        for key, code in refusals.items()
    }
    if version < 4:
        if coordinators[keys[0]]["error_code"] != ErrorCode.NONE:
            raise error_with_default_message(ErrorCode(coordinators[keys[0]]["error_code"]))
        return {**coordinators[keys[0]], "error_message": "NONE"}
    # Like Kafka, send no text with the error code of a single key.
    return {"coordinators": [{"key": key, "error_message": "", **coordinators[key]} for key in keys]}


def _key_error_code(key: str, key_type: int, context: RequestContext) -> ErrorCode:
    """Return the error of a key for which the coordinator is not looked up, or NONE."""
    resource_type = _RESOURCE_TYPES.get(key_type)
    if resource_type is not None:
        if context.is_authorized(Operation.DESCRIBE, resource_type, key):
            return ErrorCode.NONE
        return authorization_failed_error(resource_type).code
    if context.api_version < _SHARES_FROM:
        return ErrorCode.INVALID_REQUEST
    context.require_permission(Operation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_NAME)
    return ErrorCode.NONE if _SHARE_KEY.fullmatch(key) else ErrorCode.INVALID_REQUEST


def _look_up_coordinator(key: str, registry: CoordinatorRegistry[Any], context: RequestContext) -> dict[str, Any]:
    image = context.broker.metadata.image_for_clients
    broker_id = registry.coordinator_of(key, image)
    broker = None if broker_id is None else image.brokers.get(broker_id)
    address = None if broker is None or broker.fenced else broker.address(context.listener)
    if address is None:
        return {"error_code": ErrorCode.COORDINATOR_NOT_AVAILABLE, **_NO_NODE}
    return {"error_code": ErrorCode.NONE, "node_id": broker_id, "host": address[0], "port": address[1]}


def _all_partitions_have_leaders(image: MetadataImage, name: str) -> bool:
    topic = image.topics.get(name)
    return topic is not None and all(partition.leader != NO_LEADER for partition in topic.partitions)
