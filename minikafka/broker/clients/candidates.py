"""Finds the seats for which a fetching connection is a candidate, and whether it fits them.

A missing candidate can make an answer wrong, and a spare one can only leave it open. So these rules err on the side
of too many, and leave the choice to `seats.py`.
"""

from collections.abc import Iterator
from itertools import chain, islice

from minikafka.broker.clients.claim_table import HOLD_MS, ClaimTable
from minikafka.broker.clients.claims import Claim
from minikafka.broker.clients.connections import ClientConnection, LogEdge, Reading, Seat

CONNECT_MS = 1_000
"""A consumer connects to the leader within this time after it has got its offset, and closes all its connections within this time."""
RECONNECT_MS = 10_000
"""A reconnection can take this long, because clients back off."""
_FORMER_SEATS_MAX = 8


def offer(claims: ClaimTable, reading: Reading, namesakes: list[Claim]) -> dict[Seat, Claim]:
    """Make a reading's connection a candidate for the seats of some claims, and return those that it may fill."""
    connection, offered = reading.connection, {}
    newest_ms = max((each.question.arrived_ms for each in namesakes if each.question and not each.takers), default=0)
    for claim in namesakes:
        is_older = connection.first_fetch_ms < claim.consumer.first_seen_ms
        if claim.is_held or (is_older and claim.consumer.member_id):
            continue
        # A consumer that was already silent for long when a later one asked is probably paused.
        is_silent = claim.question and claim.at_ms + HOLD_MS <= newest_ms <= connection.first_lookup_ms
        is_unlikely = is_older or (is_silent and not (claim.takers or claim.is_served()))
        for seat in _seats_for(claim, reading):
            is_late = seat.rivals_until_ms <= connection.opened_ms or seat.opened_ms + RECONNECT_MS <= reading.began_ms
            is_free = (
                seat.may_be_vacant
                or not is_late
                or (reading.began_ms < seat.opened_ms + RECONNECT_MS and seat.is_contested)
            )
            if not (is_free or (seat.is_weak and claim.has_presumed_takers())):
                continue
            others = [each for each in _other_filled_seats(seat) if not _has_isolation_level(each, connection)]
            own = connection.partitions.values()
            fits_all = not (is_unlikely or others) and all(fits(claims, seat, each) for each in own)
            if fits_all or (is_free and not seat.is_optional and not any(each.is_confirmed for each in others)):
                seat.add(connection, fits=fits_all)
                offered[seat] = claim
    return offered


def _seats_for(claim: Claim, reading: Reading) -> Iterator[Seat]:
    """Yield the consumer's present seat at a reading's broker, and a new one if it may need another connection."""
    consumer, connection, continuing = claim.consumer, reading.connection, claim.continuing()
    inherited = (seat for each in continuing for seat in each.seats if seat.consumer.group == claim.group)
    seats = [
        each
        for each in dict.fromkeys((*inherited, *consumer.seats))
        if each.broker == connection.broker and each.serves(claim.partition)
        if claim.is_revoked or not (each.is_optional and each.is_unused)
    ]
    running = [each for each in seats if each.is_open]
    is_start = not (continuing or claim.possible_takers() or (claim.question is None and claim.former))
    opened_ms = claim.at_ms if is_start else reading.began_ms
    until_ms = opened_ms + (CONNECT_MS if is_start else RECONNECT_MS)
    for latest in (running if claim.is_revoked else running or seats)[-1:]:
        if latest.is_unused or (is_start and latest.is_weak):
            latest.reopen(opened_ms, until_ms)
        if all(each.is_open or each.has_left for each in latest.occupants):
            if not latest.is_confirmed and connection not in latest.candidates:
                yield latest
            if latest.may_be_vacant or all(each.is_open for each in latest.occupants):
                return
    if consumer.may_have_left and all(each.has_left for each in consumer.latest_readers):
        return
    for seat in [each for each in consumer.seats if not each.is_open][:-_FORMER_SEATS_MAX]:
        del consumer.seats[seat]
    is_optional = bool(running) or claim.is_revoked or consumer.may_have_left or _may_be_tool(claim, connection.broker)
    is_unasked = is_start and claim.question is None
    yield Seat(consumer, connection.broker, opened_ms, until_ms, is_optional, is_unasked)


def _may_be_tool(claim: Claim, broker: int) -> bool:
    """A tool asks as a consumer with `assign()` does, while the group's real consumer goes on."""
    others = (each.connection for each in claim.former if each.last_fetch_ms > claim.at_ms + CONNECT_MS)
    return not claim.consumer.member_id and any(
        each.is_open and each.broker == broker and each.consumer for each in others
    )


def fits(claims: ClaimTable, seat: Seat, reading: Reading) -> bool:
    """Return True if a reading is where the consumer of a seat had to go on, or had to begin."""
    consumer, move = seat.consumer, reading.move
    claim = claims.last_claim_of(consumer, reading.partition)
    connections = chain([consumer.connection], consumer.latest_readers)
    if claim is None or all(each.closed_ms + RECONNECT_MS < reading.began_ms for each in connections):
        return False
    is_reset = bool(reading.edges) and _reset_edge_of(seat) in (None, *reading.edges)
    is_asked = claim.question is not None and not claim.is_served_without(seat, reading)
    own = consumer.readings_of(claim.partition) if any(each is not seat for each in consumer.seats) else ()
    former = chain(own, () if is_asked else claim.former)
    for each in (each for each in former if seat not in each.connection.seats):
        is_gone = each.topic_id != reading.topic_id or not move.log_start <= each.end <= move.log_end
        if (is_reset and is_gone) or (_continues(reading, each) and (is_reset or not move.was_refused)):
            return True
    if claim.question is None or not is_asked or _chosen_ms(reading) < claim.at_ms:
        return False
    offset = claim.question.offset
    return is_reset if offset is None or not move.log_start <= offset <= move.log_end else offset == move.wanted


def _other_filled_seats(seat: Seat) -> Iterator[Seat]:
    others = (each for each in reversed(seat.consumer.seats) if each is not seat and each.occupants)
    return islice((each for each in others if not (each.may_be_vacant or each.is_contested)), _FORMER_SEATS_MAX)


def _has_isolation_level(seat: Seat, connection: ClientConnection) -> bool:
    return any(each.is_read_committed == connection.is_read_committed for each in seat.occupants)


def _reset_edge_of(seat: Seat) -> LogEdge | None:
    """Return the consumer's `auto.offset.reset`, if its other connections have shown it."""
    for other in _other_filled_seats(seat):
        first, *rest = (other.reset_edges.get(each) for each in other.occupants)
        if first is not None and all(each == first for each in rest):
            return first
    return None


def _chosen_ms(reading: Reading) -> int:
    """Return when a client chose the offset of a reading's last move."""
    edge = reading.run_origin
    lookup = None if edge is None else reading.connection.lookups.get((reading.partition, edge))
    return reading.move.at_ms if lookup is None else lookup.at_ms


def _continues(reading: Reading, former: Reading) -> bool:
    """Return True if a reading begins at the end of another, or repeats a fetch whose response may have been lost."""
    delivery = former.connection.deliveries.get(former.key)
    lowest = former.end if delivery is None or delivery.has_fetched_again else delivery.first_offset
    return min(lowest, former.end) <= reading.move.wanted <= former.end
