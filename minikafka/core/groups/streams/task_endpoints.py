"""The partitions whose state the members of a streams group have, for interactive queries.

Counterpart: EndpointToPartitionsManager. KIP-1071.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from minikafka.core.groups.assignable_topics import Topics
from minikafka.core.groups.records.streams_group_records import TaskId, by_subtopology
from minikafka.core.groups.state.streams_group import ConfiguredTopology, StreamsMember
from minikafka.core.groups.streams.streams_commands import EndpointPartitions

__all__ = ["endpoint_partitions"]


def endpoint_partitions(
    members: Iterable[StreamsMember], configured: ConfiguredTopology, topics: Topics
) -> tuple[EndpointPartitions, ...]:
    """Return the source partitions of the tasks of each member that has an endpoint."""

    def partitions(tasks: Iterable[TaskId]) -> Sequence[tuple[str, tuple[int, ...]]]:
        found = []
        for subtopology_id, numbers in by_subtopology(tasks).items():
            subtopology = (configured.subtopologies or {}).get(subtopology_id)
            for name in () if subtopology is None else subtopology.source.sources:
                topic = topics.by_name.get(name)
                count = 0 if topic is None else topic.partition_count
                existing = tuple(number for number in numbers if number < count)
                if existing:
                    found.append((name, existing))
        return found

    return tuple(
        EndpointPartitions(
            member.endpoint,
            partitions(member.assigned.active),
            partitions(member.assigned.standby | member.assigned.warmup),
        )
        for member in members
        if member.endpoint is not None
    )
