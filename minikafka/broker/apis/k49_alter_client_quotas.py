"""AlterClientQuotas (api key 49).

Behaviour
    The active controller sets and removes quotas of users, client ids and addresses; other
    brokers forward the request. Each entity succeeds or fails on its own.

Versions
    0   KIP-546
    1   flexible

Not done
    DIVERGENCE(client-quotas): host names are not looked up.
"""

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import KafkaError
from minikafka.core.metadata.client_quotas import AlterClientQuotas, QuotaAlteration, QuotaResult, alter_client_quotas
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import AlterClientQuotasRequest


def _error_response(request: AlterClientQuotasRequest, error: KafkaError, version: int) -> Shape:
    refused = (QuotaResult(_parse_entity(entry), error.code, error.message) for entry in request.entries)
    return {"entries": [_entity_result(result) for result in refused]}


@api_handler(ApiKey.ALTER_CLIENT_QUOTAS, controller=True, on_error=_error_response)
async def handle_alter_client_quotas(request: AlterClientQuotasRequest, context: RequestContext) -> Shape:
    """Change quotas; return a result for each entity."""
    context.require_permission(Operation.ALTER_CONFIGS, ResourceType.CLUSTER, CLUSTER_NAME)
    command = AlterClientQuotas(
        tuple(
            QuotaAlteration(_parse_entity(entry), tuple((op.key, None if op.remove else op.value) for op in entry.ops))
            for entry in request.entries
        ),
        validate_only=request.validate_only,
    )
    results = await context.broker.quorum.run_controller_operation(
        lambda controller, _: alter_client_quotas(controller.image, command)
    )
    return {"entries": [_entity_result(result) for result in results]}


def _parse_entity(entry: AlterClientQuotasRequest.EntryData) -> tuple[tuple[str, str | None], ...]:
    return tuple((component.entity_type, component.entity_name) for component in entry.entity)


def _entity_result(result: QuotaResult) -> Shape:
    return {
        "error_code": result.error,
        "error_message": result.message,
        "entity": [{"entity_type": kind, "entity_name": name} for kind, name in result.entity],
    }
