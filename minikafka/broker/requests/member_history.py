"""What the coordinators of a cluster have seen of the clients of groups, for waits and reports.

All brokers share one history, because it has to outlast a member's coordinator and the member
itself. No decision of a broker depends on it.
"""

from __future__ import annotations

from collections.abc import Container, Mapping
from dataclasses import dataclass, field
from typing import TypeAlias

from minikafka.core.base.ids import TopicPartition

MEMBERS_MAX = 10_000
"""The history forgets its oldest member at this number, and likewise the oldest user of offsets."""
COMMITS_MAX = 100_000
"""The history keeps the kind of the last commit for this many pairs of a group and a partition."""

MemberKey: TypeAlias = tuple[str, str]
"""A group id and a member id."""


@dataclass(slots=True)
class KnownMember:
    """A current or former member, or a client that has tried to become one.

    Attributes:
        first_seen_ms, last_seen_ms: the steady times of its first and its last request.
        first_request, last_request: their positions among the requests of all members.
        connection: the id in `cluster.connections` of its last request; 0 for an in-process call.
        topics: the last subscription that was accepted and not empty.
    """

    client_id: str
    first_seen_ms: int
    first_request: int
    last_request: int = 0
    last_seen_ms: int = 0
    connection: int = 0
    topics: tuple[str, ...] = ()


@dataclass(slots=True)
class OffsetUser:
    """A connection that has used the offsets of a group, as a consumer with `assign()` does. Times are steady.

    Attributes:
        asked_ms: when it first asked for the committed offset of each partition.
        first_commit_ms: None if it has not committed.
        is_before_restore: True if the cluster has been restored since its first request.
    """

    client_id: str
    last_seen_ms: int = 0
    asked_ms: dict[TopicPartition, int] = field(default_factory=dict)
    first_commit_ms: int | None = None
    is_before_restore: bool = False


class MemberHistory:
    """The newest `MEMBERS_MAX` members of all groups."""

    def __init__(self) -> None:
        self._members: dict[MemberKey, KnownMember] = {}
        self._by_group: dict[str, dict[str, KnownMember]] = {}
        self._by_topic: dict[str, dict[MemberKey, KnownMember]] = {}
        self._offset_users: dict[tuple[str, int], OffsetUser] = {}
        self._commits: dict[tuple[str, TopicPartition], bool] = {}
        self._request_count = 0

    def record_request(self, key: MemberKey, client_id: str, connection: int, now_ms: int) -> None:
        """Record that a member has sent a request on a connection."""
        self._request_count += 1
        member = self._members.get(key)
        if member is None:
            if len(self._members) >= MEMBERS_MAX:
                self._forget(next(iter(self._members)))
            member = self._members[key] = KnownMember(client_id, now_ms, self._request_count)
            self._by_group.setdefault(key[0], {})[key[1]] = member
        member.last_request = self._request_count
        member.last_seen_ms = now_ms
        member.connection = connection

    def record_subscription(self, key: MemberKey, topics: tuple[str, ...]) -> None:
        """Record the topics of a member. A consumer may unsubscribe before it leaves, which changes nothing."""
        if topics and key in self._members:
            self._set_topics(key, topics)

    def record_offset_request(self, group_id: str, client_id: str, connection: int, now_ms: int) -> OffsetUser:
        """Record that a connection asks for a group's offsets or commits them, and return its entry."""
        user = self._offset_users.get((group_id, connection))
        if user is None:
            if len(self._offset_users) >= MEMBERS_MAX:
                del self._offset_users[next(iter(self._offset_users))]
            user = self._offset_users[group_id, connection] = OffsetUser(client_id)
        user.last_seen_ms = now_ms
        return user

    def record_commit(self, group_id: str, partition: TopicPartition, *, is_in_transaction: bool) -> None:
        """Record that a coordinator has accepted a change of a group's offset."""
        self._commits[group_id, partition] = is_in_transaction
        if len(self._commits) > COMMITS_MAX:
            del self._commits[next(iter(self._commits))]

    def was_committed_in_transaction(self, group_id: str, partition: TopicPartition) -> bool:
        """Return True if a transaction has made the last change of a group's offset."""
        return self._commits.get((group_id, partition), False)

    def forget_topics(self, group_id: str, topics: Container[str]) -> None:
        """Remove topics from the subscriptions of a group, because their offsets were deleted."""
        for member_id, member in self.members_of(group_id).items():
            self._set_topics((group_id, member_id), tuple(topic for topic in member.topics if topic not in topics))
        for (name, _), user in self._offset_users.items():
            if name == group_id:
                user.asked_ms = {key: at_ms for key, at_ms in user.asked_ms.items() if key.topic not in topics}

    def forget_group(self, group_id: str) -> None:
        """Remove the members of a deleted group."""
        for member_id in list(self.members_of(group_id)):
            self._forget((group_id, member_id))
        self._offset_users = {key: user for key, user in self._offset_users.items() if key[0] != group_id}

    def forget_all_except(self, kept: Container[MemberKey]) -> None:
        """Remove the members that a restore has undone."""
        for key in [key for key in self._members if key not in kept]:
            self._forget(key)
        for user in self._offset_users.values():
            user.is_before_restore = True

    def members(self) -> Mapping[MemberKey, KnownMember]:
        """Return all members, oldest first."""
        return self._members

    def members_of(self, group_id: str) -> Mapping[str, KnownMember]:
        """Return the members of a group by their ids, oldest first."""
        return self._by_group.get(group_id, {})

    def subscribers_of(self, topic: str) -> Mapping[MemberKey, KnownMember]:
        """Return the members that have subscribed to a topic."""
        return self._by_topic.get(topic, {})

    def offset_users(self) -> Mapping[tuple[str, int], OffsetUser]:
        """Return the users of offsets by group id and connection, oldest first."""
        return self._offset_users

    def unreplaced_members(self, group_id: str, present: Container[str]) -> dict[str, KnownMember]:
        """Return the current members of a group, and the former ones that no other has replaced.

        A member replaces a former one if it came later and shares a topic with it. It is then
        taken for the next version of the same service, which may read fewer topics.

        Args:
            present: the ids of the group's current members.
        """
        members = self.members_of(group_id)
        last_arrival = {topic: member.first_request for member in members.values() for topic in member.topics}
        return {
            member_id: member
            for member_id, member in members.items()
            if member_id in present or all(last_arrival[topic] <= member.last_request for topic in member.topics)
        }

    def _set_topics(self, key: MemberKey, topics: tuple[str, ...]) -> None:
        member = self._members[key]
        if topics == member.topics:
            return
        for topic in dict.fromkeys(member.topics):
            del self._by_topic[topic][key]
            if not self._by_topic[topic]:
                del self._by_topic[topic]
        member.topics = topics
        for topic in topics:
            self._by_topic.setdefault(topic, {})[key] = member

    def _forget(self, key: MemberKey) -> None:
        group_id, member_id = key
        self._set_topics(key, ())
        del self._members[key]
        del self._by_group[group_id][member_id]
        if not self._by_group[group_id]:
            del self._by_group[group_id]
