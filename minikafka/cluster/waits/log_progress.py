"""Reads logs for a wait, which checks its condition many times but reads each batch only once.

Each check reads a limited number of bytes, so the brokers keep running and the timeout holds even
if the topic is large. A partition is read again only if the records that were read may have
changed: after a leader election, compaction, or the deletion of old records.
"""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple, override

from minikafka.cluster.polling import Unfinished, is_true
from minikafka.cluster.views.fetched_records import consumer_records
from minikafka.cluster.views.partition_state import Record
from minikafka.cluster.waits.last_records import describe_last_records
from minikafka.cluster.waits.log_source import LogChunk, LogSource, ReadableRange
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.words import format_count
from minikafka.core.records.batch import Batch

CHECK_BYTES_MAX = 2 << 20
"""A check starts no further read after this many bytes."""
_COUNT_BYTES = 1 << 20
_SEARCH_BYTES = 64 << 10
_MATCH_BYTES = 128 << 10
"""A check that decodes records and calls a predicate for each one reads less."""


@dataclass
class _Cursor:
    """How far a partition has been read."""

    partition: TopicPartition
    offsets: ReadableRange
    position: int
    count: int = 0
    batches: deque[Batch] = field(default_factory=deque)
    matches: list[Record] = field(default_factory=list)

    @property
    def unread_offset_count(self) -> int:
        return max(0, self.offsets.end - self.position)

    def read_next_chunk(self, source: LogSource, max_bytes: int) -> LogChunk:
        chunk = source.read(self.partition, self.position, max_bytes)
        for batch in chunk.batches:
            if batch.base_offset < self.position:  # DeleteRecords has removed a part of it
                self.count += len(consumer_records(self.partition, batch, self.position))
            else:
                self.count += batch.record_count
        self.position = chunk.next_offset
        return chunk


def _require_leader(partition: TopicPartition, offsets: ReadableRange | None) -> ReadableRange:
    if offsets is None:
        raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, f"{partition} has no running leader")
    return offsets


class RecordsCondition:
    """The `Condition` that a topic has at least `count` committed records.

    Args:
        keep_records: keep the batches, so that `records` does not read them again.

    Raises:
        ValueError: `count` is less than 1.
    """

    def __init__(self, source: LogSource, topic: str, count: int, *, keep_records: bool = True) -> None:
        if count < 1:
            raise ValueError(
                f"count must be at least 1, because a wait for {count} records returns before one can arrive in "
                f"{topic!r}. To show that none does, send a later input, wait for its output, and compare all records"
            )
        self._source = source
        self._topic = topic
        self._count = count
        self._keep = keep_records
        self._cursors: dict[int, _Cursor] = {}
        self._read_bytes = 0

    def __call__(self) -> str | Unfinished | None:
        """Count the new records; return None if there are enough."""
        self._update_cursors()
        cursors = self._cursors.values()
        # Offsets are an upper bound. If they are too few, reading only improves the message.
        may_hold = sum(cursor.count + cursor.unread_offset_count for cursor in cursors) >= self._count
        self._read_up_to_byte_limit(CHECK_BYTES_MAX + (self._read_bytes if may_hold else 0))
        count = sum(cursor.count for cursor in cursors)
        unread = sum(cursor.unread_offset_count for cursor in cursors)
        if count >= self._count:
            if self._keep:
                self._read_up_to_byte_limit(float("inf"))
            return None
        if may_hold and unread:
            return Unfinished(
                f"only {count:,} records of topic {self._topic!r} were counted so far, expected {self._count:,}"
            )
        total = RecordCount(count + unread, is_exact=not unread)
        return f"topic {self._topic!r} has {total}, expected {self._count:,}"

    def records(self) -> list[Record]:
        """Return the records that the topic had when the condition held."""
        return [
            *consumer_records(cursor.partition, batch, cursor.offsets.start)
            for cursor in self._cursors.values()
            for batch in cursor.batches
        ]

    def details(self) -> list[str]:
        """Return what retention has deleted and the last records of the topic, for the message of a timeout."""
        return [*self._source.describe_deletions(self._topic), *describe_last_records(self._source, self._topic)]

    def _update_cursors(self) -> None:
        self._cursors = {
            partition_index: self._cursor(TopicPartition(self._topic, partition_index), offsets)
            for partition_index, offsets in enumerate(self._source.readable_ranges(self._topic))
        }

    def _cursor(self, partition: TopicPartition, offsets: ReadableRange | None) -> _Cursor:
        offsets = _require_leader(partition, offsets)
        cursor = self._cursors.get(partition.partition)
        if cursor is None or cursor.offsets._replace(end=offsets.end) != offsets:
            return _Cursor(partition, offsets, offsets.start)
        cursor.offsets = offsets
        return cursor

    def _read_up_to_byte_limit(self, total_bytes: float, chunk_bytes: int = _COUNT_BYTES) -> None:
        for cursor in self._cursors.values():
            while cursor.unread_offset_count and self._read_bytes < total_bytes:
                chunk = cursor.read_next_chunk(self._source, chunk_bytes)
                self._read_bytes += chunk.size_bytes
                if self._keep:
                    cursor.batches += chunk.batches


