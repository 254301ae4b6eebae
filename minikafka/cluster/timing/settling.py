"""Helpers for an advance of the clock: a broker's deadlines, periodic checks and open work.

Kafka counterpart: none; its tests use a MockTime and wait for the effects.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING, Any

from minikafka.broker.broker import Broker

if TYPE_CHECKING:
    from minikafka.broker.coordinators.coordinator_runner import CoordinatorRunner

__all__ = ["are_settled", "check_now", "next_deadline_ms"]


def _coordinators(broker: Broker) -> Iterator[CoordinatorRunner[Any]]:
    yield from broker.groups.all()
    yield from broker.transactions.all()


def next_deadline_ms(brokers: Collection[Broker]) -> int | None:
    """Return when the next session or rebalance timeout of a group ends, or None.

    Other timeouts do not cause new ones.
    """
    found = (
        each.coordinator.next_deadline_ms()
        for broker in brokers
        for each in broker.groups.all()
    )
    return min((deadline_ms for deadline_ms in found if deadline_ms is not None), default=None)


async def check_now(broker: Broker) -> None:
    """Run a broker's infrequent periodic checks now: retention, compaction, all expiries."""
    broker.cleaner.run_retention()
    broker.cleaner.expire_producers()
    for each in _coordinators(broker):
        each.check_now()
    await broker.cleaner.clean()


def are_settled(brokers: Collection[Broker]) -> bool:
    """Return True if the brokers have finished all work that they have begun.

    All records are committed, all brokers have the newest metadata, and ended transactions have
    their markers.
    """
    offsets = {broker.image.offset for broker in brokers}
    return len(offsets) <= 1 and all(_is_settled(broker) for broker in brokers)


def _is_settled(broker: Broker) -> bool:
    machine = broker.quorum.machine
    if machine.is_leader and machine.log.log_end_offset != broker.image.offset:
        return False
    if any(each.loading or each.waiting_count for each in _coordinators(broker)):
        return False
    if any(each.coordinator.is_ending for each in broker.transactions.all()):
        return False
    for partition in broker.replicas:
        leader, log = partition.leader, partition.log
        if leader is None:
            continue
        if log.high_watermark != log.log_end_offset:
            return False
        for follower in leader.isr:
            progress = leader.progress.get(follower)
            if progress is not None and progress.log_start_offset < log.log_start_offset:
                return False
    return True
