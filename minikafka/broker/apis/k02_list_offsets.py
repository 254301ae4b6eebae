"""ListOffsets (api key 2).

Behaviour
    The leader looks up each partition on its own. A timestamp of 0 or more finds the first
    record at or after that time. Negative timestamps have special meanings: -1 latest, -2
    earliest, -3 the record with the largest timestamp, -4 earliest on local disk, -5 last in
    tiered storage, -6 first that still has to be moved there (-5 and -6 find nothing here).
    A special timestamp that the version does not define is UNSUPPORTED_VERSION for its
    partition.
    Consumers see only offsets below the high watermark, or below the last stable offset with
    read_committed. Brokers (replica id 0 or more) and the debugging replica id -2 see the whole
    log, and a follower also serves -2.
    While the high watermark of a new leader is below the start of its epoch, the latest offset
    is unknown: OFFSET_NOT_AVAILABLE, or LEADER_NOT_AVAILABLE before version 5 (KIP-207).
    A partition that is named twice is INVALID_REQUEST, once. A topic without partitions is
    omitted.

Versions
    0   a list of offsets, which has at most one here
    1   one offset per partition (KIP-79)
    2   isolation level (KIP-98)
    4   leader epochs (KIP-320)
    7   -3 (KIP-734)
    8   -4 (KIP-405)
    9   -5 (KIP-1005)
    10  timeout, for tiered storage only (KIP-1075)
    11  -6 (KIP-1023)

Not done
    Tiered storage.
"""

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.clients.connections import LogEdge
from minikafka.broker.context import RequestContext
from minikafka.broker.fetch.fetch_operation import READ_COMMITTED
from minikafka.broker.partition import Partition
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER_EPOCH, NO_OFFSET, NO_TIMESTAMP, Offset
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.timestamps import TimestampOffset, offset_for_timestamp, offset_of_max_timestamp
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, build_partition_results, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ListOffsetsRequest

_LATEST = -1
_EARLIEST = -2
_MAX_TIMESTAMP = -3
_EARLIEST_LOCAL = -4
_LATEST_TIERED = -5
_EARLIEST_NOT_TIERED = -6
# First version that defines each special timestamp.
_KNOWN_FROM = {
    _LATEST: 0,
    _EARLIEST: 0,
    _MAX_TIMESTAMP: 7,
    _EARLIEST_LOCAL: 8,
    _LATEST_TIERED: 9,
    _EARLIEST_NOT_TIERED: 11,
}
_CONSUMER = -1
_DEBUGGING = -2
_ISOLATION_LEVELS = (0, 1)

_NOT_FOUND = TimestampOffset(NO_TIMESTAMP, NO_OFFSET, NO_LEADER_EPOCH)


def _partition_result(index: int, code: ErrorCode, timestamp_offset: TimestampOffset = _NOT_FOUND) -> Shape:
    return {
        "partition_index": index,
        "error_code": code,
        "timestamp": timestamp_offset.timestamp_ms,
        "offset": timestamp_offset.offset,
        "old_style_offsets": [] if timestamp_offset is _NOT_FOUND else [timestamp_offset.offset],
        "leader_epoch": timestamp_offset.leader_epoch,
    }


def _error_response(request: ListOffsetsRequest, error: KafkaError, version: int) -> Shape:
    def partition_error(topic: str, query: ListOffsetsRequest.Partition) -> Shape:
        return _partition_result(query.partition_index, error.code)

    return {"topics": build_partition_results(request.topics, partition_error)}


