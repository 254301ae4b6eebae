"""Decides which consumer a fetching connection belongs to. A Fetch has only a client id, which many consumers share.

A connection that begins to fetch a partition belongs to one of the namesakes that have a claim on it. If there is none, it
belongs to no group. Members of different groups get their offsets one after the other, so there is usually one claim.

The code asserts two invariants: a connection has the client id of each of its owners, and the group of a proven
connection never changes.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from minikafka.broker.clients.claim_table import HOLD_MS, ClaimTable
from minikafka.broker.clients.claims import Claim, Start, Taking
from minikafka.broker.clients.connections import ClientConnection, Consumer, LogEdge, Reading, put_newest
from minikafka.core.base.ids import Offset, TopicPartition

CONNECT_MS = 1_000
"""A consumer connects to the leader within this time after it has got its offset, and closes all its connections within this time."""
_READERS_MAX = 1_000


class _Need(NamedTuple):
    """A claim that a new connection may meet. If it has `holders`, they have lost the partition's leader."""

    claim: Claim
    holders: list[Reading]
    fits: bool


class Ownership:
    """Matches connections with claims, and revises that when later facts contradict it."""

    def __init__(self, claims: ClaimTable) -> None:
        self._claims = claims
        self._claims_taken: dict[ClientConnection, dict[tuple[str, TopicPartition], Claim]] = {}
        self._with_new_owner: dict[ClientConnection, None] = {}

    # --- fetches ---

    def on_new_reading(self, reading: Reading, offsets: range) -> list[Taking]:
        """Return the claims that a connection meets by beginning to fetch a partition, and so find its owners.

        Args:
            offsets: the valid offsets of the log.
        """
        self._with_new_owner.clear()
        takings = self._match(reading, offsets)
        # A connection fetches all its partitions for one consumer, including those that it began without this owner.
        for connection in list(self._with_new_owner):
            followed = {taking.reading for taking in takings}
            for other in [each for each in connection.partitions.values() if each not in followed]:
                takings += self.on_moved(other, is_new=True)
        return takings

    def _match(self, reading: Reading, offsets: range) -> list[Taking]:
        connection = reading.connection
        members = [each for each in connection.consumers.values() if each.is_member]
        if len(members) == 1 and not connection.owners:  # Sarama fetches on its connection to the coordinator
            self.prove(connection, members[0])
        if connection.consumer is not None:
            takings = [*self._doubt_other_takers(connection.consumer, reading), *self.on_moved(reading, is_new=True)]
            # A connection that has fitted no claim so far may meet its rival only at a later partition.
            taken = self._claims_taken.get(connection, {}).values()
            if any(each.is_weak and each.question is None for each in taken):
                own = [taking.claim for taking in takings if taking.reading is reading]
                takings += self._share_claims(reading, own, self._rivals(reading, own, offsets))
            return takings
        needs = list(self._needs(reading, offsets))
        if connection.owners:
            return self._narrow(reading, needs)
        if fitting := self._most_recent([need for need in needs if need.fits]):
            edge = _reset_edge(reading, None)
            needs = [need for need in fitting if edge is None or need.claim.consumer.reset_edge in (None, edge)]
            needs = needs or fitting
        else:  # A consumer that seeks need not ask for its offset, but one that has asked should have fitted.
            needs = [need for need in needs if need.holders or not need.claim.question] or needs
        swapped = [] if fitting else self._rivals(reading, [need.claim for need in needs], offsets)
        offered = {need.claim for need in needs} | {each.claim for each in swapped}
        outdone = [each for each in self._outdone_takers(reading, offsets) if each.claim not in offered]
        takings = self._take(reading, needs)
        rivals = [*swapped, *outdone]
        for each in (*(rival.reading for rival in rivals), reading) if rivals else ():
            each.connection.may_have_no_group |= not needs or bool(outdone)
        return takings + self._share_claims(reading, [taking.claim for taking in takings], rivals)

    def _share_claims(self, reading: Reading, own: list[Claim], rivals: list[Taking]) -> list[Taking]:
        """Let a reading and its rivals take each other's claims."""
        claims = dict.fromkeys((*own, *(each.claim for each in rivals)))
        readings = dict.fromkeys((*(each.reading for each in rivals), reading)) if rivals else {}
        return [
            self._add_taker(claim, each)
            for each in readings
            for claim in claims
            if each not in claim.takers and claim.at_ms <= each.began_ms
        ]

    def _doubt_other_takers(self, consumer: Consumer, reading: Reading) -> list[Taking]:
        """Offer the open claims to a connection that was presumed to fetch for a consumer what another now fetches."""
        claim, takings = self._claims.claim_of(consumer, reading.partition), []
        for taker in claim.possible_takers() if claim is not None and claim.has_presumed_takers() else ():
            other = taker.connection
            if other is not reading.connection and other.is_open and other.broker == reading.connection.broker:
                needs = [(each, list(self._needs(each, range(0)))) for each in other.partitions.values()]
                for each, own in needs:
                    open_to_it = (need for need in own if not need.holders and need.claim.at_ms <= each.began_ms)
                    takings += self._take(each, [need for need in open_to_it if need.claim.group != consumer.group])
        return takings

    def _rivals(self, reading: Reading, own: list[Claim], offsets: range) -> list[Taking]:
        """Return the readings that may have taken this one's claim, because they have met another need, or none."""
        earliest_ms = min((claim.at_ms for claim in own), default=0)
        return [
            Taking(claim, taker)
            for claim in self._claims.namesake_claims(reading)
            if reading not in claim.takers and self._is_contested(claim, reading, offsets)
            for taker in claim.possible_takers()
            if earliest_ms <= taker.began_ms
        ]

    def _outdone_takers(self, reading: Reading, offsets: range) -> list[Taking]:
        """Return the readings that have taken a claim without fitting it, although this one does."""
        return [
            Taking(claim, taker)
            for claim in self._claims.namesake_claims(reading)
            if claim.is_weak and self._is_contested(claim, reading, offsets) and self._fits(claim, [], reading, offsets)
            for taker in claim.possible_takers()
        ]

    def on_moved(self, reading: Reading, *, is_new: bool, found_end_ms: int = -1) -> list[Taking]:
        """Return the claims that a connection with owners meets by fetching at a new offset."""
        takings = []
        for consumer in list(reading.connection.owners.values()):
            if consumer.is_gone:
                self.exclude(reading.connection, consumer.group)
                continue
            claim = self._claims.claim_for(consumer, reading)
            if claim is not None and reading in claim.takers:
                is_due = claim.is_asked_late or claim.takers[reading].is_early
                if not (claim.question and is_due and self._begins_anew(claim, reading, found_end_ms)):
                    continue
                claim = self._claims.add(
                    Claim(consumer, claim.partition, claim.question.answered_ms, [reading], claim.question)
                )
            if claim is None or self._is_served_without(claim, reading, is_new=is_new):
                if not is_new and claim is None:
                    continue
                former = self._claims.latest_readings(consumer.group, reading.partition)
                claim = self._claims.add(Claim(consumer, reading.partition, reading.connection.last_fetch_ms, former))
            elif not (is_new or self._begins_anew(claim, reading, found_end_ms)):
                continue
            takings.append(self._add_taker(claim, reading))
        # A jump that follows the OffsetFetch of one possible owner shows whose connection it is.
        asked = [claim.group for claim, _ in takings if claim.question and not is_new]
        if len(asked) == 1 and reading.connection.consumer is None:
            self.prove(reading.connection, reading.connection.owners[asked[0]])
            takings = [taking for taking in takings if taking.claim.group in asked]
        self._eliminate(reading.connection, [taking.claim for taking in takings])
        return takings

    def _needs(self, reading: Reading, offsets: range) -> Iterator[_Need]:
        connection = reading.connection
        for claim in self._claims.namesake_claims(reading):
            consumer = claim.consumer
            is_older = connection.first_fetch_ms < consumer.first_seen_ms
            if claim.is_held or (is_older and consumer.member_id):
                continue
            holders = claim.predecessors_at(connection.broker)
            if any(each.connection.is_open and each.connection.broker == connection.broker for each in holders):
                continue
            if not claim.has_connection_to(connection.broker) and claim.may_use(connection):
                yield _Need(claim, holders, not is_older and self._fits(claim, holders, reading, offsets))

    @staticmethod
    def _fits(claim: Claim, holders: list[Reading], reading: Reading, offsets: range) -> bool:
        """Return True if a reading begins where, and after, the consumer of a claim had to."""
        if holders or (claim.question is None and claim.former):
            # A consumer whose coordinator has just failed may find the new leader first.
            coordinator = claim.consumer.connection
            may_return = coordinator.has_lost_broker and reading.began_ms < coordinator.closed_ms + 5 * HOLD_MS
            return (claim.consumer.is_connected or may_return) and any(
                _continues(reading, each) for each in holders or claim.former
            )
        if claim.question is None or _chosen_ms(reading) < claim.at_ms or not claim.consumer.is_connected:
            return False
        offset = claim.question.offset
        if offset is None:
            return reading.run_origin is not None
        if offset not in offsets:
            return reading.run_origin is not None and claim.consumer.reset_edge in (None, reading.run_origin)
        return offset == _wanted_offset(reading)

    @staticmethod
    def _most_recent(needs: list[_Need]) -> list[_Need]:
        """Leave out the consumers that were already silent for long when a later one asked, as paused ones are."""
        asked = [need.claim.question.arrived_ms for need in needs if need.claim.question and not need.holders]
        newest_ms = max(asked, default=0)
        return [
            need for need in needs if need.holders or not need.claim.question or newest_ms - need.claim.at_ms < HOLD_MS
        ]

    def _is_contested(self, claim: Claim, reading: Reading, offsets: range) -> bool:
        """Return True if a reading fits a claim as well as its takers do, which are only presumed to be right."""
        connection = reading.connection
        if not claim.has_presumed_takers() or all(each.connection.broker != connection.broker for each in claim.takers):
            return False
        if claim.consumer.member_id and connection.first_fetch_ms < claim.consumer.first_seen_ms:
            return False
        # A reconnection can take seconds, because clients back off.
        opened_by_ms = claim.at_ms + (5 * HOLD_MS if claim.question is None and not claim.is_weak else CONNECT_MS)
        is_in_time = connection.opened_ms < opened_by_ms and reading.began_ms < claim.at_ms + 5 * HOLD_MS
        if claim.is_weak:
            return is_in_time or (claim.question is not None and self._fits(claim, [], reading, offsets))
        return is_in_time and self._fits(claim, [], reading, offsets)

    def _take(self, reading: Reading, needs: list[_Need]) -> list[Taking]:
        takings = []
        latest_by_group = {need.claim.group: need for need in sorted(needs, key=lambda need: need.claim.at_ms)}
        for claim, holders, fits in latest_by_group.values():
            if holders:
                claim = self._claims.add(Claim(claim.consumer, claim.partition, reading.began_ms, holders))
            claim.is_weak |= not fits and not claim.takers
            reading.connection.may_have_no_group |= any(
                each.connection.may_have_no_group for each in claim.possible_takers()
            )
            takings.append(self._add_taker(claim, reading))
            # A tool asks as a consumer with `assign()` does, while the group's real consumer goes on.
            reading.connection.may_have_no_group |= not claim.consumer.member_id and any(
                each.connection.is_open
                and each.connection.broker == reading.connection.broker
                and each.last_fetch_ms > claim.at_ms + CONNECT_MS
                for each in claim.former
            )
        self._eliminate(reading.connection, [taking.claim for taking in takings])
        return takings

    def _narrow(self, reading: Reading, needs: list[_Need]) -> list[Taking]:
        """Keep those owners of a connection that have a claim on its next partition, if any has."""
        connection = reading.connection
        fitting = [need for need in needs if need.fits and need.claim.group in connection.owners]
        if fitting and all(need.claim.consumer not in connection.owners.values() for need in fitting):
            # It is another member's. librdkafka can begin with a partition that it has just given up.
            for group in list(connection.owners):
                self.exclude(connection, group)
            return self._take(reading, fitting)
        if fitting:
            wanted = {need.claim.group for need in needs}
            for group in [each for each in connection.owners if each not in wanted]:
                self.exclude(connection, group)
        return self.on_moved(reading, is_new=True)

    @staticmethod
    def _is_served_without(claim: Claim, reading: Reading, *, is_new: bool) -> bool:
        """Return True if a reading succeeds those that have served a claim, instead of competing with them."""
        if not claim.is_met():
            return is_new and any(
                each.connection is not reading.connection for each in claim.predecessors_at(reading.connection.broker)
            )
        rivals = (each.connection for each in claim.possible_takers() if each.connection.consumer is None)
        return not any(each.is_open and each.broker == reading.connection.broker for each in rivals)

    @staticmethod
    def _begins_anew(claim: Claim, reading: Reading, found_end_ms: int) -> bool:
        """Return False if a consumer has kept its position over a rebalance, and seeks later."""
        if claim.question is None:
            return False
        offset = claim.question.offset
        return offset in (None, _wanted_offset(reading), reading.previous_end) or found_end_ms >= claim.at_ms

    def _add_taker(self, claim: Claim, reading: Reading) -> Taking:
        connection, consumer = reading.connection, claim.consumer
        assert connection.client_id == consumer.client_id
        assert not connection.is_proven or claim.group in connection.owners
        lookup = None if reading.run_origin is None else connection.lookups.get((reading.partition, reading.run_origin))
        is_early = lookup is not None and claim.question is not None and lookup.at_ms < claim.question.answered_ms
        claim.takers[reading] = Start(reading.start, reading.run_origin, is_early)
        if claim.group not in connection.owners:
            self._with_new_owner[connection] = None
        connection.owners[claim.group] = consumer
        connection.owned_since_ms = min(connection.owned_since_ms, connection.last_fetch_ms)
        put_newest(consumer.readers, connection, None, _READERS_MAX)
        if not connection.is_proven:
            put_newest(self._claims_taken.setdefault(connection, {}), (claim.group, claim.partition), claim)
        return Taking(claim, reading)

    # --- later evidence ---

    def adopt(self, consumer: Consumer, readings: list[Reading], now_ms: int) -> Claim:
        """Give a consumer one of some readings, which began before any claim had announced them."""
        claim = self._claims.add(Claim(consumer, readings[0].partition, now_ms))
        for reading in readings:
            presumed = reading.connection.consumer
            if presumed is not None and presumed.group != consumer.group:
                self.exclude(reading.connection, presumed.group)
            reading.connection.may_have_no_group |= len(readings) > 1 and not reading.connection.is_proven
            self._add_taker(claim, reading)
        return claim

    def prove(self, connection: ClientConnection, consumer: Consumer) -> None:
        """Bind a connection to a consumer for good."""
        assert not connection.is_proven or consumer.group in connection.owners
        connection.owners, connection.may_have_no_group = {consumer.group: consumer}, False
        put_newest(consumer.readers, connection, None, _READERS_MAX)
        connection.is_proven = True
        self._eliminate(connection, list(self._claims_taken.pop(connection, {}).values()))

    def exclude(self, connection: ClientConnection, group: str) -> None:
        """Note that a connection does not fetch for a group."""
        if group in connection.owners and not connection.is_proven:
            connection.owners.pop(group).readers.pop(connection, None)
            connection.may_have_no_group &= bool(connection.owners)
            claims = list(self._claims_taken.get(connection, {}).values())
            self._eliminate(connection, claims)
            for claim in claims:
                takers = claim.possible_takers()
                if claim.group == group and len(takers) == 1 and len(takers[0].connection.owners) == 1:
                    takers[0].connection.may_have_no_group = False

    def _eliminate(self, connection: ClientConnection, claims: list[Claim]) -> None:
        """Exclude the other takers of the claims that this connection is known to have met."""
        if (consumer := connection.consumer) is not None:
            for claim in [each for each in claims if each.group == consumer.group]:
                if (reading := connection.partitions.get(claim.partition)) in claim.takers and reading is not None:
                    consumer.reset_edge = _reset_edge(reading, claim) or consumer.reset_edge
                for other in claim.possible_takers():
                    if other.connection.consumer is None and other.connection.broker == connection.broker:
                        self.exclude(other.connection, claim.group)
        self._claims.changed.notify_watchers()

    def review(self, connection: ClientConnection) -> None:
        """Exclude the owners that a connection has outlived, and those that have gone on without it."""
        for claim in list(self._claims_taken.get(connection, {}).values()) if connection.consumer is None else ():
            consumer = claim.consumer
            has_outlived = (
                consumer.connection.has_left and connection.last_fetch_ms > consumer.connection.closed_ms + CONNECT_MS
            )
            left_ms = connection.closed_ms + CONNECT_MS if connection.has_left else None
            is_outlived = (
                left_ms is not None
                and consumer.connection.closed_ms > left_ms
                and any(
                    min(each.connection.closed_ms, max(each.last_fetch_ms, consumer.last_seen_ms)) > left_ms
                    for each in claim.possible_takers()
                )
            )
            if (has_outlived and (consumer.has_left_group or not consumer.member_id)) or is_outlived:
                self.exclude(connection, claim.group)

    def forget_connection(self, connection: ClientConnection) -> None:
        """Drop a connection that has long been closed."""
        self._claims_taken.pop(connection, None)


