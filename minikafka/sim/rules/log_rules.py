"""Rules of logs: R1, R2, R3, R7, R13, R14, R15, R22; of disks: C11, S2, S3 (docs/maintainers/invariants.md).

Each check looks at one event of one replica.
"""

from collections.abc import Sequence
from functools import partial

from minikafka.core.base.errors import BrokerBug
from minikafka.core.base.ids import BrokerId
from minikafka.core.log.log_invariants import check_epochs_match_batches
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.model.definitions import is_alive
from minikafka.sim.model.log_chains import Entry, has_valid_checksum
from minikafka.sim.model.partition_model import LAST_IN_SYNC_REPLICA, LAST_KNOWN_LEADER
from minikafka.sim.rules.invariants import IsrProposalEvent, OpenEvent, ReplicaEvent, ResponseEvent, register_check
from minikafka.sim.rules.subjects import Problem


@register_check("R1", "appended")
def _check_same_offset_and_epoch_imply_same_prefix(replica: ReplicaEvent) -> Problem | None:
    """An offset and an epoch identify one batch and all batches before it, on all replicas."""
    known = replica.expected.entries
    for entry in replica.entries:
        key = (entry.base_offset, entry.epoch)
        if known.setdefault(key, entry.prefix_hash) != entry.prefix_hash:
            return Problem(
                f"broker {replica.broker} has a different batch at offset {entry.base_offset} "
                f"of epoch {entry.epoch} in {replica.expected.name}, or different batches "
                "before it",
                replica.expected.name,
                entry.base_offset,
                replica.broker,
            )
    return None


@register_check("R14", "appended")
def _check_gapless_offsets(replica: ReplicaEvent) -> str | None:
    """Offsets have no gaps except from compaction. Leader epochs never decrease along a log."""
    entries = replica.chain.entries
    first = len(entries) - len(replica.entries)
    end = entries[first - 1].next_offset if first else replica.before
    epoch = entries[first - 1].epoch if first else -1
    for entry in replica.entries:
        inside = not first and entry.base_offset < end < entry.next_offset
        if (entry.base_offset != end and not inside) or entry.epoch < epoch:
            return (
                f"broker {replica.broker} appended offset {entry.base_offset} of epoch "
                f"{entry.epoch} after offset {end} of epoch {epoch} in {replica.expected.name}"
            )
        end = entry.next_offset
        epoch = entry.epoch
    return None


@register_check("R2", "watermark")
def _check_committed_prefix_agreement(replica: ReplicaEvent) -> Problem | None:
    """Below its high watermark, a replica's log equals the committed log."""
    if not replica.is_current_leader and not _is_current_follower(replica):
        return None
    expected = replica.expected
    watermark = replica.log.high_watermark
    agreed = expected.last_committed_batch_below(watermark)
    if agreed is not None and not replica.chain.matches_through(agreed):
        return Problem(
            f"broker {replica.broker} moves the high watermark of {expected.name} to "
            f"{watermark}, but its log differs from the committed log below "
            f"{agreed.next_offset}",
            expected.name,
            expected.first_missing_offset(replica.chain),
            replica.broker,
        )
    return None


def _is_current_follower(replica: ReplicaEvent) -> bool:
    """Return True if a replica follows in the partition's current history.

    The metadata log and replicas with a disk loss do not count.
    """
    partition = replica.partition
    expected = replica.expected
    follower = None if partition is None else partition.follower
    return (
        follower is not None
        and follower.leader_epoch >= expected.generation
        and replica.broker not in expected.losses
        and not expected.internal
    )


@register_check("R7", "watermark")
@register_check("R7", "truncated")
@register_check("R7", "appended")
def _check_watermark_is_between_log_start_and_end(replica: ReplicaEvent) -> str | None:
    """Log start offset <= high watermark <= log end offset."""
    log = replica.log
    if not log.log_start_offset <= log.high_watermark <= log.log_end_offset:
        return (
            f"broker {replica.broker}: {replica.expected.name} has log start offset "
            f"{log.log_start_offset}, high watermark {log.high_watermark} and log end "
            f"offset {log.log_end_offset}"
        )
    return None


@register_check("R7", "watermark")
def _check_leader_watermark_never_falls(replica: ReplicaEvent) -> str | None:
    """In one leader epoch the leader's high watermark only grows."""
    if not replica.is_current_leader:
        return None
    watermarks = replica.expected.watermarks
    epoch = replica.log.last_epoch
    watermark = replica.log.high_watermark
    highest = watermarks.get(epoch, -1)
    watermarks[epoch] = max(highest, watermark)
    if watermark < highest:
        return (
            f"broker {replica.broker} leads {replica.expected.name} in epoch {epoch} with "
            f"high watermark {watermark} after {highest}"
        )
    return None


