"""Reads a range of offsets forward or backward, and lets the brokers run between small steps."""

import asyncio
from collections import deque
from typing import Literal

from minikafka.broker.apis.dispatch import MANAGEMENT_CLIENT
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of, waits_of
from minikafka.cluster.views.fetched_records import Isolation
from minikafka.cluster.views.replica_reading import CommittedLog
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.batch import Batch
from minikafka.core.records.record_parser import DecodedRecord, decode_records_in_chunks

type TransactionState = Literal["committed", "aborted", "open"]

ANSWER_SECONDS = 5.0
"""Time for one response of a leader."""

_FETCH_BYTES = 32 << 10
_KEPT_BYTES_MAX = 4 << 20
_RECORDS_AT_ONCE = 250
"""Parsing them takes about half a millisecond."""


class PartitionReader:
    """Reads the leader's log of one partition. A Fetch would cost more, and names no open transactions.

    Its methods raise KafkaError if the partition has no running leader.

    Attributes:
        start, end: the offsets that are not fetched yet.
        records: the next records, in the order of reading.
        transaction: the state of their transaction; None if they are part of none.
    """

    def __init__(self, cluster: AsyncCluster, partition: TopicPartition, isolation: Isolation) -> None:
        self._cluster = cluster
        self._logs = brokers_of(cluster).logs
        self.partition = partition
        self._isolation = isolation
        self.start = self.end = 0
        self.records: deque[DecodedRecord] = deque()
        self.transaction: TransactionState | None = None
        self._batches: deque[tuple[Batch, TransactionState | None]] = deque()
        self._aborted: dict[range, int] = {}  # the number of records in each batch that was left out
        self._window = 16
        self._wanted = range(0)

    def committed_log(self) -> CommittedLog:
        """Return the partition as it is now."""
        (log,) = self._logs.of_partitions(self.partition.topic, [self.partition.partition])
        if log is None:
            raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, f"{self.partition} has no leader")
        return log

    async def offset_for_timestamp(self, timestamp_ms: int) -> int | None:
        """Return the offset of the first record that is not older; None if there is none."""
        await waits_of(self._cluster).catch_up.wait_for_leaders(*self.partition)
        client = self._cluster.client(client_id=MANAGEMENT_CLIENT)
        try:
            async with asyncio.timeout(ANSWER_SECONDS):
                found = await client.list_offsets(*self.partition, timestamp_ms, isolation=self._isolation)
        except TimeoutError:
            raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, f"the leader of {self.partition} does not answer") from None
        return None if found.offset < 0 else found.offset

    def set_offset_range(self, start: int, end: int) -> None:
        """Set the offsets to read."""
        self.start = start
        self.end = end
        self._wanted = range(start, end)

    def count_aborted(self, unread: range) -> int:
        """Return the number of aborted records that were left out, apart from those in `unread`."""
        return sum(
            min(count, _overlap(offsets, self._wanted) - _overlap(offsets, unread))
            for offsets, count in self._aborted.items()
        )

    async def fill_buffer(self, *, backward: bool) -> bool:
        """Get more `records` if there are none; return False at the end of the offsets."""
        while not self.records:
            if self._batches:
                batch, self.transaction = self._batches.popleft()
                await self._decode_batch_into_buffer(batch, backward=backward)
            elif self.start >= self.end:
                return False
            elif backward:
                await self._fetch_previous_batches()
            else:
                batches, self.start = await self._fetch(self.start)
                self._batches += batches
        return True

    async def _decode_batch_into_buffer(self, batch: Batch, *, backward: bool) -> None:
        add = self.records.extendleft if backward else self.records.extend
        for records in decode_records_in_chunks(batch, _RECORDS_AT_ONCE):
            add(record for record in records if record.offset in self._wanted)
            if batch.record_count > _RECORDS_AT_ONCE or batch.size > _FETCH_BYTES:
                await asyncio.sleep(0)

    async def _fetch_previous_batches(self) -> None:
        """Fetch the batches before `end`. Kafka reads only forward, so begin a window earlier."""
        first = position = max(self.start, self.end - self._window)
        size = 0
        while position < self.end:
            batches, position = await self._fetch(position)
            for batch, transaction in batches:
                if batch.base_offset < self.end:
                    first = min(first, batch.base_offset)
                    self._batches.appendleft((batch, transaction))
                    size += batch.size
            while size > _KEPT_BYTES_MAX and len(self._batches) > 1:
                size -= self._batches.pop()[0].size
                first = self._batches[-1][0].base_offset
        self.end = first
        self._window = self._window * 2 if size < _FETCH_BYTES else max(1, self._window // 2)

    async def _fetch(self, offset: int) -> tuple[list[tuple[Batch, TransactionState | None]], int]:
        """Return the batches with records from an offset on, and the offset after them."""
        await asyncio.sleep(0)
        log = self.committed_log()
        if offset < log.start:  # retention has deleted it
            self.start = max(self.start, log.start)
            return [], log.start
        batches = log.read(offset, _FETCH_BYTES, self._isolation)
        visible = []
        for batch in (batch for batch in batches if not batch.is_control):
            transaction = _transaction_state(log, batch)
            if transaction == "aborted" and self._isolation == "read_committed":
                self._aborted[range(batch.base_offset, batch.next_offset)] = batch.record_count
            else:
                visible.append((batch, transaction))
        return visible, batches[-1].next_offset if batches else self.end


def _transaction_state(committed: CommittedLog, batch: Batch) -> TransactionState | None:
    if not batch.is_transactional or committed.log is None:
        return None
    producers = committed.log.producers
    entry = producers.entries.get(batch.producer_id)
    first = None if entry is None else entry.transaction_start
    if first is None or batch.base_offset < first:
        return "aborted" if producers.transactions.is_aborted(batch.producer_id, batch.base_offset) else "committed"
    outcome = committed.outcomes.get(first)
    return "open" if outcome is None else "committed" if outcome.committed else "aborted"


def _overlap(one: range, other: range) -> int:
    return max(0, min(one.stop, other.stop) - max(one.start, other.start))
