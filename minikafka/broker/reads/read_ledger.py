"""Receives the requests of consumers, and hands each to the groups that it may concern."""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol, TypeAlias

from minikafka.broker.reads.group_clients import CLIENTS_MAX, GroupClients, is_default_client_id
from minikafka.broker.reads.group_progress import DeletionReason, GroupProgress, Move, SkipReason, Turn
from minikafka.broker.reads.readings import LOOKUPS_MAX, PartitionReads, Reading, put_newest
from minikafka.broker.reads.record_sets import Piece, RecordSet, offsets_in_log, readable_records
from minikafka.core.base.ids import Offset, ProducerId, TopicId, TopicPartition

if TYPE_CHECKING:
    from minikafka.broker.reads.trail import Trail
    from minikafka.broker.requests.consumer_fetches import Reader
    from minikafka.core.groups.records.group_records import OffsetCommitted
    from minikafka.core.log.partition_log import PartitionLog
    from minikafka.core.metadata.image import MetadataImage
    from minikafka.core.metadata.image_parts import TopicImage
    from minikafka.core.records.batch import Batch

GROUPS_MAX = 1_000
"""At this number, the ledger forgets the oldest group that has no connection."""
TRANSACTIONS_MAX = 10_000

SavedReads: TypeAlias = Mapping[str, GroupClients]


class Replica(Protocol):
    """What the ledger reads of a broker's `Partition`."""

    topic_partition: TopicPartition
    topic_id: TopicId
    log: PartitionLog


class Committer(NamedTuple):
    """The client that commits.

    Args:
        connection: the id in `cluster.connections`; 0 for an in-process call.
        member_id: empty for a tool, and for a consumer with `assign()`.
        producer_id: None outside a transaction.
    """

    client_id: str
    connection: int
    member_id: str
    producer_id: ProducerId | None


class _Offer(NamedTuple):
    """An offset in a transaction that has not ended."""

    former: Offset | None
    confirmed: list[tuple[Trail, Piece]]


