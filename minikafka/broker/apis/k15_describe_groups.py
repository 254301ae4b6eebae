"""DescribeGroups (api key 15).

Behaviour
    Each group has its own error. Subscriptions and assignments of members are included only
    while the group is stable. An unknown group has the state "Dead".

Versions
    3   authorized operations, if requested (KIP-430)
    4   group.instance.id (KIP-345)
    5   flexible
    6   GROUP_ID_NOT_FOUND for an unknown group (KIP-1043)
"""

from minikafka.broker.apis.permissions import NOT_ASKED, authorized_operations_field, check_permission
from minikafka.broker.apis.registry import api_handler, error_fields
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.group_commands import DescribedGroup
from minikafka.core.groups.state.classic_group import GroupState
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DescribeGroupsRequest


def _error_response(request: DescribeGroupsRequest, error: KafkaError, version: int) -> Shape:
    return {"groups": [_group_result(DescribedGroup(group_id, ""), NOT_ASKED, error) for group_id in request.groups]}


@api_handler(ApiKey.DESCRIBE_GROUPS, on_error=_error_response)
def handle_describe_groups(request: DescribeGroupsRequest, context: RequestContext) -> Shape:
    """Describe groups and their members."""
    is_requested = field_or_default(request, "include_authorized_operations", False)
    return {
        "groups": [_describe_group(group_id, context, include_operations=is_requested) for group_id in request.groups]
    }


def _describe_group(group_id: str, context: RequestContext, *, include_operations: bool) -> Shape:
    """Describe a group.

    Args:
        include_operations: True if the client requested its authorized operations.
    """
    operations = authorized_operations_field(context, ResourceType.GROUP, group_id, is_requested=include_operations)
    try:
        check_permission(context, Operation.DESCRIBE, ResourceType.GROUP, group_id)
        group = context.broker.groups.runner_for(group_id).run_read_operation(
            lambda coordinator: coordinator.describe_group(group_id)
        )
    except KafkaError as error:
        if error.code != ErrorCode.GROUP_ID_NOT_FOUND:
            return _group_result(DescribedGroup(group_id, ""), NOT_ASKED, error)
        dead = DescribedGroup(group_id, GroupState.DEAD.value)
        if context.api_version >= 6:
            return _group_result(dead, NOT_ASKED, error)
        return _group_result(dead, operations)
    return _group_result(group, operations)


def _group_result(group: DescribedGroup, operations: int, error: KafkaError | None = None) -> Shape:
    return {
        **error_fields(error),
        "group_id": group.group_id,
        "group_state": group.state,
        "protocol_type": group.protocol_type,
        "protocol_data": group.protocol_data,
        "members": [
            {
                "member_id": member.member_id,
                "group_instance_id": member.group_instance_id,
                "client_id": member.client_id,
                "client_host": member.client_host,
                "member_metadata": member.metadata,
                "member_assignment": member.assignment,
            }
            for member in group.members
        ],
        "authorized_operations": operations,
    }
