"""Checks for `Simulation.check`: the logs hold what the brokers acknowledged.

Each check gets the simulation and returns the first problem as text, or None.
"""

from collections.abc import Callable, Iterator
from functools import partial, update_wrapper

from minikafka.cluster.internals import metadata_image_of
from minikafka.cluster.views.partition_state import PartitionState, Record
from minikafka.core.base.ids import TopicPartition
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.records.batch import split_batches
from minikafka.sim.acked_losses import first_acked_loss
from minikafka.sim.rules.subjects import Problem
lazy from minikafka.sim.model.partition_model import PartitionModel
lazy from minikafka.sim.simulation import Simulation

type UserCheck = Callable[[Simulation], str | None]


class BuiltInCheck:
    """A `UserCheck` whose problems have a subject, which `Simulation.check` gets from `find`."""

    __name__: str

    def __init__(self, find: Callable[[Simulation], Problem | None]) -> None:
        self.find = find
        update_wrapper(self, find)

    def __call__(self, simulation: Simulation) -> str | None:
        """Return the first problem as text, or None."""
        return None if (problem := self.find(simulation)) is None else problem.text


@BuiltInCheck
def no_acked_lost(simulation: Simulation) -> Problem | None:
    """Check that no record that a broker has acknowledged, with acks=1 or acks=all, is lost.

    A loss fails the check even if the settings permit it, as they do for an unclean election. If your
    test loses records on purpose, assert on `s.lost_records(topic)` instead. Records that retention or
    compaction has removed are not lost.
    """
    topics = _topic_names(simulation)
    for topic in topics:
        simulation.records(topic, isolation="read_uncommitted")  # raises without a leader: the next may lack records
    if loss := first_acked_loss(simulation.cluster, partial(acked_if_known, simulation)):
        text = (
            f"a record acknowledged with acks={loss.acks} is gone. {loss.event}. "
            f"If the loss is intended, replace no_acked_lost with an assert on s.lost_records({loss.record.topic!r})"
        )
        return Problem(text, loss.partition, loss.record.offset)
    missing = (found for topic in topics for found in _unreadable_records(simulation, topic))
    return next((_describe_unreadable(*found) for found in missing), None)


def find_forbidden_loss(simulation: Simulation) -> Problem | None:
    """Return the first record acknowledged with acks=all that is gone, although the settings forbid that."""
    for topic in _topic_names(simulation):
        models = _partition_models(simulation, topic)
        for record, is_replaced in _unreadable_records(simulation, topic):
            partition = models.get(record.partition)
            if partition is None or not partition.may_have_lost_record_at(record.offset):
                return _describe_unreadable(record, is_replaced)
    return None


def _describe_unreadable(record: Record, is_replaced: bool) -> Problem:
    partition = TopicPartition(record.topic, record.partition)
    there = "another record" if is_replaced else "no record"
    text = f"{partition} has {there} at offset {record.offset}, where brokers acknowledged {record}"
    return Problem(text, partition, record.offset)


def _unreadable_records(simulation: Simulation, topic: str) -> Iterator[tuple[Record, bool]]:
    """Yield each record acknowledged with acks=all whose value is not at its offset, and whether another one is.

    Compacted topics are skipped, because compaction removes records.
    """
    if metadata_image_of(simulation.cluster).topic_config(topic).has_compact_policy:
        return
    stored_values = {(r.partition, r.offset): r.value for r in simulation.records(topic, isolation="read_uncommitted")}
    starts = _log_start_offsets(simulation, topic)
    for record in simulation.acked(topic, acks=-1):
        position = (record.partition, record.offset)
        is_deleted = record.offset < starts[record.partition]  # retention, or DeleteRecords
        if not is_deleted and stored_values.get(position) != record.value:
            yield record, position in stored_values


@BuiltInCheck
def no_duplicates(simulation: Simulation) -> Problem | None:
    """Check that no two records of a partition have the same key, value and timestamp."""
    for topic in _topic_names(simulation):
        seen: dict[object, int] = {}
        for record in simulation.records(topic, isolation="read_uncommitted"):
            identity = (record.partition, record.key, record.value, record.timestamp_ms)
            if identity in seen:
                text = f"{topic}-{record.partition} has {record} also at {seen[identity]}"
                return Problem(text, TopicPartition(topic, record.partition), record.offset)
            seen[identity] = record.offset
    return None


