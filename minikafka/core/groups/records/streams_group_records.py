"""The records of streams groups, equal to those of Apache Kafka 4.4 byte by byte.

A value of None deletes the entry of the key.
Counterpart: StreamsCoordinatorRecordHelpers and the generated classes StreamsGroup*Key and
StreamsGroup*Value. KIP-1071, KIP-1263, KIP-1331.
"""

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple, TypeAlias

from msgspec import Struct

from minikafka.core.groups.records.record_parts import (
    STRINGS,
    TARGET_EPOCH,
    PartitionsWithEpochs,
    RecordLayout,
    RecordOfGroup,
    RecordOfMember,
    StoredTarget,
    partitions_with_epochs_codec,
)
from minikafka.core.wire.field_codecs import (
    BYTE,
    INT,
    LONG,
    NULLABLE_STRING,
    PORT,
    SHORT,
    STRING,
    TaggedField,
    array_of,
    converting_codec,
    nullable,
    struct_of,
    tuple_of,
)

# --- tasks -------------------------------------------------------------------------------


class TaskId(NamedTuple):
    """A task: a partition number of the input topics of a subtopology."""

    subtopology_id: str
    partition: int


class TargetTasks(Struct, frozen=True):
    """The tasks that a member should have."""

    active: frozenset[TaskId] = frozenset()
    standby: frozenset[TaskId] = frozenset()
    warmup: frozenset[TaskId] = frozenset()


class AssignedTasks(Struct, frozen=True):
    """The tasks that a member has.

    Attributes:
        active: for each active task the group epoch in which the member got it.
    """

    active: Mapping[TaskId, int] = {}
    standby: frozenset[TaskId] = frozenset()
    warmup: frozenset[TaskId] = frozenset()

    @property
    def is_empty(self) -> bool:
        """Whether there is no task."""
        return not (self.active or self.standby or self.warmup)


NO_TASKS = AssignedTasks()


def partitions_by_subtopology(tasks: Iterable[TaskId]) -> dict[str, tuple[int, ...]]:
    """Return the partition numbers of each subtopology, both ascending."""
    partitions: dict[str, list[int]] = {}
    for subtopology_id, partition in sorted(tasks):
        partitions.setdefault(subtopology_id, []).append(partition)
    return {subtopology_id: tuple(numbers) for subtopology_id, numbers in partitions.items()}


# --- the topology ------------------------------------------------------------------------


class InternalTopic(Struct, frozen=True):
    """A topic that the broker creates for the application.

    Attributes:
        partitions: 0 if the broker determines the number.
        replication_factor: 0 for the default of the brokers.
        configs: names and values.
    """

    name: str
    partitions: int = 0
    replication_factor: int = 0
    configs: tuple[tuple[str, str], ...] = ()


class CopartitionGroup(Struct, frozen=True):
    """Topics that need equal numbers of partitions, as positions in the lists of a subtopology."""

    source_topics: tuple[int, ...] = ()
    source_topic_regex: tuple[int, ...] = ()
    repartition_source_topics: tuple[int, ...] = ()


class Subtopology(Struct, frozen=True):
    """A connected part of a topology. Each of its tasks reads one partition of each source."""

    subtopology_id: str
    source_topics: tuple[str, ...] = ()
    source_topic_regex: tuple[str, ...] = ()
    state_changelog_topics: tuple[InternalTopic, ...] = ()
    repartition_sink_topics: tuple[str, ...] = ()
    repartition_source_topics: tuple[InternalTopic, ...] = ()
    copartition_groups: tuple[CopartitionGroup, ...] = ()

    @property
    def input_topic_names(self) -> tuple[str, ...]:
        """The names of all topics that the subtopology reads."""
        return (*self.source_topics, *(topic.name for topic in self.repartition_source_topics))


