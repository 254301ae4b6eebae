"""ListPartitionReassignments (api key 46).

Behaviour
    The active controller responds from its own state; other brokers forward the request. The
    response has only partitions with a reassignment; `topics` null requests all of them.
    Unknown partitions are omitted. The timeout is ignored, because reading the state does not
    wait.

Versions
    0   KIP-455
"""

from minikafka.broker.apis.permissions import require_cluster_permission
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.decisions import Decision
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.reassignment import OngoingReassignment, ongoing_reassignments
from minikafka.core.security.authorization import Operation
from minikafka.core.wire.shapes import Shape, build_partition_results, group_entries_by_topic
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ListPartitionReassignmentsRequest


def _error_response(request: ListPartitionReassignmentsRequest, error: KafkaError, version: int) -> Shape:
    nothing: Shape = {"replicas": [], "adding_replicas": [], "removing_replicas": []}
    topics = build_partition_results(
        request.topics or (), lambda _, index: {"partition_index": index, **nothing}, "partition_indexes"
    )
    return {"error_code": error.code, "error_message": error.message, "topics": topics}


@api_handler(ApiKey.LIST_PARTITION_REASSIGNMENTS, controller=True, on_error=_error_response)
async def handle_list_partition_reassignments(
    request: ListPartitionReassignmentsRequest, context: RequestContext
) -> Shape:
    """Return the ongoing reassignments."""
    require_cluster_permission(context, Operation.DESCRIBE)
    wanted = None
    if request.topics is not None:
        wanted = [(topic.name, index) for topic in request.topics for index in topic.partition_indexes]
    reassignments = await context.broker.quorum.run_controller_operation(
        lambda controller, _: Decision((), ongoing_reassignments(controller.image, wanted))
    )
    topics = group_entries_by_topic(
        (reassignment.topic, _describe_reassignment(reassignment)) for reassignment in reassignments
    )
    return {"error_code": ErrorCode.NONE, "error_message": None, "topics": topics}


def _describe_reassignment(ongoing: OngoingReassignment) -> Shape:
    return {
        "partition_index": ongoing.partition,
        "replicas": ongoing.assignment.replicas,
        "adding_replicas": ongoing.assignment.adding,
        "removing_replicas": ongoing.assignment.removing,
    }
