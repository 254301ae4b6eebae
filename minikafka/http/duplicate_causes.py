"""Finds a topic's duplicates in small steps and groups them by cause, without I/O.

The route returns the result. `minikafka duplicates` computes the same one itself if a cluster has no HTTP API.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from itertools import chain, islice
from operator import attrgetter
from typing import Annotated

from minikafka.http.struct_parts import Blob, Count, Fields, HeaderBody, Id, openapi_description
lazy from minikafka.cluster.duplicates.duplicate import Duplicate, DuplicateReason
lazy from minikafka.cluster.duplicates.finder import pair_duplicates
lazy from minikafka.cluster.duplicates.repetition import Repetition
lazy from minikafka.cluster.duplicates.write_index import WriteIndex
lazy from minikafka.cluster.views.partition_state import Record

EXAMPLES_MAX = 5
REASONS = ("unacknowledged", "slow-response", "sent-again", "unknown")
"""The reasons that have a cure come first."""
_RECORDS_AT_ONCE = 2_000
"""The number of records in one step, which takes a few milliseconds."""


class ComparedRecordBody(Fields):
    """A stored record, with its partition."""

    partition: Id
    offset: Count
    timestamp_ms: int
    key: Blob | None
    value: Blob | None
    headers: list[HeaderBody]


class DuplicateBody(Fields):
    """A record that equals an earlier one."""

    record: Annotated[ComparedRecordBody, openapi_description("The copy.")]
    first: Annotated[ComparedRecordBody, openapi_description("The equal record that was written first.")]
    client_id: Annotated[str | None, openapi_description("Of the copy's producer; null if it is unknown.")]
    reason: DuplicateReason
    cause: Annotated[str, openapi_description("The reason in words, with the cure if there is one.")]


class DuplicateCauseBody(Fields):
    """The duplicates that have the same cause."""

    reason: DuplicateReason
    cause: str
    count: Annotated[Count, openapi_description("Number of these duplicates.")]
    examples: Annotated[list[DuplicateBody], openapi_description(f"The first {EXAMPLES_MAX} of them.")]


class DuplicatesBody(Fields):
    """The duplicates among the committed records, also those behind an open transaction."""

    topic: str
    compared: Annotated[Count, openapi_description("Number of records that were compared.")]
    keyless: Annotated[Count, openapi_description("Number of records that by=key has left out.")]
    count: Annotated[Count, openapi_description("Number of duplicates on all pages.")]
    causes: Annotated[list[DuplicateCauseBody], openapi_description("The duplicates of all pages, by cause.")]
    duplicates: Annotated[list[DuplicateBody], openapi_description("Those on this page, by partition and offset.")]
    next_skip: Annotated[Count | None, openapi_description("The `skip` of the next page; null after the last.")]


class Comparison:
    """Compares the records of one topic. Call `add` for all of them, and then exhaust `find_in_steps`.

    Attributes:
        duplicates: the result, ordered by partition and offset.
    """

    def __init__(self, topic: str, *, is_by_key: bool) -> None:
        self.duplicates: list[Duplicate] = []
        self._topic = topic
        self._is_by_key = is_by_key
        self._identify = attrgetter("key") if is_by_key else attrgetter("key", "value")
        self._records: list[Record] = []
        self._hashes: list[int] = []
        self._hash_counts: Counter[int] = Counter()
        self._keyless = 0
        self._by_cause: dict[Repetition, list[Duplicate]] = {}

    def add(self, records: Sequence[Record]) -> None:
        """Take the next records in the order of partition and offset.

        Records without a key have no key in common, so a comparison by key leaves them out.
        """
        compared = [record for record in records if record.key is not None] if self._is_by_key else records
        hashes = list(map(hash, map(self._identify, compared)))
        self._keyless += len(records) - len(compared)
        self._records += compared
        self._hashes += hashes
        self._hash_counts.update(hashes)

    def find_in_steps(self, writes: WriteIndex | None = None) -> Iterator[None]:
        """Fill `duplicates`, and yield whenever other work should get a turn."""
        # The finder prepares its input in one step, so it gets only the records that may have an equal one.
        suspects: list[Record] = []
        for chunk in _in_chunks(zip(self._records, self._hashes, strict=True)):
            suspects += [record for record, mark in chunk if self._hash_counts[mark] > 1]
            yield
        by_partition: defaultdict[int, list[tuple[Duplicate, Repetition]]] = defaultdict(list)
        for pairs in _in_chunks(pair_duplicates(suspects, self._identify if self._is_by_key else None, writes)):
            for duplicate, earlier, own in pairs:
                by_partition[duplicate.record.partition].append((duplicate, Repetition.between(earlier, own)))
            yield
        for duplicates in _in_chunks(chain.from_iterable(by_partition[number] for number in sorted(by_partition))):
            for duplicate, repetition in duplicates:
                self.duplicates.append(duplicate)
                self._by_cause.setdefault(repetition, []).append(duplicate)
            yield

    def overview(self) -> DuplicatesBody:
        """Return the route's response, without a page of duplicates."""
        groups = sorted(self._by_cause.values(), key=lambda group: (REASONS.index(group[0].reason), -len(group)))
        return DuplicatesBody(
            topic=self._topic,
            compared=len(self._records),
            keyless=self._keyless,
            count=len(self.duplicates),
            causes=[
                DuplicateCauseBody(
                    reason=group[0].reason,
                    cause=group[0].cause,
                    count=len(group),
                    examples=list(map(describe_duplicate, group[:EXAMPLES_MAX])),
                )
                for group in groups
            ],
            duplicates=[],
            next_skip=None,
        )


def _in_chunks[T](items: Iterator[T]) -> Iterator[list[T]]:
    while chunk := list(islice(items, _RECORDS_AT_ONCE)):
        yield chunk


def describe_duplicate(duplicate: Duplicate) -> DuplicateBody:
    """Return a duplicate as in responses."""
    return DuplicateBody(
        record=_describe_record(duplicate.record),
        first=_describe_record(duplicate.first),
        client_id=duplicate.client_id,
        reason=duplicate.reason,
        cause=duplicate.cause,
    )


def _describe_record(record: Record) -> ComparedRecordBody:
    headers = [HeaderBody(key, _blob(value)) for key, value in record.headers]
    return ComparedRecordBody(
        record.partition, record.offset, record.timestamp_ms, _blob(record.key), _blob(record.value), headers
    )


def _blob(data: bytes | None) -> Blob | None:
    return None if data is None else Blob(data)
