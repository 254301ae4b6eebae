"""Rules about damaged disks and the files of users: S6 to S9 (docs/maintainers/invariants.md)."""

from itertools import dropwhile

from minikafka.core.log.damage.holes import is_placeholder
from minikafka.core.log.set_aside import DIRECTORY
from minikafka.sim.model.log_chains import Entry, intact_batches
from minikafka.sim.model.partition_model import LAST_KNOWN_LEADER
from minikafka.sim.rules.invariants import ApplyEvent, OpenEvent, RepairEvent, ReplicaEvent, StartEvent, register_check


@register_check("S6", "opened")
def _check_damage_shortens_no_log(open_event: OpenEvent) -> str | None:
    """After a clean shutdown a log has its end offset, whatever has happened to its files.

    A shorter log that leads makes the other replicas remove their records.
    """
    end = open_event.expected.closed_at.get(open_event.broker, 0)
    if open_event.log.log_end_offset < end and not open_event.expected.internal:
        return (
            f"broker {open_event.broker} had closed {open_event.expected.name} at offset {end}, but "
            f"opens it with an end of {open_event.log.log_end_offset}"
        )
    return None


@register_check("S6", "started")
def _check_log_damage_does_not_count_as_unclean_shutdown(start_event: StartEvent) -> str | None:
    """A broker with a damaged log registers as after the clean shutdown that it had.

    Otherwise it leaves the ELR of its intact partitions, whose last good copy it may have.
    """
    broker = start_event.broker
    if broker.node_id in start_event.model.damaged and broker.lifecycle.previous_broker_epoch < 0:
        return f"broker {broker.node_id} counts its shutdown as unclean because of a damaged log"
    return None


@register_check("S6", "filled")
def _check_repair_restores_the_same_batches(repair_event: RepairEvent) -> str | None:
    """A repair copies the batches that the log had, and none of another history."""
    for batch in repair_event.batches:
        is_compacted = batch.base_offset < repair_event.expected.compacted_below
        if not repair_event.chain.has_batch(batch, is_compacted=is_compacted):
            return (
                f"broker {repair_event.broker} repairs {repair_event.expected.name} with {batch!r}, but had "
                f"{repair_event.chain.entry_at(batch.base_offset)}"
            )
    return None


@register_check("S7", "applied")
@register_check("S7", "truncated")
def _check_user_files_are_not_deleted(event: ApplyEvent | ReplicaEvent) -> str | None:
    """A broker deletes and changes only files that it has written."""
    for name, (size, present_size) in event.model.user_files.get(event.broker, {}).items():
        if present_size() != size:
            return f"broker {event.broker} has changed a user's file: {name} had {size} bytes, and has {present_size()}"
    return None


@register_check("S8", "truncated")
def _check_truncated_records_are_kept_on_disk(replica: ReplicaEvent) -> str | None:
    """The batches that a truncation removes are still on the disk, unless they had expired."""
    disk = replica.model.files.get(replica.broker)
    expected = replica.expected
    start = max(chain.log.log_start_offset for chain in expected.chains.values())
    removed = [entry for entry in replica.entries if entry.next_offset > start]
    if disk is None or expected.internal or not removed:
        return None
    files = [disk.content(name) for name in disk.list(f"{DIRECTORY}/{expected.name}/")]
    kept = [*intact_batches(content) for content in files]
    whole = {(b.base_offset, b.leader_epoch) for b in kept if not is_placeholder(b)}
    is_corrupt = sum(batch.size for batch in kept) < sum(map(len, files))
    if is_corrupt or whole - expected.entries.keys():  # no checksum covers offset and epoch
        return None  # a fault had damaged some of these batches
    holes = [range(batch.base_offset, batch.next_offset) for batch in kept if is_placeholder(batch)]

    def is_missing_from_disk(entry: Entry) -> bool:
        is_in_hole = any(entry.base_offset in hole for hole in holes)
        return (entry.base_offset, entry.epoch) not in whole and not is_in_hole

    if not replica.log.size_bytes:  # the model does not know where this log had started
        removed = list(dropwhile(is_missing_from_disk, removed)) or removed
    if missing := next(filter(is_missing_from_disk, removed), None):
        return f"broker {replica.broker} destroys offset {missing.base_offset} of {expected.name}"
    return None


@register_check("S9", "led")
def _check_replica_restored_from_backup_does_not_lead(replica: ReplicaEvent) -> str | None:
    """A broker with an old backup leads only with the committed records that other replicas have."""
    expected = replica.expected
    chain = replica.chain
    model = replica.model
    is_last_resort = expected.unclean_elections.get(replica.epoch) == LAST_KNOWN_LEADER
    if not is_last_resort or expected.may_have_lost or not model.has_started_from_backup(replica.broker):
        return None
    for other, copy in expected.chains.items():
        last = expected.last_committed_batch_below(copy.end)
        if last is not None and copy.matches_through(last) and not (chain.matches_through(last) or copy.log.holes):
            return f"broker {replica.broker} leads {expected.name} with less than broker {other} has"
    return None
