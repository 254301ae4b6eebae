"""`ClientHistory`: receives each fact about a client once, from any broker of a cluster. Times are steady."""

from collections import deque
from collections.abc import Callable, Collection, Container, Iterable, Iterator, Mapping, Sequence
from functools import cached_property, partial
from math import inf
from typing import Any

from minikafka.broker.clients.connections import (
    NAMES_MAX,
    ClientConnection,
    Consumer,
    FetchKey,
    LogEdge,
    Lookup,
    MemberKey,
    Membership,
    put_newest,
)
from minikafka.broker.clients.departures import classify_expiry, end_lifetime
from minikafka.broker.clients.guard import Guard, guarded
from minikafka.broker.clients.handovers import Committer, Departure, MemberLifetime, Rewind
from minikafka.broker.clients.writes import WriteLedger
from minikafka.broker.net.connection import CLOSED_BY_CLIENT, RESET_BY_CLIENT, Connection
from minikafka.broker.net.connection_log import CLOSED_MAX, ConnectionLog
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.event_reasons import RebalanceReason
from minikafka.core.base.events import CommitWentBack
from minikafka.core.base.ids import Offset, ProducerId, TopicPartition
from minikafka.core.records.batch import Batch
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.broker.clients.commit_follower import Commit, CommitFollower
lazy from minikafka.broker.clients.coordinator_watcher import CoordinatorWatcher
lazy from minikafka.broker.clients.expected_fetch import ExpectedFetch, OffsetRequest
lazy from minikafka.broker.clients.fetch_follower import FetchFollower
lazy from minikafka.broker.clients.group_history import CLIENTS_MAX, GroupHistory, KnownMember
lazy from minikafka.broker.clients.group_ledger import GroupLedger, Replica, SavedGroups, merge_groups
lazy from minikafka.broker.clients.solver import drop_unlikely_slots
lazy from minikafka.broker.ledgers import Restoration
lazy from minikafka.core.groups.records.group_records import OffsetCommitted
lazy from minikafka.core.metadata.image import MetadataImage
lazy from minikafka.core.wire.codec import RequestHeader

_CLIENTS_MAX = 1_000
_PRODUCE, _METADATA = ApiKey.PRODUCE, ApiKey.METADATA
"""Each request is compared with them, and the lookup in an enum is slow."""
_PREPARATIONS = frozenset(
    (
        ApiKey.API_VERSIONS,
        ApiKey.SASL_HANDSHAKE,
        ApiKey.SASL_AUTHENTICATE,
        _METADATA,
        ApiKey.LIST_OFFSETS,
        ApiKey.OFFSET_FOR_LEADER_EPOCH,
    )
)
"""The requests that a consumer may send between its OffsetFetch and its first Fetch."""


