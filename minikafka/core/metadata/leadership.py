"""Determines the ISR, the eligible leader replicas (ELR) and the leader of a partition.

Pure. The leader comes from the ISR or, if the ISR is empty, from the ELR. The ELR has replicas
that left the ISR while it was below min.insync.replicas. The high watermark did not move then,
so they have all committed records. Any other replica becomes leader only in an unclean
election. Counterpart: org.apache.kafka.controller.PartitionChangeBuilder; KIP-497, KIP-704,
KIP-966.

Rules of this file
    partition-epoch-rises: partition_epoch increases by one with every change.
    leader-epoch-rises: leader_epoch increases by one if the leader changes, to or from
        NO_LEADER included, if a replica is removed, and before Kafka 3.6 if the ISR shrinks.
    leader-in-isr: leader is NO_LEADER or in the ISR.
    isr-and-elr-disjoint: ISR and ELR have no member in common, and the ISR is part of the
        replicas.
    elr-only-below-min-isr: The ELR is empty while the ISR has min.insync.replicas members,
        except right after an election from the ELR, or a reassignment that lowers the minimum.
    leader-from-isr-or-elr: As long as a replica in the ISR is alive or, if the ISR is empty,
        one in the ELR, no other replica becomes leader.
"""

from collections.abc import Callable, Collection, Iterator
from typing import NamedTuple

from msgspec.structs import replace

from minikafka.core.base.ids import NO_LEADER, BrokerId, TopicId
from minikafka.core.base.release_rules import NEWEST_RULES, ReleaseRules
from minikafka.core.metadata.assignments import Assignment, maybe_complete_reassignment
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import PartitionImage, TopicImage
from minikafka.core.metadata.metadata_records import PartitionChanged, PartitionCreated

IsAlive = Callable[[BrokerId], bool]


def min_isr_if_elr_enabled(image: MetadataImage, topic: str) -> int | None:
    """Return the effective min.insync.replicas of an existing topic; None in a cluster without ELR.

    At most the number of replicas; like Kafka, use that of partition 0.
    """
    if not image.is_elr_enabled:
        return None
    replica_count = len(image.topics[topic].partitions[0].replicas)
    return min(image.topic_config(topic).min_insync_replicas, replica_count)


def eligible_leader_replicas(
    partition: PartitionImage,
    isr: tuple[BrokerId, ...],
    min_isr: int | None,
    unclean_shutdown: tuple[BrokerId, ...] = (),
) -> tuple[BrokerId, ...]:
    """Return the ELR that belongs to a new ISR, in ascending order.

    A replica that leaves an ISR which is or falls below min.insync.replicas becomes eligible.
    The ELR is cleared when the ISR is large enough again. A replica that shut down uncleanly is
    not eligible (KIP-966). As in Kafka, a replica that a reassignment removes stays in the ELR.

    Without ELR (`min_isr` is None), return the replicas that were eligible before.
    """
    if min_isr is None:
        return partition.elr
    if len(isr) >= min_isr:
        return ()
    candidates = dict.fromkeys((*partition.elr, *partition.isr))
    return tuple(replica for replica in sorted(candidates) if replica not in isr and replica not in unclean_shutdown)


def elect_leader(
    partition: PartitionImage,
    isr: tuple[BrokerId, ...],
    is_alive: IsAlive,
    *,
    elr: tuple[BrokerId, ...] = (),
    unclean: bool = False,
    preferred: bool = False,
) -> tuple[BrokerId, bool]:
    """Return the leader that `partition` should have, and whether the election is unclean.

    If ISR and ELR are empty, the last known leader becomes leader again if it is alive
    (KAFKA-19522). It has as many records as any replica, but may have lost some.

    Args:
        partition: its current state; the current leader stays if possible.
        isr: the ISR; may be empty.
        is_alive: returns False for brokers that are fenced or shutting down.
        elr: the replicas that can lead if `isr` is empty.
        unclean: if no other replica can lead, elect any live one.
        preferred: elect the first replica if it can lead.

    Returns:
        The broker id or NO_LEADER, and True if the leader may lack committed records.
    """
    is_comparing = partition.awaits_comparison and not elr
    if is_comparing and any(map(is_alive, isr or partition.last_known_elr)):
        return NO_LEADER, False  # DIVERGENCE(best-copy): the last leader will ask to be elected
    electable = isr or elr

    def may_lead(broker_id: BrokerId) -> bool:
        return broker_id in electable and is_alive(broker_id)

    first = (partition.preferred_leader,) if preferred else ()
    for replica in (*first, partition.leader, *partition.replicas):
        if may_lead(replica):
            return replica, False
    if not electable and len(partition.last_known_elr) == 1:
        [last] = partition.last_known_elr
        if is_alive(last):
            return last, True
    if unclean:
        for replica in partition.replicas:
            if is_alive(replica):
                return replica, True
    return NO_LEADER, False


