"""A seat: the need of a consumer for a connection to one broker. Times are steady.

A seat stores only facts: which connections may fill it, and whether they fit. `solve` derives the owners from these
facts again whenever one changes, so the order in which namesakes connect decides nothing.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from minikafka.broker.clients.connections import ClientConnection, Consumer, LogEdge, put_newest
from minikafka.broker.clients.matching import largest_matchings
from minikafka.core.base.ids import TopicPartition

_READERS_MAX = 1_000
_CROWD = 64
"""With more seats and connections that depend on each other, they are only counted."""


@dataclass(slots=True, eq=False)
class Seat:
    """One connection of a consumer, which is any of the candidates, or has not come yet.

    Attributes:
        opened_ms: when the need arose.
        rivals_until_ms: a connection that opens later is no rival for an occupant that fits.
        is_optional: the consumer may not need it, because it may have left, or may still have its former connection.
        candidates: each with True if it has begun where the consumer had to, in all its partitions.
        reset_edges: where each candidate has gone without a valid offset, which shows its `auto.offset.reset`.
        is_confirmed: a commit has shown that the consumer's connection is among the candidates.
        occupants: the candidates that may fill it. Only `solve` changes this and `may_be_vacant`.
    """

    consumer: Consumer
    broker: int
    opened_ms: int
    rivals_until_ms: int = 0
    is_optional: bool = False
    candidates: dict[ClientConnection, bool] = field(default_factory=dict)
    reset_edges: dict[ClientConnection, LogEdge] = field(default_factory=dict)
    is_confirmed: bool = False
    occupants: dict[ClientConnection, None] = field(default_factory=dict)
    may_be_vacant: bool = True

    @property
    def is_weak(self) -> bool:
        """True if no occupant fits, so that the consumer has sought, or is yet to come."""
        return not self.is_confirmed and not any(self.candidates[each] for each in self.occupants)

    @property
    def is_open(self) -> bool:
        """True if the connection of an occupant is open."""
        return any(each.is_open for each in self.occupants)

    def serves(self, partition: TopicPartition) -> bool:
        """Return False if the consumer may open another connection for this partition, as kafka-go does."""
        return any(
            partition in each.partitions or len(each.partitions) > 1 or len({key[0] for key in each.lookups}) > 1
            for each in self.occupants or self.candidates
        )

    def add(self, connection: ClientConnection, *, fits: bool) -> None:
        """Add a candidate, or change whether it fits."""
        assert connection.client_id == self.consumer.client_id
        self.candidates[connection] = fits
        connection.seats[self] = self.consumer.seats[self] = None

    def remove(self, connection: ClientConnection) -> None:
        """Remove a candidate for good."""
        del self.candidates[connection], connection.seats[self]
        self.reset_edges.pop(connection, None)
        if connection in self.occupants:
            del self.occupants[connection]
            self.consumer.readers.pop(connection, None)

    def hand_to(self, consumer: Consumer) -> None:
        """Make it the seat of another consumer in the same group."""
        self.consumer, consumer.seats[self] = consumer, None
        for connection in self.occupants:
            _note_owners(connection)


def drop_unlikely_seats(connection: ClientConnection) -> None:
    """Keep a connection only as a candidate of the seats that it may fill."""
    for seat in [each for each in connection.seats if connection not in each.occupants]:
        seat.remove(connection)


def solve(changed: list[Seat], near: list[ClientConnection]) -> list[tuple[Seat, ClientConnection]]:
    """Decide on the occupants and owners that depend on a change, and return the new occupants, oldest first."""
    seats, connections = _dependent(changed, near)
    if len(seats) + len(connections) > _CROWD:  # namesakes that start in turn form a chain
        for connection in (each for each in connections if each not in near):
            drop_unlikely_seats(connection)
        seats, connections = _dependent(changed, near)
    is_crowd = len(seats) + len(connections) > _CROWD
    if is_crowd:
        seats, connections = changed, near
    before = {(seat, each) for each in connections for seat in each.seats if each in seat.occupants}
    (_count if is_crowd else _match)(seats, connections)
    for connection in connections:
        _note_owners(connection)
    after = ((seat, each) for each in connections for seat in each.seats if each in seat.occupants)
    return sorted((pair for pair in after if pair not in before), key=lambda pair: pair[1].first_fetch_ms)


def _dependent(changed: list[Seat], near: list[ClientConnection]) -> tuple[list[Seat], list[ClientConnection]]:
    """Return the seats and the connections that are linked with these, or a crowd of them."""
    seats, connections = dict.fromkeys(changed), dict.fromkeys(near)
    left: list[Seat | ClientConnection] = [*seats, *connections]
    while left and len(seats) + len(connections) <= _CROWD:
        if isinstance(each := left.pop(), Seat):
            left += [other for other in each.candidates if other not in connections]
            connections.update(dict.fromkeys(each.candidates))
        else:
            left += [other for other in each.seats if other not in seats]
            seats.update(dict.fromkeys(each.seats))
    return list(seats), list(connections)


def _match(seats: list[Seat], connections: list[ClientConnection]) -> None:
    """Fill as many seats as possible, first with connections that fit."""
    needed = [each for each in seats if not each.is_optional]
    fitting = largest_matchings({seat: [each for each, fits in seat.candidates.items() if fits] for seat in needed})

    def is_plausible(seat: Seat, connection: ClientConnection) -> bool:
        if connection in fitting.seated:
            return (seat, connection) in fitting.pairs
        # An occupant that does not fit keeps its chance if a better one comes, because a consumer may have sought.
        return seat.candidates[connection] or seat in fitting.vacant or connection in seat.occupants

    plausible = {seat: [each for each in seat.candidates if is_plausible(seat, each)] for seat in seats}
    found = largest_matchings({seat: plausible[seat] for seat in needed})
    for seat in seats:
        seat.occupants = {each: None for each in plausible[seat] if seat.is_optional or (seat, each) in found.pairs}
        seat.may_be_vacant = not seat.is_confirmed and (seat.is_optional or seat in found.vacant)
    for connection in connections:
        connection.may_have_no_group = connection not in found.seated


def _count(seats: list[Seat], connections: list[ClientConnection]) -> None:
    """Let connections occupy all seats that may be vacant, until there are as many connections as seats."""
    for connection in connections:
        wanting = [each for each in seats if each.may_be_vacant and connection in each.candidates]
        wanting = [each for each in wanting if each.candidates[connection]] or wanting
        for seat in wanting:
            seat.occupants[connection] = None
            seat.may_be_vacant = seat.is_optional or len(seat.occupants) < len(wanting)
    for seat in (each for each in seats if each.is_confirmed):
        seat.occupants, seat.may_be_vacant = dict.fromkeys(seat.candidates), False
    for connection in (each for each in connections if each.is_proven):
        connection.may_have_no_group = False


def _note_owners(connection: ClientConnection) -> None:
    owners = dict.fromkeys(seat.consumer for seat in connection.seats if connection in seat.occupants)
    for seat in connection.seats:
        if seat.consumer not in owners:
            seat.consumer.readers.pop(connection, None)
        elif connection not in seat.consumer.readers:
            put_newest(seat.consumer.readers, connection, None, _READERS_MAX)
    connection.owners = {each.group: each for each in owners}
    connection.may_have_no_group &= bool(owners)
