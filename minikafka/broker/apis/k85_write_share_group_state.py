"""WriteShareGroupState (api key 85).

Behaviour
    A partition leader stores new states of records. FENCED_LEADER_EPOCH means that a later
    leader has read the state; FENCED_STATE_EPOCH that the state was reset.

Versions
    0   share groups (KIP-932)
    1   how many records are finished (KIP-1226)
"""

from minikafka.broker.apis.registry import api_handler
from minikafka.broker.apis.share_state_requests import error_response_builder, handle_share_state_request
from minikafka.broker.context import RequestContext
from minikafka.broker.shares.persister import parse_state_batches
from minikafka.core.shares.share_coordinator import WriteShareState
from minikafka.core.shares.share_state_records import ShareKey
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import WriteShareGroupStateRequest


@api_handler(ApiKey.WRITE_SHARE_GROUP_STATE, on_error=error_response_builder({}))
async def handle_write_share_group_state(request: WriteShareGroupStateRequest, context: RequestContext) -> Shape:
    """Store the states of share-partitions."""
    return await handle_share_state_request(
        request,
        context,
        lambda coordinator, key, partition, now: coordinator.write_state(_parse_write_command(key, partition), now),
    )


def _parse_write_command(key: ShareKey, partition: WriteShareGroupStateRequest.PartitionData) -> WriteShareState:
    return WriteShareState(
        key,
        partition.state_epoch,
        partition.leader_epoch,
        partition.start_offset,
        parse_state_batches(partition),
        field_or_default(partition, "delivery_complete_count", -1),
    )
