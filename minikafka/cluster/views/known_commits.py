"""Remembers what the brokers have committed, also after they have stopped or lost a replica.

A leader acknowledges a write before its followers get the new high watermark, and a controller
responds before the brokers apply the change. If that node then fails, no running broker knows for a
moment what the client was told.
"""

from __future__ import annotations

from collections.abc import Collection, Container, Iterator, Mapping
from typing import NamedTuple, Protocol, override

from minikafka.broker.event_history import ReplicaKnowledge
from minikafka.broker.ledgers import Restoration
from minikafka.core.base.ids import LeaderEpoch, Offset, TopicId, TopicPartition
from minikafka.core.base.mappings import apply_changes
lazy from minikafka.broker.broker import Broker
lazy from minikafka.core.log.epoch_cache import EpochCache
lazy from minikafka.core.log.partition_log import PartitionLog
lazy from minikafka.core.metadata.image import MetadataImage
lazy from minikafka.core.quorum.voters import VoterSet


class LogOutline(Protocol):
    """The offsets and epochs of a log, which need not be open."""

    partition: TopicPartition
    topic_id: TopicId
    log_start_offset: Offset
    log_end_offset: Offset
    high_watermark: Offset
    epochs: EpochCache


class CommitPoint(NamedTuple):
    """The high watermark of a replica, and the leader epochs that identify the records below it."""

    high_watermark: Offset
    epoch_starts: tuple[tuple[LeaderEpoch, Offset], ...]

    @classmethod
    def of(cls, log: PartitionLog) -> CommitPoint:
        """Return the log's current commit point."""
        return cls(log.high_watermark, tuple(log.epochs.entries))

    def end_in(self, log: LogOutline) -> Offset:
        """Return the end of the committed records that `log` has too; 0 if it has none of them.

        Two logs are equal up to the earlier end of the last epoch that both have (KIP-101).
        """
        ends_in_log = epoch_ends(log.epochs.entries, log.log_end_offset)
        own_ends = epoch_ends(self.epoch_starts, self.high_watermark)
        shared = (min(end, ends_in_log[epoch]) for epoch, end in own_ends.items() if epoch in ends_in_log)
        return min(self.high_watermark, max(shared, default=0))


def epoch_ends(
    starts: tuple[tuple[LeaderEpoch, Offset], ...] | list[tuple[LeaderEpoch, Offset]], end: Offset
) -> dict[LeaderEpoch, Offset]:
    """Return the exclusive end of each epoch of a log."""
    ends = [*(start for _, start in starts[1:]), end]
    return {epoch: epoch_end for (epoch, _), epoch_end in zip(starts, ends, strict=False)}


type CommitPoints = Mapping["TopicId", Mapping[int, Mapping[int, CommitPoint]]]
"""The points of replicas that are no longer open, by topic id, partition and broker."""


