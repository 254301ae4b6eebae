"""What each connection of a client has done, and the consumers behind connections. Times are steady."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from math import inf
from typing import Any, Literal, NamedTuple

from msgspec import Struct, field

from minikafka.broker.clients.record_sets import RANGES_MAX, RecordSet
from minikafka.broker.net.connection import Connection
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.ids import NO_LEADER_EPOCH, LeaderEpoch, Offset, TopicId, TopicPartition
from minikafka.core.records.batch import Batch
lazy from minikafka.broker.clients.handovers import MemberLifetime

NO_POSITION = -1
"""Takes the place of a fetch's time if the broker has refused its offset or its topic."""
NAMES_MAX = 10_000
"""A connection can outlive its topics, so each of its tables forgets the oldest entry at this size."""
_RUNS_MAX = 100
_READERS_MAX = 1_000

type MemberKey = tuple[str, str]
"""A group id and a member id."""
type FetchKey = tuple[Any, int]
"""The name or the id of a topic, and the number of a partition."""
type LogEdge = Literal["earliest", "latest"]


class Run(NamedTuple):
    """The records that a connection has got this many times after it went to `start`."""

    start: Offset
    end: Offset
    times: int


class Lookup(NamedTuple):
    """An answer of ListOffsets."""

    offset: Offset
    at_ms: int


class Move(NamedTuple):
    """What is known about a new position or a commit.

    Args:
        found_end_ms: when the client last got this offset as the end of the log; negative if it did not.
        refused: the client's former position, if that was out of range.
        at_ms: the time of the fetch.
    """

    offset: Offset
    epoch: LeaderEpoch
    log_start: Offset = 0
    found_end_ms: int = -1
    refused: Offset | None = None
    log_end: Offset = 0
    at_ms: int = 0

    @property
    def was_refused(self) -> bool:
        """True if the client's former position was out of range."""
        return self.refused is not None

    @property
    def wanted(self) -> Offset:
        """The offset at which the client has first tried to read."""
        return self.offset if self.refused is None else self.refused


class Delivery(Struct):
    """The records of a partition that a connection has got in one of its last two fetches of it.

    Attributes:
        has_fetched_again: the Java client sends the next fetch before it hands the records to the application.
    """

    at_ms: int
    first_offset: Offset
    end_offset: Offset
    has_fetched_again: bool = False


class Membership(Struct):
    """What a connection has done under one member id.

    Attributes:
        was_accepted: False if the coordinator is not known to have admitted the member.
        leave_reason: None if it has not left; empty if it gave no reason (KIP-800).
        lifetime: the one that its leave has ended.
    """

    was_accepted: bool = False
    leave_reason: str | None = None
    lifetime: MemberLifetime | None = None

    def on_accepted(self, *, is_join: bool) -> None:
        """Note that the coordinator has accepted a request of the member."""
        self.was_accepted = True
        if is_join:
            self.leave_reason = None

    def on_left(self, reason: str, lifetime: MemberLifetime | None) -> None:
        """Note that the member has left, and the lifetime that this has ended, if any."""
        self.leave_reason, self.lifetime = reason, lifetime or self.lifetime


