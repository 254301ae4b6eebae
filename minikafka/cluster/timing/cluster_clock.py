"""`cluster.clock`: moves the brokers' time forward without waiting.

The clock goes from deadline to deadline. After each step, the brokers finish the work that has
become due, so that its consequences get deadlines of their own: a session ends, the group
rebalances, and the rebalance has a timeout.
"""

import math
from collections.abc import Collection, Iterator, Mapping
from typing import Any

from minikafka.broker.broker import Broker
from minikafka.cluster.nodes.hosting import Hosting
from minikafka.cluster.nodes.local_hosting import LocalHosting
from minikafka.cluster.nodes.node import Node
from minikafka.core.base.clock import TimerSource
from minikafka.unpatched import asyncio
from minikafka.unpatched.asyncio import sleep
lazy from minikafka.broker.coordinators.coordinator_runner import CoordinatorRunner

STEPS_MAX = 64
GROWTH = 1.25
"""The steps of a long advance grow by this factor, so a deadline is at most 25 % late."""

TURNS = 20
"""A response between brokers of one process arrives within a few turns of the event loop."""

POLL_S = 0.001
SETTLE_S = 2.0
"""The total time that one `advance` waits for brokers that are blocked by stopped brokers."""
SETTLE_MAX_S = 30.0
"""The same limit for a busy event loop, in which each poll takes much longer than `POLL_S`."""

DAYS_MAX = 36_500


async def sleep_on_timers(timers: TimerSource, seconds: float) -> None:
    """Sleep on a cluster's timers; 0 seconds is one turn of the loop. Cancellation: safe.

    `asyncio.sleep` does not return while a test freezes time, and tests often replace it.
    """
    if not seconds:
        await sleep(0)
        return
    over = asyncio.Event()
    timer = timers.call_later(seconds, over.set)
    try:
        await over.wait()
    finally:
        timer.cancel()


def duration_ms(seconds: float, minutes: float, hours: float, days: float) -> int:
    """Return the sum in milliseconds.

    Raises:
        TypeError: a value is not a number.
        ValueError: a value is negative or not finite, or the sum is zero or too large.
    """
    total = 0.0
    given = {"seconds": seconds, "minutes": minutes, "hours": hours, "days": days}
    lengths = (1, 60, 3600, 86_400)
    for (name, value), length in zip(given.items(), lengths, strict=True):
        if isinstance(value, bool) or not isinstance(value, int | float):
            raise TypeError(f"{name} must be a number, not {value!r}")
        if not 0 <= value <= DAYS_MAX * 86_400:
            raise ValueError(f"{name} must be between 0 and {DAYS_MAX} days, not {value!r}")
        total += value * length
    if not 0 < total <= DAYS_MAX * 86_400:
        raise ValueError(f"advance needs a time of up to {DAYS_MAX} days: give seconds, minutes, hours or days")
    return math.ceil(total * 1000)


