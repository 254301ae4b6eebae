"""ListConfigResources (api key 74).

Behaviour
    Returns the groups and client metrics subscriptions that have configs, all topics, and each
    broker that is alive, once for its configs and once for its loggers. A request for types
    returns only those. An unknown type is UNSUPPORTED_VERSION.

Versions
    0   client metrics subscriptions only (KIP-714)
    1   all types (KIP-1142)
"""

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.image_parts import (
    BROKER_LOGGER_RESOURCE,
    BROKER_RESOURCE,
    CLIENT_METRICS_RESOURCE,
    GROUP_RESOURCE,
    TOPIC_RESOURCE,
)
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ListConfigResourcesRequest


@api_handler(ApiKey.LIST_CONFIG_RESOURCES, on_error=error_code_response)
def handle_list_config_resources(request: ListConfigResourcesRequest, context: RequestContext) -> Shape:
    """Return the type and the name of each resource."""
    context.require_permission(Operation.DESCRIBE_CONFIGS, ResourceType.CLUSTER, CLUSTER_NAME)
    wanted = request.resource_types if context.api_version else (CLIENT_METRICS_RESOURCE,)
    image = context.broker.image
    brokers = [str(broker.broker_id) for broker in image.brokers.values() if not broker.fenced]
    names_by_type = {
        GROUP_RESOURCE: [name for kind, name in image.configs if kind == GROUP_RESOURCE],
        CLIENT_METRICS_RESOURCE: [name for kind, name in image.configs if kind == CLIENT_METRICS_RESOURCE],
        BROKER_LOGGER_RESOURCE: brokers,
        BROKER_RESOURCE: brokers,
        TOPIC_RESOURCE: list(image.topics),
    }
    if any(kind not in names_by_type for kind in wanted):
        raise KafkaError(ErrorCode.UNSUPPORTED_VERSION)
    return {
        "error_code": ErrorCode.NONE,
        "config_resources": [
            {"resource_name": name, "resource_type": kind}
            for kind, names in names_by_type.items()
            if not wanted or kind in wanted
            for name in names
        ],
    }
