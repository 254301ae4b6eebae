"""UpdateRaftVoter (api key 82), from a voter whose address has changed.

Behaviour
    The leader of the metadata quorum stores the voter's endpoints, and responds when that is
    committed. An epoch other than the leader's is FENCED_LEADER_EPOCH or UNKNOWN_LEADER_EPOCH;
    the other errors are those of RemoveRaftVoter.

Versions
    0   KIP-853

Not done
    Voters of minikafka do not send it, because brokers get addresses from registrations.
"""

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.context import RequestContext
from minikafka.broker.quorum.quorum_messages import check_cluster_id
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.quorum.voter_changes import update_voter
from minikafka.core.quorum.voters import Endpoint, Voter
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import UpdateRaftVoterRequest


@api_handler(ApiKey.UPDATE_RAFT_VOTER, on_error=error_code_response)
async def handle_update_raft_voter(request: UpdateRaftVoterRequest, context: RequestContext) -> Shape:
    """Store a voter's endpoints. The response has the leader, even after an error."""
    error = ErrorCode.NONE
    try:
        await _update_endpoints(request, context)
    except KafkaError as refused:
        error = refused.code
    broker = context.broker
    machine = broker.quorum.machine
    leader = broker.image.brokers.get(machine.leader_id)
    # DIVERGENCE(quorum-addresses): the response has the leader's listener for clients.
    current_leader = {
        "leader_id": machine.leader_id,
        "leader_epoch": machine.epoch,
        "host": "" if leader is None else leader.host,
        "port": 0 if leader is None else leader.port,
    }
    return {"error_code": error, "current_leader": current_leader}


async def _update_endpoints(request: UpdateRaftVoterRequest, context: RequestContext) -> None:
    broker = context.broker
    machine = broker.quorum.machine
    check_cluster_id(request, broker.cluster_id)
    if not machine.is_leader:
        raise KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    if request.current_leader_epoch != machine.epoch:
        behind = request.current_leader_epoch < machine.epoch
        raise KafkaError(ErrorCode.FENCED_LEADER_EPOCH if behind else ErrorCode.UNKNOWN_LEADER_EPOCH)
    if request.voter_id < 0 or not request.listeners:
        raise KafkaError(ErrorCode.INVALID_REQUEST)
    endpoints = tuple(Endpoint(listener.name, listener.host, listener.port) for listener in request.listeners)
    voter = Voter(request.voter_id, request.voter_directory_id or ZERO_ID, endpoints)
    deadline_ms = broker.clock.monotonic_ms() + broker.config.request_timeout_ms
    await broker.quorum.change_voters(lambda voters: update_voter(voters, voter), deadline_ms)
