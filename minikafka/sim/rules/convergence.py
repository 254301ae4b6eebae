"""Rules that a cluster must meet after the faults have ended: L1 to L4, L8, L9, L12, L13, R20, R21.

`first_unmet_rule` checks once whether a cluster meets them, or only its healthy brokers, the core. The
caller repeats the check until all rules are met or the time is over; then the first unmet rule
is violated. A partition that no broker of the core may lead is exempt, because its records are
elsewhere. docs/maintainers/invariants.md has the rules.
"""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, TypeAlias

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.broker.coordinators.share_registry import SHARE_STATE_TOPIC
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.core.records.batch import Batch
from minikafka.sim.model.compacted_records import newest_values_by_key
from minikafka.sim.model.definitions import is_alive
from minikafka.sim.model.log_chains import damaged_files
from minikafka.sim.model.partition_model import ClusterModel, PartitionModel
from minikafka.sim.rules.subjects import Problem

if TYPE_CHECKING:
    from minikafka.broker.broker import Broker
    from minikafka.sim.simulation import Simulation

UnmetRule: TypeAlias = tuple[str, str]
"""The id of an unmet rule, and the reason."""

STEPS_PER_S_MAX = 200
"""The limit for callbacks of one idle broker per virtual second. More indicate a busy loop."""
_FETCH_TIMEOUTS = 2


def first_unmet_rule(
    simulation: Simulation,
    healthy_brokers: Sequence[int] | None = None,
    earlier_ends: Mapping[TopicPartition, Offset] | None = None,
) -> UnmetRule | None:
    """Return the first unmet rule with a reason, or None.

    Args:
        healthy_brokers: ids of the healthy brokers; None for all brokers.
        earlier_ends: a result of `log_end_offsets`. The records after these may still be in flight.
    """
    healthy = simulation.cluster.brokers if healthy_brokers is None else tuple(healthy_brokers)
    model = simulation.invariants.model
    image = model.image
    if image is None:
        return "L2", "no broker has applied any metadata"
    for check in (_check_controller_stable, _check_brokers_active):
        missing = check(simulation, model, image, healthy)
        if missing is not None:
            return missing
    for name, state in _all_partitions(image):
        missing = _check_partition_recovered(model, image, name, state, healthy, (earlier_ends or {}).get(name))
        if missing is not None:
            return missing[0], Problem(missing[1], name)
    return None


def log_end_offsets(model: ClusterModel) -> dict[TopicPartition, Offset]:
    """Return the highest log end offset among the in-sync replicas of each partition."""
    ends: dict[TopicPartition, Offset] = {}
    for name, state in () if model.image is None else _all_partitions(model.image):
        for broker in state.isr:
            if broker in model.brokers and (log := _replica_log(model.brokers[broker], name)) is not None:
                ends[name] = max(ends.get(name, 0), log.log_end_offset)
    return ends


def _check_controller_stable(
    simulation: Simulation, model: ClusterModel, image: MetadataImage, healthy: Sequence[int]
) -> UnmetRule | None:
    """The controller has not changed for two fetch timeouts of the quorum (L1)."""
    timeout_ms = image.static_config.controller_quorum_fetch_timeout_ms
    since_ms = simulation.now * 1000 - model.controller_since_ms
    if since_ms < _FETCH_TIMEOUTS * timeout_ms:
        return "L1", f"the controller has had epoch {image.epoch} for only {since_ms} ms"
    return None


def _check_brokers_active(
    simulation: Simulation, model: ClusterModel, image: MetadataImage, healthy: Sequence[int]
) -> UnmetRule | None:
    """Every healthy broker is unfenced, and has applied all committed metadata (L2)."""
    for broker in healthy:
        living = model.brokers.get(broker)
        if living is None or not simulation.broker(broker).running:
            return "L2", f"broker {broker} is not up"
        if not is_alive(image, broker):
            return "L2", f"broker {broker} is fenced"
        # The metadata may still have the registration of the previous process.
        if living.lifecycle.broker_epoch != image.brokers[broker].broker_epoch:
            return "L2", f"the current process of broker {broker} is not registered"
        if living.image.offset < image.offset:
            return "L2", (f"broker {broker} has applied metadata up to offset {living.image.offset} of {image.offset}")
    return None


def _all_partitions(image: MetadataImage) -> Iterator[tuple[TopicPartition, PartitionImage]]:
    for name, topic in image.topics.items():
        for index, state in enumerate(topic.partitions):
            yield TopicPartition(name, index), state


