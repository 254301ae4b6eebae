"""AlterReplicaLogDirs (api key 34).

Behaviour
    A broker has one log directory, so moving a replica there does nothing. Any other directory
    is LOG_DIR_NOT_FOUND, and a replica on another broker REPLICA_NOT_AVAILABLE.

Versions
    1   KIP-113
    2   flexible

Not done
    Several log directories.
"""

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape, group_entries_by_topic
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import AlterReplicaLogDirsRequest

# In Kafka a moving replica has a directory `topic-partition.`, then 32 digits, then `-future`.
_SUFFIX_SIZE = 1 + 32 + len("-future")
_NAME_SIZE_MAX = 255


def _error_response(request: AlterReplicaLogDirsRequest, error: KafkaError, version: int) -> Shape:
    return _build_response(dict.fromkeys(_requested_log_dirs(request), error.code))


@api_handler(ApiKey.ALTER_REPLICA_LOG_DIRS, on_error=_error_response)
def handle_alter_replica_log_dirs(request: AlterReplicaLogDirsRequest, context: RequestContext) -> Shape:
    """Return a result for each replica; none moves."""
    context.require_permission(Operation.ALTER, ResourceType.CLUSTER, CLUSTER_NAME)
    codes = {
        topic_partition: _error_code_for_log_dir_move(context, topic_partition, path)
        for topic_partition, path in _requested_log_dirs(request).items()
    }
    return _build_response(codes)


def _requested_log_dirs(request: AlterReplicaLogDirsRequest) -> dict[tuple[str, int], str]:
    return {
        (topic.name, index): log_dir.path
        for log_dir in request.dirs
        for topic in log_dir.topics
        for index in topic.partitions
    }


def _error_code_for_log_dir_move(context: RequestContext, topic_partition: tuple[str, int], path: str) -> ErrorCode:
    topic, index = topic_partition
    if len(f"{topic}-{index}") + _SUFFIX_SIZE > _NAME_SIZE_MAX:
        return ErrorCode.INVALID_TOPIC_EXCEPTION
    if path != context.broker.config.log_directory:
        return ErrorCode.LOG_DIR_NOT_FOUND
    partition = context.broker.replicas.partition(topic_partition)
    if partition is None or partition.internal:
        if context.broker.image.partition(TopicPartition(topic, index)) is None:
            return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        return ErrorCode.REPLICA_NOT_AVAILABLE
    return ErrorCode.NONE


def _build_response(codes: dict[tuple[str, int], ErrorCode]) -> Shape:
    results = ((topic, {"partition_index": index, "error_code": code}) for (topic, index), code in codes.items())
    return {"results": group_entries_by_topic(results, "topic_name")}
