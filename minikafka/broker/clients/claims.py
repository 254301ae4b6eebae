"""A claim: the evidence that a consumer is about to fetch a partition, and the connections that may have done so."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import NamedTuple

from minikafka.broker.clients.connections import ClientConnection, Consumer, LogEdge, Reading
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
        is_weak: True if its first taker did not fit the evidence well.
        takers: the readings that have begun for it, or may have.
    """

    consumer: Consumer
    partition: TopicPartition
    at_ms: int
    former: list[Reading] = field(default_factory=list)
    question: Question | None = None
    is_held: bool = False
    is_kept: bool = False
    is_weak: bool = False
    takers: dict[Reading, Start] = field(default_factory=dict)

    @property
    def group(self) -> str:
        """The group id."""
        return self.consumer.group

    def possible_takers(self) -> list[Reading]:
        """Return the takers that have not turned out to read for others."""
        return [each for each in self.takers if self.group in each.connection.owners]

    def is_met(self) -> bool:
        """Return True if one of the takers must be the consumer's, because there are no more clients than takers."""
        connections = [each.connection for each in self.possible_takers()]
        if any(each.consumer is not None for each in connections):
            return True
        if not connections or any(len(each.owners) > len(connections) for each in connections):
            return False
        groups = {group for each in connections for group in each.owners}
        return len(connections) >= len(groups) + any(each.may_have_no_group for each in connections)

    def has_presumed_takers(self) -> bool:
        """Return True if its takers are the consumer's only because they have begun to fetch for this claim."""
        connections = [each.connection for each in self.possible_takers()]
        return bool(connections) and not any(each.is_proven or each.owned_since_ms < self.at_ms for each in connections)

    def holders(self) -> list[Reading]:
        """Return the readings that serve it. A consumer may also go on with a connection, which is no event."""
        continuing = [
            each
            for each in (*self.consumer.readings_of(self.partition), *self.former)
            if each.last_fetch_ms > self.at_ms and each not in self.takers and self.may_continue(each)
        ]
        return [*self.possible_takers(), *continuing] if self.is_met() else continuing

    def predecessors_at(self, broker: int) -> list[Reading]:
        """Return the readings that a new one at this broker would succeed: the holders, or takers without a leader."""
        takers = self.possible_takers()
        is_displaced = all(
            each.connection.broker != broker or not (each.connection.is_open or each.connection.has_left)
            for each in takers
        )
        return self.holders() or (takers if is_displaced else [])

    @property
    def is_asked_late(self) -> bool:
        """True if the consumer has asked for its offset after a connection had begun for it."""
        return self.question is not None and self.at_ms < self.question.answered_ms

    def may_continue(self, reading: Reading) -> bool:
        """Return True if a reading is this consumer's. After a reconnection, it may look like another consumer."""
        owner = reading.connection.owners.get(self.group)
        return owner is not None and (owner is self.consumer or not owner.connection.is_open)

    def latest_readings(self) -> list[Reading]:
        """Return the readings that a later claim of the group has to know."""
        return [each for each in dict.fromkeys(self.holders() or self.former) if self.group in each.connection.owners]

    def may_use(self, connection: ClientConnection) -> bool:
        """Return False if the consumer is known to have another isolation level than a connection."""
        known = [each for each in self.consumer.readers if each.consumer is self.consumer]
        known += [each.connection for each in self.possible_takers()] if self.is_met() else []
        return not known or any(each.is_read_committed == connection.is_read_committed for each in known)

    def has_connection_to(self, broker: int) -> bool:
        """Return True if the consumer needs no new connection. Some clients open one for each partition."""
        return any(
            each.broker == broker
            and each.is_open
            and each.consumer is self.consumer
            and (self.partition in each.partitions or len({*each.partitions, *(key[0] for key in each.lookups)}) > 1)
            for each in self.consumer.readers
        )


class Taking(NamedTuple):
    """A reading has begun for a claim, or may have."""

    claim: Claim
    reading: Reading