class Consumer(Struct, eq=False):
    """A client that uses a group: a member, a consumer with `assign()`, or a tool that reads or sets offsets.

    Attributes:
        connection: its latest connection to the coordinator.
        member_id: empty if it has never joined.
        lifetime: its present or last membership.
        is_assigned: True if its expected fetches are those of its assignment.
        is_given_up: True if it has had too many namesakes, so that the history no longer looks for its connections.
        asked_ms: when it first asked for the committed offset of each partition.
        first_commit_ms: None if it has not tried to commit.
        commits: the offsets that it has committed outside transactions.
        refused_commits: the offsets that it has tried to commit while their topic did not exist.
        readers: the connections that fetch for it, or may do so.
        slots: those of its open connections, and the latest others.
    """

    group: str
    connection: ClientConnection
    last_seen_ms: int = 0
    member_id: str = ""
    lifetime: MemberLifetime | None = None
    has_left_group: bool = False
    is_assigned: bool = False
    is_given_up: bool = False
    asked_ms: dict[TopicPartition, int] = {}
    first_commit_ms: int | None = None
    commits: dict[TopicPartition, Offset] = {}
    refused_commits: dict[TopicPartition, Offset] = {}
    readers: dict[ClientConnection, None] = {}
    slots: dict[ConnectionSlot, None] = {}

    @property
    def client_id(self) -> str:
        """The client id of all its connections."""
        return self.connection.client_id

    @property
    def is_member(self) -> bool:
        """True if it has joined its group, has not left, and is connected to the coordinator."""
        return bool(self.member_id) and not self.has_left_group and self.connection.is_open

    @property
    def is_connected(self) -> bool:
        """True if any of its connections is open."""
        return self.connection.is_open or any(reader.is_open for reader in self.readers if reader.consumer is self)

    @property
    def is_gone(self) -> bool:
        """True if it has disconnected by itself, and not because of a broker or a fault."""
        return self.connection.has_left and not self.is_connected

    @property
    def may_have_left(self) -> bool:
        """True if it has no coordinator, and a client has since closed a connection that may be its own."""
        closed = (reader.closed_ms for reader in reversed(self.readers) if reader.has_left)
        return not self.connection.is_open and any(self.last_seen_ms <= each for each in closed)

    @property
    def latest_readers(self) -> Iterable[ClientConnection]:
        """The connections of which one is its newest."""
        return next((slot.matches for slot in reversed(self.slots) if slot.matches), ())

    def has_confirmed_rival_of(self, fetcher: PartitionFetcher) -> bool:
        """Return True if another connection to the same broker is known to be its own."""
        slots = (slot for slot in self.slots if slot.is_confirmed and fetcher.connection not in slot.candidates)
        return any(
            slot.broker == fetcher.connection.broker
            and slot.serves(fetcher.partition)
            and all(own.is_open for own in slot.matches)
            for slot in slots
        )

    def fetchers_of(self, partition: TopicPartition) -> Iterator[PartitionFetcher]:
        """Yield the fetchers of a partition on the connections that may be its own."""
        return (reader.partitions[partition] for reader in self.readers if partition in reader.partitions)

    def on_request(self, connection: ClientConnection, now_ms: int) -> None:
        """Note a request to the coordinator, which may have come on a new connection."""
        self.last_seen_ms = now_ms
        if self.connection is not connection and self.client_id == connection.client_id:
            self.connection, connection.consumers[self.group] = connection, self

    def on_joined(self, member_id: str, now_ms: int) -> MemberLifetime:
        """Return the lifetime of a member that joins its group, which is new unless the last one goes on."""
        self.member_id, self.has_left_group, former = member_id, False, self.lifetime
        if former is not None:
            if former.departure is None and former.member_id == member_id:
                return former
            former.on_returned()
        self.lifetime = MemberLifetime(member_id, self.client_id, now_ms, now_ms, now_ms)
        return self.lifetime

    def on_left(self) -> None:
        """Note that it has left its group."""
        self.has_left_group = True

    def set_assigned(self, *, is_assigned: bool) -> None:
        """Note whether its expected fetches are those of its assignment."""
        self.is_assigned = is_assigned

    def on_commit(self, now_ms: int) -> None:
        """Note a commit that a coordinator has accepted."""
        if self.first_commit_ms is None:
            self.first_commit_ms = now_ms

    def on_asking(self) -> None:
        """Note that it asks for its offsets, and so does not choose its own."""
        for slot in self.slots:
            slot.on_asked()

    def give_up(self) -> None:
        """Stop looking for its connections."""
        self.is_given_up = True

    def forget_reader(self, connection: ClientConnection) -> None:
        """Let go of a connection that has long been closed, because a group keeps its former members for longer."""
        if self.member_id and not self.is_connected:
            self.readers.pop(connection, None)
            self.slots = {slot: None for slot in self.slots if connection not in slot.matches}

    def forget_topics(self, topics: Container[str]) -> None:
        """Forget that it has asked for the offsets of some topics."""
        self.asked_ms = {key: at_ms for key, at_ms in self.asked_ms.items() if key.topic not in topics}


