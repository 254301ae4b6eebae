"""Builds the requests of the metadata quorum, and reads their fields.

Each message is about one partition, that of the metadata log. Counterpart:
org.apache.kafka.raft.RaftUtil.
"""

from collections.abc import Sequence
from typing import Any

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC, NO_LEADER, ZERO_ID, BrokerId
from minikafka.core.quorum.election import LogEnd, VoteAnswer, VoteRequest
from minikafka.core.quorum.leading import ReplicaKey
from minikafka.core.quorum.machine import QuorumMachine
from minikafka.core.quorum.snapshots import SnapshotId
from minikafka.core.quorum.voters import Voter
from minikafka.core.wire.shapes import Shape, build_request, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire import request_types as wire

type _ClusterRequest = (
    wire.VoteRequest
    | wire.BeginQuorumEpochRequest
    | wire.EndQuorumEpochRequest
    | wire.FetchSnapshotRequest
    | wire.AddRaftVoterRequest
    | wire.RemoveRaftVoterRequest
    | wire.UpdateRaftVoterRequest
)


VOTE_VERSION = 2
BEGIN_EPOCH_VERSION = 1
END_EPOCH_VERSION = 1
FETCH_SNAPSHOT_VERSION = 1
_PARTITION = 0


def build_vote_request(cluster_id: str, voter: Voter, request: VoteRequest) -> Any:
    """Return the Vote request for one voter."""
    partition = {
        "partition_index": _PARTITION,
        "replica_epoch": request.epoch,
        "replica_id": request.candidate_id,
        "replica_directory_id": request.candidate_directory_id,
        "voter_directory_id": voter.directory_id,
        # Kafka sends epoch 0 for an empty log.
        "last_offset_epoch": max(0, request.log_end.epoch),
        "last_offset": request.log_end.offset,
        "pre_vote": request.pre_vote,
    }
    shape = {"cluster_id": cluster_id, "voter_id": voter.voter_id, "topics": _wrap_in_metadata_topic(partition)}
    return build_request(ApiKey.VOTE, VOTE_VERSION, shape)


def parse_vote_request(partition: wire.VoteRequest.PartitionData) -> VoteRequest:
    """Return the content of a Vote request of any version."""
    epoch = partition.last_offset_epoch if partition.last_offset else -1
    return VoteRequest(
        partition.replica_epoch,
        partition.replica_id,
        LogEnd(epoch, partition.last_offset),
        field_or_default(partition, "pre_vote", False),
        field_or_default(partition, "replica_directory_id", None) or ZERO_ID,
    )


def parse_vote_response(response: Any) -> VoteAnswer:
    """Return the content of a Vote response; raise KafkaError if the whole request failed.

    A response with FENCED_LEADER_EPOCH has content, too: a node that was removed from the
    voters learns of new leaders in no other way.
    """
    partition = _partition_or_raise(response)
    return VoteAnswer(partition.leader_epoch, partition.leader_id, bool(partition.vote_granted))


def build_begin_epoch_request(cluster_id: str, voter: Voter, leader: BrokerId, epoch: int) -> Any:
    """Return the BeginQuorumEpoch request for one voter."""
    partition = {
        "partition_index": _PARTITION,
        "voter_directory_id": voter.directory_id,
        "leader_id": leader,
        "leader_epoch": epoch,
    }
    shape = {
        "cluster_id": cluster_id,
        "voter_id": voter.voter_id,
        "topics": _wrap_in_metadata_topic(partition),
        "leader_endpoints": [],
    }
    return build_request(ApiKey.BEGIN_QUORUM_EPOCH, BEGIN_EPOCH_VERSION, shape)


def build_end_epoch_request(cluster_id: str, leader: BrokerId, epoch: int, preferred: Sequence[Voter]) -> Any:
    """Return the EndQuorumEpoch request, which is the same for every voter."""
    partition = {
        "partition_index": _PARTITION,
        "leader_id": leader,
        "leader_epoch": epoch,
        "preferred_candidates": [
            {"candidate_id": voter.voter_id, "candidate_directory_id": voter.directory_id} for voter in preferred
        ],
    }
    shape = {"cluster_id": cluster_id, "topics": _wrap_in_metadata_topic(partition), "leader_endpoints": []}
    return build_request(ApiKey.END_QUORUM_EPOCH, END_EPOCH_VERSION, shape)


