"""DescribeTransactions (api key 65).

Behaviour
    Returns the committed state of transactional ids, from their coordinator. Each id succeeds
    or fails on its own. While markers are being written, the response omits the partitions that
    have their marker.

Versions
    0   KIP-664
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from minikafka.broker.apis.permissions import refused_topics
from minikafka.broker.apis.registry import api
from minikafka.broker.context import RequestContext
from minikafka.broker.purgatory import wait_for
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.transactions.metadata import TransactionMetadata
from minikafka.core.wire.shapes import Shape, by_topic
from minikafka.core.wire.versions import ApiKey

if TYPE_CHECKING:
    from minikafka.core.wire.request_types import DescribeTransactionsRequest


def _refused(transactional_id: str, code: ErrorCode) -> Shape:
    # Kafka sends the defaults of the other fields.
    return {
        "error_code": code,
        "transactional_id": transactional_id,
        "transaction_start_time": 0,
    }


def _error_shape(
    request: DescribeTransactionsRequest, error: KafkaError, version: int
) -> Shape:
    return {
        "transaction_states": [_refused(each, error.code) for each in request.transactional_ids]
    }


@api(ApiKey.DESCRIBE_TRANSACTIONS, on_error=_error_shape)
async def describe_transactions(
    request: DescribeTransactionsRequest, context: RequestContext
) -> Shape:
    """Describe transactional ids."""
    # In the order of the request; Kafka uses the order of a hash table.
    return {
        "transaction_states": [
            await _described(each, context) for each in request.transactional_ids
        ]
    }


async def _described(transactional_id: str, context: RequestContext) -> Shape:
    if not context.may(Operation.DESCRIBE, ResourceType.TRANSACTIONAL_ID, transactional_id):
        return _refused(transactional_id, ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
    if not transactional_id:
        return _refused(transactional_id, ErrorCode.INVALID_REQUEST)
    try:
        coordinator = context.broker.transactions.of(transactional_id)
        known = await wait_for(
            coordinator.read_stable(lambda machine: machine.describe(transactional_id))
        )
    except KafkaError as error:
        return _refused(transactional_id, error.code)
    return _shape(transactional_id, known, context)


def _shape(transactional_id: str, known: TransactionMetadata, context: RequestContext) -> Shape:
    partitions = known.topic_partitions
    hidden = refused_topics(context, Operation.DESCRIBE, (each.topic for each in partitions))
    return {
        "error_code": ErrorCode.NONE,
        "transactional_id": transactional_id,
        "transaction_state": known.state.text,
        "transaction_timeout": known.timeout_ms,
        "transaction_start_time": known.start_timestamp_ms,
        "producer_id": known.producer_id,
        "producer_epoch": known.producer_epoch,
        "topics": by_topic((each for each in partitions if each.topic not in hidden), "topic"),
    }
