"""Finds the gaps of one group in one partition. They are computed for each question, because a seek back heals them."""

from collections.abc import Callable, Iterator
from functools import cached_property
from math import inf
from typing import NamedTuple

from minikafka.broker.clients.hypothesis import Hypothesis
from minikafka.broker.clients.jumps import Skip, explain_jumps
from minikafka.broker.clients.record_sets import RecordSet, offsets_in_log
from minikafka.cluster.missed.missed_range import MissReason
from minikafka.cluster.views.replica_reading import CommittedLog
from minikafka.core.base.ids import LeaderEpoch, Offset
from minikafka.core.base.number_ranges import NumberRanges


class Gap(NamedTuple):
    """Offsets that a group has not consumed. Unless they are deleted, they may include markers.

    Args:
        is_sent_again: True if a running consumer has gone back for them, and has not committed since.
        is_doubtful: True if they count as consumed unless the commit was a position in a deleted topic.
    """

    start: Offset
    end: Offset
    epoch: LeaderEpoch
    reason: MissReason
    is_first_start: bool
    was_sent: bool
    is_deleted: bool
    is_sent_again: bool
    is_doubtful: bool = False


class PartitionGaps:
    """Compares one hypothesis of a group with a partition's log, at one moment.

    Args:
        log: None if the partition has no running leader.
        committed: the offset that the coordinator has now.
        last_resume_offset: as in `GroupProgress`.
        known_from: nothing is known below this offset.
        doubtful_commit: as in `GroupProgress`.
        first_lost_offset: returns the lowest offset at which the partition has lost a record, or infinity.
    """

    def __init__(
        self,
        hypothesis: Hypothesis,
        log: CommittedLog | None,
        committed: Offset | None,
        last_resume_offset: Offset | None,
        known_from: Offset,
        doubtful_commit: Offset,
        first_lost_offset: Callable[[], float],
    ) -> None:
        self._hypothesis = hypothesis
        self._log = log
        self._committed = committed
        self._resumes_at = last_resume_offset if committed is None else committed
        self._known_from = known_from
        self._doubtful_commit = doubtful_commit
        self._first_lost_offset = first_lost_offset

    def gaps(self) -> Iterator[Gap]:
        """Yield the deleted records that no commit has confirmed, and those that the group has passed over."""
        hypothesis, log, committed = self._hypothesis, self._log, self._committed or 0
        for reason, records in hypothesis.deleted.items():
            yield from self._explain(
                records.between(self._known_from, inf) - hypothesis.confirmed, reason, is_deleted=True
            )
        if log is None or log.log is None:
            return
        start = hypothesis.skipped_until(self._resumes_at, log.start)
        # The successor of a closed consumer does not continue behind the records that were prefetched.
        position = hypothesis.end if hypothesis.is_running else start
        end = min(max(committed, position), log.stable_end)
        left = offsets_in_log(log.log, max(log.start, self._known_from), end) - hypothesis.confirmed
        below, pending = left.between(0, committed), RecordSet(hypothesis.pending)
        again = below & pending if hypothesis.is_running else RecordSet()
        above = left - below
        # After a truncation, even a consumer that reads without a break has passed records that it was never sent.
        skipped = (above.between(0, start) - pending) | (above - hypothesis.sent)
        yield from self._explain((below - again) | skipped)
        yield from self._explain(again, is_sent_again=True)

    def _explain(
        self,
        records: RecordSet,
        reason: MissReason | None = None,
        *,
        is_deleted: bool = False,
        is_sent_again: bool = False,
    ) -> Iterator[Gap]:
        unsent = records - self._hypothesis.sent
        doubtful = (records - unsent).between(0, self._doubtful_commit)
        for piece in doubtful:
            yield Gap(*piece, "recreated", False, True, is_deleted, is_sent_again, is_doubtful=True)
        for was_sent, part in ((False, unsent), (True, records - unsent - doubtful)):
            for start, end, epoch in part:
                found = self._reasons(start, end, epoch) if reason is None else [(range(start, end), reason, False)]
                for offsets, own, is_first in found:
                    yield Gap(offsets.start, offsets.stop, epoch, own, is_first, was_sent, is_deleted, is_sent_again)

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
        former = self._hypothesis.sent.offsets_before_epoch(epoch).ranges_within(offsets.start, offsets.stop)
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
        for skip in reversed(list(explain_jumps(self._hypothesis.jumps))):
            found += [(part, skip) for part in covered.gaps_within(skip.start, skip.end)]
            covered.add(skip.start, skip.end - skip.start)
        return found

    @cached_property
    def _skipped_offsets(self) -> NumberRanges:
        return NumberRanges(part for part, _ in self._newest_skips)
