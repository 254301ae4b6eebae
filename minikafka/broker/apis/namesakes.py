"""Lets the members of different groups start one after the other, if they share a client id.

A Fetch names no group. If only one such member has got its offsets, the next connection that begins to fetch is its own.
This is the only place where a broker reads the history of clients back.
"""

from collections.abc import Iterable

from minikafka.broker.clients.claim_table import HOLD_MS
from minikafka.broker.clients.connections import ClientConnection, Consumer, MemberKey
from minikafka.broker.context import RequestContext
from minikafka.broker.purgatory import wait_for
from minikafka.core.base.ids import TopicPartition
from minikafka.core.groups.group_coordinator import GroupCoordinator


# DIVERGENCE(namesakes-start-in-turn): Kafka responds at once, although it may be as late as this.
async def wait_for_namesakes(
    context: RequestContext,
    connection: ClientConnection,
    group_id: str,
    partitions: Iterable[TopicPartition],
    coordinator: GroupCoordinator,
) -> None:
    """Wait while a member of another group with this client id is about to fetch one of the same partitions."""
    broker = context.broker
    table, clock = broker.clients.ledger.claims, broker.clock
    claims = table.claims_about_to_start(group_id, connection, partitions) if broker.clients.staggers_starts else []
    leaders = {each.partition: state.leader for each in claims if (state := broker.image.partition(each.partition))}
    if not leaders:
        return
    consumer = claims[0].consumer

    def pause_ms() -> int:
        now_ms = clock.unadvanced_monotonic_ms()
        return table.namesake_starts_until_ms(consumer, leaders, now_ms) - now_ms

    if pause_ms() <= 0:
        return
    deadline_ms = clock.monotonic_ms() + _longest_hold_ms(consumer, coordinator, clock.monotonic_ms())
    for claim in claims:
        claim.set_held(is_held=True)
    try:
        # Several may wake at once, and the first of them then holds the others.
        while (left_ms := min(pause_ms(), deadline_ms - clock.monotonic_ms())) > 0:
            until_ms = clock.monotonic_ms() + left_ms
            await wait_for(broker.purgatory.wait_until(lambda: pause_ms() <= 0, [table.changed], until_ms))
    finally:
        for claim in claims:
            claim.set_held(is_held=False)


def expected_hold_ms(context: RequestContext, key: MemberKey, coordinator: GroupCoordinator) -> int:
    """Return how long the next OffsetFetch of a member of the consumer protocol may have to wait."""
    clients = context.broker.clients
    member = clients.members_of(key[0]).get(key[1])
    consumer = None if member is None else member.consumer
    if consumer is None or not clients.staggers_starts:
        return 0
    if not clients.ledger.claims.may_have_to_wait(consumer, context.broker.clock.unadvanced_monotonic_ms()):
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
