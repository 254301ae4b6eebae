"""Finds the records that equal an earlier one, and gives each its reason."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Sequence
from operator import attrgetter, itemgetter
from typing import TypeAlias

from minikafka.cluster.duplicates.duplicate import (
    SENT_AGAIN_CAUSE,
    UNKNOWN_CAUSE,
    Duplicate,
    DuplicateReason,
    describe_cause,
)
from minikafka.cluster.duplicates.write_index import StoredWrite, WriteIndex
from minikafka.cluster.views.partition_state import Record
from minikafka.core.records.batch import crc32c

_Candidate: TypeAlias = tuple[Record, Hashable, StoredWrite | None]
_HISTORY = 1 << 63
"""The writes in the history come after all records that have only a timestamp."""


def find_duplicates(
    records: Sequence[Record], by: Callable[[Record], Hashable] | None = None, writes: WriteIndex | None = None
) -> list[Duplicate]:
    """Return each record that equals an earlier one, in the order of `records`.

    Args:
        records: of one topic, ordered by partition and offset.
        by: replaces the comparison of key and value.
        writes: None makes all reasons unknown.
    """
    if by is not None and not callable(by):
        raise TypeError(f"by must be a function of a record, such as lambda record: record.key, not {by!r}")
    duplicates = [each for each, _, _ in pair_duplicates(records, by, writes)]
    if duplicates and records[0].partition != records[-1].partition:
        duplicates.sort(key=attrgetter("record.partition"))
    return duplicates


def pair_duplicates(
    records: Sequence[Record], by: Callable[[Record], Hashable] | None, writes: WriteIndex | None
) -> Iterator[tuple[Duplicate, StoredWrite | None, StoredWrite | None]]:
    """Yield the duplicates in the order of their writes, each with the write that gives its reason, and its own."""
    firsts: dict[Hashable, Record] = {}
    lasts: dict[Hashable, StoredWrite | None] = {}
    pair: tuple[StoredWrite | None, StoredWrite | None] = None, None
    blamed, reason, cause = _explain(*pair)
    for record, identity, own in _in_order_of_writes(_candidates(records, by, writes)):
        first = firsts.setdefault(identity, record)
        if first is not record:
            earlier = lasts[identity]
            if earlier is not pair[0] or own is not pair[1]:
                pair = earlier, own
                blamed, reason, cause = _explain(earlier, own)
            yield Duplicate(record, first, own and own.write.client_id, reason, cause), blamed, own
        lasts[identity] = own


def _candidates(
    records: Sequence[Record], by: Callable[[Record], Hashable] | None, writes: WriteIndex | None
) -> list[_Candidate]:
    """Return the records that may have an equal one. A checksum is much quicker than the hash of a large value."""
    marks: list[Hashable]
    marks = [hash(each.key) ^ crc32c(each.value or b"") for each in records] if by is None else list(map(by, records))
    try:
        counts = Counter(marks)
    except TypeError as error:
        raise TypeError(f"by must return a hashable value, such as bytes or a tuple, but gave an {error}") from None
    if len(counts) == len(marks):
        return []
    found: list[_Candidate] = []
    partition, end, own = -1, 0, None
    for record, mark in zip(records, marks, strict=True):
        if counts[mark] > 1:
            if writes is not None and (record.offset >= end or record.partition != partition):
                partition, own = record.partition, writes.find(record.partition, record.offset)
                end = 0 if own is None else own.write.end
            found.append((record, (record.key, record.value) if by is None else mark, own))
    return found


def _in_order_of_writes(candidates: list[_Candidate]) -> list[_Candidate]:
    if not candidates or candidates[0][0].partition == candidates[-1][0].partition:
        return candidates
    ranks, partition, rank = [], -1, 0
    for record, _, own in candidates:
        own_rank = record.timestamp_ms if own is None or own.rank < 0 else _HISTORY + own.rank
        # Within a partition, the offsets decide.
        if own_rank > rank or record.partition != partition:
            rank, partition = own_rank, record.partition
        ranks.append(rank)
    return list(itemgetter(*sorted(range(len(ranks)), key=ranks.__getitem__))(candidates))


def _explain(earlier: StoredWrite | None, own: StoredWrite | None) -> tuple[StoredWrite | None, DuplicateReason, str]:
    if earlier is None:
        return None, "unknown", UNKNOWN_CAUSE
    blamed = own if earlier.trouble is None and own is not None and _was_sent_before(own, earlier) else earlier
    if blamed.trouble is None:
        return blamed, "sent-again", SENT_AGAIN_CAUSE
    return blamed, blamed.trouble, describe_cause(blamed.last_attempt, blamed.trouble)


def _was_sent_before(late: StoredWrite, other: StoredWrite) -> bool:
    """Return True if a fault has held a request for so long that its repetition was stored first."""
    return late.write.sent_ms < other.write.sent_ms and late.write.connection != other.write.connection
