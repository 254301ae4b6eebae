"""The route that lists a topic's duplicates with their causes.

Its result is that of `duplicate_records`. That method would stop the brokers for seconds on a large topic, so the
route takes the batches and the history of writes at one moment, and then works on them while the brokers run.
"""

import asyncio
from collections.abc import Iterator, Sequence
from itertools import chain
from typing import Annotated, Literal, NamedTuple

from msgspec import Meta

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.duplicates.duplicate import Duplicate
from minikafka.cluster.duplicates.duplicate_records import index_writes
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.views.fetched_records import consumer_records
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.batch import Batch
from minikafka.http.duplicate_causes import Comparison, DuplicateBody, DuplicatesBody, describe_duplicate
from minikafka.http.route import ApiRequest
from minikafka.http.struct_parts import FETCH_BYTES_MAX, Count, Fields, Name, openapi_description

_DUPLICATES_MAX = 10_000
_RECORDS_AT_ONCE = 1_000
_BYTES_AT_ONCE = 1 << 20
"""Decoding so many records or bytes takes a few milliseconds."""
_WHOLE_LOG_BYTES = 1 << 60


class DuplicatesQuery(Fields):
    """Selects a topic, the comparison, and a page of duplicates."""

    topic: Annotated[Name, openapi_description("Name of the topic.")]
    by: Annotated[
        Literal["key"] | None,
        openapi_description("Compare only keys, and leave out records without one. The default is key and value."),
    ] = None
    skip: Annotated[Count, openapi_description("Leave out so many of the first duplicates.")] = 0
    limit: Annotated[int, Meta(ge=0, le=_DUPLICATES_MAX), openapi_description("The most duplicates.")] = 1_000


class _Readable(NamedTuple):
    """The committed batches of a partition at one moment."""

    partition: TopicPartition
    start: int
    batches: Sequence[Batch]


async def get_duplicates(call: ApiRequest) -> DuplicatesBody:
    """Return the duplicates of a topic by cause, and one page of them."""
    brokers, topic, skip = brokers_of(call.cluster), call.given["topic"], call.given["skip"]
    logs = _read_batches(brokers, topic)
    writes = index_writes(brokers, topic)
    writes.find(0, 0)  # the index reads the history at its first use, and is independent of the brokers afterwards
    found = Comparison(topic, is_by_key=call.given["by"] == "key")
    for _ in chain(_decode_in_steps(logs, found), found.find_in_steps(writes)):
        await asyncio.sleep(0)
    answer = found.overview()
    answer.duplicates = _describe_page(found.duplicates[skip : skip + call.given["limit"]])
    if (end := skip + len(answer.duplicates)) < answer.count:
        answer.next_skip = end
    return answer


def _read_batches(brokers: Brokers, topic: str) -> list[_Readable]:
    logs = []
    for number, log in zip(brokers.view.partitions(topic), brokers.logs.of_partitions(topic), strict=True):
        partition = TopicPartition(topic, number)
        if log is None:
            fix = f"try again after `minikafka wait for-leader {topic} {number}`"
            raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, f"{partition} has no running leader; {fix}")
        logs.append(_Readable(partition, log.start, log.committed_batches(_WHOLE_LOG_BYTES)))
    return logs


def _decode_in_steps(logs: Sequence[_Readable], comparison: Comparison) -> Iterator[None]:
    records: list[Record] = []
    size = 0
    for log in logs:
        for batch in log.batches:
            records += consumer_records(log.partition, batch, log.start)
            size += batch.size
            if len(records) >= _RECORDS_AT_ONCE or size >= _BYTES_AT_ONCE:
                comparison.add(records)
                records, size = [], 0
                yield
    comparison.add(records)


def _describe_page(duplicates: Sequence[Duplicate]) -> list[DuplicateBody]:
    page = []
    size = 0
    for duplicate in duplicates:
        page.append(describe_duplicate(duplicate))
        for record in (duplicate.record, duplicate.first):
            size += sum(len(part or b"") for part in (record.key, record.value, *(part for _, part in record.headers)))
        if size >= FETCH_BYTES_MAX:
            break
    return page
