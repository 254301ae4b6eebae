"""Repairs an open log: turns damage into holes, and fills them from other replicas.

`damage/` rewrites the files. This module keeps the state in memory consistent with them: the
segments, the leader epochs and the producers.

Rules of this file
    damage-keeps-offsets: Damage changes neither the log end offset nor the leader epochs.
"""

from collections.abc import Callable, Iterable
from functools import partial
from itertools import chain, islice, takewhile

from minikafka.core.base.ids import LeaderEpoch, Offset
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.config.values import LogConfig
from minikafka.core.log.damage.holes import (
    Hole,
    clip_holes_to_log_range,
    is_placeholder,
    mark_hole_range_filled,
    placeholder_batches,
    read_holes,
)
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.log_memory import DamagedRecords
from minikafka.core.log.opening import OpenedLog, batches_from, load_log_state_or_restart_offset
from minikafka.core.log.producer_reload import reload_producers
from minikafka.core.log.reading import ReadableLog
from minikafka.core.log.segment import Segment, segment_name
from minikafka.core.log.storage import Storage
from minikafka.core.records.batch import Batch
lazy from minikafka.core.log.damage.damage_scan import SegmentFileBounds
lazy from minikafka.core.log.damage.mending import Splice, replace_damage_with_placeholders, replace_file_parts

logger = BrokerLogger(__name__)


