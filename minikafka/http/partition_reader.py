"""Reads a range of offsets forward or backward, and lets the brokers run between small steps."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Sequence
from typing import cast

from minikafka.broker.apis.dispatch import MANAGEMENT_CLIENT
from minikafka.cluster.client.errors import raise_for_error_code
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.views.fetched_records import FETCH_VERSION, Isolation, fetch_request, without_aborted
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.batch import Batch
from minikafka.core.records.record_parser import DecodedRecord, decode_records_in_chunks
from minikafka.core.wire.fetch import FetchResponse
from minikafka.core.wire.versions import ApiKey

ANSWER_SECONDS = 5.0
"""Time for one response of a leader."""

_FETCH_BYTES = 32 << 10
_KEPT_BYTES_MAX = 4 << 20
_RECORDS_AT_ONCE = 250
"""Parsing them takes about half a millisecond."""
_EARLIEST = -2
_LATEST = -1


class PartitionReader:
    """Reads one partition. Its requests use up no fault, and stay out of `cluster.requests`.

    Its methods raise KafkaError if the partition has no leader that answers.

    Attributes:
        start, end: the offsets that are not fetched yet.
        records: the next records, in the order of reading.
    """

    def __init__(self, cluster: AsyncCluster, partition: TopicPartition, isolation: Isolation) -> None:
        self._cluster = cluster
        self.partition = partition
        self._isolation = isolation
        self._client = cluster.client(client_id=MANAGEMENT_CLIENT)
        self.start = self.end = 0
        self.records: deque[DecodedRecord] = deque()
        self._batches: deque[Batch] = deque()
        self._window = 16
        self._wanted = range(0)

    async def offset_range(self) -> tuple[int, int]:
        """Return the first offset of the partition, and the offset after its last record."""
        return await self._list_offset(_EARLIEST), await self._list_offset(_LATEST)

    async def high_watermark(self) -> int:
        """Return the offset after the last record, including those that open transactions hide."""
        return await self._list_offset(_LATEST, "read_uncommitted")

    async def offset_for_timestamp(self, timestamp_ms: int) -> int | None:
        """Return the offset of the first record that is not older; None if there is none."""
        offset = await self._list_offset(timestamp_ms)
        return None if offset < 0 else offset

    def set_offset_range(self, start: int, end: int) -> None:
        """Set the offsets to read."""
        self.start = start
        self.end = end
        self._wanted = range(start, end)

    async def fill_buffer(self, *, backward: bool) -> bool:
        """Get more `records` if there are none; return False at the end of the offsets."""
        while not self.records:
            if self._batches:
                await self._decode_batch_into_buffer(self._batches.popleft(), backward=backward)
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
            for batch in batches:
                if batch.base_offset < self.end:
                    first = min(first, batch.base_offset)
                    self._batches.appendleft(batch)
                    size += batch.size
            while size > _KEPT_BYTES_MAX and len(self._batches) > 1:
                size -= self._batches.pop().size
                first = self._batches[-1].base_offset
        self.end = first
        self._window = self._window * 2 if size < _FETCH_BYTES else max(1, self._window // 2)

    async def _fetch(self, offset: int) -> tuple[list[Batch], int]:
        """Return the batches with records from an offset on, and the offset after them."""
        await asyncio.sleep(0)
        request = fetch_request(
            {self.partition: offset}, 0, isolation=self._isolation, partition_bytes_max=_FETCH_BYTES
        )
        answer: FetchResponse = await self._await_with_timeout(
            self._client.call(self._require_leader(), ApiKey.FETCH, FETCH_VERSION, request)
        )
        raise_for_error_code(answer.error_code)
        result = answer.topics[0].partitions[0]
        if result.error_code == ErrorCode.OFFSET_OUT_OF_RANGE:  # retention has deleted it
            start, _ = await self.offset_range()
            if offset < start:
                self.start = max(self.start, start)
                return [], start
        raise_for_error_code(result.error_code)
        batches = cast("Sequence[Batch]", result.batches)
        after = batches[-1].next_offset if batches else self.end
        if self._isolation == "read_committed":
            batches = without_aborted(batches, result.aborted_transactions or ())
        return [batch for batch in batches if not batch.is_control], after

    async def _list_offset(self, timestamp_ms: int, isolation: Isolation | None = None) -> int:
        self._require_leader()
        asked = self._client.list_offsets(*self.partition, timestamp_ms, isolation=isolation or self._isolation)
        return (await self._await_with_timeout(asked)).offset

    def _require_leader(self) -> int:
        leader: int | None = self._cluster.leader(*self.partition)
        if leader is None:
            raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, f"{self.partition} has no leader")
        return leader

    async def _await_with_timeout[T](self, request: Awaitable[T]) -> T:
        try:
            async with asyncio.timeout(ANSWER_SECONDS):
                return await request
        except TimeoutError:
            message = f"the leader of {self.partition} does not answer"
            raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, message) from None
