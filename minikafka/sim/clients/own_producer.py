"""The simulator's transactional producer for both versions of transactions (KIP-98, KIP-890).

No Python client supports the newer version yet. This producer can also send old requests again,
as a network may do. Counterpart: TransactionManager of the Java client.
"""

import asyncio
from collections.abc import Callable, Sequence
from random import Random
from typing import Any, NamedTuple

from minikafka.cluster.client.cluster_connections import RemoteCluster, TopicLeaders, parse_bootstrap_servers
from minikafka.cluster.client.errors import Backoff, raise_for_error_code
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.base.ids import NO_TIMESTAMP, TopicPartition
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.core.transactions.metadata import V2
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.clients.coordinator_link import LOOK_ELSEWHERE, TIMEOUT_S, CoordinatorLink

RETRY_FOR_S = 15.0
"""Seconds for which the producer retries one request."""
_PRODUCE_TIMEOUT_MS = 2_000
# The last version of each API that follows the rules before KIP-890.
_OLDER = {ApiKey.PRODUCE: 11, ApiKey.ADD_PARTITIONS_TO_TXN: 3, ApiKey.TXN_OFFSET_COMMIT: 4, ApiKey.END_TXN: 4}
# The last version of each API with topic names, for producers of transaction version 2.
_WITH_NAMES = {ApiKey.TXN_OFFSET_COMMIT: 5}
_AGAIN = (
    *LOOK_ELSEWHERE,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.CONCURRENT_TRANSACTIONS,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.LEADER_NOT_AVAILABLE,
    ErrorCode.NOT_ENOUGH_REPLICAS,
    ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.KAFKA_STORAGE_ERROR,
)


class ProducerBatch(NamedTuple):
    """A batch with the fields that are needed to send it again."""

    topic_partition: TopicPartition
    epoch: int
    sequence: int
    values: tuple[bytes, ...]
    timestamp_ms: int = NO_TIMESTAMP


