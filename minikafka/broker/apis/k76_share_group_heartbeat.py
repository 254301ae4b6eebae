"""ShareGroupHeartbeat (api key 76).

Behaviour
    Epoch 0 joins a share group, -1 leaves it, other epochs extend the session. The response has
    the member's epoch and, if it has changed, the assignment. Only partitions with initialized
    share state are assigned, so the first assignment is empty.
    UNSUPPORTED_VERSION unless the feature `share.version` enables share groups.

Versions
    1   share groups (KIP-932); only Kafka 4.0 had version 0
"""

from minikafka.broker.apis.group_requests import (
    build_heartbeat_response,
    check_can_describe_topics,
    format_client_host,
    report_share_or_streams_heartbeat,
    track_member_connection,
)
from minikafka.broker.apis.permissions import check_permission
from minikafka.broker.apis.registry import api_handler, error_message_response
from minikafka.broker.apis.share_requests import MEMBER_ID_MAX, require_share_groups_enabled
from minikafka.broker.context import RequestContext
from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.group_commands import ShareHeartbeat, ShareHeartbeatAnswer
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ShareGroupHeartbeatRequest


@api_handler(ApiKey.SHARE_GROUP_HEARTBEAT, on_error=error_message_response)
def handle_share_group_heartbeat(request: ShareGroupHeartbeatRequest, context: RequestContext) -> Deferred[Shape]:
    """Add a member to its group, extend its session, or remove it."""
    require_share_groups_enabled(context)
    check_permission(context, Operation.READ, ResourceType.GROUP, request.group_id)
    if not request.member_id or len(request.member_id) > MEMBER_ID_MAX:
        raise KafkaError(ErrorCode.INVALID_REQUEST)
    check_can_describe_topics(context, request.subscribed_topic_names)
    track_member_connection(context, request.group_id, request.member_id)
    names = request.subscribed_topic_names
    command = ShareHeartbeat(
        request.group_id,
        request.member_id,
        request.member_epoch,
        request.rack_id,
        None if names is None else tuple(names),
        context.client_id or "",
        format_client_host(context),
    )

    def on_answered(answer: ShareHeartbeatAnswer) -> Shape:
        report_share_or_streams_heartbeat(context, (request.group_id, request.member_id), request.member_epoch)
        return build_heartbeat_response(answer)

    return map_deferred(context.broker.share_groups.handle_heartbeat(command), on_answered)