class RepairableLog(ReadableLog):
    """The part of `PartitionLog` that handles damaged files; that class sets the attributes."""

    __slots__ = (
        "_point_due",
        "_producers_incomplete_below",
        "awaits_copy",
        "compacted_to",
        "config",
        "name",
        "storage",
        "unverified_below",
    )

    config: LogConfig
    name: str
    storage: Storage
    compacted_to: Offset  # exclusive end of the last compaction since the broker started
    unverified_below: Offset  # the files below it were not read since the broker started
    awaits_copy: bool  # the log has a hole, and another replica may have the records
    # The producer state lacks the batches of holes up to this offset.
    _producers_incomplete_below: Offset

    def repair_segment(self, segment: Segment) -> None:
        """Read a segment's whole file again: damage becomes a hole, and the indexes are rebuilt.

        No effect if the segment has left the log.
        """
        if segment in self._segments.items:
            self._repair_segment_file(segment, segment.next_offset)

    def fill_hole(self, hole: Hole, batches: Iterable[Batch], first_offset: Offset, end_offset: Offset) -> None:
        """Replace the start of a hole by the batches of another replica.

        Args:
            first_offset: the base offset of the first batch. It lies before the hole only if the
                log starts inside that batch.
            end_offset: up to this offset, the other replica has no more than these batches.

        Raises:
            DamagedRecords: the log has new damage next to the hole. It has not changed then.
        """
        batches = iter(batches)
        for head in islice(batches, 1):
            batches = chain([head], batches)
            self._cap_epochs_of_holes(hole.start, head.leader_epoch)
        before = placeholder_batches(hole.start, first_offset, self.epochs)
        rest = placeholder_batches(end_offset, hole.end, self.epochs)
        self._write_batches_into_hole(hole, chain(before, batches, rest), first_offset)
        if first_offset < hole.start:  # the first segment has another name now
            self._segments.save_indexes(0, self.producers)
        mark_hole_range_filled(self.storage, self.name, hole.start, end_offset)
        self.compacted_to = 0  # the copy may have records that this log had removed
        self._reload_holes()
        self._rebuild_epochs_and_producers()

    def _cap_epochs_of_holes(self, end: Offset, epoch: LeaderEpoch) -> None:
        """Give the holes before an offset at most the epoch that a copy has at that offset."""
        capped = EpochCache([(min(epoch, guessed), start) for guessed, start in self.epochs.entries])
        for hole in self.holes:
            if hole.end <= end and self.epochs.epoch_of(hole.end - 1) > epoch:
                self._write_batches_into_hole(hole, placeholder_batches(hole.start, hole.end, capped), hole.start)

    def allow_compaction_gaps(self, offset: Offset) -> None:
        """Accept gaps below an offset, because another replica has compacted its log so far."""
        self._segments.allow_compaction_gaps(max(self.compaction_gaps_below, offset), self.epochs)

    def _repair_segment_file(self, segment: Segment, end: Offset) -> None:
        base = segment.base_offset
        expected = SegmentFileBounds(
            self.compaction_gaps_below, end, end, self.epochs, end if self.epochs.entries else 0
        )
        first = expected.start_location(base, self._segments.epoch_before(segment))
        if replace_damage_with_placeholders(self.storage, segment.name, first, expected):
            self.awaits_copy = True
        else:
            self.storage.fsync(segment.name)  # before its indexes
            stem = segment.name.removesuffix(".log")
            logger.warning("%s.index or .timeindex does not match the log, and is rebuilt", stem)
        self._reload_segment(segment, base)
        self._reload_holes()

    def _write_batches_into_hole(self, hole: Hole, batches: Iterable[Batch], first: Offset) -> None:
        segment = self._segments.items[self._segments.segment_index_of(hole.start)]
        for offset in (hole.start, hole.end):
            segment.check_undamaged_for_truncation(offset)
        part = Splice(segment.file_position_of(hole.start), segment.file_position_of(hole.end), batches)
        base = min(first, segment.base_offset)
        end = segment.next_offset
        replace_file_parts(self.storage, segment.name, [part], segment_name(self.name, base))
        self._reload_segment(segment, base, end)

    def _reload_segment(self, segment: Segment, base_offset: Offset, end: Offset | None = None) -> None:
        """Read a segment from its file; if it ends before `end`, repair it."""
        index = self._segments.segment_index_of(segment.base_offset)
        segment = self._segments.reload_segment(index, base_offset)
        if end is not None and segment.size < self.storage.size(segment.name):
            self._repair_segment_file(segment, end)
        self._segments.active.set_roll_deadline(self.config.max_segment_ms)
        self._schedule_recovery_point()

    def _retry_after_repair[T](self, action: Callable[[], T]) -> T:
        """Run an action that reads files; repair each damaged file, and run the action again."""
        for _ in range(len(self._segments)):
            try:
                return action()
            except DamagedRecords as damage:
                [segment] = [candidate for candidate in self._segments if candidate.name == damage.name]
                self.repair_segment(segment)
        return action()

    def _check_and_split_holes_for_truncation(self, offset: Offset) -> None:
        """Make sure that a truncation removes no offset before `offset` because of damage."""
        self._segments.items[self._segments.segment_index_of(offset)].check_undamaged_for_truncation(offset)
        for hole in self.holes:
            if hole.start < offset < hole.end:
                parts = (hole.start, offset), (offset, hole.end)
                batches = [*placeholder_batches(*part, self.epochs) for part in parts]
                self._write_batches_into_hole(hole, batches, hole.start)

    def _close_filled_holes(self) -> None:
        """Close the holes whose records are in the files again."""
        for hole in self.holes:
            if self._retry_after_repair(partial(self._is_hole_filled, hole)):
                mark_hole_range_filled(self.storage, self.name, hole.start, hole.end)
                self._reload_holes()
                self._rebuild_epochs_and_producers()

    def _is_hole_filled(self, hole: Hole) -> bool:
        """Return True if a hole is filled: a crash has ended a repair, or a user has made one."""
        batches = batches_from(self._segments, hole.start)
        inside = takewhile(lambda batch: batch.base_offset < hole.end, batches)
        return not any(map(is_placeholder, inside))

    def _reload_holes(self) -> None:
        self._segments.holes = read_holes(self.storage, self.name)
        self.awaits_copy = self.awaits_copy and bool(self.holes)

    def _clip_holes_to_log_range(self) -> None:
        if holes := self.holes:
            clip_holes_to_log_range(self.storage, self.name, self.log_start_offset, self.log_end_offset)
            self._reload_holes()
            if self.holes != holes:
                self._rebuild_epochs_and_producers()

    def _rebuild_epochs_and_producers(self) -> None:
        """Read the epochs and the producers again, if they were read from a log with holes."""
        if not self._producers_incomplete_below:
            return
        opened = self._load_log_state()
        assert not isinstance(opened, int), "an open log has segments"
        for epoch, start in self.epochs.entries:
            if start == self.log_end_offset:
                opened.epochs.assign_epoch_start(epoch, start)
        snapshot_offset = self.producers.snapshot_offset
        self.epochs, self.producers = opened[3:]
        self.producers.transactions.on_high_watermark_advanced(self.high_watermark)
        if snapshot_offset:
            self._retry_after_repair(
                lambda: reload_producers(self.producers, self._segments, snapshot_offset, self.log_start_offset)
            )

    def _load_log_state(self, *, has_recovery_point: bool = False) -> OpenedLog | Offset:
        """Return the result of `load_log_state_or_restart_offset`, from the last recovery point."""
        segments = self._segments

        def load_from_recovery_point() -> OpenedLog | Offset:
            nonlocal has_recovery_point
            if not has_recovery_point:
                segments.point = segments.recovery_point_before(segments.active.next_offset)
            has_recovery_point = False  # each read changes the producers of its point
            return load_log_state_or_restart_offset(self.storage, self.name, segments)

        opened = self._retry_after_repair(load_from_recovery_point)
        read_from = 0 if segments.point is None else segments.point.offset
        ends = [hole.end for hole in self.holes if hole.end > read_from]
        self._producers_incomplete_below = max(ends, default=0)
        return opened

    def _schedule_recovery_point(self) -> None:
        """Compute the size of the active segment at which the next recovery point is due."""
        self._point_due = self._segments.active.size + self._segments.bytes_to_next_recovery_point
