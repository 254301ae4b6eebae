"""The clients of a cluster, as its brokers know them: the one source for waits and reports.

docs/maintainers/design/0037-clients.md explains what the brokers can know, and what they cannot.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Mapping
from enum import Enum, auto
from functools import cached_property, lru_cache
from itertools import chain
from math import inf
from typing import TYPE_CHECKING

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.broker.net.connection_log import ConnectionRecord, was_closed_by_client
from minikafka.broker.requests.consumer_fetches import NO_POSITION, PartitionFetch
from minikafka.broker.requests.member_history import KnownMember
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.nodes.local_hosting import LocalHosting
from minikafka.cluster.waits.group_view import Group, GroupMember, read_group, read_subscriptions
from minikafka.cluster.waits.local_groups import LocalGroups
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.groups.state.classic_group import CONSUMER_PROTOCOL_TYPE, subscribed_topics

if TYPE_CHECKING:
    from minikafka.broker.coordinators.group_runner import GroupCoordinatorRunner
    from minikafka.core.groups.state.consumer_group import ConsumerGroup

RECONNECT_MS = 5_000
"""The time that a member has to reach its new coordinator, after it has closed the connection to the former one."""
NEXT_FETCH_MS = 100
"""A consumer without a backlog fetches again within this time after it has got records."""


@lru_cache(maxsize=10_000)
def _matches(regex: str, topic: str) -> bool:
    from minikafka.core.groups.re2 import compile_regex

    return compile_regex(regex).matches(topic)


class Presence(Enum):
    """Whether the process of a group member still exists, as far as the brokers can tell."""

    CONNECTED = auto()
    """It has a connection, or a cut link hides it. The process may be frozen."""
    UNKNOWN = auto()
    """A fault or a new coordinator has cost it its connection, so it may be about to return."""
    GONE = auto()
    """It has closed its connections by itself."""


class KnownClients:
    """The clients of a cluster at one moment.

    Create a new object for each check, because it caches what it has read.

    Attributes:
        history: the current and former members of all groups.
    """

    def __init__(self, brokers: Brokers) -> None:
        self.history = brokers.traffic.members
        self._brokers = brokers
        self._view = brokers.view
        self._groups = LocalGroups(brokers.logs)
        self._committed: dict[str, Mapping[tuple[str, int], Offset]] = {}

    # --- members -----------------------------------------------------------------------------

    def presence(self, group: Group, member: GroupMember) -> Presence:
        """Return whether a member of a group is still there."""
        known = self.history.members_of(group.name).get(member.member_id)
        own = None if known is None else self.records.get(known.connection)
        is_in_process = known is not None and not known.connection
        is_open = own is not None and own.state != "closed"
        if is_in_process or is_open or self._is_cut_off(member, group.coordinator, own):
            return Presence.CONNECTED
        if own is not None and own.closed_ms is not None and was_closed_by_client(own):
            # A client also closes the connection to a broker that is no longer its coordinator.
            is_overdue = self._brokers.hosting.clock.wall_ms() - own.closed_ms >= RECONNECT_MS
            if own.broker == group.coordinator or is_overdue:
                return Presence.GONE
        # The member's other connections are among those with its client id.
        others = self._records_by_client_id.get(member.client_id)
        if not others:
            return Presence.GONE if known is None else Presence.UNKNOWN
        if any(record.state != "closed" for record in others):
            return Presence.UNKNOWN
        last = max(others, key=lambda record: (record.closed_ms, not was_closed_by_client(record)))
        return Presence.GONE if was_closed_by_client(last) else Presence.UNKNOWN

    def members_with(self, presence: Presence, group: Group) -> list[GroupMember]:
        """Return the members of a group that have this presence."""
        return [member for member in group.members if self.presence(group, member) is presence]

    def subscriptions(self, group: Group) -> dict[str, tuple[str, ...]]:
        """Return the topics of each consumer in a group, by member id, even if it has no assignment yet."""
        if group.coordinator is None:
            return {}
        if group.kind == "share":
            return read_subscriptions(self._groups, group)
        coordinator = self._groups.coordinator_state(group.coordinator, group.name)
        modern = coordinator.consumer_group(group.name)
        if modern is not None:
            return {
                member_id: (*modern.subscribed_topics_of(member), *self._unresolved_topics(group, modern, member.regex))
                for member_id, member in modern.members.items()
            }
        classic = coordinator.classic_group(group.name)
        if classic is None or classic.protocol_type != CONSUMER_PROTOCOL_TYPE:
            return {}
        return {
            member_id: subscribed_topics(member.protocols[0].metadata) or ()
            for member_id, member in classic.members.items()
        }

    def _unresolved_topics(self, group: Group, state: ConsumerGroup, regex: str | None) -> list[str]:
        """Return the topics that match a member's expression, and that the coordinator adds within ten seconds."""
        if not regex or self._view.nodes[group.coordinator].broker.authorizer is not None:
            return []  # with ACLs, the topics depend on the member's permissions
        resolved = state.expressions[regex].topics if regex in state.expressions else ()
        return [topic for topic in self._view.image().topics if topic not in resolved and _matches(regex, topic)]

    def members_at_work(self, group: Group) -> dict[str, KnownMember]:
        """Return the members of a group that are not gone, and the former ones that have no successor."""
        if not group.protocol_type:
            return {}  # it has never had a member, so the history is that of a deleted group
        alive = {member.member_id for member in group.members if self.presence(group, member) is not Presence.GONE}
        return self.history.unreplaced_members(group.name, alive)

    def is_open(self, connection: int) -> bool:
        """Return True if the brokers still have the connection with this id."""
        record = self.records.get(connection)
        return record is not None and record.state != "closed"

    def runner_of(self, name: str) -> GroupCoordinatorRunner | None:
        """Return the running coordinator of a group; None if there is none, or if it is loading."""
        try:
            broker = self._groups.group_coordinator(name)
            runner = None if broker is None else self._view.nodes[broker].broker.groups.runner_for(name)
        except KafkaError:
            return None
        return None if runner is None or runner.loading else runner

    def _is_cut_off(self, member: GroupMember, broker: int, own: ConnectionRecord | None) -> bool:
        """Return True if the member gets no responses, which explains why it has no connection."""
        hosting = self._brokers.hosting
        if not isinstance(hosting, LocalHosting) or not hosting.network.links.is_cut(broker, member.client_id):
            return False
        # The end of a connection cannot cross a cut, so the client has closed it before.
        has_left = own is not None and was_closed_by_client(own)
        return not (has_left and hosting.network.links.is_cut(member.client_id, broker))

    # --- readers -----------------------------------------------------------------------------

    def arrival_times_ms(self, group: Group) -> dict[str, int]:
        """Return when a group first saw each client id. A connection that was reading then is not a member's."""
        arrival_ms: dict[str, int] = {}
        for known in self.history.members_of(group.name).values():
            arrival_ms.setdefault(known.client_id, known.first_seen_ms)
        return arrival_ms

    def members_have_positions(self, group: Group, called_ms: int) -> bool:
        """Return True if each member of a stable group is reading all of its partitions.

        A fetch names no group, only a client id. If connected members of several groups share
        that id, each of them must be fetching the partition on a connection of its own.

        Args:
            called_ms: the steady time at which the wait began.
        """
        if group.kind == "streams":
            return True  # a task pauses its partitions while it restores its state
        runner = self.runner_of(group.name)
        if runner is None:
            return False
        changed_ms = runner.changed_ms.get(group.name, -1)
        arrival_ms = self.arrival_times_ms(group)

        def has_position(client_id: str, partition: TopicPartition) -> bool:
            fetches = [fetch for fetch in self._current_fetches(partition, called_ms) if fetch.client_id == client_id]
            return len(fetches) >= self._reading_members[client_id, partition] and any(
                fetch.at_ms > changed_ms and fetch.reading_since_ms >= arrival_ms.get(client_id, -1)
                for fetch in fetches
            )

        return all(
            has_position(member.client_id, partition) for member in group.members for partition in member.partitions
        )

    def partitions_without_reader(self, topic: str, called_ms: int | None = None) -> list[TopicPartition]:
        """Return the partitions of a topic that no connected client has fetched.

        A member can lose a partition in each change of its group, so its earlier fetches do not count.

        Args:
            called_ms: count only the clients that have been reading since this steady time, and are in no rebalance.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION.
        """
        subscribers = dict.fromkeys(
            (name, member.client_id) for (name, _), member in self.history.subscribers_of(topic).items()
        )
        changed_ms: defaultdict[str, float] = defaultdict(lambda: NO_POSITION)
        for name, client_id in subscribers:
            if (runner := self.runner_of(name)) is not None:
                changed_ms[client_id] = max(changed_ms[client_id], runner.changed_ms.get(name, NO_POSITION))
                if called_ms is not None:
                    group = read_group(self._groups, name, offsets=False)
                    if not group.is_stable and any(member.client_id == client_id for member in group.members):
                        changed_ms[client_id] = inf
        partitions = (TopicPartition(topic, number) for number in self._view.partitions(topic))
        return [
            partition
            for partition in partitions
            if not any(
                fetch.at_ms > changed_ms[fetch.client_id]
                for fetch in self._current_fetches(partition, called_ms or NO_POSITION)
            )
        ]

    def _current_fetches(self, partition: TopicPartition, called_ms: int) -> list[PartitionFetch]:
        """Return the fetches that are waiting, came after the call, or are the last ones of a working consumer.

        Any other fetch may be that of a stopped client.
        """
        return [
            fetch
            for fetch in self.fetches.get(partition, ())
            if fetch.is_waiting
            or fetch.at_ms >= called_ms
            or self._working_until_ms.get((fetch.client_id, partition.topic), -inf) >= called_ms
        ]

    @cached_property
    def _working_until_ms(self) -> dict[tuple[str, str], float]:
        """By client id and topic, the steady time until which a consumer may have worked through fetched records.

        Meanwhile it may fetch none of its topics. One that was cancelled amid these records looks the same.
        """
        working: dict[tuple[str, str], float] = {}
        topics_by_connection: defaultdict[tuple[int, str], set[str]] = defaultdict(set)
        for fetch in chain(*self.fetches.values()):
            key = fetch.client_id, fetch.partition.topic
            working[key] = max(self._end_of_work_ms(fetch), working.get(key, -inf))
            topics_by_connection[fetch.connection, fetch.client_id].add(fetch.partition.topic)
        consumers = [(client_id, topics) for (_, client_id), topics in topics_by_connection.items()]
        consumers += [(each.client_id, {topic for topic, _ in each.partitions}) for each in self._connected_members]
        for client_id, topics in consumers:
            keys = [(client_id, topic) for topic in topics]
            working |= dict.fromkeys(keys, max((working.get(key, -inf) for key in keys), default=-inf))
        return working

    def _end_of_work_ms(self, fetch: PartitionFetch) -> float:
        """Return until when a consumer may have worked on the records of one partition; infinity if it still may."""
        delivery = fetch.delivery
        if delivery is None or self._brokers.hosting.clock.unadvanced_monotonic_ms() < delivery.at_ms + NEXT_FETCH_MS:
            return -inf
        members = {
            name: member
            for (name, _), member in self.history.subscribers_of(fetch.partition.topic).items()
            if member.client_id == fetch.client_id
        }
        if any(self._committed_offset(name, fetch.partition) < delivery.end_offset for name in members):
            return inf
        if delivery.has_fetched_again:
            return -inf
        if not members:  # a test often leaves its own consumer open after it has read one record
            return inf if delivery.end_offset - delivery.first_offset > 1 else -inf
        # A member has either finished its records, or commits before it handles them.
        return max(member.last_seen_ms for member in members.values())

    def _committed_offset(self, name: str, partition: TopicPartition) -> Offset:
        if name not in self._committed:
            self._committed[name] = {} if self.runner_of(name) is None else read_group(self._groups, name).committed
        return self._committed[name].get(partition, 0)

    @cached_property
    def fetches(self) -> Mapping[TopicPartition, list[PartitionFetch]]:
        """The last fetch of each partition on each open connection."""
        image = self._view.commits.newest_image()
        fetches = defaultdict(list)
        for node in self._view.nodes.values():
            for fetch in () if image is None else node.broker.clients.last_fetches(image):
                if self.is_open(fetch.connection):
                    fetches[fetch.partition].append(fetch)
        return fetches

    @cached_property
    def _reading_members(self) -> Counter[tuple[str, TopicPartition]]:
        """The number of connected members with a client id that have a partition, over all groups."""
        return Counter(
            (member.client_id, partition) for member in self._connected_members for partition in member.partitions
        )

    @cached_property
    def _connected_members(self) -> list[GroupMember]:
        members = []
        for broker, node in self._view.nodes.items():
            groups = node.broker.groups
            for name in groups.connected.group_ids():
                if self._view.leader(OFFSETS_TOPIC, groups.partition_for(name)) == broker:
                    members += self.members_with(Presence.CONNECTED, read_group(self._groups, name, offsets=False))
        return members

    # --- connections -------------------------------------------------------------------------

    @cached_property
    def records(self) -> Mapping[int, ConnectionRecord]:
        """The connections by their ids."""
        return {record.id: record for record in self._brokers.connections.records(ending_as_closed=True)}

    @cached_property
    def _records_by_client_id(self) -> Mapping[str | None, list[ConnectionRecord]]:
        records = defaultdict(list)
        for record in self.records.values():
            records[record.client_id].append(record)
        return records
