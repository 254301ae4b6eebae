"""FetchSnapshot (api key 59), from a node whose log ends before the start of the leader's log.

Behaviour
    Returns a part of a snapshot from `position` on, and the total size. SNAPSHOT_NOT_FOUND
    means that a later snapshot has replaced this one; the response to the next Fetch names it.
    Only the leader has snapshots to send; other nodes respond with the leader's id.

Versions
    0   KIP-630
    1   directory id of the replica (KIP-853)
"""

from minikafka.broker.apis.registry import api_handler, error_code_response
from minikafka.broker.broker import Broker
from minikafka.broker.context import RequestContext
from minikafka.broker.quorum.quorum_messages import check_cluster_id
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC, ZERO_ID
from minikafka.core.quorum.machine import QuorumMachine
from minikafka.core.quorum.snapshots import SnapshotId
from minikafka.core.wire.shapes import Shape, build_partition_results, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import FetchSnapshotRequest


@api_handler(ApiKey.FETCH_SNAPSHOT, on_error=error_code_response)
def handle_fetch_snapshot(request: FetchSnapshotRequest, context: RequestContext) -> Shape:
    """Return a part of a snapshot."""
    check_cluster_id(request, context.broker.cluster_id)
    topics = build_partition_results(
        request.topics, lambda name, partition: _read_snapshot_chunk(context.broker, request, name, partition)
    )
    return {"error_code": ErrorCode.NONE, "topics": topics}


def _read_snapshot_chunk(
    broker: Broker, request: FetchSnapshotRequest, topic: str, partition: FetchSnapshotRequest.PartitionSnapshot
) -> Shape:
    machine = broker.quorum.machine
    snapshot = SnapshotId(partition.snapshot_id.end_offset, partition.snapshot_id.epoch)
    result: dict[str, object] = {
        "index": partition.partition,
        "error_code": ErrorCode.NONE,
        "snapshot_id": {"end_offset": snapshot.end_offset, "epoch": snapshot.epoch},
        "current_leader": {"leader_id": machine.leader_id, "leader_epoch": machine.epoch},
        "size": 0,
        "position": partition.position,
        "unaligned_records": b"",
    }
    try:
        if topic != CLUSTER_METADATA_TOPIC or partition.partition != 0:
            raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        _require_leader_in_epoch(machine, partition.current_leader_epoch)
        piece = machine.snapshots.read(snapshot, partition.position, request.max_bytes)
        result["size"] = machine.snapshots.size(snapshot)
        result["unaligned_records"] = piece
        replica = (request.replica_id, field_or_default(partition, "replica_directory_id", None) or ZERO_ID)
        clock = broker.clock
        machine.on_snapshot_fetch(replica, clock.unadvanced_monotonic_ms(), clock.wall_ms())
    except KafkaError as error:
        # DIVERGENCE(snapshot-refusals): Kafka fails to encode this response.
        result["error_code"] = error.code
    return result


def _require_leader_in_epoch(machine: QuorumMachine, epoch: int) -> None:
    if 0 <= epoch < machine.epoch:
        raise KafkaError(ErrorCode.FENCED_LEADER_EPOCH)
    if epoch > machine.epoch:
        raise KafkaError(ErrorCode.UNKNOWN_LEADER_EPOCH)
    if not machine.is_leader:
        raise KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
