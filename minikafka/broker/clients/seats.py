"""Derives the occupants of seats from their candidates.

The result depends on the candidates, and not on the order in which they have come. The only exception is that an
occupant which does not fit stays possible when a better one comes.
"""

from minikafka.broker.clients.connections import ClientConnection, Seat
from minikafka.broker.clients.matching import largest_matchings

_CROWD = 64
"""With more seats and connections that depend on each other, they are only counted."""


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
        connection.note_owners()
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
        seat.set_occupants(
            (each for each in plausible[seat] if seat.is_optional or (seat, each) in found.pairs),
            may_be_vacant=not seat.is_confirmed and (seat.is_optional or seat in found.vacant),
        )
    for connection in connections:
        connection.set_may_have_no_group(may_have_no_group=connection not in found.seated)


def _count(seats: list[Seat], connections: list[ClientConnection]) -> None:
    """Let connections occupy all seats that may be vacant, until there are as many connections as seats."""
    for connection in connections:
        wanting = [each for each in seats if each.may_be_vacant and connection in each.candidates]
        wanting = [each for each in wanting if each.candidates[connection]] or wanting
        for seat in wanting:
            occupants = {**seat.occupants, connection: None}
            seat.set_occupants(occupants, may_be_vacant=seat.is_optional or len(occupants) < len(wanting))
    for seat in (each for each in seats if each.is_confirmed):
        seat.set_occupants(seat.candidates, may_be_vacant=False)
    for connection in (each for each in connections if each.is_proven):
        connection.set_may_have_no_group(may_have_no_group=False)
