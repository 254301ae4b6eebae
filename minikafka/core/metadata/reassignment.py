"""Starts and cancels reassignments of partitions.

Pure functions on an image. A reassignment starts with a record that adds the new replicas, and
ends with the record that adds the last of them to the ISR
(`assignments.maybe_complete_reassignment`). A new target replaces the previous one.
Counterpart: the reassignment parts of ReplicationControlManager; KIP-455, KIP-860.
"""

from collections.abc import Iterable

from msgspec import Struct

from minikafka.core.base.decisions import Decision
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import BrokerId
from minikafka.core.metadata.assignments import (
    Assignment,
    begin_reassignment,
    check_manual_replica_assignment,
    invalid_assignment_error,
    revert_reassignment,
)
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import PartitionImage, TopicImage
from minikafka.core.metadata.leadership import all_partitions, change_partition_in_image
from minikafka.core.metadata.metadata_records import MetadataRecord, PartitionChanged


class Reassignment(Struct, frozen=True):
    """The target replicas of one partition; `replicas` None cancels the ongoing reassignment."""

    topic: str
    partition: int
    replicas: tuple[BrokerId, ...] | None


class AlterReassignments(Struct, frozen=True):
    """Start or cancel reassignments; each partition succeeds or fails on its own.

    If `allow_factor_change` is False, the replication factor must not change (KIP-860).
    """

    moves: tuple[Reassignment, ...]
    allow_factor_change: bool = True


class MovedPartition(Struct, frozen=True):
    """The result for one partition; success means that the reassignment has started."""

    topic: str
    partition: int
    error: ErrorCode = ErrorCode.NONE
    message: str | None = None


class OngoingReassignment(Struct, frozen=True):
    """A partition with an ongoing reassignment."""

    topic: str
    partition: int
    assignment: Assignment


def alter_reassignments(image: MetadataImage, command: AlterReassignments) -> Decision[tuple[MovedPartition, ...]]:
    """Decide which reassignments start or end; the results have the order of the request.

    Errors in the results: UNKNOWN_TOPIC_OR_PARTITION, INVALID_REPLICA_ASSIGNMENT,
    NO_REASSIGNMENT_IN_PROGRESS, INVALID_REPLICATION_FACTOR. A repeated target changes nothing.
    """
    records: list[MetadataRecord] = []
    pending: dict[tuple[str, int], list[MetadataRecord]] = {}
    results = []
    for move in command.moves:
        before = pending.get((move.topic, move.partition))
        # If a partition is named twice, the second change must see the result of the first.
        seen = image if not before else image.apply(before, image.offset)[0]
        try:
            record = _alter_reassignment(seen, move, allow_factor_change=command.allow_factor_change)
        except KafkaError as error:
            results.append(MovedPartition(move.topic, move.partition, error.code, error.message))
            continue
        if record is not None:
            records.append(record)
            pending.setdefault((move.topic, move.partition), []).append(record)
        results.append(MovedPartition(move.topic, move.partition))
    return Decision(tuple(records), tuple(results))


def _alter_reassignment(
    image: MetadataImage, move: Reassignment, *, allow_factor_change: bool
) -> PartitionChanged | None:
    topic = image.topics.get(move.topic)
    if topic is None:
        raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"Unable to find a topic named {move.topic}.")
    if not 0 <= move.partition < len(topic.partitions):
        raise KafkaError(
            ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"Unable to find partition {move.topic}:{move.partition}."
        )
    partition = topic.partitions[move.partition]
    if move.replicas is None:
        return _cancel_reassignment(image, topic, move.partition, partition)
    check_manual_replica_assignment(image, move.replicas)
    if not allow_factor_change:
        _check_replication_factor(partition, move.replicas)
    assignment = begin_reassignment(partition, move.replicas)
    return change_partition_in_image(image, topic, move.partition, unclean=False, assignment=assignment)


def _cancel_reassignment(
    image: MetadataImage, topic: TopicImage, partition_index: int, partition: PartitionImage
) -> PartitionChanged | None:
    if not Assignment.from_partition(partition).is_reassigning:
        raise KafkaError(ErrorCode.NO_REASSIGNMENT_IN_PROGRESS)
    assignment, isr, is_unclean = revert_reassignment(partition)
    unclean = image.allows_unclean_election(topic.name)
    if is_unclean and not unclean:
        raise invalid_assignment_error(
            f"Unable to revert partition assignment for {topic.name}:{partition_index} because it would "
            "require an unclean leader election."
        )
    if is_unclean and not any(map(image.is_broker_active, assignment.replicas)):
        # DIVERGENCE(revert-to-the-living): in Kafka a fenced replica becomes the ISR, without a
        # leader.
        raise invalid_assignment_error(
            f"Unable to revert partition assignment for {topic.name}:{partition_index} because none of "
            "its former replicas is alive."
        )
    return change_partition_in_image(image, topic, partition_index, isr, assignment=assignment)


def _check_replication_factor(partition: PartitionImage, target: tuple[BrokerId, ...]) -> None:
    """Raise KafkaError unless `target` keeps the replication factor."""
    present = sum(replica not in partition.removing for replica in partition.replicas)
    if present != len(target):
        raise KafkaError(
            ErrorCode.INVALID_REPLICATION_FACTOR, f"The replication factor is changed from {present} to {len(target)}"
        )


def ongoing_reassignments(
    image: MetadataImage, requested_partitions: Iterable[tuple[str, int]] | None
) -> list[OngoingReassignment]:
    """Return the wanted partitions that have an ongoing reassignment; None for all partitions.

    Unknown partitions are omitted.
    """
    if requested_partitions is None:
        requested_partitions = [(topic.name, partition_index) for topic, partition_index, _ in all_partitions(image)]
    ongoing = []
    for name, partition_index in requested_partitions:
        topic = image.topics.get(name)
        if topic is None or not 0 <= partition_index < len(topic.partitions):
            continue
        assignment = Assignment.from_partition(topic.partitions[partition_index])
        if assignment.is_reassigning:
            ongoing.append(OngoingReassignment(name, partition_index, assignment))
    return ongoing
