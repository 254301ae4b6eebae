"""Moves partitions and unregisters brokers with Kafka's own requests.

The requests go to any broker, which forwards them to the controller. Kafka counterpart:
org.apache.kafka.clients.admin.Admin, alterPartitionReassignments and unregisterBroker.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from minikafka.cluster.calls import call_controller
from minikafka.cluster.observe import ClusterView
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.wire.shapes import Shape, build_request
from minikafka.core.wire.versions import ApiKey

__all__ = ["MOVE_TIMEOUT_S", "begin_move", "is_at_rest", "unregister"]

_REASSIGNMENTS_VERSION = 1
_UNREGISTER_VERSION = 0
_TIMEOUT_MS = 30_000
MOVE_TIMEOUT_S = 60.0


async def begin_move(
    view: ClusterView, topic: str, partition: int, replicas: Sequence[int] | None
) -> None:
    """Let the controller begin to move a partition; None cancels a move.

    Raises:
        KafkaError: UNKNOWN_TOPIC_OR_PARTITION, INVALID_REPLICA_ASSIGNMENT,
            NO_REASSIGNMENT_IN_PROGRESS.
    """
    target = None if replicas is None else tuple(replicas)
    asked = {"partition_index": partition, "replicas": target}
    shape: Shape = {
        "timeout": _TIMEOUT_MS,
        "allow_replication_factor_change": True,
        "topics": [{"name": topic, "partitions": [asked]}],
    }
    key, version = ApiKey.ALTER_PARTITION_REASSIGNMENTS, _REASSIGNMENTS_VERSION
    answer = await call_controller(view, key, version, build_request(key, version, shape))
    for result in (answer, *(each for of in answer.responses for each in of.partitions)):
        if result.error_code != ErrorCode.NONE:
            raise KafkaError(result.error_code, result.error_message)


def is_at_rest(view: ClusterView, topic: str, partition: int) -> Callable[[], bool]:
    """Return a predicate: True when the move is complete and the leader has applied it."""

    def rests() -> bool:
        newest = view.partition_image(topic, partition)
        leader = view.nodes.get(newest.leader)
        if newest.adding or newest.removing or leader is None:
            return False
        return leader.broker.image.partition(TopicPartition(topic, partition)) == newest

    return rests


async def unregister(view: ClusterView, broker: int) -> None:
    """Let the controller unregister a broker.

    Raises:
        KafkaError: BROKER_ID_NOT_REGISTERED.
    """
    key, version = ApiKey.UNREGISTER_BROKER, _UNREGISTER_VERSION
    request = build_request(key, version, {"broker_id": broker})
    answer = await call_controller(view, key, version, request)
    if answer.error_code != ErrorCode.NONE:
        raise KafkaError(answer.error_code, answer.error_message)
