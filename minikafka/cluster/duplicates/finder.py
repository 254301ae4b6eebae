"""Finds the records that equal an earlier one, and gives each its reason."""

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from operator import attrgetter

from minikafka.cluster.duplicates.duplicate import Duplicate, DuplicateReason
from minikafka.cluster.duplicates.repetition import Repetition, describe_repetition
from minikafka.cluster.duplicates.write_index import StoredWrite, WriteIndex
from minikafka.cluster.views.partition_state import Record
from minikafka.core.records.batch import crc32c

type _Candidates = dict[int, StoredWrite | None]
"""The indexes of the records that may have an equal one, with their writes."""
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
    marks = _marks(records, by)
    firsts: dict[Hashable, Record] = {}
    lasts: dict[Hashable, StoredWrite | None] = {}
    explained_earlier = explained_own = client_id = None
    blamed, reason, cause = _explain(None, None)
    candidates = _candidates(records, marks, writes)
    for index in _in_order_of_writes(candidates, records):
        record, identity, own = records[index], marks[index], candidates[index]
        first = firsts.setdefault(identity, record)
        if first is not record and by is None and (first.value != record.value or first.key != record.key):
            identity = record.key, record.value  # only the checksums are equal
            first = firsts.setdefault(identity, record)
        if first is not record:
            earlier = lasts[identity]
            if earlier is not explained_earlier or own is not explained_own:
                explained_earlier, explained_own, client_id = earlier, own, own and own.write.client_id
                blamed, reason, cause = _explain(earlier, own)
            yield Duplicate(record, first, client_id, reason, cause), blamed, own
        lasts[identity] = own


def _marks(records: Sequence[Record], by: Callable[[Record], Hashable] | None) -> Sequence[Hashable]:
    """Return what equal records share. A checksum is much quicker than the hash of a large value."""
    return [hash(each.key) ^ crc32c(each.value or b"") for each in records] if by is None else list(map(by, records))


def _candidates(records: Sequence[Record], marks: Sequence[Hashable], writes: WriteIndex | None) -> _Candidates:
    try:
        counts = Counter(marks)
    except TypeError as error:
        raise TypeError(f"by must return a hashable value, such as bytes or a tuple, but gave an {error}") from None
    if len(counts) == len(marks):
        return {}
    found: _Candidates = dict.fromkeys(index for index, mark in enumerate(marks) if counts[mark] > 1)
    if writes is not None:
        partition, end, own = -1, 0, None
        for index in found:
            record = records[index]
            if record.offset >= end or record.partition != partition:
                partition, own = record.partition, writes.find(record.partition, record.offset)
                end = 0 if own is None else own.write.end
            found[index] = own
    return found


def _in_order_of_writes(candidates: _Candidates, records: Sequence[Record]) -> Iterable[int]:
    if not candidates or records[0].partition == records[-1].partition:
        return candidates
    ranks, partition, rank, previous = [0] * len(records), -1, 0, None
    for index, own in candidates.items():
        if own is not previous or own is None or own.rank < 0:
            record, previous = records[index], own
            own_rank = record.timestamp_ms if own is None or own.rank < 0 else _HISTORY + own.rank
            # Within a partition, the offsets decide.
            if own_rank > rank or record.partition != partition:
                rank, partition = own_rank, record.partition
        ranks[index] = rank
    return sorted(candidates, key=ranks.__getitem__)


def _explain(earlier: StoredWrite | None, own: StoredWrite | None) -> tuple[StoredWrite | None, DuplicateReason, str]:
    blamed = earlier
    if earlier is not None and own is not None:
        if _went_elsewhere_before_retry(own, earlier):
            earlier = earlier._replace(last_attempt=earlier.write, trouble=earlier.first_trouble or earlier.trouble)
        blamed = own if earlier.trouble is None and _was_sent_before(own, earlier) else earlier
    repetition = Repetition.between(blamed, own)
    return blamed, repetition.reason, describe_repetition(repetition)


def _went_elsewhere_before_retry(copy: StoredWrite, earlier: StoredWrite) -> bool:
    """Return True if another partition got a copy before an idempotent retry made up for the earlier write.

    kafkajs chooses the partition of a record without a key again in each retry.
    """
    return copy.write.partition != earlier.write.partition and (
        earlier.write.sent_ms <= copy.write.sent_ms < earlier.last_attempt.sent_ms
    )


def _was_sent_before(late: StoredWrite, other: StoredWrite) -> bool:
    """Return True if a fault has held a request for so long that its repetition was stored first."""
    return late.write.sent_ms < other.write.sent_ms and late.write.connection != other.write.connection