def last_known_leader(partition: PartitionImage, isr: tuple[BrokerId, ...], leader: BrokerId) -> tuple[BrokerId, ...]:
    """Return the last leader of a partition without ISR and leader; empty if there is a leader.

    KIP-966: the last leader is stored when the partition loses its ISR and leader, and cleared
    when it has a leader again.
    """
    if leader != NO_LEADER:
        return ()
    if not isr and partition.has_leader:
        return (partition.leader,)
    return partition.last_known_elr


def change_partition(
    topic_id: TopicId,
    partition_index: int,
    partition: PartitionImage,
    isr: tuple[BrokerId, ...],
    is_alive: IsAlive,
    *,
    min_isr: int | None,
    unclean: bool = False,
    preferred: bool = False,
    recovering: bool | None = None,
    assignment: Assignment | None = None,
    unclean_shutdown: tuple[BrokerId, ...] = (),
    rules: ReleaseRules = NEWEST_RULES,
) -> PartitionChanged | None:
    """Return the record that sets this ISR, with the ELR and leader that follow from it.

    If the awaited replicas of a reassignment are in the ISR, the record also ends it, and the
    ISR loses the removed replicas.

    Without ELR, the last replica stays in the ISR although it is down, and only it can lead again.

    Args:
        partition: its current state.
        isr: the requested ISR; if it is empty, a replica of the ELR leads, or none.
        is_alive: see `elect_leader`.
        min_isr: see `min_isr_if_elr_enabled`.
        unclean: see `elect_leader`.
        preferred: see `elect_leader`.
        recovering: the new recovery state; None keeps it, unless the election is unclean.
        assignment: new replicas; None keeps the current ones.
        unclean_shutdown: brokers that may have lost records, and are therefore not eligible.

    Returns:
        None if nothing changes.
    """
    target, isr = maybe_complete_reassignment(partition, assignment, isr, rules)
    elr = eligible_leader_replicas(target, isr, min_isr, unclean_shutdown)
    leader, was_unclean = elect_leader(target, isr, is_alive, elr=elr, unclean=unclean, preferred=preferred)
    recovering = partition.recovering if recovering is None else recovering
    if was_unclean:
        isr = (leader,)
        elr = ()
        recovering = True
        target = replace(target, superseded=target.replicas) if unclean else target
    elif leader in elr:
        isr = (leader,)
        elr = tuple(replica for replica in elr if replica != leader)
    last_known = last_known_leader(target, isr, leader)
    if min_isr is None:
        isr = isr or target.isr
        elr = ()
        last_known = ()
    state = _State(leader, isr, elr, recovering, last_known)
    return _partition_change_record(topic_id, partition_index, partition, target, state)


