"""Finds the records that a group has passed over, and that `wait_consumed` must not accept.

A Fetch names no group, so any fetch with one of the group's client ids may be its own. Such a fetch
always counts in the group's favour: a namesake can hide unread records, but cannot fail a wait.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from math import inf

from minikafka.broker.requests.consumer_fetches import PartitionReading
from minikafka.broker.requests.member_history import OffsetUser
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.waits.consumption import describe_skip, format_range
from minikafka.cluster.waits.group_view import Group
from minikafka.core.base.ids import LeaderEpoch, Offset, TopicPartition

_READ_BYTES = 64 << 10


class UnreadRecords:
    """Compares the commits of one group with the fetches of its client ids, at one moment.

    Args:
        committed: the group's offsets in all topics.
        users: the connections that have used these offsets.
    """

    def __init__(
        self, brokers: Brokers, group: Group, committed: Mapping[TopicPartition, Offset], users: Sequence[OffsetUser]
    ) -> None:
        self._brokers = brokers
        self._history = brokers.traffic.members
        self._group = group
        self._committed = committed
        self._users = users
        self._members = self._history.members_of(group.name).values()

    def excused_end(self, partition: TopicPartition, start: Offset) -> Offset:
        """Return the offset below which a group that is reading from `start` on may leave records unread."""
        if not self._has_consumed:
            return 0
        if partition in self._committed:
            return start  # it has left its committed offset by a seek
        # Without a commit, each restart begins at the end again. Only the first start is excused.
        for member in self._members:
            # A member can fetch after its last heartbeat, so its time lasts until a successor arrives.
            successors = (each.first_seen_ms for each in self._members if each.first_request > member.last_request)
            until_ms = next(successors, inf)
            starts = [
                reading.lowest_offset
                for reading in self._readings(partition)
                if reading.reader.client_id == member.client_id and reading.lowest_offset is not None
                if member.first_seen_ms <= reading.began_ms <= until_ms
            ]
            if starts and partition.topic in member.topics:
                return max(starts)
        return start

    def describe_committed_skips(self, partitions: Iterable[TopicPartition]) -> str | None:
        """Return None unless the group has consumed nothing, and has committed a start that lies after records.

        aiokafka and the Java client commit their position even if they have not got a record.
        """
        if self._has_consumed:
            return None
        skipped = []
        for partition in partitions:
            end = self._committed.get(partition, 0)
            if end and self._began_without_commit(partition):
                first = next(self._batches(partition, 0, end), None)
                if first is not None:
                    skipped.append(format_range(partition, first[1], end))
        return describe_skip(self._group.name, skipped) if skipped else None

    def describe_reused_offsets(self, partitions: Sequence[TopicPartition]) -> str | None:
        """Return None unless a commit covers an unconsumed record that has the offset of a lost one."""
        for topic in dict.fromkeys(partition.topic for partition in partitions):
            for loss in self._brokers.losses.report(topic).losses:
                if loss.partition not in partitions or loss.partition not in self._committed:
                    continue
                from minikafka.cluster.losses.ledger import offsets_by_epoch  # most clusters never lose a record

                found = [
                    f"{loss.partition} (from offset {offset})"
                    for epoch, ranges in offsets_by_epoch(loss.batches).items()
                    if (offset := self._first_unconsumed_offset(loss.partition, epoch, ranges)) is not None
                ]
                if found:
                    name = self._group.name
                    return (
                        f"group {name!r} has not consumed the new records in {found[0]}. They "
                        f"reuse the offsets of lost records, so its committed offset {self._committed[loss.partition]} "
                        "covers them. Reset the group to the first of them, or prevent the loss. If you expect this, "
                        f"assert on kafka.group({name!r}).committed instead"
                    )
        return None

    def _first_unconsumed_offset(
        self, partition: TopicPartition, lost_epoch: LeaderEpoch, lost: Iterable[tuple[Offset, Offset]]
    ) -> Offset | None:
        commit = self._history.last_commit(self._group.name, partition)
        if commit is None:
            return None  # it is older than the history
        # A restore makes the history forget who has committed.
        is_known = bool(self._arrival_ms)
        readings = self._readings(partition) if is_known else self._all_readings(partition)
        if self._began_without_commit(partition) and not any(lost_epoch in each.first_sent for each in readings):
            return None  # its first start has skipped the lost records and their successors alike
        for start, end in lost:
            for epoch, offset in self._batches(partition, start, min(end, self._committed[partition])):
                sent = (reading.first_sent[epoch] for reading in readings if epoch in reading.first_sent)
                if not any(first <= offset and at_ms <= commit.at_ms for first, at_ms in sent):
                    return offset
        return None

    @cached_property
    def _has_consumed(self) -> bool:
        """True if a commit covers a record that the group may have got."""
        return any(
            first < committed
            for partition, committed in self._committed.items()
            for reading in self._readings(partition)
            for first, _ in reading.first_sent.values()
        )

    def _began_without_commit(self, partition: TopicPartition) -> bool:
        """Return True if a consumer has found no offset, has fetched, and has then committed. A tool does not fetch."""
        return any(
            reading.reader.client_id == user.client_id
            and user.found_none_ms[partition] <= reading.began_ms <= user.first_commit_ms
            for user in self._users
            if partition in user.found_none_ms and user.first_commit_ms is not None
            for reading in self._readings(partition)
        )

    def _readings(self, partition: TopicPartition) -> list[PartitionReading]:
        """Return the readings that may be the group's."""
        return [
            reading
            for reading in self._all_readings(partition)
            if reading.reader.client_id in self._arrival_ms
            and reading.reader.last_ms >= self._arrival_ms[reading.reader.client_id]
        ]

    def _all_readings(self, partition: TopicPartition) -> Sequence[PartitionReading]:
        topic = self._brokers.view.image().topics.get(partition.topic)
        return () if topic is None else self._brokers.traffic.fetches.readings_of(topic.topic_id, partition.partition)

    @cached_property
    def _arrival_ms(self) -> dict[str, int]:
        """The steady time from which on each client id may have read for the group."""
        arrivals = [(member.client_id, member.first_seen_ms) for member in self._members]
        # A consumer that chooses its own offsets reads before the group hears of it.
        arrivals += [
            (user.client_id, min(user.asked_ms.values(), default=0))
            for user in self._users
            if not self._members or user.first_commit_ms is not None
        ]
        return dict(sorted(arrivals, reverse=True))

    def _batches(self, partition: TopicPartition, start: Offset, end: Offset) -> Iterator[tuple[LeaderEpoch, Offset]]:
        """Yield the epoch and the first offset of each batch with committed records in a range."""
        (log,) = self._brokers.logs.of_partitions(partition.topic, [partition.partition])
        if log is None:
            return
        offset = max(start, log.start)
        while offset < end and (batches := log.read(offset, _READ_BYTES, "read_committed")):
            for batch in log.without_aborted(batches, offset):
                if batch.record_count and batch.base_offset < end:
                    yield batch.leader_epoch, max(offset, batch.base_offset)
            offset = batches[-1].next_offset
