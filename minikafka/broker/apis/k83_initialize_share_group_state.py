"""InitializeShareGroupState (api key 83).

Behaviour
    The group coordinator creates the state of a share-partition, or resets it in a later state
    epoch. An earlier state epoch is FENCED_STATE_EPOCH.

Versions
    0   share groups (KIP-932)
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from minikafka.broker.apis.registry import api
from minikafka.broker.apis.share_state_requests import answer_each, refusing
from minikafka.broker.context import RequestContext
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey

if TYPE_CHECKING:
    from minikafka.core.wire.request_types import InitializeShareGroupStateRequest


@api(ApiKey.INITIALIZE_SHARE_GROUP_STATE, on_error=refusing({}))
async def initialize_share_group_state(
    request: InitializeShareGroupStateRequest, context: RequestContext
) -> Shape:
    """Create or reset the states of share-partitions."""
    return await answer_each(
        request,
        context,
        lambda coordinator, key, each, now: coordinator.initialize(
            key, each.state_epoch, each.start_offset, now
        ),
    )
