"""ShareGroupDescribe (api key 77).

Behaviour
    Each group has its own error; a group that does not exist or has another type is
    GROUP_ID_NOT_FOUND. The assignments of members omit deleted topics. UNSUPPORTED_VERSION
    unless the feature `share.version` enables share groups.

Versions
    1   share groups (KIP-932); only Kafka 4.0 had version 0
"""

from minikafka.broker.apis.group_requests import describe_groups, group_describe_error_response
from minikafka.broker.apis.registry import api_handler
from minikafka.broker.apis.share_requests import require_share_groups_enabled
from minikafka.broker.context import RequestContext
from minikafka.core.groups.group_coordinator import GroupCoordinator
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ShareGroupDescribeRequest


@api_handler(ApiKey.SHARE_GROUP_DESCRIBE, on_error=group_describe_error_response)
def handle_share_group_describe(request: ShareGroupDescribeRequest, context: RequestContext) -> Shape:
    """Return the state and the members of share groups."""
    require_share_groups_enabled(context)
    return describe_groups(request, context, GroupCoordinator.describe_share_group)
