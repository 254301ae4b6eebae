"""Kafka's definitions, computed from a broker's state with code that no broker calls.

A rule that asked the broker for one of these would share the broker's bug, and miss it.
"""

from collections.abc import Sized

from minikafka.core.base.ids import BrokerId
from minikafka.core.groups.state.classic_group import ClassicGroup
from minikafka.core.groups.state.streams_group import StreamsGroup
from minikafka.core.transactions.metadata import TransactionState
lazy from minikafka.broker.partition import Partition
lazy from minikafka.core.groups.state.consumer_group import ConsumerGroup
lazy from minikafka.core.metadata.image import MetadataImage
lazy from minikafka.core.replication.leader import PartitionLeader

PREPARED = (TransactionState.PREPARE_COMMIT, TransactionState.PREPARE_ABORT)
"""The states of a transaction that is decided, but whose markers may be missing."""


def is_majority(count: int, voters: Sized) -> bool:
    """Return True if `count` voters are more than half of all."""
    return 2 * count > len(voters)


def is_alive(image: MetadataImage, broker_id: BrokerId) -> bool:
    """Return True if a broker is registered, unfenced and not shutting down."""
    broker = image.brokers.get(broker_id)
    return broker is not None and not broker.fenced and not broker.in_controlled_shutdown


def maximal_isr(leader: PartitionLeader) -> tuple[BrokerId, ...]:
    """Return the ISR together with the replicas that the leader has asked to add (KIP-497)."""
    requested = leader.pending_isr or ()
    return (
        *leader.isr,
        *(replica for replica in requested if replica not in leader.isr and replica in leader.replicas),
    )


def min_isr(leader: PartitionLeader) -> int:
    """Return the number of in-sync replicas that a write with acks=all needs."""
    configured = leader.log.config.min_insync_replicas
    return min(configured, len(leader.replicas)) if leader.rules.caps_min_isr else configured


def has_uncommitted_start(partition: Partition) -> bool:
    """Return True until the records that a leader had at its election are committed."""
    leader = partition.leader
    return leader is not None and partition.log.high_watermark < leader.leader_epoch_start_offset


def consumes_topic(group: ClassicGroup | ConsumerGroup | StreamsGroup, topic: str) -> bool:
    """Return True if a member of a group subscribes to a topic, or may do so."""
    if isinstance(group, ClassicGroup):
        return group.protocol_type == "consumer" if group.subscribed is None else topic in group.subscribed
    if isinstance(group, StreamsGroup):
        subtopologies = group.topology.subtopologies if group.members and group.topology else ()
        return any(
            topic in part.source_topics or any(source.name == topic for source in part.repartition_source_topics)
            for part in subtopologies
        )
    return any(
        topic in member.topic_names
        or (member.regex in group.expressions and topic in group.expressions[member.regex].topics)
        for member in group.members.values()
    )