def _check_partition_recovered(
    model: ClusterModel,
    image: MetadataImage,
    name: TopicPartition,
    state: PartitionImage,
    healthy: Sequence[int],
    earlier_end: Offset | None,
) -> UnmetRule | None:
    """A healthy broker leads the partition, and its reassignment has ended (L3, L8).

    The healthy replicas are in sync and have the same offsets (L4).
    """
    electable = [broker for broker in (*state.isr, *state.elr) if broker in state.replicas]
    if not any(broker in healthy for broker in electable):
        return None
    where = f"{name}: leader {state.leader}, ISR {state.isr}, replicas {state.replicas}"
    if state.leader not in healthy:
        return "L3", where
    targets = [broker for broker in state.replicas if broker not in state.removing]
    shrinks = len(state.adding) < len(state.removing)
    awaited = targets if shrinks or image.static_config.first_rules.move_awaits_all else state.adding
    # After a change of the target, Kafka can wait for a replica that it also removes.
    can_end = all(broker in healthy and broker in targets for broker in awaited)
    if (state.adding or state.removing) and can_end:
        return "L8", f"{where}, adding {state.adding}, removing {state.removing}"
    wanted = [broker for broker in state.replicas if broker in healthy]
    if sorted(wanted) != sorted(broker for broker in state.isr if broker in healthy):
        return "L4", where
    if len(state.isr) > len(wanted):
        return "L4", f"{where}; not all of the ISR are healthy"
    unequal = _check_replica_end_offsets_equal(model, image, name, state, wanted, where, earlier_end)
    return unequal or _check_deleted_segments_freed(model, name, wanted)


def _check_deleted_segments_freed(
    model: ClusterModel, name: TopicPartition, replicas: Sequence[int]
) -> UnmetRule | None:
    """No healthy replica has a segment that lies entirely below its log start offset (L13)."""
    for broker in replicas:
        log = _replica_log(model.brokers[broker], name)
        assert log is not None
        oldest, *later = log.segments
        end = later[0].base_offset if later else log.log_end_offset
        if oldest.size and end <= log.log_start_offset:
            return "L13", f"broker {broker} keeps {oldest.name}, although the log starts at {log.log_start_offset}"
    return None


def _check_replica_end_offsets_equal(
    model: ClusterModel,
    image: MetadataImage,
    name: TopicPartition,
    state: PartitionImage,
    replicas: Sequence[int],
    message_prefix: str,
    earlier_end: Offset | None,
) -> UnmetRule | None:
    """The healthy replicas have one log end offset, and their high watermarks are at it (L4).

    The partitions of group state are exempt while members commit continuously.
    """
    if model.groups.busy and name.topic in (OFFSETS_TOPIC, SHARE_STATE_TOPIC):
        return None
    offsets = []
    for broker in replicas:
        log = _replica_log(model.brokers[broker], name)
        if log is None:
            return "L4", f"{message_prefix}; broker {broker} has no log"
        if log.awaits_copy:
            return ("L4", f"{message_prefix}; broker {broker} waits for a copy of the {log.holes[0]}")
        offsets.append((log.high_watermark, log.log_end_offset))
    min_isr = image.topic_config(name.topic).min_insync_replicas
    if len(state.isr) < min(min_isr, len(state.replicas)):
        # The high watermark must not advance below min.insync.replicas (KAFKA-15583).
        offsets = [(end, end) for _, end in offsets]
    if earlier_end is not None and all(watermark >= earlier_end for watermark, _ in offsets):
        return None
    if any(pair != (offsets[0][1], offsets[0][1]) for pair in offsets):
        return ("L4", f"{message_prefix}; (high watermark, log end offset) of the replicas: {offsets}")
    return None


def _replica_log(broker: Broker, name: TopicPartition) -> PartitionLog | None:
    partition = broker.replicas.partition(name)
    return None if partition is None else partition.log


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
            for name in damaged_files(broker.disk):
                return f"broker {broker.id} has not repaired {name}"
    return None


def check_replicas_equal(simulation: Simulation) -> UnmetRule | None:
    """Return which replicas lack records or differ (R20, R21), or None."""
    model = simulation.invariants.model
    image = model.image
    assert image is not None
    for name, state in _all_partitions(image):
        partition = model.find_partition(image.topics[name.topic].topic_id, name.partition)
        logs = [(broker, _replica_log(model.brokers[broker], name)) for broker in state.replicas]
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
