"""Heartbeat (api key 12).

Behaviour
    Restarts the member's session timeout. REBALANCE_IN_PROGRESS asks the member to join again.
    While the coordinator loads the group, every heartbeat succeeds.

Versions
    3   group.instance.id (KIP-345)
    4   flexible
"""

from minikafka.broker.apis.group_requests import check_group_id, report_unknown_assignment, track_member_connection
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.group_commands import Heartbeat
from minikafka.core.groups.group_coordinator import GroupCoordinator
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import HeartbeatRequest


def _error_response(request: HeartbeatRequest, error: KafkaError, version: int) -> Shape:
    loading = error.code == ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    return {"error_code": ErrorCode.NONE if loading else error.code}


@api_handler(ApiKey.HEARTBEAT, on_error=_error_response)
def handle_heartbeat(request: HeartbeatRequest, context: RequestContext) -> Deferred[Shape]:
    """Extend a member's session."""
    context.require_permission(Operation.READ, ResourceType.GROUP, request.group_id)
    check_group_id(request.group_id)
    track_member_connection(context, request.group_id, request.member_id)
    command = Heartbeat(
        request.group_id, request.generation_id, request.member_id, field_or_default(request, "group_instance_id", None)
    )

    def heartbeat(coordinator: GroupCoordinator, now: Moment) -> Decision[ErrorCode]:
        report_unknown_assignment(context, (request.group_id, request.member_id), coordinator)
        return coordinator.heartbeat(command, now)

    answer = context.broker.groups.run_write_operation(request.group_id, heartbeat)
    return map_deferred(answer, lambda code: {"error_code": code})