def _partition_change_record(
    topic_id: TopicId, partition_index: int, old: PartitionImage, target: PartitionImage, new: _State
) -> PartitionChanged | None:
    """Return the record that changes `old` to `new`, or None if they are equal.

    Args:
        target: has the new replicas, and what is known about their logs.
    """
    state = (old.leader, old.isr, old.elr, old.recovering, old.last_known_elr)
    if target == old and new == state:
        return None
    # A new leader epoch makes the leader reject fetches of the removed replica.
    shrinks = any(replica not in target.replicas for replica in old.replicas)
    return PartitionChanged(
        topic_id,
        partition_index,
        new.isr,
        new.leader,
        old.leader_epoch + 1 if shrinks or new.leader != old.leader else old.leader_epoch,
        old.partition_epoch + 1,
        new.recovering,
        replicas=() if target.replicas == old.replicas else target.replicas,
        elr=new.elr,
        last_known_elr=new.last_known_elr,
        adding=target.adding,
        removing=target.removing,
        awaits_comparison=target.awaits_comparison and new.leader == NO_LEADER,
        last_shared_isr=_last_shared_isr(old, new.isr),
        superseded=tuple(
            replica for replica in target.superseded if replica in target.replicas and replica not in new.isr
        ),
    )


def _last_shared_isr(old: PartitionImage, isr: tuple[BrokerId, ...]) -> tuple[BrokerId, ...]:
    if len(isr) > 1:
        return ()
    return old.isr if len(old.isr) > 1 else old.last_shared_isr


def clear_elr(topic: TopicImage, partition_index: int) -> PartitionChanged | None:
    """Return the record that removes a partition's ELR and last known leader, if it has any.

    A partition with an empty ISR then needs an unclean election, as in Kafka.
    """
    partition = topic.partitions[partition_index]
    if partition.comparing_replica != NO_LEADER:
        return None  # in Kafka, that replica would already lead
    state = _State(partition.leader, partition.isr, (), partition.recovering, ())
    return _partition_change_record(topic.topic_id, partition_index, partition, partition, state)


def is_unclean_election(old: PartitionImage | PartitionChanged, new_leader: BrokerId) -> bool:
    """Return True if the new leader is from outside ISR and ELR, so that records may be lost."""
    if new_leader in (NO_LEADER, old.leader):
        return False
    return new_leader not in old.isr and new_leader not in old.elr


def has_all_committed_records(partition: PartitionImage, broker_id: BrokerId) -> bool:
    """Return True if the state proves that a registered broker has all committed records.

    A broker leaves the ISR and the ELR when it registers without the files of its last clean
    shutdown. It returns by catching up, or by an election. Without ELR, the last replica stays in
    the ISR, whatever it has lost.
    """
    is_member = broker_id in partition.isr or broker_id in partition.elr
    return is_member and broker_id != partition.comparing_replica


def new_partition_record(
    topic_id: TopicId, partition_index: int, replicas: tuple[BrokerId, ...], is_alive: IsAlive
) -> PartitionCreated | None:
    """Return the record of a new partition, led by its first live replica; None if none is alive."""
    isr = tuple(replica for replica in replicas if is_alive(replica))
    if not isr:
        return None
    return PartitionCreated(topic_id, partition_index, replicas, isr, isr[0], 0, 0)


def change_partition_in_image(
    image: MetadataImage,
    topic: TopicImage,
    partition_index: int,
    isr: tuple[BrokerId, ...] | None = None,
    is_alive: IsAlive | None = None,
    *,
    unclean: bool | None = None,
    preferred: bool = False,
    recovering: bool | None = None,
    assignment: Assignment | None = None,
    unclean_shutdown: tuple[BrokerId, ...] = (),
    starting: Collection[BrokerId] = (),
    ends_comparison: bool = False,
) -> PartitionChanged | None:
    """Call `change_partition` for a partition of an image.

    By default the ISR stays, the active brokers are alive, and the topic's config decides whether
    the election may be unclean.

    Args:
        starting: the brokers of a stored cluster that is starting. The order in which they
            register is an accident, so it must not cause an unclean election.
        ends_comparison: the replica that compares its log may be elected now.
    """
    partition = topic.partitions[partition_index]
    if unclean is None:
        next_leaders = partition.isr or partition.elr or partition.last_known_elr
        is_allowed = image.allows_unclean_election(topic.name)
        unclean = is_allowed and not any(replica in starting for replica in next_leaders)
    if ends_comparison and partition.awaits_comparison:
        superseded = partition.replicas if unclean else partition.superseded
        partition = replace(partition, awaits_comparison=False, superseded=superseded)
    rules = image.static_config.rules
    record = change_partition(
        topic.topic_id,
        partition_index,
        partition,
        partition.isr if isr is None else isr,
        is_alive or image.is_broker_active,
        min_isr=min_isr_if_elr_enabled(image, topic.name),
        unclean=unclean,
        preferred=preferred,
        recovering=recovering,
        assignment=assignment,
        unclean_shutdown=unclean_shutdown,
        rules=rules,
    )
    if record and rules.isr_shrink_bumps_epoch and not set(partition.isr) <= set(record.isr):
        return replace(record, leader_epoch=partition.leader_epoch + 1)
    return record


