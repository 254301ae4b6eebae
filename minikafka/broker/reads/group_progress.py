"""What one group has consumed in one partition, and why it has passed over the other records."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import reduce
from math import inf
from operator import and_, or_
from typing import TYPE_CHECKING, Literal, NamedTuple, TypeAlias

from minikafka.broker.reads.readings import PartitionReads, Reading, put_newest
from minikafka.broker.reads.record_sets import RANGES_MAX, Piece, RecordSet
from minikafka.broker.reads.trail import Trail
from minikafka.core.base.ids import LeaderEpoch, Offset

if TYPE_CHECKING:
    from minikafka.broker.reads.group_clients import GroupClients

TRAILS_MAX = 32
"""With more namesakes that read one partition at once, all of a group's gaps there are uncertain."""

DeletionReason: TypeAlias = Literal["retention", "delete-records"]
SkipReason: TypeAlias = Literal["latest", "new-partition", "expired", "out-of-range", "recreated", "reset", "seek"]


class Skip(NamedTuple):
    """Explains the gaps in a range of offsets. It does not prove that there are any.

    Args:
        epoch: the partition's leader epoch at that time.
        is_first_start: the group began at the end of a topic that it had never read.
    """

    start: Offset
    end: Offset
    reason: SkipReason
    epoch: LeaderEpoch
    is_first_start: bool = False


class Turn(NamedTuple):
    """A consumer has asked for the committed offset, and is about to choose its position.

    Args:
        offset: the answer; None if the group has no offset.
        rebalances: `GroupClients.rebalances` at that time.
        is_new_connection: the client id's former turn was on another connection to the coordinator.
        consumer_count: 0 until a connection begins to fetch; then the number of groups that may own it.
    """

    offset: Offset | None
    at_ms: int
    connection: int
    rebalances: int
    is_new_connection: bool = True
    consumer_count: int = 0


class Move(NamedTuple):
    """What is known about a connection that begins to fetch, or goes to another offset.

    Args:
        is_shared: a consumer outside the group may have the client id.
        is_present: the group has a client with this id at its coordinator.
        waiting_groups: the number of groups with an open turn for this client id.
    """

    offset: Offset
    epoch: LeaderEpoch
    log_start: Offset
    at_ms: int
    is_shared: bool = False
    is_present: bool = True
    waiting_groups: int = 0