def _chosen_ms(reading: Reading) -> int:
    """Return when a client chose the first offset of a reading."""
    lookup = None if reading.origin is None else reading.connection.lookups.get((reading.partition, reading.origin))
    return reading.began_ms if lookup is None else lookup.at_ms


def _wanted_offset(reading: Reading) -> Offset:
    """Return the offset at which a connection has first tried to read."""
    connection, partition = reading.connection, reading.partition
    return (
        connection.refused_offsets.get(partition, reading.start)
        if partition in connection.out_of_range
        else reading.start
    )


def _reset_edge(reading: Reading, claim: Claim | None) -> LogEdge | None:
    """Return the edge of the log to which a reading has gone, if it had no offset or one that was out of range."""
    had_none = claim is not None and claim.question is not None and claim.question.offset is None
    if claim is not None and had_none:
        return claim.takers[reading].origin
    return reading.run_origin if reading.partition in reading.connection.out_of_range else None


def _continues(reading: Reading, former: Reading) -> bool:
    """Return True if a reading begins at the end of another, or repeats a fetch whose response may have been lost."""
    delivery = former.connection.deliveries.get(former.key)
    lowest: Offset = former.end if delivery is None or delivery.has_fetched_again else delivery.first_offset
    return min(lowest, former.end) <= _wanted_offset(reading) <= former.end
