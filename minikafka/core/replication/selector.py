"""Chooses the replica from which a consumer should read.

Counterpart: RackAwareReplicaSelector. KIP-392.
"""

from collections.abc import Mapping

from minikafka.core.base.ids import BrokerId, Offset
from minikafka.core.config.values import ConfigError
from minikafka.core.replication.leader import PartitionLeader

RACK_AWARE = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
"""The only selector that Kafka ships."""


def validate_replica_selector_class(class_name: str | None) -> str | None:
    """Return the selector that `replica.selector.class` names, or None if it is not set.

    Raises:
        ConfigError: the class is unknown; the broker does not start.
    """
    if class_name not in (None, RACK_AWARE):
        raise ConfigError(f"replica.selector.class must be {RACK_AWARE}, not {class_name}: brokers run no Java classes")
    return class_name


def preferred_read_replica(
    leader: PartitionLeader, rack: str, fetch_offset: Offset, racks: Mapping[BrokerId, str | None]
) -> BrokerId | None:
    """Return the follower from which a consumer should read `fetch_offset`; None for the leader.

    The leader comes first if it is in the consumer's rack, and then the most advanced follower there.
    Only members of the ISR that have the offset are candidates: another follower may never
    catch up, and its consumers would stay behind with it (KAFKA-14372).

    Args:
        rack: the consumer's client.rack; may be empty.
        racks: the rack of each live broker.
    """
    if not rack or racks.get(leader.broker_id) == rack:
        return None
    near = [
        (progress.log_end_offset, progress.last_caught_up_ms, replica)
        for replica, progress in leader.progress.items()
        if replica in leader.isr
        and racks.get(replica) == rack
        and progress.log_start_offset <= fetch_offset <= progress.log_end_offset
    ]
    return max(near)[2] if near else None
