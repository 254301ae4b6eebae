"""The view of a cluster in this process that waits and failure messages read.

For groups, the handlers of Kafka's describe requests are called directly: without a connection,
without waiting, and without the dispatcher, so that faults and logs of requests are not involved.
"""

from __future__ import annotations

import contextlib
import dataclasses
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from types import CoroutineType
from typing import Any

from minikafka.broker.apis.registry import REGISTERED
from minikafka.broker.context import RequestContext
from minikafka.cluster.calls import CLIENT_ID
from minikafka.cluster.observe import ClusterView
from minikafka.cluster.overview import Overview
from minikafka.cluster.partition_state import PartitionState
from minikafka.cluster.waits.group_view import Group, groups_at, read_group
from minikafka.cluster.waits.summary import summary
from minikafka.core.base.errors import BrokerBug, ErrorCode, KafkaError
from minikafka.core.wire.shapes import Shape, build_request, build_response
from minikafka.core.wire.versions import SERVED, ApiKey


class ObservedCluster:
    """The groups, topics and replicas of the brokers in this process: a `ConditionSource`."""

    def __init__(self, view: ClusterView) -> None:
        self._view = view

    def group(self, name: str) -> Group:
        """Return a group."""
        return read_group(LocalGroups(self._view), name)

    def groups(self, coordinator: int | None, *, members: bool) -> list[Group]:
        """Return all groups, or those of one coordinator, sorted by name.

        Raises:
            KafkaError: BROKER_NOT_AVAILABLE if the coordinator is not running.
        """
        if coordinator is not None:
            self._view.node(coordinator)
        source = LocalGroups(self._view)
        brokers = sorted(self._view.nodes) if coordinator is None else [coordinator]
        found = [
            each for broker in brokers for each in groups_at(source, broker, members=members)
        ]
        return sorted(found, key=lambda group: group.name)

    def has_positions(self, group: Group) -> bool:
        """Return True if each member of a group has its position in all of its partitions.

        A fetch names no group, only a client id. If connected members of several groups share
        that id, each of them must have fetched the partition on a connection of its own.
        """
        if group.kind == "streams":
            return True  # a task pauses its partitions while it restores its state
        nodes, image = self._view.nodes, self._view.image()
        times = defaultdict(list)
        for node in nodes.values():
            for client_id, partition, at_ms in node.broker.clients.fetches(image):
                times[client_id, partition].append(at_ms)
        readers = Counter(
            (member.client_id, partition)
            for each in self.groups(None, members=True)
            for member in each.members
            if (each.name, member.member_id) in nodes[each.coordinator].broker.groups.connected
            for partition in member.partitions
        )
        runner = nodes[group.coordinator].broker.groups.of(group.name)
        changed_ms, committed = runner.changed_ms.get(group.name, -1), group.committed
        own = [(each.client_id, place) for each in group.members for place in each.partitions]
        return all(
            len(times[key]) >= readers[key] and max(times[key], default=-1) > changed_ms
            for key in own
            if key[1] not in committed
        )

    def summary(self, state: Overview) -> str:
        """Return the topics and groups as text."""
        groups: list[Group] = []
        for broker in sorted(self._view.nodes):
            # A coordinator that is loading has no groups yet.
            with contextlib.suppress(KafkaError):
                groups += self.groups(broker, members=True)
        return summary(state, groups, self._view.record_count)

    def record_count(self, topic: str) -> int:
        """Return the number of committed records of a topic."""
        counts = (self._view.record_count(topic, each) for each in self._view.partitions(topic))
        return sum(count or 0 for count in counts)

    def has_record_from(self, topic: str, partition: int, offset: int) -> bool:
        """Return True if a consumer at `offset` would get a record."""
        return self._view.has_record_from(topic, partition, offset)

    def partition_states(self, topic: str | None) -> Iterator[PartitionState]:
        """Yield the partitions of a topic, or of all topics."""
        names = sorted(self._view.image().topics) if topic is None else [topic]
        # The controller removes a crashed broker from the ISR later.
        present = {
            n for n, node in self._view.nodes.items() if node.broker.lifecycle.is_unfenced
        }
        for name in names:
            for number in self._view.partitions(name):
                state = self._view.describe(name, number)
                yield dataclasses.replace(state, isr=state.isr & present)


class LocalGroups:
    """The groups of a running cluster at one moment: a `GroupSource`.

    Create a new object for each read, because it caches the offsets that it has read.
    """

    def __init__(self, view: ClusterView) -> None:
        self._view = view
        self._spans: dict[str, Sequence[tuple[int, int] | None]] = {}

    def ask(self, broker_id: int, key: ApiKey, shape: Shape, highest: int | None = None) -> Any:
        """Return the response of a broker's handler to a request that never waits."""
        broker = self._view.nodes[broker_id].broker
        version = SERVED[key].max if highest is None else highest
        request = build_request(key, version, shape)
        context = RequestContext(
            broker, version, CLIENT_ID, 0, received_ms=broker.clock.monotonic_ms()
        )
        result = REGISTERED[key].handler(request, context)
        if isinstance(result, CoroutineType):
            result = _finished(result)
        return build_response(key, version, result)

    def group_coordinator(self, group_id: str) -> int | None:
        """Return the running broker that coordinates a group; None if there are no groups.

        Raises:
            KafkaError: COORDINATOR_NOT_AVAILABLE.
        """
        image = self._view.image()
        groups = self._view.nodes[min(self._view.nodes)].broker.groups
        if groups.topic not in image.topics:
            return None
        leader = self._view.leader(groups.topic, groups.partition_for(group_id))
        if leader is None or leader not in self._view.nodes:
            message = f"group {group_id!r} has no running coordinator"
            raise KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, message)
        return leader

    def spans(self, topic: str) -> Sequence[tuple[int, int] | None]:
        """Return log start and high watermark of each partition; None without a leader."""
        if topic not in self._spans:
            known = topic in self._view.image().topics
            numbers = self._view.partitions(topic) if known else ()
            self._spans[topic] = [self._span(topic, number) for number in numbers]
        return self._spans[topic]

    def _span(self, topic: str, number: int) -> tuple[int, int] | None:
        log = self._view.leader_log(topic, number)
        return None if log is None else (log.log_start_offset, log.high_watermark)


def _finished(coroutine: CoroutineType[Any, Any, Any]) -> Any:
    """Return the result of a coroutine that has nothing to wait for."""
    try:
        coroutine.send(None)
    except StopIteration as done:
        return done.value
    coroutine.close()
    raise BrokerBug("a request that only reads has to wait")
