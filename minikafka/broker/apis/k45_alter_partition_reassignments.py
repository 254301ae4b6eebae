"""AlterPartitionReassignments (api key 45).

Behaviour
    The active controller handles the request; other brokers forward it. For each partition it
    starts a reassignment or, if `replicas` is null, cancels one. The response means that the
    reassignment has started; it ends when the added replicas are in the ISR, or all target
    replicas if it lowers the replication factor.
    A timeout of 0 or less is REQUEST_TIMED_OUT.

Versions
    0   KIP-455
    1   a change of the replication factor can be disallowed (KIP-860)
"""

from minikafka.broker.apis.permissions import require_cluster_permission
from minikafka.broker.apis.registry import api_handler, error_fields
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.reassignment import AlterReassignments, MovedPartition, Reassignment
from minikafka.core.security.authorization import Operation
from minikafka.core.wire.shapes import Shape, field_or_default, to_ms
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import AlterPartitionReassignmentsRequest

_MAY_CHANGE = "allow_replication_factor_change"


def _error_response(request: AlterPartitionReassignmentsRequest, error: KafkaError, version: int) -> Shape:
    refused = [
        MovedPartition(move.topic, move.partition, error.code, error.message) for move in _parse_reassignments(request)
    ]
    return {**_build_response(request, refused), **error_fields(error)}


@api_handler(ApiKey.ALTER_PARTITION_REASSIGNMENTS, controller=True, on_error=_error_response)
async def handle_alter_partition_reassignments(
    request: AlterPartitionReassignmentsRequest, context: RequestContext
) -> Shape:
    """Start or cancel reassignments."""
    require_cluster_permission(context, Operation.ALTER)
    if not request.topics:
        # Kafka responds before any other check, with the default values.
        return {**_build_response(request, []), "error_message": "", _MAY_CHANGE: True}
    if to_ms(request.timeout) <= 0:
        raise KafkaError(ErrorCode.REQUEST_TIMED_OUT)
    command = AlterReassignments(_parse_reassignments(request), field_or_default(request, _MAY_CHANGE, True))
    results = await context.broker.quorum.run_controller_operation(
        lambda controller, _: controller.alter_reassignments(command)
    )
    return _build_response(request, list(results))


def _parse_reassignments(request: AlterPartitionReassignmentsRequest) -> tuple[Reassignment, ...]:
    return tuple(
        Reassignment(topic.name, partition.partition_index, partition.replicas)
        for topic in request.topics
        for partition in topic.partitions
    )


def _build_response(request: AlterPartitionReassignmentsRequest, results: list[MovedPartition]) -> Shape:
    """Group the results by topic; they have the order of the request."""
    rest = iter(results)
    return {
        **error_fields(None),
        "responses": [
            {"name": topic.name, "partitions": [_partition_result(next(rest)) for _ in topic.partitions]}
            for topic in request.topics
        ],
        _MAY_CHANGE: field_or_default(request, _MAY_CHANGE, True),
    }


def _partition_result(result: MovedPartition) -> Shape:
    return {"partition_index": result.partition, "error_code": result.error, "error_message": result.message}
