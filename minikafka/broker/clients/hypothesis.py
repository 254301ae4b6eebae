"""What a group has consumed and skipped in one partition, if certain connections are its own.

`fold` asserts the invariant: each confirmed or pending record was sent to one of these connections.
"""

from collections import deque
from collections.abc import Container, Iterable, Mapping
from heapq import heappop, heappush
from math import inf
from typing import Literal

from msgspec import Struct, field
from msgspec.structs import replace

from minikafka.broker.clients.connections import (
    NO_POSITION,
    ClientConnection,
    ConnectionSlot,
    Consumer,
    Move,
    PartitionFetcher,
)
from minikafka.broker.clients.delivery_periods import DeliveryPeriods
from minikafka.broker.clients.expected_fetch import ExpectedFetch, OffsetRequest
from minikafka.broker.clients.handovers import HANDOVERS_MAX, Handover, MemberLifetime, Rewind
from minikafka.broker.clients.jumps import Jump, JumpKind, Past, StartKind, explain_jumps
from minikafka.broker.clients.record_sets import RANGES_MAX, Piece, RecordSet
from minikafka.core.base.ids import Offset, ProducerId

type DeletionReason = Literal["retention", "delete-records"]

_VACANT: frozenset[ClientConnection | None] = frozenset([None])


class Hypothesis(Struct, eq=False):
    """One possible history of a group in a partition.

    Attributes:
        start_kind: what its next start without a committed offset is.
        assumed: for each slot, the connections with which this hypothesis is true; None stands for a vacant slot.
        expected_fetch: the last one for which one of its fetchers has started.
        cursors: for each of its fetchers, the offset up to which the current run has been evaluated.
        fetcher: the one that has the position; None without a position.
        start, end: where the consumer last began or went to, and where it is now.
        lowest, highest: the consumer can commit the offsets between these, including both.
        fetched_ms, reset_ms: the steady times of its last fetch, and of the last reset by a tool.
        pending: a heap of the records that the consumer was sent, and that no commit has passed.
        abandoned: the pending records that its consumer has last gone back on. The application may still hold them.
        confirmed: sent to the group, and passed by a commit.
        offered: the confirmed records of each transaction that has not ended.
        deleted: the records that were not confirmed when they were deleted. The key is None if the group
            had already passed over them.
        known_from: nothing is known below it, because of an earlier run of the cluster or of `forgotten`.
        lifetime: the member that has the position; None for a consumer with `assign()`.
        delivery_periods: which members were sent which of the records.
        sought: from where its consumer has last sought back to, up to where it had been.
        uncommitted_from: the lowest offset since which its connections read with read_uncommitted.
        forgotten: the offsets whose gaps were too many to keep.
    """

    start_kind: StartKind
    assumed: dict[ConnectionSlot, frozenset[ClientConnection | None]] = {}
    expected_fetch: ExpectedFetch | None = None
    consumer: Consumer | None = None
    cursors: dict[PartitionFetcher, Offset] = {}
    fetcher: PartitionFetcher | None = None
    start: Offset = 0
    end: Offset = 0
    lowest: Offset = 0
    highest: Offset = -1
    fetched_ms: int = NO_POSITION
    reset_ms: int = NO_POSITION - 1
    last_start_at_end: Offset = 0
    pending: list[Piece] = []
    abandoned: tuple[Piece, ...] = ()
    sent: RecordSet = field(default_factory=RecordSet)
    confirmed: RecordSet = field(default_factory=RecordSet)
    offered: dict[ProducerId, list[Piece]] = {}
    deleted: dict[DeletionReason | None, RecordSet] = {}
    jumps: deque[Jump] = field(default_factory=lambda: deque(maxlen=2 * RANGES_MAX))
    known_from: Offset = 0
    forgotten: range = range(0)
    lifetime: MemberLifetime | None = None
    handovers: tuple[Handover, ...] = ()
    delivery_periods: DeliveryPeriods = field(default_factory=DeliveryPeriods)
    sought: range = range(0)
    uncommitted_from: float = inf
    change_count: int = 0

    def copy(self) -> Hypothesis:
        """Return a copy that follows the same connections."""
        return replace(
            self,
            assumed=dict(self.assumed),
            cursors=dict(self.cursors),
            pending=list(self.pending),
            sent=self.sent.copy(),
            confirmed=self.confirmed.copy(),
            offered={producer: list(pieces) for producer, pieces in self.offered.items()},
            deleted=dict(self.deleted),
            jumps=self.jumps.copy(),
            delivery_periods=self.delivery_periods.duplicate(),
        )

    def choices(self, slot: ConnectionSlot) -> frozenset[ClientConnection | None]:
        """Return the matches of a slot with which this hypothesis is true."""
        return self.assumed.get(slot) or _VACANT

    def absorb(self, twin: Hypothesis, slots: Iterable[ConnectionSlot]) -> None:
        """Stand for another hypothesis with the same content, too."""
        self.assumed = {slot: self.choices(slot) | twin.choices(slot) for slot in slots}

    def content(self) -> object:
        """Return a value that is equal for hypotheses which give the same answers."""
        deleted = {reason: sorted(records) for reason, records in self.deleted.items()}
        position = self.has_position, self.start, self.end, sorted(RecordSet(self.pending))
        skips = list(explain_jumps(self.jumps))
        return position, sorted(self.sent), sorted(self.confirmed), deleted, skips, self.known_from

    @property
    def has_position(self) -> bool:
        """True if a consumer has fetched since the last reset."""
        return self.fetcher is not None and self.fetched_ms > self.reset_ms

    @property
    def is_running(self) -> bool:
        """True if the connection that has the position is open."""
        return self.has_position and self.fetcher in self.cursors and self.fetcher.connection.is_open

    @property
    def next_unconfirmed(self) -> Offset:
        """The offset from which its consumer still has to commit."""
        return min([self.start, *(piece[0] for piece in self.pending[:1])])

    def skipped_until(self, resume_offset: Offset | None, log_start: Offset) -> Offset:
        """Return where its consumer has last begun; 0 if the next one starts at a commit, which undoes a later seek."""
        skips = list(explain_jumps([self.jumps[-1]])) if self.jumps else []
        has_sought = bool(skips) and (skips[-1].end, skips[-1].reason) == (self.start, "seek")
        resumes = not self.is_running and resume_offset is not None and (log_start <= resume_offset or has_sought)
        return self.start if self.has_position and not resumes else 0

    def catch_up(self) -> None:
        """Evaluate the responses since the last call."""
        for fetcher, cursor in self.cursors.items():
            if fetcher is not self.fetcher and fetcher.last_fetch_ms > self.fetched_ms + 1 and self._has_stopped():
                # A connection got the partition back, and goes on where it was.
                self.fetcher, self.start, self.lowest = fetcher, min(self.start, cursor), min(self.lowest, cursor)
                self._hand_back(fetcher, cursor)
            if cursor < fetcher.end:
                if self.handovers and cursor < self.handovers[-1].end and fetcher is self.fetcher:
                    self._note_resent((cursor, fetcher.end, fetcher.epoch))
                self.sent.add(cursor, fetcher.end, fetcher.epoch)
                self.delivery_periods.sent_to(fetcher).add(cursor, fetcher.end, fetcher.epoch)
                heappush(self.pending, (cursor, fetcher.end, fetcher.epoch))
                self.cursors[fetcher], self.highest = fetcher.end, max(self.highest, fetcher.end)
            if fetcher is self.fetcher:
                self.end, self.fetched_ms = fetcher.end, max(self.fetched_ms, fetcher.last_fetch_ms)
        self.change_count += 1
        if self.change_count % (RANGES_MAX // 4) == 0:
            self.fold()

    def _hand_back(self, fetcher: PartitionFetcher, offset: Offset) -> None:
        """Note a handover to a former member, which needed no new position because it was at the committed offset."""
        consumer = self.delivery_periods.consumer_of(fetcher)
        lifetime = None if consumer is None else consumer.lifetime
        if (
            consumer is not None
            and lifetime is not None
            and lifetime is not self.lifetime
            and lifetime.departure is None
        ):
            # The Java client keeps what a fetch has brought after it had lost the partition, and may use it now.
            kept = sorted(
                self.delivery_periods.sent_to(fetcher) & self.delivery_periods[-1].sent & RecordSet(self.pending)
            )
            self._hand_over(lifetime, min([offset, *(start for start, _, _ in kept)]), None)
            for piece in kept if self.handovers and self.handovers[-1].successor is lifetime else ():
                self._note_resent(piece)
            self.lifetime = lifetime
            self.delivery_periods.follow(consumer, fetcher)

    def _note_resent(self, piece: Piece) -> None:
        last = self.handovers[-1]
        if again := list((RecordSet([piece]) & self.sent).between(last.start, last.end)):
            resent = range(last.resent.start if last.resent else again[0][0], max(last.resent.stop, again[-1][1]))
            self.handovers = (*self.handovers[:-1], last._replace(resent=resent))

    def _has_stopped(self) -> bool:
        return self.fetcher not in self.cursors or self.fetcher.last_fetch_ms <= self.fetched_ms

    # --- positions ---

    def follow_start(self, expected: ExpectedFetch, fetcher: PartitionFetcher, move: Move, past: Past) -> None:
        """Follow a fetcher that has started for an expected fetch."""
        offset, request = move.offset, expected.offset_request
        if request is not None and request.topic_id != fetcher.topic_id and self.expected_fetch is None:
            request = None  # it was answered long ago, for a topic that has been deleted (aiokafka: misses 270)
        is_same = self.has_position and (expected.consumer is self.consumer or fetcher in self.cursors)
        if request is None:
            # Without a membership, a consumer that reconnects to its coordinator looks like a new one.
            keeps_records = is_same or (
                self.has_position and not expected.consumer.member_id and self.start <= offset <= self.end
            )
            self._note_jump("fetch", self.end if keeps_records else past.committed or 0, move, past)
        else:
            keeps_records = self._follow_answer(request, fetcher, move, past, is_same_consumer=is_same)
        is_handed_over = not keeps_records or expected.consumer.lifetime is not self.lifetime
        if request is not None and request.offset in (None, offset) and is_handed_over:
            self._hand_over(expected.consumer.lifetime, offset, past.rewind)
        else:
            self._note_seek(offset, past)
        has_asked = (
            request is not None
            and self.expected_fetch is not None
            and request is not self.expected_fetch.offset_request
        )
        self._follow_delivery_period(
            expected.consumer, fetcher, offset, past, has_asked=has_asked and not keeps_records
        )
        if not keeps_records:
            self.abandoned = (tuple(self.pending) or self.abandoned) if is_same else ()
            self.pending, self.lowest, self.highest = [], offset, offset
        self.expected_fetch, self.consumer, self.lifetime = expected, expected.consumer, expected.consumer.lifetime
        self.cursors = {each: cursor for each, cursor in self.cursors.items() if each.connection.is_open}
        self._go_to(fetcher, offset)
        if offset < fetcher.start:  # it was under way before it turned out to be the group's
            self.credit(fetcher)

    def _follow_answer(
        self, request: OffsetRequest, fetcher: PartitionFetcher, move: Move, past: Past, *, is_same_consumer: bool
    ) -> bool:
        """Record the jump of a consumer that has asked for its offset; return True if it keeps its pending records."""
        offset = move.offset
        if move.found_end_ms < request.answered_ms:
            move = move._replace(found_end_ms=-1)
        is_reset = move.found_end_ms >= 0 or fetcher.run_origin == "earliest"
        keeps_records = is_same_consumer and offset != request.offset and not is_reset and self.start <= offset
        if request.offset is not None or keeps_records:
            origin = self.end if request.offset is None else request.offset
            has_dropped_records = origin > offset and move.was_refused and self.pending
            self._note_jump("fetch", self.pending[0][0] if has_dropped_records else origin, move, past)
        else:
            self.note_start(move, past)
        # A commit since the OffsetFetch shows that the consumer has gone on from there, with what it was sent.
        has_gone_on = request.offset is not None and request.offset < (past.committed or 0)
        return keeps_records or (is_same_consumer and has_gone_on)

    def _hand_over(self, successor: MemberLifetime | None, offset: Offset, rewind: Rewind | None) -> None:
        self.sought = range(0)
        if self.lifetime is None or successor is None:
            return
        if rewind is not None and (rewind.is_deliberate or not rewind.offset <= offset < rewind.previous):
            rewind = None
        end = max(self.highest, 0 if rewind is None else rewind.previous)
        handover = Handover(offset, end, self.lifetime, successor, self.lifetime.departure, rewind)
        if handover.may_have_a_cause:
            self.handovers = (*self.handovers[1 - HANDOVERS_MAX :], handover)

    def _follow_delivery_period(
        self, consumer: Consumer, fetcher: PartitionFetcher, offset: Offset, past: Past, *, has_asked: bool = False
    ) -> None:
        rewind = (
            past.rewind if past.rewind is not None and past.rewind.offset <= offset < past.rewind.previous else None
        )
        is_behind_commit = self.has_position and offset < min(past.committed or 0, self.end)
        self.delivery_periods.follow(consumer, fetcher, rewind, has_sought=is_behind_commit)
        if has_asked:
            self.delivery_periods.on_rebalanced(consumer, fetcher, offset)

    def _note_seek(self, offset: Offset, past: Past) -> None:
        if offset < (past.committed or 0) or offset < self.end:
            self.sought = range(offset, max(self.highest, past.committed or 0))

    def jump(self, fetcher: PartitionFetcher, move: Move, past: Past) -> None:
        """Follow one of its fetchers to another offset."""
        self._note_jump("fetch", min(self.end, move.wanted) if move.was_refused else self.end, move, past)
        self._note_seek(move.offset, past)
        if (
            fetcher is self.fetcher
            and self.delivery_periods
            and (consumer := self.delivery_periods[-1].consumer) is not None
        ):
            self._follow_delivery_period(consumer, fetcher, move.offset, past)
        self._go_to(fetcher, move.offset)

    def adopt(
        self,
        expected: ExpectedFetch,
        fetcher: PartitionFetcher,
        predecessors: list[PartitionFetcher],
        move: Move,
        past: Past,
    ) -> None:
        """Follow a fetcher that was under way before a commit tied it to the group."""
        first_move = move._replace(offset=fetcher.first_offset)
        if not self.sent and past.former_positions is not None:
            self._note_jump("carried-over", 0, first_move, past)
        elif past.committed is not None and not predecessors:
            self._note_jump("fetch", max(past.committed, self.highest if self.has_position else 0), first_move, past)
        elif not (self.sent or self.jumps or predecessors):
            self._note_jump("carried-over" if fetcher.is_recreated else "unannounced", 0, first_move, past)
        if expected.consumer is not self.consumer:
            self.pending, self.highest = [], move.offset
        self.lowest = 0
        self.expected_fetch, self.consumer, self.lifetime = expected, expected.consumer, expected.consumer.lifetime
        self._go_to(fetcher, fetcher.start)
        for each in (*predecessors, fetcher):
            if each.connection.has_left and each is not fetcher:  # a former process has not handed its records on
                self._add_sent(each)
            else:
                self.delivery_periods.follow(expected.consumer, each)
                self.credit(each)
        self.catch_up()

    def credit(self, fetcher: PartitionFetcher) -> None:
        """Count all that a connection was sent as pending."""
        self._forget_below(fetcher.known_from)
        self.pending = sorted(RecordSet(self.pending) | self._add_sent(fetcher))
        self.highest = max(self.highest, fetcher.end)
        if fetcher in self.cursors:
            self.cursors[fetcher] = fetcher.end

    def _add_sent(self, fetcher: PartitionFetcher) -> RecordSet:
        sent = fetcher.sent()
        for piece in sent - self.sent:
            self.delivery_periods.sent_to(fetcher).add(*piece)
        self.sent |= sent
        return sent

    def drop_pending(self) -> None:
        """Drop the pending records, which no commit can confirm any more."""
        self.pending = []

    def begin_at(self, offset: Offset) -> None:
        """Note that nothing is known below an offset."""
        self.known_from = offset

    def drop_pending_from(self, offset: Offset) -> None:
        """Drop the records that a consumer has asked for again, and cannot get."""
        self.abandoned = tuple(RecordSet(self.pending).between(offset, inf)) or self.abandoned
        self.pending = sorted(RecordSet(self.pending).between(0, offset))

    def _go_to(self, fetcher: PartitionFetcher, offset: Offset) -> None:
        self.fetcher, self.cursors[fetcher] = fetcher, offset
        self.start = self.end = offset
        self.uncommitted_from = inf if fetcher.connection.is_read_committed else min(self.uncommitted_from, offset)
        self.lowest, self.highest = min(self.lowest, offset), max(self.highest, offset)
        self.fetched_ms, self.reset_ms = fetcher.last_fetch_ms, NO_POSITION - 1

    # --- jumps ---

    def note_start(self, move: Move, past: Past) -> None:
        """Record the position of a consumer that has found no committed offset."""
        self._note_jump("start", max(past.committed or 0, self.last_start_at_end), move, past)
        if move.found_end_ms >= 0:
            self.last_start_at_end = move.offset
        self.start_kind = "later"

    def _note_jump(self, kind: JumpKind, origin: Offset, move: Move, past: Past, log_end: Offset | None = None) -> None:
        if max(origin, move.log_start) < move.offset:
            facts = self.start_kind, self.expected_fetch is not None, bool(self.sent), self.highest, log_end
            self.jumps.append(Jump(kind, origin, move, past, *facts))

    # --- commits ---

    def explains(self, offset: Offset) -> bool:
        """Return True if the consumer has been at this offset."""
        return self.has_position and self.lowest <= offset <= self.highest

    def note_unexplained_commit(self, move: Move, past: Past, log_end: Offset | None) -> None:
        """Record a consumer's commit of an offset at which it has never been."""
        if past.committed in (None, move.offset) and move.offset in (past.former_positions or ()):
            self._note_jump("carried-over", 0, move, past)
        else:
            origin = max(past.committed or 0, self.highest if self.has_position else 0)
            self._note_jump("commit", origin, move, past, log_end)

    def confirm(self, offset: Offset, producer_id: ProducerId | None = None) -> None:
        """Confirm the pending records that a commit passes, and abandoned ones if it can mean only those.

        `test_commit_after_a_reset_confirms_the_record_that_the_application_was_holding` has such a consumer.
        """
        if not self.start <= offset <= self.end and any(start < offset <= end for start, end, _ in self.abandoned):
            late = RecordSet(self.abandoned).between(self.known_from, offset)
            self.pending = sorted(RecordSet(self.pending) | late)
        pending = self.pending
        while pending and pending[0][0] < offset and self.has_position:
            start, end, epoch = heappop(pending)
            if offset < end:
                heappush(pending, (offset, end, epoch))
            if producer_id is not None:
                self.offered.setdefault(producer_id, []).extend(
                    self.confirmed.gaps_within(start, min(end, offset), epoch)
                )
            self.confirmed.add(start, min(end, offset), epoch)

    def end_transaction(self, producer_id: ProducerId, *, is_committed: bool) -> None:
        """Take back what an aborted transaction has confirmed."""
        offered = RecordSet(self.offered.pop(producer_id, ()))
        if not is_committed:
            self.confirmed -= offered
            self.pending = sorted(RecordSet(self.pending) | offered)

    def reset(self, move: Move, past: Past, now_ms: int) -> None:
        """Follow an offset that a tool has set."""
        deleted_end = max((end for each in self.deleted.values() for _, end, _ in each), default=0)
        self._note_jump("reset", max(past.committed or 0, self.last_start_at_end, deleted_end), move, past)
        self.last_start_at_end, self.reset_ms = min(self.last_start_at_end, move.offset), now_ms

    # --- snapshots ---

    def resume_after_restore(self) -> None:
        """Let a copy from a snapshot go on with those of its connections that are still open."""
        self.cursors = {each: cursor for each, cursor in self.cursors.items() if each.connection.is_open}
        self.lifetime = None  # the restore removes its member, which explains nothing
        for fetcher in self.cursors:
            self.credit(fetcher)
            self.start = min(self.start, fetcher.end)

    def continue_after_restore(
        self, saved: Hypothesis | None, members: Container[str], running: Container[str]
    ) -> None:
        """Keep the position, without the deletions, handovers and members that a restore undoes.

        Args:
            members: the ids of the members that the history keeps.
            running: the ids of the members that stay in the group.
        """
        self.deleted = {} if saved is None else dict(saved.deleted)
        self.handovers = () if saved is None else saved.handovers
        self.delivery_periods[:] = [
            each for each in self.delivery_periods if not each.lifetime or each.lifetime.member_id in members
        ]
        if self.lifetime is not None and self.lifetime.member_id not in running:
            self.lifetime = None

    def undo_deletions(self, undone: Mapping[DeletionReason | None, RecordSet]) -> None:
        """Forget that some records were deleted."""
        self.deleted = {key: records - undone.get(key, RecordSet()) for key, records in self.deleted.items()}

    # --- deletions, and the limit on memory ---

    def on_deleted(self, records: RecordSet, reason: DeletionReason, committed: Offset, skipped_until: Offset) -> None:
        """Keep the offsets of deleted records that no commit has confirmed."""
        passed = records.between(0, committed) | (records.between(0, skipped_until) - RecordSet(self.pending))
        for key, part in ((None, passed), (reason, records - passed)):
            if part:
                self.deleted[key] = self.deleted.get(key, RecordSet()) | part
        self.fold()

    def fold(self) -> None:
        """Merge the ranges that can be merged, and forget the lowest ones of a set that is still too large."""
        pending = RecordSet(self.pending) - self.confirmed
        self.pending = sorted(pending)
        assert not (pending | self.confirmed).between(self.known_from, inf) - self.sent
        sets = (self.confirmed, self.sent, pending, *self.deleted.values())
        self._forget_below(max(each.offset_to_forget_below() for each in sets))

    def _forget_below(self, offset: Offset) -> None:
        if offset <= self.known_from:
            return
        gaps = list(self.confirmed.offsets_before_epoch(inf).gaps_within(self.known_from, offset))
        if gaps:
            self.forgotten = range(self.forgotten.start if self.forgotten else gaps[0].start, gaps[-1].stop)
        self.known_from = offset
        self.delivery_periods.forget_below(offset)
        self.confirmed, self.sent = self.confirmed.between(offset, inf), self.sent.between(offset, inf)
        self.deleted = {key: each.between(offset, inf) for key, each in self.deleted.items()}
        self.pending = sorted(RecordSet(self.pending).between(offset, inf))
