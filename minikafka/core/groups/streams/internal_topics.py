"""Compares a topology with the topics of the cluster, and finds the internal topics to create.

The number of tasks of a subtopology is the highest partition count of its source topics. A
repartition topic without a count of its own gets that of the subtopologies that write to it, or
of the topics that it is joined with. A changelog topic has one partition per task.
Counterpart: InternalTopicManager, RepartitionTopics, CopartitionedTopicsEnforcer, ChangelogTopics.
KIP-1071.
"""

from collections.abc import Iterable, Mapping
from enum import IntEnum

from msgspec.structs import replace

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.assignable_topics import Topics
from minikafka.core.groups.records.streams_group_records import InternalTopic, Subtopology, Topology
from minikafka.core.groups.state.streams_group import ConfiguredSubtopology, ConfiguredTopology, GroupStatus

_SHOWN_MAX = 3


class StatusCode(IntEnum):
    """The conditions of a streams group, by the numbers in heartbeat responses."""

    STALE_TOPOLOGY = 0
    MISSING_SOURCE_TOPICS = 1
    INCORRECTLY_PARTITIONED_TOPICS = 2
    MISSING_INTERNAL_TOPICS = 3
    SHUTDOWN_APPLICATION = 4
    ASSIGNMENT_DELAYED = 5
    MISSING_CLIENT_TAGS = 6


class _UnfitTopicsError(Exception):
    """The topics of the cluster do not fit the topology."""


def configure_topics(topology: Topology, topics: Topics) -> ConfiguredTopology:
    """Return the numbers of tasks and partitions, and the internal topics that are missing.

    Raises:
        KafkaError: STREAMS_INVALID_TOPOLOGY if no topics could fit the topology.
    """
    absent = {
        name
        for subtopology in topology.subtopologies
        for name in subtopology.source_topics
        if name not in topics.by_name
    }
    if absent:
        text = f"Source topics {_summarize_topic_names(sorted(absent))} are missing."
        status = GroupStatus(StatusCode.MISSING_SOURCE_TOPICS, text)
        return ConfiguredTopology(topology.epoch, None, problem=status)
    try:
        counts = _PartitionCounts(topology, topics)
        missing = counts.missing_internal_topics()
    except _UnfitTopicsError as error:
        status = GroupStatus(StatusCode.INCORRECTLY_PARTITIONED_TOPICS, str(error))
        return ConfiguredTopology(topology.epoch, None, problem=status)
    problem = None
    if missing:
        names = _summarize_topic_names([topic.name for topic in missing])
        text = f"Internal topics are missing: {names}"
        problem = GroupStatus(StatusCode.MISSING_INTERNAL_TOPICS, text)
    return ConfiguredTopology(topology.epoch, counts.subtopologies, missing, problem)


def _summarize_topic_names(names: list[str]) -> str:
    text = ", ".join(names[:_SHOWN_MAX])
    more = len(names) - _SHOWN_MAX
    return f"{text} and {more} additional topics" if more > 0 else text


def _invalid_topology_error(text: str) -> KafkaError:
    return KafkaError(ErrorCode.STREAMS_INVALID_TOPOLOGY, text)


