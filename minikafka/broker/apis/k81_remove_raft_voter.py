"""RemoveRaftVoter (api key 81).

Behaviour
    The leader of the metadata quorum removes a voter, and responds when that is committed; if
    it removed itself, it then resigns. Other brokers forward the request.
    REQUEST_TIMED_OUT means that another change or the leader's first record is not committed
    yet; VOTER_NOT_FOUND that no voter has this id and directory id; UNSUPPORTED_VERSION that
    the voters are fixed by config.

Versions
    0   KIP-853
"""

from minikafka.broker.apis.registry import api_handler, error_message_response
from minikafka.broker.context import RequestContext
from minikafka.broker.quorum.quorum_messages import check_cluster_id
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.quorum.voter_changes import remove_voter
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import RemoveRaftVoterRequest


@api_handler(ApiKey.REMOVE_RAFT_VOTER, controller=True, on_error=error_message_response)
async def handle_remove_raft_voter(request: RemoveRaftVoterRequest, context: RequestContext) -> Shape:
    """Remove a voter."""
    context.require_permission(Operation.ALTER, ResourceType.CLUSTER, CLUSTER_NAME)
    broker = context.broker
    check_cluster_id(request, broker.cluster_id)
    directory_id = request.voter_directory_id or ZERO_ID
    if request.voter_id < 0 or directory_id == ZERO_ID:
        raise KafkaError(ErrorCode.INVALID_REQUEST, "Remove voter request didn't include a valid voter")
    broker.quorum.machine.check_voters_may_change("removing")
    deadline_ms = broker.clock.monotonic_ms() + broker.config.request_timeout_ms
    await broker.quorum.change_voters(lambda voters: remove_voter(voters, request.voter_id, directory_id), deadline_ms)
    return {"error_code": ErrorCode.NONE, "error_message": None}
