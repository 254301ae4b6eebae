"""DeleteGroups (api key 42).

Behaviour
    Deletes groups without members, and their offsets. Each group has its own error (KIP-229).
    The share coordinators delete the state of a share group first (KIP-932).

Versions
    2   flexible
    3   error messages, which only streams groups have
"""

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.context import RequestContext
from minikafka.broker.purgatory import wait_for
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DeleteGroupsRequest


def _error_response(request: DeleteGroupsRequest, error: KafkaError, version: int) -> Shape:
    return {
        "results": [
            {"group_id": group_id, "error_code": error.code} for group_id in dict.fromkeys(request.groups_names)
        ]
    }


@api_handler(ApiKey.DELETE_GROUPS, on_error=_error_response)
async def handle_delete_groups(request: DeleteGroupsRequest, context: RequestContext) -> Shape:
    """Delete groups and their offsets."""
    results = [
        {"group_id": group_id, "error_code": await _delete_group(group_id, context)}
        for group_id in dict.fromkeys(request.groups_names)
    ]
    return {"results": results}


async def _delete_group(group_id: str, context: RequestContext) -> ErrorCode:
    try:
        context.require_permission(Operation.DELETE, ResourceType.GROUP, group_id)
        await context.broker.share_groups.delete_state(group_id)
        [(_, error)] = await wait_for(
            context.broker.groups.run_write_operation(
                group_id, lambda coordinator, now: coordinator.delete_groups((group_id,))
            )
        )
    except KafkaError as refusal:
        return refusal.code
    if error is ErrorCode.NONE:
        context.broker.clients.ledger.delete_group(group_id)
    return error
