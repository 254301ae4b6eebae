"""Finds the gaps of one group in one partition. They are computed for each question, because a seek back heals them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import cached_property, reduce
from math import inf
from operator import and_, or_
from typing import Literal, NamedTuple, TypeAlias

from minikafka.broker.reads.group_progress import GroupProgress, Skip
from minikafka.broker.reads.record_sets import RecordSet, offsets_in_log
from minikafka.cluster.missed.missed_range import MissReason
from minikafka.cluster.views.replica_reading import CommittedLog
from minikafka.core.base.ids import LeaderEpoch, Offset
from minikafka.core.base.number_ranges import NumberRanges

Certainty: TypeAlias = Literal["certain", "uncertain", "sent again"]


class Gap(NamedTuple):
    """Offsets that a group has not consumed. Unless they are deleted, they may include markers.

    Args:
        certainty: "sent again" if a running consumer has gone back for them, and has not committed since.
    """

    start: Offset
    end: Offset
    epoch: LeaderEpoch
    reason: MissReason
    is_first_start: bool
    was_sent: bool
    is_deleted: bool
    certainty: Certainty


class PartitionGaps:
    """Compares the progress of a group with a partition's log, at one moment.

    Args:
        log: None if the partition has no running leader.
        committed: the offset that the coordinator has now.
        first_lost_offset: returns the lowest offset at which the partition has lost a record, or infinity.
        is_open: returns True if a connection has not ended.
    """

    def __init__(
        self,
        progress: GroupProgress,
        log: CommittedLog | None,
        committed: Offset | None,
        first_lost_offset: Callable[[], float],
        is_open: Callable[[int], bool],
    ) -> None:
        progress.catch_up()
        self._progress = progress
        self._log = log
        self._committed = committed or 0
        self._has_offset = committed is not None
        self._first_lost_offset = first_lost_offset
        self._is_open = is_open
        # An offset that the ledger has not seen is older than the ledger.
        self._known_from = self._committed if progress.committed is None else progress.known_from

    def gaps(self) -> Iterator[Gap]:
        """Yield the deleted records that no commit has confirmed, and those that the group has passed over."""
        progress = self._progress
        for reason, records in progress.deleted.items():
            left = records.between(self._known_from, inf) - progress.confirmed
            yield from self._explain(left - progress.doubtful, "certain", reason, is_deleted=True)
            yield from self._explain(left & progress.doubtful, "uncertain", reason, is_deleted=True)
        log = self._log
        if log is None or log.log is None:
            return
        trails = progress.current_trails()
        is_running = any(self._is_open(each.reading.reader.connection) for each in trails)
        if not is_running and self._has_offset and log.start <= self._committed:
            trails = []  # the next consumer starts at the commit, which undoes a later seek
        # The successor of a closed consumer does not continue behind the records that were prefetched.
        ends = {each: each.end if self._is_open(each.reading.reader.connection) else each.start for each in trails}
        end = min(max([self._committed, *ends.values()]), log.stable_end)
        left = offsets_in_log(log.log, max(log.start, self._known_from), end) - progress.confirmed
        if not left:
            return
        below = left.between(0, self._committed)
        running = (each for each in trails if not each.is_unlikely and self._is_open(each.reading.reader.connection))
        again = below & RecordSet(piece for each in running for piece in each.pending)
        above = left - below
        # After a truncation, even a consumer that reads without a break has passed records that it was never sent.
        skipped = {
            each: (above.between(0, each.start) - RecordSet(each.pending))
            | (above.between(0, ends[each]) - progress.sent)
            for each in trails
        }
        by_all = reduce(and_, skipped.values()) if skipped else RecordSet()
        by_any = reduce(or_, (part for each, part in skipped.items() if not each.is_unlikely), RecordSet())
        certain = ((below - again) | by_all) - progress.doubtful
        yield from self._explain(certain, "certain")
        yield from self._explain(((below - again) | by_any) - certain, "uncertain")
        yield from self._explain(again - progress.doubtful, "sent again")

    def _explain(
        self, records: RecordSet, certainty: Certainty, reason: MissReason | None = None, *, is_deleted: bool = False
    ) -> Iterator[Gap]:
        if self._progress.is_crowded:
            certainty = "uncertain"
        unsent = records - self._progress.sent
        for was_sent, part in ((False, unsent), (True, records - unsent)):
            for start, end, epoch in part:
                found = self._reasons(start, end, epoch) if reason is None else [(range(start, end), reason, False)]
                for offsets, own, is_first in found:
                    yield Gap(offsets.start, offsets.stop, epoch, own, is_first, was_sent, is_deleted, certainty)

    def _reasons(self, start: Offset, end: Offset, epoch: LeaderEpoch) -> Iterator[tuple[range, MissReason, bool]]:
        """Yield the parts of a range, each with its reason, and whether that was the group's first start."""
        skips = self._newest_skips
        for offsets in self._skipped_offsets.gaps_within(start, end):
            yield from self._split_at_reused_offsets(offsets, epoch, "seek", False)
        for own, skip in skips:
            if own.start < end and start < own.stop:
                offsets = range(max(start, own.start), min(end, own.stop))
                if epoch <= skip.epoch:
                    yield offsets, skip.reason, skip.is_first_start
                else:  # the records are newer than the skip
                    yield from self._split_at_reused_offsets(offsets, epoch, skip.reason, skip.is_first_start)

    def _split_at_reused_offsets(
        self, offsets: range, epoch: LeaderEpoch, reason: MissReason, is_first: bool
    ) -> Iterator[tuple[range, MissReason, bool]]:
        former = self._progress.sent.offsets_before_epoch(epoch).ranges_within(offsets.start, offsets.stop)
        reused = min(next((each.start for each in former), offsets.stop), self._first_lost_offset())
        first = int(max(reused, offsets.start))
        if offsets.start < first:
            yield range(offsets.start, first), reason, is_first
        if first < offsets.stop:
            yield range(first, offsets.stop), "truncation", False

    @cached_property
    def _newest_skips(self) -> list[tuple[range, Skip]]:
        """Ranges that do not overlap, each with the last skip that has passed it."""
        covered, found = NumberRanges(), []
        for skip in reversed(self._progress.skips):
            found += [(part, skip) for part in covered.gaps_within(skip.start, skip.end)]
            covered.add(skip.start, skip.end - skip.start)
        return found

    @cached_property
    def _skipped_offsets(self) -> NumberRanges:
        return NumberRanges(part for part, _ in self._newest_skips)
