"""The partitions of a recorded request, with the offsets that it wrote, read or committed."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any
from uuid import UUID

from minikafka.broker.clients.write import Append
from minikafka.broker.requests.fetched_offsets import FetchedRange
from minikafka.broker.requests.request_parts import resources_named_in

type TopicNamer = Callable[[str | UUID | None], str]


@dataclass(frozen=True, slots=True)
class RecordedPartition:
    """A partition of a request, with the offsets that the request wrote or read.

    A Produce request has the offsets at which the leader stored its records, even if the response was lost or had an
    error. An idempotent retry has those of the first attempt. A fetch has the offsets that the broker sent. For a
    commit, both offsets are the one that the client asked to commit.

    Attributes:
        topic: name of the topic.
        partition: number of the partition.
        start_offset: the first offset; None if the request wrote or read nothing in this partition.
        end_offset: the offset after the last one; None if `start_offset` is None.
    """

    topic: str
    partition: int
    start_offset: int | None = None
    end_offset: int | None = None


def written_partitions(request: Any, appends: Sequence[Append], name_of: TopicNamer) -> Iterator[RecordedPartition]:
    """Yield the partitions of a Produce request."""
    for topic in request.topics:
        stored = {
            partition.partition: (info.base_offset, info.last_offset + 1)
            for partition, topic_id, info in appends
            if partition.topic == topic.name or topic_id == topic.topic_id
        }
        name = name_of(topic.name or topic.topic_id)
        yield from (RecordedPartition(name, each.index, *stored.get(each.index, ())) for each in topic.partitions)


def fetched_partitions(request: Any, ranges: Iterable[FetchedRange], name_of: TopicNamer) -> list[RecordedPartition]:
    """Return the partitions that a Fetch request names, and those of its session that had records."""
    asked = {
        (name_of(topic.name or topic.topic_id), each.index): each.fetch_offset
        for topic in request.topics
        for each in topic.partitions
    }
    found = {key: RecordedPartition(*key) for key in asked}
    for topic, index, start, end in ranges:
        key = name_of(topic), index
        # The first batch may begin before the offset that the client asked for.
        found[key] = RecordedPartition(*key, max(start, asked.get(key, 0)), end)
    return list(found.values())


def acquired_partitions(request: Any, response: Any, name_of: TopicNamer) -> list[RecordedPartition]:
    """Return the partitions of a ShareFetch request, once for each range of records that it has acquired."""
    acquired = [
        RecordedPartition(name_of(topic.topic_id), each.partition_index, records.first_offset, records.last_offset + 1)
        for topic in (() if response is None else response.responses)
        for each in topic.partitions
        for records in each.acquired_records
    ]
    with_records = {RecordedPartition(each.topic, each.partition) for each in acquired}
    return [*acquired, *(each for each in named_partitions(request, name_of) if each not in with_records)]


def committed_partitions(request: Any, name_of: TopicNamer) -> Iterator[RecordedPartition]:
    """Yield the partitions of an OffsetCommit or TxnOffsetCommit request."""
    for topic in request.topics:
        name = name_of(getattr(topic, "name", None) or topic.topic_id)
        for each in topic.partitions:
            yield RecordedPartition(name, each.partition_index, each.committed_offset, each.committed_offset)


def named_partitions(request: Any, name_of: TopicNamer) -> Iterator[RecordedPartition]:
    """Yield the partitions that a request of any API names, without offsets."""
    for part in resources_named_in(request):
        if part.partition is not None and (topic := part.topic or part.topic_id):
            yield RecordedPartition(name_of(topic), part.partition)
