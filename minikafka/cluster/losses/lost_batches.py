"""Turns the missing offsets of a leader's log into lost batches, and keeps their bytes up to a limit."""

from bisect import bisect_right
from collections.abc import Callable, Container, Iterable, Iterator, Mapping
from typing import NamedTuple

from minikafka.cluster.losses.causes import Cause
from minikafka.cluster.losses.leader_log import LeaderLog, Piece
from minikafka.cluster.losses.leadership import NO_OFFSETS
from minikafka.cluster.views.fetched_records import consumer_records
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.events import RecordsLost
from minikafka.core.base.ids import LeaderEpoch, Offset, ProducerId, TopicPartition
from minikafka.core.base.number_ranges import NumberRanges
from minikafka.core.log.log_memory import BATCH_BYTES
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.batch import Batch
from minikafka.core.records.record_parser import decode_records

type RangesByEpoch = Mapping[LeaderEpoch, NumberRanges]


class LostBatch(NamedTuple):
    """Lost records of one batch, or of consecutive batches whose bytes were not kept.

    Args:
        record_count: the number of records among the offsets.
        open_producer: the producer whose transaction may still abort the records.
        is_hidden: the leader has the records, but not their commit marker.
        commits: by group, the end of the offsets that it had committed when the records were lost.
    """

    epoch: LeaderEpoch
    start: Offset
    end: Offset
    record_count: int
    cause: Cause
    batch: Batch | None
    open_producer: ProducerId | None
    is_hidden: bool = False
    commits: Mapping[str, Offset] = {}

    @property
    def kept_bytes(self) -> int:
        """The memory that the batch takes."""
        return 0 if self.batch is None else self.batch.size + BATCH_BYTES

    def parts_in(self, offsets: RangesByEpoch) -> Iterator[LostBatch]:
        """Yield the parts that have records at these offsets."""
        return self._parts(offsets.get(self.epoch, NO_OFFSETS).ranges_within(self.start, self.end))

    def parts_outside(self, offsets: RangesByEpoch) -> Iterator[LostBatch]:
        """Yield the parts that have records at other offsets."""
        return self._parts(offsets.get(self.epoch, NO_OFFSETS).gaps_within(self.start, self.end))

    def _parts(self, ranges: Iterable[range]) -> Iterator[LostBatch]:
        for start, end in ((part.start, part.stop) for part in ranges):
            count = self.record_count
            if (start, end) != (self.start, self.end):
                count = min(count, end - start) if self.batch is None else count_records(self.batch, start, end)
            if count:
                yield self._replace(start=start, end=end, record_count=count)

    def count_below(self, end: Offset) -> int:
        """Return the number of records below an offset."""
        if end <= self.start or self.end <= end:
            return self.record_count if self.end <= end else 0
        return (
            min(self.record_count, end - self.start)
            if self.batch is None
            else count_records(self.batch, self.start, end)
        )

    def records(self, partition: TopicPartition) -> list[Record]:
        """Return the records, or none if their bytes were not kept."""
        records = [] if self.batch is None else consumer_records(partition, self.batch, self.start)
        return [record for record in records if record.offset < self.end]


class Loss(NamedTuple):
    """The lost batches of a partition that have one cause, in the order in which they were written."""

    partition: TopicPartition
    batches: list[LostBatch]

    @property
    def event(self) -> RecordsLost:
        """The offsets, the number of records and the cause."""
        cause = self.batches[0].cause
        return RecordsLost(
            topic=self.partition.topic,
            partition=self.partition.partition,
            start_offset=min(batch.start for batch in self.batches),
            end_offset=max(batch.end for batch in self.batches),
            count=sum(batch.record_count for batch in self.batches),
            is_hidden=self.batches[0].is_hidden,
            reason=cause.reason,
            broker=cause.broker,
            leader_epoch=cause.leader_epoch,
            previous=cause.previous,
            setting=cause.setting,
        )

    @property
    def not_kept(self) -> int:
        """The number of records whose bytes are unknown."""
        return sum(batch.record_count for batch in self.batches if batch.batch is None)

    def records(self) -> list[Record]:
        """Return the records whose bytes were kept."""
        return [*batch.records(self.partition) for batch in self.batches]


