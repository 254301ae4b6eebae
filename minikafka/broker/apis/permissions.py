"""Checks the permissions of clients, for the handlers of several APIs.

Counterpart: org.apache.kafka.server.AuthHelper.
"""

from collections.abc import Collection, Iterable

from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.image_parts import GROUP_RESOURCE, TOPIC_RESOURCE
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType, authorization_failed_error

_CONFIG_OWNERS = frozendict({TOPIC_RESOURCE: ResourceType.TOPIC, GROUP_RESOURCE: ResourceType.GROUP})
NOT_ASKED = -(1 << 31)
"""The value of authorized operations if the client did not request them (KIP-430)."""


def require_cluster_permission(context: RequestContext, *operations: Operation) -> None:
    """Raise KafkaError unless one of the operations on the cluster is allowed.

    The message is that of Kafka's controller, without a dump of the request.
    """
    if not any(context.is_authorized(operation, ResourceType.CLUSTER, CLUSTER_NAME) for operation in operations):
        raise KafkaError(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, f"Request needs {operations[-1].name} permission.")


def check_permission(context: RequestContext, operation: Operation, resource_type: ResourceType, name: str) -> None:
    """Raise KafkaError as `RequestContext.require_permission` does, but without a message.

    Some of Kafka's responses have only the code.
    """
    if not context.is_authorized(operation, resource_type, name):
        raise KafkaError(authorization_failed_error(resource_type).code)


def unauthorized_topics(context: RequestContext, operation: Operation, names: Iterable[str]) -> Collection[str]:
    """Return the topics for which the client lacks a permission; none without an authorizer."""
    if context.authorizer is None:
        return ()
    return {
        name: None for name in dict.fromkeys(names) if not context.is_authorized(operation, ResourceType.TOPIC, name)
    }


def config_authorization_error(
    context: RequestContext, operation: Operation, config_type: int, name: str
) -> KafkaError | None:
    """Return the error if the client may not do this with the configs of a resource, or None.

    Args:
        config_type: Kafka's number for resources that have configs. Those of brokers, loggers and
            client metrics belong to the cluster.
    """
    resource_type = _CONFIG_OWNERS.get(config_type, ResourceType.CLUSTER)
    if resource_type is ResourceType.CLUSTER:
        name = CLUSTER_NAME
    return None if context.is_authorized(operation, resource_type, name) else authorization_failed_error(resource_type)


# --- authorized operations (KIP-430) -------------------------------------------------------


def authorized_cluster_operations(context: RequestContext, *, is_requested: bool) -> int:
    """Return the client's authorized operations on the cluster; 0 without DESCRIBE."""
    if not is_requested:
        return NOT_ASKED
    if not context.is_authorized(Operation.DESCRIBE, ResourceType.CLUSTER, CLUSTER_NAME):
        return 0
    return context.authorized_operations(ResourceType.CLUSTER, CLUSTER_NAME)


def authorized_operations_field(
    context: RequestContext, resource_type: ResourceType, name: str, *, is_requested: bool = True
) -> int:
    """Return the client's authorized operations on a topic or group, if it requested them."""
    return context.authorized_operations(resource_type, name) if is_requested else NOT_ASKED
