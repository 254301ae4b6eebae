"""DescribeConfigs (api key 32).

Behaviour
    Returns the configs of topics, groups, client metrics subscriptions, or of the broker that
    receives the request, in Kafka's order of definition, with the source of each value. If the
    request names configs, only those. The broker resource "" is the dynamic default of all
    brokers. The configs of broker loggers are their levels.
    Each resource succeeds or fails on its own, but an unknown resource type fails the whole
    request. Without an error the message is empty, not null.

Versions
    1   source and synonyms (KIP-226)
    3   type and documentation (KIP-569)
    4   flexible

Not done
    Documentation: see DIVERGENCE(config-documentation) in `core/metadata/describe.py`.
"""

from collections.abc import Callable, Collection, Iterable
from functools import cache, partial

from minikafka.broker.apis.permissions import config_authorization_error
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.broker.loggers import levels_by_logger
from minikafka.core.base.errors import ErrorCode, KafkaError, error_with_default_message
from minikafka.core.config.keys import ConfigType
from minikafka.core.metadata.controller_commands import ConfigEntry
from minikafka.core.metadata.describe import (
    DEFAULT_SOURCE,
    LOGGER_SOURCE,
    describe_broker_configs,
    describe_client_metrics_configs,
    describe_default_broker_configs,
    describe_group_configs,
    describe_topic_configs,
)
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import (
    BROKER_LOGGER_RESOURCE,
    BROKER_RESOURCE,
    CLIENT_METRICS_RESOURCE,
    GROUP_RESOURCE,
    TOPIC_RESOURCE,
)
from minikafka.core.metadata.names import check_topic_name
from minikafka.core.security.authorization import Operation
from minikafka.core.wire.shapes import RepeatedShape, Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DescribeConfigsRequest

_EMPTY_NAME = {
    BROKER_LOGGER_RESOURCE: "Broker id must not be empty",
    CLIENT_METRICS_RESOURCE: "Client metrics subscription name must not be empty",
    GROUP_RESOURCE: "Group name must not be empty",
}
type _FieldsOf = Callable[[ConfigEntry], Shape]
_KINDS = (TOPIC_RESOURCE, BROKER_RESOURCE, *_EMPTY_NAME)


def _resource_result(
    resource: DescribeConfigsRequest.Resource, code: ErrorCode, message: str | None, configs: list[Shape]
) -> Shape:
    return {
        "error_code": code,
        "error_message": message or "",
        "resource_type": resource.resource_type,
        "resource_name": resource.resource_name,
        "configs": configs,
    }


def _error_response(request: DescribeConfigsRequest, error: KafkaError, version: int) -> Shape:
    return {"results": [_resource_result(resource, error.code, error.message, []) for resource in request.resources]}


@api_handler(ApiKey.DESCRIBE_CONFIGS, on_error=_error_response)
def handle_describe_configs(request: DescribeConfigsRequest, context: RequestContext) -> Shape:
    """Return the configs of each resource."""
    if any(resource.resource_type not in _KINDS for resource in request.resources):
        raise error_with_default_message(ErrorCode.INVALID_REQUEST)
    image = context.image
    fields_of: _FieldsOf = partial(_config_entry_fields, synonyms=field_or_default(request, "include_synonyms", False))
    if len(request.resources) > 1:  # most of their entries are the same defaults
        fields_of = _shared_by_equal_entries(fields_of)
    results = []
    refused = []
    for resource in request.resources:
        error = config_authorization_error(
            context, Operation.DESCRIBE_CONFIGS, resource.resource_type, resource.resource_name
        )
        if error is None:
            results.append(_describe_resource(resource, image, fields_of))
        else:
            refused.append(_resource_result(resource, error.code, error.message, []))
    return {"results": results + refused}


def _shared_by_equal_entries(fields_of: _FieldsOf) -> _FieldsOf:
    return cache(lambda entry: RepeatedShape(fields_of(entry)))


def _describe_resource(resource: DescribeConfigsRequest.Resource, image: MetadataImage, fields_of: _FieldsOf) -> Shape:
    keys = resource.configuration_keys
    try:
        entries = _config_entries(resource.resource_type, resource.resource_name, image, keys or ())
    except KafkaError as error:
        return _resource_result(resource, error.code, error.message, [])
    configs = [fields_of(entry) for entry in entries if not keys or entry.name in keys]
    return _resource_result(resource, ErrorCode.NONE, None, configs)


def _config_entries(
    resource_type: int, name: str, image: MetadataImage, keys: Collection[str]
) -> Iterable[ConfigEntry]:
    if resource_type == TOPIC_RESOURCE:
        check_topic_name(name)
        if name not in image.topics:
            raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        return describe_topic_configs(image, name)
    if resource_type == BROKER_RESOURCE:
        if not name:
            return describe_default_broker_configs(image)
        _require_own_broker_id(name, image.static_config.node_id, " or empty string,")
        return describe_broker_configs(image, keys)
    if not name:
        raise KafkaError(ErrorCode.INVALID_REQUEST, _EMPTY_NAME[resource_type])
    if resource_type == GROUP_RESOURCE:
        return describe_group_configs(image, name)
    if resource_type == CLIENT_METRICS_RESOURCE:
        return describe_client_metrics_configs(image, name)
    _require_own_broker_id(name, image.static_config.node_id, "")
    return [
        ConfigEntry(
            name=logger,
            value=level,
            read_only=False,
            config_source=LOGGER_SOURCE,
            is_sensitive=False,
            synonyms=(),
            config_type=ConfigType.UNKNOWN,
            documentation="",
        )
        for logger, level in levels_by_logger().items()
    ]


def _require_own_broker_id(resource_name: str, own_id: int, error_message_hint: str) -> None:
    try:
        broker_id = int(resource_name)
    except ValueError:
        raise KafkaError(
            ErrorCode.INVALID_REQUEST, f"Broker id must be an integer, but it is: {resource_name}"
        ) from None
    if broker_id != own_id:
        raise KafkaError(
            ErrorCode.INVALID_REQUEST,
            f"Unexpected broker id, expected {own_id}{error_message_hint} but received {resource_name}",
        )


def _config_entry_fields(entry: ConfigEntry, *, synonyms: bool) -> Shape:
    return {
        "name": entry.name,
        "value": entry.value,
        "read_only": entry.read_only,
        "is_default": entry.config_source == DEFAULT_SOURCE,
        "config_source": entry.config_source,
        "is_sensitive": entry.is_sensitive,
        "synonyms": [
            {"name": synonym.name, "value": synonym.value, "source": synonym.source}
            for synonym in (entry.synonyms if synonyms else ())
        ],
        "config_type": entry.config_type,
        "documentation": entry.documentation,
    }
