"""Serves one Fetch request: reads the partitions, waits for more records, and answers once.

Consumers and followers use the same operation, with or without a fetch session. Counterpart:
kafka.server.DelayedFetch and FetchContext.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import Any, override

from msgspec import Struct

from minikafka.broker.fetch.fetch_sessions import FetchSession, ParkedFetch, TargetKey
from minikafka.broker.fetch.fetch_targets import (
    FetchTarget,
    bytes_toward_fetch_min_bytes,
    caught_up_response,
    is_caught_up,
    is_stale_metadata_error,
    read_fetch_partition,
    record_follower_fetch,
    unknown_partitions_last_sort_key,
    was_watermark_sent,
)
from minikafka.broker.fetch.idle_partitions import IdlePartitionCache, PartitionResult
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC
from minikafka.core.wire.fetch import FetchPartitionResponse, FetchRequest, FetchResponse, FetchTopicResponse

READ_COMMITTED = 1
"""The isolation level read_committed; read_uncommitted is 0."""


class _ReadResults(Struct):
    """The result of one pass over the targets.

    Attributes:
        quiet: targets whose only change is the high watermark. The next response includes them.
        size: bytes of record batches.
        urgent: True if the response must not wait for min_bytes.
        refused: True if a partition has an error.
    """

    results: list[tuple[TargetKey, FetchTarget, FetchPartitionResponse]]
    quiet: list[tuple[TargetKey, FetchTarget]]
    size: int = 0
    urgent: bool = False
    refused: bool = False


class FetchOperation(ParkedFetch):
    """One Fetch request, from its first read to its response.

    Args:
        max_bytes: limits the whole response.
        full: True if the response names every target, changed or not: without a session, and
            for the first request of a session.
        on_refusal: called with a response that holds an error, before it is sent.
        on_delivery: called with the batches of each partition in the response to a consumer.
        idle: the requested partitions that have no target, if there is no session.
    """

    __slots__ = (
        "_from_replica",
        "_full",
        "_idle",
        "_max_bytes",
        "_on_delivery",
        "_on_refusal",
        "_replicas",
        "_request",
        "_session",
        "_targets",
        "answer",
    )

    def __init__(
        self,
        request: FetchRequest,
        targets: dict[TargetKey, FetchTarget],
        session: FetchSession | None,
        replicas: ReplicaManager,
        *,
        max_bytes: int,
        full: bool,
        on_refusal: Callable[[FetchResponse], None],
        on_delivery: Callable[[TargetKey, FetchTarget, Sequence[Any]], None],
        idle: IdlePartitionCache | None = None,
    ) -> None:
        super().__init__()
        self._request = request
        self._targets = targets
        self._session = session
        self._replicas = replicas
        self._max_bytes = max_bytes
        self._full = full
        self._idle = idle
        self._from_replica = request.replica_id >= 0
        self._on_refusal = on_refusal
        self._on_delivery = on_delivery
        self.answer: Deferred[FetchResponse] = Deferred()

    @override
    def try_complete(self) -> bool:
        """Answer if there are enough records."""
        read_results = self._read_partitions(last_try=False)
        if (
            not read_results.urgent
            and read_results.size < self._request.min_bytes
            and not (read_results.size and self._logs_have_min_bytes(read_results))
        ):
            return False
        self._respond(read_results)
        return True

    def _logs_have_min_bytes(self, read_results: _ReadResults) -> bool:
        """Return True if the logs have min_bytes, although the response has less.

        The limits cut a response at a whole batch. With a limit near min_bytes, the fetch would
        otherwise always wait.
        """
        throttles = self._is_replication_quota_exceeded()
        size = sum(
            max(
                response.size,
                bytes_toward_fetch_min_bytes(
                    target,
                    from_replica=self._from_replica,
                    committed_only=self._request.isolation_level == READ_COMMITTED,
                ),
            )
            for _, target, response in read_results.results
            if not (throttles and self._is_partition_throttled(target))
        )
        return size >= self._request.min_bytes

    @override
    def expire(self) -> None:
        """Answer with the records that are available.

        The first fetch of a follower's session does not wait. So its response omits errors that
        may end as soon as this broker applies the next metadata.
        """
        first_of_session = self._full and self._session is not None
        self._respond(self._read_partitions(last_try=not first_of_session))

    @override
    def respond_now(self) -> None:
        """Answer now, because the session has sent its next request.

        The next request repeats what this response leaves out.
        """
        if not self.done:
            self.mark_done()
            self._respond(self._read_partitions(last_try=False))

    def _read_partitions(self, *, last_try: bool) -> _ReadResults:
        if self._idle is not None:
            self._targets = self._idle.add_changed_targets(self._targets)
        read_results = _ReadResults([], [])
        replicas = self._replicas
        left = self._max_bytes
        committed_only = self._request.isolation_level == READ_COMMITTED
        # The response's first batch may exceed the limits, or a large batch would block its
        # reader forever (KIP-74).
        at_least_one = True
        session = self._session
        from_replica = self._from_replica
        full = self._full or session is None
        throttles = self._is_replication_quota_exceeded()
        looked_at = self._targets if full or session is None else session.dirty
        for key, target in tuple(looked_at.items()):
            if not full and is_caught_up(target, from_replica=from_replica):
                if was_watermark_sent(target):
                    del looked_at[key]
                else:
                    read_results.quiet.append((key, target))
                continue
            waits = throttles and self._is_partition_throttled(target)
            response = read_fetch_partition(
                replicas,
                target,
                from_replica=from_replica,
                committed_only=committed_only,
                max_bytes=0 if waits else left,
                at_least_one=at_least_one and not waits,
            )
            if response.size:
                read_results.size += response.size
                left = left - response.size if left > response.size else 0
                at_least_one = False
            else:
                if response.error_code:
                    left = max(0, left)
                if not self._note_urgency_and_check_must_respond(read_results, target, response, last_try=last_try):
                    continue
            read_results.results.append((key, target, response))
        return read_results

    def _note_urgency_and_check_must_respond(
        self, read_results: _ReadResults, target: FetchTarget, response: FetchPartitionResponse, *, last_try: bool
    ) -> bool:
        """Note whether a response without records is urgent; return whether to include it."""
        if response.error_code:
            read_results.refused = True
            if not last_try and self._may_wait_for_metadata(target, response):
                # The follower has applied metadata that this broker has not applied yet.
                return False
            # As in Kafka, the response waits for records of the partitions that are permitted.
            read_results.urgent = read_results.urgent or not target.refused
        elif (
            response.diverging_epoch is not None
            or response.snapshot_id is not None
            or response.preferred_read_replica >= 0
        ):
            # The fetcher has to act first, so waiting would bring no records.
            read_results.urgent = True
        elif self._from_replica:
            self._record_follower_offset(target, response)
            # A follower gets a new log start at once, because DeleteRecords waits for it. It gets
            # a new high watermark at once if it reports its own (KIP-1166).
            started = response.log_start_offset != target.cached_log_start_offset
            if (started and not self._full and self._session is not None) or (
                response.high_watermark > target.high_watermark
            ):
                read_results.urgent = True
        return True

    def _may_wait_for_metadata(self, target: FetchTarget, response: FetchPartitionResponse) -> bool:
        """Return True if a follower's error may end when this broker applies newer metadata.

        The quorum's leader does not come from applied metadata, so errors of the metadata log
        do not wait.
        """
        return (
            self._from_replica
            and target.topic != CLUSTER_METADATA_TOPIC
            and is_stale_metadata_error(response.error_code)
        )

    def _now_ms(self) -> int:
        return self._replicas.clock.unadvanced_monotonic_ms()

    def _is_replication_quota_exceeded(self) -> bool:
        """Return True if a follower fetches and the leader's quota is exceeded."""
        quota = self._replicas.throttles.leader
        return quota.active and self._from_replica and quota.is_exceeded(self._now_ms())

    def _is_partition_throttled(self, target: FetchTarget) -> bool:
        """Return True if the leader's quota is exceeded and the follower is not in the ISR.

        Such a follower gets no records now, and the next fetch reads the partition again
        (KIP-73).
        """
        replicas = self._replicas
        if target.topic is None or target.is_repair_fetch:
            return False
        if not replicas.throttles.leader.is_throttled(target.topic, target.index):
            return False
        partition = replicas.partition((target.topic, target.index))
        leader = None if partition is None else partition.leader
        return leader is not None and target.replica_id not in leader.isr

    def _record_throttled_bytes(self, read_results: _ReadResults) -> None:
        """Count the bytes that go to replicas of throttled partitions, in the ISR or not."""
        quota = self._replicas.throttles.leader
        size = sum(
            response.size
            for _, target, response in read_results.results
            if target.topic is not None and quota.is_throttled(target.topic, target.index)
        )
        if size:
            quota.record_bytes(size, self._now_ms())

    def _record_follower_offset(self, target: FetchTarget, response: FetchPartitionResponse) -> None:
        """Record the follower's offset if this broker did not lead yet when the request arrived.

        If that advances the high watermark, send the new value: the session assumes that the
        follower has the last value sent.
        """
        partition = target.partition
        if partition is None or partition.leader is target.noted_by or target.replica_id < 0:
            return
        target.noted_by = partition.leader
        if record_follower_fetch(self._replicas, partition, target, self._now_ms()):
            partition.high_watermark_moved.notify_watchers()
            response.high_watermark = partition.log.high_watermark
            response.last_stable_offset = partition.log.last_stable_offset

    def _respond(self, read_results: _ReadResults) -> None:
        session = self._session
        committed_only = self._request.isolation_level == READ_COMMITTED
        for key, target in read_results.quiet:
            assert target.partition is not None
            response = caught_up_response(target.partition, committed_only)
            read_results.results.append((key, target, response))
        if self._from_replica and self._replicas.throttles.leader.active:
            self._record_throttled_bytes(read_results)
        if read_results.size and not self._from_replica:
            self._report_deliveries(read_results)
        results: list[PartitionResult] = []
        if self._idle is not None:
            results = self._idle.end_fetch_and_merge_results(read_results.results)
        elif session is None:
            results += read_results.results
        else:
            session.parked = None
            for key, target, response in read_results.results:
                if self._update_session_and_check_must_respond(session, key, target, response) or self._full:
                    results.append((key, target, response))
        if read_results.refused:
            results.sort(key=lambda result: unknown_partitions_last_sort_key(result[2].error_code))
        answer = _build_response(results, 0 if session is None else session.number)
        if read_results.refused:
            self._on_refusal(answer)
        self.answer.set_result(answer)

    def _report_deliveries(self, read_results: _ReadResults) -> None:
        for key, target, response in read_results.results:
            if response.size:
                self._on_delivery(key, target, response.batches)

    def _update_session_and_check_must_respond(
        self, session: FetchSession, key: TargetKey, target: FetchTarget, response: FetchPartitionResponse
    ) -> bool:
        """Return whether an incremental response names this partition; update the dirty table."""
        # Records, errors and redirections are sent each time; offsets only if they changed.
        repeats = bool(
            response.size or response.error_code or response.diverging_epoch or response.preferred_read_replica >= 0
        )
        news = (
            repeats
            or response.high_watermark != target.cached_high_watermark
            or response.log_start_offset != target.cached_log_start_offset
        )
        target.cached_high_watermark = response.high_watermark
        if self._from_replica and response.diverging_epoch is not None:
            # A follower that must truncate ignores the high watermark of the same response.
            target.cached_high_watermark = -1
        target.cached_log_start_offset = response.log_start_offset
        if not repeats and self._has_unsent_records(target, response):
            # The records did not fit. The target keeps its place before targets that were served.
            return news
        if response.error_code:
            session.dirty.setdefault(key, target)
            return news
        session.dirty.pop(key, None)
        if repeats:
            # The target stays dirty until a request changes it, behind targets that got
            # nothing.
            session.dirty[key] = target
        return news

    def _has_unsent_records(self, target: FetchTarget, response: FetchPartitionResponse) -> bool:
        """Return True if the partition has records that did not fit into the response."""
        end = response.high_watermark
        if self._from_replica and target.partition is not None:
            end = target.partition.log.log_end_offset
        return target.fetch_offset < end


def _build_response(results: Iterable[PartitionResult], session_id: int) -> FetchResponse:
    """Group the partitions by topic, in their order, as Kafka does."""
    response = FetchResponse(session_id=session_id, topics=[])
    last: FetchTopicResponse | None = None
    for _, target, partition in results:
        if (
            last is None
            or last.name != target.topic
            or (last.topic_id is not target.topic_id and last.topic_id != target.topic_id)
        ):
            last = FetchTopicResponse(target.topic, target.topic_id, [])
            response.topics.append(last)
        last.topic_id = target.topic_id  # the next partition probably has the same object
        last.partitions.append(partition)
    return response
