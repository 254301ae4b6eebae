"""Topics, partitions and brokers in the form that the responses of several APIs have.

Counterpart: kafka's KRaftMetadataCache.
"""

from collections.abc import Container, Iterable

from minikafka.broker.apis.permissions import NOT_ASKED
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import NO_LEADER, BrokerId, TopicId
from minikafka.core.metadata.image import MetadataImage, PartitionImage
from minikafka.core.metadata.names import is_internal_topic, topic_name_problem
from minikafka.core.wire.shapes import Shape


def advertised_controller(image: MetadataImage, controller_id: BrokerId | None) -> BrokerId:
    """Return the broker to name as controller; -1 if no broker is alive.

    This is the active controller, or the live broker with the lowest id while the controller is
    fenced; Kafka picks a random one. Every broker forwards requests to the controller.
    """
    alive = [broker.broker_id for broker in image.alive_brokers()]
    if controller_id in alive and controller_id is not None:
        return controller_id
    return alive[0] if alive else NO_LEADER


def missing_topic_error_code(name: str) -> ErrorCode:
    """Return the error code of a missing topic: it does not exist, or its name is invalid."""
    if topic_name_problem(name):
        return ErrorCode.INVALID_TOPIC_EXCEPTION
    return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


def build_topic_metadata(
    name: str | None,
    topic_id: TopicId | None,
    code: ErrorCode,
    partitions: Iterable[Shape] = (),
    operations: int = NOT_ASKED,
) -> Shape:
    """Return a topic; `partitions` must be in order."""
    return {
        "error_code": code,
        "name": name,
        "topic_id": topic_id,
        "is_internal": name is not None and is_internal_topic(name),
        "partitions": list(partitions),
        "topic_authorized_operations": operations,
    }


def unauthorized_topic_metadata(name: str | None, topic_id: TopicId | None = None) -> Shape:
    """Return the error for a topic that the client may not describe, whether it exists or not."""
    shape = build_topic_metadata(name, topic_id, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    return {**shape, "is_internal": False}


def build_partition_metadata(
    index: int,
    partition: PartitionImage,
    image: MetadataImage,
    addresses: Container[BrokerId],
    *,
    alive_only: bool = False,
    no_listener: ErrorCode = ErrorCode.LISTENER_NOT_FOUND,
) -> Shape:
    """Return a partition.

    Args:
        addresses: the brokers that this client can reach; see `MetadataImage.broker_addresses`.
        alive_only: omit offline brokers from replicas and ISR, with REPLICA_NOT_AVAILABLE, as
            Metadata version 0 does.
        no_listener: the error if the leader has no address for this client.
    """
    brokers = image.brokers
    offline = [replica for replica in partition.replicas if replica not in addresses or brokers[replica].fenced]
    replicas = list(partition.replicas)
    isr = list(partition.isr)
    if alive_only:
        replicas = [replica for replica in replicas if replica not in offline]
        isr = [replica for replica in isr if replica not in offline]
    leader = partition.leader
    code = ErrorCode.NONE
    if leader not in brokers:
        leader = NO_LEADER
        code = ErrorCode.LEADER_NOT_AVAILABLE
    elif leader not in addresses:
        leader = NO_LEADER
        code = no_listener
    elif len(replicas) + len(isr) < len(partition.replicas) + len(partition.isr):
        code = ErrorCode.REPLICA_NOT_AVAILABLE
    return {
        "error_code": code,
        "partition_index": index,
        "leader_id": leader,
        "leader_epoch": partition.leader_epoch,
        "replica_nodes": replicas,
        "isr_nodes": isr,
        "offline_replicas": offline,
    }
