"""ReadShareGroupStateSummary (api key 87).

Behaviour
    The group coordinator reads the start offset of a share-partition; -1 if it has none yet.
    From version 1 on it gets the number of finished records after the start offset as well.
    Unlike ReadShareGroupState, this fences no leader.

Versions
    0   share groups (KIP-932)
    1   how many records are finished (KIP-1226)
"""

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.apis.share_state_requests import error_response_builder, handle_share_state_request
from minikafka.broker.context import RequestContext
from minikafka.core.shares.share_state_records import StoredShareState
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import ReadShareGroupStateSummaryRequest

_BLANK = frozendict({"state_epoch": 0, "leader_epoch": 0, "start_offset": 0, "delivery_complete_count": -1})


@api_handler(ApiKey.READ_SHARE_GROUP_STATE_SUMMARY, on_error=error_response_builder(_BLANK))
async def handle_read_share_group_state_summary(
    request: ReadShareGroupStateSummaryRequest, context: RequestContext
) -> Shape:
    """Return the start offsets of share-partitions."""
    return await handle_share_state_request(
        request,
        context,
        lambda coordinator, key, partition, now: coordinator.read_state_summary(key),
        _summary_fields,
        _BLANK,
    )


def _summary_fields(state: StoredShareState | None) -> Shape:
    if state is None:
        return {**_BLANK, "start_offset": -1}
    return {
        "state_epoch": state.state_epoch,
        "leader_epoch": state.leader_epoch,
        "start_offset": state.start_offset,
        "delivery_complete_count": state.complete_count,
    }
