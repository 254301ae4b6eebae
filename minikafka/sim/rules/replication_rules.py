"""Rules of replication: R4, R5, R6, R9, R10, R12, R17 (docs/maintainers/invariants.md).

They cover the replicas that count for the high watermark, changes of the ISR, and the records
that followers append.
"""

from minikafka.core.base.ids import BrokerId
from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.core.replication.leader import PartitionLeader
from minikafka.sim.model.definitions import is_alive, maximal_isr, min_isr
from minikafka.sim.model.log_chains import Entry
from minikafka.sim.model.partition_model import ClusterModel, PartitionModel
from minikafka.sim.rules.invariants import ApplyEvent, IsrProposalEvent, ProduceEvent, ReplicaEvent, register_check
from minikafka.sim.rules.subjects import Problem

ALL = -1


def _lacks_entry(partition_model: PartitionModel, broker: BrokerId, entry: Entry) -> bool:
    """Return True if a replica lacks an entry that its disk has not lost."""
    chain = partition_model.chains.get(broker)
    return not partition_model.has_disk_lost_batch(broker, entry) and (
        chain is None or not chain.matches_through(entry)
    )


def _is_current_broker_epoch(model: ClusterModel, broker: BrokerId, broker_epoch: int) -> bool:
    """Return True if a broker epoch belongs to the broker's latest process.

    The fetch offsets of that process reflect the losses of its disk.
    """
    living = model.brokers.get(broker)
    return living is not None and living.lifecycle.broker_epoch == broker_epoch >= 0


@register_check("R4", "watermark")
def _check_isr_and_elr_hold_newly_committed_records(replica: ReplicaEvent) -> Problem | None:
    """Every member of ISR and ELR has the records that the high watermark passes."""
    if not replica.is_current_leader or replica.expected.internal:
        return None
    expected = replica.expected
    log = replica.log
    state = replica.model.committed_partition_state(log.topic_id, log.partition.partition)
    reached = replica.chain.entries_between(replica.before, log.high_watermark)
    if state is None or not reached:
        return None
    return _check_isr_and_elr_have_entry(expected, state, reached[-1])


@register_check("R4", "applied")
def _check_isr_and_elr_hold_committed_records(apply_event: ApplyEvent) -> Problem | None:
    """After a change of a partition, every member of ISR and ELR has every committed record."""
    if not apply_event.newest:
        return None
    for name in apply_event.delta.partitions_changed:
        state = apply_event.image.partition(name)
        topic = apply_event.image.topics.get(name.topic)
        expected = None
        if topic is not None:
            expected = apply_event.model.find_partition(topic.topic_id, name.partition)
        if state is None or expected is None or state.leader_epoch not in expected.leaders:
            # The leader has not started yet. R3 decides whether its missing records are a
            # permitted loss.
            continue
        last = expected.last_committed_batch_below(expected.surviving_committed_end)
        wrong = None if last is None else _check_isr_and_elr_have_entry(expected, state, last)
        if wrong is not None:
            return wrong
    return None


def _check_isr_and_elr_have_entry(
    partition_model: PartitionModel, state: PartitionImage, entry: Entry
) -> Problem | None:
    for member in partition_model.complete_replicas(state):
        if _lacks_entry(partition_model, member, entry):
            chain = partition_model.chains.get(member)
            first = -1 if chain is None else partition_model.first_missing_offset(chain)
            return Problem(
                f"broker {member} may be elected for {partition_model.name} (ISR {state.isr}, ELR "
                f"{state.elr}), but lacks committed records below {entry.next_offset}",
                partition_model.name,
                entry.base_offset if first < 0 else first,
                member,
            )
    return None


def _current_leader_and_state(replica: ReplicaEvent) -> tuple[PartitionLeader, PartitionImage] | None:
    """Return the leader and the committed partition state; None if their epochs differ."""
    partition = replica.partition
    log = replica.log
    leader = None if partition is None else partition.leader
    state = replica.model.committed_partition_state(log.topic_id, log.partition.partition)
    if leader is None or state is None or replica.expected.internal:
        return None
    return (leader, state) if state.leader_epoch == leader.leader_epoch else None


