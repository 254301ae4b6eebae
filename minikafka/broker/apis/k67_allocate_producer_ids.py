"""AllocateProducerIds (api key 67), from a broker that needs producer ids.

Behaviour
    Assigns a unique block of producer ids to the broker. The response means that the assignment
    is committed.

Versions
    0   KIP-730
"""

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.controller_commands import AllocateProducerIds
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import AllocateProducerIdsRequest


def _error_response(request: AllocateProducerIdsRequest, error: KafkaError, version: int) -> Shape:
    return {"error_code": error.code, "producer_id_start": -1, "producer_id_len": 0}


@api_handler(ApiKey.ALLOCATE_PRODUCER_IDS, controller=True, on_error=_error_response)
async def handle_allocate_producer_ids(request: AllocateProducerIdsRequest, context: RequestContext) -> Shape:
    """Assign the next block of producer ids to a broker."""
    command = AllocateProducerIds(request.broker_id, request.broker_epoch)
    block = await context.broker.quorum.run_controller_operation(
        lambda controller, _: controller.allocate_producer_ids(command)
    )
    return {"error_code": ErrorCode.NONE, "producer_id_start": block.first, "producer_id_len": block.count}