class _PartitionCounts:
    """The partition counts of the topics of a topology, existing or to be created.

    Attributes:
        subtopologies: the result, by id, ascending.
    """

    def __init__(self, topology: Topology, topics: Topics) -> None:
        self._topics = topics
        self._topology = sorted(topology.subtopologies, key=lambda subtopology: subtopology.subtopology_id)
        self._decided = self._repartition_topic_partition_counts()
        self._enforce_copartitioning()
        for subtopology in self._topology:
            tasks = self._task_count(subtopology)
            self._decided |= {topic.name: tasks for topic in subtopology.state_changelog_topics}
        self.subtopologies: Mapping[str, ConfiguredSubtopology] = {
            subtopology.subtopology_id: ConfiguredSubtopology(
                subtopology,
                self._task_count(subtopology),
                self._with_partition_counts(subtopology.repartition_source_topics),
                self._with_partition_counts(subtopology.state_changelog_topics),
            )
            for subtopology in self._topology
        }

    def _partition_count(self, name: str) -> int | None:
        topic = self._topics.by_name.get(name)
        return self._decided.get(name) if topic is None else topic.partition_count

    def _task_count(self, subtopology: Subtopology) -> int:
        if not subtopology.input_topic_names:
            raise _invalid_topology_error(f"No source topics found for subtopology {subtopology.subtopology_id}")
        return max(self._partition_count(name) or 0 for name in subtopology.input_topic_names)

    def _with_partition_counts(self, topics: Iterable[InternalTopic]) -> tuple[InternalTopic, ...]:
        return tuple(replace(topic, partitions=topic.partitions or self._decided[topic.name]) for topic in topics)

    # --- repartition topics ----------------------------------------------------------------

    def _repartition_topic_partition_counts(self) -> dict[str, int]:
        """Return the partition count of each repartition topic, upstream topics first."""
        sources = [*part.repartition_source_topics for part in self._topology]
        counts = {topic.name: topic.partitions for topic in sources if topic.partitions}
        waiting = [(sink, part) for part in self._topology for sink in part.repartition_sink_topics]
        while waiting:
            later = []
            for sink, part in waiting:
                count = self._max_source_partition_count(part, counts)
                if sink not in counts and count is None:
                    later.append((sink, part))
                elif count is not None:
                    counts.setdefault(sink, count)
            if len(later) == len(waiting):
                raise _invalid_topology_error(
                    "Failed to compute number of partitions for all repartition topics. There "
                    "may be loops in the topology that cannot be resolved."
                )
            waiting = later
        if any(topic.name not in counts for topic in sources):
            raise _invalid_topology_error(
                "Failed to compute number of partitions for all repartition topics, because a "
                "repartition source topic is never used as a sink topic."
            )
        return counts

    def _max_source_partition_count(self, subtopology: Subtopology, counts: Mapping[str, int]) -> int | None:
        known = [counts[topic.name] for topic in subtopology.repartition_source_topics if topic.name in counts]
        known += [self._topics.by_name[name].partition_count for name in subtopology.source_topics]
        return max(known, default=None)

    # --- joins -----------------------------------------------------------------------------

    def _enforce_copartitioning(self) -> None:
        """Give joined repartition topics the partition count of the topics they are joined with."""
        sources = [*part.repartition_source_topics for part in self._topology]
        fixed = {topic.name: None for topic in sources if topic.partitions}
        internal = {topic.name: None for topic in sources}
        for part in self._topology:
            for group in part.copartition_groups:
                names = [part.source_topics[index] for index in group.source_topics]
                names += [part.repartition_source_topics[index].name for index in group.repartition_source_topics]
                counts = {name: self._partition_count(name) or 0 for name in sorted(names)}
                self._decided |= self._copartitioned_counts(counts, fixed, internal)

    def _copartitioned_counts(
        self, counts: dict[str, int], fixed_count_topics: Mapping[str, None], internal_topics: Mapping[str, None]
    ) -> dict[str, int]:
        internal_counts = {name: count for name, count in counts.items() if name in internal_topics}
        others = {name: count for name, count in counts.items() if name not in internal_topics}
        if others:
            count = _require_equal_partition_counts(others, others)
        elif fixed_count_topics:
            count = _require_equal_partition_counts(
                {name: self._partition_count(name) or 0 for name in fixed_count_topics}, internal_counts
            )
        else:
            count = max(internal_counts.values(), default=0)
        for name, actual in internal_counts.items():
            if name in fixed_count_topics and actual != count:
                raise _UnfitTopicsError(
                    f"Number of partitions [{actual}] of repartition topic [{name}] doesn't "
                    f"match number of partitions [{count}] of the source topic."
                )
        return dict.fromkeys(internal_counts, count)

    # --- creation --------------------------------------------------------------------------

    def missing_internal_topics(self) -> tuple[InternalTopic, ...]:
        """Return the internal topics that do not exist yet, by name.

        Raises:
            _UnfitTopicsError: one exists with another number of partitions.
        """
        wanted = {
            topic.name: topic
            for subtopology in self.subtopologies.values()
            for topic in (*subtopology.repartition_source_topics, *subtopology.state_changelog_topics)
        }
        for name, topic in sorted(wanted.items()):
            existing = self._topics.by_name.get(name)
            if existing is not None and existing.partition_count != topic.partitions:
                raise _UnfitTopicsError(
                    f"Existing topic {name} has different number of partitions: expected "
                    f"{topic.partitions}, found {existing.partition_count}"
                )
        return tuple(topic for name, topic in sorted(wanted.items()) if name not in self._topics.by_name)


def _require_equal_partition_counts(counts: Mapping[str, int], counts_for_message: Mapping[str, int]) -> int:
    """Return the count that all topics have; raise _UnfitTopicsError if they differ."""
    highest = max(counts.values())
    if min(counts.values()) < highest:
        text = ", ".join(f"{name}={count}" for name, count in sorted(counts_for_message.items()))
        raise _UnfitTopicsError(f"Following topics do not have the same number of partitions: [{{{text}}}]")
    return highest
