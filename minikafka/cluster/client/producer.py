"""RemoteProducer: writes to a topic of any Kafka cluster, and never stores a batch twice.

With acks=all it is idempotent (KIP-98), so it can retry after any temporary error. Without a
producer id, or with timestamps so old that the leader may have forgotten that id, it retries only
if the batch has certainly not been stored.
Counterpart: the Java KafkaProducer.
"""

from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial

from minikafka.cluster.client.admin_client import AdminClient
from minikafka.cluster.client.cluster_connections import RemoteCluster, TopicLeaders
from minikafka.cluster.client.errors import RETRIES, RETRY_S, RequestNotSent, is_retriable_error, raise_for_error_code
from minikafka.cluster.client.values import OutgoingRecord
from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.batch import Batch
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.compressors import Codec
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
from minikafka.unpatched import asyncio

# Later versions name topics by id (KIP-516); zstd needs 7, headers 3.
_VERSION_MAX = 12
_TIMEOUT_MS = 30_000
_CREATION_S = 3.0
_ALL = -1
_EXPIRATION = "producer.id.expiration.ms"
_DEFAULT_EXPIRATION_MS = 86_400_000
_NO_PRODUCER = (-1, -1)
_SEQUENCES = 1 << 31
_POSSIBLE_AFTER_APPEND = (
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    ErrorCode.NETWORK_EXCEPTION,
    ErrorCode.KAFKA_STORAGE_ERROR,
    ErrorCode.UNKNOWN_SERVER_ERROR,
)


class OutcomeUnknown(Exception):
    """A batch may or may not have been stored, and cannot be sent again safely."""


class RemoteProducer:
    """Producer for one topic. A partition takes one batch at a time, and none after an unknown outcome.

    Args:
        acks: -1, 0 or 1.
        retry_s: how long to retry a batch, as during a failover.
    """

    def __init__(
        self,
        cluster: RemoteCluster,
        topic: str,
        *,
        acks: int = _ALL,
        codec: Codec = Codec.NONE,
        retry_s: float = RETRIES * RETRY_S,
    ) -> None:
        self._cluster = cluster
        self._topic = topic
        self._acks = acks
        self._codec = codec
        self._retry_s = retry_s
        self._leaders = TopicLeaders(cluster, [topic])
        self._id_and_epoch: tuple[int, int] | None = None if acks == _ALL else _NO_PRODUCER
        self._id_lock = asyncio.Lock()
        self._sequences: Counter[int] = Counter()

    async def partition_count(self) -> int:
        """Return the number of the topic's partitions. The broker may create the topic for this."""
        # A topic that is still unknown after a short time is not being created.
        wait_for_topic = partial(self._retry, self._find_leaders, _CREATION_S, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        await self._retry(wait_for_topic, self._retry_s)
        return self._leaders.partition_count(self._topic)

    async def send(self, partition: int, records: Sequence[OutgoingRecord]) -> None:
        """Write one batch.

        Raises:
            KafkaError: the batch is not stored, for example after MESSAGE_TOO_LARGE or NOT_ENOUGH_REPLICAS.
            ConnectionLost: the batch is not stored, because the leader cannot be reached.
            OutcomeUnknown: the batch may be stored.
        """
        producer_id, epoch = await self._producer_id_and_epoch()
        batch = build_batch(
            records,
            default_timestamp_ms=wall_ms(),
            codec=self._codec,
            producer_id=producer_id,
            producer_epoch=epoch,
            base_sequence=-1 if producer_id < 0 else self._sequences[partition] % _SEQUENCES,
        )
        await self._deliver(partition, batch, is_idempotent=producer_id >= 0)
        self._sequences[partition] += len(records)

    async def _deliver(self, partition: int, batch: Batch, *, is_idempotent: bool) -> None:
        topic = ProduceTopic(self._topic, None, [ProducePartition(partition, memoryview(batch.view))])
        request = ProduceRequest(None, self._acks, _TIMEOUT_MS, [topic])
        may_be_stored = False

        async def attempt() -> None:
            nonlocal may_be_stored
            leader = None
            try:
                await self._find_leaders()
                leader = self._leaders.leader(TopicPartition(self._topic, partition))
                if may_be_stored:
                    await self._require_recognizable_retry(leader, batch)
                answer = await self._cluster.request(leader, ApiKey.PRODUCE, request, _VERSION_MAX)
                result = answer and answer.topics[0].partitions[0]
                if result and result.error_code != ErrorCode.DUPLICATE_SEQUENCE_NUMBER:
                    raise_for_error_code(result.error_code, result.error_message)
            except (KafkaError, ConnectionLost) as error:
                self._leaders.clear_cache()
                may_be_stored |= leader is not None and self._leaves_outcome_open(error)
                if may_be_stored and not is_idempotent:
                    reason = "without acks=all and a producer id, sending it again could store it twice"
                    raise OutcomeUnknown(f"{str(error).rstrip('.')}; {reason}") from error
                raise

        try:
            await self._retry(attempt, self._retry_s, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        except (KafkaError, ConnectionLost) as error:
            if may_be_stored:
                raise OutcomeUnknown(str(error)) from error
            raise

    async def _require_recognizable_retry(self, leader: int, batch: Batch) -> None:
        """Raise `OutcomeUnknown` if the leader may have stored the batch, and have forgotten its producer since.

        A broker measures the age of a producer by the timestamps of its last batch.
        """
        expiration_ms = _DEFAULT_EXPIRATION_MS
        with suppress(KafkaError):  # a producer need not be allowed to read configs
            configs = {config.name: config.value for config in await self._cluster.describe_configs(leader)}
            expiration_ms = int(configs.get(_EXPIRATION) or expiration_ms)
        if batch.max_timestamp_ms <= wall_ms() + _TIMEOUT_MS - expiration_ms:
            raise OutcomeUnknown(
                f"the broker did not confirm it, and may not recognize a retry with timestamps as old as its "
                f"{_EXPIRATION}, {expiration_ms}, so sending it again could store it twice"
            )

    def _leaves_outcome_open(self, error: KafkaError | ConnectionLost) -> bool:
        if isinstance(error, ConnectionLost):
            return not isinstance(error, RequestNotSent)
        # A leader can be replaced while it waits for its followers.
        has_waited = self._acks == _ALL and error.code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        return has_waited or error.code in _POSSIBLE_AFTER_APPEND

    async def _producer_id_and_epoch(self) -> tuple[int, int]:
        async def request_id() -> tuple[int, int]:
            shape: Shape = {"transactional_id": None, "transaction_timeout": 0, "producer_id": -1, "producer_epoch": -1}
            answer = await self._cluster.send_admin_request(None, ApiKey.INIT_PRODUCER_ID, shape, None)
            raise_for_error_code(answer.error_code)
            return answer.producer_id, answer.producer_epoch

        async with self._id_lock:
            if self._id_and_epoch is None:
                try:
                    self._id_and_epoch = await self._retry(request_id, self._retry_s / 3)
                except KafkaError as error:
                    # An id needs a controller, and before Kafka 2.8 an ACL of its own. Writing needs neither.
                    if not is_retriable_error(error) and error.code != ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
                        raise
                    self._id_and_epoch = _NO_PRODUCER
            return self._id_and_epoch

    async def _retry[T](self, step: Callable[[], Awaitable[T]], seconds: float, also_on: ErrorCode | None = None) -> T:
        return await AdminClient(self._cluster.send_admin_request, retry_s=seconds).call_with_retries(step, also_on)

    async def _find_leaders(self) -> None:
        if not self._leaders.is_cached:
            await self._leaders.refresh(create=True)