class ClientHistory:
    """All that a cluster remembers about its clients: a `Ledger`.

    Args:
        log_end: returns the end of a partition's log; None without a running replica.

    Attributes:
        log: the connections as `cluster.connections` shows them.
        connections: what the same connections have done, by their ids.
        in_process: what the calls from within this process have done, by client id.
        writes: the latest writes, which are a ledger of their own.
        guard: holds the first error while the history took a fact in.
        watchers: one for each service of the cluster. Other threads change the list, so iterate over a copy.
        staggers_starts: False if no OffsetFetch may wait for a namesake.
        restored_ms: the time of the last restore.
    """

    def __init__(
        self,
        wall_ms: Callable[[], int] = int,
        steady_ms: Callable[[], int] = int,
        log_end: Callable[[TopicPartition], Offset | None] = lambda partition: None,
    ) -> None:
        self.log = ConnectionLog(wall_ms, self)
        self.connections: dict[int, ClientConnection] = {}
        self.in_process: dict[str, ClientConnection] = {}
        self.guard = Guard()
        self.writes = WriteLedger(steady_ms, self._can_respond, self.guard)
        self.watchers: list[CoordinatorWatcher] = []
        self.staggers_starts = True
        self.restored_ms = -1
        self._steady_ms = steady_ms
        self._log_end = log_end
        self._closed: deque[ClientConnection] = deque()
        self._member_requests = 0
        self._prepared_ms: dict[str, int] = {}

    @cached_property
    def ledger(self) -> GroupLedger:
        """What the groups have done."""
        return GroupLedger(self.guard, self._steady_ms)

    @cached_property
    def fetches(self) -> FetchFollower:
        """Receives the fetches and the lookups of offsets."""
        return FetchFollower(self.ledger)

    @cached_property
    def _commits(self) -> CommitFollower:
        return CommitFollower(self.ledger, self._log_end)

    # --- questions ---

    def members_of(self, name: str) -> Mapping[str, KnownMember]:
        """Return the current and former members of a group by their ids, oldest first."""
        group = self.ledger.groups.get(name)
        return {} if group is None else group.members

    def members(self) -> Iterator[tuple[MemberKey, KnownMember]]:
        """Yield the current and former members of all groups."""
        for name, group in self.ledger.groups.items():
            yield from (((name, member_id), member) for member_id, member in group.members.items())

    def open_connections(self) -> list[ClientConnection]:
        """Return the connections that the brokers still have."""
        return [self.connections[connection.record_id] for connection in self.log.open_connections()]

    def _can_respond(self, record_id: int) -> bool:
        connection = self.connections.get(record_id)
        return connection is not None and connection.socket is not None and connection.socket.can_respond

    # --- connections ---

    @guarded
    def on_opened(self, broker: int, socket: Connection) -> None:
        """Add a connection that a broker has accepted."""
        self.connections[socket.record_id] = ClientConnection(socket.record_id, broker, socket, self._steady_ms())
        socket.on_delivered = self.writes.on_answered

    @guarded
    def on_closed(self, socket: Connection, reason: str, *, with_broker: bool) -> None:
        """Note the end of a connection."""
        connection = self.connections[socket.record_id]
        by_client = reason in (CLOSED_BY_CLIENT, RESET_BY_CLIENT)
        connection.on_closed(self._steady_ms(), by_client=by_client, with_broker=with_broker)
        self.writes.on_connection_ended(connection.broker, connection.id)
        for consumer in (*connection.consumers.values(), *connection.owners.values()):
            if consumer.is_gone:
                self.ledger.expected_fetches.withdraw(consumer)
        self._closed.append(connection)
        if len(self._closed) > CLOSED_MAX:
            self._forget(self._closed.popleft())

    def _forget(self, connection: ClientConnection) -> None:
        del self.connections[connection.id]
        connection.last_exchanges.clear()  # a group may keep the rest
        for consumer in connection.owners.values():
            consumer.forget_reader(connection)
        if connection.slots:
            drop_unlikely_slots(connection)  # they would keep a chain of finished consumers in memory

    @guarded
    def connection(self, record_id: int, client_id: str | None) -> ClientConnection | None:
        """Return the connection of a request; None for one from this process or from another broker."""
        connection = self.connections.get(record_id)
        if connection is not None and not connection.is_named:
            connection.on_first_request(client_id)
        return connection

    @guarded
    def on_exchange(
        self, record_id: int, request: Any, entry: tuple[Any, ...] | None, header: RequestHeader, count: int = 1
    ) -> None:
        """Note a request that has got its response, or a Produce that has ended its connection.

        Args:
            entry: its entry in the journal of requests, from which a report decodes the errors.
            count: the number of Produce requests to the same topic that end with this one.
        """
        connection = self.connections.get(record_id)
        if connection is None or not connection.is_named:
            connection = self.connection(record_id, header.client_id) if record_id else self._caller(header.client_id)
        if connection is None:
            return
        key = header.api_key
        if key in _PREPARATIONS and record_id:
            put_newest(self._prepared_ms, connection.client_id, self._steady_ms(), _CLIENTS_MAX)
        if entry is None:  # `check` keeps no requests
            return
        connection.last_exchanges[key] = entry
        if key == _PRODUCE:
            connection.on_produce(request.topics, count)
        elif key == _METADATA and len(connection.described_topics) < NAMES_MAX:
            connection.described_topics.update({topic.name: None for topic in request.topics or () if topic.name})

    def _caller(self, client_id: str | None) -> ClientConnection:
        name = client_id or ""
        if name not in self.in_process:
            put_newest(self.in_process, name, ClientConnection(0, 0, None, 0, name), _CLIENTS_MAX)
        return self.in_process[name]

    @guarded
    def on_transaction_request(self, record_id: int, transactional_id: str, *, is_init: bool) -> None:
        """Note the transactional id that a connection uses."""
        if record_id in self.connections:
            self.connections[record_id].on_transaction_request(transactional_id)
        for watcher in tuple(self.watchers) if is_init else ():
            watcher.on_producer_init(record_id, transactional_id)

    # --- members ---

    @guarded
    def on_member(self, record_id: int, client_id: str | None, key: MemberKey) -> None:
        """Note a request of a member, whose id is empty in its first join."""
        name, member_id = key
        for watcher in tuple(self.watchers):
            watcher.on_member_request(record_id, name, member_id)
        connection = self.connection(record_id, client_id)
        if not member_id:
            if connection is not None:
                self._consumer(name, connection)
            return
        now_ms = self._steady_ms()
        self._member_requests += 1
        member = self.members_of(name).get(member_id) or self._add_member(key, client_id or "", now_ms)
        self.ledger.group(name)  # so that the ledger forgets other groups first
        member.on_request(self._member_requests, record_id, now_ms)
        if key not in (memberships := (connection or self._caller(client_id)).memberships):
            put_newest(memberships, key, Membership(), _CLIENTS_MAX)
        if connection is None:
            return
        consumer = member.consumer
        if consumer is None:
            member.on_connected(consumer := self._consumer(name, connection))
            consumer.on_joined(member_id, now_ms)
        consumer.on_request(connection, now_ms)

    def _add_member(self, key: MemberKey, client_id: str, now_ms: int) -> KnownMember:
        self.ledger.on_new_member(key[0])
        group, member = self.ledger.group(key[0]), KnownMember(client_id, self._member_requests)
        put_newest(group.members, key[1], member, CLIENTS_MAX)
        group.on_rebalance(now_ms)
        return member

    def _consumer(self, name: str, connection: ClientConnection) -> Consumer:
        if name not in connection.consumers:
            consumer, group = Consumer(name, connection), self.ledger.groups.get(name)
            put_newest(connection.consumers, name, consumer, _CLIENTS_MAX)
            if group is not None:
                group.on_new_consumer(consumer)
        return connection.consumers[name]

    @guarded
    def on_accepted(
        self,
        record_id: int,
        key: MemberKey,
        topics: tuple[str, ...],
        *,
        is_join: bool,
        rebalance_timeout_ms: float = inf,
        is_static: bool = False,
    ) -> None:
        """Note that a coordinator has accepted a member's request, with its subscription if it has one."""
        member = self.members_of(key[0]).get(key[1])
        if member is None:
            return
        group = self.ledger.group(key[0])
        member.subscribe(topics)
        self.ledger.subscribe(group, topics)
        memberships = (self.connections.get(record_id) or self._caller(member.client_id)).memberships
        memberships.setdefault(key, Membership()).on_accepted(is_join=is_join)
        if is_join:
            group.on_rebalance(member.last_seen_ms)
            if member.consumer is not None:
                lifetime = member.consumer.on_joined(member.consumer.member_id, member.last_seen_ms)
                lifetime.on_join_accepted(rebalance_timeout_ms, is_static=is_static)

    @guarded
    def on_assigned(
        self, key: MemberKey, assignment: Iterable[tuple[str, Iterable[int]]], image: MetadataImage, *, is_new: bool
    ) -> None:
        """Note all the partitions of a member.

        Args:
            is_new: False if it has had them for some time, and was only disconnected or unknown.
        """
        member = self.members_of(key[0]).get(key[1])
        if member is None or member.consumer is None:
            return
        now_ms = self._steady_ms()
        partitions = dict.fromkeys(TopicPartition(topic, number) for topic, numbers in assignment for number in numbers)
        existing = [each for each in partitions if image.partition(each) is not None]
        self.ledger.expected_fetches.on_assigned(member.consumer, existing, now_ms)
        if is_new:
            self.ledger.group(key[0]).on_rebalance(now_ms)
            self.ledger.begin_delivery_periods(
                member.consumer, [(image.topics[each.topic].topic_id, each[1]) for each in existing], now_ms
            )
        for partition in () if is_new else existing:
            progress = self.ledger.group(key[0]).progress.get((image.topics[partition.topic].topic_id, partition[1]))
            asked = None if progress is None else progress.asked
            if asked is not None and asked.consumer is member.consumer and not asked.started_fetchers:
                self.ledger.expected_fetches.add(
                    asked
                )  # it was disconnected between its OffsetFetch and its first Fetch
            self._commits.on_returned(member.consumer, partition, image.topics[partition.topic], now_ms)

    @guarded
    def lacks_assignment(self, key: MemberKey) -> bool:
        """Return True if a member has got its partitions before the cluster's start, or before it disconnected."""
        member = self.members_of(key[0]).get(key[1])
        return (
            member is not None
            and member.consumer is not None
            and member.consumer.is_member
            and not member.consumer.is_assigned
        )

    @guarded
    def on_share_fetch(self, record_id: int, client_id: str | None, key: MemberKey) -> ClientConnection | None:
        """Return the connection of a ShareFetch, which names its member."""
        connection, member = self.connection(record_id, client_id), self.members_of(key[0]).get(key[1])
        if connection is not None:
            connection.on_share_fetch()
            if member is not None and member.consumer is not None and not connection.is_proven:
                self.ledger.ownership.prove(connection, member.consumer)
        return connection

    @guarded
    def on_left(self, record_id: int, client_id: str | None, key: MemberKey, reason: str) -> None:
        """Note that a member has left its group, or that an administrator has removed it."""
        membership = (self.connections.get(record_id) or self._caller(client_id)).memberships.get(key)
        member = self.members_of(key[0]).get(key[1])
        if membership is None and member and member.consumer and member.client_id == (client_id or ""):
            membership = member.consumer.connection.memberships.get(key)  # kafka-go leaves on a new connection
        if membership is None:
            return
        lifetime = None
        if member is not None and member.consumer is not None:
            member.consumer.on_left()
            self.ledger.expected_fetches.withdraw(member.consumer)
            if (lifetime := self._end_lifetime(key, "left")) is not None:
                lifetime.on_left(reason, member.consumer.connection)
        membership.on_left(reason, lifetime)

    @guarded
    def on_timed_out(self, key: MemberKey, reason: RebalanceReason) -> None:
        """Note that a coordinator removes a member."""
        member = self.members_of(key[0]).get(key[1])
        if member is not None and member.consumer is not None:
            is_late = reason == "rebalance_timeout" and classify_expiry(member.consumer) == "silent"
            self._end_lifetime(key, "late" if is_late else classify_expiry(member.consumer))

    def _end_lifetime(self, key: MemberKey, departure: Departure) -> MemberLifetime | None:
        consumer = self.members_of(key[0])[key[1]].consumer
        lifetime = None if consumer is None else consumer.lifetime
        if lifetime is None or lifetime.member_id != key[1] or lifetime.departure is not None:
            return None
        end_lifetime(lifetime, departure, self.ledger.group(key[0]), self.writes, self._steady_ms())
        return lifetime

    # --- fetches ---

    @guarded
    def on_lookup(self, record_id: int, client_id: str | None, replica: Replica, edge: LogEdge, offset: Offset) -> None:
        """Note that ListOffsets has returned the start or the end of a log."""
        if (connection := self.connection(record_id, client_id)) is not None:
            self.fetches.on_lookup(connection, replica, edge, Lookup(offset, self._steady_ms()))

    @guarded
    def on_fetch_waits(self, connection: ClientConnection, response: Deferred[Any]) -> None:
        """Note that a Fetch or a ShareFetch has no response yet."""
        connection.on_fetch_waits(response)

    @guarded
    def on_shares_sent(
        self, connection: ClientConnection, partitions: Mapping[Any, object], sent: Mapping[FetchKey, Sequence[Batch]]
    ) -> None:
        """Note the partitions of a ShareFetch, and the batches in its response."""
        now_ms = self._steady_ms()
        connection.on_fetch(partitions, now_ms)
        for key, batches in sent.items():
            connection.on_delivery(key, batches, now_ms)

    # --- offsets ---

    @guarded
    def on_asking(
        self, connection: ClientConnection, key: MemberKey, partitions: Iterable[TopicPartition]
    ) -> list[ExpectedFetch]:
        """Note that an OffsetFetch has arrived, and return its expected fetches if it may have to wait for a namesake."""
        if key[1] in self.members_of(key[0]):
            self.on_member(connection.id, connection.client_id, key)
        expected_fetches = self.ledger.expected_fetches.about_to_start(key[0], connection, partitions)
        for consumer in dict.fromkeys(expected.consumer for expected in expected_fetches):
            consumer.on_asking()
        return expected_fetches if self.staggers_starts else []

    @guarded
    def hold_for_namesake(
        self, expected_fetches: Sequence[ExpectedFetch], leaders: Mapping[TopicPartition, int]
    ) -> int:
        """Return for how many milliseconds the OffsetFetch of some expected fetches still has to wait."""
        consumer, now_ms = expected_fetches[0].consumer, self._steady_ms()
        busy_ms = partial(self._last_preparation_ms, consumer.client_id, now_ms)
        return max(
            0, self.ledger.expected_fetches.namesake_starts_until_ms(consumer, leaders, now_ms, busy_ms) - now_ms
        )

    @guarded
    def set_held(self, expected_fetches: Iterable[ExpectedFetch], *, is_held: bool) -> None:
        """Note whether the OffsetFetch of some expected fetches is waiting for a namesake."""
        for expected in expected_fetches:
            expected.set_held(is_held=is_held)

    @guarded
    def may_be_held(self, key: MemberKey) -> bool:
        """Return True if the next OffsetFetch of a member may have to wait for a namesake."""
        member = self.members_of(key[0]).get(key[1])
        if member is None or member.consumer is None or not self.staggers_starts:
            return False
        return self.ledger.expected_fetches.may_have_to_wait(member.consumer, self._steady_ms())

    def _last_preparation_ms(self, client_id: str, now_ms: int) -> int:
        """Return when a client with this id last got a response that precedes a first fetch; now if it awaits one."""
        is_waiting = any(
            connection.socket.awaited_api_key in _PREPARATIONS | {ApiKey.FETCH}
            for connection in self.open_connections()
            if connection.socket is not None and connection.client_id == client_id and not connection.fetch_times
        )
        return now_ms if is_waiting else self._prepared_ms.get(client_id, 0)

    @guarded
    def on_asked(
        self,
        connection: ClientConnection,
        name: str,
        offsets: Mapping[TopicPartition, Offset | None],
        image: MetadataImage,
        arrived_ms: int,
        written: Container[TopicPartition],
    ) -> None:
        """Note the committed offsets that a client has been given.

        Args:
            written: the partitions for which the coordinator has an offset, replicated or not.
        """
        ledger, now_ms = self.ledger, self._steady_ms()
        group = ledger.group(name)
        asker = self._offset_user(group, connection, now_ms)
        is_tool = not asker.member_id and any(
            member.consumer and member.consumer.is_member for member in group.members.values()
        )
        for partition, offset in offsets.items():
            if partition not in asker.asked_ms:
                put_newest(asker.asked_ms, partition, now_ms)
            if image.partition(partition) is None:
                continue
            topic = image.topics[partition.topic]
            request = OffsetRequest(arrived_ms, now_ms, topic.topic_id, offset)
            if (expected := ledger.expected_fetches.on_asked(asker, partition, request, is_tool=is_tool)) is not None:
                progress = ledger.progress(group, topic.topic_id, partition, topic)
                progress.on_asked(expected, offset, is_written=partition in written)

    def _offset_user(self, group: GroupHistory, connection: ClientConnection, now_ms: int) -> Consumer:
        for each in reversed(group.consumers) if group.name not in connection.consumers else ():
            # Without a member id, only this shows that a consumer has come back after a fault.
            former = each.connection
            has_lost_coordinator = former.broker != connection.broker or not (former.is_open or former.has_left)
            has_closed = not each.readers or (each.may_have_left and not each.is_connected)
            is_alike = not has_closed and not each.member_id and each.client_id == connection.client_id
            if has_lost_coordinator and is_alike and not each.is_gone:
                each.on_request(connection, now_ms)
                break
        consumer = self._consumer(group.name, connection)
        consumer.on_request(consumer.connection, now_ms)
        if consumer not in group.consumers:
            put_newest(group.consumers, consumer, None, _CLIENTS_MAX)
        return consumer

    @guarded
    def is_steady_commit(self, connection: ClientConnection | None, commit: OffsetCommitted, now_ms: int) -> bool:
        """Store a commit that only follows the run that the last one did; return False for any other.

        This is the path of nearly all commits, so `GroupProgress.catch_up` does the work later.
        """
        group, value = self.ledger.groups.get(commit.group_id), commit.value
        if group is None or value is None:
            return False
        progress = group.progress.get((value.topic_id, commit.partition))
        if progress is None or connection is None:
            return False
        is_new = progress.committed != value.offset
        if not progress.commit_if_steady(value.offset, connection):
            return False
        consumer = connection.consumers[commit.group_id]
        if consumer.lifetime is not None:
            consumer.lifetime.on_commit(now_ms, is_new=is_new)
        consumer.commits[progress.partition] = value.offset
        return True

    @guarded
    def on_commit(
        self,
        connection: ClientConnection | None,
        client_id: str | None,
        member_id: str,
        record: OffsetCommitted,
        producer_id: ProducerId | None,
        image: MetadataImage,
    ) -> None:
        """Note an offset that a coordinator has accepted. The member id is empty outside a membership."""
        partition = TopicPartition(record.topic, record.partition)
        if record.value is None or image.partition(partition) is None:
            return
        group, offset, now_ms, consumer = (
            self.ledger.group(record.group_id),
            record.value.offset,
            self._steady_ms(),
            None,
        )
        if connection is not None:
            user = self._offset_user(group, connection, now_ms)
            user.on_commit(now_ms)
            member = group.members.get(member_id)
            consumer = user if member is None or member.consumer is None else member.consumer
        is_members = bool(member_id) and (consumer is None or bool(consumer.member_id) or producer_id is None)
        commit = Commit(partition, offset, connection, consumer, is_members, producer_id, client_id, member_id)
        self._commits.on_commit(group, image.topics[partition.topic], commit, now_ms)
        if connection is not None and producer_id is None:
            put_newest(user.commits, partition, offset)

    @guarded
    def on_commit_without_topic(self, record_id: int, name: str, partition: TopicPartition, offset: Offset) -> None:
        """Note a commit that is refused because its partition does not exist. A client may repeat it later."""
        connection = self.connections.get(record_id)
        if connection is not None and name in connection.consumers:
            put_newest(connection.consumers[name].refused_commits, partition, offset)

    @guarded
    def on_lower_commit(self, record: OffsetCommitted, previous: Offset, *, is_groups: bool) -> CommitWentBack | None:
        """Note that the last commit in a partition has lowered the offset, and return its event if it has one.

        Args:
            is_groups: True if a member or a transaction has made it.
        """
        assert record.value is not None
        group, offset = self.ledger.groups.get(record.group_id), record.value.offset
        progress = None if group is None else group.progress.get((record.value.topic_id, record.partition))
        committer = Committer() if progress is None else progress.committer
        if progress is not None:
            progress.note_rewind(Rewind("commit" if is_groups else "reset", offset, previous, committer))
        if not is_groups:
            return None
        return CommitWentBack(
            reason="backwards",
            group=record.group_id,
            topic=record.topic,
            partition=record.partition,
            offset=offset,
            previous=previous,
            client_id=committer.client_id,
            member_id=committer.member_id or None,
        )

    @guarded
    def on_loaded(self, offsets: Iterable[tuple[str, TopicPartition, Offset]], image: MetadataImage) -> None:
        """Begin at the offsets that a coordinator has loaded, for the groups that have committed before the start."""
        ledger = self.ledger
        for name, partition, offset in offsets:
            topic = image.topics[partition.topic]
            known = ledger.groups.get(name)
            progress = None if known is None else known.progress.get((topic.topic_id, partition.partition))
            if name not in ledger.forgotten and (progress is None or progress.committed is None) and offset >= 0:
                ledger.progress(ledger.group(name), topic.topic_id, partition, topic).begin_at(offset)
            elif progress is not None and offset < (progress.committed or 0) and not progress.before_transactions:
                progress.on_commit_lost(offset)

    @guarded
    def on_offsets_deleted(self, name: str, topics: Collection[str]) -> None:
        """Note that the offsets of some topics were deleted."""
        if name in self.ledger.groups:
            self.ledger.group(name).forget_topics(topics)

    # --- snapshots ---

    def save(self) -> SavedGroups:
        """Return what the groups have done. Connections are not part of a snapshot."""
        return self.ledger.save()

    def restore(self, saved: SavedGroups, restoration: Restoration) -> None:
        """Go back to a saved state, except for the clients that continue."""
        self.ledger.restore(saved, restoration)

    def merge(self, base: SavedGroups, before: SavedGroups, after: SavedGroups, topics: Collection[str]) -> SavedGroups:
        """Return `base` with what the groups have done from `before` to `after`."""
        return merge_groups(base, before, after)

    def begin_again(self) -> None:
        """Forget the closed connections, and what the open ones have done, because a restore is complete."""
        self.log.forget_closed()
        while self._closed:
            self._forget(self._closed.pop())
        self.in_process.clear()
        self.restored_ms = self._steady_ms()
        for connection in self.connections.values():
            connection.forget_activity()

    def close(self) -> None:
        """Release the recorded requests."""
        for connection in (*self.connections.values(), *self.in_process.values()):
            connection.last_exchanges.clear()
