"""UnregisterController (api key 94).

Behaviour
    The active controller accepts the id of each other voter, and returns
    CONTROLLER_ID_NOT_REGISTERED for an unknown id. Other brokers forward the request.

Versions
    0   Kafka 4.4

Not done
    DIVERGENCE(unregistered-controllers): voters have no registration that could be deleted.
"""

from minikafka.broker.apis.permissions import require_cluster_permission
from minikafka.broker.apis.registry import api_handler, error_message_response
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.security.authorization import Operation
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import UnregisterControllerRequest


@api_handler(ApiKey.UNREGISTER_CONTROLLER, controller=True, on_error=error_message_response)
def handle_unregister_controller(request: UnregisterControllerRequest, context: RequestContext) -> Shape:
    """Check that a controller can be unregistered."""
    require_cluster_permission(context, Operation.ALTER)
    broker = context.broker
    controller_id = request.controller_id
    if controller_id == broker.node_id:
        raise KafkaError(ErrorCode.INVALID_REQUEST, "Controller cannot unregister itself while it is active.")
    if controller_id not in broker.quorum.machine.voters:
        raise KafkaError(
            ErrorCode.CONTROLLER_ID_NOT_REGISTERED, f"Controller ID {controller_id} is not currently registered."
        )
    return {"error_code": ErrorCode.NONE, "error_message": None}
