"""LeaveGroup (api key 13).

Behaviour
    Removes members, after which the others rebalance at once. An administrator removes static
    members by their instance id alone.

Versions
    3   several members, each with an error of its own (KIP-345)
    4   flexible
    5   reason (KIP-800), which events and reports show
"""

from minikafka.broker.apis.group_requests import check_group_id
from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.context import RequestContext
from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups.group_commands import REASON_CHARACTERS_MAX, LeaveGroup, LeavingMember
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import LeaveGroupRequest


@api_handler(ApiKey.LEAVE_GROUP, on_error=error_code_response)
def handle_leave_group(request: LeaveGroupRequest, context: RequestContext) -> Deferred[Shape]:
    """Remove members from a group."""
    context.require_permission(Operation.READ, ResourceType.GROUP, request.group_id)
    check_group_id(request.group_id)
    many = context.api_version >= 3
    members = (
        tuple(LeavingMember(member.member_id, member.group_instance_id) for member in request.members)
        if many
        else (LeavingMember(request.member_id),)
    )
    reason = field_or_default(request.members[0], "reason", None) if many and members else None
    command = LeaveGroup(request.group_id, members, reason[:REASON_CHARACTERS_MAX] if reason else None)

    def build_response(errors: tuple[ErrorCode, ...]) -> Shape:
        for member, error in zip(members, errors, strict=True):
            if error is ErrorCode.NONE:
                key = request.group_id, member.member_id
                context.broker.clients.on_left(
                    context.connection_record_id, context.client_id, key, command.reason or ""
                )
        if not many:
            return {"error_code": errors[0]}
        return {
            "error_code": ErrorCode.NONE,
            "members": [
                {**member._asdict(), "error_code": error} for member, error in zip(members, errors, strict=True)
            ],
        }

    answer = context.broker.groups.run_write_operation(
        request.group_id, lambda coordinator, now: coordinator.leave_group(command, now)
    )
    return map_deferred(answer, build_response)
