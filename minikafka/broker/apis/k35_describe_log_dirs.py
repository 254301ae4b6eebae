"""DescribeLogDirs (api key 35).

Behaviour
    Returns this broker's only log directory with its replicas, their sizes, and how far each is
    behind its high watermark. `topics` null requests all replicas; replicas on
    other brokers and the metadata log are omitted.

Versions
    1   KIP-113
    2   flexible
    3   top-level error
    4   size of the volume (KIP-827); always unknown, for logs in memory and in files
    5   cordoned directories (KIP-1066); never cordoned

Not done
    Several log directories, and replicas that move between them.
"""

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.broker.partition import Partition
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape, group_entries_by_topic
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DescribeLogDirsRequest

_UNKNOWN_VOLUME = {"total_bytes": -1, "usable_bytes": -1}


def _error_response(request: DescribeLogDirsRequest, error: KafkaError, version: int) -> Shape:
    # Before version 3 only a directory has an error code. A client without permission gets no
    # directory.
    refused = {"error_code": error.code, "log_dir": "", "topics": [], **_UNKNOWN_VOLUME}
    is_shown = version < 3 and error.code is not ErrorCode.CLUSTER_AUTHORIZATION_FAILED
    return {"results": [refused] if is_shown else [], "error_code": error.code}


@api_handler(ApiKey.DESCRIBE_LOG_DIRS, on_error=_error_response)
def handle_describe_log_dirs(request: DescribeLogDirsRequest, context: RequestContext) -> Shape:
    """Return the replicas that this broker stores."""
    context.require_permission(Operation.DESCRIBE, ResourceType.CLUSTER, CLUSTER_NAME)
    broker = context.broker
    wanted = None
    if request.topics is not None:
        wanted = {(topic.topic, index) for topic in request.topics for index in topic.partitions}
    topics = group_entries_by_topic(
        (replica.topic_partition.topic, _describe_replica(replica))
        for replica in broker.replicas
        if wanted is None or replica.topic_partition in wanted
    )
    result = {"error_code": ErrorCode.NONE, "log_dir": broker.config.log_directory, "topics": topics, **_UNKNOWN_VOLUME}
    return {"results": [result], "error_code": ErrorCode.NONE}


def _describe_replica(partition: Partition) -> Shape:
    log = partition.log
    return {
        "partition_index": partition.topic_partition.partition,
        "partition_size": log.size_bytes,
        "offset_lag": max(log.high_watermark - log.log_end_offset, 0),
        "is_future_key": False,
    }
