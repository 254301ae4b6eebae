"""The reading side of a partition's log. Counterpart: LocalLog.read."""

from collections.abc import Iterator, Sequence
from typing import override

from minikafka.core.base.ids import LeaderEpoch, Offset, TopicId, TopicPartition
from minikafka.core.log.clean_shutdown import LogExtent
from minikafka.core.log.damage.holes import Hole
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.log_memory import DamagedRecords
from minikafka.core.log.opening import batches_from
from minikafka.core.log.producer_state import ProducerStates
from minikafka.core.log.segment import Segment, Slice
from minikafka.core.log.segments import Segments
from minikafka.core.records.batch import Batch
lazy from minikafka.core.log.log_invariants import check_log_invariants, check_producers_match_batches


class ReadableLog:
    """Reads batches and offsets; `PartitionLog` adds the changes."""

    __slots__ = (
        "_segments",
        "epochs",
        "high_watermark",
        "log_end_offset",
        "log_start_offset",
        "partition",
        "producers",
        "topic_id",
    )

    # Invariant: log_start_offset <= high_watermark <= log_end_offset, and
    # last_stable_offset <= high_watermark.
    # Invariant: log_start_offset lies in the first segment, or at the end of an empty log.
    log_start_offset: Offset
    high_watermark: Offset
    log_end_offset: Offset
    epochs: EpochCache
    producers: ProducerStates
    partition: TopicPartition
    topic_id: TopicId
    _segments: Segments

    @property
    def last_epoch(self) -> LeaderEpoch:
        """The latest leader epoch in the log, or -1."""
        return self.epochs.latest_epoch

    @property
    def last_appended_batch(self) -> Batch:
        """The batch of an append that has just returned."""
        return self._segments.active.batches[-1]

    @property
    def size_bytes(self) -> int:
        """Bytes in the files of the log."""
        return self._segments.size_bytes

    @property
    def extent_for_clean_shutdown(self) -> LogExtent:
        """The offsets, size and last checksum of the log, as a clean shutdown records them."""
        last = self._segments.last_header
        checksum = 0 if last is None else last.crc
        return LogExtent(
            high_watermark=self.high_watermark,
            log_end_offset=self.log_end_offset,
            size=self.size_bytes,
            checksum=checksum,
            topic_id=self.topic_id,
            log_start_offset=self.log_start_offset,
            epochs=tuple(self.epochs.entries),
            segments=tuple((segment.base_offset, segment.next_offset, segment.size) for segment in self._segments),
        )

    @property
    def holes(self) -> tuple[Hole, ...]:
        """The offsets whose records a disk has damaged, in order."""
        return self._segments.holes

    @property
    def compaction_gaps_below(self) -> Offset:
        """From this offset on there are no gaps; compaction may have left some below it."""
        return self._segments.compaction_gaps_below

    @property
    def segments(self) -> Sequence[Segment]:
        """The segments, oldest first; the last one is active. Do not change them."""
        return self._segments.items

    @property
    def last_stable_offset(self) -> Offset:
        """Exclusive end of read_committed: the high watermark or the first unstable offset."""
        first = self.producers.transactions.first_unstable
        watermark = self.high_watermark
        if first >= watermark:
            return watermark
        if first >= self.log_start_offset:
            return first
        # DeleteRecords has moved the log start into the transaction. As in Kafka, the result is
        # then the base offset of the first batch.
        try:
            batch = next(self.batches(), None)
        except DamagedRecords:
            return self.log_start_offset
        return watermark if batch is None else min(batch.base_offset, watermark)

    def read(self, offset: Offset, max_bytes: int, end_offset: Offset, *, at_least_one: bool) -> Slice:
        """Return whole batches, starting with the one that contains `offset`.

        Args:
            offset: an offset between log start and log end offset; the first batch may start below it.
            max_bytes: limit of the slice; only `at_least_one` may exceed it.
            end_offset: exclusive; return only batches that end below it.
            at_least_one: return a first batch even if it alone exceeds `max_bytes`.

        Raises:
            DamagedRecords: the first batch is damaged.
        """
        for hole in self._segments.holes:
            if hole.start <= offset < hole.end:
                raise _unreadable_error(hole)
            if offset < hole.start < end_offset:
                return self._read_up_to_hole(hole, offset, max_bytes, at_least_one)
        segment = self._segments.active
        if offset >= segment.base_offset:
            return segment.read(offset, max_bytes, end_offset, at_least_one)
        return self._segments.read(offset, max_bytes, end_offset, at_least_one)

    def _read_up_to_hole(self, hole: Hole, offset: Offset, max_bytes: int, at_least_one: bool) -> Slice:
        records = self._segments.read(offset, max_bytes, hole.start, at_least_one)
        if at_least_one and not records.batches:
            raise _unreadable_error(hole)  # compaction has removed the batches before the hole
        return records

    def segment_end_offset(self, offset: Offset) -> Offset:
        """Return the end offset of the segment that a read at `offset` begins in."""
        if offset >= self._segments.active.base_offset:
            return self.log_end_offset
        return self._segments.segment_end_offset(offset)

    def bytes_between_offsets(self, offset: Offset, end_offset: Offset) -> int | None:
        """Return the bytes between two offsets; None if they are in different segments."""
        return self._segments.bytes_between_offsets(offset, end_offset)

    def batches(self) -> Iterator[Batch]:
        """Yield the batches from the one that contains the log start offset on.

        Raises:
            DamagedRecords: from the iterator.
        """
        holes = self._segments.holes
        for batch in batches_from(self._segments, self.log_start_offset):
            if holes and batch.last_offset >= holes[0].start:
                raise _unreadable_error(holes[0])
            yield batch

    def concatenated_batch_bytes(self) -> bytes:
        """Return the bytes of all readable batches."""
        return b"".join(batch.view for batch in self.batches())

    def check_invariants(self) -> None:
        """Raise BrokerBug if an invariant does not hold."""
        offsets = self.log_start_offset, self.high_watermark, self.log_end_offset
        check_log_invariants(self.segments, self.epochs, *offsets, self.compaction_gaps_below)
        batches = self.batches()
        start = self.log_start_offset
        check_producers_match_batches(self.producers, batches, start, self.compaction_gaps_below)

    @override
    def __repr__(self) -> str:
        return (
            f"PartitionLog({self.partition} {self.log_start_offset}..{self.log_end_offset}"
            f" hw={self.high_watermark} e{self.last_epoch})"
        )


def _unreadable_error(hole: Hole) -> DamagedRecords:
    return DamagedRecords(hole.files[0], 0, f"stands for the {hole}, which are unreadable")
