"""The current leader, which responses include with NOT_LEADER_OR_FOLLOWER (KIP-951)."""

from collections.abc import Sequence

from minikafka.core.base.ids import BrokerId, LeaderEpoch, TopicPartition
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.wire.endpoints import NodeEndpoint


def current_leader(image: MetadataImage, topic_partition: TopicPartition) -> tuple[BrokerId, LeaderEpoch] | None:
    """Return the leader and its epoch from this broker's metadata, or None."""
    state = image.partition(topic_partition)
    return None if state is None else (state.leader, state.leader_epoch)


def with_leader_endpoint(
    image: MetadataImage, endpoints: Sequence[NodeEndpoint], leader: BrokerId, listener: str
) -> Sequence[NodeEndpoint]:
    """Return `endpoints` with the leader's address added, if it is missing.

    Args:
        listener: name of the listener that the client uses.
    """
    broker = image.brokers.get(leader)
    address = None if broker is None else broker.address(listener)
    if broker is None or address is None or any(e.node_id == leader for e in endpoints):
        return endpoints
    return [*endpoints, NodeEndpoint(leader, *address, broker.rack)]
