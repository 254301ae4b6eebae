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

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from minikafka.broker.apis.group_requests import unknown_partitions
from minikafka.broker.apis.registry import api, shown_error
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

if TYPE_CHECKING:
    from minikafka.core.wire.request_types import AddPartitionsToTxnRequest


_BATCHED_FROM = 4


def _partitions(
    topics: Sequence[AddPartitionsToTxnRequest.Topic],
) -> tuple[TopicPartition, ...]:
    return tuple(
        TopicPartition(topic.name, index) for topic in topics for index in topic.partitions
    )


def _topics(
    topics: Sequence[AddPartitionsToTxnRequest.Topic], codes: Mapping[TopicPartition, ErrorCode]
) -> list[Shape]:
    return [
        {
            "name": topic.name,
            "results_by_partition": [
                {
                    "partition_index": index,
                    "partition_error_code": codes[TopicPartition(topic.name, index)],
                }
                for index in topic.partitions
            ],
        }
        for topic in topics
    ]


def _error_shape(request: AddPartitionsToTxnRequest, error: KafkaError, version: int) -> Shape:
    if version >= _BATCHED_FROM:
        return {"error_code": error.code}
    topics = request.v3_and_below_topics
    codes = dict.fromkeys(_partitions(topics), error.code)
    return {"results_by_topic_v3_and_below": _topics(topics, codes)}


@api(ApiKey.ADD_PARTITIONS_TO_TXN, on_error=_error_shape)
async def add_partitions_to_txn(
    request: AddPartitionsToTxnRequest, context: RequestContext
) -> Shape:
    """Add partitions to transactions, or verify that they are part of them."""
    if context.api_version < _BATCHED_FROM:
        context.require(
            Operation.WRITE,
            ResourceType.TRANSACTIONAL_ID,
            request.v3_and_below_transactional_id,
        )
        topics = request.v3_and_below_topics
        command = AddPartitions(
            request.v3_and_below_transactional_id,
            ProducerIdentity(
                request.v3_and_below_producer_id, request.v3_and_below_producer_epoch
            ),
            _partitions(topics),
        )
        codes = await _change_or_check(command, context)
        return {"results_by_topic_v3_and_below": _topics(topics, codes)}
    # Since this version only brokers send the request.
    context.require(Operation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_NAME)
    results = []
    for asked in request.transactions:
        command = AddPartitions(
            asked.transactional_id,
            ProducerIdentity(asked.producer_id, asked.producer_epoch),
            _partitions(asked.topics),
            V2,
        )
        codes = await _change_or_check(command, context, verify_only=asked.verify_only)
        results.append(
            {
                "transactional_id": asked.transactional_id,
                "topic_results": _topics(asked.topics, codes),
            }
        )
    return {"error_code": ErrorCode.NONE, "results_by_transaction": results}


async def _change_or_check(
    command: AddPartitions, context: RequestContext, *, verify_only: bool = False
) -> Mapping[TopicPartition, ErrorCode]:
    """Return an error for each partition; none is attempted if one is refused.

    Clients cannot add internal topics.
    """
    refused = unknown_partitions(context.broker.image, command.partitions)
    if context.api_version < _BATCHED_FROM:
        refused |= {
            each: ErrorCode.TOPIC_AUTHORIZATION_FAILED
            for each in command.partitions
            if is_internal_topic(each.topic)
            or not context.may(Operation.WRITE, ResourceType.TOPIC, each.topic)
        }
    if refused:
        codes = dict.fromkeys(command.partitions, ErrorCode.OPERATION_NOT_ATTEMPTED)
        return {**codes, **refused}
    transactions = context.broker.transactions
    key = command.transactional_id
    try:
        if verify_only:
            verified = transactions.of(key).read_stable(
                lambda each: each.verify_partitions(command)
            )
            return await wait_for(verified)
        await wait_for(
            transactions.write(key, lambda each, now: each.add_partitions(command, now))
        )
    except KafkaError as error:
        code = shown_error(error.code, context.api_version >= 2)
        return dict.fromkeys(command.partitions, code)
    return dict.fromkeys(command.partitions, ErrorCode.NONE)