def all_partitions(image: MetadataImage) -> Iterator[tuple[TopicImage, int, PartitionImage]]:
    """Yield the topic, number and state of each partition, sorted by topic and number."""
    for _, topic in sorted(image.topics.items()):
        for partition_index, partition in enumerate(topic.partitions):
            yield topic, partition_index, partition


def partition_changes_on_fence(
    image: MetadataImage, fenced_id: BrokerId, *, lost_records: bool = False, starting: Collection[BrokerId] = ()
) -> list[PartitionChanged]:
    """Return the records that remove `fenced_id` from every ISR, and elect other leaders.

    They are sorted by topic and partition. It does not matter whether `fenced_id` is alive in
    `image`.

    Args:
        lost_records: remove it from every ELR, too. Needed before a broker is registered after an
            unclean shutdown, because it may have lost the end of its logs (KIP-966).
        starting: see `change_partition_in_image`.
    """

    def is_alive(broker_id: BrokerId) -> bool:
        return broker_id != fenced_id and image.is_broker_active(broker_id)

    records = []
    ineligible = (fenced_id,) if lost_records else ()
    for topic, partition_index, state in all_partitions(image):
        if fenced_id in state.isr or (lost_records and fenced_id in state.elr):
            isr = tuple(replica for replica in state.isr if replica != fenced_id)
            record = change_partition_in_image(
                image, topic, partition_index, isr, is_alive, unclean_shutdown=ineligible, starting=starting
            )
            if record is not None:
                records.append(record)
    return records


def partition_changes_to_await_comparison(
    image: MetadataImage, broker_id: BrokerId, *, is_clean: bool
) -> list[PartitionChanged]:
    """Return the records that keep a broker from leading before it has compared its logs.

    Args:
        image: the state after the broker has been fenced for its new registration.
        is_clean: the broker has the files of its last clean shutdown.
    """
    records = []
    for topic, partition_index, old in all_partitions(image):
        was_last_leader = not old.has_leader and (old.isr or old.last_known_elr) == (broker_id,)
        is_complete = is_clean and has_all_committed_records(old, broker_id)
        if was_last_leader and not is_complete and len(old.replicas) > 1:
            state = _State(old.leader, old.isr, old.elr, old.recovering, old.last_known_elr)
            target = replace(old, awaits_comparison=True)
            record = _partition_change_record(topic.topic_id, partition_index, old, target, state)
            if record is not None:
                records.append(record)
    return records


def partition_changes_on_unfence(
    image: MetadataImage, unfenced_id: BrokerId, starting: Collection[BrokerId] = ()
) -> list[PartitionChanged]:
    """Return the elections for leaderless partitions after a broker is unfenced.

    As in Kafka, that includes the partitions of other brokers.

    DIVERGENCE(empty-disk-elected): Kafka does not elect a broker with a new disk at this moment.
    """

    def is_alive(broker_id: BrokerId) -> bool:
        return broker_id == unfenced_id or image.is_broker_active(broker_id)

    return [
        record
        for topic, partition_index, state in all_partitions(image)
        if not state.has_leader
        and (record := change_partition_in_image(image, topic, partition_index, is_alive=is_alive, starting=starting))
    ]


class _State(NamedTuple):
    """The part of a partition's state that an ISR change or an election determines."""

    leader: BrokerId
    isr: tuple[BrokerId, ...]
    elr: tuple[BrokerId, ...]
    recovering: bool
    last_known_elr: tuple[BrokerId, ...]
