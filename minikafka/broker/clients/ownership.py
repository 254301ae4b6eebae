"""Decides which consumer a fetching connection belongs to. A Fetch has only a client id, which many consumers share.

Each fact changes the candidates of some seats. `Ownership` then solves those seats again, and lets each group follow
the readings of its occupants. Members of different groups get their offsets in turn, so one seat is usually vacant.

The code asserts two invariants: a connection that is not proven has the client id of each consumer that follows it, and
the group of a proven connection never changes.
"""

from collections.abc import Callable

from minikafka.broker.clients import candidates
from minikafka.broker.clients.candidates import CONNECT_MS
from minikafka.broker.clients.claim_table import HOLD_MS, ClaimTable
from minikafka.broker.clients.claims import Claim, Start
from minikafka.broker.clients.connections import ClientConnection, Consumer, Reading, Seat
from minikafka.broker.clients.group_progress import GroupProgress
from minikafka.broker.clients.seats import solve

NAMESAKES_MAX = 100
"""If a connection may belong to more consumers than this, it gets no owner, because matching them takes too long."""


class Ownership:
    """Adds the candidates that fetches show, and removes those that later facts contradict.

    Args:
        progress_of: returns the entry of a claim's group for a reading; None if its topic is deleted.
    """

    def __init__(self, claims: ClaimTable, progress_of: Callable[[Claim, Reading], GroupProgress | None]) -> None:
        self._claims = claims
        self._progress_of = progress_of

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
            self._solve(changed + self._offer(reading), [connection])
        for seat in self._seats_of(connection) if len(connection.partitions) > 1 else ():
            self._join_seats(seat)
        for seat in self._seats_of(connection):
            self._begin(seat, reading)
        self._claims.changed.notify_watchers()

    def _offer(self, reading: Reading) -> list[Seat]:
        """Make a connection a candidate for the seats of its namesakes, or give up on them if they are too many."""
        known = {each.consumer for each in reading.connection.seats}
        namesakes = self._namesake_claims(reading)
        others = [each for each in namesakes if not (each.consumer in known or each.consumer.is_lost_in_crowd)]
        offered = candidates.offer(self._claims, reading, others)
        is_crowd = len(offered) > NAMESAKES_MAX
        for seat, claim in offered.items() if is_crowd else ():
            seat.remove(reading.connection)
            claim.consumer.lose_in_crowd()
        self._tell_crowd(reading, namesakes)
        return [] if is_crowd else list(offered)

    def _namesake_claims(self, reading: Reading) -> list[Claim]:
        """A member can still begin the fetches that it had prepared before it lost the partition."""
        return self._claims.namesake_claims(reading.partition, reading.connection.client_id, reading.began_ms - HOLD_MS)

    def _tell_crowd(self, reading: Reading, namesakes: list[Claim]) -> None:
        for claim in (each for each in namesakes if each.consumer.is_lost_in_crowd):
            if (progress := self._progress_of(claim, reading)) is not None:
                progress.lose_in_crowd(reading)

    def on_moved(self, reading: Reading) -> list[str]:
        """Return the groups whose claims a reading meets by fetching at a new offset."""
        groups = []
        if reading.run_origin == "latest" and not reading.connection.is_proven:
            self._tell_crowd(reading, self._namesake_claims(reading))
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
        if groups:
            self._claims.changed.notify_watchers()
        return groups

    def _seats_of(self, connection: ClientConnection) -> list[Seat]:
        """Return the seats that a running connection may fill."""
        for seat in [each for each in connection.seats if each.consumer.is_gone]:
            self._exclude(seat, connection)
        return [each for each in connection.seats if connection in each.occupants and not each.consumer.is_gone]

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
        if (progress := self._progress_of(claim, reading)) is not None:
            progress.take(claim, seat, reading)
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
            for seat, connection in solve(changed, connections):
                for reading in () if seat is adopted else list(connection.partitions.values()):
                    self._begin(seat, reading)
            self._claims.changed.notify_watchers()


def _begins_anew(claim: Claim, reading: Reading) -> bool:
    """Return False if a consumer has kept its position over a rebalance, and seeks later."""
    if claim.question is None:
        return False
    move = reading.move
    if move.was_refused:
        return claim.question.offset in (None, move.wanted, move.offset)
    return claim.question.offset in (None, move.offset, reading.previous_end) or move.found_end_ms >= claim.at_ms
