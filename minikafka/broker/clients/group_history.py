"""The members and consumers of one group, and its progress in each partition. Times are steady."""

from collections.abc import Container, Iterator
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from minikafka.broker.clients.connections import Consumer
from minikafka.broker.clients.group_progress import GroupProgress
from minikafka.broker.clients.record_sets import RecordSet
from minikafka.core.base.ids import TopicId, TopicPartition
from minikafka.core.base.mappings import apply_changes

CLIENTS_MAX = 1_000
"""A group keeps this many members, and this many other consumers."""


@dataclass(slots=True)
class KnownMember:
    """A current or former member, or a client that has tried to become one.

    Attributes:
        first_request, last_request: the positions of its requests among those of all members.
        connection: the id in `cluster.connections` of its last request; 0 for an in-process call.
        topics: the last subscription that was accepted and not empty.
        consumer: None for in-process calls.
    """

    client_id: str
    first_request: int
    last_request: int = 0
    last_seen_ms: int = 0
    connection: int = 0
    topics: tuple[str, ...] = ()
    consumer: Consumer | None = field(default=None, compare=False)

    def on_request(self, position: int, connection: int, now_ms: int) -> None:
        """Note its latest request."""
        self.last_request, self.connection, self.last_seen_ms = position, connection, now_ms

    def on_connected(self, consumer: Consumer) -> None:
        """Note the consumer behind it."""
        self.consumer = consumer

    def subscribe(self, topics: tuple[str, ...]) -> None:
        """Note a subscription, unless it is empty, because a consumer may unsubscribe before it leaves."""
        self.topics = topics or self.topics

    def forget_topics(self, topics: Container[str]) -> None:
        """Remove topics from its subscription."""
        self.topics = tuple(topic for topic in self.topics if topic not in topics)


class FirstTopic(NamedTuple):
    """A topic as it was when a group began to read it.

    Args:
        is_recreated: the group had read an earlier topic of that name.
    """

    topic_id: TopicId
    partition_count: int
    is_recreated: bool


