"""ListGroups (api key 16).

Behaviour
    Returns the groups that this broker coordinates: clients ask every broker. Filters are
    case-insensitive.

Versions
    3   flexible
    4   states, and a filter for them (KIP-518)
    5   types, and a filter for them (KIP-848)
"""

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups.group_commands import ListedGroup
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ListGroupsRequest


@api_handler(ApiKey.LIST_GROUPS, on_error=error_code_response)
def handle_list_groups(request: ListGroupsRequest, context: RequestContext) -> Shape:
    """Return the groups that this broker coordinates and the client may describe."""
    states = [state.strip().lower() for state in field_or_default(request, "states_filter", ())]
    types = [group_type.strip().lower() for group_type in field_or_default(request, "types_filter", ())]
    sees_all = context.is_authorized(Operation.DESCRIBE, ResourceType.CLUSTER, CLUSTER_NAME)
    groups: list[ListedGroup] = []
    for partition in context.broker.groups.all_runners():
        groups += partition.run_read_operation(lambda coordinator: coordinator.list_groups())
    return {
        "error_code": ErrorCode.NONE,
        "groups": [
            {
                "group_id": group.group_id,
                "protocol_type": group.protocol_type,
                "group_state": group.state,
                "group_type": group.group_type,
            }
            for group in groups
            if (not states or group.state.lower() in states)
            and (not types or group.group_type in types)
            and (sees_all or context.is_authorized(Operation.DESCRIBE, ResourceType.GROUP, group.group_id))
        ],
    }