@register_check("R5", "watermark")
def _check_maximal_isr_covers_electable_replicas_at_commit(replica: ReplicaEvent) -> Problem | None:
    """When the high watermark moves, the maximal ISR contains every electable replica."""
    current = _current_leader_and_state(replica)
    if current is None:
        return None
    leader, state = current
    return _check_maximal_isr_covers_electable_replicas(replica.expected, leader, state)


@register_check("R5", "applied")
def _check_maximal_isr_covers_newly_electable_replicas(apply_event: ApplyEvent) -> Problem | None:
    """The controller makes no replica electable that is outside the leader's maximal ISR."""
    if not apply_event.newest:
        return None
    for name in apply_event.delta.partitions_changed:
        state = apply_event.image.partition(name)
        topic = apply_event.image.topics.get(name.topic)
        living = None if state is None else apply_event.model.brokers.get(state.leader)
        if state is None or topic is None or living is None:
            continue
        partition = living.replicas.partition(name)
        leader = None if partition is None else partition.leader
        expected = apply_event.model.find_partition(topic.topic_id, name.partition)
        if partition is None or leader is None or expected is None:
            continue
        if partition.topic_id == topic.topic_id and leader.leader_epoch == state.leader_epoch:
            wrong = _check_maximal_isr_covers_electable_replicas(expected, leader, state)
            if wrong is not None:
                return wrong
    return None


def _check_maximal_isr_covers_electable_replicas(
    partition_model: PartitionModel, leader: PartitionLeader, state: PartitionImage
) -> Problem | None:
    counted = maximal_isr(leader)
    is_under_min_isr = len(leader.isr) < min_isr(leader)
    candidates = state.isr if is_under_min_isr else partition_model.complete_replicas(state)
    for member in candidates:
        if member not in counted:
            return Problem(
                f"broker {leader.broker_id} leads {partition_model.name} with the maximal ISR "
                f"{counted}, but broker {member} may be elected (ISR {state.isr}, ELR "
                f"{state.elr})",
                partition_model.name,
                broker=leader.broker_id,
            )
    return None


@register_check("R6", "watermark")
def _check_maximal_isr_has_records_below_watermark(replica: ReplicaEvent) -> str | Problem | None:
    """The high watermark passes only records that every member of the maximal ISR has.

    From Kafka 3.7 on, it moves only while the ISR has at least min.insync.replicas members.
    """
    partition = replica.partition
    expected = replica.expected
    log = replica.log
    leader = None if partition is None else partition.leader
    if leader is None or expected.internal or not replica.is_current_leader:
        return None
    if len(leader.isr) < min_isr(leader) and leader.rules.watermark_needs_min_isr:
        return (
            f"broker {replica.broker} moves the high watermark of {expected.name} to "
            f"{log.high_watermark} with the ISR {leader.isr}, which is too small for "
            "acks=all"
        )
    reached = replica.chain.entries_between(replica.before, log.high_watermark)
    if not reached:
        return None
    state = replica.model.committed_partition_state(log.topic_id, log.partition.partition)
    deleted = state is None and replica.model.image is not None
    for member in maximal_isr(leader):
        if deleted or (state is not None and member not in state.replicas):
            continue  # the leader has not applied the deletion or the reassignment yet
        if state is not None and state.leader_epoch > leader.leader_epoch:
            continue  # the leader is deposed; the member may follow the next leader already
        if _lacks_entry(expected, member, reached[-1]) or _lacks_entry_despite_fetching(
            replica, leader, member, reached[-1]
        ):
            return Problem(
                f"broker {replica.broker} moves the high watermark of {expected.name} to "
                f"{log.high_watermark}, which broker {member} of the maximal ISR "
                f"{maximal_isr(leader)} has not reached",
                expected.name,
                reached[-1].base_offset,
                replica.broker,
            )
    return _check_follower_broker_epochs_are_not_stale(replica, leader)


