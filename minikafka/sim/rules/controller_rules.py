"""Rules of the controller's decisions: C1, C4, C6, C7, C9, C11, R18 (docs/maintainers/invariants.md).

The checks look at each metadata record and share no code with the controller. The rules of the
controller's responses are in `controller_answer_rules`.
"""

from collections.abc import Iterator

from minikafka.core.base.ids import NO_LEADER, BrokerId
from minikafka.core.log.directory import owning_topic_id
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.core.metadata.metadata_records import BrokerRegistered, PartitionChanged, PartitionCreated, TopicCreated
from minikafka.sim.model.metadata_history import MetadataRecordEvent
from minikafka.sim.model.partition_model import LAST_IN_SYNC_REPLICA, LAST_KNOWN_LEADER
from minikafka.sim.rules.invariants import ReplicaEvent, register_check
from minikafka.sim.rules.metadata_rules import keeps_last_replica


@register_check("C1", "recorded")
def _check_epochs_increase_by_one(metadata_event: MetadataRecordEvent) -> str | None:
    """Each change increases the partition epoch by one.

    The leader epoch increases by one exactly if the leader changes or a replica is removed.
    Before Kafka 3.6, it also does if the ISR shrinks.
    """
    change = metadata_event.partition_before_and_after()
    if change is None:
        return None
    name, old, new = change
    bump = new.leader != old.leader or any(replica not in new.replicas for replica in old.replicas)
    steps = new.leader_epoch - old.leader_epoch
    if not bump and not set(old.isr) <= set(new.isr):
        bump = steps == 1 and metadata_event.before.static_config.first_rules.isr_shrink_bumps_epoch
    if new.partition_epoch != old.partition_epoch + 1 or steps != bump:
        return (
            f"{name}: the leader changes from {old.leader} to {new.leader}, the leader "
            f"epoch from {old.leader_epoch} to {new.leader_epoch}, the partition epoch from "
            f"{old.partition_epoch} to {new.partition_epoch}"
        )
    return None


@register_check("C4", "recorded")
def _check_one_leader_per_epoch(metadata_event: MetadataRecordEvent) -> str | None:
    """A leader epoch of a partition has one leader, or none, and this never changes."""
    record = metadata_event.record
    if not isinstance(record, (PartitionCreated, PartitionChanged)):
        return None
    key = (record.topic_id, record.partition, record.leader_epoch)
    leader = metadata_event.model.leader_of.setdefault(key, record.leader)
    if leader != record.leader:
        return (
            f"partition {record.partition} of topic {record.topic_id} has the leaders "
            f"{leader} and {record.leader} in epoch {record.leader_epoch}"
        )
    return None


@register_check("C4", "led")
def _check_one_acting_leader_per_epoch(replica: ReplicaEvent) -> str | None:
    """Only one broker acts as leader in a leader epoch. The quorum has its own rule, K1."""
    expected = replica.expected
    if expected.internal or replica.epoch < 0:
        return None
    leader = expected.leaders.setdefault(replica.epoch, replica.broker)
    if leader != replica.broker:
        return f"brokers {leader} and {replica.broker} both lead {expected.name} in epoch {replica.epoch}"
    return None


@register_check("C6", "recorded")
def _check_clean_leaders_come_from_isr_or_elr(metadata_event: MetadataRecordEvent) -> str | None:
    """A clean leader comes from the ISR, or from the ELR if no member of the ISR is alive.

    An unclean leader is elected only if no member of ISR or ELR is alive. It is the only member
    of its ISR and is marked as recovering. The topic's config or a request permits the
    election, or the broker is the last known leader (KIP-966).
    """
    change = metadata_event.partition_before_and_after()
    if change is None:
        return None
    name, old, new = change
    if new.leader in (NO_LEADER, old.leader):
        return None
    living = [
        member
        for member in (*old.isr, *old.elr)
        if _broker_stays_active(metadata_event, member) and member in (*new.replicas, new.leader)
    ]
    if keeps_last_replica(metadata_event.before, old) and new.leader in old.isr:
        # Without ELR, the last replica leads with whatever its disk has kept.
        _record_unclean_election_reason(metadata_event, new, LAST_IN_SYNC_REPLICA)
    if new.leader in old.isr or _reassignment_removes_leader(old, new):
        return None
    if new.leader in old.elr:
        in_sync = [member for member in living if member in old.isr]
        return (
            (f"{name}: leader {new.leader} was elected from the ELR although {in_sync} of the ISR are alive")
            if in_sync
            else None
        )
    reason = _unclean_election_reason(metadata_event, name, old, new)
    _record_unclean_election_reason(metadata_event, new, reason or "nobody")
    if reason is None or living or new.isr != (new.leader,) or not new.recovering:
        return (
            f"{name}: {new.leader} was elected from outside the ISR, permitted by {reason or 'nothing'}, "
            f"with ISR {new.isr} and recovery {new.recovering}; before, the ISR was "
            f"{old.isr} and the ELR {old.elr}, of which {living} are alive"
        )
    return None