@BuiltInCheck
def offsets_monotonic(simulation: Simulation) -> Problem | None:
    """Check that offsets have no gaps, and that no offset was acknowledged for two records.

    Gaps are allowed in compacted topics, for transaction markers, and for damaged records that
    a user has discarded.
    """
    for topic in _topic_names(simulation):
        last: dict[int, int] = {}
        compacted = metadata_image_of(simulation.cluster).topic_config(topic).has_compact_policy
        for record in simulation.records(topic, isolation="read_uncommitted"):
            before = last.get(record.partition, record.offset - 1)
            last[record.partition] = record.offset
            gap = range(before + 1, record.offset)
            if record.offset <= before or (gap and not compacted):
                if gap and set(gap) <= _offsets_without_records(simulation, topic, record.partition):
                    continue
                text = f"{topic}-{record.partition}: offset {record.offset} follows {before}"
                return Problem(text, TopicPartition(topic, record.partition), record.offset)
        promised: dict[tuple[int, int], object] = {}
        models = _partition_models(simulation, topic)
        for record in simulation.acked(topic, acks=-1):
            position = (record.partition, record.offset)
            partition = models.get(record.partition)
            may_have_lost = partition is not None and partition.may_have_lost_record_at(record.offset)
            identity = (record.key, record.value, record.timestamp_ms)
            known = promised.setdefault(position, identity)
            if known != identity and not may_have_lost:
                text = f"{topic}-{position[0]}: brokers acknowledged two records at {position[1]}"
                return Problem(text, TopicPartition(topic, record.partition), record.offset)
    return None


def replicas_agree(simulation: Simulation) -> str | None:
    """Check that all running replicas of each partition hold the same bytes."""
    cluster = simulation.cluster
    for topic in _topic_names(simulation):
        for state in _partition_states(simulation, topic):
            logs = {broker: cluster.log_bytes(broker, topic, state.partition) for broker in state.replica_states}
            first = next(iter(logs.values()), b"")
            for broker, log in logs.items():
                if log != first:
                    return f"broker {broker} has a different {topic}-{state.partition}:\n{state}"
    return None


def require_model_image(simulation: Simulation) -> MetadataImage:
    """Return the committed metadata; raise RuntimeError if the run has no model."""
    image = simulation.invariants.model.image
    if image is None:
        raise RuntimeError("this call needs the records that check_invariants=False does not keep: remove that option")
    return image


def acked_if_known(simulation: Simulation, topic: str, *, acks: int) -> list[Record]:
    """Return `Simulation.acked` for a report, which must not fail for a deleted topic or in a run without a model."""
    image = simulation.invariants.model.image
    return simulation.acked(topic, acks=acks) if image is not None and topic in image.topics else []


def _topic_names(simulation: Simulation) -> list[str]:
    return sorted(require_model_image(simulation).topics)


def _offsets_without_records(simulation: Simulation, topic: str, index: int) -> set[int]:
    """Return the offsets of a partition that have a transaction marker, or were given up."""
    leader = simulation.cluster.describe(topic, index).leader
    if leader is None:
        return set()
    batches = split_batches(memoryview(simulation.cluster.log_bytes(leader, topic, index)))
    lost = [range(*bounds) for bounds in _partition_models(simulation, topic)[index].given_up]
    return {batch.base_offset for batch in batches if batch.is_control}.union(*lost)


def _partition_models(simulation: Simulation, topic: str) -> dict[int, PartitionModel]:
    """Return the model of each partition of a topic, by partition number."""
    model = simulation.invariants.model
    assert model.image is not None
    topic_id = model.image.topics[topic].topic_id
    return {index: partition for (known_id, index), partition in model.partitions.items() if known_id == topic_id}


def _log_start_offsets(simulation: Simulation, topic: str) -> list[int]:
    """Return the first offset of each partition's log."""
    return [
        max((replica.log_start_offset for replica in state.replica_states.values()), default=0)
        for state in _partition_states(simulation, topic)
    ]


def _partition_states(simulation: Simulation, topic: str) -> list[PartitionState]:
    image = simulation.invariants.model.image
    assert image is not None
    count = len(image.topics[topic].partitions)
    return [simulation.cluster.describe(topic, index) for index in range(count)]
