"""Skips the sessions of the group members that the kill of a service has left behind."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import suppress

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.timing.cluster_clock import TURNS, ClusterClock, sleep_on_timers
from minikafka.cluster.waits.group_view import Group
from minikafka.cluster.waits.known_clients import KnownClients, Presence
from minikafka.cluster.waits.member_report import awaited_members
from minikafka.cluster.waits.waits import Waits
from minikafka.core.base.errors import KafkaError

_POLL_S = 0.02
_ADVANCES_MAX = 8
"""A member that was killed in a rebalance gets a new session when that ends, so one advance may not be enough."""


class KilledMembers:
    """Finds the members without a process, each as its group id and member id."""

    def __init__(self, brokers: Brokers, waits: Waits, clock: ClusterClock) -> None:
        self._brokers = brokers
        self._observed = waits.observed
        self._clock = clock
        self._patience_s = waits.seconds(None) / 2

    def gone(self) -> list[tuple[str, ...]]:
        """Return the members that have closed their connections."""
        clients = KnownClients(self._brokers)
        return [
            (group.name, member.member_id)
            for group in self._groups(clients)
            for member in clients.members_with(Presence.GONE, group)
        ]

    async def expire(self, earlier: Collection[tuple[str, ...]]) -> None:
        """Advance the clock until the members without a connection have expired.

        Args:
            earlier: members that were gone before the kill, for whose sake no time is skipped.
        """
        timers = self._brokers.hosting.time
        deadline_s = timers.time() + self._patience_s
        # Let the brokers notice which clients have just exited.
        await sleep_on_timers(timers, _POLL_S)
        for _ in range(TURNS):
            await sleep_on_timers(timers, 0)
        for _ in range(_ADVANCES_MAX):
            while timers.time() < deadline_s and self._needs_real_time():
                await sleep_on_timers(timers, _POLL_S)
            left_ms = self._ms_until_expiry(earlier)
            if left_ms is None:
                return
            await self._clock.advance((left_ms + 1) / 1000)

    def _groups(self, clients: KnownClients) -> Iterator[Group]:
        for name in _group_names(clients):
            with suppress(KafkaError):  # it has no coordinator
                yield self._observed.group(name, offsets=False)

    def _needs_real_time(self) -> bool:
        """Return True if an advance would miss a killed member now, or would remove a running one.

        A new coordinator gives each member a new session, and knows the running ones only when they
        have found it. A rebalance that has begun times out unless its running members have joined.
        """
        clients = KnownClients(self._brokers)
        if any(map(self._is_coordinator_changing, _group_names(clients))):
            return True
        for group in self._groups(clients):
            if clients.members_with(Presence.UNKNOWN, group):
                return True
            runner = clients.runner_of(group.name)
            if runner is not None and group.kind == "classic" and clients.members_with(Presence.GONE, group):
                awaited = list(awaited_members(runner.coordinator, group.name))
                if any(member.member_id in awaited for member in clients.members_with(Presence.CONNECTED, group)):
                    return True
        return False

    def _is_coordinator_changing(self, name: str) -> bool:
        nodes = self._brokers.nodes
        try:
            number = next(iter(nodes.values())).broker.groups.partition_for(name) if nodes else None
            states = [] if number is None else list(self._observed.leader_states(OFFSETS_TOPIC, number))
        except KafkaError:
            return False
        return any(
            state.leader is not None and (state.problem or KnownClients(self._brokers).runner_of(name) is None)
            for state in states
        )

    def _ms_until_expiry(self, earlier: Collection[tuple[str, ...]]) -> int | None:
        """Return the time until the last of the sessions ends; None if there are none."""
        clients = KnownClients(self._brokers)
        gone = self.gone()
        left_ms = []
        for group in self._groups(clients):
            runner = clients.runner_of(group.name)
            if runner is None or group.coordinator is None:
                continue
            broker = self._brokers.nodes[group.coordinator].broker
            timers = runner.coordinator.table.timers
            # This includes a member that has got its id, and was killed before it joined with it.
            killed = [
                key
                for key in runner.coordinator.session_timers(group.name)
                if key[1:] not in earlier and (key[1:] in gone or key[1:] not in broker.groups.connected)
            ]
            # A member that waits in a join has a long deadline, which the end of the join replaces.
            classic = runner.coordinator.classic_group(group.name)
            members = {} if classic is None else classic.members
            others = [key for key in killed if key[2] not in members or members[key[2]].awaiting_join is None]
            keys = others or ([("join", group.name)] if killed else [])
            now_ms = broker.clock.monotonic_ms()
            left_ms += [max(0, due_ms - now_ms) for due_ms in map(timers.deadline_ms, keys) if due_ms is not None]
        return max(left_ms, default=None)


def _group_names(clients: KnownClients) -> list[str]:
    return list(dict.fromkeys(name for name, _ in clients.history.members()))
