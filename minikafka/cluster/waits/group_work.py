"""What a group in this process is going to read: its partitions, and where it began in each.

The partitions come from subscriptions and offset requests, and the positions from the history in `broker/clients/`.
"""

from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple

from minikafka.broker.clients.connections import Consumer
from minikafka.broker.clients.group_history import GroupHistory
from minikafka.broker.clients.group_progress import GroupProgress
from minikafka.broker.clients.hypothesis import Hypothesis
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.missed.miss_finder import REPORT_BYTES_MAX, MissFinder
from minikafka.cluster.views.replica_reading import CommittedLog
from minikafka.cluster.waits.consumption import GroupWork
from minikafka.cluster.waits.group_view import Group, committed_offsets, with_offsets
from minikafka.cluster.waits.known_clients import KnownClients
from minikafka.cluster.waits.local_groups import LocalGroups
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.batch import Batch

_SEARCH_BYTES = 64 << 10


class _GroupReading(NamedTuple):
    """How a group reads one partition.

    Args:
        start: the offset from which its consumer still has to commit; None if that consumer is unknown.
        gets_aborted: True if it may read with read_uncommitted.
        shared_client_id: set if the other two depend on which connections with this id are its own.
    """

    start: Offset | None = None
    gets_aborted: bool = False
    shared_client_id: str | None = None


class GroupWorkReader:
    """Finds the work of one group at one moment."""

    def __init__(self, brokers: Brokers, clients: KnownClients, group: Group) -> None:
        self._brokers = brokers
        self._clients = clients
        self._group = group
        self._members = clients.members_at_work(group)
        self._ledger = brokers.clients.ledger
        self._history = self._ledger.groups.get(group.name) or GroupHistory(group.name)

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
        finder = MissFinder(self._brokers, group.name, offsets, REPORT_BYTES_MAX)
        starts, held_back, namesakes = {}, set(), {}
        for partition, offset in group.offsets.items():
            if offset.lag is None:
                continue
            (log,) = self._brokers.logs.of_partitions(partition.topic, [partition.partition])
            if log is None or log.log is None or (offset.committed or -1) >= log.log.log_end_offset:
                continue
            progress = finder.progress_in(partition)
            reading = _GroupReading() if progress is None else self._reading_of(progress)
            if reading.start is not None:
                starts[partition] = reading.start
            if reading.shared_client_id is not None:
                namesakes[partition] = reading.shared_client_id
            first = max(log.start, offset.committed or 0, reading.start or 0)
            if _has_record_outside_view(log, first, reads_aborted=reading.gets_aborted):
                held_back.add(partition)
        return GroupWork(group, starts, namesakes, held_back, unproven, finder.misses_that_fail_a_wait)

    def _reading_of(self, progress: GroupProgress) -> _GroupReading:
        """Return the most that the group has to commit under any matching of connections."""
        hypotheses = self._ledger.hypotheses_of(progress)
        positioned = self._positioned(progress, hypotheses)
        starts = {each.next_unconfirmed if each in positioned else None for each in hypotheses}
        isolations = {each.fetcher.connection.is_read_committed for each in positioned or hypotheses if each.fetcher}
        start = self._start_of_successor(progress)
        if start is None and None not in starts:
            start = min(each.next_unconfirmed for each in hypotheses)
        is_open = len(starts) > 1 or len(isolations) > 1
        client_id = next((each.consumer.client_id for each in hypotheses if each.consumer and is_open), None)
        return _GroupReading(start, False in isolations, client_id)

    def _positioned(self, progress: GroupProgress, hypotheses: list[Hypothesis]) -> list[Hypothesis]:
        """Return those hypotheses whose consumer is not about to choose a position."""
        if self._group.members and not self._group.is_stable:
            return []
        asked = progress.asked
        is_choosing = asked is not None and not asked.started_fetchers and asked.consumer.connection.is_open
        since_ms = max(self._history.changed_ms, asked.at_ms if asked and is_choosing else -1)
        return [each for each in hypotheses if each.has_position and each.fetched_ms >= since_ms]

    def _start_of_successor(self, progress: GroupProgress) -> Offset | None:
        """Return where a consumer that chooses its own offsets may have begun again after a restart.

        It asks its coordinator nothing, so only its client id ties it to the group until it commits.
        """
        hypotheses = self._ledger.hypotheses_of(progress)
        if self._group.protocol_type or progress.asked is not None or any(each.is_running for each in hypotheses):
            return None
        starts = (
            each.first_offset
            for former in (hypothesis.fetcher for hypothesis in hypotheses if hypothesis.fetcher is not None)
            for each in self._ledger.unowned_fetchers(former.topic_id, progress.partition.partition)
            if each.connection.is_open and each.connection.client_id == former.connection.client_id
            if former.last_fetch_ms <= each.connection.opened_ms
        )
        return min(starts, default=None)

    def _partitions_of_other_readers(self) -> dict[TopicPartition, bool]:
        """A test often reads the output with the settings of its service, including the group id."""
        if not (self._assigned and self._committed):
            return {}
        own = {partition.topic for partition in self._committed}
        own.update(key.topic for each in self._history.consumers if self._has_committed(each) for key in each.asked_ms)
        return {key: consumer.connection.is_open for key, consumer in self._assigned.items() if key.topic not in own}

    def _has_committed(self, consumer: Consumer) -> bool:
        """Return True if a consumer has committed, by itself or through the transaction of a producer."""
        in_transaction = (
            each.partition for each in self._history.progress.values() if each.is_committed_in_transaction
        )
        return consumer.first_commit_ms is not None or not consumer.asked_ms.keys().isdisjoint(in_transaction)

    @cached_property
    def _assigned(self) -> dict[TopicPartition, Consumer]:
        """The partitions that consumers with `assign()` read for the group, each with the latest of them."""
        if self._group.protocol_type:
            return {}
        askers = {each.client_id for each in self._history.consumers if each.asked_ms}
        return {
            partition: each
            for each in self._history.consumers
            for partition in (self._asked_partitions if each.client_id in askers else self._fetched_partitions)(each)
        }

    def _asked_partitions(self, consumer: Consumer) -> Iterator[TopicPartition]:
        """Yield the partitions whose offsets a consumer has asked for. A tool neither commits nor fetches then."""
        may_read_all = consumer.first_commit_ms is not None or consumer.is_given_up
        return (key for key in consumer.asked_ms if may_read_all or any(consumer.fetchers_of(key)))

    def _fetched_partitions(self, consumer: Consumer) -> Iterator[TopicPartition]:
        """Yield what a consumer that chooses its own offsets has fetched, in the topics of the group's commits."""
        topics = self._brokers.view.image().topics
        for name in dict.fromkeys(key.topic for key in self._committed if key.topic in topics):
            for number in range(len(topics[name].partitions) if consumer.first_commit_ms is not None else 0):
                unowned = (each.connection for each in self._ledger.unowned_fetchers(topics[name].topic_id, number))
                if any(consumer.fetchers_of(partition := TopicPartition(name, number))) or any(
                    each.client_id == consumer.client_id and each.closed_ms >= (consumer.first_commit_ms or 0)
                    for each in unowned
                ):
                    yield partition

    @cached_property
    def _committed(self) -> Mapping[TopicPartition, Offset]:
        offsets = committed_offsets(LocalGroups(self._brokers.logs), self._group.coordinator, self._group.name)
        return {partition: offset for partition, (offset, _) in offsets.items()}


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
