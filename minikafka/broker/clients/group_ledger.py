"""The groups of a cluster, within a limit, and what deletions and snapshots do to them.

A group that is dropped to make room stays in `forgotten` for as long as its coordinator has it.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple, Protocol

from minikafka.broker.clients.connections import (
    ClientConnection,
    ConnectionSlot,
    Consumer,
    LogEdge,
    PartitionFetcher,
    put_newest,
)
from minikafka.broker.clients.expected_fetch import ExpectedFetch
from minikafka.broker.clients.expected_fetch_table import HOLD_MS, ExpectedFetchTable
from minikafka.broker.clients.group_history import FirstTopic, GroupHistory
from minikafka.broker.clients.group_progress import GroupProgress
from minikafka.broker.clients.guard import Guard, guarded
from minikafka.broker.clients.hypothesis import DeletionReason, Hypothesis
from minikafka.broker.clients.jumps import StartKind
from minikafka.broker.clients.ownership import Ownership
from minikafka.broker.clients.record_sets import Piece, RecordSet, offsets_in_log, readable_records
from minikafka.broker.ledgers import Restoration
from minikafka.core.base.ids import Offset, ProducerId, TopicId, TopicPartition
from minikafka.core.base.mappings import apply_changes
lazy from minikafka.core.log.partition_log import PartitionLog
lazy from minikafka.core.metadata.image_parts import TopicImage

GROUPS_MAX = 1_000
"""At this number, the ledger drops the group that has been unused for longest."""
FETCHERS_MAX = 100
"""The closed or unowned connections that a partition keeps, in case a commit ties one of them to a group."""
TRANSACTIONS_MAX = 10_000


class Replica(Protocol):
    """What the ledger reads of a broker's `Partition`."""

    topic_partition: TopicPartition
    topic_id: TopicId
    log: PartitionLog


class SavedGroups(NamedTuple):
    """The groups in a snapshot."""

    groups: Mapping[str, GroupHistory] = {}
    forgotten: Mapping[str, None] = {}


@dataclass(slots=True)
class PartitionReads:
    """The groups and the latest connections of one partition.

    Attributes:
        unproven: the fetchers that had no proven owner when they began.
        looking: the connections that have last looked up its start or its end.
        refused: the connections whose offset was last out of range, with the time.
    """

    groups: dict[str, GroupProgress] = field(default_factory=dict)
    unproven: dict[PartitionFetcher, None] = field(default_factory=dict)
    looking: dict[ClientConnection, None] = field(default_factory=dict)
    refused: dict[ClientConnection, int] = field(default_factory=dict)

    def forget_ended(self) -> None:
        """Keep only the fetchers that go on after a restore."""
        self.unproven = {fetcher: None for fetcher in self.unproven if fetcher.connection.is_open}
        self.looking.clear()


