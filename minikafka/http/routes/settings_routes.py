"""Handlers for the configs of topics and brokers, for ACLs, and for schemas."""

from typing import Any

from msgspec import to_builtins

from minikafka.broker.net.http.errors import UNAVAILABLE, HttpError, unknown_broker_error
from minikafka.cluster.client.admin_client import AdminClient
from minikafka.cluster.internals import brokers_of, waits_of
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.security.acl import PatternType, Permission
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
from minikafka.faults import named
from minikafka.http.coordinator_queries import send_broker_request
from minikafka.http.route import ApiRequest

_SOURCES = {
    1: "DYNAMIC_TOPIC_CONFIG",
    2: "DYNAMIC_BROKER_CONFIG",
    3: "DYNAMIC_DEFAULT_BROKER_CONFIG",
    4: "STATIC_BROKER_CONFIG",
    5: "DEFAULT_CONFIG",
}


async def get_configs(call: ApiRequest) -> dict[str, Any]:
    """Return all configs of a topic or a broker, sorted by name."""
    admin, resource = _admin_and_config_resource(call)
    return {
        "configs": [
            {
                "name": config.name,
                "value": config.value,
                "source": _SOURCES.get(config.config_source, "UNKNOWN"),
                "read_only": config.read_only,
                "sensitive": config.is_sensitive,
            }
            for config in await admin.describe_configs(resource)
        ]
    }


async def change_configs(call: ApiRequest) -> dict[str, Any]:
    """Set or remove configs of a topic or a broker; return all of its configs."""
    admin, resource = _admin_and_config_resource(call)
    await admin.alter_configs(resource, call.body.config)
    return await get_configs(call)


async def get_acls(call: ApiRequest) -> dict[str, Any]:
    """Return all ACLs."""
    everything = {
        "resource_type_filter": ResourceType.ANY,
        "resource_name_filter": None,
        "pattern_type_filter": PatternType.ANY,
        "principal_filter": None,
        "host_filter": None,
        "operation": Operation.ANY,
        "permission_type": Permission.ANY,
    }
    broker = await _pick_current_broker(call)
    try:
        answer = await send_broker_request(call.cluster, broker, ApiKey.DESCRIBE_ACLS, 3, everything)
    except KafkaError as error:
        if error.code != ErrorCode.SECURITY_DISABLED:
            raise
        return {"authorizer": False, "acls": []}
    acls = [
        {
            "principal": acl.principal,
            "permission": Permission(acl.permission_type).name,
            "operation": Operation(acl.operation).name,
            "resource_type": ResourceType(resource.resource_type).name,
            "resource_name": resource.resource_name,
            "pattern_type": PatternType(resource.pattern_type).name,
            "host": acl.host,
        }
        for resource in answer.resources
        for acl in resource.acls
    ]
    return {"authorizer": True, "acls": sorted(acls, key=lambda acl: tuple(acl.values()))}


async def get_subjects(call: ApiRequest) -> dict[str, Any]:
    """Return the subjects of the registry."""
    return {"subjects": await call.server.schemas.describe_subjects()}


async def get_schema(call: ApiRequest) -> dict[str, Any]:
    """Return a version of a subject."""
    schema = await call.server.schemas.get_schema_version(call.given["subject"], call.given["version"])
    return {
        "subject": schema.subject,
        "version": schema.version,
        "id": schema.id,
        "type": schema.schema_type,
        "schema": schema.schema,
        "references": to_builtins(schema.references),
    }


def _admin_and_config_resource(call: ApiRequest) -> tuple[AdminClient, str | int]:
    """Return a client that asks only brokers that are up, and the topic or broker in the path."""

    async def send_admin_request(broker: int | None, key: ApiKey, request_fields: Shape, _: int | None) -> Any:
        chosen = await _pick_current_broker(call, broker)
        return await send_broker_request(call.cluster, chosen, key, key.max, request_fields)

    if "topic" in call.given:
        call.cluster.leader(call.given["topic"], 0)  # raises the error for an unknown topic
        return AdminClient(send_admin_request), call.given["topic"]
    broker = call.given["broker"]
    if broker not in call.cluster.brokers:
        raise unknown_broker_error(broker, call.cluster.brokers)
    return AdminClient(send_admin_request), broker


async def _pick_current_broker(call: ApiRequest, required_broker: int | None = None) -> int:
    """Return a broker that is up and has the newest metadata, if possible the controller.

    Args:
        required_broker: the broker whose own configs are wanted. They are in force even if it is cut off.
    """
    view = brokers_of(call.cluster).view
    offset = view.image().offset
    await waits_of(call.cluster).catch_up.wait_for_metadata()
    state = call.cluster.overview(with_topics=False)
    up = [broker.id for broker in state.brokers if broker.condition == "up" and required_broker in (None, broker.id)]
    if not up:
        problem = "no broker is up" if required_broker is None else f"broker {required_broker} is not up"
        raise HttpError(UNAVAILABLE, ErrorCode.BROKER_NOT_AVAILABLE, f"{problem}; restart or resume it")
    needed = offset if required_broker is None else 0
    current = [broker for broker in up if view.nodes[broker].broker.image.offset >= needed]
    if not current:
        message = f"{named(up)} cannot get the newest metadata; heal the network, and restart or resume the others"
        raise HttpError(UNAVAILABLE, ErrorCode.BROKER_NOT_AVAILABLE, message)
    return state.controller if state.controller in current else current[0]
