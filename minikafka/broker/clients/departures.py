"""Notes how the members of groups end."""

from minikafka.broker.clients.handovers import Departure, MemberLifetime
lazy from minikafka.broker.clients.connections import Consumer
lazy from minikafka.broker.clients.group_history import GroupHistory
lazy from minikafka.broker.clients.writes import WriteLedger

_TOLERANCE = 0.9
"""The share of a timeout that counts as all of it, because a client starts its timer before the brokers see anything."""
_LATENESS = 1.25
"""A client notices within this multiple of the timeout that its application has not polled."""


def classify_expiry(consumer: Consumer) -> Departure:
    """Return what the connection of a member shows when its session expires."""
    socket = consumer.connection.socket
    if consumer.is_gone:
        return "killed"
    return "silent" if socket is not None and socket.can_respond and not socket.is_held_up else "unreachable"


def end_lifetime(
    lifetime: MemberLifetime, departure: Departure, group: GroupHistory, writes: WriteLedger, now_ms: int
) -> None:
    """Note a departure, and whether the member has held uncommitted records for its rebalance timeout."""
    for progress in group.progress.values():
        progress.catch_up()  # an earlier handover must not be blamed on this departure
    lifetime.on_departed(departure, now_ms)
    since_ms = now_ms - _TOLERANCE * lifetime.rebalance_timeout_ms
    for progress in group.progress.values() if lifetime.joined_ms <= since_ms else ():
        for hypothesis in progress.hypotheses:
            fetcher, first = hypothesis.fetcher, max(hypothesis.next_unconfirmed, progress.committed or 0)
            if hypothesis.lifetime is not lifetime or fetcher is None or first >= fetcher.records_end:
                continue
            delivery = fetcher.connection.deliveries.get(fetcher.key)
            if (
                delivery is not None
                and now_ms - _LATENESS * lifetime.rebalance_timeout_ms <= delivery.at_ms <= since_ms
            ):
                lifetime.note_held_records(has_left_on_time=True)
            # One automatic commit can still follow the last poll.
            elif lifetime.advanced_before_ms <= since_ms and writes.was_stored_by(progress.partition, first, since_ms):
                lifetime.note_held_records(has_left_on_time=False)
