"""One group in one partition, with a hypothesis for each possible choice of its connections.

For example, connection 1 begins at offset 0 and connection 2 at offset 9, and either may be the group's. The group then
has one hypothesis for each. If it commits offset 3, only the first hypothesis explains that, so the second is removed.
`check_invariants` states what holds after each of these steps.
"""

from collections.abc import Callable, Container
from dataclasses import dataclass, field, replace

from minikafka.broker.clients.adoptions import Adoption
from minikafka.broker.clients.connections import ClientConnection, ConnectionSlot, Move, PartitionFetcher
from minikafka.broker.clients.expected_fetch import ExpectedFetch
from minikafka.broker.clients.expected_fetch_table import HOLD_MS
from minikafka.broker.clients.handovers import Committer, Rewind
from minikafka.broker.clients.hypothesis import Hypothesis
from minikafka.broker.clients.jumps import Past
from minikafka.core.base.ids import Offset, ProducerId, TopicPartition

HYPOTHESES_MAX = 32
"""With more possible histories in one partition, the history gives up on the group."""
SLOTS_MAX = 128
"""It also gives up if this many slots have possible histories that no commit has settled."""
_SAME_START_MAX = 4
"""Beyond this number, a connection gets no hypothesis of its own if another has begun at the same offset."""
_ADOPTIONS_MAX = 8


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
        asked: the latest expected fetch for which a consumer has asked for its offset.
        expected_fetch: the latest expected fetch with a started fetcher.
        offers: the connections that have got hypotheses, for each slot that can still matter.
        is_sampled: True if some started fetchers of `expected_fetch` have no hypothesis.
        exceeds_limit: True if a possible history has no hypothesis, so that the history has to give up on the group.
        adoptions: the commits that may be those of a tool, beside a reader without a group.
        steady: the fetcher of the only hypothesis, while it explains the commits on `steady_connection` without any work.
    """

    group: str
    partition: TopicPartition
    hypotheses: list[Hypothesis]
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
    asked: ExpectedFetch | None = None
    expected_fetch: ExpectedFetch | None = None
    offers: dict[ConnectionSlot, frozenset[ClientConnection]] = field(default_factory=dict)
    is_sampled: bool = False
    exceeds_limit: bool = False
    adoptions: tuple[Adoption, ...] = ()
    steady: PartitionFetcher | None = None
    steady_connection: ClientConnection | None = None

    @property
    def past(self) -> Past:
        """What all hypotheses have in common."""
        return Past(self.committed, self.is_offset_gone, self.has_dropped_offset, self.former_positions, self.rewind)

    @property
    def last_resume_offset(self) -> Offset | None:
        """The offset that the group had for its last consumer, even if that has expired since."""
        return None if self.is_offset_gone or self.has_dropped_offset else self.committed

    def copy(self) -> GroupProgress:
        """Return a copy whose hypotheses follow the same connections."""
        hypotheses = [hypothesis.copy() for hypothesis in self.hypotheses]
        before = dict(self.before_transactions)
        return replace(self, hypotheses=hypotheses, offers=dict(self.offers), before_transactions=before, steady=None)

    def catch_up(self, *, ends_steady: bool = False) -> None:
        """Evaluate the responses and the steady commits since the last call. Call it before you read a hypothesis."""
        for hypothesis in self.hypotheses:
            hypothesis.catch_up()
        if self.steady is not None:
            self.hypotheses[0].confirm(self.committed or 0)
            self.steady = None if ends_steady else self.steady

    def possible_hypotheses(
        self, is_undecided: Callable[[ConnectionSlot], bool] = lambda slot: False
    ) -> list[Hypothesis]:
        """Return the hypotheses that agree with the matches of the slots, except for slots that are undecided."""
        if len(self.hypotheses) == 1:
            return self.hypotheses
        hypotheses = self.hypotheses
        for slot, offered in self.offers.items():
            if not slot.is_confirmed and is_undecided(slot):
                continue
            # A match that does not read this partition leaves the slot vacant here.
            choices = {match if match in offered else None for match in slot.matches}
            choices |= {None} if slot.may_be_vacant else set()
            hypotheses = [
                hypothesis for hypothesis in hypotheses if not hypothesis.choices(slot).isdisjoint(choices)
            ] or hypotheses
        return hypotheses

    def check_invariants(self) -> None:
        """Assert that the hypotheses are bounded, that one is left, and that a steady commit needs no choice among them."""
        assert 1 <= len(self.hypotheses) <= HYPOTHESES_MAX
        assert self.steady is None or [hypothesis.fetcher for hypothesis in self.hypotheses] == [self.steady]

    def begin_at(self, offset: Offset) -> None:
        """Begin at an offset that was committed before the history began."""
        if self.committed is None:
            self.committed = offset
            for hypothesis in self.hypotheses:
                hypothesis.begin_at(offset)

    def forget_hypotheses(self) -> None:
        """Begin again at the committed offset, because the history has given up on the group."""
        self.hypotheses = [Hypothesis("first" if self.committed is None else "later", known_from=self.committed or 0)]
        self.offers, self.expected_fetch, self.steady, self.adoptions = {}, None, None, ()
        self.is_sampled = self.exceeds_limit = False

    def offsets_of_possible_resets(self) -> list[range]:
        """Return the offsets that count as consumed, unless a tool has moved the group past them."""
        doubtful = (adoption for adoption in self.adoptions if adoption.is_doubtful)
        ends = ((each.start, max(fetcher.end for fetcher in each.fetchers)) for each in doubtful)
        return [range(start, min(end, self.committed or 0)) for start, end in ends]

    # --- positions ---

    def on_asked(self, expected: ExpectedFetch, offset: Offset | None, *, is_written: bool) -> None:
        """Note the committed offset that a consumer has been given for an expected fetch.

        Args:
            is_written: True if the coordinator has an offset, even one that is not replicated and so not given out.
        """
        self.asked = expected
        if offset is not None:
            self.begin_at(offset)
        stable = next(iter(self.before_transactions.values()), self.committed)
        self.is_offset_gone = stable is not None and not is_written
        if offset in (self.former_positions or ()):
            self.catch_up(ends_steady=True)
            # The consumer goes on there even if it drops what it has prefetched, so no later commit can confirm that.
            for hypothesis in self.hypotheses:
                if hypothesis.pending and hypothesis.end == offset:
                    hypothesis.drop_pending()
                    self.doubtful_commit = hypothesis.end

    def add_without_hypothesis(self, slot: ConnectionSlot, fetcher: PartitionFetcher) -> bool:
        """Return True if a fetcher needs no hypothesis, because enough others for its slot have begun at its offset."""
        offered, expected = self.offers.get(slot, frozenset()), self.expected_fetch
        if len(offered) < _SAME_START_MAX or fetcher.connection in offered or expected is None:
            return False
        if not any(
            hypothesis.start == fetcher.start and hypothesis.expected_fetch is expected
            for hypothesis in self.hypotheses
        ):
            return False
        self.offers[slot], self.is_sampled = offered | {fetcher.connection}, True
        return True

    def follow_start(self, expected: ExpectedFetch, slot: ConnectionSlot, fetcher: PartitionFetcher) -> None:
        """Follow a fetcher from its start, in the hypotheses in which its connection fills a slot."""
        for hypothesis in self._hypotheses_with(expected, slot, fetcher):
            hypothesis.follow_start(expected, fetcher, fetcher.move, self.past)
        self.check_invariants()

    def adopt(self, expected: ExpectedFetch, predecessors: list[PartitionFetcher], move: Move) -> None:
        """Add the hypotheses in which the started fetchers of an expected fetch were reading for the group all along."""
        for fetcher, start in expected.started_fetchers.items():
            is_sampled = expected is self.expected_fetch and self.add_without_hypothesis(start.slot, fetcher)
            for hypothesis in () if is_sampled else self._hypotheses_with(expected, start.slot, fetcher):
                hypothesis.adopt(expected, fetcher, predecessors, move, self.past)

    def _hypotheses_with(
        self, expected: ExpectedFetch, slot: ConnectionSlot, fetcher: PartitionFetcher
    ) -> list[Hypothesis]:
        """Return the hypotheses that assume only this connection for a slot, and add them if it is new."""
        self.catch_up(ends_steady=True)
        connection = fetcher.connection
        if slot not in self.offers:
            self._drop_settled(connection.broker, connection.last_fetch_ms)
        if expected is not self.expected_fetch:
            self.expected_fetch, self.is_sampled = expected, False
        if len(self.offers) >= SLOTS_MAX and slot not in self.offers:
            self.exceeds_limit = True
            return []
        offered = self.offers.get(slot, frozenset())
        self.offers[slot] = offered | {connection}
        wanted = connection if connection in offered else None
        found = [hypothesis for hypothesis in self.hypotheses if wanted in hypothesis.choices(slot)]
        if wanted is None and slot.is_optional:
            found = [
                hypothesis for hypothesis in found if not (hypothesis.is_running and _runs_at(hypothesis, slot.broker))
            ]
        # A hypothesis that is also true with another connection, or with none, stays as a copy.
        may_be_foreign = wanted is None and not connection.is_proven
        shared = [hypothesis for hypothesis in found if may_be_foreign or len(hypothesis.choices(slot)) > 1]
        # Without a hypothesis for each match, the others might agree on a wrong answer.
        has_no_place = wanted is None and not found and not slot.is_optional
        if has_no_place or len(self.hypotheses) + len(shared) > HYPOTHESES_MAX:
            self.exceeds_limit = True
            return []
        for hypothesis in shared:
            self.hypotheses.append(other := hypothesis.copy())
            other.assumed[slot] = hypothesis.choices(slot) - {connection}
        for hypothesis in found:
            hypothesis.assumed[slot] = frozenset([connection])
        return found

    def _drop_settled(self, leader: int, now_ms: int) -> None:
        """Drop the hypotheses that are not possible, join those that faults have multiplied, and forget closed slots."""

        def content(hypothesis: Hypothesis) -> object:
            is_running = hypothesis.is_running and _runs_at(hypothesis, leader)
            return hypothesis.fetcher if is_running else None, hypothesis.content()

        def can_get_rival(slot: ConnectionSlot) -> bool:
            if now_ms < slot.opened_ms + HOLD_MS and slot.is_contested:
                return True
            return now_ms < slot.rivals_until_ms and len(self.hypotheses) <= _SAME_START_MAX

        hypotheses, self.hypotheses = self.possible_hypotheses(can_get_rival), []
        for hypothesis in hypotheses:
            twin = next((other for other in self.hypotheses if content(other) == content(hypothesis)), None)
            if twin is None:
                self.hypotheses.append(hypothesis)
            else:
                twin.absorb(hypothesis, self.offers)
        for slot, offered in list(self.offers.items()):
            if len({other.choices(slot) for other in self.hypotheses}) == 1 and not any(
                connection.is_open for connection in offered
            ):
                del self.offers[slot]
                for hypothesis in self.hypotheses:
                    hypothesis.assumed.pop(slot, None)

    def jump(self, fetcher: PartitionFetcher, move: Move) -> None:
        """Follow a fetcher to the offset of its new run."""
        if self.is_sampled and fetcher.previous_end < move.offset:  # the others no longer stand for it
            self.exceeds_limit |= not any(fetcher in hypothesis.cursors for hypothesis in self.hypotheses)
        for hypothesis in self.hypotheses:
            if fetcher in hypothesis.cursors:
                hypothesis.jump(fetcher, move, self.past)
                if self.rewind is not None and self.rewind.offset == move.offset:  # the commit has come first
                    self.note_rewind(self.rewind)

    def note_rewind(self, rewind: Rewind) -> None:
        """Note that the committed offset has gone back, and whether a seek of the same consumer explains that."""
        seeks = (
            hypothesis.sought
            for hypothesis in self.hypotheses
            if rewind.committer.lifetime in (None, hypothesis.lifetime)
        )
        is_deliberate = any(each and each.start <= rewind.offset for each in seeks if rewind.previous <= each.stop)
        self.rewind = rewind._replace(is_deliberate=rewind.kind == "commit" and (is_deliberate or rewind.is_deliberate))

    # --- commits ---

    def note_committer(self, committer: Committer, *, is_transaction: bool) -> None:
        """Note who has made a commit."""
        self.committer, self.is_committed_in_transaction = committer, is_transaction

    def on_adopted(self, fetchers: list[PartitionFetcher], committer: ClientConnection) -> None:
        """Note that only the next commit, which names no member, ties some fetchers to the group."""
        doubtful = [adoption for adoption in self.adoptions if adoption.is_doubtful]
        if len(doubtful) >= _ADOPTIONS_MAX:
            doubtful[:2] = [doubtful[1]._replace(start=min(doubtful[0].start, doubtful[1].start))]
        self.adoptions = (*doubtful, Adoption(self.committed or 0, tuple(fetchers), committer))

    def on_commit_without_member(self, committer: ClientConnection) -> None:
        """Let a later commit for the adopted fetchers take the place of the first."""
        if self.adoptions and any(hypothesis.fetcher in self.adoptions[-1].fetchers for hypothesis in self.hypotheses):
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

    def settle(self, explaining: list[Hypothesis]) -> dict[ConnectionSlot, list[ClientConnection]]:
        """Keep only these hypotheses. Return the slot on which all of them have their position, with its connections."""
        self.hypotheses = explaining
        connections = [
            None if hypothesis.fetcher is None else hypothesis.fetcher.connection for hypothesis in explaining
        ]
        return {
            slot: [candidate for candidate in slot.candidates if candidate in connections]
            for slot in (() if self.is_sampled or self.exceeds_limit else self.offers)
            if all(own and own in each.choices(slot) for each, own in zip(explaining, connections, strict=True))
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
        if may_be_late and any(
            hypothesis.explains(offset) and (is_retry or offset < hypothesis.highest) for hypothesis in self.hypotheses
        ):
            self.doubtful_commit = offset
            return
        for hypothesis in self.hypotheses:
            if hypothesis.explains(offset) or not is_former:
                hypothesis.confirm(offset, producer_id)
        self.has_committed_end |= any(
            hypothesis.fetcher and 0 < hypothesis.fetcher.records_end <= offset for hypothesis in self.hypotheses
        )
        only = self.hypotheses[0]
        if len(self.hypotheses) == 1 and producer_id is None and only.explains(offset) and only.start <= offset:
            self.steady = only.fetcher if only.fetcher in only.cursors else None
            self.steady_connection = connection
        self.check_invariants()

    def reset(self, move: Move, now_ms: int) -> None:
        """Follow an offset that a tool has set."""
        for hypothesis in self.hypotheses:
            hypothesis.reset(move, self.past, now_ms)
        self.committed, self.has_dropped_offset, self.is_offset_gone, self.asked = move.offset, False, False, None

    def end_transaction(self, producer_id: ProducerId, *, is_committed: bool) -> None:
        """Take back the commit of an aborted transaction."""
        if producer_id in self.before_transactions:
            former = self.before_transactions.pop(producer_id)
            if not is_committed:
                self.catch_up(ends_steady=True)
                self.committed = former
            for hypothesis in self.hypotheses:
                hypothesis.end_transaction(producer_id, is_committed=is_committed)

    def continue_after_restore(
        self, saved: GroupProgress | None, members: Container[str], running: Container[str]
    ) -> None:
        """Keep the positions, without what a restore undoes; see `Hypothesis.continue_after_restore`."""
        self.rewind = None if saved is None else saved.rewind
        for hypothesis in self.hypotheses:
            hypothesis.continue_after_restore(
                None if saved is None else saved.possible_hypotheses()[0], members, running
            )


def _runs_at(hypothesis: Hypothesis, broker: int) -> bool:
    return hypothesis.fetcher is not None and hypothesis.fetcher.connection.broker == broker
