"""Changes configs for AlterConfigs and IncrementalAlterConfigs.

The broker that receives the request rejects invalid resources: resources or configs that are named
twice, null values, and changes of another broker. It forwards the others to the active controller,
which accepts or rejects each resource as a whole. Counterpart: kafka.server.ConfigAdminManager.
"""

from minikafka.broker.apis.dispatch import MANAGEMENT_CLIENT, is_for_own_controller
from minikafka.broker.apis.permissions import config_authorization_error
from minikafka.broker.context import RequestContext
from minikafka.broker.forwarding import forward_to_controller
from minikafka.broker.loggers import change_levels
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.config.values import ConfigError
from minikafka.core.metadata.configs import ConfigRefusal, prevalidate_changes
from minikafka.core.metadata.controller_commands import AlterConfigs, ConfigOp, ConfigResource, OpType
from minikafka.core.metadata.image_parts import BROKER_LOGGER_RESOURCE, BROKER_RESOURCE
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape, build_request, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.metadata.broker_configs import configs_after_change
lazy from minikafka.core.wire.request_types import AlterConfigsRequest, IncrementalAlterConfigsRequest

type _ConfigsRequest = AlterConfigsRequest | IncrementalAlterConfigsRequest


def configs_error_response(request: _ConfigsRequest, error: KafkaError, version: int) -> Shape:
    """Return a response with the same error for all resources."""
    refusal = ConfigRefusal(error.code, error.message)
    return {"responses": [_resource_result(resource, refusal) for resource in _parse_resources(request)]}


async def handle_config_change_request(request: _ConfigsRequest, context: RequestContext, api_key: ApiKey) -> Shape:
    """Change configs and return the response, with a result for each resource in their order."""
    replaces = api_key is ApiKey.ALTER_CONFIGS
    command = AlterConfigs(_parse_resources(request), request.validate_only, replaces)
    broker = context.broker
    # A forwarding broker has already checked that the request names that broker.
    receiver = None if context.from_broker else broker.node_id
    checks = prevalidate_changes(
        broker.image,
        command.resources,
        receiver,
        replaces_all=command.replaces,
        may_change_brokers=context.is_authorized(Operation.ALTER_CONFIGS, ResourceType.CLUSTER, CLUSTER_NAME),
    )
    checked = [
        (
            resource,
            refusal
            or _check_stores(resource, context, replaces_all=replaces)
            or _authorize_and_alter_if_logger(resource, context, command.validate_only),
        )
        for resource, refusal in zip(command.resources, checks, strict=True)
    ]
    left = tuple(resource for resource, refusal in checked if refusal is None)
    remaining = AlterConfigs(left, command.validate_only, command.replaces)
    outcomes = await _alter_on_controller(remaining, context, api_key) if left else {}
    return {
        "responses": [
            _resource_result(resource, refusal or outcomes[resource.resource_type, resource.name])
            for resource, refusal in checked
        ]
    }


def _resource_result(resource: ConfigResource, outcome: ConfigRefusal) -> Shape:
    """Return the result of one resource, which has the same fields in both APIs."""
    return {
        "error_code": outcome.error,
        "error_message": outcome.message,
        "resource_type": resource.resource_type,
        "resource_name": resource.name,
    }


def _check_stores(resource: ConfigResource, context: RequestContext, *, replaces_all: bool) -> ConfigRefusal | None:
    """Refuse a keystore or truststore that a listener of this broker cannot use."""
    broker = context.broker
    if (resource.resource_type, resource.name) != (BROKER_RESOURCE, str(broker.node_id)):
        return None
    try:
        for check in broker.store_checks:
            check(configs_after_change(broker.image, resource, replaces_all=replaces_all))
    except ConfigError as error:
        return ConfigRefusal(
            ErrorCode.INVALID_REQUEST, f"Validation of dynamic config update of SSLFactory failed: {error}"
        )
    return None


def _authorize_and_alter_if_logger(
    resource: ConfigResource, context: RequestContext, validate_only: bool
) -> ConfigRefusal | None:
    """Check the permission, and change levels of loggers; None leaves it to the controller."""
    refused = config_authorization_error(context, Operation.ALTER_CONFIGS, resource.resource_type, resource.name)
    if refused is not None:
        return ConfigRefusal(refused.code, refused.message)
    if resource.resource_type != BROKER_LOGGER_RESOURCE:
        return None
    node_id = context.broker.node_id
    try:
        change_levels(node_id, resource.name, resource.ops, validate_only=validate_only)
    except KafkaError as error:
        return ConfigRefusal(error.code, error.message)
    return ConfigRefusal(ErrorCode.NONE, None)


async def _alter_on_controller(
    command: AlterConfigs, context: RequestContext, api_key: ApiKey
) -> dict[tuple[int, str], ConfigRefusal]:
    """Return the controller's outcome by the type and the name of each resource."""
    broker = context.broker
    if is_for_own_controller(api_key, context):
        results = await broker.quorum.run_controller_operation(lambda controller, _: controller.alter_configs(command))
        return {(result.resource_type, result.name): ConfigRefusal(result.error, result.message) for result in results}
    if context.from_broker:
        # Former controllers would otherwise pass the request to each other without an end.
        raise KafkaError(ErrorCode.NOT_CONTROLLER)
    version = context.api_version
    request = build_request(api_key, version, _build_controller_request(command))
    answer = await forward_to_controller(
        broker.services,
        api_key,
        version,
        request,
        context.forwarded_client,
        is_management=context.client_id == MANAGEMENT_CLIENT,
    )
    return {
        (result.resource_type, result.resource_name): ConfigRefusal(ErrorCode(result.error_code), result.error_message)
        for result in answer.responses
    }


def _parse_resources(request: _ConfigsRequest) -> tuple[ConfigResource, ...]:
    return tuple(
        ConfigResource(
            resource.resource_type,
            resource.resource_name,
            tuple(
                ConfigOp(c.name, field_or_default(c, "config_operation", OpType.SET), c.value) for c in resource.configs
            ),
        )
        for resource in request.resources
    )


def _build_controller_request(command: AlterConfigs) -> Shape:
    """Return the request for the controller. AlterConfigs has no field for the operation."""

    def config_op_fields(op: ConfigOp) -> Shape:
        shape = {"name": op.name, "value": op.value}
        return shape if command.replaces else {**shape, "config_operation": op.op}

    return {
        "resources": [
            {
                "resource_type": resource.resource_type,
                "resource_name": resource.name,
                "configs": [config_op_fields(op) for op in resource.ops],
            }
            for resource in command.resources
        ],
        "validate_only": command.validate_only,
    }