@dataclass(slots=True, eq=False)
class GroupHistory:
    """One group.

    Attributes:
        members: by member id, oldest first.
        consumers: all that have asked for offsets or have committed, oldest first.
        changed_ms: when a member last joined, or got its partitions.
        subscriptions: the topics that any of its consumers has subscribed to.
        former_positions: the offsets that it had reached in the partitions of deleted topics.
        is_removed: True if its coordinator no longer has it, because its offsets have expired.
        crowded_client_id: the client id of the consumers that had too many namesakes to be told apart.
        has_successor: True if a consumer with another client id has begun to fetch since.
        saved: a copy in a snapshot that still equals it.
    """

    name: str
    members: dict[str, KnownMember] = field(default_factory=dict)
    consumers: dict[Consumer, None] = field(default_factory=dict)
    changed_ms: int = -1
    subscriptions: dict[str, None] = field(default_factory=dict)
    first_topics: dict[str, FirstTopic] = field(default_factory=dict)
    former_positions: dict[TopicPartition, range] = field(default_factory=dict)
    progress: dict[tuple[TopicId, int], GroupProgress] = field(default_factory=dict)
    is_removed: bool = False
    crowded_client_id: str | None = None
    has_successor: bool = False
    saved: GroupHistory | None = None

    @property
    def is_in_use(self) -> bool:
        """True if one of its clients is connected."""
        members = (member.consumer for member in reversed(self.members.values()) if member.consumer is not None)
        return any(each.is_connected for each in members) or any(
            consumer.is_connected for consumer in reversed(self.consumers)
        )

    @property
    def follows_no_consumer(self) -> bool:
        """True if the history has given up on it, and follows none of its consumers."""
        return self.crowded_client_id is not None and not self.has_successor

    @property
    def is_given_up(self) -> bool:
        """True from a crowd of namesakes until its consumers have restarted with another client id."""
        if self.crowded_client_id is None:
            return False
        return not self.has_successor or any(
            consumer.is_given_up and consumer.is_connected for consumer in self.all_consumers()
        )

    def all_consumers(self) -> Iterator[Consumer]:
        """Yield its members and its other consumers, some of them twice."""
        yield from self.consumers
        yield from (member.consumer for member in self.members.values() if member.consumer is not None)

    def give_up(self, client_id: str) -> None:
        """Stop following its consumers with a client id, and forget what they may have been sent."""
        self.crowded_client_id, self.has_successor, self.saved = client_id, False, None
        for consumer in self.all_consumers():
            if consumer.client_id == client_id:
                consumer.give_up()
        for progress in self.progress.values():
            progress.forget_hypotheses()

    def on_new_consumer(self, consumer: Consumer) -> None:
        """Leave a consumer alone if it belongs to the crowd."""
        if consumer.client_id == self.crowded_client_id and self.is_given_up:
            consumer.give_up()

    def on_followed(self) -> None:
        """Note that a consumer which the history follows has begun to fetch."""
        self.has_successor = self.crowded_client_id is not None

    def unreplaced_members(self, present: Container[str]) -> dict[str, KnownMember]:
        """Return the current members, and the former ones that no other has replaced.

        A member replaces a former one if it came later and shares a topic with it. It is then
        taken for the next version of the same service, which may read fewer topics.

        Args:
            present: the ids of the group's current members.
        """
        last_arrival = {topic: member.first_request for member in self.members.values() for topic in member.topics}
        return {
            member_id: member
            for member_id, member in self.members.items()
            if member_id in present or all(last_arrival[topic] <= member.last_request for topic in member.topics)
        }

    def forget_topics(self, topics: Container[str]) -> None:
        """Remove topics from what its clients have asked for, because their offsets were deleted."""
        for member in self.members.values():
            member.forget_topics(topics)
        for consumer in self.consumers:
            consumer.forget_topics(topics)

    def on_rebalance(self, now_ms: int) -> None:
        """Note that a member has joined, or has got its partitions."""
        self.changed_ms = now_ms

    def on_change(self) -> None:
        """Note that it no longer equals its copy in a snapshot."""
        self.saved = None

    def set_removed(self, *, is_removed: bool) -> None:
        """Note whether its coordinator has removed it."""
        self.is_removed, self.saved = is_removed, None

    def on_saved(self, saved: GroupHistory | None) -> None:
        """Remember a copy that equals it, unless a connected client can change it unnoticed."""
        self.saved = None if self.is_in_use else saved

    def continue_after_restore(self, saved: GroupHistory, running: Container[str]) -> None:
        """Keep the positions of a running group, without the members and deletions that a restore undoes.

        Args:
            running: the ids of the members that stay in the group.
        """
        self.saved = None
        self.members = {key: each for key, each in self.members.items() if key in saved.members or key in running}
        self.consumers = {
            consumer: None for consumer in self.consumers if consumer in saved.consumers or consumer.connection.is_open
        }
        for key, progress in self.progress.items():
            progress.continue_after_restore(saved.progress.get(key), self.members, running)

    def copy(self) -> GroupHistory:
        """Return a copy that later requests do not change."""
        return replace(
            self,
            members={member_id: replace(member) for member_id, member in self.members.items()},
            consumers=dict(self.consumers),
            subscriptions=dict(self.subscriptions),
            first_topics=dict(self.first_topics),
            former_positions=dict(self.former_positions),
            progress={key: each.copy() for key, each in self.progress.items()},
            saved=None,
        )

    def with_changes(self, before: GroupHistory, after: GroupHistory) -> GroupHistory:
        """Return a copy of this saved group, with the changes between two other copies."""
        progress = dict(self.progress)
        for key in {**before.progress, **after.progress}:
            old, new = before.progress.get(key), after.progress.get(key)
            if new is None:
                progress.pop(key, None)
            elif old is None:
                progress[key] = new
            elif _content(old) != _content(new):
                progress[key] = _without_undone_deletions(new, old, self.progress.get(key))
        return replace(
            after,
            members=apply_changes(self.members, before.members, after.members),
            consumers=apply_changes(self.consumers, before.consumers, after.consumers),
            subscriptions=apply_changes(self.subscriptions, before.subscriptions, after.subscriptions),
            first_topics={
                **after.first_topics,
                **apply_changes(self.first_topics, before.first_topics, after.first_topics),
            },
            former_positions=apply_changes(self.former_positions, before.former_positions, after.former_positions),
            progress=progress,
        )


def _content(progress: GroupProgress) -> object:
    return (
        progress.committed,
        progress.rewind,
        [
            (hypothesis.content(), hypothesis.handovers, len(hypothesis.delivery_periods))
            for hypothesis in progress.hypotheses
        ],
    )


def _without_undone_deletions(after: GroupProgress, before: GroupProgress, base: GroupProgress | None) -> GroupProgress:
    kept = {} if base is None else base.possible_hypotheses()[0].deleted
    undone = {
        key: records - kept.get(key, RecordSet()) for key, records in before.possible_hypotheses()[0].deleted.items()
    }
    merged = after.copy()
    for hypothesis in merged.hypotheses:
        hypothesis.undo_deletions(undone)
    return merged
