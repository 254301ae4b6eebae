"""DeleteShareGroupState (api key 86).

Behaviour
    The group coordinator deletes the state of a share-partition; if there is none, that is no
    error.

Versions
    0   share groups (KIP-932)
"""

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.apis.share_state_requests import error_response_builder, handle_share_state_request
from minikafka.broker.context import RequestContext
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DeleteShareGroupStateRequest


@api_handler(ApiKey.DELETE_SHARE_GROUP_STATE, on_error=error_response_builder({}))
async def handle_delete_share_group_state(request: DeleteShareGroupStateRequest, context: RequestContext) -> Shape:
    """Delete the states of share-partitions."""
    return await handle_share_state_request(
        request, context, lambda coordinator, key, partition, now: coordinator.delete_state(key)
    )
