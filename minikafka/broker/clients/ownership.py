"""Decides which consumer a fetching connection belongs to. A Fetch has only a client id, which many consumers share.

Each fact changes the candidates of some seats. `Ownership` then solves those seats again, and lets each group follow
the readings of its occupants. Members of different groups get their offsets in turn, so one seat is usually vacant.

The code asserts two invariants: a connection that is not proven has the client id of each consumer that follows it, and
the group of a proven connection never changes.
"""

from typing import Protocol

from minikafka.broker.clients import candidates
from minikafka.broker.clients.candidates import CONNECT_MS
from minikafka.broker.clients.claim_table import HOLD_MS, ClaimTable
from minikafka.broker.clients.claims import Claim, Start
from minikafka.broker.clients.connections import ClientConnection, Consumer, Reading, Seat
from minikafka.broker.clients.group_progress import GroupProgress
from minikafka.broker.clients.seats import solve

WORK_MAX = 25_000
"""The limit on a connection's partitions times the square of its possible owners, such as 32 groups with 24 partitions.

Each of these groups follows each of their connections in each partition, so this is the work of one reconnection.
"""


class Groups(Protocol):
    """The groups that follow the readings of their consumers."""

    def progress_of(self, claim: Claim, reading: Reading) -> GroupProgress | None:
        """Return the entry of a claim's group for a reading; None if its topic is deleted."""

    def follow_without_trail(self, seat: Seat, reading: Reading) -> bool:
        """Return True if the group of a seat follows other readings that stand for this one."""

    def on_followed(self, progress: GroupProgress, consumer: Consumer) -> None:
        """Note that a group follows a reading of a consumer."""

    def give_up(self, consumer: Consumer) -> None:
        """Stop telling the connections of a consumer's group from those of its namesakes."""


