"""DescribeProducers (api key 61).

Behaviour
    Returns the producer state of partitions, from leaders and followers alike. Each partition
    succeeds or fails on its own.

Versions
    0   KIP-664

Not done
    Producers are sorted by id; Kafka returns them in the order of a hash table.
"""

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import DEFAULT_MESSAGES, ErrorCode, KafkaError
from minikafka.core.base.ids import NO_OFFSET, ProducerId
from minikafka.core.log.producer_state import ProducerEntry
from minikafka.core.metadata.names import topic_name_problem
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, build_partition_results
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DescribeProducersRequest


def _error_response(request: DescribeProducersRequest, error: KafkaError, version: int) -> Shape:
    topics = build_partition_results(
        request.topics, lambda _, index: _partition_result(index, error.code), "partition_indexes"
    )
    return {"topics": topics}


@api_handler(ApiKey.DESCRIBE_PRODUCERS, on_error=_error_response)
def handle_describe_producers(request: DescribeProducersRequest, context: RequestContext) -> Shape:
    """Return the producers of each partition, from this replica's producer state."""
    topics = build_partition_results(
        request.topics, lambda name, index: _describe_partition(name, index, context), "partition_indexes"
    )
    return {"topics": topics}


def _describe_partition(name: str, index: int, context: RequestContext) -> Shape:
    problem = topic_name_problem(name)
    if problem is not None:
        return _partition_result(index, ErrorCode.INVALID_TOPIC_EXCEPTION, problem)
    if not context.is_authorized(Operation.READ, ResourceType.TOPIC, name):
        code = ErrorCode.TOPIC_AUTHORIZATION_FAILED
        return _partition_result(index, code, DEFAULT_MESSAGES[code])
    if name not in context.broker.image.topics:
        code = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        return _partition_result(index, code, DEFAULT_MESSAGES[code])
    try:
        partition = context.broker.replicas.get_leader_partition(name, index, or_following=True)
    except KafkaError as error:
        return _partition_result(index, error.code)
    shape = _partition_result(index, ErrorCode.NONE)
    shape["active_producers"] = [
        _describe_producer(producer_id, entry) for producer_id, entry in sorted(partition.log.producers.entries.items())
    ]
    return shape


def _partition_result(index: int, code: int, message: str | None = None) -> dict[str, object]:
    return {"partition_index": index, "error_code": code, "error_message": message, "active_producers": []}


def _describe_producer(producer_id: ProducerId, entry: ProducerEntry) -> Shape:
    transaction_start = entry.transaction_start
    return {
        "producer_id": producer_id,
        "producer_epoch": entry.producer_epoch,
        "last_sequence": entry.last_sequence,
        "last_timestamp": entry.last_timestamp_ms,
        "coordinator_epoch": entry.coordinator_epoch,
        "current_txn_start_offset": NO_OFFSET if transaction_start is None else transaction_start,
    }
