"""Follows the leaders on one other broker, with one incremental fetch session.

A follower uses the same Fetch API as a consumer. The response to a fetch triggers the next one.
If a new partition needs a fetch while another fetch waits at the leader, the fetcher sends a
second one at once. Counterpart: ReplicaFetcherThread, RemoteLeaderEndPoint.

Rules of this file
    latest-fetch-counts: Only the response to the last fetch of a partition counts.
    truncate-before-watermark: A follower truncates its log before it adopts a high watermark.

`FetcherManager` assigns each partition to a fetcher. Counterpart: ReplicaFetcherManager.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from minikafka.broker.event_history import EventHistory
from minikafka.broker.net.channel import Channel, ChannelClosed
from minikafka.broker.net.turns import CallbackQueue
from minikafka.broker.partition import Partition
from minikafka.broker.replicas.received_batches import received_batches
from minikafka.broker.replicas.truncations import Truncations
from minikafka.core.base.clock import Timer, TimerSource
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import BrokerId, Offset, TopicId, TopicPartition
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.config.values import BrokerConfig
from minikafka.core.records.batch import Batch
from minikafka.core.replication.follower import PartitionFollower
from minikafka.core.replication.quota import ReplicationQuota
from minikafka.core.wire.fetch import (
    FetchPartition,
    FetchPartitionResponse,
    FetchRequest,
    FetchResponse,
    FetchTopic,
    ForgottenTopic,
    next_session_epoch,
)
from minikafka.core.wire.versions import ApiKey

logger = BrokerLogger(__name__)
IN_FLIGHT_MAX = 2
_UNREADABLE = (ErrorCode.CORRUPT_MESSAGE, ErrorCode.KAFKA_STORAGE_ERROR)
_SESSION_ERRORS = (
    ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
    ErrorCode.INVALID_FETCH_SESSION_EPOCH,
    ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR,
)


class FetcherManager:
    """One replica fetcher for each leader broker, created on first use.

    Args:
        create_fetcher: returns a fetcher for a leader.
    """

    def __init__(self, create_fetcher: Callable[[BrokerId], ReplicaFetcher]) -> None:
        self._make = create_fetcher
        self._fetchers: dict[BrokerId, ReplicaFetcher] = {}
        self._following: dict[TopicPartition, PartitionFollower] = {}

    def on_partition_role_change(self, partition: Partition) -> None:
        """Start, move or stop following a partition after a change of its role."""
        name = partition.topic_partition
        before = self._following.get(name)
        now = partition.follower
        if before is now:
            return
        if before is not None and (now is None or now.leader_id != before.leader_id):
            self._fetchers[before.leader_id].remove(name)
        if now is None:
            del self._following[name]
            return
        self._following[name] = now
        fetcher = self._fetchers.get(now.leader_id)
        if fetcher is None:
            fetcher = self._fetchers[now.leader_id] = self._make(now.leader_id)
        fetcher.add(partition)

    def close(self) -> None:
        """Close all fetchers."""
        for fetcher in self._fetchers.values():
            fetcher.close()
        self._fetchers.clear()
        self._following.clear()


class FollowedPartition:
    """One partition of a fetcher.

    Attributes:
        valid_from: number of the first request whose response counts. Earlier responses belong
            to another leader epoch or fetch offset (R17).
    """

    __slots__ = ("partition", "valid_from")

    def __init__(self, partition: Partition, valid_from: int) -> None:
        self.partition = partition
        self.valid_from = valid_from


def _topics_to_fetch(
    followed: Mapping[tuple[str, int], FollowedPartition], names: Iterable[TopicPartition], max_bytes: int
) -> list[FetchTopic]:
    """Return the fetch positions of `names`, without partitions that are no longer followed.

    Args:
        max_bytes: limits each partition.
    """
    by_topic: dict[str, FetchTopic] = {}
    for name in names:
        known = followed.get(name)
        follower = None if known is None else known.partition.follower
        if known is None or follower is None:
            continue
        topic = by_topic.get(name.topic)
        if topic is None:
            topic_id = known.partition.topic_id
            topic = by_topic[name.topic] = FetchTopic(name.topic, topic_id, [])
        log = follower.log
        topic.partitions.append(
            FetchPartition(
                name.partition,
                follower.leader_epoch,
                log.log_end_offset,
                log.epochs.latest_epoch,
                log.log_start_offset,
                max_bytes,
            )
        )
    return list(by_topic.values())


def _forgotten_topics(forgotten: Mapping[tuple[TopicId, int], str]) -> list[ForgottenTopic]:
    """Return the partitions to remove from the session.

    They are grouped by topic id, because a new topic may have the same name.
    """
    by_topic: dict[TopicId, ForgottenTopic] = {}
    for (topic_id, index), name in forgotten.items():
        topic = by_topic.setdefault(topic_id, ForgottenTopic(name, topic_id, []))
        topic.partitions.append(index)
    return list(by_topic.values())


def _is_stale_topic_id(partition: Partition, topic_id: TopicId | None) -> bool:
    """Return True if `topic_id` is the id of an older topic with the same name."""
    return topic_id is not None and topic_id != partition.topic_id


FETCH_VERSION = 17


class ReplicaFetcher:
    """Fetches all partitions that this broker follows from one leader broker.

    Args:
        broker_epoch: returns the epoch of this broker's registration, which each request names.
            The leader checks it before it adds the follower to an ISR.
        on_change: called after a response with records or a higher high watermark.
        quota: limits throttled replicas; while it is exceeded, a throttled replica out of sync
            pauses.
        now_ms: returns monotonic milliseconds, for the quota.
        events: gets the truncations.
    """

    def __init__(
        self,
        node_id: int,
        leader_id: int,
        channel: Channel,
        config: BrokerConfig,
        timers: TimerSource,
        turns: CallbackQueue,
        *,
        broker_epoch: Callable[[], int],
        on_change: Callable[[], None],
        quota: ReplicationQuota | None = None,
        now_ms: Callable[[], int] = lambda: 0,
        events: EventHistory | None = None,
    ) -> None:
        self.leader_id = leader_id
        self._node_id = node_id
        self._channel = channel
        self._config = config
        self._timers = timers
        self._turns = turns
        self._broker_epoch = broker_epoch
        self._on_change = on_change
        self._quota = ReplicationQuota() if quota is None else quota
        self._now_ms = now_ms
        self._truncations = Truncations(node_id, events or EventHistory())
        self._followed: dict[tuple[str, int], FollowedPartition] = {}
        self._names: dict[TopicId, str] = {}
        self._changed: dict[TopicPartition, None] = {}
        # By topic id: the session may drop an old topic and add a new one of the same name.
        self._forgotten: dict[tuple[TopicId, int], str] = {}
        self._retries: dict[TopicPartition, Timer] = {}
        self._stops: dict[TopicPartition, tuple[Offset, ErrorCode]] = {}  # that were logged
        self._restart: Timer | None = None
        self._session_id = 0
        self._session_epoch = 0
        # True if the leader had no room for a session. Every fetch then names all partitions.
        self._sessionless = False
        self._sent = 0
        self._in_flight = 0
        self._send_scheduled = False
        self._closed = False

    def __len__(self) -> int:
        return len(self._followed)

    def add(self, partition: Partition) -> None:
        """Follow a partition, or follow it in a new leader epoch."""
        name = partition.topic_partition
        self._cancel_retry(name)
        self._forgotten.pop((partition.topic_id, name.partition), None)
        self._names[partition.topic_id] = name.topic
        self._followed[name] = FollowedPartition(partition, self._sent + 1)
        quota = self._quota
        if quota.active and quota.is_throttled(*name) and quota.is_exceeded(self._now_ms()):
            self._back_off(partition)
            return
        self._changed[name] = None
        self._schedule_fetch()

    def remove(self, topic_partition: TopicPartition) -> None:
        """Stop following a partition."""
        self._cancel_retry(topic_partition)
        followed = self._followed.pop(topic_partition, None)
        self._changed.pop(topic_partition, None)
        self._stops.pop(topic_partition, None)
        if followed is not None:
            self._remove_from_session(followed.partition)
            self._schedule_fetch()
        if len(self._names) > 2 * len(self._followed):  # most belong to deleted topics
            self._names = {other.partition.topic_id: topic for (topic, _), other in self._followed.items()}

    def _remove_from_session(self, partition: Partition) -> None:
        topic, index = partition.topic_partition
        self._forgotten[partition.topic_id, index] = topic

    def close(self) -> None:
        """Stop fetching and close the channel."""
        self._closed = True
        for topic_partition in tuple(self._retries):
            self._cancel_retry(topic_partition)
        if self._restart is not None:
            self._restart.cancel()
        self._followed.clear()
        self._channel.close()

    # requests

    def _schedule_fetch(self) -> None:
        """Send one request for all partitions that one metadata change adds."""
        if not self._send_scheduled and not self._closed:
            self._send_scheduled = True
            self._turns.call_soon(self._send_scheduled_fetch)

    def _send_scheduled_fetch(self) -> None:
        self._send_scheduled = False
        if self._closed or self._restart is not None:
            return
        # A second request ends the one that waits at the leader, so changes need not wait for
        # replica.fetch.wait.max.ms. DIVERGENCE(fetch-at-once): in Kafka, they do.
        if self._in_flight == 0 or (
            self._session_id and self._in_flight < IN_FLIGHT_MAX and (self._changed or self._forgotten)
        ):
            self._send_fetch()

    def _send_fetch(self) -> None:
        full = self._session_id == 0
        topics = _topics_to_fetch(
            self._followed,
            self._fetchable_partitions() if full else self._changed,
            self._config.replica_fetch_max_bytes,
        )
        if full and not topics:
            # No partition is followed, or all of them wait for a retry.
            self._forgotten.clear()  # there is no session that has them
            return
        forgotten = _forgotten_topics(self._forgotten) if self._forgotten and not full else []
        self._changed.clear()
        self._forgotten.clear()
        config = self._config
        request = FetchRequest(
            replica_id=self._node_id,
            replica_epoch=self._broker_epoch(),
            # The first response opens the session, so it must not wait.
            max_wait_ms=(0 if full and not self._sessionless else config.replica_fetch_wait_max_ms),
            min_bytes=config.replica_fetch_min_bytes,
            max_bytes=config.replica_fetch_response_max_bytes,
            session_id=self._session_id,
            session_epoch=self._session_epoch,
            topics=topics,
            forgotten=forgotten,
        )
        self._session_epoch = next_session_epoch(self._session_epoch)
        self._sent += 1
        self._in_flight += 1
        request_number = self._sent
        answer = self._channel.request(ApiKey.FETCH, FETCH_VERSION, request)
        answer.on_done(lambda done: self._on_response(request_number, done))

    def _fetchable_partitions(self) -> list[TopicPartition]:
        names = [followed.partition.topic_partition for followed in self._followed.values()]
        return [name for name in names if name not in self._retries]

    # responses

    def _on_response(self, request_number: int, done: Deferred[Any]) -> None:
        self._in_flight -= 1
        if self._closed:
            return
        try:
            response: FetchResponse = done.result()
        except (ChannelClosed, KafkaError) as error:
            logger.debug("broker %d: fetch from %d: %s", self._node_id, self.leader_id, error)
            self._restart_session(self._config.replica_fetch_backoff_ms)
            return
        if response.error_code:
            # The leader has closed the session or expects another epoch: start a new one at once.
            gone = response.error_code in _SESSION_ERRORS
            self._restart_session(0 if gone else self._config.replica_fetch_backoff_ms)
            return
        # There is no session: the leader had no room, or the last partition was removed.
        self._sessionless = not response.session_id and not self._session_id
        if not response.session_id:
            self._session_epoch = 0
        self._session_id = response.session_id
        if response.topics and self._apply_response(response, request_number):
            self._on_change()
        self._send_scheduled_fetch()

    def _apply_response(self, response: FetchResponse, request_number: int) -> bool:
        """Apply a response; return whether it brought anything new."""
        changed = False
        for topic in response.topics:
            name = topic.name
            if name is None and topic.topic_id is not None:
                name = self._names.get(topic.topic_id)
            for fetched in topic.partitions:
                followed = None if name is None else self._followed.get((name, fetched.index))
                if followed is None or (
                    topic.topic_id is not followed.partition.topic_id
                    and _is_stale_topic_id(followed.partition, topic.topic_id)
                ):
                    continue
                if request_number < followed.valid_from:
                    self._refetch_ignored_response(followed)
                elif self._apply_partition_response(followed, fetched):
                    changed = True
        if self._truncations.pending:
            self._truncations.record()
            return True
        return changed

    def _apply_partition_response(self, followed: FollowedPartition, fetched: FetchPartitionResponse) -> bool:
        """Apply one partition of a response; return whether it brought anything new."""
        partition = followed.partition
        follower = partition.follower
        if follower is None or follower.leader_id != self.leader_id:
            return False
        if fetched.error_code or fetched.diverging_epoch is not None:
            self._handle_error_or_divergence(followed, follower, fetched)
            return False
        log = follower.log
        start = log.log_start_offset
        end = log.log_end_offset
        watermark = log.high_watermark
        try:
            batches = received_batches(fetched)
        except KafkaError as error:
            logger.warning("broker %d: %s: %s", self._node_id, log.partition, error)
            self._back_off(partition)
            return False
        follower.append_fetched_batches(batches, fetched.high_watermark, fetched.log_start_offset)
        if self._quota.active and self._record_bytes_and_check_throttled(partition, batches, fetched.high_watermark):
            self._back_off(partition)
        elif log.log_end_offset != end or log.log_start_offset != start:
            # The next request reports the new offsets, which acknowledges these batches.
            self._changed[partition.topic_partition] = None
        elif batches:
            # The response cannot be applied yet, but the leader's session will not repeat it.
            self._back_off(partition)
        moved = log.high_watermark != watermark
        if moved and partition.high_watermark_moved.watchers:
            # Consumers of this follower wait for the high watermark, too (KIP-392).
            partition.high_watermark_moved.notify_watchers()
        return moved or log.log_end_offset != end

    def _record_bytes_and_check_throttled(
        self, partition: Partition, batches: Sequence[Batch], high_watermark: int
    ) -> bool:
        """Count the received bytes; return whether the partition must pause (KIP-73)."""
        topic, index = partition.topic_partition
        quota = self._quota
        now_ms = self._now_ms()
        if not quota.is_throttled(topic, index):
            return False
        size = sum(batch.size for batch in batches)
        if size:
            quota.record_bytes(size, now_ms)
        return partition.log.log_end_offset < high_watermark and quota.is_exceeded(now_ms)

    def _handle_error_or_divergence(
        self, followed: FollowedPartition, follower: PartitionFollower, fetched: FetchPartitionResponse
    ) -> None:
        """Truncate and fetch again if the logs differ; back off after any other error."""
        if not fetched.error_code and fetched.diverging_epoch is not None:
            self._truncations.truncate_diverging_log(follower, *fetched.diverging_epoch)
            self._refetch_from_log_end(followed)
            return
        if fetched.error_code == ErrorCode.OFFSET_OUT_OF_RANGE and follower.maybe_restart_at_leader_log_start(
            fetched.log_start_offset
        ):
            self._refetch_from_log_end(followed)
            return
        logger.debug("broker %d: %s: error %d", self._node_id, follower.log, fetched.error_code)
        if fetched.error_code in _UNREADABLE:
            self._warn_that_leader_cannot_read(follower, ErrorCode(fetched.error_code))
        self._back_off(followed.partition)

    def _warn_that_leader_cannot_read(self, follower: PartitionFollower, code: ErrorCode) -> None:
        """Log once that the leader cannot read the records that this follower needs."""
        name = follower.log.partition
        stop = (follower.log.log_end_offset, code)
        if self._stops.get(name) != stop:
            self._stops[name] = stop
            logger.warning(
                "broker %d cannot follow %s from offset %d on: its leader, broker %d, cannot "
                "read the records (%s). The output of that broker names the file.",
                self._node_id,
                name,
                stop[0],
                self.leader_id,
                code.name,
            )

    def _back_off(self, partition: Partition) -> None:
        """Pause a partition for replica.fetch.backoff.ms."""
        name = partition.topic_partition
        # If the partition stayed in the session, the leader would repeat its response at once.
        self._remove_from_session(partition)
        self._changed.pop(name, None)
        self._cancel_retry(name)
        self._retries[name] = self._timers.call_later(
            self._config.replica_fetch_backoff_ms / 1000, self._resume_partition_after_backoff, name
        )

    def _refetch_from_log_end(self, followed: FollowedPartition) -> None:
        """Fetch from the new log end, and ignore the responses for the old one."""
        followed.valid_from = self._sent + 1
        self._changed[followed.partition.topic_partition] = None

    def _refetch_ignored_response(self, followed: FollowedPartition) -> None:
        """Make the leader repeat what it sent in a response that was ignored.

        The session sends changes only. After a partition is removed and added again, the
        session sends everything.
        """
        name = followed.partition.topic_partition
        if name not in self._retries:
            self._remove_from_session(followed.partition)
            self._changed[name] = None

    def _resume_partition_after_backoff(self, topic_partition: TopicPartition) -> None:
        self._retries.pop(topic_partition, None)
        followed = self._followed.get(topic_partition)
        if followed is not None:
            self.add(followed.partition)

    def _cancel_retry(self, topic_partition: TopicPartition) -> None:
        handle = self._retries.pop(topic_partition, None)
        if handle is not None:
            handle.cancel()

    def _restart_session(self, delay_ms: int) -> None:
        """Start a new session after `delay_ms`, and ignore responses in flight."""
        self._session_id = 0
        self._session_epoch = 0
        for followed in self._followed.values():
            followed.valid_from = self._sent + 1
        if self._restart is None:
            self._restart = self._timers.call_later(delay_ms / 1000, self._on_session_restart_timer)

    def _on_session_restart_timer(self) -> None:
        self._restart = None
        if not self._closed:
            self._send_scheduled_fetch()
