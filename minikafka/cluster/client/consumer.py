"""RemoteConsumer: reads a topic of any Kafka cluster, without a consumer group.

It polls all leaders at the same time and follows leaders that move. With read_committed it drops
the records of aborted transactions, as Kafka's clients do (KIP-98). Counterpart:
the Java KafkaConsumer with assign().
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Sequence
from functools import partial
from typing import NamedTuple

from minikafka.cluster.client.cluster_connections import RemoteCluster, TopicLeaders
from minikafka.cluster.client.errors import (
    RETRIES,
    RETRY_S,
    ConnectionLost,
    TlsRefused,
    is_retriable_error,
    raise_for_error_code,
    with_retries,
)
from minikafka.cluster.views.fetched_records import (
    ISOLATION_LEVELS,
    Isolation,
    fetch_request,
    records_and_next_offset,
)
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.wire.fetch import FetchPartitionResponse

_MAX_WAIT_MS = 500
_FETCH_BYTES_MAX = 50 << 20
_QUEUED_FETCHES_MAX = 16
_EARLIEST = -2
_LATEST = -1
_NO_TOPIC = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


class _Fetched(NamedTuple):
    """The records of one partition from one fetch, and the position after them."""

    partition: int
    position: int
    records: list[Record]


class RemoteConsumer:
    """Consumer of some or all partitions of one topic.

    Args:
        partitions: None reads all partitions.

    Attributes:
        positions: next offset after the records that `fetch_forever` has yielded, by partition.
    """

    def __init__(
        self,
        cluster: RemoteCluster,
        topic: str,
        *,
        partitions: Sequence[int] | None = None,
        isolation: Isolation = "read_uncommitted",
    ) -> None:
        self.positions: dict[int, int] = {}
        self._cluster = cluster
        self._topic = topic
        self._leaders = TopicLeaders(cluster, [topic])
        self._wanted = partitions
        self._isolation = isolation
        self._ends: dict[int, int] = {}
        # Positions that include the records in the queue.
        self._fetched: dict[int, int] = {}

    async def start(self, *, from_beginning: bool) -> None:
        """Fetch the start positions: the earliest offsets, or the latest.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION.
        """
        await with_retries(
            partial(self._find_start_offsets, from_beginning), never_retry_on=_NO_TOPIC
        )
        if not from_beginning:
            self.positions = dict(self._ends)
        self._fetched = dict(self.positions)

    @property
    def has_reached_initial_end_offsets(self) -> bool:
        """True after all records have been read that existed at `start`."""
        return all(self.positions[number] >= end for number, end in self._ends.items())

    async def fetch_forever(self) -> AsyncGenerator[list[Record], None]:
        """Yield the records of each fetch, without end; an empty list if it had none.

        Raises:
            KafkaError: an error that a retry does not repair.
            ConnectionLost: no broker answers after many retries.
        """
        queue: asyncio.Queue[_Fetched | Exception] = asyncio.Queue(_QUEUED_FETCHES_MAX)
        failures = 0
        while True:
            led = await with_retries(self._partitions_by_leader, never_retry_on=_NO_TOPIC)
            fetchers = [
                asyncio.create_task(self._fetch_from_leader(leader, partitions, queue))
                for leader, partitions in led.items()
            ]
            try:
                while not isinstance(item := await queue.get(), Exception):
                    failures = 0
                    self.positions[item.partition] = item.position
                    yield item.records
            finally:
                for task in fetchers:
                    task.cancel()
                await asyncio.gather(*fetchers, return_exceptions=True)
            failures += 1
            if not is_retriable_error(item) or failures > RETRIES:
                raise item
            await asyncio.sleep(RETRY_S)

    async def _find_start_offsets(self, from_beginning: bool) -> None:
        for leader, partitions in (await self._partitions_by_leader()).items():
            self._ends |= await self._list_offsets(leader, partitions, _LATEST)
            if from_beginning:
                self.positions |= await self._list_offsets(leader, partitions, _EARLIEST)

    async def _partitions_by_leader(self) -> dict[int, list[TopicPartition]]:
        """Request metadata, and return the partitions of each leader."""
        await self._leaders.refresh()
        known = range(self._leaders.partition_count(self._topic))
        wanted = known if self._wanted is None else self._wanted
        if any(number not in known for number in wanted):
            message = f"topic {self._topic!r} has {len(known)} partitions"
            raise KafkaError(ErrorCode.INVALID_PARTITIONS, message)
        return self._leaders.group_by_leader(
            TopicPartition(self._topic, number) for number in wanted
        )

    async def _list_offsets(
        self, leader: int, partitions: list[TopicPartition], timestamp: int
    ) -> dict[int, int]:
        numbers = [topic_partition.partition for topic_partition in partitions]
        isolation = ISOLATION_LEVELS[self._isolation]
        return await self._cluster.list_offsets(
            self._topic, leader, numbers, timestamp, isolation
        )

    async def _fetch_from_leader(
        self,
        leader: int,
        partitions: list[TopicPartition],
        queue: asyncio.Queue[_Fetched | Exception],
    ) -> None:
        """Fetch from one leader until an error, and put the error into the queue, too."""
        try:
            while True:
                request = fetch_request(
                    {
                        topic_partition: self._fetched[topic_partition.partition]
                        for topic_partition in partitions
                    },
                    _MAX_WAIT_MS,
                    isolation=self._isolation,
                    max_bytes=_FETCH_BYTES_MAX,
                )
                for topic_partition, result in (
                    await self._cluster.fetch(leader, request)
                ).items():
                    records, position = await self._read_partition_response(
                        leader, topic_partition, result
                    )
                    await queue.put(_Fetched(topic_partition.partition, position, records))
                    # After the put: a cancelled put must be fetched again.
                    self._fetched[topic_partition.partition] = position
        except (ConnectionLost, KafkaError, TlsRefused) as error:
            await queue.put(error)

    async def _read_partition_response(
        self, leader: int, topic_partition: TopicPartition, result: FetchPartitionResponse
    ) -> tuple[list[Record], int]:
        """Return the records of one partition's response, and the position after them."""
        if result.error_code == ErrorCode.OFFSET_OUT_OF_RANGE:
            return [], (await self._list_offsets(leader, [topic_partition], _EARLIEST))[
                topic_partition.partition
            ]
        raise_for_error_code(result.error_code)
        return records_and_next_offset(
            topic_partition, result, self._fetched[topic_partition.partition], self._isolation
        )