class TransactionalProducer:
    """One process with a transactional id.

    Args:
        version: transaction.version to follow: 0 or 2. With 2, each transaction has its own
            epoch.
        now_ms: returns the timestamp of a record. Retention does not delete records without
            timestamps.

    Attributes:
        producer_id, epoch: the values for the ongoing or the next transaction.
    """

    def __init__(
        self,
        bootstrap: str,
        name: str,
        topics: Sequence[str],
        draws: Random,
        version: int,
        now_ms: Callable[[], int] = lambda: NO_TIMESTAMP,
    ) -> None:
        self._name = name
        self._cluster = RemoteCluster(parse_bootstrap_servers(bootstrap), TIMEOUT_S)
        self._leaders = TopicLeaders(self._cluster, topics)
        self._link = CoordinatorLink(bootstrap, name, name, draws, transactional=True)
        self._groups = CoordinatorLink(bootstrap, self.offsets_group_id, name, draws)
        self._draws = draws
        self._now_ms = now_ms
        self.version = version
        self.producer_id = -1
        self.epoch = -1
        self._sequences: dict[TopicPartition, int] = {}
        self._added: dict[TopicPartition | str, None] = {}

    @property
    def offsets_group_id(self) -> str:
        """The group whose offsets the producer commits."""
        return f"{self._name}-offsets"

    async def init_producer_id(self, timeout_ms: int) -> None:
        """Initialize the transactional id; raises KafkaError, ConnectionLost."""
        await self._leaders.refresh_until_known(self._draws)
        shape = {
            "transactional_id": self._name,
            "transaction_timeout": timeout_ms,
            "producer_id": -1,
            "producer_epoch": -1,
        }
        answer = await self._call_coordinator(ApiKey.INIT_PRODUCER_ID, shape, _error_code)
        self.producer_id = answer.producer_id
        self.epoch = answer.producer_epoch

    async def close(self) -> None:
        """Close all connections."""
        await self._link.disconnect()
        await self._groups.disconnect()
        await self._cluster.close()

    # --- in a transaction --------------------------------------------------------------------

    def build_next_batch(self, partition: TopicPartition, values: Sequence[bytes]) -> ProducerBatch:
        """Return the next batch of a partition without sending it."""
        sequence = self._sequences.get(partition, 0)
        self._sequences[partition] = sequence + len(values)
        return ProducerBatch(partition, self.epoch, sequence, tuple(values), self._now_ms())

    async def send_with_retries(self, sent: ProducerBatch) -> None:
        """Send a batch until it is acknowledged; raises KafkaError, ConnectionLost."""
        await self.add_partition_to_transaction(sent.topic_partition)
        await self._call_with_retries(lambda: self.send_once(sent))

    async def add_partition_to_transaction(self, partition: TopicPartition) -> None:
        """Add a partition to the transaction. Only versions below 2 send a request for this.

        Raises:
            KafkaError, ConnectionLost: the partition may not be in the transaction.
        """
        if self.version < V2 and partition not in self._added:
            await self._call_coordinator(
                ApiKey.ADD_PARTITIONS_TO_TXN,
                {
                    "v3_and_below_transactional_id": self._name,
                    "v3_and_below_producer_id": self.producer_id,
                    "v3_and_below_producer_epoch": self.epoch,
                    "v3_and_below_topics": [{"name": partition.topic, "partitions": [partition.partition]}],
                },
                lambda answer: answer.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code,
            )
        self._added[partition] = None

    async def send_once(self, sent: ProducerBatch) -> None:
        """Send a batch once, without retries; raises KafkaError, ConnectionLost."""
        await self._leaders.refresh()
        batch = build_batch(
            [DecodedRecord(at, sent.timestamp_ms, None, value) for at, value in enumerate(sent.values)],
            producer_id=self.producer_id,
            producer_epoch=sent.epoch,
            base_sequence=sent.sequence,
            transactional=True,
        )
        part = ProducePartition(sent.topic_partition.partition, memoryview(batch.view))
        request = ProduceRequest(
            self._name, -1, _PRODUCE_TIMEOUT_MS, [ProduceTopic(sent.topic_partition.topic, None, [part])]
        )
        leader = self._leaders.leader(sent.topic_partition)
        highest = self._max_api_version(ApiKey.PRODUCE) or 12
        answer = await self._cluster.request(leader, ApiKey.PRODUCE, request, highest)
        raise_for_error_code(answer.topics[0].partitions[0].error_code)

    async def commit_offset(
        self, partition: TopicPartition, offset: int, generation: int = -1, member: str = ""
    ) -> None:
        """Commit an offset within the transaction; raises KafkaError, ConnectionLost."""
        if self.version < V2 and self.offsets_group_id not in self._added:
            await self._call_coordinator(
                ApiKey.ADD_OFFSETS_TO_TXN,
                {**self._producer_identity_fields(), "group_id": self.offsets_group_id},
                _error_code,
            )
        self._added[self.offsets_group_id] = None
        shape = {
            **self._producer_identity_fields(),
            "group_id": self.offsets_group_id,
            "generation_id_or_member_epoch": generation,
            "member_id": member,
            "group_instance_id": None,
            "topics": [build_offset_commit_topic(partition, offset)],
        }
        await self._call_coordinator(ApiKey.TXN_OFFSET_COMMIT, shape, partition_error_code, self._groups)

    async def end_transaction(self, *, committed: bool) -> Shape:
        """Commit or abort the transaction; return the request for `resend_end_txn`.

        Raises:
            KafkaError, ConnectionLost: the result is unknown.
        """
        asked = {**self._producer_identity_fields(), "committed": committed}
        answer = await self._call_coordinator(ApiKey.END_TXN, asked, _error_code)
        self._added.clear()
        if self.version >= V2:
            self.producer_id = answer.producer_id
            self.epoch = answer.producer_epoch
            self._sequences.clear()
        return asked

    async def resend_end_txn(self, end_txn_request: Shape) -> ErrorCode:
        """Send an old EndTxn request again, as a slow network may do; return the error code."""
        answer = await self._link.send_request(ApiKey.END_TXN, end_txn_request, self._max_api_version(ApiKey.END_TXN))
        return ErrorCode(int(answer.error_code))

    # --- requests ----------------------------------------------------------------------------

    def _producer_identity_fields(self) -> dict[str, Any]:
        return {"transactional_id": self._name, "producer_id": self.producer_id, "producer_epoch": self.epoch}

    def _max_api_version(self, key: ApiKey) -> int | None:
        return (_WITH_NAMES if self.version >= V2 else _OLDER).get(key)

    async def _call_coordinator(
        self,
        key: ApiKey,
        shape: Shape,
        get_error_code: Callable[[Any], int],
        link: CoordinatorLink | None = None,
        highest: int | None = None,
    ) -> Any:
        """Send a request to a coordinator, with retries, and return the response."""
        asked = link or self._link

        async def send_and_check_error() -> Any:
            answer = await asked.send_request(key, shape, highest or self._max_api_version(key))
            code = ErrorCode(int(get_error_code(answer)))
            if code in LOOK_ELSEWHERE:
                await asked.disconnect()
            raise_for_error_code(code)
            return answer

        return await self._call_with_retries(send_and_check_error)

    async def _call_with_retries(self, step: Callable[[], Any]) -> Any:
        """Retry a step after retriable errors for `RETRY_FOR_S`; then raise its last error."""
        backoff = Backoff(self._draws)
        loop = asyncio.get_running_loop()
        deadline = loop.time() + RETRY_FOR_S
        while True:
            try:
                return await step()
            except ConnectionLost:
                if loop.time() >= deadline:
                    raise
            except KafkaError as error:
                if error.code not in _AGAIN or loop.time() >= deadline:
                    raise
            await backoff.wait()


def _error_code(answer: Any) -> int:
    return int(answer.error_code)


def partition_error_code(answer: Any) -> int:
    """Return the error code of the only partition of a response."""
    return int(answer.topics[0].partitions[0].error_code)


def build_offset_commit_topic(partition: TopicPartition, offset: int) -> Shape:
    """Return the entry of a commit request for one partition."""
    return {
        "name": partition.topic,
        "partitions": [
            {
                "partition_index": partition.partition,
                "committed_offset": offset,
                "committed_leader_epoch": -1,
                "committed_metadata": "",
            }
        ],
    }
