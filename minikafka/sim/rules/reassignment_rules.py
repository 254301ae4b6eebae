"""Rules of replicas that join or leave: C9, R9 (docs/maintainers/invariants.md).

Each check looks at one committed change of one partition, when the first broker applies it. It
skips changes that a broker applies together.
"""

from collections.abc import Iterator

from minikafka.core.base.ids import BrokerId, TopicPartition
from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.sim.model.partition_model import PartitionModel
from minikafka.sim.rules.invariants import ApplyEvent, register_check

type _Step = tuple[TopicPartition, PartitionImage, PartitionImage, PartitionModel | None]
"""The name of a partition, its old and its new state, and its model."""


def _partition_changes(apply_event: ApplyEvent) -> Iterator[_Step]:
    before = apply_event.before
    model = apply_event.model
    if before is None:
        return
    for name in apply_event.delta.partitions_changed:
        old = before.partition(name)
        new = apply_event.image.partition(name)
        topic = apply_event.image.topics.get(name.topic)
        known = before.topics.get(name.topic)
        if old is None or new is None or topic is None or known is None:
            continue
        if topic.topic_id == known.topic_id and new.partition_epoch == old.partition_epoch + 1:
            yield name, old, new, model.find_partition(topic.topic_id, name.partition)


def _lacks_committed_records(partition_model: PartitionModel | None, broker: BrokerId) -> bool:
    """Return True if a replica lacks a committed record that its disk has not lost."""
    last = (
        None
        if partition_model is None
        else partition_model.last_committed_batch_below(partition_model.surviving_committed_end)
    )
    if partition_model is None or last is None or partition_model.has_disk_lost_batch(broker, last):
        return False
    chain = partition_model.chains.get(broker)
    return chain is None or not chain.matches_through(last)


@register_check("C9", "applied")
def _check_reassignments_keep_committed_records(apply_event: ApplyEvent) -> str | None:
    """A reassignment ends with the awaited replicas in sync, and keeps every committed record."""
    for name, old, new, expected in _partition_changes(apply_event):
        gone = [replica for replica in old.replicas if replica not in new.replicas]
        rest = tuple(replica for replica in old.replicas if replica not in old.adding)
        if not gone or new.replicas == rest:
            continue  # no replica is removed, or the reassignment is cancelled
        targets = [replica for replica in new.replicas if replica not in new.adding]
        rules = apply_event.image.static_config.first_rules
        awaits_all = rules.reduction_awaits_all and len(targets) < len(rest)
        awaited = [replica for replica in targets if awaits_all or replica not in rest]
        if not all(replica in new.isr for replica in awaited):
            return f"{name}: the replicas {gone} are removed, with replicas {new.replicas} and ISR {new.isr} left"
        if all(_lacks_committed_records(expected, replica) for replica in new.isr):
            return f"{name}: the replicas {gone} are removed, and none of the ISR {new.isr} has all committed records"
    return None


@register_check("R9", "applied")
def _check_new_isr_members_have_committed_records(apply_event: ApplyEvent) -> str | None:
    """A new member of the ISR has every committed record, unless its disk has lost it since."""
    for name, old, new, expected in _partition_changes(apply_event):
        if expected is not None and expected.unclean_epoch == new.leader_epoch:
            continue  # the loss is permitted
        for member in new.isr:
            if member not in old.isr and not new.recovering and _lacks_committed_records(expected, member):
                return (
                    f"broker {member} joins the ISR of {name} in partition epoch "
                    f"{new.partition_epoch} without all committed records"
                )
    return None
