"""ElectLeaders (api key 43).

Behaviour
    The active controller handles the request; other brokers forward it. Each partition succeeds
    or fails on its own: ELECTION_NOT_NEEDED if it already has the requested leader, otherwise
    PREFERRED_LEADER_NOT_AVAILABLE or ELIGIBLE_LEADERS_NOT_AVAILABLE. Null topics request all
    partitions; the response then omits partitions that need no election, but not their topics.
    A timeout of 0 or less is REQUEST_TIMED_OUT.

Versions
    0   elects preferred leaders (KIP-183)
    1   election type, preferred or unclean; an error for the whole response (KIP-460)
    2   flexible
"""

from collections.abc import Iterable

from minikafka.broker.apis.permissions import require_cluster_permission
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.controller_commands import ElectionResult, ElectionType, ElectLeaders
from minikafka.core.security.authorization import Operation
from minikafka.core.wire.shapes import Shape, to_ms
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ElectLeadersRequest


def _error_response(request: ElectLeadersRequest, error: KafkaError, version: int) -> Shape:
    topics = request.topic_partitions or ()
    refused = [
        ElectionResult(topic, number, error.code, error.message) for topic, number in _requested_partitions(topics)
    ]
    return _build_response(_topic_names(topics), refused, error.code)


@api_handler(ApiKey.ELECT_LEADERS, controller=True, on_error=_error_response)
async def handle_elect_leaders(request: ElectLeadersRequest, context: RequestContext) -> Shape:
    """Elect leaders; return a result for each partition."""
    require_cluster_permission(context, Operation.ALTER)
    if to_ms(request.timeout) <= 0:
        raise KafkaError(ErrorCode.REQUEST_TIMED_OUT)
    topics = request.topic_partitions
    command = ElectLeaders(
        request.election_type if context.api_version else ElectionType.PREFERRED,
        None if topics is None else _requested_partitions(topics),
    )
    results = await context.broker.quorum.run_controller_operation(
        lambda controller, _: controller.elect_leaders(command)
    )
    names = sorted(context.broker.image.topics) if topics is None else _topic_names(topics)
    return _build_response(names, results, ErrorCode.NONE)


def _topic_names(topics: Iterable[ElectLeadersRequest.TopicPartitions]) -> list[str]:
    return [topic.topic for topic in topics]


def _requested_partitions(topics: Iterable[ElectLeadersRequest.TopicPartitions]) -> tuple[tuple[str, int], ...]:
    return tuple((topic.topic, number) for topic in topics for number in topic.partitions)


def _build_response(names: Iterable[str], results: Iterable[ElectionResult], code: ErrorCode) -> Shape:
    topics: dict[str, list[Shape]] = {name: [] for name in names}
    for result in results:
        topics.setdefault(result.topic, []).append(
            {"partition_id": result.partition, "error_code": result.error, "error_message": result.message}
        )
    return {
        "error_code": code,
        "replica_election_results": [
            {"topic": topic, "partition_result": partitions} for topic, partitions in topics.items()
        ],
    }