class KnownCommits(ReplicaKnowledge):
    """The high watermarks and the metadata of each broker's latest process, running or not: a `Ledger`.

    Args:
        running: has the ids of the running brokers, at any time.
    """

    def __init__(self, running: Container[int]) -> None:
        self._running = running
        self._brokers: dict[int, Broker] = {}
        self._points: dict[TopicId, dict[int, dict[int, CommitPoint]]] = {}
        self._former_image: MetadataImage | None = None
        self._former_quorum: tuple[Offset, VoterSet] | None = None
        self._former_logs: dict[int, dict[tuple[TopicId, int], PartitionLog]] = {}

    def keep_logs_for_restart(self, broker_id: int) -> None:
        """Keep the logs of a broker's last process, so that the next one can tell what it has lost."""
        former = self._brokers.get(broker_id)
        replicas = () if former is None else former.replicas
        logs = {(replica.topic_id, replica.topic_partition.partition): replica.log for replica in replicas}
        if logs:  # otherwise that process ended before it had opened any
            self._former_logs[broker_id] = logs

    @override
    def take_former_log(self, broker_id: int, log: PartitionLog) -> PartitionLog | None:
        """Return, once, this log as the broker's former process has left it."""
        return self._former_logs.get(broker_id, {}).pop((log.topic_id, log.partition.partition), None)

    def latest_log(self, broker_id: int, other: LogOutline) -> LogOutline | None:
        """Return a broker's log of the same partition as `other`, from the last process that had it open."""
        broker = self._brokers.get(broker_id)
        replica = None if broker is None else broker.replicas.partition(other.partition)
        if replica is not None and replica.topic_id == other.topic_id:
            return replica.log
        return self._former_logs.get(broker_id, {}).get((other.topic_id, other.partition.partition))

    def follow(self, broker: Broker) -> None:
        """Follow a new process of a broker, and keep what its former process had committed."""
        former = self._brokers.get(broker.node_id)
        if former is not None:
            self._former_image = self.newest_image()
            self._former_quorum = self._newest_quorum()
            self._remember_logs_of(former)
        self._brokers[broker.node_id] = broker
        broker.replicas.on_moved_away = lambda log: self._remember(broker.node_id, log)

    def newest_image(self) -> MetadataImage | None:
        """Return the newest metadata that any broker has ever applied."""
        newest = self._former_image
        for broker in self._brokers.values():
            if newest is None or broker.image.offset > newest.offset:
                newest = broker.image
        return newest

    def newest_voter_set(self) -> VoterSet | None:
        """Return the voters according to the broker that has come furthest, running or not."""
        newest = self._newest_quorum()
        return None if newest is None else newest[1]

    def _newest_quorum(self) -> tuple[Offset, VoterSet] | None:
        machines = [broker.quorum.machine for broker in self._brokers.values()]
        known = [(machine.high_watermark, machine.voter_set) for machine in machines]
        return max(filter(None, [*known, self._former_quorum]), key=lambda quorum: quorum[0], default=None)

    @override
    def committed_end(self, log: LogOutline) -> Offset:
        """Return the end of the records in a log that any replica has seen committed."""
        return max([log.high_watermark, *(point.end_in(log) for point in self._points_of(log))])

    def known_epoch_starts(self, log: LogOutline) -> list[tuple[tuple[LeaderEpoch, Offset], ...]]:
        """Return the leader epochs that each replica of a log's partition has, or had before it lost its disk."""
        return [point.epoch_starts for point in self._points_of(log)]

    def save(self) -> CommitPoints:
        """Return the points that a copy of the running brokers' logs lacks."""
        for broker_id, broker in self._brokers.items():
            if broker_id not in self._running:
                self._remember_logs_of(broker)
        return _copy_points(self._points)

    def restore(self, saved: CommitPoints, restoration: Restoration) -> None:
        """Go back to saved points, and forget the brokers that are not running."""
        self._brokers = {broker_id: broker for broker_id, broker in self._brokers.items() if broker_id in self._running}
        self._points = _copy_points(saved)
        self._former_image = self._former_quorum = None
        self._former_logs.clear()

    def merge(
        self, base: CommitPoints, before: CommitPoints, after: CommitPoints, topics: Collection[str]
    ) -> CommitPoints:
        """Return `base` with the points that have changed from `before` to `after`."""
        return apply_changes(base, before, after)

    def close(self) -> None:
        """Release the stopped brokers."""
        self.restore({}, Restoration())

    def _points_of(self, log: LogOutline) -> Iterator[CommitPoint]:
        yield from self._points.get(log.topic_id, {}).get(log.partition.partition, {}).values()
        for broker in self._brokers.values():
            replica = broker.replicas.partition(log.partition)
            if replica is not None and replica.topic_id == log.topic_id:
                yield CommitPoint.of(replica.log)

    def _remember_logs_of(self, broker: Broker) -> None:
        image = self.newest_image()
        assert image is not None
        self._points = {topic: points for topic, points in self._points.items() if topic in image.topic_names}
        for replica in broker.replicas:
            self._remember(broker.node_id, replica.log)

    def _remember(self, broker_id: int, log: PartitionLog) -> None:
        if not log.high_watermark:
            return
        points = self._points.setdefault(log.topic_id, {}).setdefault(log.partition.partition, {})
        point = CommitPoint.of(log)
        if broker_id in points:
            # A restart lowers the high watermark to its last checkpoint.
            point = point._replace(high_watermark=max(point.high_watermark, points[broker_id].end_in(log)))
        points[broker_id] = point


def _copy_points(points: CommitPoints) -> dict[TopicId, dict[int, dict[int, CommitPoint]]]:
    return {
        topic_id: {number: dict(by_broker) for number, by_broker in partitions.items()}
        for topic_id, partitions in points.items()
    }