class ConnectionSlot(Struct, eq=False):
    """A consumer's need for one connection to a broker. Any of its matches may fill it, or it may still be vacant.

    Attributes:
        opened_ms: when the need arose.
        rivals_until_ms: a connection that opens later is no rival for a match that fits.
        is_optional: the consumer may not need it. It may have left, have its former connection, or have lost the partition.
        is_unasked: the consumer has not asked for its offsets, so it may be about to seek, and can begin anywhere.
        candidates: each with True if it has begun where the consumer had to, in all its partitions.
        reset_edges: where each candidate has gone without a valid offset, which shows its `auto.offset.reset`.
        is_confirmed: a commit has shown that the consumer's connection is among the candidates.
        matches: the candidates that may fill it. `solver.py` derives this and `may_be_vacant`.
    """

    consumer: Consumer
    broker: int
    opened_ms: int
    rivals_until_ms: int = 0
    is_optional: bool = False
    is_unasked: bool = False
    candidates: dict[ClientConnection, bool] = {}
    reset_edges: dict[ClientConnection, LogEdge] = {}
    is_confirmed: bool = False
    matches: dict[ClientConnection, None] = {}
    may_be_vacant: bool = True

    @property
    def is_weak(self) -> bool:
        """True if no match fits, so that the consumer has sought, or is yet to come."""
        return not self.is_confirmed and not any(self.candidates[match] for match in self.matches)

    @property
    def is_open(self) -> bool:
        """True if the connection of a match is open."""
        return any(match.is_open for match in self.matches)

    @property
    def is_contested(self) -> bool:
        """True if a match may instead belong to a namesake that seeks at its start, whether or not it fits here."""
        group = self.consumer.group
        return not self.is_confirmed and any(
            other.is_unasked and not other.is_confirmed and other.consumer.group != group
            for match in self.matches
            for other in match.slots
        )

    @property
    def is_unused(self) -> bool:
        """True if the group follows no fetcher of a match."""
        return not any(self in fetcher.slots for own in self.matches for fetcher in own.partitions.values())

    def serves(self, partition: TopicPartition) -> bool:
        """Return False if the consumer may open another connection for this partition, as kafka-go does."""
        return any(
            partition in each.partitions or len(each.partitions) > 1 or len({key[0] for key in each.lookups}) > 1
            for each in self.matches or self.candidates
        )

    def add(self, connection: ClientConnection, *, fits: bool) -> None:
        """Add a candidate, or change whether it fits."""
        self.candidates[connection] = fits
        connection.slots[self] = self.consumer.slots[self] = None

    def remove(self, connection: ClientConnection) -> None:
        """Remove a candidate for good."""
        del self.candidates[connection], connection.slots[self]
        self.reset_edges.pop(connection, None)
        if connection in self.matches:
            del self.matches[connection]
            self.consumer.readers.pop(connection, None)

    def set_matches(self, matches: Iterable[ClientConnection], *, may_be_vacant: bool) -> None:
        """Store the result of a matching."""
        self.matches, self.may_be_vacant = dict.fromkeys(matches), may_be_vacant

    def reopen(self, opened_ms: int, rivals_until_ms: int) -> None:
        """Accept new candidates, because the consumer starts again."""
        self.opened_ms, self.rivals_until_ms = opened_ms, rivals_until_ms

    def on_asked(self) -> None:
        """Note that the consumer asks for its offsets."""
        self.is_unasked = False

    def require(self) -> None:
        """Note that the consumer does need this connection."""
        self.is_optional = False

    def confirm(self) -> None:
        """Note that the consumer's connection is among the candidates."""
        self.is_confirmed, self.is_optional = True, False

    def hand_to(self, consumer: Consumer) -> None:
        """Make it the slot of another consumer in the same group."""
        self.consumer, consumer.slots[self] = consumer, None
        for connection in self.matches:
            connection.note_owners()


