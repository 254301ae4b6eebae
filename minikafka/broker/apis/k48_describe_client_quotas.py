"""DescribeClientQuotas (api key 48).

Behaviour
    Returns the quotas of all entities that match the filters. Any broker answers.

Versions
    0   KIP-546
    1   flexible
"""

from minikafka.broker.apis.permissions import check_permission
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.client_quotas import QuotaFilter, describe_client_quotas, entity_names_by_type
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DescribeClientQuotasRequest


def _error_response(request: DescribeClientQuotasRequest, error: KafkaError, version: int) -> Shape:
    return {"error_code": error.code, "error_message": error.message, "entries": None}


@api_handler(ApiKey.DESCRIBE_CLIENT_QUOTAS, on_error=_error_response)
def handle_describe_client_quotas(request: DescribeClientQuotasRequest, context: RequestContext) -> Shape:
    """Return the quotas that the filters select."""
    check_permission(context, Operation.DESCRIBE_CONFIGS, ResourceType.CLUSTER, CLUSTER_NAME)
    filters = [
        QuotaFilter(component.entity_type, component.match_type, component.match) for component in request.components
    ]
    entities = describe_client_quotas(context.broker.image, filters, strict=request.strict)
    return {
        "error_code": ErrorCode.NONE,
        "error_message": "",  # not null, as in Kafka
        "entries": [
            {
                "entity": [
                    {"entity_type": kind, "entity_name": name} for kind, name in entity_names_by_type(entity).items()
                ],
                "values": [{"key": key, "value": value} for key, value in quotas.items()],
            }
            for entity, quotas in entities
        ],
    }
