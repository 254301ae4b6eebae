"""InitProducerId (api key 22).

Behaviour
    A producer without a transactional id always gets a new producer id with epoch 0. The
    controller assigns blocks of ids to the brokers, so that producer ids are unique in the
    cluster.
    With a transactional id, the producer fences all others with the same id. An ongoing
    transaction of that id is aborted first; until its markers are written, the response is
    CONCURRENT_TRANSACTIONS.

Versions
    2   flexible
    3   current producer id and epoch, to continue with (KIP-360)
    4   PRODUCER_FENCED instead of INVALID_PRODUCER_EPOCH (KIP-588)
    5   TRANSACTION_ABORTABLE (KIP-890)
"""

from minikafka.broker.apis.registry import api_handler, downgrade_fenced_error
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.transactions.initializing import check_init_request
from minikafka.core.transactions.metadata import NO_PRODUCER_EPOCH, NO_PRODUCER_ID
from minikafka.core.transactions.transaction_commands import InitProducerId, ProducerIdentity
from minikafka.core.wire.shapes import Shape, field_or_default, to_ms
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import InitProducerIdRequest


def _error_response(request: InitProducerIdRequest, error: KafkaError, version: int) -> Shape:
    return {
        "error_code": downgrade_fenced_error(error.code, version >= 4),
        "producer_id": NO_PRODUCER_ID,
        "producer_epoch": NO_PRODUCER_EPOCH,
    }


def _check_write_permission(transactional_id: str | None, context: RequestContext) -> None:
    """Check that the client may write. Without a transactional id, one topic is enough (KIP-679)."""
    if transactional_id is not None:
        context.require_permission(Operation.WRITE, ResourceType.TRANSACTIONAL_ID, transactional_id)
    elif not context.is_authorized_for_any_resource(Operation.WRITE, ResourceType.TOPIC):
        context.require_permission(Operation.IDEMPOTENT_WRITE, ResourceType.CLUSTER, CLUSTER_NAME)


@api_handler(ApiKey.INIT_PRODUCER_ID, on_error=_error_response)
async def handle_init_producer_id(request: InitProducerIdRequest, context: RequestContext) -> Shape:
    """Return a producer id and epoch."""
    _check_write_permission(request.transactional_id, context)
    known_id = field_or_default(request, "producer_id", NO_PRODUCER_ID)
    known_epoch = field_or_default(request, "producer_epoch", NO_PRODUCER_EPOCH)
    if (known_id == NO_PRODUCER_ID) != (known_epoch == NO_PRODUCER_EPOCH):
        raise KafkaError(ErrorCode.INVALID_REQUEST)
    if request.transactional_id is None:
        return {
            "error_code": ErrorCode.NONE,
            "producer_id": await context.broker.producer_ids.generate_producer_id(),
            "producer_epoch": 0,
        }
    expected = ProducerIdentity(known_id, known_epoch)
    command = InitProducerId(
        request.transactional_id, to_ms(request.transaction_timeout), None if known_id == NO_PRODUCER_ID else expected
    )
    check_init_request(command, context.broker.config.transaction_max_timeout_ms)
    context.broker.clients.on_transaction_request(context.connection_record_id, command.transactional_id, is_init=True)
    answer = await context.broker.transactions.write_with_producer_id(
        command.transactional_id, lambda machine, new_id, now: machine.init_producer_id(command, new_id, now)
    )
    return {
        "error_code": answer.error,
        "producer_id": answer.identity.producer_id,
        "producer_epoch": answer.identity.epoch,
    }