class ClusterClock:
    """The clock of a cluster's brokers.

    Args:
        nodes: the running brokers by id. This is the cluster's own table, so it is current.
        has_files: the records outlast the cluster.
    """

    def __init__(self, nodes: Mapping[int, Node], hosting: Hosting, *, has_files: bool = False) -> None:
        self._has_files = has_files
        self._nodes = nodes
        self._hosting = hosting
        self._lock = asyncio.Lock()
        self._wait_left_s = 0.0

    async def advance(self, seconds: float = 0, *, minutes: float = 0, hours: float = 0, days: float = 0) -> None:
        """Move the brokers' clock forward, and wait until they finish the work that became due.

        For example, `cluster.clock.advance(days=8)` lets the default retention delete the existing records.

        Group sessions, transactions and requests time out. The brokers run retention and
        compaction, and expire offsets, producers and transactional ids. A member of a group keeps
        its session if its client is connected. The clocks of clients do not change.

        The timeouts with which brokers watch each other keep running in real time, because a healthy
        broker could not have responded in the skipped time. These are `replica.lag.time.max.ms`,
        `broker.session.timeout.ms`, the timeouts of the metadata quorum, and the intervals of the
        controller's periodic elections. So the method never makes a follower leave the ISR, or the
        controller fence a broker. To test that, set a short timeout, and use `wait_until`.

        Raises:
            TypeError: a value is not a number.
            ValueError: no time is given, a value is negative or not finite, or the cluster stores its
                files in a `data` folder.
        """
        total_ms = duration_ms(seconds, minutes, hours, days)
        if self._has_files:
            raise ValueError(
                "the clock of a cluster with files cannot be advanced, because its next start "
                "would move it back: use a cluster in memory"
            )
        async with self._lock:
            self._wait_left_s = SETTLE_S
            # Let the brokers notice closed connections first, so that those sessions can
            # expire.
            await self._wait_until_idle()
            skipped_ms = 0
            for step in range(1, STEPS_MAX + 1):
                for node in self._nodes.values():
                    node.broker.groups.prepare_clock_advance(total_ms - skipped_ms, first=step == 1)
                least_ms = math.ceil(total_ms * GROWTH ** (step - STEPS_MAX)) - skipped_ms
                step_ms = min(total_ms - skipped_ms, max(1, least_ms, self._ms_until_next_deadline()))
                self._hosting.advance_clock(step_ms)
                skipped_ms += step_ms
                await self._wait_until_idle()
                if skipped_ms >= total_ms:
                    break
            for node in tuple(self._nodes.values()):
                if self._hosting.are_connected(node.node_id, node.node_id):  # not paused
                    await node.run_in_broker_context(run_periodic_checks(node.broker))
            await self._wait_until_idle()

    def _ms_until_next_deadline(self) -> int:
        """Return the time to the next session or rebalance timeout of a group, or a very long time.

        Other timeouts do not cause new ones.
        """
        deadlines_ms = [
            deadline_ms
            for node in self._nodes.values()
            for runner in node.broker.groups.all_runners()
            if (deadline_ms := runner.coordinator.next_deadline_ms()) is not None
        ]
        if not deadlines_ms:
            return DAYS_MAX * 86_400_000
        return min(deadlines_ms) - self._hosting.clock.monotonic_ms()

    async def _wait_until_idle(self) -> None:
        """Wait until the brokers have finished their work, or `SETTLE_S` is used up."""
        if isinstance(self._hosting, LocalHosting):
            for _ in range(TURNS):
                await sleep_on_timers(self._hosting.time, 0)
        else:
            await sleep_on_timers(self._hosting.time, POLL_S)
        while self._wait_left_s > 0 and not are_idle([node.broker for node in self._nodes.values() if not node.paused]):
            began_s = self._hosting.time.time()
            await sleep_on_timers(self._hosting.time, POLL_S)
            share = (self._hosting.time.time() - began_s) / SETTLE_MAX_S
            self._wait_left_s -= max(POLL_S, share * SETTLE_S)


def _coordinators(broker: Broker) -> Iterator[CoordinatorRunner[Any]]:
    yield from broker.groups.all_runners()
    yield from broker.transactions.all_runners()


async def run_periodic_checks(broker: Broker) -> None:
    """Run a broker's infrequent periodic checks now: retention, compaction, all expiries."""
    broker.cleaner.run_retention()
    broker.cleaner.expire_producers()
    for runner in _coordinators(broker):
        runner.run_periodic_checks_now()
    await broker.cleaner.compact_due_logs()


def are_idle(brokers: Collection[Broker]) -> bool:
    """Return True if the brokers have finished all work that they have begun.

    All records are committed, all brokers have the newest metadata, and ended transactions have
    their markers.
    """
    offsets = {broker.image.offset for broker in brokers}
    return len(offsets) <= 1 and all(_is_idle(broker) for broker in brokers)


def _is_idle(broker: Broker) -> bool:
    machine = broker.quorum.machine
    if machine.is_leader and machine.log.log_end_offset != broker.image.offset:
        return False
    if any(runner.loading or runner.uncommitted_write_count for runner in _coordinators(broker)):
        return False
    if any(runner.coordinator.is_writing_markers for runner in broker.transactions.all_runners()):
        return False
    for partition in broker.replicas:
        leader = partition.leader
        log = partition.log
        if leader is None:
            continue
        if log.high_watermark != log.log_end_offset:
            return False
        for follower in leader.isr:
            progress = leader.progress.get(follower)
            if progress is not None and progress.log_start_offset < log.log_start_offset:
                return False
    return True