@dataclass(slots=True, eq=False)
class GroupProgress:
    """One group in one partition.

    Attributes:
        start_reason: the reason if it begins at the end without ever having committed; None for its first start.
        committed: the last offset that it has committed, even if that has expired.
        known_from: nothing is known below it, because of an earlier run of the cluster or of `forgotten`.
        forgotten: the offsets whose gaps were too many to keep.
        confirmed: sent to the group, and passed by a commit.
        doubtful: passed by a commit or deleted, while the connections that may be the group's disagreed about them.
        sent: sent to any of those connections.
        deleted: the records that were not confirmed when they were deleted. The key has None if the group
            had already passed over them.
        turns: the last one of each client id.
        steady: a trail that explains the further commits on `steady_connection` without any work.
        steady_from: the committed offset up to which that trail has been evaluated.
        is_crowded: a trail had to be dropped that may have been the group's.
    """

    group: GroupClients
    reads: PartitionReads
    start_reason: SkipReason | None
    committed: Offset | None = None
    known_from: Offset = 0
    forgotten: range = range(0)
    confirmed: RecordSet = field(default_factory=RecordSet)
    doubtful: RecordSet = field(default_factory=RecordSet)
    sent: RecordSet = field(default_factory=RecordSet)
    deleted: dict[DeletionReason | None, RecordSet] = field(default_factory=dict)
    skips: deque[Skip] = field(default_factory=lambda: deque(maxlen=2 * RANGES_MAX))
    trails: dict[Reading, Trail] = field(default_factory=dict)
    turns: dict[str, Turn] = field(default_factory=dict)
    last_start_at_end: Offset = 0
    steady: Trail | None = None
    steady_connection: int = 0
    steady_from: Offset = 0
    is_crowded: bool = False
    change_count: int = 0

    def copy(self, group: GroupClients) -> GroupProgress:
        """Return a copy whose trails follow the same connections."""
        self.catch_up()
        return replace(
            self,
            group=group,
            confirmed=RecordSet(self.confirmed),
            doubtful=RecordSet(self.doubtful),
            sent=RecordSet(self.sent),
            deleted=dict(self.deleted),
            skips=self.skips.copy(),
            trails={reading: trail.copy() for reading, trail in self.trails.items()},
            turns=dict(self.turns),
            steady=None,
        )

    def catch_up(self) -> None:
        """Evaluate the responses and the steady commits since the last call. Call it before you read a set."""
        for trail in self.trails.values():
            if (piece := trail.take_sent()) is not None:
                self.sent.add(*piece)
        if self.steady is not None and self.committed is not None and self.steady_from < self.committed:
            self.steady_from = self.committed
            for piece in self.steady.take_pending_below(self.committed):
                self.confirmed.add(*piece)
        self.change_count += 1
        if self.change_count % (RANGES_MAX // 4) == 0:
            self.fold()

    # --- positions ---

    def on_asked(self, client_id: str, turn: Turn) -> None:
        """Begin a turn, unless a consumer only looks at its offset."""
        if self.committed is None and turn.offset is not None:
            self.committed = self.known_from = turn.offset
        former = self.turns.get(client_id)
        is_same_consumer = former is not None and former.connection == turn.connection
        if former is not None and is_same_consumer and former.rebalances == turn.rebalances:
            if former.consumer_count:
                return
            turn = former._replace(offset=turn.offset)
        else:
            turn = turn._replace(is_new_connection=not is_same_consumer)
        put_newest(self.turns, client_id, turn, TRAILS_MAX)

    def open_turn(self, client_id: str) -> Turn | None:
        """Return the turn of a client id, if no fetch has followed it."""
        turn = self.turns.get(client_id)
        return turn if turn is not None and not turn.consumer_count else None

    def on_moved(self, reading: Reading, move: Move, is_open: Callable[[int], bool]) -> None:
        """Follow a connection to the offset of its new run."""
        self.steady = None
        client_id, offset = reading.reader.client_id, move.offset
        trail, turn = self.trails.get(reading), self.open_turn(client_id)
        is_absent = move.is_shared and not move.is_present
        if turn is not None and not is_absent and self._begins_turn(turn, reading, move):
            self._begin_turn(turn, reading, move)
        elif trail is not None and (trail.is_current or trail.lowest <= offset <= trail.highest):
            trail.is_unlikely |= is_absent and offset > trail.highest
            if not trail.is_unlikely:
                self._explain_jump(client_id, trail.end, move)
            trail.go_to(offset)
        elif (former := self._predecessor(reading, move)) is not None:
            trail = replace(former.copy(), reading=reading, replaced_ms=None)
            trail.is_unlikely |= is_absent or (move.is_shared and move.waiting_groups > 0)
            if not trail.is_unlikely:
                self._explain_jump(client_id, former.end, move)
                if former.reading.broker != reading.broker or not is_open(former.reading.reader.connection):
                    former.replaced_ms = move.at_ms
            trail.go_to(offset)
            self._add_trail(trail)
        elif not is_absent:
            is_unlikely = move.is_shared and move.waiting_groups > 0
            if not move.is_shared:
                self._replace_trails(client_id, move.at_ms)
            if not is_unlikely:
                # With other trails, a namesake is as likely as a seek, and must not change their explanation.
                known = max((each.end for each in self.trails.values() if each.is_current), default=0)
                self._explain_jump(client_id, max(known, self.committed or 0), move)
            self._add_trail(Trail(reading, offset, offset, offset, offset, self.group.arrivals))
            self.trails[reading].is_unlikely = is_unlikely

    def _begins_turn(self, turn: Turn, reading: Reading, move: Move) -> bool:
        """Return False if a consumer has kept its position over a rebalance, and reconnects or seeks later."""
        if move.offset == turn.offset or self._has_found_end(reading.reader.client_id, move.offset, turn.at_ms):
            return True
        current = [each for each in self.trails.values() if each.is_current and not each.is_unlikely]
        if any(each.reading is not reading and each.reading.last_fetch_ms > turn.at_ms for each in current):
            return False
        own = self.trails.get(reading)
        return own is None or own not in current or turn.offset is None or own.end == turn.offset

    def _begin_turn(self, turn: Turn, reading: Reading, move: Move) -> None:
        """Begin a trail without pending records, because a new consumer has not got them."""
        client_id, offset = reading.reader.client_id, move.offset
        if turn.offset is None:
            self._explain_start(client_id, turn, move)
        else:
            self._explain_jump(client_id, turn.offset, move)
        self.turns[client_id] = turn._replace(consumer_count=max(1, move.waiting_groups))
        trail = Trail(reading, offset, offset, offset, offset, self.group.arrivals)
        # A consumer that has kept its position has also kept its records.
        if offset != turn.offset and not self._has_found_end(client_id, offset, turn.at_ms):
            former = self._predecessor(reading, move._replace(is_shared=True))
            # Without a membership, only the connection to the coordinator shows that it is the same consumer.
            is_same = self.group.consumer_ids.get(client_id) or not turn.is_new_connection or reading in self.trails
            if former is not None and is_same and former.arrivals == self.group.arrivals:
                trail.pending, trail.lowest, trail.highest = list(former.pending), former.lowest, former.highest
        self._replace_trails(client_id, turn.at_ms)
        self._add_trail(trail)

    def on_end_found(self, reading: Reading, move: Move) -> None:
        """Follow a consumer that drops its fetched records in a rebalance, although its next fetch looks continuous."""
        turn = self.open_turn(reading.reader.client_id)
        if turn is None or reading not in self.trails or move.offset != reading.end:
            return
        if turn.offset is None or not move.log_start <= turn.offset <= move.offset:
            self.catch_up()
            self.steady = None
            self._begin_turn(turn, reading, move)

    def on_went_back_out_of_range(self, reading: Reading, offset: Offset) -> None:
        """Drop the records that a consumer has asked for again, and cannot get."""
        if (trail := self.trails.get(reading)) is not None:
            self.catch_up()
            self.steady = None
            trail.set_pending(RecordSet(trail.pending).between(0, offset))

    def _predecessor(self, reading: Reading, move: Move) -> Trail | None:
        """Return the trail that a new connection continues, as after a change of the leader."""
        client_id = reading.reader.client_id
        trails = [each for each in reversed(self.trails.values()) if each.client_id == client_id and each.is_current]
        trails.sort(key=lambda each: each.is_unlikely)
        continued = next((each for each in trails if each.start <= move.offset <= each.end), None)
        if continued is not None or (move.is_shared and client_id not in self.reads.out_of_range):
            return continued
        return next((each for each in trails if each.arrivals == self.group.arrivals), None)

    def _replace_trails(self, client_id: str | None, at_ms: int) -> None:
        if client_id is None or self._is_consumer(client_id):
            for trail in self.trails.values():
                if trail.is_current:
                    trail.replaced_ms = at_ms

    def _add_trail(self, trail: Trail) -> None:
        self.trails.pop(trail.reading, None)
        if len(self.trails) >= TRAILS_MAX:
            key, dropped = min(self.trails.items(), key=lambda each: (each[1].is_current, not each[1].is_unlikely))
            self.is_crowded |= dropped.is_current and not dropped.is_unlikely
            del self.trails[key]
        self.trails[trail.reading] = trail

    def _is_consumer(self, client_id: str) -> bool:
        """Return False for a client that may be a tool, which shows a group's offsets and a topic's records."""
        return client_id in self.group.consumer_ids or not self.group.consumer_ids

    def current_trails(self) -> list[Trail]:
        """Return the trails of which one is the group's; none if it may not have a position."""
        trails = [each for each in self.trails.values() if each.is_current and self._is_consumer(each.client_id)]
        likely = [each for each in trails if not each.is_unlikely]
        counts = (self.turns[each.client_id].consumer_count for each in likely if each.client_id in self.turns)
        return trails if likely and len(self.trails) >= max(counts, default=0) else []

    # --- reasons ---

    def _is_carried_over(self) -> bool:
        """Return True if no consumer has asked for an offset in a re-created topic, so each has its old position."""
        return not self.turns and not self.confirmed and self.reads.partition in self.group.former_positions

    def _has_found_end(self, client_id: str, offset: Offset, since_ms: int) -> bool:
        return self.reads.found_ends.get((client_id, offset), -1) >= max(0, since_ms)

    def _explain_start(self, client_id: str, turn: Turn, move: Move) -> None:
        """Explain the position of a consumer that has found no committed offset."""
        origin = max(self.committed or 0, self.last_start_at_end)
        # A namesake that has found the end just before this turn can be the first to fetch in it.
        is_raced = move.is_shared and not self.sent
        if not self._has_found_end(client_id, move.offset, 0 if is_raced else turn.at_ms):
            self._explain_jump(client_id, origin, move)
        else:
            reason = "expired" if self.committed is not None else self.start_reason
            self._add_skip(origin, move, reason or "latest", is_first_start=reason is None)
            self.last_start_at_end = move.offset
        self.start_reason = "latest"

    def _explain_jump(self, client_id: str, origin: Offset, move: Move) -> None:
        is_out_of_range = client_id in self.reads.out_of_range
        former = self.group.former_positions.get(self.reads.partition)
        turn = self.turns.get(client_id)
        is_former_position = former is not None and not self.sent and (move.offset in former or is_out_of_range)
        if is_former_position or (origin == 0 and not self.sent and self._is_carried_over()):
            self._add_skip(origin, move, "recreated")
        elif is_out_of_range:
            self._add_skip(origin, move, "out-of-range")
        elif turn and turn.offset is None and not self.sent and self._has_found_end(client_id, move.offset, turn.at_ms):
            # A namesake was first to fetch in this turn, so the start has an explanation only if it was the same.
            if not any(skip.start <= origin and move.offset <= skip.end for skip in self.skips):
                self._add_skip(origin, move, "latest", is_first_start=self.committed is None)
        else:
            self._add_skip(origin, move, "seek")

    def _add_skip(self, origin: Offset, move: Move, reason: SkipReason, *, is_first_start: bool = False) -> None:
        origin = max(origin, move.log_start)
        if origin < move.offset:
            self.skips.append(Skip(origin, move.offset, reason, move.epoch, is_first_start))

    # --- commits ---

    def on_commit(
        self, client_id: str | None, move: Move, *, is_members: bool, is_open: Callable[[int], bool]
    ) -> list[tuple[Trail, Piece]] | None:
        """Confirm what a commit passes, and return the new parts of that; None if no consumer has made the commit.

        Args:
            client_id: None for a transaction, whose producer has an id of its own.
        """
        self.catch_up()
        self.steady = None
        offset, former = move.offset, self.committed or 0

        def may_be_committer(reading: Reading) -> bool:
            own = reading.reader.client_id
            if client_id is None:
                return self._is_consumer(own) or own in self.turns
            # A member's successor without a membership is a tool, unless it fetches.
            needs_connection = not is_members and self.group.consumer_ids.get(own, False)
            return own == client_id and (not needs_connection or is_open(reading.reader.connection))

        trails = [each for each in self.trails.values() if each.is_current and may_be_committer(each.reading)]
        if self._commits_start(client_id, move):
            self.committed = offset
            return []
        explaining = [each for each in trails if each.lowest <= offset <= each.highest]
        # A closed connection may explain a commit, although an open one has read the same records again.
        if not any(is_open(each.reading.reader.connection) for each in explaining):
            is_proven = not explaining and (is_members or client_id is None)
            adopted = self._adopt(offset, may_be_committer, is_open, is_proven=is_proven)
            if client_id is None and not (explaining or adopted or self.group.members):
                # A consumer with `assign()` that chooses its own offsets need never contact the coordinator.
                adopted = self._adopt(offset, self._is_of_no_other_group, is_open, is_proven=True)
            trails += adopted
        is_explained = any(each.lowest <= offset <= each.highest for each in trails)
        is_fetching = any(is_open(each.reading.reader.connection) for each in trails)
        if not (is_members or client_id is None or is_explained or is_fetching):
            self.on_reset(move)
            return None
        if not is_explained:
            self._explain_jump(client_id or "", max([former, *(each.highest for each in trails)]), move)
        self.committed = offset
        return self._confirm([each for each in trails if each.lowest <= offset], trails, move)

    def _is_of_no_other_group(self, reading: Reading) -> bool:
        client_id = reading.reader.client_id
        others = (each for each in self.reads.groups.values() if each is not self)
        return not any(client_id in each.group.consumer_ids for each in others)

    def _commits_start(self, client_id: str | None, move: Move) -> bool:
        """Explain the commit of a consumer that has begun at the end, and has not fetched yet."""
        turn = None if client_id is None else self.open_turn(client_id)
        if client_id is None or turn is None or turn.offset is not None:
            return False
        if not self._has_found_end(client_id, move.offset, turn.at_ms) or client_id not in self.group.consumer_ids:
            return False
        if any(each.is_current and each.reading.last_fetch_ms > turn.at_ms for each in self.trails.values()):
            return False
        self._explain_start(client_id, turn, move)
        self.turns[client_id] = turn._replace(offset=move.offset)
        self._replace_trails(client_id, turn.at_ms)
        return True

    def _adopt(
        self,
        offset: Offset,
        may_be_committer: Callable[[Reading], bool],
        is_open: Callable[[int], bool],
        *,
        is_proven: bool,
    ) -> list[Trail]:
        """Return a trail for a consumer that was reading before the group knew of it, if one explains a commit."""
        readings = [each for each in self.reads.readings if may_be_committer(each)]
        for reading in reversed(readings):
            known = self.trails.get(reading)
            if known is not None and (known.is_current or not is_proven):
                continue
            is_there = is_proven or is_open(reading.reader.connection)
            if is_there and any(start < offset <= end for start, end, _ in reading.sent()):
                namesakes = [each for each in readings if each.reader.client_id == reading.reader.client_id]
                trail = Trail(reading, reading.start, reading.end, 0, max(offset, reading.end), self.group.arrivals)
                self._add_trail(trail)
                if self._is_carried_over():
                    first = min(start for start, _, _ in reading.sent())
                    self.skips.append(Skip(0, first, "recreated", reading.epoch))
                for each in namesakes:
                    if each is reading or each not in self.trails:
                        self.credit(trail, each)
                return [trail]
        return []

    def credit(self, trail: Trail, reading: Reading) -> None:
        """Count all that a connection was sent as pending."""
        self._forget_below(reading.known_from)
        sent = reading.sent()
        trail.set_pending(RecordSet(trail.pending) | sent)
        self.sent |= sent

    def _confirm(self, passed: list[Trail], trails: list[Trail], move: Move) -> list[tuple[Trail, Piece]]:
        """Confirm the records that each trail which explains the commit has got; the others are doubtful."""
        offset = move.offset
        explaining = [each for each in passed if offset <= each.highest]
        likely = [each for each in explaining if not each.is_unlikely] or explaining
        if explaining:  # a transaction names no consumer, but one with another id has not handed its records on
            passed = [each for each in passed if any(each.client_id == other.client_id for other in explaining)]
        for trail in trails if likely else ():
            if trail in likely:
                trail.is_unlikely = False
                self._note_consumer(trail.client_id)
            elif move.is_shared and offset < trail.lowest and self.confirmed:
                trail.is_unlikely = True
        taken = {trail: trail.take_pending_below(offset) for trail in passed}
        new = [(trail, gap) for trail in passed for piece in taken[trail] for gap in self.confirmed.gaps_within(*piece)]
        if new and move.is_shared and likely and len(passed) > 1:
            # What a trail has given to an earlier commit is confirmed or doubtful already.
            common = reduce(and_, (RecordSet(taken[trail]) for trail in likely)) - self.confirmed
            for piece in RecordSet(piece for _, piece in new) - common:
                self.doubtful.add(*piece)
            new = [(likely[0], piece) for piece in common]
        for _, piece in new:
            self.confirmed.add(*piece)
        if likely and all(each.start <= offset or each.is_unlikely for each in trails):
            best = max(likely, key=lambda each: each.end)
            self.steady, self.steady_from = best, offset
        return new

    def _note_consumer(self, client_id: str) -> None:
        """Let a client take over the partitions that it has begun to read, once it has proved to be no tool."""
        if client_id in self.group.consumer_ids:
            return
        self.group.consumer_ids[client_id] = False
        for progress in self.group.progress.values():
            if (turn := progress.turns.get(client_id)) is not None and turn.consumer_count:
                for trail in progress.trails.values():
                    if trail.client_id != client_id and trail.is_current:
                        trail.replaced_ms = turn.at_ms

    def on_aborted(self, former: Offset | None, confirmed: list[tuple[Trail, Piece]]) -> None:
        """Take back the commit of a transaction."""
        self.catch_up()
        self.committed, self.steady = former, None
        self.confirmed -= RecordSet(piece for _, piece in confirmed)
        for trail in dict.fromkeys(trail for trail, _ in confirmed):
            trail.set_pending(RecordSet((*trail.pending, *(piece for own, piece in confirmed if own is trail))))

    def on_reset(self, move: Move) -> None:
        """Follow an offset that a tool has set."""
        self.catch_up()
        self._add_skip(max(self.committed or 0, self.last_start_at_end), move, "reset")
        self.committed, self.steady = move.offset, None
        self.last_start_at_end = min(self.last_start_at_end, move.offset)
        self.turns.clear()
        self._replace_trails(None, move.at_ms)

    # --- deletions, and the limit on memory ---

    def on_deleted(self, records: RecordSet, reason: DeletionReason) -> None:
        """Keep the offsets of deleted records that no commit has confirmed."""
        passed = records.between(0, self.committed or 0)
        likely = (each for each in self.current_trails() if not each.is_unlikely)
        if skipped := [records.between(0, each.start) - RecordSet(each.pending) for each in likely]:
            passed |= reduce(and_, skipped)
            self.doubtful |= reduce(or_, skipped) - passed
        for key, part in ((None, passed), (reason, records - passed)):
            if part:
                self.deleted[key] = self.deleted.get(key, RecordSet()) | part
        self.fold()

    def fold(self) -> None:
        """Merge the ranges that can be merged, and forget the lowest ones of a set that is still too large."""
        sets = [self.confirmed, self.doubtful, self.sent]
        for trail in self.trails.values():
            sets.append(RecordSet(trail.pending) - self.confirmed)
            trail.set_pending(sets[-1])
        self._forget_below(max(each.offset_to_forget_below() for each in (*sets, *self.deleted.values())))

    def _forget_below(self, offset: Offset) -> None:
        if offset <= self.known_from:
            return
        gaps = list(self.confirmed.offsets_before_epoch(inf).gaps_within(self.known_from, offset))
        if gaps:
            self.forgotten = range(self.forgotten.start if self.forgotten else gaps[0].start, gaps[-1].stop)
        self.known_from = offset
        self.confirmed, self.doubtful, self.sent = (
            each.between(offset, inf) for each in (self.confirmed, self.doubtful, self.sent)
        )
        self.deleted = {key: each.between(offset, inf) for key, each in self.deleted.items()}
        for trail in self.trails.values():
            trail.set_pending(RecordSet(trail.pending).between(offset, inf))
