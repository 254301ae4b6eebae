"""DescribeQuorum (api key 55).

Behaviour
    Returns the leader of the metadata quorum, its epoch and high watermark, and the progress of
    every voter and observer. The leader responds; other brokers forward the request. Every
    partition is an error unless the request names exactly partition 0 of the metadata log.

Versions
    0   KIP-595
    1   times of the last fetch and of the last time caught up (KIP-836)
    2   directory ids, listeners, error messages (KIP-853)

Not done
    DIVERGENCE(quorum-addresses): the controller listeners of voters in one process.
"""

from collections.abc import Sequence

from msgspec.structs import asdict

from minikafka.broker.apis.registry import api_handler, error_message_response
from minikafka.broker.broker import Broker
from minikafka.broker.context import RequestContext
from minikafka.core.base.addresses import DEFAULT_LISTENER, AdvertisedListener
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC
from minikafka.core.quorum.leading import FetcherState, ReplicaKey
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.wire.request_types import DescribeQuorumRequest


@api_handler(ApiKey.DESCRIBE_QUORUM, controller=True, on_error=error_message_response)
def handle_describe_quorum(request: DescribeQuorumRequest, context: RequestContext) -> Shape:
    """Describe the metadata quorum."""
    context.require_permission(Operation.DESCRIBE, ResourceType.CLUSTER, CLUSTER_NAME)
    requested = [
        (topic.topic_name, [partition.partition_index for partition in topic.partitions]) for topic in request.topics
    ]
    known = requested == [(CLUSTER_METADATA_TOPIC, [0])]
    broker = context.broker
    topics = [
        {
            "topic_name": name,
            "partitions": [
                _describe_metadata_partition(broker) if known else _unknown_partition_error(index) for index in indexes
            ],
        }
        for name, indexes in requested
    ]
    return {
        "error_code": ErrorCode.NONE,
        "error_message": "",
        "topics": topics,
        "nodes": _describe_voter_nodes(broker) if known else [],
    }


def _unknown_partition_error(index: int) -> Shape:
    return {
        "partition_index": index,
        "error_code": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        "error_message": "The request must name only partition 0 of __cluster_metadata.",
    }


def _describe_metadata_partition(broker: Broker) -> Shape:
    machine = broker.quorum.machine
    clock = broker.clock
    leadership = machine.leadership
    if leadership is None:
        raise KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    now_ms = clock.unadvanced_monotonic_ms()
    timestamp_ms = clock.wall_ms()
    own = FetcherState(machine.log.log_end_offset, now_ms, timestamp_ms, caught_up_timestamp_ms=timestamp_ms)
    return {
        "partition_index": 0,
        "error_code": ErrorCode.NONE,
        "error_message": "",
        "leader_id": machine.node_id,
        "leader_epoch": machine.epoch,
        "high_watermark": machine.high_watermark,
        "current_voters": [
            _describe_replica(
                (voter.voter_id, voter.directory_id),
                own if voter.voter_id == machine.node_id else leadership.fetchers[voter.voter_id],
            )
            for voter in machine.voter_set
        ],
        "observers": [_describe_replica(*observer) for observer in leadership.observers(now_ms)],
    }


def _describe_replica(replica: ReplicaKey, state: FetcherState) -> Shape:
    return {
        "replica_id": replica[0],
        "replica_directory_id": replica[1],
        "log_end_offset": state.log_end_offset,
        "last_fetch_timestamp": state.fetch_timestamp_ms,
        "last_caught_up_timestamp": state.caught_up_timestamp_ms,
    }


def _describe_voter_nodes(broker: Broker) -> list[Shape]:
    """Return the registered voters, with their listener for brokers or those for clients."""
    nodes: list[Shape] = []
    for voter in broker.quorum.machine.voters:
        registration = broker.image.brokers.get(voter)
        if registration is not None:
            listeners: Sequence[AdvertisedListener] = registration.listeners or [
                AdvertisedListener(DEFAULT_LISTENER, registration.host, registration.port)
            ]
            if registration.broker_port:
                listeners = [AdvertisedListener("CONTROLLER", registration.broker_host, registration.broker_port)]
            nodes.append({"node_id": voter, "listeners": [asdict(listener) for listener in listeners]})
    return nodes
