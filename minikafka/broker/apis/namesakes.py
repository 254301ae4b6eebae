"""Lets the members of different groups start one after the other, if they share a client id.

A Fetch names no group. If only one such member has got its offsets, the next connection that begins to fetch is its own.
This is the only place where a broker reads the history of clients back.
"""

from collections.abc import Sequence

from minikafka.broker.clients.connections import Consumer, MemberKey
from minikafka.broker.clients.expected_fetch import ExpectedFetch
from minikafka.broker.clients.expected_fetch_table import HOLD_MS
from minikafka.broker.context import RequestContext
from minikafka.broker.purgatory import wait_for
from minikafka.core.groups.group_coordinator import GroupCoordinator


# DIVERGENCE(namesakes-start-in-turn): Kafka responds at once, although it may be as late as this.
async def wait_for_namesakes(
    context: RequestContext, expected_fetches: Sequence[ExpectedFetch], coordinator: GroupCoordinator
) -> None:
    """Wait while a member of another group with this client id is about to fetch one of the same partitions."""
    broker = context.broker
    clients, clock = broker.clients, broker.clock
    leaders = {
        each.partition: state.leader for each in expected_fetches if (state := broker.image.partition(each.partition))
    }

    def hold_ms() -> int:
        return clients.hold_for_namesake(expected_fetches, leaders) or 0

    if not hold_ms():
        return
    deadline_ms = clock.monotonic_ms() + _longest_hold_ms(
        expected_fetches[0].consumer, coordinator, clock.monotonic_ms()
    )
    clients.set_held(expected_fetches, is_held=True)
    try:
        # Several may wake at once, and the first of them then holds the others.
        while (left_ms := min(hold_ms(), deadline_ms - clock.monotonic_ms())) > 0:
            until_ms = clock.monotonic_ms() + left_ms
            await wait_for(
                broker.purgatory.wait_until(lambda: not hold_ms(), [clients.ledger.expected_fetches.changed], until_ms)
            )
    finally:
        clients.set_held(expected_fetches, is_held=False)


def expected_hold_ms(context: RequestContext, key: MemberKey, coordinator: GroupCoordinator) -> int:
    """Return how long the next OffsetFetch of a member of the consumer protocol may have to wait."""
    if not context.broker.clients.may_be_held(key):
        return 0
    return min(HOLD_MS, coordinator.table.timeouts_of(key[0]).session_timeout_ms // 2)


def _longest_hold_ms(consumer: Consumer, coordinator: GroupCoordinator, now_ms: int) -> int:
    """Leave the member half of each of its timeouts, because its heartbeats wait behind the request."""
    group = coordinator.consumer_group(consumer.group) or coordinator.classic_group(consumer.group)
    member = None if group is None else group.members.get(consumer.member_id)
    if member is None:
        return 0
    keys = [(timer, consumer.group, consumer.member_id) for timer in ("heartbeat", "session", "revocation")]
    left_ms = [at_ms - now_ms for key in keys if (at_ms := coordinator.table.timers.deadline_ms(key)) is not None]
    return min(HOLD_MS, min([member.rebalance_timeout_ms, *left_ms]) // 2)
