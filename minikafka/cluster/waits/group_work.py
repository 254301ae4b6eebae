"""What a group in this process is going to read: its partitions, and where it began in each.

The partitions come from subscriptions and offset requests, and the positions from the ledger in `broker/reads/`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterator, Mapping, Sequence
from functools import cached_property, partial
from math import inf
from typing import NamedTuple

from minikafka.broker.reads.group_progress import GroupProgress
from minikafka.broker.reads.readings import Reading
from minikafka.broker.reads.trail import Trail
from minikafka.broker.requests.member_history import OffsetUser
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.missed.miss_finder import MissFinder
from minikafka.cluster.views.replica_reading import CommittedLog
from minikafka.cluster.waits.consumption import GroupWork
from minikafka.cluster.waits.group_view import Group, committed_offsets, with_offsets
from minikafka.cluster.waits.known_clients import KnownClients
from minikafka.cluster.waits.local_groups import LocalGroups
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.batch import Batch

_SEARCH_BYTES = 64 << 10


class _Claim(NamedTuple):
    """A client that reads a partition for the group. Times are steady.

    Args:
        since_ms, until_ms: it is known to have been there in this time.
    """

    client_id: str
    since_ms: int
    until_ms: float


class GroupWorkReader:
    """Finds the work of one group at one moment."""

    def __init__(self, brokers: Brokers, clients: KnownClients, group: Group) -> None:
        self._brokers = brokers
        self._clients = clients
        self._group = group
        self._members = clients.members_at_work(group)

    def group_with_all_partitions(self, topics: Sequence[str] | None = None) -> Group:
        """Return the group with the offsets of all partitions that it reads, in all or some of its topics."""
        group = self._group
        subscriptions = self._clients.subscriptions(group)
        subscribed = [
            topic
            for member_id, member in self._members.items()
            for topic in subscriptions.get(member_id) or member.topics
        ]
        return with_offsets(LocalGroups(self._brokers.logs), group, subscribed, self._assigned, only=topics)

    def work(self, topics: Sequence[str] | None) -> GroupWork:
        """Return what the group has to consume, in all or some of its topics."""
        group = self.group_with_all_partitions(topics)
        unproven = {} if topics else self._partitions_of_other_readers()
        offsets = {key: offset.committed for key, offset in group.offsets.items() if key not in unproven}
        finder = MissFinder(self._brokers, group.name, offsets)
        starts, held_back = {}, set()
        for partition, offset in group.offsets.items():
            if offset.lag is None:
                continue
            (log,) = self._brokers.logs.of_partitions(partition.topic, [partition.partition])
            if log is None or log.log is None or (offset.committed or -1) >= log.log.log_end_offset:
                continue
            first = max(log.start, offset.committed or 0)
            trails = self._positioned_trails(finder.progress_in(partition))
            if trails:
                # Namesakes leave the start open, and the lowest one can only make the wait longer.
                starts[partition] = min(min([each.start, *(piece[0] for piece in each.pending[:1])]) for each in trails)
                first = max(first, starts[partition])
            reads_aborted = bool(trails) and not any(each.reading.reader.is_read_committed for each in trails)
            if _has_record_outside_view(log, first, reads_aborted=reads_aborted):
                held_back.add(partition)
        return GroupWork(group, starts, held_back, unproven, finder.ranges_that_fail_a_wait)

    def _positioned_trails(self, progress: GroupProgress | None) -> list[Trail]:
        """Return the trails that include the group's; none if its consumer may be about to choose a position."""
        if progress is None or (self._group.members and not self._group.is_stable):
            return []
        progress.catch_up()
        trails = [each for each in progress.current_trails() if not each.is_unlikely]
        turns = (progress.open_turn(each.client_id) for each in trails)
        asked_ms = (turn.at_ms for turn in turns if turn is not None and self._clients.is_open(turn.connection))
        since_ms = max([progress.group.changed_ms, *asked_ms])
        return trails if any(each.reading.last_fetch_ms >= since_ms for each in trails) else []

    def _partitions_of_other_readers(self) -> dict[TopicPartition, bool]:
        """A test often reads the output with the settings of its service, including the group id."""
        if not (self._assigned and self._committed):
            return {}
        own = self._topics_of_committers()
        return {key: claim.until_ms == inf for key, claim in self._assigned.items() if key.topic not in own}

    def _topics_of_committers(self) -> set[str]:
        """Return the topics with a committed offset, and those that a committing consumer has asked for."""
        topics = {partition.topic for partition in self._committed}
        for name, _, user in self._users:
            if name == self._group.name and self._has_committed(user):
                topics.update(partition.topic for partition in user.asked_ms)
        return topics

    def _has_committed(self, user: OffsetUser) -> bool:
        """Return True if a consumer has committed, by itself or through the transaction of a producer."""
        in_transaction = partial(self._clients.history.was_committed_in_transaction, self._group.name)
        return user.first_commit_ms is not None or any(map(in_transaction, user.asked_ms))

    def _readings_of(self, partition: TopicPartition) -> Sequence[Reading]:
        topic = self._brokers.view.image().topics.get(partition.topic)
        return () if topic is None else self._brokers.traffic.reads.readings_of(topic.topic_id, partition.partition)

    def _count_rivals(
        self, partition: TopicPartition, client_ids: Container[str], since_ms: int, until_ms: float
    ) -> int:
        """Return how many clients with one of these ids may have read a partition for another group in this time."""
        rivals = {
            connection
            for connection, rival in self._claims_of_other_groups(partition)
            if rival.client_id in client_ids and rival.since_ms <= until_ms and rival.until_ms >= since_ms
        }
        return len(rivals)

    def _claims_of_other_groups(self, partition: TopicPartition) -> Iterator[tuple[int, _Claim]]:
        """Yield the connection to the coordinator and the claim of each client that may read for another group."""
        for (name, _), member in self._clients.history.subscribers_of(partition.topic).items():
            if name != self._group.name:
                until_ms = self._until_ms(member.connection, member.last_seen_ms)
                yield member.connection, _Claim(member.client_id, member.first_seen_ms, until_ms)
        for name, connection, user in self._users_by_partition.get(partition, ()):
            if name != self._group.name:
                until_ms = self._until_ms(connection, user.last_seen_ms)
                yield connection, _Claim(user.client_id, user.asked_ms[partition], until_ms)

    @cached_property
    def _assigned(self) -> dict[TopicPartition, _Claim]:
        """The partitions that consumers with `assign()` read for the group, with the latest claim of each."""
        if self._group.protocol_type:
            return {}
        users = [(connection, user) for name, connection, user in self._users if name == self._group.name]
        askers = {user.client_id for _, user in users if user.asked_ms}
        claims: dict[TopicPartition, _Claim] = {}
        for connection, user in users:
            until_ms = self._until_ms(connection, user.last_seen_ms)
            asked = user.client_id in askers
            found = self._asked_partitions(user) if asked else self._fetched_partitions(user)
            for partition, since_ms in found:
                if partition not in claims or claims[partition].since_ms <= since_ms:
                    claims[partition] = _Claim(user.client_id, since_ms, until_ms)
        return claims

    def _asked_partitions(self, user: OffsetUser) -> Iterator[tuple[TopicPartition, int]]:
        """Yield the partitions whose offsets a consumer has asked for. A tool neither commits nor fetches then."""
        for partition, asked_ms in user.asked_ms.items():
            if user.first_commit_ms is not None or any(
                reading.reader.client_id == user.client_id and reading.began_ms >= asked_ms
                for reading in self._readings_of(partition)
            ):
                yield partition, asked_ms

    def _fetched_partitions(self, user: OffsetUser) -> Iterator[tuple[TopicPartition, int]]:
        """Yield what a consumer that chooses its own offsets has fetched, in the topics of the group's commits."""
        if user.first_commit_ms is None:
            return
        for topic in dict.fromkeys(partition.topic for partition in self._committed):
            known = self._brokers.view.image().topics.get(topic)
            for number in range(0 if known is None else len(known.partitions)):
                partition = TopicPartition(topic, number)
                readings = [
                    reading
                    for reading in self._readings_of(partition)
                    if reading.reader.client_id == user.client_id
                    and self._until_ms(reading.reader.connection, reading.reader.last_ms) >= user.first_commit_ms
                ]
                # Consumers of other groups with the same client id account for one reading each.
                if len(readings) > self._count_rivals(partition, {user.client_id}, user.first_commit_ms, inf):
                    yield partition, readings[0].began_ms

    @cached_property
    def _committed(self) -> Mapping[TopicPartition, Offset]:
        offsets = committed_offsets(LocalGroups(self._brokers.logs), self._group.coordinator, self._group.name)
        return {partition: offset for partition, (offset, _) in offsets.items()}

    @cached_property
    def _users(self) -> list[tuple[str, int, OffsetUser]]:
        """The users of the offsets of all groups, except those whose work a restore has undone."""
        return [
            (name, connection, user)
            for (name, connection), user in self._clients.history.offset_users().items()
            if not user.is_before_restore or self._clients.is_open(connection)
        ]

    @cached_property
    def _users_by_partition(self) -> dict[TopicPartition, list[tuple[str, int, OffsetUser]]]:
        users = defaultdict(list)
        for entry in self._users:
            for partition in entry[2].asked_ms:
                users[partition].append(entry)
        return users

    def _until_ms(self, connection: int, last_seen_ms: int) -> float:
        return inf if self._clients.is_open(connection) else last_seen_ms


def _has_record_outside_view(view: CommittedLog, offset: Offset, *, reads_aborted: bool) -> bool:
    """Return True if a consumer at this offset is going to get a record that `cluster.records` does not show.

    Such a record is above the high watermark, as after a write with acks=1, or it is aborted.
    Records in or behind an open transaction do not count.
    """
    log = view.log
    assert log is not None
    end = log.log_end_offset if view.stable_end == view.end else view.stable_end
    may_get_aborted = reads_aborted and (log.producers.transactions.aborted or view.outcomes)
    if not may_get_aborted:
        offset = max(offset, view.stable_end)
    for batch in log.read(offset, _SEARCH_BYTES, end, at_least_one=True).batches if offset < end else ():
        if batch.is_control or not batch.record_count:
            continue
        if batch.base_offset < view.stable_end:
            if not view.without_aborted([batch], batch.base_offset):
                return True
        elif not batch.is_transactional:
            return True
        elif _is_in_open_transaction(batch, log):
            return False
        elif reads_aborted:
            return True
    return False


def _is_in_open_transaction(batch: Batch, log: PartitionLog) -> bool:
    producer = log.producers.entries.get(batch.producer_id)
    start = None if producer is None else producer.transaction_start
    return start is not None and start <= batch.base_offset
