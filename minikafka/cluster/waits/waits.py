"""The groups of `AsyncCluster`, and its waits for custom and predefined conditions."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cached_property, partial

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.open_services import first_failure
from minikafka.cluster.polling import (
    AsyncCondition,
    ConditionPoller,
    Countdown,
    default_wait_timeout_s,
)
from minikafka.cluster.waits.catch_up import CatchUp
from minikafka.cluster.waits.conditions import (
    LeadersCondition,
    async_predicate_condition,
    replicas_in_sync_condition,
)
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.unpatched import asyncio
lazy from minikafka.cluster.missed.miss_finder import GroupMisses
lazy from minikafka.cluster.views.partition_state import MaybeNone, Record
lazy from minikafka.cluster.waits.consumption import Consumption
lazy from minikafka.cluster.waits.group_misses import find_misses
lazy from minikafka.cluster.waits.group_view import Group
lazy from minikafka.cluster.waits.log_progress import RecordsCondition, records_condition
lazy from minikafka.cluster.waits.observed_cluster import ObservedCluster

_GROUP_REST_S = 0.04
"""A rebalance mostly waits for timers, so frequent checks would cost more than it does."""
_DISCONNECT_TURNS = 8
"""The event loop takes a few turns from the end of a socket to the end of its connection."""


@with_argument_type_checks
class Waits:
    """The part of `AsyncCluster` that shows groups, and waits.

    Each wait raises `TimeoutError` with the unmet condition and the state of topics and groups.
    A wait continues after an error that a Kafka client would retry. It raises `RuntimeError` at once
    if a service has failed.
    """

    def __init__(self, brokers: Brokers, summary: Callable[[], str]) -> None:
        self._brokers = brokers
        self._view = brokers.view
        self._changes = brokers.changes
        self._summary = summary
        self.catch_up = CatchUp(brokers)
        self.find_failure = partial(first_failure, brokers)

    @cached_property
    def observed(self) -> ObservedCluster:
        """The view of the cluster that the conditions read."""
        return ObservedCluster(self._brokers)

    def group(self, name: str) -> Group:
        """Return a group: its state, members, assignment, committed offsets and lag.

        For example, `group("billing").committed["orders", 0]` is the committed offset in partition 0 of
        `orders`. If the group does not exist, the method returns one with the state `Dead`.

        Raises:
            KafkaError: COORDINATOR_NOT_AVAILABLE if the group's coordinator is down, and no other
                broker has been elected yet; BROKER_NOT_AVAILABLE if no running broker has loaded the
                cluster's metadata, as after a total outage.
        """
        return self.observed.group(name)

    def groups(self, coordinator: int | None = None, *, members: bool = True) -> list[Group]:
        """Return all groups, sorted by name.

        Args:
            coordinator: return only the groups that the broker with this id coordinates.
            members: False leaves the members out, which is quicker.

        Raises:
            KafkaError: COORDINATOR_NOT_AVAILABLE if a coordinator is down, and no other broker has
                been elected yet; BROKER_NOT_AVAILABLE if `coordinator` is not running, or if no running
                broker has loaded the cluster's metadata.
        """
        return self.observed.groups(coordinator, members=members)

    def misses_of_existing_group(self, name: str) -> GroupMisses:
        """Return what a group has missed, including the uncertain ranges.

        Raises:
            KafkaError: GROUP_ID_NOT_FOUND, COORDINATOR_NOT_AVAILABLE.
            ValueError: it is a share group.
        """
        if self.observed.group(name, offsets=False).kind == "share":
            raise ValueError(f"{name!r} is a share group, which commits no offsets, so its missed records are unknown")
        misses = find_misses(self._brokers, name)
        if not misses.is_known:
            raise KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, f"there is no group {name!r}")
        return misses

    async def wait_until(self, predicate: Callable[[], object], timeout: float | None = None) -> None:
        """Wait until `predicate()` returns true.

        For example, `wait_until(lambda: 2 not in cluster.isr("orders", 0))` waits until broker 2 has left
        the ISR.

        The wait calls the predicate every few milliseconds. It calls an expensive predicate less often, so
        that it does not slow the brokers down. If the predicate raises a `KafkaError` that a client would
        retry, such as a missing leader or an unknown topic, the wait continues.

        Args:
            predicate: a function without arguments. `Cluster` calls it in your thread, so it may block.
                `AsyncCluster` calls it in the brokers' event loop, so it must not block, but it may be async.
                If an async call is still running at the timeout, the wait cancels it. Each call gets at least
                half a second, so the wait can exceed its timeout by that much.
            timeout: seconds to wait. The default is 10, or five times `broker.session.timeout.ms`
                if that is longer. With `defaults="kafka"`, it is therefore 45.

        Raises:
            TimeoutError: `predicate()` was still false; the message shows topics and groups.
        """
        self._brokers.logs.record_cache.begin_caching()
        try:
            await self._wait_for(async_predicate_condition(predicate), timeout)
        finally:
            self._brokers.logs.record_cache.end_caching()

    async def wait_for_step(self, is_done: Callable[[], object], problem: str, timeout: float | None = None) -> None:
        """Wait for a step of one of the cluster's own methods; a TimeoutError states `problem`."""
        await self._changes.wait_until(
            lambda: None if is_done() else problem, self.seconds(timeout), self._summary, self._brokers.hosting.time
        )

    async def wait_for_group(self, name: str, members: int = 1, timeout: float | None = None) -> None:
        """Wait until a group has this many members, and they are reading.

        Call `wait_for_group("billing")` between starting a service and writing its input. A record that
        you write afterwards reaches the service, even with `auto.offset.reset=latest`.

        The wait returns when the group's assignment is stable, and each member is reading all its
        partitions. A member is reading a partition in any of these cases:

        - Its fetch for that partition is waiting at the broker.
        - It has fetched that partition since the wait began.
        - It seems to be busy with records that it has fetched earlier, for example because it has not
          committed them yet.

        The method works for consumer groups of either protocol, share groups and streams groups. The
        members of a streams group need not fetch at all.

        A consumer does not fetch while its partitions are paused, its process is frozen or cut off, or your
        code does not poll it. Unless it seems to be busy with earlier records, the wait then times out. If
        your consumer is not meant to fetch, call `wait_until(lambda: cluster.group(name).is_stable)` instead.

        A killed consumer does not count as a member, but it keeps its partitions until its session expires.
        `service.restart()` skips that time. If you have killed a consumer in another way, wait for its
        process to exit, and then skip its session with `clock.advance`.

        docs/reference/limits.md lists what the brokers cannot see.

        Args:
            name: the group id.
            members: wait until the group has exactly this many members.
            timeout: seconds to wait; see `wait_until` for the default.

        Raises:
            TimeoutError: the group did not become stable with these members, or one of them is not reading.
        """
        condition = partial(self.observed.reason_group_unready, name, members, self._steady_ms())
        await self._wait_for_clients(condition, timeout, _GROUP_REST_S)

    async def wait_for_reader(self, topic: str, timeout: float | None = None) -> None:
        """Wait until each partition of a topic has a client that is reading it.

        Use this method for a consumer without a group. A record that you write afterwards reaches that
        consumer, even if it starts at the end of the log.

        "Reading" means the same as for `wait_for_group`, and a fetch counts only if its offset is valid.
        Any consumer satisfies the wait, including one that your test has created. To wait for a particular
        group and all its members, use `wait_for_group`.

        Args:
            topic: name of the topic. It need not exist yet.
            timeout: seconds to wait; see `wait_until` for the default.

        Raises:
            TimeoutError: the message names the partitions without a reader.
        """
        await self._wait_for_clients(partial(self.observed.reason_topic_unread, topic, self._steady_ms()), timeout)

    async def wait_consumed(
        self,
        name: str,
        timeout: float | None = None,
        *,
        topics: Sequence[str] | None = None,
        allow_missed: bool = False,
    ) -> None:
        """Wait until a group has committed every acknowledged record that it is going to read.

        Call `wait_consumed("billing")` after you have written a service's input, and before you check its
        results. The method does not wait for the records of an open transaction, or for those after it.

        The wait covers the topics in which the group has a committed offset, and those that its members
        subscribe to. If a member leaves or dies, its subscription still counts. A new member that shares a
        topic with that subscription replaces the old member, and only the new subscription counts from then on.

        If the group has missed records, the wait times out, and its message gives the cause. See
        `missed_records` for what that means. The wait accepts missed records in these cases:

        - The gap is deliberate: a consumer has skipped the records with a seek, or an admin request has moved
          the group's offset past them or deleted them. A jump by `auto.offset.reset` is not deliberate.
        - A new group with `auto.offset.reset=latest` has skipped the records that were written before its first
          start. The wait accepts this only after the group has read and committed some other record. Until then,
          it is more likely that your test has written its input too early.
        - You pass `allow_missed=True`.

        For consumers that use `assign()`, these rules apply:

        - Their group does not exist until its first commit.
        - The wait covers the partitions whose committed offsets they have requested.
        - A consumer that chooses its own offsets makes no such request, so the wait recognizes its fetches by
          its client id. It covers the fetched partitions, but only in topics in which the group has committed.
        - Your test may read the service's output with the service's `group.id`, and never commit. The wait cannot
          tell that consumer from a worker before its first commit. So while the consumer is connected, the wait
          expects commits in the output topic too, and times out. To prevent that, list the service's input in
          `topics`, or give your test's consumer another `group.id`.

        If several consumers share a `client.id`, the cluster may not know which connections are the group's. The
        wait then returns only if the group has consumed the records whichever they are. A commit usually settles
        that. Otherwise the wait times out, and its message tells you to give the group its own `client.id`.

        Args:
            name: the group id.
            timeout: seconds to wait; see `wait_until` for the default.
            topics: wait only for these topics, whether or not the group has an offset in them yet. Use it
                if the service reads a topic without committing, such as the changelog of a table.
            allow_missed: return even if the group has missed records. Use it in a test that expects a gap.

        Raises:
            TimeoutError: the message names the partitions that are left, or the missed records and their cause.
            RuntimeError: the cluster has no history of the group, and you have not passed `allow_missed`. That happens
                if 1,000 other groups have been used since, or if too many groups with its `client.id` have
                started at once.
            ValueError: `topics` is empty, or the group is a share group, which commits no offsets.
        """
        condition = Consumption(
            self.observed.group_work, self.observed.record_finder, name, topics, allow_missed=allow_missed
        )
        await self._wait_for_clients(condition, timeout)
        await self.catch_up.wait_for_leaders(OFFSETS_TOPIC)

    async def wait_for_records(
        self, topic: str, count: int, timeout: float | None = None, *, where: Callable[[Record], object] | None = None
    ) -> list[Record]:
        """Wait until a topic has at least `count` committed records, and return its records.

        For example, `[invoice] = cluster.wait_for_records("invoices", 1)` waits for a service's first result.

        The records are ordered by partition, and then by offset. More can arrive after the wait, so the
        result does not prove that a service writes nothing else.

        Args:
            topic: name of the topic. It need not exist yet.
            count: the minimum number of records in the whole topic, including existing ones.
            timeout: seconds to wait; see `wait_until` for the default.
            where: count and return only the records for which this function returns true, for
                example `lambda record: record.key == b"7"`. With `AsyncCluster`, the function must
                not block.

        Raises:
            TimeoutError: there are fewer records; the message says how many, and shows the last ones.
            ValueError: `count` is less than 1, so the wait would prove nothing.
        """
        condition = records_condition(self.observed, topic, count, where)
        await self._wait_for(condition, timeout)
        # The caller may go on with a client, which must find these records.
        await self.catch_up.wait_for_leaders(topic)
        return condition.records()

    async def wait_for_record_count(self, topic: str, count: int, timeout: float | None) -> None:
        """Wait as `wait_for_records` does, but neither keep nor decode the records."""
        condition = RecordsCondition(self.observed, topic, count, keep_records=False)
        await self._wait_for(condition, timeout)
        await self.catch_up.wait_for_leaders(topic)

    async def wait_for_leader(
        self, topic: str, partition: int | None = None, timeout: float | None = None
    ) -> int | MaybeNone:
        """Wait until a partition has a leader that is neither down, paused nor isolated.

        Call it after a fault and before `produce`, which does not retry. A leader is isolated if a
        cut link separates it from the controller or from most voters. The wait does not look at the
        ISR, so a write can still fail because of `min.insync.replicas`; see `wait_in_sync`.

        `wait_for_leader("orders", 0)` returns the id of that partition's leader. `wait_for_leader("orders")`
        waits for all partitions of the topic, and returns None.

        Args:
            topic: name of the topic. It need not exist yet.
            partition: wait only for this partition.
            timeout: seconds to wait; see `wait_until` for the default.

        Raises:
            TimeoutError: the message names the partitions without such a leader.
        """
        condition = LeadersCondition(self.observed, topic, partition)
        await self._wait_for(condition, timeout)
        # The caller may go on with a client, which asks any broker for the leader.
        await self.catch_up.wait_for_metadata()
        return condition.leader

    async def wait_in_sync(self, topic: str | None = None, timeout: float | None = None) -> None:
        """Wait until every partition has a leader and all its replicas in the ISR.

        Args:
            topic: name of a topic; the default is all topics, including internal ones.
            timeout: seconds to wait; see `wait_until` for the default.

        Raises:
            TimeoutError: the message names the partitions that are not in sync.
        """
        await self._wait_for(replicas_in_sync_condition(self.observed, topic), timeout)

    async def next_change(self, timeout: float) -> None:
        """Wait until the cluster changes, but no longer than a few milliseconds."""
        await self._changes.wait(timeout, self._brokers.hosting.time)

    async def sleep_until_next_check(self, attempts: ConditionPoller, countdown: Countdown) -> None:
        """Sleep until a wait in another thread should check its condition again."""
        countdown.update_elapsed_time()
        await self._changes.sleep_until_next_check(attempts, self._brokers.hosting.time)

    def start_countdown(self, seconds: float) -> Countdown:
        """Start the countdown of a wait in another thread."""
        return Countdown(self._brokers.hosting.time, seconds)

    def seconds(self, timeout: float | None) -> float:
        """Return `timeout`, or if it is None, enough seconds for a wait to outlast a failover."""
        if timeout is not None:
            return timeout
        config = next(iter(self._brokers.configs.values()))
        return default_wait_timeout_s(config.get_int("broker.session.timeout.ms"))

    def _steady_ms(self) -> int:
        return self._brokers.hosting.clock.unadvanced_monotonic_ms()

    async def _wait_for_clients(
        self, condition: AsyncCondition, timeout: float | None, rest_min_s: float = 0.0
    ) -> None:
        # Let the brokers notice which clients have just exited.
        for _ in range(0 if self._brokers.is_simulated else _DISCONNECT_TURNS):
            await asyncio.sleep(0)
        await self._wait_for(condition, timeout, rest_min_s)

    async def _wait_for(self, condition: AsyncCondition, timeout: float | None, rest_min_s: float = 0.0) -> None:
        await self._changes.wait_until(
            condition, self.seconds(timeout), self._summary, self._brokers.hosting.time, rest_min_s, self.find_failure
        )
