"""RemoteProducer: writes to a topic of any Kafka cluster.

Each call sends one batch to each partition and retries after a temporary error. There is no
producer id, so a retry can write a batch twice, as in Kafka with enable.idempotence=false.
Counterpart: the Java KafkaProducer; KIP-480 (records without a key stick together).
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from functools import partial

from minikafka.cluster.client.cluster_connections import RemoteCluster, TopicLeaders
from minikafka.cluster.client.errors import (
    RETRIES,
    RETRY_S,
    ConnectionLost,
    raise_for_error_code,
    with_retries,
)
from minikafka.cluster.client.values import OutgoingRecord, partition_for_key
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.compressors import Codec
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.versions import ApiKey

# Later versions name topics by id (KIP-516); zstd needs 7, headers 3.
_VERSION_MAX = 12
_TIMEOUT_MS = 30_000


class RemoteProducer:
    """Producer for one topic.

    Args:
        partition: for all records; None chooses by key, and in turn for records without one.
        acks: -1, 0 or 1.
        retry_s: how long to retry a batch, as during a failover.
    """

    def __init__(
        self,
        cluster: RemoteCluster,
        topic: str,
        *,
        partition: int | None = None,
        acks: int = -1,
        codec: Codec = Codec.NONE,
        retry_s: float = RETRIES * RETRY_S,
    ) -> None:
        self._cluster = cluster
        self._topic = topic
        self._partition = partition
        self._acks = acks
        self._codec = codec
        self._next_keyless = 0
        self._retries = int(retry_s / RETRY_S)
        self._leaders = TopicLeaders(cluster, [topic])

    async def send(self, records: Sequence[OutgoingRecord], timestamp_ms: int) -> None:
        """Write records, in their order within each partition.

        Raises:
            KafkaError: the last error, for example MESSAGE_TOO_LARGE or NOT_ENOUGH_REPLICAS.
            ConnectionLost: the leader cannot be reached.
        """
        await with_retries(self._find_leaders)
        count = self._leaders.partition_count(self._topic)
        batches: dict[int, list[DecodedRecord]] = {}
        keyless = self._keyless_partition(count)
        for record in records:
            number = keyless
            if self._partition is None and record.partition >= 0:
                number = record.partition % count
            elif self._partition is None and record.key is not None:
                number = partition_for_key(record.key, count)
            batch = batches.setdefault(number, [])
            time_ms = timestamp_ms if record.timestamp_ms < 0 else record.timestamp_ms
            batch.append(
                DecodedRecord(len(batch), time_ms, record.key, record.value, record.headers)
            )
        sends = [
            with_retries(partial(self._send_batch, number, batch), retries=self._retries)
            for number, batch in sorted(batches.items())
        ]
        outcomes = await asyncio.gather(*sends, return_exceptions=True)
        for outcome in outcomes:
            if outcome is not None:
                raise outcome

    def _keyless_partition(self, partition_count: int) -> int:
        if self._partition is not None:
            if self._partition >= partition_count:
                raise KafkaError(
                    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
                    f"topic {self._topic!r} has {partition_count} partitions",
                )
            return self._partition
        self._next_keyless += 1
        return (self._next_keyless - 1) % partition_count

    async def _find_leaders(self) -> None:
        if not self._leaders.is_cached:
            await self._leaders.refresh(create=True)

    async def _send_batch(self, partition: int, records: list[DecodedRecord]) -> None:
        await self._find_leaders()
        part = ProducePartition(
            partition, memoryview(build_batch(records, codec=self._codec).view)
        )
        topic = ProduceTopic(self._topic, None, [part])
        request = ProduceRequest(None, self._acks, _TIMEOUT_MS, [topic])
        try:
            leader = self._leaders.leader(TopicPartition(self._topic, partition))
            answer = await self._cluster.request(leader, ApiKey.PRODUCE, request, _VERSION_MAX)
            if answer is not None:
                result = answer.topics[0].partitions[0]
                raise_for_error_code(result.error_code, result.error_message)
        except (KafkaError, ConnectionLost):
            self._leaders.clear_cache()
            raise