class MatchingRecordsCondition(RecordsCondition):
    """The `Condition` that at least `count` committed records of a topic satisfy a predicate.

    Args:
        run_read: runs a step that reads the logs, in the thread that owns them. The predicate is
            called outside of these steps, so it may block if that is another thread.
    """

    def __init__(
        self,
        source: LogSource,
        topic: str,
        count: int,
        where: Callable[[Record], object],
        run_read: Callable[[Callable[[], None]], None] = lambda step: step(),
    ) -> None:
        super().__init__(source, topic, count)
        self._where = where
        self._run_read = run_read

    @override
    def __call__(self) -> str | Unfinished | None:
        """Test the new records; return None if enough of them match."""
        matches = self._count_matches(_MATCH_BYTES)
        if matches >= self._count and self._unread_offset_count():
            matches = self._count_matches(float("inf"))
        if matches >= self._count:
            return None
        tested = format_count(sum(cursor.count for cursor in self._cursors.values()), "record")
        outcome = f"`where` is true for {matches:,} of them, expected {self._count:,}"
        if self._unread_offset_count():
            return Unfinished(f"only {tested} of topic {self._topic!r} were tested so far, and {outcome}")
        return f"topic {self._topic!r} has {tested}, and {outcome}"

    @override
    def records(self) -> list[Record]:
        """Return the records that matched when the condition held."""
        return [*cursor.matches for cursor in self._cursors.values()]

    @override
    def details(self) -> list[str]:
        """Return the deletions and the last records of the topic, whether they match or not."""
        lines: list[str] = []
        self._run_read(lambda: lines.extend(RecordsCondition.details(self)))
        return lines

    def _unread_offset_count(self) -> int:
        return sum(cursor.unread_offset_count for cursor in self._cursors.values())

    def _count_matches(self, new_bytes_max: float) -> int:
        def read_more() -> None:
            self._update_cursors()
            self._read_up_to_byte_limit(self._read_bytes + new_bytes_max, _MATCH_BYTES)

        self._run_read(read_more)
        for cursor in self._cursors.values():
            while cursor.batches:
                records = consumer_records(cursor.partition, cursor.batches[0], cursor.offsets.start)
                # The batch stays if the predicate raises an error after which the wait continues.
                cursor.matches += [record for record in records if is_true(self._where(record))]
                cursor.batches.popleft()
        return sum(len(cursor.matches) for cursor in self._cursors.values())


def records_condition(
    source: LogSource, topic: str, count: int, where: Callable[[Record], object] | None
) -> RecordsCondition:
    """Return the condition of `wait_for_records`."""
    if where is None:
        return RecordsCondition(source, topic, count)
    return MatchingRecordsCondition(source, topic, count, where)


@dataclass
class _Search:
    """The offsets from `start` to `position` were read, and this is their last record."""

    history: object
    start: int
    position: int
    last_record: int = -1


class RecordFinder:
    """Finds out whether records follow a committed offset, or only markers and aborted records."""

    def __init__(self, source: LogSource) -> None:
        self._source = source
        self._searches: dict[TopicPartition, _Search] = {}
        self.reset_ranges_and_read_budget()

    def reset_ranges_and_read_budget(self) -> None:
        """Look at the current ends of the logs from now on, and renew the limit on reading."""
        self._ranges: dict[str, dict[int, ReadableRange | None]] = {}
        self._left_bytes = CHECK_BYTES_MAX

    def readable_range(self, partition: TopicPartition) -> ReadableRange:
        """Return the offsets of a partition, as they are in this check."""
        topic, number = partition
        if topic not in self._ranges:
            self._ranges[topic] = dict(enumerate(self._source.readable_ranges(topic)))
        return _require_leader(partition, self._ranges[topic].get(number))

    def has_unconsumed_record(self, partition: TopicPartition, first_offset: int) -> bool | None:
        """Return True if a consumer would get a record; None if that takes another check."""
        start, end, history = self.readable_range(partition)
        offset = max(start, first_offset)
        search = self._searches.get(partition)
        if search is None or search.history != history or not search.start <= offset <= search.position:
            search = self._searches[partition] = _Search(history, offset, offset)
        while search.last_record < offset and search.position < end:
            if self._left_bytes <= 0:
                return None
            chunk = self._source.read(partition, search.position, _SEARCH_BYTES)
            self._left_bytes -= chunk.size_bytes
            search.position = chunk.next_offset
            last = next((batch for batch in reversed(chunk.batches) if batch.record_count), None)
            if last is not None:
                search.last_record = _last_record_offset(partition, last)
        return search.last_record >= offset


def _last_record_offset(partition: TopicPartition, batch: Batch) -> int:
    if batch.record_count == batch.next_offset - batch.base_offset:
        return batch.last_offset
    # A batch keeps its last offset if compaction removes its last record.
    return consumer_records(partition, batch, 0)[-1].offset


class RecordCount(NamedTuple):
    """A number of records, or an upper bound for it."""

    number: int
    is_exact: bool = True

    @override
    def __str__(self) -> str:
        return ("" if self.is_exact else "at most ") + format_count(self.number, "record")


class RecordCounter:
    """Counts records for one summary. If the logs are too large, it counts offsets instead."""

    def __init__(self, source: LogSource) -> None:
        self._source = source
        self._ranges: dict[str, dict[int, ReadableRange | None]] = {}
        self._left_bytes = CHECK_BYTES_MAX

    def __call__(self, topic: str, partition_index: int) -> RecordCount | None:
        """Return the count for a partition, or None if the partition cannot be read."""
        partition = TopicPartition(topic, partition_index)
        try:
            if topic not in self._ranges:
                self._ranges[topic] = dict(enumerate(self._source.readable_ranges(topic)))
            offsets = _require_leader(partition, self._ranges[topic].get(partition_index))
            cursor = _Cursor(partition, offsets, offsets.start)
            while cursor.unread_offset_count and self._left_bytes > 0:
                self._left_bytes -= cursor.read_next_chunk(self._source, _COUNT_BYTES).size_bytes
        except KafkaError:
            return None
        return RecordCount(cursor.count + cursor.unread_offset_count, is_exact=not cursor.unread_offset_count)