class Topology(Struct, frozen=True):
    """The topology of a Kafka Streams application."""

    epoch: int
    subtopologies: tuple[Subtopology, ...] = ()

    def required_topics(self) -> dict[str, None]:
        """Return the names of all topics that the tasks read, and of their changelogs."""
        return dict.fromkeys(
            name
            for subtopology in self.subtopologies
            for name in (*subtopology.input_topic_names, *(topic.name for topic in subtopology.state_changelog_topics))
        )


# --- records -----------------------------------------------------------------------------


class StoredStreamsEpoch(Struct, frozen=True):
    """The epoch of a group.

    Attributes:
        metadata_hash: the hash of the topics of the topology.
        validated_topology_epoch: the topology epoch whose topics are complete, or -1.
        assignment_configs: the configs of the last assignment, sorted by name.
        described_topology_epoch: the topology epoch that a plugin has a description of, or -1.
        undescribed_topology_epoch: the topology epoch whose description the plugin refused, or -1.
    """

    epoch: int
    metadata_hash: int = 0
    validated_topology_epoch: int = -1
    assignment_configs: tuple[tuple[str, str], ...] = ()
    described_topology_epoch: int = -1
    undescribed_topology_epoch: int = -1


class StreamsGroupEpoch(RecordOfGroup[StoredStreamsEpoch], frozen=True):
    """The epoch of a group (StreamsGroupMetadata). A value of None deletes the group."""


class StoredStreamsMember(Struct, frozen=True):
    """The process and the client of a member; see `StreamsMember`."""

    instance_id: str | None
    rack_id: str | None
    client_id: str
    client_host: str
    rebalance_timeout_ms: int
    topology_epoch: int
    process_id: str
    endpoint: tuple[str, int] | None
    tags: tuple[tuple[str, str], ...]


class StreamsMemberMetadata(RecordOfMember[StoredStreamsMember], frozen=True):
    """A member (StreamsGroupMemberMetadata)."""


class StreamsTargetEpoch(RecordOfGroup[StoredTarget], frozen=True):
    """The group epoch of the target assignment (StreamsGroupTargetAssignmentMetadata)."""


class StreamsTargetAssignment(RecordOfMember[TargetTasks], frozen=True):
    """The target assignment of a member (StreamsGroupTargetAssignmentMember)."""


class StoredStreamsAssignment(Struct, frozen=True):
    """The tasks that a member has received or must revoke, with its epochs and its state."""

    epoch: int
    previous_epoch: int
    state: int
    assigned: AssignedTasks
    pending_revocation: AssignedTasks


class StreamsAssignment(RecordOfMember[StoredStreamsAssignment], frozen=True):
    """The current assignment of a member (StreamsGroupCurrentMemberAssignment)."""


class StreamsGroupTopology(RecordOfGroup[Topology], frozen=True):
    """The topology of a group (StreamsGroupTopology)."""


StreamsRecord: TypeAlias = (
    StreamsGroupEpoch
    | StreamsMemberMetadata
    | StreamsTargetEpoch
    | StreamsTargetAssignment
    | StreamsAssignment
    | StreamsGroupTopology
)


# --- encoding ----------------------------------------------------------------------------


def _tasks_to_fields(tasks: Iterable[TaskId]) -> list[PartitionsWithEpochs]:
    return [PartitionsWithEpochs(key, numbers) for key, numbers in partitions_by_subtopology(tasks).items()]


def _tasks_from_fields(subtopologies: Iterable[PartitionsWithEpochs], epoch: int = 0) -> dict[TaskId, int]:
    """Return tasks with their epochs, which are `epoch` if the record does not have them."""
    tasks: dict[TaskId, int] = {}
    for subtopology in subtopologies:
        known = subtopology.epochs_by_partition()
        for number in subtopology.numbers:
            tasks[TaskId(subtopology.key, number)] = known.get(number, epoch)
    return tasks


