"""Serves one ShareFetch request: acquires records for a member, waits for more, and answers once.

Each share-partition determines the offset to read from. The member holds the records that it
gets. Counterpart: kafka.server.share.DelayedShareFetch, ShareFetchUtils. KIP-932.
"""

from collections.abc import Iterable, Sequence
from typing import override

from msgspec import Struct

from minikafka.broker.fetch.fetch_targets import FetchTarget, bytes_toward_fetch_min_bytes, read_fetch_partition
from minikafka.broker.purgatory import Condition, DelayedOperation
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.broker.shares.share_partition_runner import SharePartitionRunner
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import Offset, TopicId
from minikafka.core.records.batch import Batch
from minikafka.core.shares.acquisition import AcquiredRecords, AcquireMode
from minikafka.core.shares.share_partition import SharePartition
from minikafka.core.wire.fetch import FetchPartition, FetchPartitionResponse


class ShareFetchLimits(Struct, frozen=True):
    """The limits that a member's request names."""

    min_bytes: int
    max_bytes: int
    max_records: int
    batch_size: int
    mode: AcquireMode = AcquireMode.BATCH_OPTIMIZED


class ShareFetchTarget:
    """One partition that a member reads; `error` is set if the member cannot read it."""

    def __init__(
        self,
        topic_id: TopicId,
        index: int,
        topic: str | None = None,
        runner: SharePartitionRunner | None = None,
        error: KafkaError | None = None,
    ) -> None:
        self.topic_id = topic_id
        self.index = index
        self.topic = topic
        self.runner = runner
        self.error = error

    @property
    def partition_key(self) -> tuple[TopicId, int]:
        """The topic id and partition index."""
        return self.topic_id, self.index

    def current_error(self) -> KafkaError | None:
        """Return the error of the partition, or None if records may come."""
        runner = self.runner
        if self.error is not None or runner is None:
            return self.error
        if runner.dropped:
            return runner.error or KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        return None

    def acquirable_share_partition(self) -> SharePartition | None:
        """Return the share-partition if it may have records for the member now."""
        runner = self.runner
        share = None if runner is None else runner.share_partition_with_current_limits()
        if share is None:
            return None
        assert runner is not None
        share.on_log_start_advanced(runner.partition.log.log_start_offset)
        return share if share.can_acquire else None


class ShareFetchResult(Struct):
    """The records or the error that a member gets for one partition."""

    target: ShareFetchTarget
    error: KafkaError | None = None
    acquired: Sequence[AcquiredRecords] = ()
    batches: Sequence[Batch] = ()


class ShareFetch(DelayedOperation):
    """One ShareFetch request, from its first read to its response."""

    __slots__ = ("_limits", "_member_id", "_replicas", "_targets", "answer")

    def __init__(
        self, member_id: str, targets: Sequence[ShareFetchTarget], limits: ShareFetchLimits, replicas: ReplicaManager
    ) -> None:
        super().__init__()
        self._member_id = member_id
        self._targets = targets
        self._limits = limits
        self._replicas = replicas
        self.answer: Deferred[list[ShareFetchResult]] = Deferred()

    def wake_conditions(self) -> Iterable[Condition]:
        """Return the conditions that may bring records: new or released records."""
        for target in self._targets:
            if target.runner is not None:
                yield target.runner.changed
                yield target.runner.partition.high_watermark_moved

    @override
    def try_complete(self) -> bool:
        """Answer if there are enough records, or if none can come."""
        if not any(target.current_error() is not None for target in self._targets):
            size = sum(self._available_bytes(target) for target in self._targets)
            if size < max(1, self._limits.min_bytes):
                return False
        self._acquire_and_respond()
        return True

    @override
    def expire(self) -> None:
        """Answer with the records that are available."""
        self._acquire_and_respond()

    def _available_bytes(self, target: ShareFetchTarget) -> float:
        """Return how many bytes a partition contributes to min_bytes; see `bytes_toward_fetch_min_bytes`."""
        share = target.acquirable_share_partition()
        if share is None:
            return 0
        assert target.runner is not None
        fetch_target = self._build_fetch_target(target, share)
        size = self._read_partition(target, fetch_target).size
        committed_only = target.runner.reads_committed
        return max(size, bytes_toward_fetch_min_bytes(fetch_target, committed_only=committed_only)) if size else 0

    def _build_fetch_target(self, target: ShareFetchTarget, share: SharePartition) -> FetchTarget:
        assert target.runner is not None
        # Partitions share the limit evenly, as in Kafka.
        room = self._limits.max_bytes // max(1, len(self._targets))
        partition = FetchPartition(
            target.index,
            fetch_offset=share.next_fetch_offset(),
            current_leader_epoch=target.runner.leader_epoch,
            max_bytes=room,
        )
        return FetchTarget(target.topic, target.topic_id, partition)

    def _read_partition(self, target: ShareFetchTarget, fetch_target: FetchTarget) -> FetchPartitionResponse:
        assert target.runner is not None
        return read_fetch_partition(
            self._replicas,
            fetch_target,
            from_replica=False,
            committed_only=target.runner.reads_committed,
            max_bytes=fetch_target.max_bytes,
            at_least_one=True,
        )

    def _acquire_and_respond(self) -> None:
        results: list[ShareFetchResult] = []
        left = self._limits.max_records
        for target in self._targets:
            error = target.current_error()
            if error is not None:
                results.append(ShareFetchResult(target, error))
                continue
            share = target.acquirable_share_partition()
            if share is None:
                continue
            gathered = self._acquire_records(target, share, left)
            left -= sum(last - first + 1 for first, last, _ in gathered.acquired)
            results.append(gathered)
        self.answer.set_result(results)

    def _acquire_records(self, target: ShareFetchTarget, share: SharePartition, records_left: int) -> ShareFetchResult:
        assert target.runner is not None
        fetch_offset = share.next_fetch_offset()
        response = self._read_partition(target, self._build_fetch_target(target, share))
        if response.error_code == ErrorCode.OFFSET_OUT_OF_RANGE:
            # The log start has moved. The share-partition follows it before the next fetch.
            return ShareFetchResult(target)
        if response.error_code:
            return ShareFetchResult(target, KafkaError(response.error_code))
        batches = [batch for batch in response.batches if isinstance(batch, Batch)]
        acquired = share.acquire(
            self._member_id,
            fetch_offset,
            [(batch.base_offset, batch.last_offset) for batch in batches],
            max_records=records_left,
            batch_size=self._limits.batch_size,
            now_ms=self._replicas.clock.monotonic_ms(),
            mode=self._limits.mode,
            aborted=_aborted_ranges(batches, target.runner) if target.runner.reads_committed else (),
        )
        target.runner.schedule_lock_expiry()
        if not acquired:
            return ShareFetchResult(target)
        first = acquired[0].first
        last = acquired[-1].last
        held = [b for b in batches if b.last_offset >= first and b.base_offset <= last]
        return ShareFetchResult(target, None, acquired, held)


def _aborted_ranges(batches: Iterable[Batch], runner: SharePartitionRunner) -> list[tuple[Offset, Offset]]:
    """Return the first and last offset of each batch of an aborted transaction."""
    transactions = runner.partition.log.producers.transactions
    return [
        (batch.base_offset, batch.last_offset)
        for batch in batches
        if batch.is_transactional
        and not batch.is_control
        and transactions.is_aborted(batch.producer_id, batch.base_offset)
    ]
