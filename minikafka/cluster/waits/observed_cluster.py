"""The view of a cluster in this process that waits and failure messages read."""

from __future__ import annotations

import contextlib
import dataclasses
from collections.abc import Iterator

from minikafka.cluster.observe import ClusterView
from minikafka.cluster.overview import Overview
from minikafka.cluster.partition_state import PartitionState
from minikafka.cluster.waits.group_view import Group, groups_at, read_group
from minikafka.cluster.waits.local_groups import LocalGroups
from minikafka.cluster.waits.summary import summary
from minikafka.core.base.errors import ErrorCode, KafkaError

__all__ = ["ObservedCluster"]


class ObservedCluster:
    """The groups, topics and replicas of the brokers in this process: an `Observed`."""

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
        if coordinator is not None and coordinator not in self._view.nodes:
            raise KafkaError(
                ErrorCode.BROKER_NOT_AVAILABLE, f"broker {coordinator} is not running"
            )
        source = LocalGroups(self._view)
        brokers = sorted(self._view.nodes) if coordinator is None else [coordinator]
        found = [
            each for broker in brokers for each in groups_at(source, broker, members=members)
        ]
        return sorted(found, key=lambda group: group.name)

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
        for name in names:
            for number in self._view.partitions(name):
                state = self._view.describe(name, number)
                # The controller removes a crashed broker from the ISR later.
                present = frozenset(each for each in state.isr if self._takes_part(each))
                yield dataclasses.replace(state, isr=present)

    def _takes_part(self, broker: int) -> bool:
        node = self._view.nodes.get(broker)
        return node is not None and node.broker.lifecycle.is_unfenced