def _assigned_tasks_to_fields(tasks: AssignedTasks) -> tuple[object, ...]:
    active = [
        PartitionsWithEpochs(key, numbers, [tasks.active[TaskId(key, number)] for number in numbers])
        for key, numbers in partitions_by_subtopology(tasks.active).items()
    ]
    return active, tasks.standby, tasks.warmup


def _assignment_to_fields(value: StoredStreamsAssignment) -> tuple[object, ...]:
    tasks = (*_assigned_tasks_to_fields(value.assigned), *_assigned_tasks_to_fields(value.pending_revocation))
    return value.epoch, value.previous_epoch, value.state, *tasks


def _assignment_from_fields(fields: tuple[Any, ...]) -> StoredStreamsAssignment:
    epoch, previous_epoch, state, *tasks = fields
    assigned, revoked = (
        AssignedTasks(_tasks_from_fields(active, epoch), standby, warmup)
        for active, standby, warmup in (tasks[:3], tasks[3:])
    )
    return StoredStreamsAssignment(epoch, previous_epoch, state, assigned, revoked)


_PAIR = tuple_of(STRING, STRING)
_TASKS = converting_codec(
    partitions_with_epochs_codec(STRING), _tasks_to_fields, lambda fields: frozenset(_tasks_from_fields(fields))
)
_TARGET = struct_of(TargetTasks, active=_TASKS, standby=_TASKS, warmup=_TASKS)
_ASSIGNED = (partitions_with_epochs_codec(STRING), _TASKS, _TASKS)
_CURRENT = tuple_of(INT, INT, BYTE, *_ASSIGNED, *_ASSIGNED)
_EPOCH = struct_of(
    StoredStreamsEpoch,
    epoch=INT,
    metadata_hash=LONG,
    validated_topology_epoch=TaggedField(0, INT, omitted=-1),
    assignment_configs=TaggedField(1, array_of(_PAIR, null_is_empty=True)),
    described_topology_epoch=TaggedField(2, INT, omitted=-1),
    undescribed_topology_epoch=TaggedField(3, INT, omitted=-1),
)
_MEMBER = struct_of(
    StoredStreamsMember,
    instance_id=NULLABLE_STRING,
    rack_id=NULLABLE_STRING,
    client_id=STRING,
    client_host=STRING,
    rebalance_timeout_ms=INT,
    topology_epoch=INT,
    process_id=STRING,
    endpoint=nullable(tuple_of(STRING, PORT)),
    tags=array_of(_PAIR),
)
_INTERNAL_TOPIC = struct_of(
    InternalTopic, name=STRING, partitions=INT, replication_factor=SHORT, configs=array_of(_PAIR)
)
_COPARTITION_GROUP = struct_of(
    CopartitionGroup,
    source_topics=array_of(SHORT),
    source_topic_regex=array_of(SHORT),
    repartition_source_topics=array_of(SHORT),
)
_SUBTOPOLOGY = struct_of(
    Subtopology,
    subtopology_id=STRING,
    source_topics=STRINGS,
    source_topic_regex=STRINGS,
    state_changelog_topics=array_of(_INTERNAL_TOPIC),
    repartition_sink_topics=STRINGS,
    repartition_source_topics=array_of(_INTERNAL_TOPIC),
    copartition_groups=array_of(_COPARTITION_GROUP),
)
_TOPOLOGY = struct_of(Topology, epoch=INT, subtopologies=array_of(_SUBTOPOLOGY))

STREAMS_FORMATS = (
    RecordLayout(StreamsGroupEpoch, 17, _EPOCH),
    RecordLayout(StreamsMemberMetadata, 19, _MEMBER),
    RecordLayout(StreamsTargetEpoch, 20, TARGET_EPOCH),
    RecordLayout(StreamsTargetAssignment, 21, _TARGET),
    RecordLayout(StreamsAssignment, 22, converting_codec(_CURRENT, _assignment_to_fields, _assignment_from_fields)),
    RecordLayout(StreamsGroupTopology, 23, _TOPOLOGY),
)
