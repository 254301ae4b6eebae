"""A claim: the evidence that a consumer is about to fetch a partition, and the connections that may have done so."""

from dataclasses import dataclass, field
from math import inf
from typing import NamedTuple

from minikafka.broker.clients.connections import Consumer, LogEdge, Reading, Seat
from minikafka.core.base.ids import Offset, TopicId, TopicPartition


class Question(NamedTuple):
    """An OffsetFetch, after which a consumer chooses its position.

    Args:
        arrived_ms, answered_ms: they differ if it had to wait for a namesake.
        offset: the answer; None if the group has no offset.
    """

    arrived_ms: int
    answered_ms: int
    topic_id: TopicId
    offset: Offset | None


class Start(NamedTuple):
    """Where a connection began for a claim.

    Args:
        origin: the edge of the log, if the client had looked that offset up.
        is_early: it had done so before it got its committed offset, so it is about to choose again.
    """

    seat: Seat
    offset: Offset
    origin: LogEdge | None
    is_early: bool


@dataclass(slots=True, eq=False)
class Claim:
    """A consumer was assigned a partition, has asked for its offset, or has lost its connection to the leader.

    Attributes:
        at_ms: the steady time of the latest evidence.
        former: the readings that have served the group before.
        is_held: True while its OffsetFetch waits, so that it cannot begin to fetch.
        is_kept: True if a rebalance has followed its question, so that an eager consumer asks again.
        revoked_ms: when an assignment has taken the partition from the consumer.
        takers: the readings that have begun for it, or may have.
    """

    consumer: Consumer
    partition: TopicPartition
    at_ms: int
    former: list[Reading] = field(default_factory=list)
    question: Question | None = None
    is_held: bool = False
    is_kept: bool = False
    revoked_ms: float = inf
    takers: dict[Reading, Start] = field(default_factory=dict)

    @property
    def group(self) -> str:
        """The group id."""
        return self.consumer.group

    @property
    def is_revoked(self) -> bool:
        """True if the consumer no longer has the partition."""
        return self.revoked_ms < inf

    def revoke(self, now_ms: int) -> None:
        """Note that an assignment has taken the partition from the consumer."""
        self.revoked_ms = min(self.revoked_ms, now_ms)

    def reinstate(self) -> None:
        """Note that the consumer's new assignment has the partition."""
        self.revoked_ms = inf

    def keep_over_rebalance(self) -> None:
        """Note that a rebalance has followed its question."""
        self.is_kept = True

    def on_asked(self, question: Question, *, is_new_evidence: bool = True) -> None:
        """Note the committed offset that the consumer has been given."""
        self.question, self.is_kept = question, False
        if is_new_evidence:
            self.at_ms = question.answered_ms

    def set_held(self, *, is_held: bool) -> None:
        """Note whether its OffsetFetch is waiting for a namesake."""
        self.is_held = is_held

    def possible_takers(self) -> list[Reading]:
        """Return the takers that have not turned out to read for others."""
        return [each for each, start in self.takers.items() if each.connection in start.seat.occupants]

    def _seats(self) -> list[Seat]:
        return [self.takers[each].seat for each in self.possible_takers()]

    def is_met(self) -> bool:
        """Return True if one of the takers must be the consumer's."""
        return any(
            not start.seat.may_be_vacant and each.connection in start.seat.occupants
            for each, start in self.takers.items()
        )

    @property
    def is_weak(self) -> bool:
        """True if no taker has begun where the consumer had to."""
        return all(each.is_weak for each in self._seats())

    def has_presumed_takers(self) -> bool:
        """Return True if its takers are the consumer's only because they have begun to fetch for this claim."""
        seats = self._seats()
        return bool(seats) and not any(each.is_confirmed or each.opened_ms < self.at_ms for each in seats)

    def continuing(self) -> list[Reading]:
        """Return the readings that have gone on since, which is no event, so they are no takers."""
        return [
            each
            for each in (*self.consumer.readings_of(self.partition), *self.former)
            if each not in self.takers and each.last_fetch_ms > self.at_ms
            if each.connection.owners.get(self.group) is self.consumer  # the usual case, which needs no search
            or any(self.may_continue(each, owner) for owner in each.connection.owners_in(self.group))
        ]

    def holders(self) -> list[Reading]:
        """Return the readings that serve it."""
        return [*(self.possible_takers() if self.is_met() else ()), *self.continuing()]

    def is_served(self) -> bool:
        """Return True if it has a holder."""
        return self.is_met() or bool(self.continuing())

    def is_served_without(self, seat: Seat, reading: Reading) -> bool:
        """Return True if a new reading succeeds those that have served it, instead of competing with them."""
        is_first = not (self.former or reading.is_recreated) and all(each is seat for each in self.consumer.seats)
        return not is_first and any(
            seat not in each.seats or (each.connection is reading.connection and each in self.takers)
            for each in self.holders() or self.possible_takers()
            if each is not reading
        )

    def awaits_start_of(self, reading: Reading) -> bool:
        """Return True if the consumer has asked for its offset, and a reading has not chosen its position since."""
        if self.question is None:
            return False
        return reading not in self.takers or self.at_ms < self.question.answered_ms or self.takers[reading].is_early

    def may_continue(self, reading: Reading, owner: Consumer) -> bool:
        """Return True if the owner of a reading is this consumer. After a reconnection, it may look like another one."""
        if owner is self.consumer:
            return True
        others = (each for seat in reading.seats if seat.consumer is owner for each in seat.occupants)
        return not owner.connection.is_open and not any(
            each.has_left for each in others if each is not reading.connection
        )

    def latest_readings(self) -> list[Reading]:
        """Return the readings that a later claim of the group has to know."""
        return [each for each in dict.fromkeys(self.holders() or self.former) if self.group in each.connection.owners]

    def has_connection_to(self, broker: int) -> bool:
        """Return True if the consumer needs no new connection. Some clients open one for each partition."""
        return any(
            each.broker == broker and each.is_open and not each.may_be_vacant and each.serves(self.partition)
            for each in self.consumer.seats
        )
