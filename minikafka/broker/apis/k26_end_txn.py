"""EndTxn (api key 26).

Behaviour
    The response means that the coordinator has committed the outcome to its log. The markers
    are written afterwards; until then other requests of the producer are
    CONCURRENT_TRANSACTIONS.
    A retry with the same outcome succeeds; one with the other outcome is INVALID_TXN_STATE.

Versions
    2   PRODUCER_FENCED instead of INVALID_PRODUCER_EPOCH (KIP-588)
    3   flexible
    4   TRANSACTION_ABORTABLE (KIP-890)
    5   each end begins a new producer epoch, which the response contains (KIP-890)
"""

from minikafka.broker.apis.registry import api_handler, downgrade_fenced_error
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.transactions.metadata import V2
from minikafka.core.transactions.transaction_commands import EndTransaction, ProducerIdentity
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import EndTxnRequest

_V2_FROM = 5


def _error_response(request: EndTxnRequest, error: KafkaError, version: int) -> Shape:
    return {"error_code": downgrade_fenced_error(error.code, version >= 2)}


@api_handler(ApiKey.END_TXN, on_error=_error_response)
async def handle_end_txn(request: EndTxnRequest, context: RequestContext) -> Shape:
    """Commit or abort a transaction."""
    context.require_permission(Operation.WRITE, ResourceType.TRANSACTIONAL_ID, request.transactional_id)
    command = EndTransaction(
        request.transactional_id,
        ProducerIdentity(request.producer_id, request.producer_epoch),
        request.committed,
        V2 if context.api_version >= _V2_FROM else 0,
    )
    context.broker.clients.on_transaction_request(context.connection_record_id, command.transactional_id, is_init=False)
    identity = await context.broker.transactions.write_with_producer_id(
        command.transactional_id, lambda machine, new_id, now: machine.end_transaction(command, new_id, now)
    )
    producer_id, epoch = identity
    return {"error_code": ErrorCode.NONE, "producer_id": producer_id, "producer_epoch": epoch}