class Ownership:
    """Adds the candidates that fetches show, and removes those that later facts contradict."""

    def __init__(self, claims: ClaimTable, groups: Groups) -> None:
        self._claims = claims
        self._groups = groups

    # --- fetches ---

    def on_new_reading(self, reading: Reading) -> None:
        """Find the owners of a connection that begins to fetch a partition."""
        connection = reading.connection
        members = [each for each in connection.consumers.values() if each.is_member]
        if len(members) == 1 and not connection.owners:  # Sarama fetches on its connection to the coordinator
            self.prove(connection, members[0])
        if not (connection.is_proven or (reading.is_recreated and connection.owners)):
            fitting = [each for each in connection.seats if each.candidates[connection] and not each.is_confirmed]
            changed = [each for each in fitting if not candidates.fits(self._claims, each, reading)]
            for seat in changed:
                seat.add(connection, fits=False)
            changed += self._offer(reading)
            new_occupants = solve(changed, [connection]) if changed else []
            self._give_up_if_crowded(connection)
            self._follow(new_occupants)
        seats = self._seats_of(connection)
        for seat in seats if len(connection.partitions) > 1 else ():
            if len(seat.consumer.seats) > 1:
                self._join_seats(seat)
        for seat in self._seats_of(connection):
            self._begin(seat, reading)

    def _offer(self, reading: Reading) -> list[Seat]:
        """Make a connection a candidate for the seats of its namesakes."""
        connection = reading.connection
        known = {each.consumer for each in connection.seats}
        # A member can still begin the fetches that it had prepared before it lost the partition.
        namesakes = self._claims.namesake_claims(reading.partition, connection.client_id, reading.began_ms - HOLD_MS)
        others = [each for each in namesakes if not (each.consumer.is_lost_in_crowd or each.consumer in known)]
        # Otherwise a reader that has long left would give its seat's consumer another seat for each later reader.
        for seat in [*claim.consumer.seats for claim in others]:
            if len(seat.occupants) > 1 and any(each.has_left for each in seat.occupants):
                self.review(seat)
        return list(candidates.offer(self._claims, reading, others))

    def _give_up_if_crowded(self, connection: ClientConnection) -> None:
        """Give up on all possible owners of a connection if following it for each of them would stall the brokers."""
        if len(connection.owners) == 1 or len(connection.owners) ** 2 * len(connection.fetch_times) <= WORK_MAX:
            return
        for seat in list(connection.seats):
            if connection in seat.occupants and not seat.consumer.is_lost_in_crowd:
                self._groups.give_up(seat.consumer)
            seat.remove(connection)
        connection.note_owners()

    def on_moved(self, reading: Reading) -> list[str]:
        """Return the groups whose claims a reading meets by fetching at a new offset."""
        groups = []
        for seat in self._seats_of(reading.connection):
            claim = self._claims.claim_for(seat.consumer, reading)
            if claim is None:
                continue
            if reading in claim.takers:
                if not (claim.question and claim.awaits_start_of(reading) and _begins_anew(claim, reading)):
                    continue
                at_ms = claim.question.answered_ms
                claim = self._claims.add(Claim(seat.consumer, claim.partition, at_ms, [reading], claim.question))
            elif any(claim.takers[each].seat is not seat for each in claim.possible_takers()):
                claim = self._claim_to_go_on(seat.consumer, reading)
            elif not _begins_anew(claim, reading):
                continue
            self._take(claim, seat, reading)
            groups.append(claim.group)
        return groups

    def _seats_of(self, connection: ClientConnection) -> list[Seat]:
        """Return the seats that a running connection may fill."""
        for seat in [each for each in connection.seats if each.consumer.is_gone]:
            self._exclude(seat, connection)
        return [
            each
            for each in connection.seats
            if connection in each.occupants and not (each.consumer.is_lost_in_crowd or each.consumer.is_gone)
        ]

    def _join_seats(self, seat: Seat) -> None:
        """A consumer that fetches several partitions on one connection has no second one to the same broker."""
        seats = (each for each in seat.consumer.seats if each.broker == seat.broker and not each.is_optional)
        running = sorted((each for each in seats if each.is_open), key=lambda each: not each.is_confirmed)
        for spare in (each for each in running[1:] if not each.is_confirmed):
            kept, moved = running[0], dict(spare.candidates)
            seat.consumer.seats.pop(spare, None)
            for connection, fits in moved.items():
                spare.remove(connection)
                if not (kept.is_confirmed or connection in kept.candidates):
                    kept.add(connection, fits=fits)
            self._solve([kept, spare], list(moved))

    def _begin(self, seat: Seat, reading: Reading) -> None:
        """Let the group of a seat follow a reading, unless it does so already."""
        consumer = seat.consumer
        if seat in reading.seats or reading.connection not in seat.occupants or consumer.is_gone:
            return
        if consumer.is_lost_in_crowd:
            return
        if len(seat.occupants) > 1 and self._groups.follow_without_trail(seat, reading):
            reading.seats[seat] = None
            return
        claim = self._claims.claim_for(consumer, reading)
        if claim is None and consumer.is_member and consumer.is_assigned:
            return  # a member drops the records of a partition that it does not have
        if claim is None or claim.is_served_without(seat, reading):
            claim = self._claim_to_go_on(consumer, reading)
        self._take(claim, seat, reading)

    def _claim_to_go_on(self, consumer: Consumer, reading: Reading) -> Claim:
        former = self._claims.latest_readings(consumer.group, reading.partition)
        return self._claims.add(Claim(consumer, reading.partition, reading.connection.last_fetch_ms, former))

    def _take(self, claim: Claim, seat: Seat, reading: Reading) -> None:
        is_needed = seat.is_optional and claim.question is not None and seat.is_unused and claim.consumer.is_member
        self._add_taker(claim, seat, reading)
        has_no_offset = claim.question is not None and claim.question.offset is None
        if len(reading.edges) == 1 and (has_no_offset or reading.move.was_refused):
            seat.reset_edges[reading.connection] = reading.edges[0]
        if (progress := self._groups.progress_of(claim, reading)) is not None:
            progress.take(claim, seat, reading)
            self._groups.on_followed(progress, claim.consumer)
        if is_needed:  # the connection had begun with a partition that the member had lost
            seat.require()
            self._solve([seat], [reading.connection])

    @staticmethod
    def _add_taker(claim: Claim, seat: Seat, reading: Reading) -> None:
        connection = reading.connection
        assert connection.is_proven or connection.client_id == claim.consumer.client_id
        assert not connection.is_proven or list(connection.owners) == [claim.group]
        lookup = None if reading.run_origin is None else connection.lookups.get((reading.partition, reading.run_origin))
        is_early = lookup is not None and claim.question is not None and lookup.at_ms < claim.question.answered_ms
        claim.takers[reading] = Start(seat, reading.move.offset, reading.run_origin, is_early)
        reading.seats[seat] = None
        if seat.consumer is not claim.consumer:  # it has reconnected to its coordinator, and looks like a new one
            seat.hand_to(claim.consumer)

    # --- later evidence ---

    def adopt(self, consumer: Consumer, readings: list[Reading], now_ms: int) -> Claim:
        """Give a consumer one of some readings, which began before any claim had announced them."""
        connections = [each.connection for each in readings]
        own = (seat for each in connections for seat in each.seats if seat.consumer.group == consumer.group)
        seat = next(own, None) or Seat(consumer, connections[0].broker, now_ms)
        seat.require()
        for connection in connections:
            if seat in connection.seats or not (connection.is_proven or seat.is_confirmed):
                seat.add(connection, fits=True)
        self._solve([seat], connections, adopted=seat)
        claim = self._claims.add(Claim(consumer, readings[0].partition, now_ms))
        for reading in (each for each in readings if each.connection in seat.occupants):
            self._add_taker(claim, seat, reading)
        return claim

    def prove(self, connection: ClientConnection, consumer: Consumer) -> None:
        """Bind a connection to a consumer whose member id it has carried."""
        seat = Seat(consumer, connection.broker, connection.opened_ms)
        seat.add(connection, fits=True)
        self.confirm(seat, [connection])

    def confirm(self, seat: Seat, connections: list[ClientConnection]) -> None:
        """Note that one of these candidates fills a seat."""
        if not connections or (seat.is_confirmed and len(connections) == len(seat.candidates)):
            return
        seat.confirm()
        for connection in connections:
            seat.add(connection, fits=True)
        changed, former = [seat], list(seat.candidates)
        for connection in (each for each in former if each not in connections):
            seat.remove(connection)
        if len(connections) == 1:
            connections[0].prove()
            changed = list(connections[0].seats)
            for other in (each for each in changed if each is not seat):
                other.remove(connections[0])
        self._solve(changed, former)

    def review(self, seat: Seat) -> None:
        """Exclude the occupants that have outlived a consumer, and those without which it has gone on."""
        consumer, coordinator = seat.consumer, seat.consumer.connection
        has_left = coordinator.has_left and (consumer.has_left_group or not consumer.member_id)
        for connection in [each for each in seat.occupants if each.consumer is None]:
            left_ms = connection.closed_ms + CONNECT_MS
            is_outlived = connection.has_left and any(
                min(coordinator.closed_ms, each.closed_ms, max(each.last_fetch_ms, consumer.last_seen_ms)) > left_ms
                for each in seat.occupants
            )
            if is_outlived or (has_left and connection.last_fetch_ms > coordinator.closed_ms + CONNECT_MS):
                self._exclude(seat, connection)

    def _exclude(self, seat: Seat, connection: ClientConnection) -> None:
        if connection in seat.candidates and not connection.is_proven:
            seat.remove(connection)
            self._solve([seat], [connection])

    def _solve(self, changed: list[Seat], connections: list[ClientConnection], adopted: Seat | None = None) -> None:
        if changed:
            self._follow([pair for pair in solve(changed, connections) if pair[0] is not adopted])
            self._claims.changed.notify_watchers()

    def _follow(self, new_occupants: list[tuple[Seat, ClientConnection]]) -> None:
        for seat, connection in new_occupants:
            for reading in list(connection.partitions.values()):
                self._begin(seat, reading)


def _begins_anew(claim: Claim, reading: Reading) -> bool:
    """Return False if a consumer has kept its position over a rebalance, and seeks later."""
    if claim.question is None:
        return False
    move = reading.move
    if move.was_refused:
        return claim.question.offset in (None, move.wanted, move.offset)
    return claim.question.offset in (None, move.offset, reading.previous_end) or move.found_end_ms >= claim.at_ms