@api_handler(ApiKey.LIST_OFFSETS, on_error=_error_response)
def handle_list_offsets(request: ListOffsetsRequest, context: RequestContext) -> Shape:
    """Return the offset of each partition at the requested timestamp."""
    answers: dict[str, dict[int, Shape]] = {}
    for topic in request.topics:
        results = answers.setdefault(topic.name, {})
        permitted = context.is_authorized(Operation.DESCRIBE, ResourceType.TOPIC, topic.name)
        for query in topic.partitions:
            index = query.partition_index
            if not permitted:
                results[index] = _partition_result(index, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
            elif index in results:
                results[index] = _partition_result(index, ErrorCode.INVALID_REQUEST)
            else:
                results[index] = _list_partition_offset(topic.name, query, request, context)
    return {
        "topics": [{"name": name, "partitions": list(results.values())} for name, results in answers.items() if results]
    }


def _list_partition_offset(
    topic: str, query: ListOffsetsRequest.Partition, request: ListOffsetsRequest, context: RequestContext
) -> Shape:
    version = context.api_version
    timestamp = query.timestamp
    if timestamp < 0 and version < _KNOWN_FROM.get(timestamp, version + 1):
        return _partition_result(query.partition_index, ErrorCode.UNSUPPORTED_VERSION)
    try:
        timestamp_offset = _look_up_offset(topic, query, request, context)
    except KafkaError as error:
        code = error.code
        if code is ErrorCode.OFFSET_NOT_AVAILABLE and version < 5:
            code = ErrorCode.LEADER_NOT_AVAILABLE
        return _partition_result(query.partition_index, code)
    return _partition_result(query.partition_index, ErrorCode.NONE, timestamp_offset)


def _look_up_offset(
    topic: str, query: ListOffsetsRequest.Partition, request: ListOffsetsRequest, context: RequestContext
) -> TimestampOffset:
    partition = _find_replica(topic, query, request.replica_id, context)
    from_consumer = request.replica_id == _CONSUMER
    # Kafka validates the isolation level per partition.
    isolation_level = field_or_default(request, "isolation_level", 0)
    if from_consumer and isolation_level not in _ISOLATION_LEVELS:
        raise KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR)
    log = partition.log
    end_offset = log.high_watermark if from_consumer else log.log_end_offset
    if from_consumer and isolation_level == READ_COMMITTED:
        end_offset = log.last_stable_offset
    if context.former_end_offsets:
        end_offset = min(end_offset, context.former_end_offsets.get(partition.topic_partition, end_offset))
    unsure = from_consumer and _high_watermark_may_be_stale(partition)
    if query.timestamp == _LATEST:
        if unsure:
            raise KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE)
        _record_lookup(context, partition, "latest", end_offset)
        epoch = context.broker.replicas.leader_epoch(partition)
        return TimestampOffset(NO_TIMESTAMP, end_offset, epoch)
    if query.timestamp in (_EARLIEST, _EARLIEST_LOCAL):
        start = log.log_start_offset
        _record_lookup(context, partition, "earliest", start)
        return TimestampOffset(NO_TIMESTAMP, start, log.epochs.epoch_of(start))
    timestamp_offset = _find_by_timestamp(log, query.timestamp)
    if timestamp_offset is not None and timestamp_offset.offset < end_offset:
        return timestamp_offset
    if unsure:
        raise KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE)
    return _NOT_FOUND


def _record_lookup(context: RequestContext, partition: Partition, edge: LogEdge, offset: Offset) -> None:
    if context.connection_record_id:
        context.broker.clients.on_lookup(context.connection_record_id, context.client_id, partition, edge, offset)


def _find_replica(
    topic: str, query: ListOffsetsRequest.Partition, replica_id: int, context: RequestContext
) -> Partition:
    replicas = context.broker.replicas
    epoch = field_or_default(query, "current_leader_epoch", NO_LEADER_EPOCH)
    if replica_id == _DEBUGGING:
        hosted = replicas.partition((topic, query.partition_index))
        if hosted is not None and epoch < 0 and not hosted.internal:
            return hosted
    led = replicas.get_leader_partition(topic, query.partition_index, epoch)
    if epoch < NO_LEADER_EPOCH:
        # In Fetch any negative epoch means "unknown"; here only -1 does.
        raise KafkaError(ErrorCode.FENCED_LEADER_EPOCH)
    return led


def _high_watermark_may_be_stale(partition: Partition) -> bool:
    """Return True if a new leader may have records that consumers read from the previous one."""
    leader = partition.leader
    start: Offset = NO_OFFSET if leader is None else leader.leader_epoch_start_offset
    return start > partition.log.high_watermark


def _find_by_timestamp(log: PartitionLog, timestamp: int) -> TimestampOffset | None:
    if timestamp in (_LATEST_TIERED, _EARLIEST_NOT_TIERED):
        return None
    if timestamp == _MAX_TIMESTAMP:
        return offset_of_max_timestamp(log, log.log_end_offset)
    return offset_for_timestamp(log, timestamp, log.log_end_offset)
