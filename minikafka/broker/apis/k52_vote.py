"""Vote (api key 52), from a candidate for the leadership of the metadata quorum.

Behaviour
    Grants at most one vote per epoch, and only to a candidate whose log is complete; the vote
    is durable before the response. A pre-vote changes no state, and is rejected while this node
    has a leader. The response has this node's current leader and epoch. If the last epoch
    in the candidate's log is not below the epoch of the candidacy, the request is invalid:
    INVALID_REQUEST.

Versions
    0   KIP-595
    1   directory ids of the candidate and of the voter (KIP-853)
    2   pre-votes (KIP-996)

Not done
    DIVERGENCE(quorum-addresses): endpoints of the leader, because voters already have each
    other's endpoints.
"""

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.context import RequestContext
from minikafka.broker.quorum.quorum_messages import (
    build_quorum_response,
    check_cluster_id,
    extract_metadata_partition,
    is_addressed_to_voter,
    parse_vote_request,
)
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import VoteRequest


@api_handler(ApiKey.VOTE, on_error=error_code_response)
def handle_vote(request: VoteRequest, context: RequestContext) -> Shape:
    """Grant or reject a vote."""
    quorum = context.broker.quorum
    check_cluster_id(request, context.broker.cluster_id)
    partition: VoteRequest.PartitionData = extract_metadata_partition(request)
    candidacy = parse_vote_request(partition)
    error = ErrorCode.NONE
    if not _has_valid_last_offset_and_epoch(partition, pre_vote=candidacy.pre_vote):
        error = ErrorCode.INVALID_REQUEST
    elif candidacy.epoch < quorum.machine.epoch:
        error = ErrorCode.FENCED_LEADER_EPOCH
    elif not is_addressed_to_voter(request, partition, quorum.machine):
        error = ErrorCode.INVALID_VOTER_KEY
    if error is not ErrorCode.NONE:
        return build_quorum_response(quorum.machine.epoch, quorum.machine.leader_id, error, vote_granted=False)
    answer = quorum.handle_vote_request(candidacy)
    return build_quorum_response(answer.epoch, answer.leader_id, vote_granted=answer.granted)


def _has_valid_last_offset_and_epoch(partition: VoteRequest.PartitionData, *, pre_vote: bool) -> bool:
    """Return True if a candidate of this epoch can have the log end that it reports."""
    log_epoch = partition.last_offset_epoch
    epoch = partition.replica_epoch
    is_earlier = log_epoch <= epoch if pre_vote else log_epoch < epoch
    return bool(is_earlier and partition.last_offset >= 0 and log_epoch >= 0)
