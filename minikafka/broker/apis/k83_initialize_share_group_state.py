"""InitializeShareGroupState (api key 83).

Behaviour
    The group coordinator creates the state of a share-partition, or resets it in a later state
    epoch. An earlier state epoch is FENCED_STATE_EPOCH.

Versions
    0   share groups (KIP-932)
"""

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.apis.share_state_requests import error_response_builder, handle_share_state_request
from minikafka.broker.context import RequestContext
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import InitializeShareGroupStateRequest


@api_handler(ApiKey.INITIALIZE_SHARE_GROUP_STATE, on_error=error_response_builder({}))
async def handle_initialize_share_group_state(
    request: InitializeShareGroupStateRequest, context: RequestContext
) -> Shape:
    """Create or reset the states of share-partitions."""
    return await handle_share_state_request(
        request,
        context,
        lambda coordinator, key, partition, now: coordinator.initialize_state(
            key, partition.state_epoch, partition.start_offset, now
        ),
    )
