"""BrokerHeartbeat (api key 63), from every broker to the controller.

Behaviour
    Extends the broker's session. Unfences the broker after it has applied the metadata up to
    its own registration. Fences it, or permits its shutdown, if it requests that. If the broker
    epoch is not that of the registration, the error is STALE_BROKER_EPOCH, and the broker must
    restart to register again.

Versions
    0   KIP-631
    1   offline log directories (KIP-858), which are ignored

Not done
    Log directories.
"""

from msgspec.structs import asdict

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode
from minikafka.core.metadata.controller_commands import BrokerHeartbeat
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import BrokerHeartbeatRequest


@api_handler(ApiKey.BROKER_HEARTBEAT, controller=True, on_error=error_code_response)
async def handle_broker_heartbeat(request: BrokerHeartbeatRequest, context: RequestContext) -> Shape:
    """Extend a broker's session, and return its state."""
    command = BrokerHeartbeat(
        request.broker_id,
        request.broker_epoch,
        request.current_metadata_offset,
        want_fence=request.want_fence,
        want_shut_down=request.want_shut_down,
    )
    result = await context.broker.quorum.run_controller_operation(
        lambda controller, now_ms: controller.heartbeat(command, now_ms)
    )
    return {"error_code": ErrorCode.NONE, **asdict(result)}