def _reassignment_removes_leader(old: PartitionImage, new: PartitionImage) -> bool:
    """Return True if this change completes a reassignment that removes the leader.

    The ISR that the leader requested completes the reassignment. The next leader comes from
    that ISR, not from the previous one.
    """
    ends = bool(old.removing) and not new.removing and old.leader in old.removing
    return ends and old.has_leader and new.leader in new.isr and not new.recovering


def _unclean_election_reason(
    metadata_event: MetadataRecordEvent, name: str, old: PartitionImage, new: PartitionImage
) -> str | None:
    """Return the reason that permits an unclean election, or None."""
    record = metadata_event.record
    model = metadata_event.model
    assert isinstance(record, PartitionChanged)
    topic = metadata_event.after_batch.topic_names.get(record.topic_id, name.rpartition("-")[0])
    # Configs in this batch count, because they may have triggered the election.
    if metadata_event.after_batch.topic_config(topic).unclean_leader_election_enable:
        return "its topic"
    if (record.topic_id, record.partition) in model.unclean_asked:
        return "a request for an unclean election"
    eligible = [
        member for member in (*old.isr, *old.elr) if not _registers_after_unclean_shutdown(metadata_event, member)
    ]
    if old.last_known_elr == (new.leader,) and not eligible:
        return LAST_KNOWN_LEADER
    return None


def _registers_after_unclean_shutdown(metadata_event: MetadataRecordEvent, broker_id: BrokerId) -> bool:
    """Return True if this decision registers a broker after an unclean shutdown."""
    before = metadata_event.before.brokers.get(broker_id)
    after = metadata_event.after_batch.brokers.get(broker_id)
    if after is None or (before is not None and before.broker_epoch == after.broker_epoch):
        return False
    return metadata_event.model.unclean_starts.get(after.incarnation_id, False)


def _record_unclean_election_reason(metadata_event: MetadataRecordEvent, new: PartitionImage, reason: str) -> None:
    record = metadata_event.record
    assert isinstance(record, PartitionChanged)
    expected = metadata_event.model.find_partition(record.topic_id, record.partition)
    if expected is not None:
        expected.unclean_elections[new.leader_epoch] = reason


def _broker_stays_active(metadata_event: MetadataRecordEvent, broker_id: BrokerId) -> bool:
    """Return True if a broker is alive before and after the decision, in one broker epoch."""
    before = metadata_event.before.brokers.get(broker_id)
    after = metadata_event.after_batch.brokers.get(broker_id)
    return (
        before is not None
        and after is not None
        and before.broker_epoch == after.broker_epoch
        and not before.fenced
        and not after.fenced
        and not after.in_controlled_shutdown
    )


@register_check("C7", "recorded")
def _check_one_incarnation_at_a_time(metadata_event: MetadataRecordEvent) -> str | None:
    """Broker epochs increase. A new incarnation registers after the previous one is fenced."""
    record = metadata_event.record
    if not isinstance(record, BrokerRegistered):
        return None
    former = metadata_event.before.brokers.get(record.broker_id)
    if former is not None and former.incarnation_id == record.incarnation_id:
        if record.broker_epoch != former.broker_epoch:
            return f"broker {record.broker_id} got two broker epochs for one registration"
        return None
    known = [broker.broker_epoch for broker in metadata_event.before.brokers.values()]
    if record.broker_epoch != metadata_event.offset or record.broker_epoch <= max(known, default=-1):
        return (
            f"broker {record.broker_id} got broker epoch {record.broker_epoch} at offset "
            f"{metadata_event.offset}, after {known}"
        )
    if former is not None and not former.fenced:
        return f"broker {record.broker_id} registers while its previous registration is not fenced"
    in_sync = [name for name, isr, _ in isr_and_elr_memberships(metadata_event.before, record.broker_id) if isr]
    if in_sync:
        return f"broker {record.broker_id} registers while it is in the ISR of {in_sync}"
    return None


