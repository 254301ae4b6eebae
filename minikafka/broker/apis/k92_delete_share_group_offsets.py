"""DeleteShareGroupOffsets (api key 92).

Behaviour
    Deletes the share state of topics, for a share group without members. Each topic has its own
    error.
    UNSUPPORTED_VERSION unless the feature `share.version` enables share groups.

Versions
    0   share groups (KIP-932)
"""

from minikafka.broker.apis.group_requests import check_group_id
from minikafka.broker.apis.permissions import unauthorized_topics
from minikafka.broker.apis.registry import api_handler, error_fields, error_message_response
from minikafka.broker.apis.share_requests import require_share_groups_enabled
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError, error_with_default_message
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DeleteShareGroupOffsetsRequest

_UNKNOWN = error_with_default_message(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
_REFUSED = error_with_default_message(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
_NOTHING = KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "There is no offset information to delete.")


@api_handler(ApiKey.DELETE_SHARE_GROUP_OFFSETS, on_error=error_message_response)
async def handle_delete_share_group_offsets(request: DeleteShareGroupOffsetsRequest, context: RequestContext) -> Shape:
    """Delete a share group's state of topics."""
    require_share_groups_enabled(context)
    context.require_permission(Operation.DELETE, ResourceType.GROUP, request.group_id)
    check_group_id(request.group_id)
    topics = context.broker.image.topics
    names = [topic.topic_name for topic in request.topics]
    refused = unauthorized_topics(context, Operation.READ, names)
    ids = {name: topics[name].topic_id for name in names if name in topics and name not in refused}
    responses: list[Shape] = []
    if names:
        errors = await context.broker.share_groups.delete_state_of_topics(request.group_id, list(ids.values()))
        for name in names:
            topic_id = ids.get(name, ZERO_ID)
            error = errors.get(topic_id, _NOTHING if name in ids else _UNKNOWN)
            if name in refused:
                error = _REFUSED
            shown_id = topic_id if topic_id in errors else ZERO_ID
            responses.append({"topic_name": name, "topic_id": shown_id, **error_fields(error)})
    return {"error_code": ErrorCode.NONE, "error_message": None, "responses": responses}
