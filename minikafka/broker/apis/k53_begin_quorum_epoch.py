"""BeginQuorumEpoch (api key 53), from the new leader of the metadata quorum to the voters.

Behaviour
    The voter follows the leader if its epoch is current or newer. An older epoch is
    FENCED_LEADER_EPOCH; the response has this node's current leader and epoch. A request
    for another directory id than this node's is INVALID_VOTER_KEY.

Versions
    0   KIP-595
    1   directory ids and endpoints (KIP-853)
"""

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.context import RequestContext
from minikafka.broker.quorum.quorum_messages import (
    build_quorum_response,
    check_cluster_id,
    extract_metadata_partition,
    is_addressed_to_voter,
)
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import BeginQuorumEpochRequest


@api_handler(ApiKey.BEGIN_QUORUM_EPOCH, on_error=error_code_response)
def handle_begin_quorum_epoch(request: BeginQuorumEpochRequest, context: RequestContext) -> Shape:
    """Follow the new leader."""
    quorum = context.broker.quorum
    check_cluster_id(request, context.broker.cluster_id)
    partition: BeginQuorumEpochRequest.PartitionData = extract_metadata_partition(request)
    fenced = partition.leader_epoch < quorum.machine.epoch
    quorum.on_leader_announced(partition.leader_id, partition.leader_epoch)
    error = ErrorCode.FENCED_LEADER_EPOCH if fenced else ErrorCode.NONE
    if not fenced and not is_addressed_to_voter(request, partition, quorum.machine):
        # Like Kafka, follow the leader in spite of this error.
        error = ErrorCode.INVALID_VOTER_KEY
    return build_quorum_response(quorum.machine.epoch, quorum.machine.leader_id, error)
