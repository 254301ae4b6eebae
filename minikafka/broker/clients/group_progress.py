"""One group in one partition: a trail for each possible answer to the question which connections are its own.

A connection that may be the group's adds a trail, and a commit removes those that do not explain it.
`check_invariants` states what holds after each of these steps.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from minikafka.broker.clients.claims import Claim
from minikafka.broker.clients.connections import ClientConnection, Reading
from minikafka.broker.clients.handovers import Committer, Rewind
from minikafka.broker.clients.trail import Move, Past, Trail
from minikafka.core.base.ids import Offset, ProducerId, TopicPartition

TRAILS_MAX = 32
"""With more possible histories, all answers about the partition are uncertain."""
_TAKERS_MAX = 8
"""Beyond this number, a connection gets no trail of its own if another has begun at the same offset."""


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
        claim: the latest claim with a taker. The trails from before it remain, in case none of its takers is right.
        is_sampled: True if some takers of `claim` have no trail.
        is_crowded: True if a trail had to be left out that may be the truth.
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
    is_sampled: bool = False
    is_crowded: bool = False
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
        return replace(self, trails=trails, before_transactions=dict(self.before_transactions), steady=None)

    def catch_up(self, *, ends_steady: bool = False) -> None:
        """Evaluate the responses and the steady commits since the last call. Call it before you read a trail."""
        for trail in self.trails:
            trail.catch_up()
        if self.steady is not None:
            self.trails[0].confirm(self.committed or 0)
            self.steady = None if ends_steady else self.steady

    def possible_trails(self) -> list[Trail]:
        """Return the trails that agree with the present owners of their connections."""
        if len(self.trails) == 1:
            return self.trails
        agreeing = [each for each in self.trails if all(self.group in own.owners for own in each.assumed)]
        if self.claim is not None and self.claim.is_met():
            return [each for each in agreeing if each.claim is self.claim] or agreeing or self.trails
        return agreeing or self.trails

    def check_invariants(self) -> None:
        """Assert that the trails are bounded, that one is left, and that a steady commit needs no choice among them."""
        assert 1 <= len(self.trails) <= TRAILS_MAX
        assert self.steady is None or [each.reading for each in self.trails] == [self.steady]

    def begin_at(self, offset: Offset) -> None:
        """Begin at an offset that was committed before the history began."""
        if self.committed is None:
            self.committed = offset
            for trail in self.trails:
                trail.known_from = offset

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
                    trail.pending, self.doubtful_commit = [], trail.end

    def take(self, claim: Claim, reading: Reading, move: Move) -> None:
        """Add the trails in which a reading has met a claim."""
        for trail in self._fork(claim, reading):
            trail.take(claim, reading, move, self.past)
        self.check_invariants()

    def adopt(self, claim: Claim, predecessors: list[Reading], move: Move) -> None:
        """Add the trails in which the takers of a claim were reading for the group all along."""
        for reading in claim.takers:
            for trail in self._fork(claim, reading):
                trail.adopt(claim, reading, predecessors, move, self.past)

    def _fork(self, claim: Claim, reading: Reading) -> list[Trail]:
        self.catch_up(ends_steady=True)
        if claim is not self.claim:
            self.trails = _without_equal(self.possible_trails(), reading.connection.broker)
            self.claim, self.is_sampled = claim, False
        connection = reading.connection
        before = [each for each in self.trails if each.claim is not claim]
        if not before:  # a commit has settled the claim
            return []
        if len(claim.takers) > _TAKERS_MAX and any(
            each.claim is claim and each.lowest == reading.start for each in self.trails
        ):
            self.is_sampled = True
            return []
        if len(self.trails) + len(before) > TRAILS_MAX:
            self.is_crowded = True
            return []
        # A connection that was the group's before this claim has no rival for it.
        is_sure = connection.is_proven or (connection.consumer is not None and connection.owned_since_ms < claim.at_ms)
        forks = before if is_sure else [each.copy() for each in before]
        self.trails = forks if is_sure else [*self.trails, *forks]
        for trail in forks:
            assumed = dict.fromkeys((*trail.assumed, connection))
            trail.assumed = tuple(each for each in assumed if not each.is_proven)[-TRAILS_MAX:]
        return forks

    def jump(self, reading: Reading, move: Move) -> None:
        """Follow a reading to the offset of its new run."""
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

    def settle(self, explaining: list[Trail]) -> tuple[list[ClientConnection], list[ClientConnection]]:
        """Keep only these trails. Return the connections that must be the group's, and those that cannot be."""
        dropped = [each for each in self.trails if each not in explaining]
        self.trails = explaining
        if self.is_sampled or self.is_crowded:
            return [], []
        # A commit says nothing about the connections that the consumer had before.
        own = [each for each in explaining[0].assumed if all(_has_position_on(trail, each) for trail in explaining)]
        foreign = {each: None for trail in dropped for each in trail.assumed if _has_position_on(trail, each)}
        return own, [each for each in foreign if not any(each in trail.assumed for trail in explaining)]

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


def _has_position_on(trail: Trail, connection: ClientConnection) -> bool:
    return trail.reading is not None and trail.reading.connection is connection


def _without_equal(trails: list[Trail], leader: int) -> list[Trail]:
    """Join the trails that have lost their connection and give the same answers, so that faults do not multiply them."""

    def content(trail: Trail) -> object:
        is_running = trail.is_running and trail.reading is not None and trail.reading.connection.broker == leader
        return trail.reading if is_running else None, trail.content()

    kept: list[Trail] = []
    for trail in trails:
        twin = next((each for each in kept if content(each) == content(trail)), None)
        if twin is None:
            kept.append(trail)
        else:
            twin.assumed = tuple(each for each in twin.assumed if each in trail.assumed)
    return kept
