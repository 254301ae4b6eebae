"""One group in one partition: a trail for each possible answer to the question which connections are its own.

A connection that may be the group's adds a trail, and a commit removes those that do not explain it.
`check_invariants` states what holds after each of these steps.
"""

from collections.abc import Callable, Container
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from minikafka.broker.clients.candidates import CONNECT_MS
from minikafka.broker.clients.claim_table import HOLD_MS
from minikafka.broker.clients.claims import Claim
from minikafka.broker.clients.connections import ClientConnection, Move, Reading, Seat
from minikafka.broker.clients.handovers import Committer, Rewind
from minikafka.broker.clients.jumps import Past
from minikafka.broker.clients.trail import Trail
from minikafka.core.base.ids import Offset, ProducerId, TopicPartition

TRAILS_MAX = 32
"""With more possible histories in one partition, the history gives up on the group."""
SEATS_MAX = 128
"""It also gives up if this many seats have possible histories that no commit has settled."""
_TAKERS_MAX = 4
"""Beyond this number, a connection gets no trail of its own if another has begun at the same offset."""
_ADOPTIONS_MAX = 8


class Adoption(NamedTuple):
    """Readings that count for a group from `start` on, because a client without a membership has committed their offsets.

    That client may be a consumer with `assign()` and `seek()`, or a tool beside a reader without a group.
    """

    start: Offset
    readings: tuple[Reading, ...]
    committer: ClientConnection

    @property
    def is_doubtful(self) -> bool:
        """True if a reader has outlived the client that has committed. A consumer closes all its connections at once."""
        left_ms = self.committer.left_ms
        return left_ms is not None and any(
            each.connection.closed_ms > left_ms + CONNECT_MS
            if each.connection.socket is None
            else each.connection.left_ms is None
            for each in self.readings
        )


