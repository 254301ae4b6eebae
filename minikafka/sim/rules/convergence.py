"""Rules that a cluster must meet after the faults have ended: L1 to L4, L8 and L13.

`first_unmet_rule` checks once whether a cluster meets them, or only its healthy brokers, the core. The
caller repeats the check until all rules are met or the time is over; then the first unmet rule
is violated. A partition that no broker of the core may lead is exempt, because its records are
elsewhere. docs/maintainers/invariants.md has the rules.
"""

from collections.abc import Iterator, Mapping, Sequence

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.broker.coordinators.share_registry import SHARE_STATE_TOPIC
from minikafka.cluster.internals import brokers_of
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.sim.model.definitions import is_alive
from minikafka.sim.model.partition_model import ClusterModel
from minikafka.sim.rules.subjects import Problem
lazy from minikafka.broker.broker import Broker
lazy from minikafka.sim.simulation import Simulation

type UnmetRule = tuple[str, str | Problem]
"""The id of an unmet rule, and the reason."""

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
    for name, state in all_partitions(image):
        missing = _check_partition_recovered(model, image, name, state, healthy, (earlier_ends or {}).get(name))
        if missing is not None:
            return missing[0], Problem(str(missing[1]), name)
    return None


def displaced_brokers(model: ClusterModel) -> list[int]:
    """Return the running brokers whose registration has been replaced by a late one of their former process."""
    registered = {} if model.image is None else model.image.brokers
    return [
        broker
        for broker, living in model.brokers.items()
        if broker in registered
        and 0 <= living.lifecycle.broker_epoch < registered[broker].broker_epoch
        and living.lifecycle.incarnation_id != registered[broker].incarnation_id
    ]


def log_end_offsets(model: ClusterModel) -> dict[TopicPartition, Offset]:
    """Return the highest log end offset among the in-sync replicas of each partition."""
    ends: dict[TopicPartition, Offset] = {}
    for name, state in () if model.image is None else all_partitions(model.image):
        for broker in state.isr:
            if broker in model.brokers and (log := replica_log(model.brokers[broker], name)) is not None:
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
        living, name = model.brokers.get(broker), brokers_of(simulation.cluster).name_of(broker)
        if living is None or not simulation.broker(broker).running:
            return "L2", f"{name} is not up"
        if not is_alive(image, broker):
            return "L2", f"{name} is fenced"
        # The metadata may still have the registration of the previous process.
        if living.lifecycle.broker_epoch != image.brokers[broker].broker_epoch:
            return "L2", f"the current process of {name} is not registered"
        if living.image.offset < image.offset:
            return "L2", f"{name} has applied metadata up to offset {living.image.offset} of {image.offset}"
    return None


def all_partitions(image: MetadataImage) -> Iterator[tuple[TopicPartition, PartitionImage]]:
    """Yield each partition of the image with its state."""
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
        log = replica_log(model.brokers[broker], name)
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
        log = replica_log(model.brokers[broker], name)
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


def replica_log(broker: Broker, name: TopicPartition) -> PartitionLog | None:
    """Return a broker's log of a partition, or None if it has no replica."""
    partition = broker.replicas.partition(name)
    return None if partition is None else partition.log
