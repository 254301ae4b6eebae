"""The clients that a group's coordinator has seen."""

from __future__ import annotations

import re
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from minikafka.core.base.ids import TopicId, TopicPartition

if TYPE_CHECKING:
    from minikafka.broker.reads.group_progress import GroupProgress

CLIENTS_MAX = 1_000
"""A group keeps this many members, connections and client ids."""
_DEFAULT_CLIENT_ID = re.compile(
    r"|rdkafka|sarama|kgo|kafkajs|ruby-kafka|karafka|console-consumer|(aiokafka|kafka-python|faust)-\d.*"
    r"|minikafka(-.*)?|.*\(github\.com/segmentio/kafka-go\)"
)


def is_default_client_id(client_id: str) -> bool:
    """Return True if a library gives this id to all its consumers, so that one without a group may have it too."""
    return _DEFAULT_CLIENT_ID.fullmatch(client_id) is not None


@dataclass(slots=True, eq=False)
class GroupClients:
    """One group.

    Attributes:
        members: the client id of each current or former member.
        connections: the client id of each connection that has used the group at its coordinator.
        consumer_ids: the client ids that have joined or have committed what they fetched, and whether they joined.
        arrivals: counts the new members.
        rebalances: counts the new members and the classic members that have joined again.
        changed_ms: the steady time of the last of them.
        subscriptions: the client ids that have subscribed to each topic.
        first_topics: the id and the number of partitions that each topic had when the group began to read it,
            and whether the group had read an earlier topic of that name.
        former_positions: the offsets that it had reached in the partitions of deleted topics.
    """

    name: str
    members: dict[str, str] = field(default_factory=dict)
    connections: dict[int, str] = field(default_factory=dict)
    consumer_ids: dict[str, bool] = field(default_factory=dict)
    arrivals: int = 0
    rebalances: int = 0
    changed_ms: int = -1
    subscriptions: dict[str, dict[str, None]] = field(default_factory=dict)
    first_topics: dict[str, tuple[TopicId, int, bool]] = field(default_factory=dict)
    former_positions: dict[TopicPartition, range] = field(default_factory=dict)
    progress: dict[tuple[TopicId, int], GroupProgress] = field(default_factory=dict)

    def copy(self) -> GroupClients:
        """Return a copy that later requests do not change."""
        other = replace(
            self,
            members=dict(self.members),
            connections=dict(self.connections),
            consumer_ids=dict(self.consumer_ids),
            subscriptions={topic: dict(ids) for topic, ids in self.subscriptions.items()},
            first_topics=dict(self.first_topics),
            former_positions=dict(self.former_positions),
        )
        other.progress = {key: each.copy(other) for key, each in self.progress.items()}
        return other
