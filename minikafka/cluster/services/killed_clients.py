"""Skips the time until the members of a killed service expire, for its own clients only."""

from collections.abc import Callable, Collection, Container, Iterator
from contextlib import suppress

from minikafka.broker.broker import Broker
from minikafka.broker.clients.connections import MemberKey
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.nodes.node import Node
from minikafka.cluster.services.service_clients import ServiceClients
from minikafka.cluster.timing.cluster_clock import TURNS, sleep_on_timers
from minikafka.cluster.waits.known_clients import KnownClients, Presence
from minikafka.cluster.waits.waits import Waits
from minikafka.core.base.errors import KafkaError

_POLL_S = 0.02


class KilledClients:
    """The members and the open transactions that a service has left behind."""

    def __init__(self, brokers: Brokers, waits: Waits, clients: ServiceClients) -> None:
        self._brokers = brokers
        self._observed = waits.observed
        self._clients = clients
        self._patience_s = waits.seconds(None) / 2

    async def notice_kill(self, open_before_kill: Container[int]) -> None:
        """Let the brokers notice which connections a kill has closed, and count them as the service's."""
        timers = self._brokers.hosting.time
        await sleep_on_timers(timers, _POLL_S)
        for _ in range(TURNS):
            await sleep_on_timers(timers, 0)
        self._clients.add_closed_connections(open_before_kill)

    async def expire(self) -> None:
        """Expire the members, and let the rest of their longest session pass for the transactions."""
        timers = self._brokers.hosting.time
        deadline_s = timers.time() + self._patience_s

        async def wait_while(is_busy: Callable[[], bool]) -> None:
            while timers.time() < deadline_s and is_busy():
                await sleep_on_timers(timers, _POLL_S)

        await wait_while(self._is_a_coordinator_busy)
        members = [*self._clients.members(), *self._unnamed_members()]
        members += self._dead_members_of([name for name, _ in members])
        skipped_ms = 0
        for node in self._running_nodes():
            skipped_ms = max(skipped_ms, await node.run_in_broker_context(_expire_members(node.broker, members)))
        for node in self._running_nodes():
            ids = self._clients.transactional_ids()
            await node.run_in_broker_context(_age_transactions(node.broker, ids, skipped_ms))
        await wait_while(self._is_a_coordinator_busy)

    def _running_nodes(self) -> list[Node]:
        return [node for node in self._brokers.nodes.values() if not node.paused]

    def _dead_members_of(self, names: Collection[str]) -> Iterator[MemberKey]:
        """Yield the disconnected members of some groups, such as a killed replica. The new start would wait for them."""
        known = KnownClients(self._brokers)
        for name in dict.fromkeys(names):
            if known.runner_of(name) is not None:
                gone = known.members_with(Presence.GONE, self._observed.group(name, offsets=False))
                yield from ((name, member.member_id) for member in gone)

    def _unnamed_members(self) -> Iterator[MemberKey]:
        """Yield the members that were killed in their first join. No request or response has had their ids."""
        known = KnownClients(self._brokers)
        for name in self._clients.take_unnamed_joins():
            if (runner := known.runner_of(name)) is not None:
                named = known.history.members_of(name)
                yield from ((name, each) for each in runner.coordinator.member_ids(name) if each not in named)

    def _is_a_coordinator_busy(self) -> bool:
        """Return True while a coordinator of the service's clients is changing, or has a write under way."""
        keys = [("groups", name) for name, _ in self._clients.members()]
        keys += [("transactions", name) for name in self._clients.transactional_ids()]
        return any(self._is_busy(kind, key) for kind, key in dict.fromkeys(keys))

    def _is_busy(self, kind: str, key: str) -> bool:
        registries = {
            broker: node.broker.groups if kind == "groups" else node.broker.transactions
            for broker, node in self._brokers.nodes.items()
        }
        if not registries:
            return False
        registry = next(iter(registries.values()))
        try:
            (state,) = self._observed.leader_states(registry.topic, registry.partition_for(key))
        except KafkaError:
            return False
        if state.leader is None:
            return False
        if not state.problem:
            with suppress(KafkaError):  # the leader has yet to load the partition
                runner = registries[state.leader].runner_for(key)
                return bool(runner.loading or runner.uncommitted_write_count)
        return True


async def _expire_members(broker: Broker, members: Collection[MemberKey]) -> int:
    """Expire the members that this broker coordinates, and return the longest time that was skipped."""
    skipped_ms = 0
    for group_id, member_id in members:
        with suppress(KafkaError):  # it is not the group's coordinator
            skipped_ms = max(skipped_ms, broker.groups.runner_for(group_id).expire_member(group_id, member_id))
    return skipped_ms


async def _age_transactions(broker: Broker, transactional_ids: Collection[str], skipped_ms: int) -> None:
    for transactional_id in transactional_ids:
        with suppress(KafkaError):  # it is not the id's coordinator
            runner = broker.transactions.runner_for(transactional_id)
            if not runner.loading:
                runner.coordinator.age_transaction(transactional_id, skipped_ms)
                runner.run_due_tasks()