@register_check("R3", "led")
def _check_new_leader_has_all_committed_records(replica: ReplicaEvent) -> Problem | None:
    """A new leader has every committed record, unless the loss is permitted.

    A permitted loss needs an unclean election: a leader from the ISR or the ELR loses nothing
    (KIP-966). The loss is permitted (i) if the topic or the scenario allows unclean elections,
    or (ii) for the last known leader, if min.insync.replicas replicas have shut down uncleanly
    since the record was committed. The value at the time of the commit counts.
    """
    expected = replica.expected
    chain = replica.chain
    if expected.unclean_epoch is not None and replica.epoch >= expected.unclean_epoch:
        expected.unclean_epoch = None
        expected.drop_lost_committed_batches(chain, replica.epoch)
        return None
    # A chain matches the records before the log's start, even if a disk has lost them.
    first = expected.batches_lost_with_first_segment(replica.broker)
    if first and _loss_is_permitted(replica, first):
        expected.record_permitted_loss(first)
    # A broker that applies its election after the next one lacks the later leader's records.
    watermark = expected.committed_end_at_epoch(replica.epoch)
    last = expected.last_committed_batch_below(watermark)
    if last is None or chain.matches_through(last) or not replica.is_current_leader:
        return None
    missing = [entry for entry in expected.committed if not chain.matches_through(entry)]
    if _loss_is_permitted(replica, missing):
        expected.drop_lost_committed_batches(chain, replica.epoch)
        return None
    return Problem(
        f"broker {replica.broker} leads {expected.name}, but its log ends at "
        f"{chain.end} or differs from the committed log, which ends at {watermark}",
        expected.name,
        expected.first_missing_offset(chain),
        replica.broker,
    )


def _loss_is_permitted(replica: ReplicaEvent, missing: Sequence[Entry]) -> bool:
    """Return True if the loss of the committed entries that a new leader lacks is permitted."""
    expected = replica.expected
    # A broker may never apply its unclean election, and then be elected again cleanly.
    since = [epoch for epoch in expected.unclean_elections if expected.generation < epoch <= replica.epoch]
    reason = expected.unclean_elections[max(since)] if since else None
    if reason is None or replica.isr != (replica.broker,) or expected.internal:
        return False
    if reason == LAST_IN_SYNC_REPLICA:
        return all(expected.has_disk_lost_batch(replica.broker, entry) for entry in missing)
    if reason != LAST_KNOWN_LEADER:
        return True
    return all(expected.failures_until_loss_permitted(entry) <= 0 for entry in missing)


@register_check("R13", "truncated")
def _check_truncation_keeps_committed_records(replica: ReplicaEvent) -> str | None:
    """A truncation removes no committed record, unless the disk had lost data.

    In the metadata log it may remove records that were committed in a later epoch than the
    node's own.
    """
    expected = replica.expected
    living = replica.model.brokers.get(replica.broker)
    if not replica.entries or expected.has_disk_lost_batch(replica.broker, replica.entries[0]):
        return None
    first = replica.entries[0]
    end = first.next_offset
    committed = expected.surviving_committed_end
    if expected.internal and living is not None:
        committed = expected.committed_end_at_epoch(living.quorum.machine.epoch)
    if end <= committed and expected.committed_prefix_hash(end) == first.prefix_hash:
        log_start = max(chain.log.log_start_offset for chain in expected.chains.values())
        if replica.log.log_end_offset < log_start or replica.log.log_start_offset >= log_start > 0:
            return None  # retention or DeleteRecords has moved the log start past this replica
        return (
            f"broker {replica.broker} truncates {expected.name} to "
            f"{replica.log.log_end_offset}, but all records below {committed} are committed"
        )
    return None


@register_check("R22", "answered", ApiKey.DELETE_RECORDS)
def _record_low_watermark(answer: ResponseEvent) -> None:
    """Store the confirmed low watermark for the in-sync replicas that it waited for."""
    for topic in answer.response["topics"]:
        for result in topic["partitions"]:
            led = answer.broker.replicas.partition((topic["name"], result["partition_index"]))
            if led is None or led.leader is None or result["error_code"]:
                continue
            for broker in filter(partial(is_alive, answer.broker.image), led.leader.isr):
                promise = result["low_watermark"], answer.model.disk_losses(broker)
                answer.model.get_or_create_partition(led.log).deleted_below[broker] = promise


@register_check("R22", "led")
def _check_deleted_records_stay_deleted(replica: ReplicaEvent) -> str | None:
    """A new leader does not start below a deletion that was confirmed while it was in sync."""
    expected = replica.expected
    start = replica.log.log_start_offset
    confirmed, losses = expected.deleted_below.get(replica.broker, (0, 0))
    if start >= confirmed or expected.may_have_lost or losses < replica.chain.disk_losses:
        return None
    return (
        f"broker {replica.broker} leads {expected.name} from offset {start}, but the deletion of "
        f"all records below {confirmed} was confirmed"
    )


