"""The partitions of a consumer's fetch that have nothing to read.

Without a fetch session, as in librdkafka and aiokafka, each request and each response lists all
partitions of the consumer. Most of them are usually at the high watermark. The broker keeps the
response for such a partition with the connection, and reads the partition again only after it, or
the request for it, has changed. Clients cannot see a difference.
"""

from collections.abc import Iterable
from typing import TypeAlias, override

from msgspec import Struct

from minikafka.broker.fetch.fetch_sessions import TargetKey
from minikafka.broker.fetch.fetch_targets import FetchTarget, caught_up_response
from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import Condition, Watcher
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.core.base.ids import TopicId
from minikafka.core.wire.fetch import FetchPartition, FetchPartitionResponse


class IdlePartition(Struct):
    """A partition that was requested at its high watermark, from its current leader."""

    topic: str
    topic_id: TopicId | None
    request: FetchPartition
    partition: Partition
    response: FetchPartitionResponse


PartitionResult: TypeAlias = tuple[TargetKey, FetchTarget | IdlePartition, FetchPartitionResponse]


class IdlePartitionCache(Watcher):
    """The idle partitions of one connection, which has at most one fetch at a time.

    Attributes:
        requested: all partitions of the current fetch in order; None if a partition is not idle.
        entered: those that have become idle in the current fetch.
        changed: wakes when a partition of the current fetch stops being idle.
    """

    __slots__ = (
        "_any_replica",
        "_committed_only",
        "_idle",
        "_replicas",
        "_version",
        "_watched",
        "_woken",
        "changed",
        "entered",
        "requested",
    )

    def __init__(self, replicas: ReplicaManager) -> None:
        self._replicas = replicas
        self._version = -1
        self._any_replica = False
        self._committed_only = False
        self._idle: dict[TargetKey, IdlePartition] = {}
        self._watched: dict[Condition, None] = {}
        self._woken: set[Partition] = set()
        self.requested: dict[TargetKey, IdlePartition | None] = {}
        self.entered: list[IdlePartition] = []
        self.changed = Condition(self)

    def begin_fetch(self, version: int, *, any_replica: bool, committed_only: bool) -> None:
        """Start the connection's next fetch."""
        # The kept responses are valid only for one version and isolation level.
        if version != self._version or committed_only != self._committed_only:
            self.clear()
        self._version = version
        self._any_replica = any_replica
        self._committed_only = committed_only
        self._woken.clear()
        self.entered.clear()
        self.requested = {}

    def clear(self) -> None:
        """Drop all kept responses, and stop watching their partitions."""
        for condition in self._watched:
            condition.watchers.pop(self, None)
        self._watched.clear()
        self._idle.clear()

    def filter_out_idle(
        self, topic: str | None, topic_id: TopicId | None, partitions: list[FetchPartition]
    ) -> list[FetchPartition]:
        """Add the partitions of one topic to the fetch, and return those that must be read."""
        requested = self.requested
        if topic is None:
            requested.update({(topic_id, request.index): None for request in partitions})
            return partitions
        to_read = []
        for request in partitions:
            key = (topic, request.index)
            idle = self._idle.get(key)
            if key in requested:
                idle = None  # the last of several entries for a partition replaces its target
            elif idle is None or idle.request != request:
                idle = self._watch_if_idle(topic, topic_id, request)
            requested[key] = idle
            if idle is None:
                to_read.append(request)
        return to_read

    def _watch_if_idle(self, topic: str, topic_id: TopicId | None, request: FetchPartition) -> IdlePartition | None:
        """Keep the response for a partition; return None if the partition is not idle."""
        partition = self._replicas.partition((topic, request.index))
        if (
            partition is None
            or partition.leader is None
            or request.fetch_offset != partition.log.high_watermark
            or request.current_leader_epoch not in (partition.leader.leader_epoch, -1)
            or request.last_fetched_epoch >= 0
            or topic_id not in (None, partition.topic_id)
            or partition.internal
            or partition.is_doubtful
        ):
            return None
        response = caught_up_response(partition, self._committed_only)
        # One object for all partitions of a topic, because comparing ids by value is slow.
        shared_id = None if topic_id is None else partition.topic_id
        idle = IdlePartition(topic, shared_id, request, partition, response)
        self._idle[topic, request.index] = idle
        self.entered.append(idle)
        partition.high_watermark_moved.watchers[self] = None
        self._watched[partition.high_watermark_moved] = None
        return idle

    @override
    def on_condition_changed(self, condition: Condition) -> None:
        """Drop the response for a partition whose offsets or role have changed."""
        partition = condition.owner
        assert isinstance(partition, Partition)
        self._idle.pop(partition.topic_partition, None)
        if partition.topic_partition in self.requested:
            # Keep watching, because the fetch may need several changes to reach min_bytes.
            self._woken.add(partition)
            self.changed.notify_watchers()
        if partition.deleted or partition.topic_partition not in self.requested:
            condition.watchers.pop(self, None)
            self._watched.pop(condition, None)

    def add_changed_targets(self, targets: dict[TargetKey, FetchTarget]) -> dict[TargetKey, FetchTarget]:
        """Return `targets` and the partitions that are no longer idle, in request order."""
        woken = self._woken
        if not woken and not targets:
            return targets
        # One fetch of a follower can move several high watermarks before the first one wakes.
        changed = [
            (key, idle)
            for key, idle in self.requested.items()
            if idle is None or idle.partition in woken or idle.partition.log.high_watermark != idle.request.fetch_offset
        ]
        woken.clear()
        for key, idle in changed:
            if idle is not None:
                self.requested[key] = None
                targets[key] = FetchTarget(idle.topic, idle.topic_id, idle.request)
                targets[key].any_replica = self._any_replica
        return {key: targets[key] for key, _ in changed}

    def end_fetch_and_merge_results(self, results: Iterable[PartitionResult]) -> list[PartitionResult]:
        """End the fetch; return `results` and those of the idle partitions, in request order."""
        read = {result[0]: result for result in results}
        requested = self.requested
        self.requested = {}
        return [read[key] if idle is None else (key, idle, idle.response) for key, idle in requested.items()]
