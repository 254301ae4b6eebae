"""UnregisterBroker (api key 64).

Behaviour
    The active controller removes the broker from every ISR and leadership, and deletes its
    registration; other brokers forward the request. An unknown id is BROKER_ID_NOT_REGISTERED.
    The broker remains a replica of its partitions, so reassign them first. A broker that is
    still running is rejected until it restarts.

Versions
    0   KIP-500
"""

from minikafka.broker.apis.permissions import require_cluster_permission
from minikafka.broker.apis.registry import api_handler, error_message_response
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode
from minikafka.core.security.authorization import Operation
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import UnregisterBrokerRequest


@api_handler(ApiKey.UNREGISTER_BROKER, controller=True, on_error=error_message_response)
async def handle_unregister_broker(request: UnregisterBrokerRequest, context: RequestContext) -> Shape:
    """Delete the registration of a broker."""
    require_cluster_permission(context, Operation.ALTER)
    broker_id = request.broker_id
    await context.broker.quorum.run_controller_operation(lambda controller, _: controller.unregister_broker(broker_id))
    return {"error_code": ErrorCode.NONE, "error_message": None}