@register_check("R15", "truncated")
@register_check("R15", "led")
def _check_epoch_cache_matches_batches(replica: ReplicaEvent) -> str | None:
    """The epoch cache matches the batches. Only a leader's last epoch may have no batch."""
    return _check_epoch_cache(replica.broker, replica.log, is_leader=replica.epoch >= 0)


@register_check("R15", "appended")
def _check_new_epochs_enter_epoch_cache(replica: ReplicaEvent) -> str | None:
    """The first batch of an epoch adds the epoch and its start offset to the epoch cache."""
    first = len(replica.chain.entries) - len(replica.entries)
    before = replica.chain.entries[first - 1].epoch if first else -1
    if replica.entries[-1].epoch == before or replica.partition is None:
        return None
    return _check_epoch_cache(replica.broker, replica.log, is_leader=replica.epoch >= 0)


@register_check("R15", "isr")
def _check_leader_epoch_is_in_epoch_cache(event: IsrProposalEvent) -> str | None:
    """A leader has its epoch in the epoch cache, also before its first batch (KAFKA-7415)."""
    leader = event.leader
    if leader.log.last_epoch == leader.leader_epoch:
        return None
    return (
        f"broker {event.broker} leads {event.expected.name} in epoch {leader.leader_epoch}, but "
        f"its leader epochs are {leader.log.epochs.entries}"
    )


@register_check("R15", "opened")
def _check_recovered_epoch_cache_matches_batches(open_event: OpenEvent) -> str | None:
    """The epoch cache of a recovered log matches its batches."""
    return _check_epoch_cache(open_event.broker, open_event.log, is_leader=False)


def _check_epoch_cache(broker: BrokerId, log: PartitionLog, *, is_leader: bool) -> str | None:
    try:
        offsets = log.log_start_offset, log.log_end_offset, log.compaction_gaps_below
        check_epochs_match_batches(log.epochs, log.segments, *offsets)
    except BrokerBug as error:
        return f"broker {broker}, {log.partition}: {error}"
    entries = log.epochs.entries
    if log.log_start_offset == log.log_end_offset > 0:
        return None  # DeleteRecords leaves the epoch of the last record, without the record
    if not is_leader and entries and entries[-1][1] >= log.log_end_offset:
        return (
            f"broker {broker} does not lead {log.partition}, but has leader epochs that "
            f"start at the log end offset {log.log_end_offset}: {entries}"
        )
    return None


@register_check("R7", "opened")
def _check_restart_does_not_raise_watermark(open_event: OpenEvent) -> str | None:
    """A restart does not raise the high watermark of a replica.

    The checkpoint can be that of an earlier process, if the last one lost committed records and
    copied them again. It can also be that of a replica which was moved away and back.
    """
    log = open_event.log
    earlier = open_event.expected.earlier_watermarks.get(open_event.broker, 0)
    known = 0 if open_event.old is None else open_event.old.log.high_watermark
    last = open_event.expected.last_committed_batch_below(min(log.high_watermark, earlier))
    if last is not None and open_event.chain.matches_through(last):
        known = max(known, last.next_offset)
    if log.high_watermark > max(known, log.log_start_offset):
        return (
            f"broker {open_event.broker} starts {open_event.expected.name} with high watermark "
            f"{log.high_watermark}, but had stored {known}"
        )
    return None


@register_check("C11", "opened")
def _check_opened_log_matches_topic_id(open_event: OpenEvent) -> str | None:
    """A broker opens only records that it has written under the same topic id (KIP-516)."""
    if open_event.old is None and open_event.chain.entries:
        return (
            f"broker {open_event.broker} opens {open_event.expected.name} of topic "
            f"{open_event.log.topic_id} with records up to {open_event.chain.end} that it never "
            "wrote"
        )
    return None


@register_check("S2", "opened")
def _check_recovered_batches_are_valid(open_event: OpenEvent) -> str | None:
    """A broker loads no torn or corrupt batch from its disk."""
    for segment in open_event.log.segments:
        for batch in segment.all_batches():
            if not has_valid_checksum(batch):
                return f"broker {open_event.broker} opens {open_event.expected.name} with the invalid {batch!r}"
    return None


@register_check("S3", "opened")
def _check_written_batches_survive_a_restart(open_event: OpenEvent) -> str | None:
    """A process that ends loses nothing it has written, unless its disk does."""
    old = open_event.old
    chain = open_event.chain
    if old is not None and chain.end < old.end and chain.disk_losses == old.disk_losses:
        return (
            f"broker {open_event.broker} had written {open_event.expected.name} up to {old.end}, "
            f"but opens it with an end of {chain.end}"
        )
    kept = open_event.expected.kept.get(open_event.broker, 0)
    if chain.end < kept and not open_event.expected.compacted_below:
        return (
            f"broker {open_event.broker} opens {open_event.expected.name} with an end of {chain.end}, "
            f"but its disk has lost nothing below {kept}"
        )
    return None
