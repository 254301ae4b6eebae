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

from __future__ import annotations

from typing import TYPE_CHECKING

from minikafka.broker.apis.registry import api
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import KafkaError
from minikafka.core.metadata.client_quotas import (
    AlterClientQuotas,
    QuotaAlteration,
    QuotaResult,
    alter_client_quotas,
)
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey

if TYPE_CHECKING:
    from minikafka.core.wire.request_types import AlterClientQuotasRequest


def _error_shape(request: AlterClientQuotasRequest, error: KafkaError, version: int) -> Shape:
    refused = (
        QuotaResult(_entity(each), error.code, error.message) for each in request.entries
    )
    return {"entries": [_result(each) for each in refused]}


@api(ApiKey.ALTER_CLIENT_QUOTAS, controller=True, on_error=_error_shape)
async def alter(request: AlterClientQuotasRequest, context: RequestContext) -> Shape:
    """Change quotas; return a result for each entity."""
    context.require(Operation.ALTER_CONFIGS, ResourceType.CLUSTER, CLUSTER_NAME)
    command = AlterClientQuotas(
        tuple(
            QuotaAlteration(
                _entity(each),
                tuple((op.key, None if op.remove else op.value) for op in each.ops),
            )
            for each in request.entries
        ),
        validate_only=request.validate_only,
    )
    results = await context.broker.quorum.decide(
        lambda controller, _: alter_client_quotas(controller.image, command)
    )
    return {"entries": [_result(each) for each in results]}


def _entity(entry: AlterClientQuotasRequest.EntryData) -> tuple[tuple[str, str | None], ...]:
    return tuple((each.entity_type, each.entity_name) for each in entry.entity)


def _result(result: QuotaResult) -> Shape:
    return {
        "error_code": result.error,
        "error_message": result.message,
        "entity": [{"entity_type": kind, "entity_name": name} for kind, name in result.entity],
    }
