"""The evidence that a consumer is about to fetch a partition, and the fetchers that may be the result."""

from dataclasses import dataclass, field
from math import inf
from typing import NamedTuple

from minikafka.broker.clients.connections import ConnectionSlot, Consumer, LogEdge, PartitionFetcher
from minikafka.core.base.ids import Offset, TopicId, TopicPartition


class OffsetRequest(NamedTuple):
    """An OffsetFetch, after which a consumer chooses its position.

    Args:
        arrived_ms, answered_ms: they differ if it had to wait for a namesake.
        offset: the answer; None if the group has no offset.
    """

    arrived_ms: int
    answered_ms: int
    topic_id: TopicId
    offset: Offset | None


class FetcherStart(NamedTuple):
    """Where a connection began for an expected fetch.

    Args:
        origin: the edge of the log, if the client had looked that offset up.
        is_early: it had done so before it got its committed offset, so it is about to choose again.
    """

    slot: ConnectionSlot
    offset: Offset
    origin: LogEdge | None
    is_early: bool


@dataclass(slots=True, eq=False)
class ExpectedFetch:
    """A consumer was assigned a partition, has asked for its offset, or has lost its connection to the leader.

    Attributes:
        at_ms: the steady time of the latest evidence.
        former: the fetchers that have served the group before.
        is_held: True while its OffsetFetch waits, so that it cannot begin to fetch.
        is_kept: True if a rebalance has followed its OffsetFetch, so that an eager consumer asks again.
        revoked_ms: when an assignment has taken the partition from the consumer.
        started_fetchers: the fetchers that have begun for it, or may have.
    """

    consumer: Consumer
    partition: TopicPartition
    at_ms: int
    former: list[PartitionFetcher] = field(default_factory=list)
    offset_request: OffsetRequest | None = None
    is_held: bool = False
    is_kept: bool = False
    revoked_ms: float = inf
    started_fetchers: dict[PartitionFetcher, FetcherStart] = field(default_factory=dict)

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
        """Note that a rebalance has followed its OffsetFetch."""
        self.is_kept = True

    def on_asked(self, request: OffsetRequest, *, is_new_evidence: bool = True) -> None:
        """Note the committed offset that the consumer has been given."""
        self.offset_request, self.is_kept = request, False
        if is_new_evidence:
            self.at_ms = request.answered_ms

    def set_held(self, *, is_held: bool) -> None:
        """Note whether its OffsetFetch is waiting for a namesake."""
        self.is_held = is_held

    def possible_fetchers(self) -> list[PartitionFetcher]:
        """Return the started fetchers that have not turned out to read for others."""
        return [each for each, start in self.started_fetchers.items() if each.connection in start.slot.matches]

    def _slots(self) -> list[ConnectionSlot]:
        return [self.started_fetchers[fetcher].slot for fetcher in self.possible_fetchers()]

    def is_met(self) -> bool:
        """Return True if one of the started fetchers must be the consumer's."""
        return any(
            not start.slot.may_be_vacant and each.connection in start.slot.matches
            for each, start in self.started_fetchers.items()
        )

    @property
    def is_weak(self) -> bool:
        """True if no started fetcher has begun where the consumer had to."""
        return all(slot.is_weak for slot in self._slots())

    def has_presumed_fetchers(self) -> bool:
        """Return True if its fetchers count as the consumer's only because they have started at the right time."""
        slots = self._slots()
        return bool(slots) and not any(slot.is_confirmed or slot.opened_ms < self.at_ms for slot in slots)

    def continuing(self) -> list[PartitionFetcher]:
        """Return the earlier fetchers that have gone on since `at_ms`, as after a cooperative rebalance."""
        return [
            each
            for each in (*self.consumer.fetchers_of(self.partition), *self.former)
            if each not in self.started_fetchers and each.last_fetch_ms > self.at_ms
            if each.connection.owners.get(self.group) is self.consumer  # the usual case, which needs no search
            or any(self.may_continue(each, owner) for owner in each.connection.owners_in(self.group))
        ]

    def serving_fetchers(self) -> list[PartitionFetcher]:
        """Return the fetchers that have started for it or have gone on, if one of them must be the consumer's."""
        return [*(self.possible_fetchers() if self.is_met() else ()), *self.continuing()]

    def is_served(self) -> bool:
        """Return True if a fetcher of the consumer has started or has gone on."""
        return self.is_met() or bool(self.continuing())

    def is_served_without(self, slot: ConnectionSlot, fetcher: PartitionFetcher) -> bool:
        """Return True if a new fetcher succeeds those that have served it, instead of competing with them."""
        is_first = not (self.former or fetcher.is_recreated) and all(other is slot for other in self.consumer.slots)
        return not is_first and any(
            slot not in each.slots or (each.connection is fetcher.connection and each in self.started_fetchers)
            for each in self.serving_fetchers() or self.possible_fetchers()
            if each is not fetcher
        )

    def awaits_start_of(self, fetcher: PartitionFetcher) -> bool:
        """Return True if the consumer has asked for its offset, and a fetcher has not chosen its position since."""
        if self.offset_request is None:
            return False
        return (
            fetcher not in self.started_fetchers
            or self.at_ms < self.offset_request.answered_ms
            or self.started_fetchers[fetcher].is_early
        )

    def may_continue(self, fetcher: PartitionFetcher, owner: Consumer) -> bool:
        """Return True if the owner of a fetcher is this consumer. After a reconnection, it may look like another one."""
        if owner is self.consumer:
            return True
        others = (match for slot in fetcher.slots if slot.consumer is owner for match in slot.matches)
        return not owner.connection.is_open and not any(
            each.has_left for each in others if each is not fetcher.connection
        )

    def latest_fetchers(self) -> list[PartitionFetcher]:
        """Return the fetchers from which the group's next fetcher may continue."""
        return [
            each
            for each in dict.fromkeys(self.serving_fetchers() or self.former)
            if self.group in each.connection.owners
        ]

    def has_connection_to(self, broker: int) -> bool:
        """Return True if the consumer needs no new connection. Some clients open one for each partition."""
        return any(
            slot.broker == broker and slot.is_open and not slot.may_be_vacant and slot.serves(self.partition)
            for slot in self.consumer.slots
        )
