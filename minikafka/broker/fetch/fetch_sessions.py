"""Incremental fetch sessions: the partitions that a fetcher follows, and those that have changed.

A session watches its partitions and keeps the changed ones in a dirty table. The cost of a
fetch therefore depends on the changed partitions, not on all followed ones. Counterpart:
kafka.server.FetchSession. KIP-227.
"""

from collections.abc import Callable, Iterable
from typing import TypeAlias, override
lazy import random

from minikafka.broker.fetch.fetch_targets import FetchTarget
from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import Condition, DelayedOperation, Watcher
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicId
from minikafka.core.replication.progress import SessionActivity
from minikafka.core.wire.fetch import FetchPartition, next_session_epoch

TargetKey: TypeAlias = tuple[object, int]
"""Topic name, or topic id if the request has no names; and the partition index."""


class ParkedFetch(DelayedOperation):
    """A fetch that waits for changes in its session."""

    __slots__ = ()

    def respond_now(self) -> None:
        """Answer now, because the session has sent its next request."""
        raise NotImplementedError


class FetchSession(Watcher):
    """The partitions that one fetcher follows on this broker.

    Attributes:
        epoch: the session epoch of the next request.
        dirty: targets that may have changed; the target that was served least recently comes
            first.
        parked: the request that waits now, if there is one.
        replica_epoch: the broker epoch that the follower's last request named (KIP-903).
        used_ms: monotonic time of the last request, for eviction.
        activity: steady time of a follower's last request, from which its lag counts.
    """

    __slots__ = (
        "_keys",
        "_replicas",
        "_schedule",
        "_scheduled",
        "_unresolved",
        "activity",
        "dirty",
        "epoch",
        "from_replica",
        "number",
        "parked",
        "replica_epoch",
        "targets",
        "used_ms",
        "uses_topic_ids",
        "watched",
    )

    def __init__(
        self,
        session_id: int,
        replicas: ReplicaManager,
        schedule: Callable[[Callable[[], None]], object],
        *,
        from_replica: bool,
        uses_topic_ids: bool,
    ) -> None:
        self.number = session_id
        self.epoch = 1
        self.from_replica = from_replica
        self.uses_topic_ids = uses_topic_ids
        self.targets: dict[TargetKey, FetchTarget] = {}
        self.dirty: dict[TargetKey, FetchTarget] = {}
        self.watched: dict[TargetKey, Partition] = {}
        self._keys: dict[Partition, TargetKey] = {}
        self.parked: ParkedFetch | None = None
        self.replica_epoch = -1
        self.used_ms = 0
        self.activity = SessionActivity()
        self._replicas = replicas
        self._schedule = schedule
        self._scheduled = False
        self._unresolved: dict[TargetKey, FetchTarget] = {}

    @property
    def is_empty_consumer_session(self) -> bool:
        """True if a consumer's session has no partition left, which ends the session, as in Kafka.

        A follower's session continues: a follower also removes a partition to pause it, and
        adds it again later.
        """
        return not self.targets and not self.from_replica

    def begin_request(self, forgotten: Iterable[TargetKey], now_ms: int) -> None:
        """Start the session's next request; answer a parked request first."""
        self.used_ms = now_ms
        if self.parked is not None:
            self.parked.respond_now()
        for key in forgotten:
            self.remove_partition(key)

    def add_or_update_partition(
        self, key: TargetKey, topic: str | None, topic_id: TopicId | None, requested: FetchPartition
    ) -> FetchTarget:
        """Add a partition, or change its fetch position; return its target."""
        target = self.targets.get(key)
        if target is None:
            target = self.targets[key] = FetchTarget(topic, topic_id, requested)
            target.activity = self.activity
            self._watch_partition(key, target)
        else:
            target.update_from_request(requested)
        self.dirty[key] = target
        return target

    def remove_partition(self, key: TargetKey) -> None:
        """Remove a partition."""
        self.targets.pop(key, None)
        self.dirty.pop(key, None)
        self._unresolved.pop(key, None)
        partition = self.watched.pop(key, None)
        if partition is not None:
            self._detach_from_partition(partition)

    def mark_for_resend(self, topic: str | None, topic_id: TopicId | None, index: int) -> None:
        """Read a partition again for the next request: the client did not get its records."""
        for label in (topic_id, topic):
            target = self.targets.get((label, index))
            if target is not None:
                target.cached_high_watermark = -1
                self.dirty[label, index] = target

    def close(self) -> None:
        """Stop watching all partitions."""
        for key in tuple(self.targets):
            self.remove_partition(key)
        self._replicas.roles_changed.watchers.pop(self, None)
        self.parked = None

    @override
    def on_condition_changed(self, condition: Condition) -> None:
        """Mark a changed target as dirty, and retry the parked request at the end of this turn.

        A new high watermark alone does not wake a follower; the next response includes it.
        """
        partition = condition.owner
        if not isinstance(partition, Partition):
            self._resolve_unknown_partitions()
            return
        key = self._keys.get(partition)
        if key is None:
            return
        self.dirty[key] = self.targets[key]
        if partition.deleted:
            self._unwatch_partition(key, partition)
        elif self.from_replica and condition is partition.high_watermark_moved:
            return
        self.schedule_parked_fetch_retry()

    def schedule_parked_fetch_retry(self) -> None:
        """Retry the parked request once for all changes of this turn."""
        if self.parked is not None and not self._scheduled:
            self._scheduled = True
            self._schedule(self._retry_parked_fetch)

    def _retry_parked_fetch(self) -> None:
        self._scheduled = False
        parked = self.parked
        if parked is not None and not parked.done and parked.try_complete():
            parked.mark_done()

    def _watch_partition(self, key: TargetKey, target: FetchTarget) -> None:
        hosted = None
        if target.topic is not None:
            hosted = self._replicas.partition((target.topic, target.index))
        if hosted is None:
            self._unresolved[key] = target
            self._replicas.roles_changed.watchers[self] = None
            return
        self._unresolved.pop(key, None)
        self.watched[key] = hosted
        self._keys[hosted] = key
        hosted.log_end_moved.watchers[self] = None
        hosted.high_watermark_moved.watchers[self] = None

    def _unwatch_partition(self, key: TargetKey, partition: Partition) -> None:
        """Stop watching a deleted partition; a partition of the same name may be created later."""
        self.watched.pop(key, None)
        self._detach_from_partition(partition)
        self._unresolved[key] = self.targets[key]
        self._replicas.roles_changed.watchers[self] = None

    def _detach_from_partition(self, partition: Partition) -> None:
        if self.from_replica and partition.leader is not None:
            partition.leader.on_removed_from_fetch_session(self.activity)
        self._keys.pop(partition, None)
        partition.log_end_moved.watchers.pop(self, None)
        partition.high_watermark_moved.watchers.pop(self, None)

    def _resolve_unknown_partitions(self) -> None:
        """Look up unknown partitions again, because newer metadata has been applied."""
        for key, target in tuple(self._unresolved.items()):
            if target.topic is None and target.topic_id is not None:
                target.topic = self._replicas.topic_name(target.topic_id)
            self.dirty[key] = target
            self._watch_partition(key, target)
        if not self._unresolved:
            self._replicas.roles_changed.watchers.pop(self, None)
        self.schedule_parked_fetch_retry()


