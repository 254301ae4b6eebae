"""AddOffsetsToTxn (api key 25).

Behaviour
    Adds the group's partition of `__consumer_offsets` to the producer's transaction. Offsets
    that the producer sends with TxnOffsetCommit then become valid when the transaction commits.

Versions
    2   PRODUCER_FENCED instead of INVALID_PRODUCER_EPOCH (KIP-588)
    3   flexible
    4   TRANSACTION_ABORTABLE (KIP-890)
"""

from minikafka.broker.apis.registry import api_handler, downgrade_fenced_error
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.transactions.transaction_commands import AddPartitions, ProducerIdentity
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import AddOffsetsToTxnRequest


def _error_response(request: AddOffsetsToTxnRequest, error: KafkaError, version: int) -> Shape:
    return {"error_code": downgrade_fenced_error(error.code, version >= 2)}


@api_handler(ApiKey.ADD_OFFSETS_TO_TXN, on_error=_error_response)
async def handle_add_offsets_to_txn(request: AddOffsetsToTxnRequest, context: RequestContext) -> Shape:
    """Add a group's offsets to a transaction."""
    context.require_permission(Operation.WRITE, ResourceType.TRANSACTIONAL_ID, request.transactional_id)
    context.require_permission(Operation.READ, ResourceType.GROUP, request.group_id)
    groups = context.broker.groups
    partition = TopicPartition(groups.topic, groups.partition_for(request.group_id))
    command = AddPartitions(
        request.transactional_id, ProducerIdentity(request.producer_id, request.producer_epoch), (partition,)
    )
    await context.broker.transactions.add_partitions(command)
    return {"error_code": ErrorCode.NONE}