class ReadLedger:
    """What the groups of a cluster have consumed. All its brokers share one ledger.

    Args:
        is_open: returns True if a connection, by its id in `cluster.connections`, has not ended.
    """

    def __init__(self, is_open: Callable[[int], bool]) -> None:
        self.is_open = is_open
        self.groups: dict[str, GroupClients] = {}
        self._partitions: dict[tuple[TopicId, int], PartitionReads] = {}
        self._subscribers: dict[str, dict[str, None]] = {}
        self._offers: dict[ProducerId, dict[GroupProgress, _Offer]] = {}
        self._left_open: dict[str, GroupClients | None] = {}
        # Each group equals its copy in `_base`, unless it is in `_changed`, or that copy follows a connection.
        self._base: SavedReads = {}
        self._following_in_base: list[str] = []
        self._changed: dict[str, None] = {}

    # --- questions ---

    def readings_of(self, topic_id: TopicId, index: int) -> Sequence[Reading]:
        """Return the latest readings of a partition, in the order in which they began."""
        reads = self._partitions.get((topic_id, index))
        return () if reads is None else reads.readings

    # --- leaders ---

    def on_fetch(self, reader: Reader, key: Any, offset: Offset, replica: Replica, broker: int) -> Reading | None:
        """Begin a run, unless the offset is out of range. Call this only if a fetch may not continue the last run."""
        log, reading = replica.log, reader.readings.get(key)
        reads = self._reads(replica.topic_id, replica.topic_partition)
        if reading is not None and reading.topic_id != replica.topic_id:
            del reader.readings[key]
            reading = None
        if not log.log_start_offset <= offset <= log.log_end_offset:
            if reading is not None:
                for progress in reads.groups.values():
                    progress.on_went_back_out_of_range(reading, offset)
            return None
        if reading is not None:
            reading.topic_id = replica.topic_id  # a delivery compares the objects, which is quicker
            if reading.end == offset and reader.client_id not in reads.out_of_range:
                return reading
        concerned = self._concerned_groups(reads, replica.topic_id, reader.client_id, reading)
        for progress in concerned:
            self._changed[progress.group.name] = None
            progress.catch_up()
        if reading is None:
            reading = Reading(reader, key, broker, replica.topic_id, reader.last_ms, offset, offset)
            reader.readings[key] = reading
            reads.add_reading(reading)
        else:
            reading.begin_run(offset)
        move = Move(offset, log.epochs.latest_epoch, log.log_start_offset, reader.last_ms)
        for progress, own in self._moves(concerned, reader.client_id, move):
            progress.on_moved(reading, own, self.is_open)
        reads.out_of_range.pop(reader.client_id, None)
        return reading

    def on_sent(self, reading: Reading, index: int, batches: Sequence[Batch]) -> None:
        """Continue a run with batches that may be of a new epoch."""
        for batch in batches:
            if batch.leader_epoch != reading.epoch:
                reads = self._partitions.get((reading.topic_id, index))
                for progress in reads.groups.values() if reads and reading.start < reading.end else ():
                    if reading in progress.trails:
                        progress.catch_up()
                reading.begin_run(reading.end)
                reading.epoch = batch.leader_epoch
            reading.end = batch.next_offset

    def on_out_of_range(self, client_id: str, replica: Replica) -> None:
        """Note that a consumer is going to reset its position."""
        put_newest(self._reads(replica.topic_id, replica.topic_partition).out_of_range, client_id, None, LOOKUPS_MAX)

    def on_end_found(self, client_id: str, connection: int, replica: Replica, offset: Offset, now_ms: int) -> None:
        """Note that ListOffsets has returned the end of a log."""
        reads, log = self._reads(replica.topic_id, replica.topic_partition), replica.log
        put_newest(reads.found_ends, (client_id, offset), now_ms, LOOKUPS_MAX)
        for reading in reads.readings:
            if reading.reader.connection == connection:
                for progress in reads.groups.values():
                    progress.on_end_found(reading, Move(offset, log.epochs.latest_epoch, log.log_start_offset, now_ms))

    def on_deleting(self, replica: Replica, end: Offset, reason: DeletionReason) -> None:
        """Keep the offsets of the unconsumed records below `end`, which a leader is about to delete."""
        log, partition = replica.log, replica.topic_partition
        for name in self._subscribers.get(partition.topic, ()):
            self._progress(self.groups[name], replica.topic_id, partition)
        reads = self._partitions.get((replica.topic_id, partition.partition))
        readable: dict[tuple[Offset, Offset], list[Piece]] = {}
        for progress in () if reads is None else reads.groups.values():
            self._changed[progress.group.name] = None
            progress.catch_up()
            offers = (each[progress] for each in self._offers.values() if progress in each)
            confirmed = progress.confirmed - RecordSet(piece for offer in offers for _, piece in offer.confirmed)
            left = offsets_in_log(log, max(log.log_start_offset, progress.known_from), end) - confirmed
            for start, stop, _ in left:
                if (start, stop) not in readable:
                    readable[start, stop] = list(readable_records(log, start, stop))
            if records := RecordSet(piece for start, stop, _ in left for piece in readable[start, stop]):
                progress.on_deleted(records, reason)

    def on_topic_deleted(self, replica: Replica) -> None:
        """Forget a partition, except for the positions that consumers may carry into a new topic of this name."""
        key = replica.topic_id, replica.topic_partition.partition
        reads = self._partitions.pop(key, None)
        for progress in () if reads is None else reads.groups.values():
            self._changed[progress.group.name] = None
            progress.catch_up()
            del progress.group.progress[key]
            topic, index = replica.topic_partition
            if (first := progress.group.first_topics.get(topic)) is not None and first[1] <= index:
                progress.group.first_topics[topic] = first[0], index + 1, first[2]
            progress.group.former_positions.pop(replica.topic_partition, None)
            current = (each for each in progress.trails.values() if each.is_current)
            if trails := [each for each in current if self.is_open(each.reading.reader.connection)]:
                positions = range(min(each.start for each in trails), max(each.highest for each in trails) + 1)
                put_newest(progress.group.former_positions, replica.topic_partition, positions, CLIENTS_MAX)
                for trail in trails:  # a consumer with `assign()` goes on without asking its coordinator
                    self.on_subscribed(progress.group.name, trail.client_id, [topic])

    def _concerned_groups(
        self, reads: PartitionReads, topic_id: TopicId, client_id: str, reading: Reading | None
    ) -> list[GroupProgress]:
        topic = reads.partition.topic
        for name in self._subscribers.get(topic, ()):
            if client_id in self.groups[name].subscriptions[topic]:
                self._progress(self.groups[name], topic_id, reads.partition)
        return [
            progress
            for progress in reads.groups.values()
            if client_id in progress.turns or client_id in progress.group.consumer_ids or reading in progress.trails
        ]

    def _moves(self, concerned: list[GroupProgress], client_id: str, move: Move) -> list[tuple[GroupProgress, Move]]:
        is_shared = len(concerned) > 1 or is_default_client_id(client_id)
        present = {each: not is_shared or self._has_connection(each.group, client_id) for each in concerned}
        waiting = sum(present[each] and each.open_turn(client_id) is not None for each in concerned)
        move = move._replace(is_shared=is_shared, waiting_groups=waiting)
        return [(each, move._replace(is_present=present[each])) for each in concerned]

    def _has_connection(self, group: GroupClients, client_id: str | None = None) -> bool:
        group.connections = {number: own for number, own in group.connections.items() if self.is_open(number)}
        return any(client_id in (own, None) for own in group.connections.values())

    # --- coordinators ---

    def on_member(self, name: str, member_id: str, client_id: str, connection: int, now_ms: int) -> None:
        """Note a request of a member."""
        group = self._group(name)
        if member_id not in group.members:
            if name in self._left_open:
                self._put_back(name, self._left_open.pop(name))
                group = self._group(name)
            put_newest(group.members, member_id, client_id, CLIENTS_MAX)
            put_newest(group.consumer_ids, client_id, True, CLIENTS_MAX)
            group.arrivals += 1
            self.on_rebalance(name, now_ms)
        if connection not in group.connections:
            put_newest(group.connections, connection, client_id, CLIENTS_MAX)

    def on_rebalance(self, name: str, now_ms: int) -> None:
        """Note that the members of a group may choose their positions again."""
        group = self._group(name)
        group.rebalances += 1
        group.changed_ms = now_ms

    def on_subscribed(self, name: str, client_id: str, topics: Iterable[str]) -> None:
        """Note the topics of a member."""
        subscriptions = self._group(name).subscriptions
        for topic in topics:
            if client_id not in subscriptions.setdefault(topic, {}):
                put_newest(subscriptions[topic], client_id, None, CLIENTS_MAX)
                self._subscribers.setdefault(topic, {})[name] = None

    def on_asked(
        self,
        name: str,
        client_id: str,
        connection: int,
        offsets: Mapping[TopicPartition, Offset | None],
        image: MetadataImage,
        now_ms: int,
    ) -> None:
        """Note the committed offsets that a client has been given."""
        group = self._group(name)
        is_tool = not group.consumer_ids.get(client_id) and any(
            group.consumer_ids.get(own) and self.is_open(number) for number, own in group.connections.items()
        )
        if is_tool:
            return
        put_newest(group.connections, connection, client_id, CLIENTS_MAX)
        for partition, offset in offsets.items():
            topic = image.topics.get(partition.topic)
            if topic is not None and 0 <= partition.partition < len(topic.partitions):
                progress = self._progress(group, topic.topic_id, partition, topic)
                progress.on_asked(client_id, Turn(offset, now_ms, connection, group.rebalances))

    def on_loaded(self, name: str, partition: TopicPartition, topic: TopicImage, offset: Offset) -> None:
        """Begin at a stored offset, if the group has committed it before the cluster's start."""
        if name in self.groups or len(self.groups) < GROUPS_MAX:
            progress = self._progress(self._group(name), topic.topic_id, partition, topic)
            if progress.committed is None:
                progress.committed = progress.known_from = offset

    def is_steady_commit(self, name: str, commit: OffsetCommitted, connection: int) -> bool:
        """Store a commit that only follows the run that the last one did; return False for any other.

        This is on the path of every OffsetCommit request, so `GroupProgress.catch_up` does the work later.
        """
        group = self.groups.get(name)
        if group is None or commit.value is None:
            return False
        offset, progress = commit.value.offset, group.progress.get((commit.value.topic_id, commit.partition))
        if progress is None or progress.steady is None or progress.steady_connection != connection:
            return False
        if not (progress.committed or 0) <= offset <= progress.steady.reading.end:
            return False
        progress.committed = offset
        return True

    def on_commit(
        self, name: str, committer: Committer, partition: TopicPartition, topic: TopicImage, offset: Offset, now_ms: int
    ) -> None:
        """Note an offset that a coordinator has accepted."""
        group = self._group(name)
        progress = self._progress(group, topic.topic_id, partition, topic)
        move = Move(offset, topic.partitions[partition.partition].leader_epoch, 0, now_ms)
        client_id, former = committer.client_id, progress.committed
        if not committer.connection:
            progress.on_reset(move)
            if committer.member_id or committer.producer_id is not None:  # the ledger has not seen its fetches
                progress.known_from = max(progress.known_from, offset)
            return
        self._left_open.pop(name, None)
        fetcher = client_id if committer.producer_id is None else group.members.get(committer.member_id)
        ids = [fetcher] if fetcher is not None else [each.client_id for each in progress.trails.values()]
        is_shared = any(map(is_default_client_id, ids)) or any(
            each in other.group.consumer_ids or each in other.turns
            for other in progress.reads.groups.values()
            if other is not progress
            for each in ids
        )
        confirmed = progress.on_commit(
            fetcher, move._replace(is_shared=is_shared), is_members=bool(committer.member_id), is_open=self.is_open
        )
        if committer.producer_id is not None:
            progress.steady = None
            offers = self._offers.get(committer.producer_id, {})
            offers.setdefault(progress, _Offer(former, [])).confirmed.extend(confirmed or ())
            put_newest(self._offers, committer.producer_id, offers, TRANSACTIONS_MAX)
        elif confirmed is not None:
            progress.steady_connection = committer.connection
            put_newest(group.connections, committer.connection, client_id, CLIENTS_MAX)

    def on_transaction_ended(self, producer_id: ProducerId, *, is_committed: bool) -> None:
        """Take back the commits of an aborted transaction."""
        for progress, offer in self._offers.pop(producer_id, {}).items():
            if not is_committed:
                self._changed[progress.group.name] = None
                progress.on_aborted(*offer)

    def forget_group(self, name: str) -> None:
        """Forget a group, so that a later one of this name begins afresh."""
        self._left_open.pop(name, None)
        if name in self._base:
            self._changed[name] = None
        else:
            self._changed.pop(name, None)
        group = self.groups.pop(name, None)
        if group is None:
            return
        for progress in group.progress.values():
            del progress.reads.groups[name]
        for topic in group.subscriptions:
            del self._subscribers[topic][name]
            if not self._subscribers[topic]:
                del self._subscribers[topic]

    def _group(self, name: str) -> GroupClients:
        if name not in self.groups:
            if len(self.groups) >= GROUPS_MAX:
                unused = (each for each, group in self.groups.items() if not self._has_connection(group))
                self.forget_group(next(unused, next(iter(self.groups))))
            self.groups[name] = GroupClients(name)
        self._changed[name] = None
        return self.groups[name]

    def _reads(self, topic_id: TopicId, partition: TopicPartition) -> PartitionReads:
        key = topic_id, partition.partition
        if key not in self._partitions:
            self._partitions[key] = PartitionReads(partition)
        return self._partitions[key]

    def _progress(
        self, group: GroupClients, topic_id: TopicId, partition: TopicPartition, topic: TopicImage | None = None
    ) -> GroupProgress:
        first = group.first_topics.get(partition.topic)
        if topic is not None and (first is None or first[0] != topic_id):
            # The group may ask for the first time in a re-created topic because that has got a new partition.
            count = len(topic.partitions) if first is None else min(first[1], len(topic.partitions))
            first = topic_id, count, first is not None
            put_newest(group.first_topics, partition.topic, first, 10 * CLIENTS_MAX)
        key = topic_id, partition.partition
        if key not in group.progress:
            self._changed[group.name] = None
            reason: SkipReason | None = None
            if first is not None and first[0] == topic_id and partition.partition >= first[1]:
                reason = "new-partition"
            elif first is not None and (first[0] != topic_id or first[2]):
                reason = "latest"
            reads = self._reads(topic_id, partition)
            reads.groups[group.name] = group.progress[key] = GroupProgress(group, reads, reason)
        return group.progress[key]

    # --- snapshots ---

    def save(self) -> SavedReads:
        """Return what the groups have consumed and missed."""
        saved = {name: group.copy() for name, group in self.groups.items()}
        for group in saved.values():
            for progress in group.progress.values():
                # The keys remain the running readings, which go on after the snapshot.
                for reading, trail in progress.trails.items():
                    reader = replace(reading.reader, fetch_times={reading.key: reading.last_fetch_ms})
                    trail.reading = replace(reading, reader=reader)
        self._set_base(saved)
        self._changed = {}
        return saved

    def _set_base(self, saved: SavedReads) -> None:
        self._base = saved
        self._following_in_base = [
            name for name, group in saved.items() if any(each.trails for each in group.progress.values())
        ]

    def restore(self, saved: SavedReads, continuing: Container[str], left_open: Iterable[str]) -> None:
        """Go back to a saved state.

        Args:
            continuing: the groups that keep their positions and offsets.
            left_open: those of them that go back after all if another member joins.
        """
        self._offers.clear()
        for reads in self._partitions.values():
            reads.readings = [each for each in reads.readings if self.is_open(each.reader.connection)]
            reads.found_ends.clear()
        self._left_open = {name: saved.get(name) for name in sorted(left_open) if name in self.groups}
        if saved is not self._base:
            self._set_base(saved)
            self._changed = dict.fromkeys((*self.groups, *saved))
        for name in {**self._changed, **dict.fromkeys(self._following_in_base)}:
            if name not in continuing or name not in self.groups:
                self._put_back(name, saved.get(name))
                self._changed.pop(name, None)
                continue
            for key, progress in self.groups[name].progress.items():
                former = saved[name].progress.get(key) if name in saved else None
                progress.deleted = {} if former is None else dict(former.deleted)
        self._partitions = {key: reads for key, reads in self._partitions.items() if reads.readings or reads.groups}

    def _put_back(self, name: str, saved: GroupClients | None) -> None:
        self.forget_group(name)
        if saved is None:
            return
        group = self.groups[name] = saved.copy()
        self._changed[name] = None
        for topic in group.subscriptions:
            self._subscribers.setdefault(topic, {})[name] = None
        for (topic_id, _), progress in group.progress.items():
            progress.reads = self._reads(topic_id, progress.reads.partition)
            progress.reads.groups[name] = progress
            for reading, trail in progress.trails.items():
                if self.is_open(reading.reader.connection):
                    progress.credit(trail, reading)
                    trail.reading = reading
                    trail.start, trail.end = min(trail.start, reading.end), reading.end
                    trail.highest = max(trail.highest, reading.end)
