"""Describes a decision of the controller as events. Pure."""

from collections.abc import Iterator

from minikafka.core.base.decisions import Cause
from minikafka.core.base.errors import BrokerBug
from minikafka.core.base.event_reasons import IsrReason, LeaderReason, ReplicasReason, TopicReason
from minikafka.core.base.events import (
    BrokerChanged,
    Event,
    IsrChanged,
    LeaderChanged,
    PartitionAdded,
    PartitionsAdded,
    ReplicasChanged,
    TopicAdded,
    TopicDeleted,
)
from minikafka.core.base.ids import BrokerId, TopicPartition
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import BrokerImage, MetadataDelta, PartitionImage
from minikafka.core.metadata.leadership import is_unclean_election
from minikafka.core.metadata.names import is_internal_topic


def describe_changes(old: MetadataImage, new: MetadataImage, delta: MetadataDelta, cause: Cause) -> list[Event]:
    """Return the events of one decision: those of brokers, then of topics, then of partitions."""
    events: list[Event] = []
    for broker_id in delta.brokers_changed:
        events += _describe_broker(broker_id, old.brokers.get(broker_id), new.brokers.get(broker_id), cause)
    reason: TopicReason = "restore" if cause.reason == "restore" else "request"
    for name, topic_id in delta.topics_removed:
        events.append(TopicDeleted(reason=reason, topic=name, topic_id=str(topic_id)))
    for name in delta.topics_created:
        topic = new.topics[name]
        partition_count = len(topic.partitions)
        events.append(TopicAdded(reason=reason, topic=name, topic_id=str(topic.topic_id), partitions=partition_count))
    created = set(delta.topics_created)
    grown = (each.topic for each in delta.partitions_changed if each.topic not in created and not old.partition(each))
    for name in sorted(set(grown)) if reason == "request" else ():
        previous, count = len(old.topics[name].partitions), len(new.topics[name].partitions)
        events.append(PartitionsAdded(reason="partitions", topic=name, partitions=count, previous=previous))
    # Readers look for their own topics first.
    for partition in sorted(delta.partitions_changed, key=lambda name: is_internal_topic(name.topic)):
        before = None if partition.topic in created else old.partition(partition)
        after = new.topics[partition.topic].partitions[partition.partition]
        if before is None:
            events.append(describe_new_partition(partition, after))
        else:
            events += _describe_partition(partition, before, after, cause)
    return events


def describe_new_partition(name: TopicPartition, state: PartitionImage) -> PartitionAdded:
    """Return the event for a partition that begins in this state."""
    return PartitionAdded(
        reason="created",
        topic=name.topic,
        partition=name.partition,
        broker=_leader_of(state),
        replicas=state.replicas,
        isr=tuple(sorted(state.isr)),
        leader_epoch=state.leader_epoch,
        partition_epoch=state.partition_epoch,
    )


def _describe_broker(
    broker_id: BrokerId, old: BrokerImage | None, new: BrokerImage | None, cause: Cause
) -> Iterator[BrokerChanged]:
    fenced = None if new is None else new.fenced
    if old is None or new is None or old.fenced != fenced or old.broker_epoch != new.broker_epoch:
        match cause.reason:
            case "preferred" | "unclean" | "leader_request":
                raise BrokerBug(f"a decision about partitions has changed broker {broker_id}")
            case reason:
                yield BrokerChanged(reason=reason, broker=broker_id, fenced=fenced, silence_ms=cause.silence_ms)


def _describe_partition(
    name: TopicPartition, old: PartitionImage, new: PartitionImage, cause: Cause
) -> Iterator[Event]:
    topic, partition = name
    if old.replicas != new.replicas:
        origin: ReplicasReason = "restore" if cause.reason == "restore" else "reassignment"
        yield ReplicasChanged(
            reason=origin, topic=topic, partition=partition, replicas=new.replicas, previous=old.replicas
        )
    left = [replica for replica in old.isr if replica not in new.isr]
    joined = [replica for replica in new.isr if replica not in old.isr]
    if left or joined:
        yield IsrChanged(
            reason=_isr_change_reason(old, new, left, cause),
            topic=topic,
            partition=partition,
            broker=min(left or joined),
            isr=tuple(sorted(new.isr)),
            previous=tuple(sorted(old.isr)),
            leader=_leader_of(new),
            partition_epoch=new.partition_epoch,
            silence_ms=cause.silence_ms,
        )
    waits_for = _awaited_replicas(new)
    if old.leader_epoch != new.leader_epoch or old.leader != new.leader or waits_for != _awaited_replicas(old):
        reason = _leader_change_reason(old, new, cause)
        yield LeaderChanged(
            reason=reason,
            topic=topic,
            partition=partition,
            broker=_leader_of(new),
            leader_epoch=new.leader_epoch,
            previous=_leader_of(old),
            isr=tuple(sorted(new.isr)),
            waits_for=waits_for,
            has_new_epoch=old.leader_epoch != new.leader_epoch or old.leader != new.leader,
            was_last_leader=reason == "unclean" and old.last_known_elr == (new.leader,),
        )


def _isr_change_reason(old: PartitionImage, new: PartitionImage, left: list[BrokerId], cause: Cause) -> IsrReason:
    match cause.reason:
        case "restore":
            return "restore"
        case "heartbeat" | "shutdown" | "restart" | "request" | "unregistered" as reason if cause.broker in left:
            return reason
    if left and not any(replica in new.replicas for replica in left):
        return "reassignment"
    if cause.reason == "leader_request" and old.has_leader:
        # A leader drops a follower for no other reason; see `isr_change_to_request`.
        return "lag" if left else "caught_up"
    return "election"


def _leader_change_reason(old: PartitionImage, new: PartitionImage, cause: Cause) -> LeaderReason:
    if not new.has_leader:
        return "offline"
    if cause.reason == "restore":
        return "restore"
    if new.leader == old.leader:
        return "epoch"
    if is_unclean_election(old, new.leader):
        return "unclean"
    if new.leader in old.elr:
        return "eligible"
    return "preferred" if cause.reason == "preferred" and new.leader == new.preferred_leader else "clean"


def _awaited_replicas(state: PartitionImage) -> tuple[BrokerId, ...]:
    """Return the replicas of which `elect_leader` elects one by default; empty if there is a leader."""
    return () if state.has_leader else tuple(sorted(state.isr or state.elr or state.last_known_elr))


def _leader_of(state: PartitionImage) -> BrokerId | None:
    return state.leader if state.has_leader else None
