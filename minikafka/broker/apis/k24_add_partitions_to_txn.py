"""AddPartitionsToTxn (api key 24).

Behaviour
    Adds all partitions to the producer's transaction, or none: if one does not exist, the
    others are OPERATION_NOT_ATTEMPTED.
    With `verify_only`, brokers check whether partitions are part of a transaction; if not, the
    error is TRANSACTION_ABORTABLE (KIP-890).

Versions
    2   PRODUCER_FENCED instead of INVALID_PRODUCER_EPOCH (KIP-588)
    3   flexible
    4   several transactions; verification; for brokers (KIP-890)
    5   TRANSACTION_ABORTABLE
"""

from collections.abc import Mapping, Sequence

from minikafka.broker.apis.group_requests import unknown_partitions
from minikafka.broker.apis.registry import api_handler, downgrade_fenced_error
from minikafka.broker.context import RequestContext
from minikafka.broker.purgatory import wait_for
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.metadata.names import is_internal_topic
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.transactions.metadata import V2
from minikafka.core.transactions.transaction_commands import AddPartitions, ProducerIdentity
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import AddPartitionsToTxnRequest

_BATCHED_FROM = 4


def _requested_partitions(topics: Sequence[AddPartitionsToTxnRequest.Topic]) -> tuple[TopicPartition, ...]:
    return tuple(TopicPartition(topic.name, index) for topic in topics for index in topic.partitions)


def _topic_results(
    topics: Sequence[AddPartitionsToTxnRequest.Topic], codes: Mapping[TopicPartition, ErrorCode]
) -> list[Shape]:
    return [
        {
            "name": topic.name,
            "results_by_partition": [
                {"partition_index": index, "partition_error_code": codes[TopicPartition(topic.name, index)]}
                for index in topic.partitions
            ],
        }
        for topic in topics
    ]


def _error_response(request: AddPartitionsToTxnRequest, error: KafkaError, version: int) -> Shape:
    if version >= _BATCHED_FROM:
        return {"error_code": error.code}
    topics = request.v3_and_below_topics
    codes = dict.fromkeys(_requested_partitions(topics), error.code)
    return {"results_by_topic_v3_and_below": _topic_results(topics, codes)}


@api_handler(ApiKey.ADD_PARTITIONS_TO_TXN, on_error=_error_response)
async def handle_add_partitions_to_txn(request: AddPartitionsToTxnRequest, context: RequestContext) -> Shape:
    """Add partitions to transactions, or verify that they are part of them."""
    if context.api_version < _BATCHED_FROM:
        context.require_permission(
            Operation.WRITE, ResourceType.TRANSACTIONAL_ID, request.v3_and_below_transactional_id
        )
        topics = request.v3_and_below_topics
        command = AddPartitions(
            request.v3_and_below_transactional_id,
            ProducerIdentity(request.v3_and_below_producer_id, request.v3_and_below_producer_epoch),
            _requested_partitions(topics),
        )
        codes = await _add_or_verify_partitions(command, context)
        return {"results_by_topic_v3_and_below": _topic_results(topics, codes)}
    # Since this version only brokers send the request.
    context.require_permission(Operation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_NAME)
    results = []
    for transaction in request.transactions:
        command = AddPartitions(
            transaction.transactional_id,
            ProducerIdentity(transaction.producer_id, transaction.producer_epoch),
            _requested_partitions(transaction.topics),
            V2,
        )
        codes = await _add_or_verify_partitions(command, context, verify_only=transaction.verify_only)
        results.append(
            {
                "transactional_id": transaction.transactional_id,
                "topic_results": _topic_results(transaction.topics, codes),
            }
        )
    return {"error_code": ErrorCode.NONE, "results_by_transaction": results}


async def _add_or_verify_partitions(
    command: AddPartitions, context: RequestContext, *, verify_only: bool = False
) -> Mapping[TopicPartition, ErrorCode]:
    """Return an error for each partition; none is attempted if one is refused.

    Clients cannot add internal topics.
    """
    refused = unknown_partitions(context.broker.image, command.partitions)
    if context.api_version < _BATCHED_FROM:
        refused |= {
            partition: ErrorCode.TOPIC_AUTHORIZATION_FAILED
            for partition in command.partitions
            if is_internal_topic(partition.topic)
            or not context.is_authorized(Operation.WRITE, ResourceType.TOPIC, partition.topic)
        }
    if refused:
        codes = dict.fromkeys(command.partitions, ErrorCode.OPERATION_NOT_ATTEMPTED)
        return {**codes, **refused}
    transactions = context.broker.transactions
    key = command.transactional_id
    try:
        if verify_only:
            verified = transactions.runner_for(key).read_after_pending_writes(
                lambda coordinator: coordinator.verify_partitions(command)
            )
            return await wait_for(verified)
        await transactions.add_partitions(command)
    except KafkaError as error:
        code = downgrade_fenced_error(error.code, context.api_version >= 2)
        return dict.fromkeys(command.partitions, code)
    return dict.fromkeys(command.partitions, ErrorCode.NONE)