def build_fetch_snapshot_request(
    cluster_id: str, replica: ReplicaKey, epoch: int, snapshot: SnapshotId, position: int, max_bytes: int
) -> Any:
    """Return the FetchSnapshot request for the piece that starts at `position`."""
    partition = {
        "partition": _PARTITION,
        "current_leader_epoch": epoch,
        "snapshot_id": {"end_offset": snapshot.end_offset, "epoch": snapshot.epoch},
        "position": position,
        "replica_directory_id": replica[1],
    }
    shape = {
        "cluster_id": cluster_id,
        "replica_id": replica[0],
        "max_bytes": max_bytes,
        "topics": [{"name": CLUSTER_METADATA_TOPIC, "partitions": [partition]}],
    }
    return build_request(ApiKey.FETCH_SNAPSHOT, FETCH_SNAPSHOT_VERSION, shape)


def parse_snapshot_chunk(response: Any) -> Any:
    """Return the partition of a FetchSnapshot response; raise KafkaError if the request failed."""
    _raise_if_error(response)
    if len(response.topics) != 1 or len(response.topics[0].partitions) != 1:
        raise KafkaError(ErrorCode.INVALID_REQUEST, "the quorum has one partition")
    partition = response.topics[0].partitions[0]
    _raise_if_error(partition)
    return partition


def parse_leader_and_epoch(response: Any) -> tuple[BrokerId, int]:
    """Return the leader and epoch in a response to BeginQuorumEpoch or EndQuorumEpoch."""
    partition = _partition_or_raise(response)
    return partition.leader_id, partition.leader_epoch


def extract_metadata_partition(message: Any) -> Any:
    """Return the partition of the metadata log in a request or response.

    Raises:
        KafkaError: INVALID_REQUEST, the message names another partition.
    """
    if len(message.topics) != 1 or len(message.topics[0].partitions) != 1:
        raise KafkaError(ErrorCode.INVALID_REQUEST, "the quorum has one partition")
    topic = message.topics[0]
    partition = message.topics[0].partitions[0]
    if topic.topic_name != CLUSTER_METADATA_TOPIC or partition.partition_index != _PARTITION:
        raise KafkaError(ErrorCode.INVALID_REQUEST, "the quorum is that of the metadata log")
    return partition


def _partition_or_raise(response: Any) -> Any:
    """Return the partition in a response; raise the KafkaError in it, except FENCED_LEADER_EPOCH."""
    _raise_if_error(response)
    partition = extract_metadata_partition(response)
    if partition.error_code.value != ErrorCode.FENCED_LEADER_EPOCH:
        _raise_if_error(partition)
    return partition


def _raise_if_error(response: Any) -> None:
    if response.error_code.value:
        raise KafkaError(ErrorCode(int(response.error_code.value)))


def check_cluster_id(request: _ClusterRequest, cluster_id: str) -> None:
    """Raise KafkaError INCONSISTENT_CLUSTER_ID if the request names another cluster."""
    if request.cluster_id not in (None, cluster_id):
        raise KafkaError(ErrorCode.INCONSISTENT_CLUSTER_ID, "The request is for another cluster.")


def is_addressed_to_voter(
    request: wire.VoteRequest | wire.BeginQuorumEpochRequest,
    partition: wire.VoteRequest.PartitionData | wire.BeginQuorumEpochRequest.PartitionData,
    machine: QuorumMachine,
) -> bool:
    """Return True if a request names this voter and its disk, or no voter (KIP-853)."""
    voter_id = field_or_default(request, "voter_id", NO_LEADER)
    directory_id = field_or_default(partition, "voter_directory_id", None) or ZERO_ID
    own = (machine.node_id, machine.directory_id)
    return voter_id == NO_LEADER or Voter(voter_id, directory_id).has_identity(*own)


def build_quorum_response(
    epoch: int, leader: BrokerId = NO_LEADER, error: ErrorCode = ErrorCode.NONE, **more: object
) -> Shape:
    """Return the shape of a response of the quorum: the leader, its epoch, and `more`."""
    partition = {"partition_index": _PARTITION, "error_code": error, "leader_id": leader, "leader_epoch": epoch, **more}
    return {"error_code": ErrorCode.NONE, "topics": _wrap_in_metadata_topic(partition)}


def _wrap_in_metadata_topic(partition: Shape) -> list[Shape]:
    return [{"topic_name": CLUSTER_METADATA_TOPIC, "partitions": [partition]}]
