"""AddRaftVoter (api key 80).

Behaviour
    The leader of the metadata quorum waits until an observer has caught up, makes it a voter,
    and responds when that is committed. Other brokers forward the request.
    Only one change can be pending. REQUEST_TIMED_OUT means that another change or the leader's
    first record is not committed yet, or that the observer did not catch up in time.
    DUPLICATE_VOTER means that a voter has this id, with any directory id; UNSUPPORTED_VERSION
    that the voters are fixed by config.

Versions
    0   KIP-853
    1   a client can ask for a response before the change is committed (KIP-1186)

Not done
    The kraft.version that the new voter supports is not checked; every node supports both
    versions.
"""

from minikafka.broker.apis.registry import api_handler, error_message_response
from minikafka.broker.context import RequestContext
from minikafka.broker.purgatory import wait_for
from minikafka.broker.quorum.quorum_messages import check_cluster_id
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.quorum.voter_changes import add_voter, check_can_add_voter
from minikafka.core.quorum.voters import Endpoint, Voter
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape, field_or_default, to_ms
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import AddRaftVoterRequest


@api_handler(ApiKey.ADD_RAFT_VOTER, controller=True, on_error=error_message_response)
async def handle_add_raft_voter(request: AddRaftVoterRequest, context: RequestContext) -> Shape:
    """Make an observer a voter."""
    context.require_permission(Operation.ALTER, ResourceType.CLUSTER, CLUSTER_NAME)
    broker = context.broker
    quorum = broker.quorum
    clock = broker.clock
    check_cluster_id(request, broker.cluster_id)
    directory_id = request.voter_directory_id or ZERO_ID
    if request.voter_id < 0 or not request.listeners or directory_id == ZERO_ID:
        raise KafkaError(ErrorCode.INVALID_REQUEST, "A voter needs an id, a directory id and a listener.")
    endpoints = tuple(Endpoint(listener.name, listener.host, listener.port) for listener in request.listeners)
    voter = Voter(request.voter_id, directory_id, endpoints)
    machine = quorum.machine
    machine.check_voters_may_change("adding")
    check_can_add_voter(machine.voter_set, voter)
    deadline_ms = clock.monotonic_ms() + max(0, to_ms(request.timeout))

    def has_new_voter_caught_up() -> bool:
        leadership = machine.leadership
        return leadership is None or leadership.has_caught_up((voter.voter_id, directory_id))

    waits_for = [quorum.fetched, context.broker.metadata.controller_changed]
    await wait_for(broker.purgatory.wait_until(has_new_voter_caught_up, waits_for, deadline_ms))
    if not has_new_voter_caught_up():
        raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, f"Node {voter.voter_id} has not caught up in time.")
    await quorum.change_voters(
        lambda voters: add_voter(voters, voter),
        deadline_ms,
        until_committed=field_or_default(request, "ack_when_committed", True),
    )
    return {"error_code": ErrorCode.NONE, "error_message": None}