class FetchSessionCache:
    """The sessions of one broker, at most max.incremental.fetch.session.cache.slots.

    Args:
        generator: draws session ids, which must be unique on this broker only.
        schedule: runs a function at the end of the turn, as `CallbackQueue.call_soon` does.
    """

    # Kafka's min.incremental.fetch.session.eviction.ms, which is a constant there, too.
    EVICTION_MS = 120_000

    def __init__(
        self,
        slots: int,
        replicas: ReplicaManager,
        generator: random.Random,
        schedule: Callable[[Callable[[], None]], object],
    ) -> None:
        self._slots = slots
        self._replicas = replicas
        self._generator = generator
        self._schedule = schedule
        self._sessions: dict[int, FetchSession] = {}

    def __len__(self) -> int:
        return len(self._sessions)

    def peek(self, session_id: int) -> FetchSession | None:
        """Return a session without changing it, or None if it does not exist."""
        return self._sessions.get(session_id)

    def get_and_advance_epoch(self, session_id: int, epoch: int, *, uses_topic_ids: bool) -> FetchSession:
        """Return the session of a request, and increment the session's epoch.

        Raises:
            KafkaError: FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH,
                FETCH_SESSION_TOPIC_ID_ERROR (names and ids mixed in one session).
        """
        session = self._sessions.get(session_id)
        if session is None:
            raise KafkaError(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
        if session.epoch != epoch:
            raise KafkaError(ErrorCode.INVALID_FETCH_SESSION_EPOCH)
        if session.uses_topic_ids != uses_topic_ids:
            raise KafkaError(ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR)
        session.epoch = next_session_epoch(epoch)
        return session

    def create(self, *, from_replica: bool, uses_topic_ids: bool, now_ms: int) -> FetchSession | None:
        """Return a new session, or None if active sessions use all slots."""
        if len(self._sessions) >= self._slots and not self._try_evict_oldest_session(from_replica, now_ms):
            return None
        session_id = 0
        while session_id == 0 or session_id in self._sessions:
            session_id = self._generator.randint(1, 2**31 - 1)
        session = FetchSession(
            session_id, self._replicas, self._schedule, from_replica=from_replica, uses_topic_ids=uses_topic_ids
        )
        session.used_ms = now_ms
        self._sessions[session_id] = session
        return session

    def remove(self, session_id: int) -> None:
        """Close a session, if it exists; 0 means no session."""
        session = self._sessions.pop(session_id, None)
        if session is not None:
            session.close()

    def close(self) -> None:
        """Close all sessions."""
        for session_id in tuple(self._sessions):
            self.remove(session_id)

    def close_consumer_sessions(self) -> None:
        """Close the sessions of consumers, and keep those of followers."""
        for session_id, session in tuple(self._sessions.items()):
            if not session.from_replica:
                self.remove(session_id)

    def _try_evict_oldest_session(self, for_replica: bool, now_ms: int) -> bool:
        """Remove the session that was unused for longest; only a follower may evict a follower."""
        candidates = [s for s in self._sessions.values() if for_replica or not s.from_replica]
        if not candidates:
            return False
        oldest = min(candidates, key=lambda session: (session.used_ms, session.number))
        if now_ms - oldest.used_ms <= self.EVICTION_MS and not (for_replica and not oldest.from_replica):
            return False
        self.remove(oldest.number)
        return True