def _lacks_entry_despite_fetching(
    replica: ReplicaEvent, leader: PartitionLeader, member: BrokerId, entry: Entry
) -> bool:
    """Return True if a member lacks an entry although its latest process has fetched."""
    progress = leader.progress.get(member)
    chain = replica.expected.chains.get(member)
    return (
        progress is not None
        and chain is not None
        and _is_current_broker_epoch(replica.model, member, progress.broker_epoch)
        and not chain.matches_through(entry)
    )


def _check_follower_broker_epochs_are_not_stale(replica: ReplicaEvent, leader: PartitionLeader) -> str | None:
    """A member's position comes from its registered process, or from a newer one."""
    partition = replica.partition
    living = replica.model.brokers.get(replica.broker)
    if partition is None or living is None:
        return None
    for member in maximal_isr(leader):
        progress = leader.progress.get(member)
        broker = living.image.brokers.get(member)
        if progress is None or broker is None or progress.broker_epoch < 0:
            continue
        if progress.log_end_offset < 0 or (
            progress.broker_epoch < broker.broker_epoch and member in replica.expected.losses
        ):
            return (
                f"broker {replica.broker} moves the high watermark of {replica.expected.name} "
                f"by a fetch of broker {member} in broker epoch {progress.broker_epoch}, but "
                f"its epoch is {broker.broker_epoch}"
            )
    return None


@register_check("R9", "isr")
def _check_new_isr_members_have_caught_up(event: IsrProposalEvent) -> str | None:
    """A new ISR member has all records up to the high watermark and the epoch's start."""
    change = event.change
    leader = event.leader
    expected = event.expected
    if change is None or leader.leader_epoch < expected.generation:
        return None  # an unclean election has ended this leader's history
    own = expected.chains[event.broker]
    needed = max(leader.log.high_watermark, leader.leader_epoch_start_offset)
    living = event.model.brokers[event.broker]
    log = leader.log
    state = event.model.committed_partition_state(log.topic_id, log.partition.partition)
    last = own.entries_between(own.root, needed)
    for member, epoch in zip(change.isr, change.broker_epochs, strict=True):
        if member in leader.isr:
            continue
        broker = living.image.brokers.get(member)
        if broker is None or not is_alive(living.image, member) or epoch not in (broker.broker_epoch, -1):
            return (
                f"{expected.name}: the leader requests an ISR with broker {member} in broker "
                f"epoch {epoch}, but the registration is {broker}"
            )
        deleted = state is None and event.model.image is not None
        if deleted or (state is not None and member not in state.replicas):
            continue  # the leader has not applied the deletion or the reassignment yet
        if state is not None and state.leader_epoch > leader.leader_epoch:
            continue  # the leader is deposed; the member may follow the next leader already
        chain = expected.chains.get(member)
        returned = chain is not None and _is_current_broker_epoch(event.model, member, epoch)
        if last and (
            _lacks_entry(expected, member, last[-1])
            or (returned and chain is not None and not chain.matches_through(last[-1]))
        ):
            return (
                f"broker {event.broker} requests an ISR with broker {member} for "
                f"{expected.name}, but that one lacks records below {needed} (high watermark "
                f"{leader.log.high_watermark}, start of the epoch "
                f"{leader.leader_epoch_start_offset})"
            )
    return None


@register_check("R10", "isr")
def _check_only_lagging_followers_leave_the_isr(event: IsrProposalEvent) -> str | None:
    """The leader removes a follower exactly if it was behind for replica.lag.time.max.ms."""
    leader = event.leader
    change = event.change
    log = event.leader.log
    ends = event.expected.ends.setdefault(leader.leader_epoch, [])
    epochs = {member: progress.broker_epoch for member, progress in leader.progress.items()}
    ends.append((event.now_ms, log.log_end_offset, epochs))
    while len(ends) > 1 and ends[1][0] < event.now_ms - leader.lag_max_ms:
        del ends[0]
    if leader.pending_isr is not None:
        return None
    kept = leader.isr if change is None else change.isr
    then_ms, then_end, then_epochs = ends[0]
    for member in leader.isr:
        progress = leader.progress.get(member)
        if progress is None:
            continue
        end = progress.log_end_offset
        lag_ms = event.now_ms - progress.last_caught_up_ms
        if member not in kept and (end >= log.log_end_offset or lag_ms <= leader.lag_max_ms):
            return (
                f"broker {event.broker} removes broker {member} from the ISR of "
                f"{event.expected.name}, but that one is at {end} of {log.log_end_offset} and "
                f"was at the end {lag_ms} ms ago"
            )
        if progress.broker_epoch != then_epochs.get(member):
            continue  # the follower has restarted, and may have lost records that it had then
        chain = event.expected.chains.get(member)
        if chain is not None and chain.end >= then_end:
            continue  # a delayed fetch has reported an outdated offset
        if member in kept and end < then_end and event.now_ms - then_ms > leader.lag_max_ms:
            return (
                f"broker {event.broker} keeps broker {member} in the ISR of "
                f"{event.expected.name}, but that one is at {end}, and the log end offset was "
                f"{then_end} {event.now_ms - then_ms} ms ago"
            )
    return None


