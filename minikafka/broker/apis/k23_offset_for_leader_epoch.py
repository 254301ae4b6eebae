"""OffsetForLeaderEpoch (api key 23).

Behaviour
    For each partition, the leader returns the largest leader epoch in its log that is not above
    the requested one, and the exclusive end offset of that epoch. If the log has none, both are
    -1, without an error. Consumers and followers use this to find where their position or log
    diverges.

Versions
    1   the leader epoch in the response (KIP-279)
    2   current leader epoch, which is checked (KIP-320)
    3   replica id
    4   flexible
"""

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER_EPOCH, NO_OFFSET, TopicPartition
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape, build_partition_results, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import OffsetForLeaderEpochRequest


def _partition_result(partition: int, code: ErrorCode, epoch: int, end_offset: int) -> Shape:
    return {"error_code": code, "partition": partition, "leader_epoch": epoch, "end_offset": end_offset}


def _error_response(request: OffsetForLeaderEpochRequest, error: KafkaError, version: int) -> Shape:
    def partition_error(topic: str, query: OffsetForLeaderEpochRequest.OffsetForLeaderPartition) -> Shape:
        return _partition_result(query.partition, error.code, NO_LEADER_EPOCH, NO_OFFSET)

    return {"topics": build_partition_results(request.topics, partition_error, topic_field="topic")}


@api_handler(ApiKey.OFFSET_FOR_LEADER_EPOCH, on_error=_error_response)
def handle_offset_for_leader_epoch(request: OffsetForLeaderEpochRequest, context: RequestContext) -> Shape:
    """Return the end offset of each requested leader epoch."""
    is_broker = context.is_authorized(Operation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_NAME)

    def look_up_partition(topic: str, query: OffsetForLeaderEpochRequest.OffsetForLeaderPartition) -> Shape:
        if is_broker or context.is_authorized(Operation.DESCRIBE, ResourceType.TOPIC, topic):
            return _look_up_epoch_end(topic, query, context)
        code = ErrorCode.TOPIC_AUTHORIZATION_FAILED
        return _partition_result(query.partition, code, NO_LEADER_EPOCH, NO_OFFSET)

    return {"topics": build_partition_results(request.topics, look_up_partition, topic_field="topic")}


def _look_up_epoch_end(
    topic: str, query: OffsetForLeaderEpochRequest.OffsetForLeaderPartition, context: RequestContext
) -> Shape:
    partition = TopicPartition(topic, query.partition)
    try:
        current = field_or_default(query, "current_leader_epoch", NO_LEADER_EPOCH)
        log = context.broker.replicas.get_leader_state(partition, current).log
        if current < NO_LEADER_EPOCH:
            # In Fetch any negative epoch means "unknown"; here only -1 does.
            raise KafkaError(ErrorCode.FENCED_LEADER_EPOCH)
    except KafkaError as error:
        return _partition_result(query.partition, error.code, NO_LEADER_EPOCH, NO_OFFSET)
    epoch, end_offset = log.epochs.end_offset_for(query.leader_epoch, log.log_end_offset)
    return _partition_result(query.partition, ErrorCode.NONE, epoch, end_offset)