class GroupLedger:
    """The groups of a cluster.

    Attributes:
        groups: ordered by their last use.
        forgotten: the groups whose history is incomplete.
    """

    def __init__(self, guard: Guard, steady_ms: Callable[[], int]) -> None:
        self.guard = guard
        self._steady_ms = steady_ms
        self.expected_fetches = ExpectedFetchTable()
        self.ownership = Ownership(self.expected_fetches, self)
        self.groups: dict[str, GroupHistory] = {}
        self.forgotten: dict[str, None] = {}
        self._partitions: dict[tuple[TopicId, int], PartitionReads] = {}
        self._subscribers: dict[str, dict[str, None]] = {}
        self._transactions: dict[ProducerId, dict[GroupProgress, None]] = {}
        self._left_open: dict[str, GroupHistory | None] = {}

    # --- questions ---

    def hypotheses_of(self, progress: GroupProgress) -> list[Hypothesis]:
        """Return the possible hypotheses of a group in a partition, up to date. This can add partitions to groups."""
        progress.catch_up()
        for slot in list(progress.offers) if len(progress.hypotheses) > 1 else ():
            self.ownership.review(slot)
        now_ms = self._steady_ms()
        # The real connection may be about to come, beside that of a namesake which has sought.
        return progress.possible_hypotheses(lambda slot: now_ms < slot.opened_ms + HOLD_MS and slot.is_contested)

    def readers_of(self, topic_id: TopicId, partition: TopicPartition) -> Collection[str]:
        """Return the groups that have read a partition, or subscribe to its topic."""
        reads = self._partitions.get((topic_id, partition.partition))
        return {*self._subscribers.get(partition.topic, ()), *(() if reads is None else reads.groups)}

    def unowned_fetchers(self, topic_id: TopicId, index: int) -> list[PartitionFetcher]:
        """Return the latest fetchers of a partition that belong to no group."""
        return [fetcher for fetcher in self.reads(topic_id, index).unproven if not fetcher.connection.owners]

    def found_edge_ms(
        self, connection: ClientConnection, topic_id: TopicId, partition: TopicPartition, edge: LogEdge, offset: Offset
    ) -> int:
        """Return when a client last got an offset as this edge of the log; -1 if it did not."""
        if (own := connection.lookups.get((partition, edge))) is not None:
            return own.at_ms if own.offset == offset else -1
        if (partition, "latest" if edge == "earliest" else "earliest") in connection.lookups:
            return -1
        # kafkajs and franz-go ask on another connection.
        for other in reversed(self.reads(topic_id, partition.partition).looking):
            is_related = other.client_id == connection.client_id and partition not in other.partitions
            if is_related and (lookup := other.lookups.get((partition, edge))) and lookup.offset == offset:
                return lookup.at_ms
        return -1

    # --- leaders ---

    def follow_without_hypothesis(self, slot: ConnectionSlot, fetcher: PartitionFetcher) -> bool:
        """Return True if the group of a slot follows other fetchers that stand for this one."""
        group = self.groups.get(slot.consumer.group)
        progress = None if group is None else group.progress.get((fetcher.topic_id, fetcher.partition.partition))
        return progress is not None and progress.add_without_hypothesis(slot, fetcher)

    def on_followed(self, progress: GroupProgress, consumer: Consumer) -> None:
        """Note that a group follows a fetcher of a consumer, and give up if that has exceeded a limit."""
        if progress.exceeds_limit:
            self.give_up(consumer)
        elif (group := self.groups.get(progress.group)) is not None:
            group.on_followed()

    def give_up(self, consumer: Consumer) -> None:
        """Stop telling the connections of a consumer's group from those of its namesakes."""
        consumer.give_up()
        (self.groups.get(consumer.group) or self.group(consumer.group)).give_up(consumer.client_id)

    def progress_of(self, expected: ExpectedFetch, fetcher: PartitionFetcher) -> GroupProgress | None:
        """Return the entry of an expected fetch's group for a fetcher; None if its topic is deleted."""
        if (fetcher.topic_id, fetcher.partition.partition) not in self._partitions:
            return None
        # `group` would change the order of the groups, over which a caller of `hypotheses_of` may iterate.
        group = self.groups.get(expected.group) or self.group(expected.group)
        group.on_change()
        return self.progress(group, fetcher.topic_id, fetcher.partition)

    @guarded
    def on_deleting(self, replica: Replica, end: Offset, reason: DeletionReason) -> None:
        """Keep the offsets of the unconsumed records below `end`, which a leader is about to delete."""
        log, partition = replica.log, replica.topic_partition
        for name in self._subscribers.get(partition.topic, ()):
            self.progress(self.groups[name], replica.topic_id, partition)
        reads = self._partitions.get((replica.topic_id, partition.partition))
        readable: dict[tuple[Offset, Offset], list[Piece]] = {}
        for progress in () if reads is None else reads.groups.values():
            self.groups[progress.group].on_change()
            progress.catch_up()
            for hypothesis in progress.hypotheses:
                confirmed = hypothesis.confirmed - RecordSet(
                    piece for own in hypothesis.offered.values() for piece in own
                )
                left = offsets_in_log(log, max(log.log_start_offset, hypothesis.known_from), end) - confirmed
                for start, stop, _ in left:
                    if (start, stop) not in readable:
                        readable[start, stop] = list(readable_records(log, start, stop))
                if records := RecordSet(piece for start, stop, _ in left for piece in readable[start, stop]):
                    skipped_until = hypothesis.skipped_until(progress.last_resume_offset, log.log_start_offset)
                    hypothesis.on_deleted(records, reason, progress.committed or 0, skipped_until)

    @guarded
    def on_topic_deleted(self, replica: Replica) -> None:
        """Forget a partition, except for the positions that consumers may carry into a new topic of this name."""
        topic, index = partition = replica.topic_partition
        reads = self._partitions.pop((replica.topic_id, index), None)
        for progress in () if reads is None else reads.groups.values():
            group = self.groups[progress.group]
            group.on_change()
            del group.progress[replica.topic_id, index]
            if (first := group.first_topics.get(topic)) is not None and first.partition_count <= index:
                group.first_topics[topic] = first._replace(partition_count=index + 1)
            group.former_positions.pop(partition, None)
            if hypotheses := [hypothesis for hypothesis in self.hypotheses_of(progress) if hypothesis.is_running]:
                positions = range(
                    min(hypothesis.start for hypothesis in hypotheses),
                    max(hypothesis.highest for hypothesis in hypotheses) + 1,
                )
                put_newest(group.former_positions, partition, positions)
                self.subscribe(group, [topic])  # a consumer with `assign()` goes on without asking its coordinator

    # --- coordinators ---

    def subscribe(self, group: GroupHistory, topics: Collection[str]) -> None:
        """Note that a group reads all partitions of some topics."""
        for topic in topics:
            if topic not in group.subscriptions:
                group.subscriptions[topic] = None
                self._subscribers.setdefault(topic, {})[group.name] = None

    def on_new_member(self, name: str) -> None:
        """Let a group that a test has left open go back to the snapshot, because another client takes it over."""
        if name in self._left_open:
            self._put_back(name, self._left_open.pop(name))

    def begin_delivery_periods(
        self, consumer: Consumer, partitions: Iterable[tuple[TopicId, int]], now_ms: int
    ) -> None:
        """Note that a member has got partitions, so that what it is sent no longer counts for its former member id."""
        known = self.groups[consumer.group].progress
        for progress in (known[key] for key in partitions if key in known):
            progress.catch_up()
            for hypothesis in progress.hypotheses:
                hypothesis.delivery_periods.on_assigned(consumer, now_ms)

    def on_committed(self, progress: GroupProgress, producer_id: ProducerId | None) -> None:
        """Note that a client has committed, which shows that its group is in use, perhaps in a transaction."""
        self._left_open.pop(progress.group, None)
        if producer_id is not None:
            own = self._transactions.get(producer_id, {})
            own[progress] = None
            put_newest(self._transactions, producer_id, own, TRANSACTIONS_MAX)

    @guarded
    def on_transaction_ended(self, producer_id: ProducerId, *, is_committed: bool) -> None:
        """Take back the commits of an aborted transaction."""
        for progress in self._transactions.pop(producer_id, ()):
            if progress.group in self.groups:
                self.groups[progress.group].on_change()
            progress.end_transaction(producer_id, is_committed=is_committed)

    @guarded
    def on_group_removed(self, name: str) -> None:
        """Note that a coordinator no longer has a group. The history stays, to explain an expired offset."""
        self.forgotten.pop(name, None)
        if name in self.groups:
            self.groups[name].set_removed(is_removed=True)

    @guarded
    def delete_group(self, name: str) -> None:
        """Forget a group, so that a later one of this name begins afresh."""
        self._left_open.pop(name, None)
        self.forgotten.pop(name, None)
        self._drop(name, withdraws=True)

    # --- tables ---

    def group(self, name: str) -> GroupHistory:
        """Return the history of a group that is about to change."""
        group = self.groups.pop(name, None)
        if group is None:
            group = GroupHistory(name)
            self._make_room()
        self.groups[name] = group
        group.set_removed(is_removed=False)
        return group

    def _make_room(self) -> None:
        if len(self.groups) >= GROUPS_MAX:
            oldest = next((group for group in self.groups.values() if not group.is_in_use), None)
            if oldest is not None:
                self._drop(oldest.name, withdraws=True)
                if not oldest.is_removed:
                    self.forgotten[oldest.name] = None

    def _drop(self, name: str, *, withdraws: bool) -> None:
        group = self.groups.pop(name, None)
        if group is None:
            return
        for consumer in group.all_consumers():
            if withdraws or not consumer.is_connected:
                self.expected_fetches.withdraw(consumer)
        for key in group.progress:
            del self._partitions[key].groups[name]
        for topic in group.subscriptions:
            del self._subscribers[topic][name]
            if not self._subscribers[topic]:
                del self._subscribers[topic]

    def reads(self, topic_id: TopicId, index: int) -> PartitionReads:
        """Return the entry of a partition."""
        reads = self._partitions.get((topic_id, index))
        if reads is None:
            reads = self._partitions[topic_id, index] = PartitionReads()
        return reads

    def progress(
        self, group: GroupHistory, topic_id: TopicId, partition: TopicPartition, topic: TopicImage | None = None
    ) -> GroupProgress:
        """Return the entry of a group for a partition. Pass `topic` if the group has named the partition itself."""
        first = group.first_topics.get(partition.topic)
        if topic is not None and (first is None or first.topic_id != topic_id):
            # The group may ask for the first time in a re-created topic because that has got a new partition.
            count = len(topic.partitions) if first is None else min(first.partition_count, len(topic.partitions))
            first = FirstTopic(topic_id, count, first is not None)
            put_newest(group.first_topics, partition.topic, first)
        key = topic_id, partition.partition
        if key not in group.progress:
            group.on_change()
            kind: StartKind = "first"
            if first is not None and partition.partition >= first.partition_count:
                kind = "new-partition"
            elif first is not None and (first.topic_id != topic_id or first.is_recreated):
                kind = "later"
            progress = GroupProgress(group.name, partition, [Hypothesis(kind)], group.former_positions.get(partition))
            self.reads(*key).groups[group.name] = group.progress[key] = progress
        return group.progress[key]

    # --- snapshots ---

    def save(self) -> SavedGroups:
        """Return what the groups have consumed and missed."""
        saved = {}
        for name, group in self.groups.items():
            for progress in () if group.saved else list(group.progress.values()):
                self.hypotheses_of(progress)
            saved[name] = group.saved or group.copy()
            if group.saved is None:
                group.on_saved(saved[name])
        return SavedGroups(saved, dict(self.forgotten))

    def restore(self, saved: SavedGroups, restoration: Restoration) -> None:
        """Go back to a saved state, except for the groups that continue."""
        self._transactions.clear()
        self.forgotten = dict(saved.forgotten)
        for reads in self._partitions.values():
            reads.forget_ended()
        self._left_open = {
            name: saved.groups.get(name) for name in sorted(restoration.left_open) if name in self.groups
        }
        # Every test restores, and most leave most groups alone.
        changed = [name for name, each in self.groups.items() if each.saved is not saved.groups.get(name, each)]
        for name in dict.fromkeys(
            [*changed, *sorted(restoration.groups), *sorted(saved.groups.keys() - self.groups.keys())]
        ):
            group, former = self.groups.get(name), saved.groups.get(name)
            if group is not None and name in restoration.groups:
                running = {member_id for own, member_id in restoration.members if own == name}
                group.continue_after_restore(former or GroupHistory(name), running)
            else:
                self._put_back(name, former)
        self._partitions = {key: reads for key, reads in self._partitions.items() if reads.unproven or reads.groups}

    def _put_back(self, name: str, saved: GroupHistory | None) -> None:
        # A consumer with `assign()` is no member, and goes on after any restore.
        present = self.groups[name].consumers if name in self.groups else ()
        running = {each: None for each in present if each.connection.is_open and not each.member_id}
        self._drop(name, withdraws=False)
        if saved is None and not running:
            return
        group = self.groups[name] = GroupHistory(name) if saved is None else saved.copy()
        group.consumers.update(running)
        group.on_saved(saved)
        for topic in group.subscriptions:
            self._subscribers.setdefault(topic, {})[name] = None
        for key, progress in group.progress.items():
            self.reads(*key).groups[name] = progress
            for hypothesis in progress.hypotheses:
                hypothesis.resume_after_restore()


def merge_groups(base: SavedGroups, before: SavedGroups, after: SavedGroups) -> SavedGroups:
    """Return `base` with the changes from `before` to `after`."""
    groups = apply_changes(base.groups, before.groups, after.groups)
    for name, new in after.groups.items():
        if (old := before.groups.get(name)) is not None and old is not new:
            groups[name] = (base.groups.get(name) or GroupHistory(name)).with_changes(old, new)
    return SavedGroups(groups, apply_changes(base.forgotten, before.forgotten, after.forgotten))