def group_by_cause(partition: TopicPartition, batches: Iterable[LostBatch]) -> list[Loss]:
    """Return one loss for each election and cause, ordered by their first records."""
    losses: dict[tuple[Cause, bool], Loss] = {}
    for batch in sorted(batches, key=lambda batch: (batch.epoch, batch.start)):
        losses.setdefault((batch.cause, batch.is_hidden), Loss(partition, [])).batches.append(batch)
    return list(losses.values())


class LostBatchReader:
    """Reads the lost batches of one log. Markers and aborted records are left out.

    Args:
        damaged: the offsets at which a placeholder stands for records.
        unmarked: the epoch and the end of each batch that is committed, whatever the markers of this log say.
        reserve: returns True if so many more bytes may be kept.
    """

    def __init__(
        self,
        batches: LeaderLog,
        damaged: NumberRanges,
        unmarked: Container[tuple[LeaderEpoch, Offset]],
        reserve: Callable[[int], bool],
    ) -> None:
        self._unmarked = unmarked
        self._batches = batches
        self._damaged = damaged
        self._reserve = reserve
        self._aborted = _aborted_ranges(batches.log)

    def read(self, epoch: LeaderEpoch, offsets: range, cause: Cause) -> list[LostBatch]:
        """Return the batches in a range of one epoch. Each offset whose batch is unreadable counts as a record."""
        found: list[LostBatch] = []
        for piece in self._batches.read(offsets.start, offsets.stop):
            for lost in self._lost_in(piece, epoch, cause):
                if found and _can_be_joined(found[-1], lost):
                    found[-1] = found[-1]._replace(end=lost.end, record_count=lost.end - found[-1].start)
                else:
                    found.append(lost)
        return found

    def _lost_in(self, piece: Piece, epoch: LeaderEpoch, cause: Cause) -> Iterator[LostBatch]:
        batch = piece.batch
        if batch is None or piece.is_placeholder:
            damaged = self._damaged.ranges_within(piece.start, piece.end)
            for part in [range(piece.start, piece.end)] if batch is None else damaged:
                yield LostBatch(epoch, part.start, part.stop, len(part), cause, None, None)
            return
        start, end = piece.batch_offsets
        may_abort = batch.is_transactional and (batch.leader_epoch, batch.next_offset) not in self._unmarked
        if batch.is_control or (may_abort and self._is_aborted(batch)):
            return
        if not (count := count_records(batch, start, end)):
            return
        kept = keep_batch(batch, self._reserve)
        yield LostBatch(epoch, start, end, count, cause, kept, self._open_producer(batch) if may_abort else None)

    def _is_aborted(self, batch: Batch) -> bool:
        aborted = self._aborted.get(batch.producer_id, ())
        index = bisect_right(aborted, batch.base_offset, key=lambda offsets: offsets[1])
        return index < len(aborted) and aborted[index][0] <= batch.last_offset

    def _open_producer(self, batch: Batch) -> ProducerId | None:
        entry = self._batches.log.producers.entries.get(batch.producer_id)
        start = None if entry is None else entry.transaction_start
        return batch.producer_id if start is not None and start <= batch.last_offset else None


def _aborted_ranges(log: PartitionLog) -> dict[ProducerId, list[tuple[Offset, Offset]]]:
    ranges: dict[ProducerId, list[tuple[Offset, Offset]]] = {}
    for transaction in log.producers.transactions.aborted:
        ranges.setdefault(transaction.producer_id, []).append((transaction.first_offset, transaction.last_offset))
    return ranges


def keep_batch(batch: Batch, reserve: Callable[[int], bool]) -> Batch | None:
    """Return a copy of a batch; None if `reserve` refuses its size."""
    # The bytes of a large batch are a view of a whole request or file.
    return Batch(memoryview(bytes(batch.view))) if reserve(batch.size + BATCH_BYTES) else None


def count_records(batch: Batch, start: Offset, end: Offset) -> int:
    """Count the records in a range. DeleteRecords can end inside a batch, and compaction leaves gaps in it."""
    if start <= batch.base_offset and batch.next_offset <= end:
        return batch.record_count
    return sum(start <= record.offset < end for record in decode_records(batch)) if start < end else 0


def _can_be_joined(first: LostBatch, second: LostBatch) -> bool:
    """Return True if neither has bytes, and each offset from the first to the second is a record."""
    return (
        first.batch is None
        and second.batch is None
        and first.open_producer == second.open_producer
        and first.record_count + second.record_count == second.end - first.start
    )
