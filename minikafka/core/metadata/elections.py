"""Leader elections that are requested or periodic.

Pure functions on an image; `leadership` determines the leader. Counterpart:
ReplicationControlManager.electLeaders, maybeBalancePartitionLeaders, maybeElectUncleanLeaders;
KIP-183, KIP-460, KIP-966.
"""

from collections.abc import Callable, Iterable, Iterator
from itertools import islice

from msgspec import Struct

from minikafka.core.base.decisions import Cause, Decision
from minikafka.core.base.errors import ErrorCode, KafkaError, error_with_default_message
from minikafka.core.base.ids import TopicId
from minikafka.core.metadata.controller_commands import ElectionResult, ElectionType, ElectLeaders
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.core.metadata.leadership import all_partitions, change_partition_in_image, is_unclean_election
from minikafka.core.metadata.metadata_records import MetadataRecord, PartitionChanged

ELECTIONS_MAX = 1000
"""The maximum number of elections per run of a timer, as in Kafka; the next run continues."""


class ElectionCounts(Struct):
    """The number of leaders that this controller elected from outside the ISR.

    Counterpart: the meters UncleanLeaderElectionsPerSec and
    ElectionFromEligibleLeaderReplicasPerSec of ControllerMetadataMetrics.
    """

    unclean: int = 0
    from_elr: int = 0

    def count_elections(self, image: MetadataImage, records: Iterable[MetadataRecord]) -> None:
        """Count such elections in the records that follow `image`."""
        changed: dict[tuple[TopicId, int], PartitionChanged] = {}
        for record in records:
            if not isinstance(record, PartitionChanged):
                continue
            key = (record.topic_id, record.partition)
            topic = image.topic_by_id(record.topic_id)
            old: PartitionImage | PartitionChanged | None = changed.get(key)
            if old is None and topic is not None:
                old = topic.partitions[record.partition]
            changed[key] = record
            if old is None:
                continue
            if is_unclean_election(old, record.leader):
                self.unclean += 1
            elif record.leader != old.leader and record.leader in old.elr:
                self.from_elr += 1


class ElectionTimer:
    """The timer of one kind of election; the first interval starts with `start_interval`.

    Args:
        interval_ms: the time between two runs.
        elect: returns the elections of one run.
        cause: the cause of these elections, for the history.
    """

    __slots__ = ("_elect", "_interval_ms", "cause", "due_ms")

    def __init__(
        self, interval_ms: int, elect: Callable[[MetadataImage], list[PartitionChanged]], cause: Cause
    ) -> None:
        self.cause = cause
        self._interval_ms = interval_ms
        self._elect = elect
        self.due_ms: int | None = None

    def start_interval(self, now_ms: int) -> None:
        """Start an interval now."""
        self.due_ms = now_ms + self._interval_ms

    def run_if_due(self, image: MetadataImage, now_ms: int) -> list[PartitionChanged]:
        """Return the elections if they are due; otherwise an empty list."""
        due = self.due_ms is not None and now_ms >= self.due_ms
        if due or self.due_ms is None:
            self.due_ms = now_ms + self._interval_ms
        records = self._elect(image) if due else []
        if len(records) >= ELECTIONS_MAX:
            self.due_ms = now_ms  # continue with the others
        return records


def elect_leaders(image: MetadataImage, command: ElectLeaders) -> Decision[tuple[ElectionResult, ...]]:
    """Decide on requested elections. Without partitions in the request, elect for all partitions.

    A preferred election makes the first replica the leader if it is in sync. An unclean
    election is only for partitions without a leader, and elects any live replica (KIP-460).
    Errors in the results: UNKNOWN_TOPIC_OR_PARTITION, ELECTION_NOT_NEEDED,
    PREFERRED_LEADER_NOT_AVAILABLE, ELIGIBLE_LEADERS_NOT_AVAILABLE. For all partitions, the
    results omit those that need no election.

    Raises:
        KafkaError: INVALID_REQUEST for an unknown election type.
    """
    if command.election_type not in ElectionType.__members__.values():
        raise KafkaError(ErrorCode.INVALID_REQUEST, f"Unknown election type {command.election_type}")
    for_all_partitions = command.partitions is None
    records: list[MetadataRecord] = []
    results = []
    # For partitions named twice: a second election would not see the result of the first.
    done: dict[tuple[str, int], None] = {}
    existing = ((topic_image.name, partition_index) for topic_image, partition_index, _ in all_partitions(image))
    for topic, partition_index in existing if for_all_partitions else command.partitions or ():
        try:
            if (topic, partition_index) in done:
                raise error_with_default_message(ErrorCode.ELECTION_NOT_NEEDED)
            done[topic, partition_index] = None
            records.append(_elect_partition_leader(image, topic, partition_index, command.election_type))
        except KafkaError as error:
            if not for_all_partitions or error.code is not ErrorCode.ELECTION_NOT_NEEDED:
                results.append(ElectionResult(topic, partition_index, error.code, error.message))
        else:
            results.append(ElectionResult(topic, partition_index))
    cause = Cause("preferred" if command.election_type == ElectionType.PREFERRED else "unclean")
    return Decision(tuple(records), tuple(results), cause=cause)


def _elect_partition_leader(
    image: MetadataImage, topic: str, partition_index: int, election_type: int
) -> PartitionChanged:
    """Return the record of one election; raise KafkaError if there is none."""
    topic_image = image.topics.get(topic)
    if topic_image is None:
        raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"No such topic as {topic}")
    if not 0 <= partition_index < len(topic_image.partitions):
        raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"No such partition as {topic}-{partition_index}")
    preferred = election_type == ElectionType.PREFERRED
    if not _needs_election(topic_image.partitions[partition_index], preferred=preferred):
        raise error_with_default_message(ErrorCode.ELECTION_NOT_NEEDED)
    record = change_partition_in_image(
        image, topic_image, partition_index, unclean=not preferred, preferred=preferred, ends_comparison=not preferred
    )
    if record is not None:
        return record
    if preferred:
        raise error_with_default_message(ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE)
    raise error_with_default_message(ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE)


def preferred_election_records(image: MetadataImage) -> list[PartitionChanged]:
    """Return the elections of preferred leaders that are in sync and do not lead."""
    return list(islice(_needed_election_records(image, preferred=True), ELECTIONS_MAX))


def unclean_election_records(image: MetadataImage) -> list[PartitionChanged]:
    """Return the elections for partitions without a leader, if unclean elections are enabled."""
    return list(islice(_needed_election_records(image, preferred=False), ELECTIONS_MAX))


def _needed_election_records(image: MetadataImage, *, preferred: bool) -> Iterator[PartitionChanged]:
    for topic, partition_index, state in all_partitions(image):
        allowed = preferred or image.allows_unclean_election(topic.name)
        if allowed and _needs_election(state, preferred=preferred):
            record = change_partition_in_image(
                image, topic, partition_index, unclean=not preferred, preferred=preferred
            )
            if record is not None:
                yield record


def _needs_election(partition: PartitionImage, *, preferred: bool) -> bool:
    if preferred:
        return partition.leader != partition.preferred_leader
    return not partition.has_leader
