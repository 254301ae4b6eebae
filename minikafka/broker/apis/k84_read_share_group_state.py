"""ReadShareGroupState (api key 84).

Behaviour
    A new partition leader reads the state of its share-partitions. Leaders of earlier epochs
    are fenced from then on.

Versions
    0   share groups (KIP-932)
"""

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.apis.share_state_requests import error_response_builder, handle_share_state_request
from minikafka.broker.context import RequestContext
from minikafka.broker.shares.persister import state_batch_fields
from minikafka.core.shares.share_state_records import StoredShareState
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ReadShareGroupStateRequest

_BLANK = frozendict({"state_epoch": 0, "start_offset": 0, "state_batches": ()})


@api_handler(ApiKey.READ_SHARE_GROUP_STATE, on_error=error_response_builder(_BLANK))
async def handle_read_share_group_state(request: ReadShareGroupStateRequest, context: RequestContext) -> Shape:
    """Return the states of share-partitions to their leader."""
    return await handle_share_state_request(
        request,
        context,
        lambda coordinator, key, partition, now: coordinator.read_state(key, partition.leader_epoch, now),
        _state_fields,
        _BLANK,
    )


def _state_fields(state: StoredShareState) -> Shape:
    return {
        "state_epoch": state.state_epoch,
        "start_offset": state.start_offset,
        "state_batches": state_batch_fields(state.batches),
    }