@register_check("R10", "isr")
def _check_leader_isr_matches_metadata_log(event: IsrProposalEvent) -> str | None:
    """A leader's ISR changes only with a record of the controller."""
    living = event.model.brokers[event.broker]
    leader = event.leader
    return _check_isr_matches_metadata(event.expected, living.image.partition(leader.log.partition), leader)


@register_check("R10", "watermark")
def _check_watermark_uses_committed_isr(replica: ReplicaEvent) -> str | None:
    """The ISR that moves the high watermark is the one that the controller has recorded."""
    partition = replica.partition
    living = replica.model.brokers.get(replica.broker)
    if partition is None or partition.leader is None or living is None or partition.internal:
        return None
    state = living.image.partition(partition.topic_partition)
    return _check_isr_matches_metadata(replica.expected, state, partition.leader)


def _check_isr_matches_metadata(
    partition_model: PartitionModel, state: PartitionImage | None, leader: PartitionLeader
) -> str | None:
    if state is None or state.partition_epoch != leader.partition_epoch:
        return None
    if state.leader_epoch == leader.leader_epoch and state.isr != leader.isr:
        return (
            f"broker {leader.broker_id} leads {partition_model.name} with the ISR {leader.isr}, "
            f"but the metadata has {state.isr} in partition epoch {state.partition_epoch}"
        )
    return None


@register_check("R12", "produced")
def _check_nothing_is_written_under_min_isr(event: ProduceEvent) -> str | None:
    """With acks=all nothing is written while the ISR is under min.insync.replicas."""
    leader = event.leader
    needed = min(leader.log.config.min_insync_replicas, len(leader.replicas))
    if event.acks == ALL and len(leader.isr) < needed:
        return (
            f"broker {event.broker} appends a batch with acks=all to "
            f"{leader.log.partition}, but its ISR {leader.isr} has fewer than {needed} "
            "members"
        )
    return None


@register_check("R17", "appended")
def _check_followers_append_only_leader_batches(replica: ReplicaEvent) -> str | None:
    """A follower appends only batches that its leader has, in that leader epoch."""
    partition = replica.partition
    expected = replica.expected
    follower = None if partition is None else partition.follower
    if follower is None or expected.internal or not replica.entries:
        return None
    if not _leads_in_epoch(replica.model, replica, follower.leader_id, follower.leader_epoch):
        return None
    last = replica.entries[-1]
    own = expected.chains[follower.leader_id]
    if own.matches_through(last) and last.epoch <= follower.leader_epoch:
        return None
    return (
        f"broker {replica.broker} follows broker {follower.leader_id} in epoch "
        f"{follower.leader_epoch} and appends batches to {expected.name} that the "
        f"leader does not have, up to {last.next_offset} of epoch {last.epoch}"
    )


def _leads_in_epoch(model: ClusterModel, replica: ReplicaEvent, broker: BrokerId, epoch: int) -> bool:
    partition = model.hosted_partition(broker, replica.log)
    leader = None if partition is None else partition.leader
    chain = replica.expected.chains.get(broker)
    return leader is not None and chain is not None and leader.log is chain.log and leader.leader_epoch == epoch
