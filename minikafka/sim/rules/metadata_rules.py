"""Rules of committed metadata when brokers apply it: C2, C3 (docs/maintainers/invariants.md)."""

from collections.abc import Iterator

from minikafka.core.base.ids import NO_LEADER, TopicPartition
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.core.metadata.metadata_records import PartitionChanged, PartitionCreated
from minikafka.sim.model.definitions import is_alive
from minikafka.sim.model.metadata_history import MetadataRecordEvent
from minikafka.sim.rules.invariants import ApplyEvent, register_check


@register_check("C2", "recorded")
def _check_leader_isr_and_elr_are_consistent(metadata_event: MetadataRecordEvent) -> str | None:
    """The leader, if any, is in the ISR. The ISR is part of the replicas, and disjoint from the ELR.

    A member of the ELR is a replica, or was one when it became eligible. The ELR is empty while
    the ISR has min.insync.replicas members (KIP-966), except right after an election from the ELR.
    The configs and the replicas at the time of the record count.
    """
    record = metadata_event.record
    image = metadata_event.after
    if not isinstance(record, (PartitionCreated, PartitionChanged)):
        return None
    topic = image.topic_by_id(record.topic_id)
    if topic is None:
        return None
    partition = topic.partitions[record.partition]
    isr = partition.isr
    elr = partition.elr
    replicas = partition.replicas
    enough = image.topic_config(topic.name).min_insync_replicas
    # The record that removes replicas is decided while they still count towards the minimum.
    if all(member in replicas for member in elr):
        enough = min(enough, len(topic.partitions[0].replicas))
    change = metadata_event.partition_before_and_after()
    old_isr, old_elr = ((), ()) if change is None else (change[1].isr, change[1].elr)
    members = (*isr, *elr)
    sound = (
        len(dict.fromkeys(members)) == len(members)
        and all(member in replicas for member in isr)
        and all(member in (*replicas, *old_isr, *old_elr) for member in elr)
        and (not elr or len(isr) < enough or partition.leader in old_elr)
    )
    if not sound or partition.leader not in (*isr, NO_LEADER):
        return (
            f"{topic.name}-{record.partition}: leader {partition.leader}, "
            f"ISR {isr}, ELR {elr}, replicas {replicas}, min.insync.replicas {enough}"
        )
    return None


@register_check("C3", "applied")
def _check_isr_members_are_alive(apply_event: ApplyEvent) -> str | None:
    """No member of an ISR is fenced or shutting down, except the last one without ELR."""
    for name, partition in _affected_partitions(apply_event):
        if keeps_last_replica(apply_event.image, partition):
            continue
        dead = [member for member in partition.isr if not is_alive(apply_event.image, member)]
        if dead:
            return (
                f"broker {apply_event.broker} applied {name} with ISR {partition.isr}, but {dead} "
                "are fenced, shutting down or not registered"
            )
    return None


def keeps_last_replica(image: MetadataImage, partition: PartitionImage) -> bool:
    """Return True if the ISR only names the last leader, as it does in a cluster without ELR."""
    return not image.is_elr_enabled and not partition.has_leader and len(partition.isr) == 1


def _affected_partitions(apply_event: ApplyEvent) -> Iterator[tuple[TopicPartition, PartitionImage]]:
    """Yield the partitions that changed; all partitions if a broker changed."""
    image = apply_event.image
    delta = apply_event.delta
    names = delta.partitions_changed
    if delta.brokers_changed:
        names = image.delta_from_empty().partitions_changed
    for name in names:
        partition = image.partition(name)
        if partition is not None:
            yield name, partition
