"""Decides which of its candidates may fill each slot. Those candidates are the slot's matches.

For example, connection 1 is a candidate only for the slot of `billing`, and connection 2 for the slots of `billing`
and `audit`. Both slots are filled only if connection 2 belongs to `audit`, so each slot gets one match.

The result does not depend on the order in which the candidates have come, with one exception: a match that has not
begun at the consumer's offset stays a match when a better one comes, because the consumer may have sought.
"""

from minikafka.broker.clients.connections import ClientConnection, ConnectionSlot
from minikafka.broker.clients.matching import largest_matchings

_MATCHED_MAX = 64
"""If more slots and connections depend on each other, `_count` takes the place of the exact matching, which is slow."""


def drop_unlikely_slots(connection: ClientConnection) -> None:
    """Keep a connection only as a candidate of the slots of which it is a match."""
    for slot in [slot for slot in connection.slots if connection not in slot.matches]:
        slot.remove(connection)


def solve(changed: list[ConnectionSlot], near: list[ClientConnection]) -> list[tuple[ConnectionSlot, ClientConnection]]:
    """Update the matches of slots and the owners of connections, and return the new matches, oldest first.

    Args:
        changed: the slots that have gained or lost a candidate.
        near: those candidates.
    """
    slots, connections = _dependent(changed, near)
    if len(slots) + len(connections) > _MATCHED_MAX:  # namesakes that start in turn form a chain
        for connection in (connection for connection in connections if connection not in near):
            drop_unlikely_slots(connection)
        slots, connections = _dependent(changed, near)
    is_crowd = len(slots) + len(connections) > _MATCHED_MAX
    if is_crowd:
        slots, connections = changed, near
    before = {
        (slot, connection) for connection in connections for slot in connection.slots if connection in slot.matches
    }
    (_count if is_crowd else _match)(slots, connections)
    for connection in connections:
        connection.note_owners()
    after = (
        (slot, connection) for connection in connections for slot in connection.slots if connection in slot.matches
    )
    return sorted((pair for pair in after if pair not in before), key=lambda pair: pair[1].first_fetch_ms)


def _dependent(
    changed: list[ConnectionSlot], near: list[ClientConnection]
) -> tuple[list[ConnectionSlot], list[ClientConnection]]:
    """Return the slots and the connections that candidacies link with these; stop beyond `_MATCHED_MAX`."""
    slots, connections = dict.fromkeys(changed), dict.fromkeys(near)
    left: list[ConnectionSlot | ClientConnection] = [*slots, *connections]
    while left and len(slots) + len(connections) <= _MATCHED_MAX:
        if isinstance(each := left.pop(), ConnectionSlot):
            left += [other for other in each.candidates if other not in connections]
            connections.update(dict.fromkeys(each.candidates))
        else:
            left += [other for other in each.slots if other not in slots]
            slots.update(dict.fromkeys(each.slots))
    return list(slots), list(connections)


def _match(slots: list[ConnectionSlot], connections: list[ClientConnection]) -> None:
    """Fill as many slots as possible, first with connections that fit."""
    needed = [slot for slot in slots if not slot.is_optional]
    fitting = largest_matchings({slot: [each for each, fits in slot.candidates.items() if fits] for slot in needed})

    def is_plausible(slot: ConnectionSlot, connection: ClientConnection) -> bool:
        if connection in fitting.always_matched:
            return (slot, connection) in fitting.pairs
        # A candidate that does not fit is plausible if nothing fits, or if it is a match already.
        return slot.candidates[connection] or slot in fitting.vacant or connection in slot.matches

    plausible = {slot: [candidate for candidate in slot.candidates if is_plausible(slot, candidate)] for slot in slots}
    found = largest_matchings({slot: plausible[slot] for slot in needed})
    for slot in slots:
        slot.set_matches(
            (each for each in plausible[slot] if slot.is_optional or (slot, each) in found.pairs),
            may_be_vacant=not slot.is_confirmed and (slot.is_optional or slot in found.vacant),
        )
    for connection in connections:
        connection.set_may_have_no_group(may_have_no_group=connection not in found.always_matched)


def _count(slots: list[ConnectionSlot], connections: list[ClientConnection]) -> None:
    """Make a connection a match of every slot that may be vacant. Such slots are filled once each has enough matches."""
    for connection in connections:
        wanting = [slot for slot in slots if slot.may_be_vacant and connection in slot.candidates]
        wanting = [slot for slot in wanting if slot.candidates[connection]] or wanting
        for slot in wanting:
            matches = {**slot.matches, connection: None}
            slot.set_matches(matches, may_be_vacant=slot.is_optional or len(matches) < len(wanting))
    for slot in (slot for slot in slots if slot.is_confirmed):
        slot.set_matches(slot.candidates, may_be_vacant=False)
    for connection in (connection for connection in connections if connection.is_proven):
        connection.set_may_have_no_group(may_have_no_group=False)
