"""DescribeTransactions (api key 65).

Behaviour
    Returns the committed state of transactional ids, from their coordinator. Each id succeeds
    or fails on its own. While markers are being written, the response omits the partitions that
    have their marker.

Versions
    0   KIP-664
"""

from minikafka.broker.apis.permissions import unauthorized_topics
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.broker.purgatory import wait_for
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.transactions.metadata import TransactionMetadata
from minikafka.core.wire.shapes import Shape, group_entries_by_topic
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DescribeTransactionsRequest


def _transaction_error(transactional_id: str, code: ErrorCode) -> Shape:
    # Kafka sends the defaults of the other fields.
    return {"error_code": code, "transactional_id": transactional_id, "transaction_start_time": 0}


def _error_response(request: DescribeTransactionsRequest, error: KafkaError, version: int) -> Shape:
    return {
        "transaction_states": [
            _transaction_error(transactional_id, error.code) for transactional_id in request.transactional_ids
        ]
    }


@api_handler(ApiKey.DESCRIBE_TRANSACTIONS, on_error=_error_response)
async def handle_describe_transactions(request: DescribeTransactionsRequest, context: RequestContext) -> Shape:
    """Describe transactional ids."""
    # In the order of the request; Kafka uses the order of a hash table.
    return {
        "transaction_states": [
            await _describe_transaction(transactional_id, context) for transactional_id in request.transactional_ids
        ]
    }


async def _describe_transaction(transactional_id: str, context: RequestContext) -> Shape:
    if not context.is_authorized(Operation.DESCRIBE, ResourceType.TRANSACTIONAL_ID, transactional_id):
        return _transaction_error(transactional_id, ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
    if not transactional_id:
        return _transaction_error(transactional_id, ErrorCode.INVALID_REQUEST)
    try:
        coordinator = context.broker.transactions.runner_for(transactional_id)
        metadata = await wait_for(
            coordinator.read_after_pending_writes(lambda machine: machine.describe_transaction(transactional_id))
        )
    except KafkaError as error:
        return _transaction_error(transactional_id, error.code)
    return _transaction_result(transactional_id, metadata, context)


def _transaction_result(transactional_id: str, metadata: TransactionMetadata, context: RequestContext) -> Shape:
    partitions = metadata.topic_partitions
    hidden = unauthorized_topics(context, Operation.DESCRIBE, (partition.topic for partition in partitions))
    return {
        "error_code": ErrorCode.NONE,
        "transactional_id": transactional_id,
        "transaction_state": metadata.state.wire_name,
        "transaction_timeout": metadata.timeout_ms,
        "transaction_start_time": metadata.start_timestamp_ms,
        "producer_id": metadata.producer_id,
        "producer_epoch": metadata.producer_epoch,
        "topics": group_entries_by_topic(
            (partition for partition in partitions if partition.topic not in hidden), "topic"
        ),
    }