class PartitionFetcher(Struct, eq=False):
    """The fetches of one partition on one connection. A run is a series of them, each at the end of the last response.

    Attributes:
        first_offset: where it began.
        is_recreated: True if its connection has fetched a deleted topic of this name.
        move: its start or its last jump.
        previous_move_ms: the time of the move before that.
        slots: those for which a group has begun to follow it.
        origin, run_origin: the edge of the log, if the client had looked up that offset, or the start of this run.
        start, end, epoch: the records of the current run. `end` is also the offset of the next fetch.
        previous_end: the end of the run before.
        records_end: the end of the last batch in this run that was no marker.
        earlier: the records of former runs, from `known_from` on.
        runs: the latest former runs that had records, by their start.
    """

    connection: ClientConnection
    key: FetchKey
    partition: TopicPartition
    topic_id: TopicId
    began_ms: int
    first_offset: Offset
    start: Offset
    end: Offset
    is_recreated: bool = False
    move: Move = Move(0, NO_LEADER_EPOCH)
    previous_move_ms: int = 0
    slots: dict[ConnectionSlot, None] = {}
    origin: LogEdge | None = None
    run_origin: LogEdge | None = None
    previous_end: Offset = -1
    epoch: LeaderEpoch = NO_LEADER_EPOCH
    records_end: Offset = 0
    earlier: RecordSet = field(default_factory=RecordSet)
    known_from: Offset = 0
    runs: dict[Offset, Run] = {}
    run_count: int = 0

    @property
    def last_fetch_ms(self) -> int:
        """The time of the last fetch; `NO_POSITION` if the broker has refused it."""
        return self.connection.fetch_times.get(self.key, NO_POSITION)

    @property
    def edges(self) -> list[LogEdge]:
        """The edges of the log that its client has looked up, and at which its last move has ended."""
        is_both = self.run_origin == "earliest" and self.move.found_end_ms >= 0
        return ["earliest", "latest"] if is_both else [self.run_origin] if self.run_origin else []

    def sent(self) -> RecordSet:
        """Return the records of all runs."""
        return RecordSet((*self.earlier, (self.start, self.end, self.epoch)))

    def all_runs(self) -> Iterator[Run]:
        """Yield the latest runs that had records."""
        yield from self.runs.values()
        if self.start < self.records_end:
            yield Run(self.start, self.records_end, 1)

    def note_move(self, move: Move, origin: LogEdge | None) -> None:
        """Store the facts about the start of the current run."""
        self.previous_move_ms, self.move, self.run_origin = self.move.at_ms, move, origin
        if not self.run_count:
            self.origin = origin

    def share_topic_id(self, topic_id: TopicId) -> None:
        """Keep the replica's own object for the topic id, because each delivery compares the two by identity."""
        self.topic_id = topic_id

    def advance(self, end: Offset, epoch: LeaderEpoch, records_end: Offset = 0) -> None:
        """Continue the current run with a response; `records_end` is 0 if that has only markers."""
        self.end, self.epoch = end, epoch
        if records_end:
            self.records_end = records_end

    def forget_runs(self) -> None:
        """Forget where it has been, because a restore has undone that."""
        self.first_offset, self.origin, self.runs, self.records_end = self.end, None, {}, 0

    def begin_run(self, offset: Offset) -> None:
        """Fold the current run into the earlier ones."""
        if self.start < self.records_end:
            _, end, times = self.runs.get(self.start, (0, 0, 0))
            put_newest(self.runs, self.start, Run(self.start, max(end, self.records_end), times + 1), _RUNS_MAX)
        self.earlier.add(self.start, self.end, self.epoch)
        self.previous_end = self.end
        self.start = self.end = offset
        self.records_end = 0
        self.run_count += 1
        if self.run_count % (RANGES_MAX // 4) == 0 and (first := self.earlier.offset_to_forget_below()):
            self.earlier, self.known_from = self.earlier.between(first, inf), max(first, self.known_from)


class PartitionFetch(NamedTuple):
    """The last fetch of a partition on one connection.

    Args:
        at_ms: the time of the fetch, or `NO_POSITION`.
        is_waiting: True if the broker has not responded yet.
    """

    connection: ClientConnection
    partition: TopicPartition
    at_ms: int
    is_waiting: bool
    delivery: Delivery | None


class ClientConnection(Struct, eq=False):
    """One connection of a client, or all calls with one client id from within this process.

    Attributes:
        id: the id in `cluster.connections`; 0 within this process.
        socket: None once it has ended, and within this process.
        is_named: True once its first request has set `client_id`.
        has_left: True if the client has ended it.
        has_lost_broker: True if it has ended together with its broker.
        last_exchanges: by API key, the last entry that it has added to the journal of requests.
        consumers: by group, the clients that have used it to reach their coordinator.
        owners: by group, the consumers for which it may fetch. `Ownership` decides on this and the next three.
        may_have_no_group: True if it may also fetch for none of `owners`.
        is_proven: True if no later fact can change `owners`.
        slots: those for which it is a candidate.
        fetchers, partitions: the same fetchers, by the key of their fetches and by their partition.
        refused_offsets: the last offset of each partition that was out of range.
        out_of_range: the partitions that it has not fetched since.
        stale_responses: the offset and the batches of each fetch that was still waiting when its member left.
    """

    id: int
    broker: int
    socket: Connection | None
    opened_ms: int
    client_id: str = ""
    is_named: bool = False
    closed_ms: float = inf
    has_left: bool = False
    has_lost_broker: bool = False

    last_exchanges: dict[int, tuple[Any, ...]] = {}
    produce_count: int = 0
    written_topics: dict[Any, None] = {}
    last_written: Any = None
    described_topics: dict[str, None] = {}
    transactional_id: str | None = None
    memberships: dict[MemberKey, Membership] = {}
    consumers: dict[str, Consumer] = {}

    owners: dict[str, Consumer] = {}
    may_have_no_group: bool = False
    is_proven: bool = False
    slots: dict[ConnectionSlot, None] = {}

    first_fetch_ms: float = inf
    last_fetch_ms: int = NO_POSITION
    is_read_committed: bool = False
    is_share_consumer: bool = False
    waiting_fetch: Deferred[Any] | None = None
    fetch_times: dict[Any, int] = {}
    deliveries: dict[Any, Delivery] = {}
    stale_responses: dict[Any, tuple[Offset, Sequence[Batch]]] = {}
    fetchers: dict[Any, PartitionFetcher] = {}
    partitions: dict[TopicPartition, PartitionFetcher] = {}
    lookups: dict[tuple[TopicPartition, LogEdge], Lookup] = {}
    refused_offsets: dict[TopicPartition, Offset] = {}
    out_of_range: dict[TopicPartition, None] = {}

    @property
    def is_open(self) -> bool:
        """True if it has not ended, and its client has not left."""
        return self.socket is not None and not self.socket.client_has_left

    @property
    def left_ms(self) -> float | None:
        """When its client has closed it; infinity if the broker has yet to close its side, and otherwise None."""
        is_leaving = self.socket is not None and self.socket.has_received_end
        return self.closed_ms if self.has_left or is_leaving else None

    @property
    def consumer(self) -> Consumer | None:
        """The consumer for which it fetches; None if it has no group, or if that is open."""
        return next(iter(self.owners.values())) if len(self.owners) == 1 and not self.may_have_no_group else None

    def owners_in(self, group: str) -> list[Consumer]:
        """Return the consumers of a group for which it may fetch."""
        return [slot.consumer for slot in self.slots if self in slot.matches and slot.consumer.group == group]

    def note_owners(self) -> None:
        """Derive the owners from the slots that it may fill."""
        owners = dict.fromkeys(slot.consumer for slot in self.slots if self in slot.matches)
        for slot in self.slots:
            if slot.consumer not in owners:
                slot.consumer.readers.pop(self, None)
            elif self not in slot.consumer.readers:
                put_newest(slot.consumer.readers, self, None, _READERS_MAX)
        self.owners = {each.group: each for each in owners}
        self.may_have_no_group &= bool(owners)

    def set_may_have_no_group(self, *, may_have_no_group: bool) -> None:
        """Store whether a matching leaves it over."""
        self.may_have_no_group = may_have_no_group

    def prove(self) -> None:
        """Note that no later fact can change its owners."""
        self.is_proven = True

    def on_first_request(self, client_id: str | None) -> None:
        """Note its client id."""
        self.client_id, self.is_named = client_id or "", True

    def on_closed(self, now_ms: int, *, by_client: bool, with_broker: bool) -> None:
        """Note its end."""
        self.socket = self.waiting_fetch = None
        self.stale_responses.clear()
        self.closed_ms, self.has_left, self.has_lost_broker = now_ms, by_client, with_broker and not by_client

    def on_produce(self, topics: Iterable[Any], count: int) -> None:
        """Note the topics of some Produce requests."""
        self.produce_count += count
        for topic in topics:
            label = topic.name or topic.topic_id
            if label is not self.last_written:  # the hash of a topic id is slow
                self.last_written = label
                if label not in self.written_topics:
                    put_newest(self.written_topics, label, None)

    def on_transaction_request(self, transactional_id: str) -> None:
        """Note the transactional id that it uses."""
        self.transactional_id = transactional_id

    def on_lookup(self, partition: TopicPartition, edge: LogEdge, lookup: Lookup) -> None:
        """Note that ListOffsets has returned the start or the end of a log."""
        put_newest(self.lookups, (partition, edge), lookup)

    def on_share_fetch(self) -> None:
        """Note that it belongs to a member of a share group."""
        self.is_share_consumer = True

    def on_fetch_waits(self, response: Deferred[Any]) -> None:
        """Note that its last fetch has no response yet."""
        self.waiting_fetch = response

    def on_fetch(self, keys: Mapping[Any, object], now_ms: int, *, is_read_committed: bool = False) -> None:
        """Note a fetch of some partitions."""
        self.is_read_committed = is_read_committed
        if self.last_fetch_ms < 0:
            self.first_fetch_ms = now_ms
        elif len(self.fetch_times) > 10 * NAMES_MAX:
            for table in (self.fetch_times, self.deliveries, self.fetchers, self.partitions):
                table.clear()
        self.last_fetch_ms = now_ms
        self.fetch_times.update(dict.fromkeys(keys, now_ms))
        if deliveries := self.deliveries:
            for key in [key for key in deliveries if key in keys]:
                if deliveries[key].has_fetched_again:
                    del deliveries[key]
                else:
                    deliveries[key].has_fetched_again = True

    def on_delivery(self, key: Any, batches: Sequence[Batch], now_ms: int) -> Offset:
        """Note the batches of a partition in a response, and return the end of their records; 0 for only markers."""
        for last in reversed(batches):
            if not last.is_control:
                end = last.last_offset + 1
                self.deliveries[key] = Delivery(now_ms, batches[0].base_offset, end)
                return end
        return 0

    def last_fetches(self, topic_names: Mapping[TopicId, str]) -> Iterator[PartitionFetch]:
        """Yield the last fetch of each partition, except for topic ids that have no name."""
        is_waiting = self.waiting_fetch is not None and not self.waiting_fetch.done
        for (topic, number), at_ms in self.fetch_times.items():
            name = topic if isinstance(topic, str) else topic_names.get(topic)
            if name is not None:
                is_part = is_waiting and at_ms == self.last_fetch_ms
                delivery = self.deliveries.get((topic, number))
                yield PartitionFetch(self, TopicPartition(name, number), at_ms, is_part, delivery)

    def forget_activity(self) -> None:
        """Forget what reports show, because a restore has undone it."""
        self.produce_count, self.last_written = 0, None
        for table in (self.last_exchanges, self.written_topics, self.described_topics):
            table.clear()
        # The client has yet to react to the others.
        self.refused_offsets = {key: offset for key, offset in self.refused_offsets.items() if key in self.out_of_range}
        self.memberships = {key: each for key, each in self.memberships.items() if each.leave_reason is None}
        for consumer in self.consumers.values():
            consumer.commits.clear()
        for fetcher in self.fetchers.values():
            fetcher.forget_runs()


def put_newest(table: dict[Any, Any], key: object, value: object, size_max: int = NAMES_MAX) -> None:
    """Store an entry as the newest of a table, and remove the oldest if the table is full."""
    table.pop(key, None)
    table[key] = value
    if len(table) > size_max:
        del table[next(iter(table))]