@dataclass(slots=True, eq=False)
class GroupProgress:
    """Follows the connections and the commits of a group.

    Attributes:
        committed, is_offset_gone, has_dropped_offset, former_positions, rewind: as in `Past`.
        doubtful_commit: an offset that may be a position in the deleted topic, and so has confirmed nothing.
        committer: the client of the last commit that was not steady.
        has_committed_end: True once a commit has passed all that its consumer had been sent.
        is_committed_in_transaction: True if a transaction has made the last commit.
        before_transactions: the committed offset before each transaction that has not ended.
        asked: the latest claim for which a consumer has asked for its offset.
        claim: the latest claim with a taker.
        offers: the connections that have got trails, for each seat that can still matter.
        is_sampled: True if some takers of `claim` have no trail.
        is_crowded: True if a possible history has no trail, so that the history has to give up on the group.
        adoptions: the commits that may be those of a tool, beside a reader without a group.
        steady: the reading of the only trail, while it explains the commits on `steady_connection` without any work.
    """

    group: str
    partition: TopicPartition
    trails: list[Trail]
    former_positions: range | None = None
    committed: Offset | None = None
    is_offset_gone: bool = False
    has_dropped_offset: bool = False
    rewind: Rewind | None = None
    doubtful_commit: Offset = 0
    committer: Committer = field(default_factory=Committer)
    has_committed_end: bool = False
    is_committed_in_transaction: bool = False
    before_transactions: dict[ProducerId, Offset | None] = field(default_factory=dict)
    asked: Claim | None = None
    claim: Claim | None = None
    offers: dict[Seat, frozenset[ClientConnection]] = field(default_factory=dict)
    is_sampled: bool = False
    is_crowded: bool = False
    adoptions: tuple[Adoption, ...] = ()
    steady: Reading | None = None
    steady_connection: ClientConnection | None = None

    @property
    def past(self) -> Past:
        """What all trails have in common."""
        return Past(self.committed, self.is_offset_gone, self.has_dropped_offset, self.former_positions, self.rewind)

    @property
    def last_resume_offset(self) -> Offset | None:
        """The offset that the group had for its last consumer, even if that has expired since."""
        return None if self.is_offset_gone or self.has_dropped_offset else self.committed

    def copy(self) -> GroupProgress:
        """Return a copy whose trails follow the same connections."""
        trails = [each.copy() for each in self.trails]
        before = dict(self.before_transactions)
        return replace(self, trails=trails, offers=dict(self.offers), before_transactions=before, steady=None)

    def catch_up(self, *, ends_steady: bool = False) -> None:
        """Evaluate the responses and the steady commits since the last call. Call it before you read a trail."""
        for trail in self.trails:
            trail.catch_up()
        if self.steady is not None:
            self.trails[0].confirm(self.committed or 0)
            self.steady = None if ends_steady else self.steady

    def possible_trails(self, is_undecided: Callable[[Seat], bool] = lambda seat: False) -> list[Trail]:
        """Return the trails that agree with the occupants of the seats, except for seats that are undecided."""
        if len(self.trails) == 1:
            return self.trails
        trails = self.trails
        for seat, offered in self.offers.items():
            if not seat.is_confirmed and is_undecided(seat):
                continue
            # An occupant that does not read this partition leaves the seat vacant here.
            choices = {each if each in offered else None for each in seat.occupants}
            choices |= {None} if seat.may_be_vacant else set()
            trails = [each for each in trails if not each.choices(seat).isdisjoint(choices)] or trails
        return trails

    def check_invariants(self) -> None:
        """Assert that the trails are bounded, that one is left, and that a steady commit needs no choice among them."""
        assert 1 <= len(self.trails) <= TRAILS_MAX
        assert self.steady is None or [each.reading for each in self.trails] == [self.steady]

    def begin_at(self, offset: Offset) -> None:
        """Begin at an offset that was committed before the history began."""
        if self.committed is None:
            self.committed = offset
            for trail in self.trails:
                trail.begin_at(offset)

    def forget_trails(self) -> None:
        """Begin again at the committed offset, because the history has given up on the group."""
        self.trails = [Trail("first" if self.committed is None else "later", known_from=self.committed or 0)]
        self.offers, self.claim, self.steady, self.adoptions = {}, None, None, ()
        self.is_sampled = self.is_crowded = False

    def offsets_of_possible_resets(self) -> list[range]:
        """Return the offsets that count as consumed, unless a tool has moved the group past them."""
        doubtful = (each for each in self.adoptions if each.is_doubtful)
        ends = ((each.start, max(reading.end for reading in each.readings)) for each in doubtful)
        return [range(start, min(end, self.committed or 0)) for start, end in ends]

    # --- positions ---

    def on_asked(self, claim: Claim, offset: Offset | None, *, is_written: bool) -> None:
        """Note the committed offset that a consumer has been given for a claim.

        Args:
            is_written: True if the coordinator has an offset, even one that is not replicated and so not given out.
        """
        self.asked = claim
        if offset is not None:
            self.begin_at(offset)
        stable = next(iter(self.before_transactions.values()), self.committed)
        self.is_offset_gone = stable is not None and not is_written
        if offset in (self.former_positions or ()):
            self.catch_up(ends_steady=True)
            # The consumer goes on there even if it drops what it has prefetched, so no later commit can confirm that.
            for trail in self.trails:
                if trail.pending and trail.end == offset:
                    trail.drop_pending()
                    self.doubtful_commit = trail.end

    def add_without_trail(self, seat: Seat, reading: Reading) -> bool:
        """Return True if a reading needs no trail, because enough others for its seat have begun at its offset."""
        offered, claim = self.offers.get(seat, frozenset()), self.claim
        if len(offered) < _TAKERS_MAX or reading.connection in offered or claim is None:
            return False
        if not any(each.start == reading.start and each.claim is claim for each in self.trails):
            return False
        self.offers[seat], self.is_sampled = offered | {reading.connection}, True
        return True

    def take(self, claim: Claim, seat: Seat, reading: Reading) -> None:
        """Let a reading meet a claim in the trails in which its connection fills a seat."""
        for trail in self._trails_with(claim, seat, reading):
            trail.take(claim, reading, reading.move, self.past)
        self.check_invariants()

    def adopt(self, claim: Claim, predecessors: list[Reading], move: Move) -> None:
        """Add the trails in which the takers of a claim were reading for the group all along."""
        for reading, start in claim.takers.items():
            is_sampled = claim is self.claim and self.add_without_trail(start.seat, reading)
            for trail in () if is_sampled else self._trails_with(claim, start.seat, reading):
                trail.adopt(claim, reading, predecessors, move, self.past)

    def _trails_with(self, claim: Claim, seat: Seat, reading: Reading) -> list[Trail]:
        """Return the trails that assume only this connection for a seat, and add them if it is new."""
        self.catch_up(ends_steady=True)
        connection = reading.connection
        if seat not in self.offers:
            self._drop_settled(connection.broker, connection.last_fetch_ms)
        if claim is not self.claim:
            self.claim, self.is_sampled = claim, False
        if len(self.offers) >= SEATS_MAX and seat not in self.offers:
            self.is_crowded = True
            return []
        offered = self.offers.get(seat, frozenset())
        self.offers[seat] = offered | {connection}
        wanted = connection if connection in offered else None
        found = [each for each in self.trails if wanted in each.choices(seat)]
        if wanted is None and seat.is_optional:
            found = [each for each in found if not (each.is_running and _runs_at(each, seat.broker))]
        # A trail that is also true with another connection, or with none, stays as a copy.
        may_be_foreign = wanted is None and not connection.is_proven
        shared = [each for each in found if may_be_foreign or len(each.choices(seat)) > 1]
        # Without a trail for each occupant, the others might agree on a wrong answer.
        if len(self.trails) + len(shared) > TRAILS_MAX or (wanted is None and not found and not seat.is_optional):
            self.is_crowded = True
            return []
        for trail in shared:
            self.trails.append(other := trail.copy())
            other.assumed[seat] = trail.choices(seat) - {connection}
        for trail in found:
            trail.assumed[seat] = frozenset([connection])
        return found

    def _drop_settled(self, leader: int, now_ms: int) -> None:
        """Drop the trails that are not possible, join those that faults have multiplied, and forget closed seats."""

        def content(trail: Trail) -> object:
            return trail.reading if trail.is_running and _runs_at(trail, leader) else None, trail.content()

        def can_get_rival(seat: Seat) -> bool:
            if now_ms < seat.opened_ms + HOLD_MS and seat.is_contested:
                return True
            return now_ms < seat.rivals_until_ms and len(self.trails) <= _TAKERS_MAX

        trails, self.trails = self.possible_trails(can_get_rival), []
        for trail in trails:
            twin = next((each for each in self.trails if content(each) == content(trail)), None)
            if twin is None:
                self.trails.append(trail)
            else:
                twin.absorb(trail, self.offers)
        for seat, offered in list(self.offers.items()):
            if len({each.choices(seat) for each in self.trails}) == 1 and not any(each.is_open for each in offered):
                del self.offers[seat]
                for trail in self.trails:
                    trail.assumed.pop(seat, None)

    def jump(self, reading: Reading, move: Move) -> None:
        """Follow a reading to the offset of its new run."""
        if self.is_sampled and reading.previous_end < move.offset:  # the others no longer stand for it
            self.is_crowded |= not any(reading in each.cursors for each in self.trails)
        for trail in self.trails:
            if reading in trail.cursors:
                trail.jump(reading, move, self.past)
                if self.rewind is not None and self.rewind.offset == move.offset:  # the commit has come first
                    self.note_rewind(self.rewind)

    def note_rewind(self, rewind: Rewind) -> None:
        """Note that the committed offset has gone back, and whether a seek of the same consumer explains that."""
        seeks = (each.sought for each in self.trails if rewind.committer.tenure in (None, each.tenure))
        is_deliberate = any(each and each.start <= rewind.offset for each in seeks if rewind.previous <= each.stop)
        self.rewind = rewind._replace(is_deliberate=rewind.kind == "commit" and (is_deliberate or rewind.is_deliberate))

    # --- commits ---

    def note_committer(self, committer: Committer, *, is_transaction: bool) -> None:
        """Note who has made a commit."""
        self.committer, self.is_committed_in_transaction = committer, is_transaction

    def on_adopted(self, readings: list[Reading], committer: ClientConnection) -> None:
        """Note that only the next commit, which names no member, ties some readings to the group."""
        doubtful = [each for each in self.adoptions if each.is_doubtful]
        if len(doubtful) >= _ADOPTIONS_MAX:
            doubtful[:2] = [doubtful[1]._replace(start=min(doubtful[0].start, doubtful[1].start))]
        self.adoptions = (*doubtful, Adoption(self.committed or 0, tuple(readings), committer))

    def on_commit_without_member(self, committer: ClientConnection) -> None:
        """Let a later commit for the adopted readings take the place of the first."""
        if self.adoptions and any(each.reading in self.adoptions[-1].readings for each in self.trails):
            self.adoptions = (*self.adoptions[:-1], self.adoptions[-1]._replace(committer=committer))

    def on_offset_dropped(self) -> None:
        """Note the commit of a negative offset."""
        self.has_dropped_offset = True

    def on_commit_lost(self, offset: Offset) -> None:
        """Note that a new coordinator has loaded an earlier offset than the last commit."""
        self.rewind = Rewind("lost", offset, self.committed or 0)

    def commit_if_steady(self, offset: Offset, connection: ClientConnection) -> bool:
        """Store a commit that only follows the run that the last one did; return False for any other."""
        steady = self.steady
        if (
            steady is None
            or self.steady_connection is not connection
            or not (self.committed or 0) <= offset <= steady.end
        ):
            return False
        self.has_committed_end |= 0 < steady.records_end <= offset
        self.committed = offset
        return True

    def settle(self, explaining: list[Trail]) -> dict[Seat, list[ClientConnection]]:
        """Keep only these trails. Return the seat on which all of them have their position, with its connections."""
        self.trails = explaining
        connections = [None if each.reading is None else each.reading.connection for each in explaining]
        return {
            seat: [each for each in seat.candidates if each in connections]
            for seat in (() if self.is_sampled or self.is_crowded else self.offers)
            if all(own and own in each.choices(seat) for each, own in zip(explaining, connections, strict=True))
        }

    def commit(
        self, offset: Offset, producer_id: ProducerId | None, connection: ClientConnection | None, *, is_retry: bool
    ) -> None:
        """Confirm what a consumer's commit passes.

        Args:
            is_retry: True if its last commit had the same offset, and was refused because the topic did not exist.
        """
        if producer_id is not None:
            self.before_transactions.setdefault(producer_id, self.committed)
        is_former = offset in (self.former_positions or ())
        # A consumer that has outlived its topic may commit its old position after it has prefetched in the new one.
        may_be_late = is_former and self.asked is None and self.committed in (None, offset)
        self.committed, self.has_dropped_offset, self.is_offset_gone = offset, False, False
        if may_be_late and any(each.explains(offset) and (is_retry or offset < each.highest) for each in self.trails):
            self.doubtful_commit = offset
            return
        for trail in self.trails:
            if trail.explains(offset) or not is_former:
                trail.confirm(offset, producer_id)
        self.has_committed_end |= any(each.reading and 0 < each.reading.records_end <= offset for each in self.trails)
        only = self.trails[0]
        if len(self.trails) == 1 and producer_id is None and only.explains(offset) and only.start <= offset:
            self.steady = only.reading if only.reading in only.cursors else None
            self.steady_connection = connection
        self.check_invariants()

    def reset(self, move: Move, now_ms: int) -> None:
        """Follow an offset that a tool has set."""
        for trail in self.trails:
            trail.reset(move, self.past, now_ms)
        self.committed, self.has_dropped_offset, self.is_offset_gone, self.asked = move.offset, False, False, None

    def end_transaction(self, producer_id: ProducerId, *, is_committed: bool) -> None:
        """Take back the commit of an aborted transaction."""
        if producer_id in self.before_transactions:
            former = self.before_transactions.pop(producer_id)
            if not is_committed:
                self.catch_up(ends_steady=True)
                self.committed = former
            for trail in self.trails:
                trail.end_transaction(producer_id, is_committed=is_committed)

    def continue_after_restore(
        self, saved: GroupProgress | None, members: Container[str], running: Container[str]
    ) -> None:
        """Keep the positions, without what a restore undoes; see `Trail.continue_after_restore`."""
        self.rewind = None if saved is None else saved.rewind
        for trail in self.trails:
            trail.continue_after_restore(None if saved is None else saved.possible_trails()[0], members, running)


def _runs_at(trail: Trail, broker: int) -> bool:
    return trail.reading is not None and trail.reading.connection.broker == broker
