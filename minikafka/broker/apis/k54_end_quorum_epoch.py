"""EndQuorumEpoch (api key 54), from a leader of the metadata quorum that resigns.

Behaviour
    Starts an election without waiting for a timeout: the first preferred candidate becomes a
    candidate at once, the others each a little later. An older epoch is FENCED_LEADER_EPOCH.

Versions
    0   KIP-595; preferred successors without directory ids
    1   directory ids and endpoints (KIP-853)
"""

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.context import RequestContext
from minikafka.broker.quorum.quorum_messages import build_quorum_response, check_cluster_id, extract_metadata_partition
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import EndQuorumEpochRequest


@api_handler(ApiKey.END_QUORUM_EPOCH, on_error=error_code_response)
def handle_end_quorum_epoch(request: EndQuorumEpochRequest, context: RequestContext) -> Shape:
    """Start an election soon."""
    quorum = context.broker.quorum
    check_cluster_id(request, context.broker.cluster_id)
    partition: EndQuorumEpochRequest.PartitionData = extract_metadata_partition(request)
    preferred = tuple(field_or_default(partition, "preferred_successors", ())) or tuple(
        candidate.candidate_id for candidate in field_or_default(partition, "preferred_candidates", ())
    )
    fenced = partition.leader_epoch < quorum.machine.epoch
    quorum.on_end_epoch(partition.leader_id, partition.leader_epoch, preferred)
    error = ErrorCode.FENCED_LEADER_EPOCH if fenced else ErrorCode.NONE
    return build_quorum_response(quorum.machine.epoch, quorum.machine.leader_id, error)