@register_check("R18", "recorded")
def _check_unclean_broker_leaves_isr_and_elr(metadata_event: MetadataRecordEvent) -> str | None:
    """After an unclean shutdown a broker is in no ISR and no ELR when it is registered."""
    record = metadata_event.record
    if isinstance(record, PartitionChanged):
        _clear_unclean_shutdown_on_isr_join(metadata_event)
    if not isinstance(record, BrokerRegistered):
        return None
    former = metadata_event.before.brokers.get(record.broker_id)
    if former is not None and former.incarnation_id == record.incarnation_id:
        return None  # this incarnation has registered before
    if not metadata_event.model.unclean_starts.get(record.incarnation_id, False):
        return None
    kept = [name for name, _, _ in isr_and_elr_memberships(metadata_event.after, record.broker_id)]
    if kept:
        return (
            f"broker {record.broker_id} is registered after an unclean shutdown, but still in the ISR or ELR of {kept}"
        )
    return None


def _clear_unclean_shutdown_on_isr_join(metadata_event: MetadataRecordEvent) -> None:
    """Stop counting the unclean shutdown of a broker that joins the ISR.

    The leader has verified the broker's log by then.
    """
    change = metadata_event.partition_before_and_after()
    record = metadata_event.record
    if change is None or not isinstance(record, PartitionChanged):
        return
    _, old, new = change
    expected = metadata_event.model.find_partition(record.topic_id, record.partition)
    if expected is not None and new.leader not in expected.unclean:
        for member in new.isr:
            # A member does not count if the registration is still that of its previous process.
            registered = metadata_event.before.brokers.get(member)
            living = metadata_event.model.living.get(member)
            if member not in old.isr and registered and registered.incarnation_id == living:
                expected.unclean.pop(member, None)


@register_check("C9", "recorded")
def _check_reassignment_ends_when_awaited_replicas_are_in_sync(metadata_event: MetadataRecordEvent) -> str | None:
    """A reassignment ends with the added replicas in the ISR, or all if fewer remain (KIP-455)."""
    change = metadata_event.partition_before_and_after()
    if change is None:
        return None
    name, old, new = change
    ended = (old.adding or old.removing) and not (new.adding or new.removing)
    target = [replica for replica in old.replicas if replica not in old.removing]
    before = [replica for replica in old.replicas if replica not in old.adding]
    if not ended or sorted(new.replicas) != sorted(target):
        return None
    if old.adding and sorted(before) == sorted(target):
        return None  # the change cancels a reassignment back to the original replicas
    awaits_all = metadata_event.before.static_config.first_rules.reduction_awaits_all
    awaited = target if awaits_all and len(target) < len(before) else old.adding
    missing = [replica for replica in awaited if replica not in new.isr]
    if missing:
        return f"{name}: the reassignment to {target} ended although {missing} are not in the ISR {new.isr}"
    return None


@register_check("C11", "recorded")
def _check_topic_ids_are_new(metadata_event: MetadataRecordEvent) -> str | None:
    """A topic id is used once (KIP-516)."""
    record = metadata_event.record
    if not isinstance(record, TopicCreated):
        return None
    name = metadata_event.model.topic_ids.setdefault(record.topic_id, record.topic)
    if name != record.topic or record.topic_id in metadata_event.before.topic_names:
        return f"topic {record.topic} has the same id as {name}: {record.topic_id}"
    return None


@register_check("C11", "led")
def _check_log_directory_matches_topic_id(replica: ReplicaEvent) -> str | None:
    """A leader serves a log only from a directory with its topic's id (KIP-516)."""
    log = replica.log
    if replica.expected.internal:
        return None
    owner = owning_topic_id(log.storage, log.name)
    if owner != log.topic_id:
        return f"broker {replica.broker} leads {log.name} with a log directory of topic {owner}"
    return None


def isr_and_elr_memberships(image: MetadataImage, broker_id: BrokerId) -> Iterator[tuple[str, bool, bool]]:
    """Yield the partitions that have a broker in their ISR or ELR: name, ISR, ELR."""
    for name, topic in sorted(image.topics.items()):
        for number, partition in enumerate(topic.partitions):
            isr = broker_id in partition.isr and not keeps_last_replica(image, partition)
            elr = broker_id in partition.elr
            if isr or elr:
                yield f"{name}-{number}", isr, elr
