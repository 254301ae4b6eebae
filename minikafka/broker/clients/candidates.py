"""Finds the slots for which a fetching connection is a candidate, and whether it fits them.

A missing candidate can make an answer wrong, and a spare one can only leave it open. So these rules err on the side
of too many, and leave the choice to `solver.py`.
"""

from collections.abc import Iterator
from itertools import chain, islice

from minikafka.broker.clients.connections import ClientConnection, ConnectionSlot, LogEdge, PartitionFetcher
from minikafka.broker.clients.expected_fetch import ExpectedFetch
from minikafka.broker.clients.expected_fetch_table import ExpectedFetchTable

CONNECT_MS = 1_000
"""A consumer connects to the leader within this time after it has got its offset, and closes all its connections within this time."""
RECONNECT_MS = 10_000
"""A reconnection can take this long, because clients back off."""
_FORMER_SLOTS_MAX = 8


def offer(
    expected_fetches: ExpectedFetchTable, fetcher: PartitionFetcher, namesakes: list[ExpectedFetch]
) -> dict[ConnectionSlot, ExpectedFetch]:
    """Make a fetcher's connection a candidate for the slots of some expected fetches, and return those that it may fill."""
    connection, offered = fetcher.connection, {}
    for expected in namesakes:
        if expected.is_held:  # it has no offset yet (aiokafka: misses 93)
            continue
        for slot in _slots_for(expected, fetcher):
            is_late = slot.rivals_until_ms <= connection.opened_ms or slot.opened_ms + RECONNECT_MS <= fetcher.began_ms
            is_free = (
                slot.may_be_vacant
                or not is_late
                or (fetcher.began_ms < slot.opened_ms + RECONNECT_MS and slot.is_contested)
            )
            if not (is_free or (slot.is_weak and expected.has_presumed_fetchers())):
                continue
            # A consumer has one isolation level (aiokafka: misses 3094).
            others = [other for other in _other_filled_slots(slot) if not _has_isolation_level(other, connection)]
            own = connection.partitions.values()
            fits_all = not others and all(fits(expected_fetches, slot, each) for each in own)
            if fits_all or (is_free and not slot.is_optional and not any(each.is_confirmed for each in others)):
                slot.add(connection, fits=fits_all)
                offered[slot] = expected
    return offered


def _slots_for(expected: ExpectedFetch, fetcher: PartitionFetcher) -> Iterator[ConnectionSlot]:
    """Yield the consumer's present slot at a fetcher's broker, and a new one if it may need another connection."""
    consumer, connection, continuing = expected.consumer, fetcher.connection, expected.continuing()
    inherited = (slot for other in continuing for slot in other.slots if slot.consumer.group == expected.group)
    slots = [
        each
        for each in dict.fromkeys((*inherited, *consumer.slots))
        if each.broker == connection.broker and each.serves(expected.partition)
        if expected.is_revoked or not (each.is_optional and each.is_unused)
    ]
    running = [slot for slot in slots if slot.is_open]
    is_start = not (continuing or expected.possible_fetchers() or (expected.offset_request is None and expected.former))
    opened_ms = expected.at_ms if is_start else fetcher.began_ms
    until_ms = opened_ms + (CONNECT_MS if is_start else RECONNECT_MS)
    for latest in (running if expected.is_revoked else running or slots)[-1:]:
        # Under KIP-848, librdkafka can lose a partition before it has fetched it (`test_default_client_ids.py`).
        if latest.is_unused or (is_start and latest.is_weak):
            latest.reopen(opened_ms, until_ms)
        if all(match.is_open or match.has_left for match in latest.matches):
            if not latest.is_confirmed and connection not in latest.candidates:
                yield latest
            if latest.may_be_vacant or all(match.is_open for match in latest.matches):
                return
    for slot in [slot for slot in consumer.slots if not slot.is_open][:-_FORMER_SLOTS_MAX]:
        del consumer.slots[slot]
    is_optional = (
        bool(running) or expected.is_revoked or consumer.may_have_left or _may_be_tool(expected, connection.broker)
    )
    is_unasked = is_start and expected.offset_request is None
    yield ConnectionSlot(consumer, connection.broker, opened_ms, until_ms, is_optional, is_unasked)


def _may_be_tool(expected: ExpectedFetch, broker: int) -> bool:
    """A tool asks as a consumer with `assign()` does, while the group's real consumer goes on."""
    others = (fetcher.connection for fetcher in expected.former if fetcher.last_fetch_ms > expected.at_ms + CONNECT_MS)
    return not expected.consumer.member_id and any(
        each.is_open and each.broker == broker and each.consumer for each in others
    )


def fits(expected_fetches: ExpectedFetchTable, slot: ConnectionSlot, fetcher: PartitionFetcher) -> bool:
    """Return True if a fetcher is where the consumer of a slot had to go on, or had to begin."""
    consumer, move = slot.consumer, fetcher.move
    expected = expected_fetches.latest(consumer, fetcher.partition)
    connections = chain([consumer.connection], consumer.latest_readers)
    if expected is None or all(connection.closed_ms + RECONNECT_MS < fetcher.began_ms for connection in connections):
        return False
    is_reset = bool(fetcher.edges) and _reset_edge_of(slot) in (None, *fetcher.edges)
    is_asked = expected.offset_request is not None and not expected.is_served_without(slot, fetcher)
    own = consumer.fetchers_of(expected.partition) if any(other is not slot for other in consumer.slots) else ()
    former = chain(own, () if is_asked else expected.former)
    for each in (other for other in former if slot not in other.connection.slots):
        is_gone = each.topic_id != fetcher.topic_id or not move.log_start <= each.end <= move.log_end
        if (is_reset and is_gone) or (_continues(fetcher, each) and (is_reset or not move.was_refused)):
            return True
    if expected.offset_request is None or not is_asked or _chosen_ms(fetcher) < expected.at_ms:
        return False
    offset = expected.offset_request.offset
    return is_reset if offset is None or not move.log_start <= offset <= move.log_end else offset == move.wanted


def _other_filled_slots(slot: ConnectionSlot) -> Iterator[ConnectionSlot]:
    others = (other for other in reversed(slot.consumer.slots) if other is not slot and other.matches)
    return islice((each for each in others if not (each.may_be_vacant or each.is_contested)), _FORMER_SLOTS_MAX)


def _has_isolation_level(slot: ConnectionSlot, connection: ClientConnection) -> bool:
    return any(match.is_read_committed == connection.is_read_committed for match in slot.matches)


def _reset_edge_of(slot: ConnectionSlot) -> LogEdge | None:
    """Return the consumer's `auto.offset.reset`, if its other connections have shown it (aiokafka: misses 126)."""
    for other in _other_filled_slots(slot):
        first, *rest = (other.reset_edges.get(match) for match in other.matches)
        if first is not None and all(each == first for each in rest):
            return first
    return None


def _chosen_ms(fetcher: PartitionFetcher) -> int:
    """Return when a client chose the offset of a fetcher's last move, which can be long before it (aiokafka: crowds 208)."""
    edge = fetcher.run_origin
    lookup = None if edge is None else fetcher.connection.lookups.get((fetcher.partition, edge))
    return fetcher.move.at_ms if lookup is None else lookup.at_ms


def _continues(fetcher: PartitionFetcher, former: PartitionFetcher) -> bool:
    """Return True if a fetcher begins at the end of another, or repeats a fetch whose response may have been lost."""
    delivery = former.connection.deliveries.get(former.key)
    lowest = former.end if delivery is None or delivery.has_fetched_again else delivery.first_offset
    return min(lowest, former.end) <= fetcher.move.wanted <= former.end
