"""Rules that a trial checks after its cluster has recovered: L9, L12, R20, R21, and that no transaction is open."""

from collections.abc import Container, Iterator
from functools import partial

from minikafka.core.base.ids import Offset
from minikafka.core.log.damage.own_files import is_partition_log_file
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.batch import Batch
from minikafka.core.transactions.metadata import TransactionState
from minikafka.sim.model.compacted_records import newest_values_by_key
from minikafka.sim.model.definitions import PREPARED
from minikafka.sim.model.log_chains import DiskFiles, intact_batches
from minikafka.sim.model.partition_model import PartitionModel
from minikafka.sim.model.transaction_model import TransactionModel
from minikafka.sim.rules.convergence import UnmetRule, all_partitions, replica_log
from minikafka.sim.rules.subjects import Problem
from minikafka.sim.simulation import Simulation

STEPS_PER_S_MAX = 200
"""The limit for callbacks of one idle broker per virtual second. More indicate a busy loop."""


def check_idle_callback_rate(simulation: Simulation, steps: int, seconds: float) -> str | None:
    """Return the problem if an idle cluster runs too many callbacks (L9), or None.

    Args:
        steps: number of callbacks in `seconds` virtual seconds.
    """
    most = STEPS_PER_S_MAX * len(simulation.brokers) * seconds
    if steps > most:
        return f"{steps} callbacks in {seconds:g} idle seconds; the limit is {most:g}"
    return None


def check_disks_repaired(simulation: Simulation) -> str | None:
    """Return the problem if a disk still has damaged records (L12), or None.

    This reads the disks and not the logs, so the brokers have to find the damage themselves.
    """
    for broker in simulation.brokers:
        if broker.up and broker.disk.losses:
            for name in _damaged_files(broker.disk):
                return f"broker {broker.id} has not repaired {name}"
    return None


def check_replicas_equal(simulation: Simulation) -> UnmetRule | None:
    """Return which replicas lack records or differ (R20, R21), or None."""
    model = simulation.invariants.model
    image = model.image
    assert image is not None
    for name, state in all_partitions(image):
        partition = model.find_partition(image.topics[name.topic].topic_id, name.partition)
        logs = [(broker, replica_log(model.brokers[broker], name)) for broker in state.replicas]
        present = [(broker, log) for broker, log in logs if log is not None]
        if partition is None or not present:
            continue
        missing = _check_committed_records_exist(partition)
        if missing is not None:
            return "R20", Problem(missing, name, partition.surviving_committed_end - 1)
        # Replicas compact at different times. Below the gaps only the newest values are equal.
        start = max(max(log.log_start_offset, log.compaction_gaps_below) for _, log in present)
        first_broker, first = present[0]
        content = _log_bytes_from(first, start)
        epochs = _leader_epochs_from(first, start)
        # One replica may have removed aborted records before a permitted loss took their marker.
        has_lost = partition.permitted_losses > 0 or partition.revived
        compacted = first.config.has_compact_policy and not has_lost
        # A follower keeps a log start offset that its new leader has not received.
        kept = max(log.log_start_offset for _, log in present)
        snapshot = max(partition.chains[broker].loaded_snapshot for broker, _ in present)
        producers_of = partial(
            _producer_states_from, start=start, snapshot=snapshot, expired=partition.expired_producers
        )
        for broker, log in present[1:]:
            same = _log_bytes_from(log, start) == content
            if not same or (compacted and _newest_values_from(log, kept) != _newest_values_from(first, kept)):
                text = f"{name} differs between the brokers {first_broker} and {broker}"
                return "R21", Problem(text, name)
            may_differ = model.may_expire_producers or partition.given_up
            if not may_differ and producers_of(log) != producers_of(first):
                return "R21", (
                    f"{name}: broker {first_broker} has the producer state {first.producers}, "
                    f"broker {broker} {log.producers}"
                )
            if _leader_epochs_from(log, start) != epochs:
                return "R21", (
                    f"{name}: broker {first_broker} has the leader epochs {epochs}, broker {broker} "
                    f"{_leader_epochs_from(log, start)}"
                )
    return None


def _newest_values_from(log: PartitionLog, start: Offset) -> dict[bytes, tuple[Offset, bytes]]:
    """Return the newest value of each key, with its offset, from `start` on."""
    return {key: newest for key, newest in newest_values_by_key(log).items() if newest[0] >= start}


def _check_committed_records_exist(partition_model: PartitionModel) -> str | None:
    """Return the problem if no replica has all committed records (R20), or None."""
    last = partition_model.last_committed_batch_below(partition_model.surviving_committed_end)
    if last is None or any(chain.matches_through(last) for chain in partition_model.chains.values()):
        return None
    return f"{partition_model.name}: no replica has all committed records up to {last.next_offset}"


def _log_bytes_from(log: PartitionLog, start: int) -> bytes:
    batches: list[Batch] = [batch for batch in log.batches() if batch.next_offset > start]
    return b"".join(batch.view for batch in batches)


def _producer_states_from(
    log: PartitionLog, start: int, snapshot: Offset, expired: Container[int]
) -> dict[int, tuple[object, ...]]:
    """Return the state of the producers that have written from `start` on, except `expired` ones.

    Of the batches before `snapshot`, only the last one counts: a replica that has loaded a producer
    snapshot at that offset knows no other.
    """
    states: dict[int, tuple[object, ...]] = {}
    for producer_id, entry in sorted(log.producers.entries.items()):
        if entry.last_offset >= start and producer_id not in expired:
            batches = tuple(kept for kept in entry.batches if kept[2] >= start)
            earlier = sum(kept[3] < snapshot for kept in batches)
            batches = batches[max(0, earlier - 1) :]
            opened = entry.transaction_start
            since = None if opened is None else max(opened, start)
            states[producer_id] = (entry.producer_epoch, since, batches)
    return states


def _leader_epochs_from(log: PartitionLog, start: int) -> list[tuple[int, int]]:
    """Return the epochs that have records, each from `start` on."""
    epochs = []
    entries = log.epochs.entries
    ends = [*(begin for _, begin in entries), log.log_end_offset][1:]
    for (epoch, begin), end in zip(entries, ends, strict=False):
        if end > max(begin, start):
            epochs.append((epoch, max(begin, start)))
    return epochs


def first_unfinished_transaction(model: TransactionModel) -> str | None:
    """Return a transaction that is ongoing, or whose markers are not all written."""
    for transactional_id, known in model.known.items():
        if known.state in (*PREPARED, TransactionState.ONGOING):
            return f"{transactional_id}: {known.state.wire_name}"
    return None


def _damaged_files(disk: DiskFiles) -> Iterator[str]:
    """Yield the files of logs with a batch that is torn or corrupt, and those of holes."""
    for name in filter(is_partition_log_file, disk.list("")):
        if name.endswith(".damaged"):
            yield name
        elif name.endswith(".log"):
            content = disk.content(name)
            if sum(batch.size for batch in intact_batches(content)) < len(content):
                yield name
