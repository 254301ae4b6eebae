"""Whether members are still there, and whether consumers are reading, according to the history of clients.

docs/maintainers/design/0037-clients.md explains what the brokers can know, and what they cannot.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from enum import Enum, auto
from functools import cache, cached_property, lru_cache
from itertools import chain
from math import inf

from minikafka.broker.clients.connections import NO_POSITION, ClientConnection, Consumer, PartitionFetch
from minikafka.broker.clients.expected_fetch_table import HOLD_MS
from minikafka.broker.clients.group_history import KnownMember
from minikafka.broker.net.connection_log import ConnectionRecord, was_closed_by_client
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.nodes.local_hosting import LocalHosting
from minikafka.cluster.waits.group_view import Group, GroupMember, read_group, read_subscriptions
from minikafka.cluster.waits.local_groups import LocalGroups
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.groups.state.classic_group import CONSUMER_PROTOCOL_TYPE, subscribed_topics
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.broker.coordinators.group_runner import GroupCoordinatorRunner
lazy from minikafka.core.groups.re2 import compile_regex
lazy from minikafka.core.groups.state.consumer_group import ConsumerGroup

RECONNECT_MS = 5_000
"""The time that a member has to reach its new coordinator, after it has closed the connection to the former one."""
LOOKUP_MS = 300
"""A consumer without an offset sends ListOffsets within this time; librdkafka waits 100 ms first."""
NEXT_FETCH_MS = 100
"""A consumer without a backlog fetches again within this time after it has got records."""


@lru_cache(maxsize=10_000)
def _matches(regex: str, topic: str) -> bool:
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
        history: all that the cluster remembers about its clients.
    """

    def __init__(self, brokers: Brokers) -> None:
        brokers.clients.guard.require_intact()
        self.history = brokers.clients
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
        known = self.history.ledger.groups.get(group.name)
        return {} if known is None else known.unreplaced_members(alive)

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

    def members_have_positions(self, group: Group, called_ms: int) -> bool:
        """Return True if each member of a stable group is reading all of its partitions.

        Args:
            called_ms: the steady time at which the wait began.
        """
        if group.kind == "streams":
            return True  # a task pauses its partitions while it restores its state
        runner = self.runner_of(group.name)
        if runner is None:
            return False
        changed_ms = runner.changed_ms.get(group.name, -1)

        def has_position(member: GroupMember, partition: TopicPartition) -> bool:
            known = self.history.members_of(group.name).get(member.member_id)
            # A member that joins by calls within this process owns no connection, so any that is free counts.
            is_in_process = known is not None and not known.connection
            may_be_any = known is not None and self._has_begun_in_crowd(known.consumer, partition)
            return any(
                fetch.at_ms > changed_ms
                and fetch.connection.client_id == member.client_id
                and (not fetch.connection.owners if is_in_process else may_be_any or self._may_prove(fetch, group.name))
                for fetch in self._current_fetches(partition, called_ms)
            )

        return all(has_position(member, partition) for member in group.members for partition in member.partitions)

    def _has_begun_in_crowd(self, consumer: Consumer | None, partition: TopicPartition) -> bool:
        """Return True if a consumer that is lost in a crowd has probably begun to fetch.

        That is so if there are as many connections as consumers with its client id, or if `HOLD_MS` has passed.
        """
        expected_fetches = self.history.ledger.expected_fetches
        expected = (
            expected_fetches.current(consumer, partition) if consumer is not None and consumer.is_given_up else None
        )
        if expected is None or expected.is_held:
            return False
        client_id = expected.consumer.client_id
        count = sum(each.connection.client_id == client_id for each in self._fetches.get(partition, ()))
        needed = len(expected_fetches.of_namesakes(partition, client_id, self._now_ms))
        return count >= needed or expected.at_ms + HOLD_MS <= self._now_ms

    def _may_prove(self, fetch: PartitionFetch, name: str) -> bool:
        """Return True if a fetch is the group's, or may be so while no other connection is expected."""
        connection = fetch.connection
        expected_fetches = [
            expected
            for each in connection.owners_in(name)
            # A member can still fetch a partition that another one has got.
            if (expected := self.history.ledger.expected_fetches.current(each, fetch.partition))
            or not (each.is_member and each.is_assigned)
        ]
        if not expected_fetches:
            return False
        expected = expected_fetches[-1]
        if expected is None or expected.at_ms + HOLD_MS <= self._now_ms:
            return True
        if connection.consumer is None:
            return expected.is_met()
        if not (expected.is_weak and expected.offset_request and expected.has_presumed_fetchers()):
            return True
        # It has not begun where the consumer's offset said. So the consumer has sought, or is yet to come.
        return expected.at_ms + LOOKUP_MS <= self._now_ms and not self._is_namesake_about_to_fetch(connection)

    def _is_namesake_about_to_fetch(self, connection: ClientConnection) -> bool:
        """Return True if another connection with this client id looks up offsets at the same broker."""
        return any(
            each.socket.client_id == connection.client_id
            and (
                each.socket.awaited_api_key == ApiKey.LIST_OFFSETS
                or any(at_ms + HOLD_MS > self._now_ms for _, at_ms in each.lookups.values())
            )
            for each in self.history.open_connections()
            if each.socket is not None and each.broker == connection.broker and not each.fetch_times
        )

    def partitions_without_reader(self, topic: str, called_ms: int | None = None) -> list[TopicPartition]:
        """Return the partitions of a topic that no connected client has fetched.

        A member can lose a partition in each change of its group, so its earlier fetches do not count.

        Args:
            called_ms: count only the clients that have been reading since this steady time, and are in no rebalance.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION.
        """

        @cache
        def changed_ms(consumer: Consumer) -> float:
            runner = self.runner_of(consumer.group) if consumer.member_id else None
            if runner is None:
                return NO_POSITION
            if called_ms is not None:
                group = read_group(self._groups, consumer.group, offsets=False)
                if not group.is_stable and any(member.client_id == consumer.client_id for member in group.members):
                    return inf
            return runner.changed_ms.get(consumer.group, NO_POSITION)

        partitions = (TopicPartition(topic, number) for number in self._view.partitions(topic))
        return [
            partition
            for partition in partitions
            if not any(
                fetch.at_ms > min(map(changed_ms, fetch.connection.owners.values()), default=NO_POSITION)
                for fetch in self._current_fetches(partition, called_ms or NO_POSITION)
            )
        ]

    def _current_fetches(self, partition: TopicPartition, called_ms: int) -> Iterator[PartitionFetch]:
        """Yield the fetches that are waiting, came after the call, or are the last ones of a working consumer.

        Any other fetch may be that of a stopped client.
        """
        return (
            fetch
            for fetch in self._fetches.get(partition, ())
            if fetch.is_waiting or fetch.at_ms >= called_ms or self._working_until_ms(fetch.connection) >= called_ms
        )

    def _working_until_ms(self, connection: ClientConnection) -> float:
        """Return the steady time until which the consumer of a connection may have worked through fetched records.

        Meanwhile it may fetch from no broker. One that was cancelled amid these records looks the same.
        """
        return max(self._ends_of_work_ms.get(each, -inf) for each in _clients_behind(connection))

    @cached_property
    def _ends_of_work_ms(self) -> dict[object, float]:
        ends: dict[object, float] = {}
        for fetch in chain(*self._fetches.values()):
            for client in _clients_behind(fetch.connection) if fetch.delivery else ():
                ends[client] = max(self._end_of_work_ms(fetch), ends.get(client, -inf))
        return ends

    def _end_of_work_ms(self, fetch: PartitionFetch) -> float:
        """Return until when a consumer may have worked on the records of one partition; infinity if it still may."""
        delivery = fetch.delivery
        if delivery is None or self._now_ms < delivery.at_ms + NEXT_FETCH_MS:
            return -inf
        members = [
            each
            for each in fetch.connection.owners.values()
            if each.member_id and not fetch.connection.is_share_consumer
        ]
        if any(self._committed_offset(each.group, fetch.partition) < delivery.end_offset for each in members):
            return inf
        if delivery.has_fetched_again:
            return -inf
        if not members:  # a test often leaves its own consumer open after it has read one record
            return inf if delivery.end_offset - delivery.first_offset > 1 else -inf
        # A member has either finished its records, or commits before it handles them.
        return max(each.last_seen_ms for each in members)

    def _committed_offset(self, name: str, partition: TopicPartition) -> Offset:
        if name not in self._committed:
            self._committed[name] = {} if self.runner_of(name) is None else read_group(self._groups, name).committed
        return self._committed[name].get(partition, 0)

    @cached_property
    def _fetches(self) -> Mapping[TopicPartition, list[PartitionFetch]]:
        """The last fetch of each partition on each open connection."""
        image = self._view.commits.newest_image()
        fetches = defaultdict(list)
        for connection in self.history.open_connections():
            if image is not None and connection.fetch_times and self.records[connection.id].state != "closed":
                for fetch in connection.last_fetches(image.topic_names):
                    fetches[fetch.partition].append(fetch)
        return fetches

    @cached_property
    def _now_ms(self) -> int:
        return self._brokers.hosting.clock.unadvanced_monotonic_ms()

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


def _clients_behind(connection: ClientConnection) -> Iterable[object]:
    """Return the possible consumers of a connection. Without a group, only the client id links it to others."""
    return connection.owners.values() or (connection.client_id,)
