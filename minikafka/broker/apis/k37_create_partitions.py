"""CreatePartitions (api key 37).

Behaviour
    The active controller handles the request; other brokers forward it. `count` is the new
    total number of partitions, which must be above the current one. Each topic succeeds or
    fails on its own; a topic that is named twice is INVALID_REQUEST. A timeout of 0 or less is
    REQUEST_TIMED_OUT.

Versions
    0   KIP-195
    2   flexible
    3   THROTTLING_QUOTA_EXCEEDED (KIP-599)
"""

from collections import Counter

from minikafka.broker.apis.partition_quota import PartitionQuota
from minikafka.broker.apis.permissions import unauthorized_topics
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.controller_commands import CreatePartitions, NewPartitions, NewPartitionsResult
from minikafka.core.security.authorization import Operation
from minikafka.core.wire.shapes import Shape, to_ms
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import CreatePartitionsRequest


def _error_response(request: CreatePartitionsRequest, error: KafkaError, version: int) -> Shape:
    names = dict.fromkeys(topic.name for topic in request.topics)
    refused = (NewPartitionsResult(name, error.code, error.message) for name in names)
    return {"results": [_topic_result(result) for result in refused]}


@api_handler(ApiKey.CREATE_PARTITIONS, controller=True, on_error=_error_response)
async def handle_create_partitions(request: CreatePartitionsRequest, context: RequestContext) -> Shape:
    """Add partitions to topics; return a result for each topic."""
    if to_ms(request.timeout) <= 0:
        raise KafkaError(ErrorCode.REQUEST_TIMED_OUT)
    # The controller refuses topics that are named twice.
    counts = Counter(topic.name for topic in request.topics)
    once = [name for name, count in counts.items() if count == 1]
    refused = unauthorized_topics(context, Operation.ALTER, once)
    command = CreatePartitions(
        tuple(_parse_topic(topic) for topic in request.topics if topic.name not in refused),
        validate_only=request.validate_only,
    )
    quota = PartitionQuota(context, strict_from_version=3)
    results = await context.broker.quorum.run_controller_operation(
        lambda controller, _: controller.create_partitions(command, quota.record_mutations_or_raise)
    )
    code = ErrorCode.TOPIC_AUTHORIZATION_FAILED
    errors = [NewPartitionsResult(name, code) for name in refused]
    return {"throttle_time": quota.throttle_ms, "results": [_topic_result(result) for result in (*results, *errors)]}


def _parse_topic(topic: CreatePartitionsRequest.Topic) -> NewPartitions:
    assignments = topic.assignments
    return NewPartitions(
        topic.name,
        topic.count,
        None if assignments is None else tuple(assignment.broker_ids for assignment in assignments),
    )


def _topic_result(result: NewPartitionsResult) -> Shape:
    return {"name": result.name, "error_code": result.error, "error_message": result.message}
