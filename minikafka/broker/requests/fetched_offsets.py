"""Finds the offsets of the records in a Fetch response, from the headers of its batches."""

from contextlib import suppress
from typing import NamedTuple
from uuid import UUID

from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import Offset
from minikafka.core.records.batch import Batch, complete_batch_size_at
from minikafka.core.wire.fetch import FetchPartitionResponse, FetchResponse


class FetchedRange(NamedTuple):
    """The batches that a response has for one partition. The topic is a name or an id, and `end` is exclusive."""

    topic: str | UUID | None
    partition: int
    start: Offset
    end: Offset


def fetched_ranges(response: FetchResponse) -> list[FetchedRange]:
    """Return a range for each partition that has records."""
    return [
        FetchedRange(topic.name or topic.topic_id, partition.index, batches[0].base_offset, batches[-1].next_offset)
        for topic in response.topics
        for partition in topic.partitions
        if (batches := _outer_batches(partition))
    ]


def _outer_batches(partition: FetchPartitionResponse) -> list[Batch]:
    """Return some complete batches of a partition, including its first and its last."""
    stored = partition.batches
    views = [stored[0].view, stored[-1].view] if stored else [partition.records or b""]
    batches = []
    for records in views:
        view, position = memoryview(records), 0
        with suppress(KafkaError):  # a client cannot read beyond a damaged batch either
            while position < len(view) and (size := complete_batch_size_at(view, position)):
                batches.append(Batch(view[position : position + size]))
                position += size
    return batches
