"""Client: one request for each call, without retries and caches.

Requests go as objects to the dispatcher of the partition's leader and through the same handlers
as those from a socket. An error code in the response is raised as `KafkaError`. Nearest Kafka
counterpart: org.apache.kafka.clients.NetworkClient.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from itertools import count, repeat
from typing import Any, override

from minikafka.cluster.client.errors import raise_for_error_code
from minikafka.cluster.client.values import Headers, OutgoingRecord, to_outgoing_records
from minikafka.cluster.client.write_rules import DEFAULT_PARTITIONER, PARTITIONERS
from minikafka.cluster.local_requests import CLIENT_ID, call_broker
from minikafka.cluster.short_repr import short_repr
from minikafka.cluster.views.fetched_records import (
    FETCH_VERSION,
    ISOLATION_LEVELS,
    Isolation,
    fetch_request,
    new_records,
    parse_isolation,
    records_and_next_offset,
)
from minikafka.cluster.views.observe import ClusterView
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.base.clock import Clock
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.wire.fetch import FetchResponse
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceResponse, ProduceTopic
from minikafka.core.wire.shapes import Shape, build_request
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.broker.requests.protocol_names import parse_api_key
lazy from minikafka.cluster.client.cluster_connections import RemoteCluster

# Versions that identify topics by name; later ones use topic ids (KIP-516, KIP-951).
_PRODUCE_VERSION = 11
_LIST_OFFSETS_VERSION = 7
_INIT_PRODUCER_ID_VERSION = 4
_EARLIEST = -2
_LATEST = -1
_ELECTION_WAIT_S = 2.0
_TIMEOUT_MS = 30_000
_BATCH_BYTES = 16_384
"""`batch.size` of Kafka's producer."""
_RECORD_BYTES = 21
"""The most bytes that a record needs besides its key, value and headers."""


@dataclass(frozen=True, slots=True)
class ProduceResult:
    """The result of `Client.produce`.

    Args:
        base_offset: offset of the first record; -1 with acks=0, which gets no response.
        log_append_time_ms: time of the append if the topic has
            `message.timestamp.type=LogAppendTime`, else -1. For a duplicate, the stored batch's timestamp.
        log_start_offset: first offset of the partition's log.
    """

    base_offset: int
    log_append_time_ms: int
    log_start_offset: int


@dataclass(frozen=True, slots=True)
class FetchResult:
    """The result of `Client.fetch`: records and the leader's offsets.

    Args:
        records: the fetched records, in order of their offsets; may be empty.
        next_offset: offset for the next fetch. It may be greater than the last record's offset
            plus one, because transaction markers and compacted records take up offsets too.
    """

    records: list[Record]
    high_watermark: int
    last_stable_offset: int
    log_start_offset: int
    next_offset: int


@dataclass(frozen=True, slots=True)
class ListOffsetsResult:
    """The result of `Client.list_offsets`; each field is -1 if no record matches."""

    offset: int
    timestamp_ms: int
    leader_epoch: int


@dataclass(frozen=True, slots=True)
class ProducerIdResult:
    """The result of `Client.init_producer_id`: identity of an idempotent producer (KIP-98)."""

    producer_id: int
    producer_epoch: int


def _parse_acks(acks: int | str) -> int:
    """Return `acks` as in a request. Like Kafka's producers, accept "all" and text.

    The broker checks numbers.
    """
    if isinstance(acks, int) and not isinstance(acks, bool):
        return acks
    text = str(acks).strip().lower()
    if text not in ("all", "-1", "0", "1"):
        raise ValueError(f"acks must be 'all', -1, 0 or 1, not {acks!r}")
    return -1 if text == "all" else int(text)


@with_argument_type_checks
class Client:
    """A client that sends one request for each call and never retries.

    `AsyncCluster.client()` returns one. `Cluster.client()` returns a `SyncClient` with the same
    methods.

    Args:
        view: finds the partition's leader.
        clock: gives records without a timestamp the current time.
        client_id: the client id of the requests.
        wait_for_step: waits for a condition, so that a new leader can learn of its election before it gets a request.
    """

    def __init__(
        self,
        view: ClusterView,
        clock: Clock,
        client_id: str = CLIENT_ID,
        wait_for_step: Callable[[Callable[[], bool], str, float], Awaitable[None]] | None = None,
    ) -> None:
        self._view = view
        self._wait_for_step = wait_for_step
        self._clock = clock
        self._client_id = client_id

    @override
    def __repr__(self) -> str:
        return short_repr(self, lambda: f"client_id={self._client_id!r}")

    async def produce(
        self,
        topic: str,
        partition: int | None,
        records: object,
        *,
        key: object = None,
        headers: Headers | None = None,
        acks: int | str = -1,
        producer_id: int = -1,
        producer_epoch: int = -1,
        base_sequence: int = -1,
        timeout_ms: int = 30_000,
    ) -> ProduceResult:
        """Write records, as one batch for each partition.

        Args:
            topic: name of the topic, which must exist.
            partition: number of the partition, counted from 0. With None, records are partitioned
                by key, and the result describes the first record's batch.
            records: one value, or a list of values, (key, value) pairs or `Record`s, as in
                `Cluster.produce`.
            key: the key for all records.
            headers: the headers for all records.
            acks: -1 or "all" waits for all in-sync replicas, 1 for the leader only; 0 gets no
                response.
            producer_id: the id of an idempotent producer, or -1. Pass it together with `partition`,
                `producer_epoch` and `base_sequence`.
            producer_epoch: the producer's epoch.
            base_sequence: sequence number of the first record.
            timeout_ms: milliseconds in which the in-sync replicas must acknowledge.

        Raises:
            KafkaError: the leader rejected the batch, for example with NOT_ENOUGH_REPLICAS or
                MESSAGE_TOO_LARGE. After REQUEST_TIMED_OUT and NOT_ENOUGH_REPLICAS_AFTER_APPEND
                the records may still become readable.
        """
        number = _parse_acks(acks)
        if partition is None and producer_id != -1:
            raise ValueError("sequence numbers belong to one partition: give its number")
        if producer_id < 0 <= base_sequence:
            raise ValueError(
                "base_sequence has no effect without producer_id, so a retry would be stored twice: "
                "also pass the producer_id and producer_epoch from init_producer_id() or POST /v1/producers"
            )
        producer = {"producer_id": producer_id, "producer_epoch": producer_epoch, "base_sequence": base_sequence}
        outgoing = to_outgoing_records("records", records, key, headers)
        results = [
            await self._produce_batch(topic, index, list(batch.values()), number, timeout_ms, producer)
            for index, batch in (await self._assign_partitions(topic, partition, outgoing)).items()
        ]
        return results[0]

    async def _assign_partitions(
        self,
        topic: str,
        partition: int | None,
        records: Sequence[OutgoingRecord],
        partitioner: str = DEFAULT_PARTITIONER,
    ) -> dict[int, dict[int, OutgoingRecord]]:
        """Return the records with timestamps, by partition and by position in `records`."""
        # Like the clock of any client, this clock does not follow `cluster.clock.advance`.
        now_timestamp_ms = self._clock.wall_ms() - self._clock.advanced_by_ms
        partitions = await self._partition_count(topic) if partition is None else 0
        placed: defaultdict[int, dict[int, OutgoingRecord]] = defaultdict(dict)
        for position, record in enumerate(records):
            number = partition
            if number is None:
                number = 0 if record.key is None else PARTITIONERS[partitioner](record.key, partitions)
            if record.timestamp_ms < 0:
                record.timestamp_ms = now_timestamp_ms
            placed[number][position] = record
        return placed

    async def _produce_batch(
        self,
        topic: str,
        partition: int,
        records: Sequence[OutgoingRecord],
        acks: int,
        timeout_ms: int,
        producer: Mapping[str, Any],
    ) -> ProduceResult:
        """Send one batch; `producer` has further arguments of `build_batch`."""
        batch = build_batch(records, **producer)
        part = ProducePartition(partition, memoryview(batch.view))
        request = ProduceRequest(None, acks, timeout_ms, [ProduceTopic(topic, None, [part])])
        leader = await self._leader(topic, partition)
        answer: ProduceResponse | None = await self._send_with_max_version(
            leader, ApiKey.PRODUCE, _PRODUCE_VERSION, request
        )
        if answer is None or acks == 0:
            return ProduceResult(-1, -1, -1)
        result = answer.topics[0].partitions[0]
        message = result.error_message
        if result.error_code == ErrorCode.REQUEST_TIMED_OUT and not message:
            message = f"broker {leader} timed out waiting for the in-sync replicas of {topic}-{partition}"
        if (
            result.error_code == ErrorCode.INVALID_RECORD
            and not message
            and batch.base_sequence < 0 <= batch.producer_id
        ):
            message = "producer_id needs base_sequence: pass 0 for the producer's first batch in a partition"
        raise_for_error_code(result.error_code, message)
        return ProduceResult(result.base_offset, result.log_append_time_ms, result.log_start_offset)

    async def fetch(
        self,
        topic: str,
        partition: int,
        offset: int,
        *,
        isolation: Isolation = "read_uncommitted",
        max_wait_ms: int = 500,
        min_bytes: int = 1,
        max_bytes: int = 1 << 20,
    ) -> FetchResult:
        """Read records from a partition, starting at `offset`.

        Args:
            topic: name of the topic.
            partition: number of the partition, counted from 0.
            offset: offset of the first record to return.
            isolation: "read_committed" leaves out aborted and open transactions.
            max_wait_ms: milliseconds to wait for `min_bytes` of data.
            min_bytes: respond as soon as this many bytes are available.
            max_bytes: maximum size of the records; the first batch is returned even if it is
                larger.

        Raises:
            KafkaError: for example OFFSET_OUT_OF_RANGE or UNKNOWN_TOPIC_OR_PARTITION.
        """
        isolation = parse_isolation(isolation)
        topic_partition = TopicPartition(topic, partition)
        request = fetch_request(
            {topic_partition: offset},
            max_wait_ms,
            isolation=isolation,
            min_bytes=min_bytes,
            max_bytes=max_bytes,
            partition_bytes_max=max_bytes,
        )
        leader = await self._leader(topic, partition)
        answer: FetchResponse = await self._send_with_max_version(leader, ApiKey.FETCH, FETCH_VERSION, request)
        raise_for_error_code(answer.error_code)
        result = answer.topics[0].partitions[0]
        raise_for_error_code(result.error_code, self._out_of_range_message(result.error_code, topic_partition, offset))
        records, next_offset = records_and_next_offset(topic_partition, result, offset, isolation)
        return FetchResult(
            records, result.high_watermark, result.last_stable_offset, result.log_start_offset, next_offset
        )

    async def call(self, broker_id: int, key: ApiKey | str | int, version: int, request: Any) -> Any:
        """Send any request to one broker and return the response.

        Args:
            broker_id: the broker that gets the request.
            key: the API, for example "Metadata" or `ApiKey.METADATA`.
            version: the API version; see docs/reference/apis.md.
            request: the fields as a dict with Kafka's names in snake case, for example
                {"topics": None}. Fields that are missing have Kafka's defaults.

        Raises:
            KafkaError: BROKER_NOT_AVAILABLE if the broker is not running; NETWORK_EXCEPTION if
                it closed the connection.
            ValueError: there is no such API or version.
        """
        if not isinstance(key, ApiKey):
            key = parse_api_key(key)
        if not key.min <= version <= key.max:
            raise ValueError(f"{key.pascal_case_name} has the versions {key.min} to {key.max}, not {version}")
        if request is None:
            raise TypeError("request must be a dict of fields, not None")
        if isinstance(request, Mapping):
            request = build_request(key, version, request)
        return await self._send_exact_version(broker_id, key, version, request)

    async def _send_with_max_version(self, broker_id: int, key: ApiKey, max_version: int, request: Any) -> Any:
        """Send a request that also works in older versions than `max_version`."""
        return await self.call(broker_id, key, max_version, request)

    async def _send_exact_version(self, broker_id: int, key: ApiKey, version: int, request: Any) -> Any:
        return await call_broker(self._view, broker_id, key, version, request, client_id=self._client_id)

    async def list_offsets(
        self, topic: str, partition: int, timestamp: int = -1, *, isolation: Isolation = "read_uncommitted"
    ) -> ListOffsetsResult:
        """Return the offset of the first record at or after `timestamp`.

        Args:
            topic: name of the topic.
            partition: number of the partition, counted from 0.
            timestamp: milliseconds since 1970; or -1 for the end of the partition (the high
                watermark), -2 for its start, -3 for the record with the greatest timestamp.

        Raises:
            KafkaError: for example UNKNOWN_TOPIC_OR_PARTITION or NOT_LEADER_OR_FOLLOWER.
        """
        asked = {"partition_index": partition, "current_leader_epoch": -1, "timestamp": timestamp}
        shape: Shape = {
            "replica_id": -1,
            "isolation_level": ISOLATION_LEVELS[parse_isolation(isolation)],
            "topics": [{"name": topic, "partitions": [asked]}],
        }
        leader = await self._leader(topic, partition)
        answer = await self._send_with_max_version(leader, ApiKey.LIST_OFFSETS, _LIST_OFFSETS_VERSION, shape)
        result = answer.topics[0].partitions[0]
        raise_for_error_code(result.error_code)
        return ListOffsetsResult(result.offset, int(result.timestamp), result.leader_epoch)

    async def init_producer_id(self) -> ProducerIdResult:
        """Return a new producer id, with epoch 0.

        Raises:
            KafkaError: COORDINATOR_NOT_AVAILABLE or COORDINATOR_LOAD_IN_PROGRESS if the
                controller cannot allocate ids at the moment.
        """
        shape: Shape = {"transactional_id": None, "transaction_timeout": 0, "producer_id": -1, "producer_epoch": -1}
        broker = self._any_broker()
        answer = await self._send_with_max_version(broker, ApiKey.INIT_PRODUCER_ID, _INIT_PRODUCER_ID_VERSION, shape)
        raise_for_error_code(answer.error_code, f"broker {broker} could not allocate a producer id")
        return ProducerIdResult(answer.producer_id, answer.producer_epoch)

    def _out_of_range_message(self, code: int, topic_partition: TopicPartition, offset: int) -> str | None:
        """Return the text of an OFFSET_OUT_OF_RANGE; None for other codes."""
        if code != ErrorCode.OFFSET_OUT_OF_RANGE or not self._view.nodes:
            return None
        log = self._view.leader_log(*topic_partition)
        if log is None:
            return None
        return (
            f"offset {offset} is not in {topic_partition}, whose offsets are "
            f"{log.log_start_offset} to {log.high_watermark}"
        )

    def _any_broker(self) -> int:
        return self._view.any_broker()

    async def _leader(self, topic: str, partition: int) -> int:
        # The view names a leader as soon as its election is committed, which is before that broker knows.
        is_behind = partial(self._view.leader_awaits_election, topic, partition)
        if self._wait_for_step is not None and is_behind():
            with suppress(TimeoutError):  # the broker's response then tells the state
                await self._wait_for_step(lambda: not is_behind(), "the leader is behind", _ELECTION_WAIT_S)
        leader = self._view.leader(topic, partition)
        if leader is None:
            raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, f"{topic}-{partition} has no leader")
        return leader

    async def _partition_count(self, topic: str) -> int:
        return len(self._view.partitions(topic))


class RemoteClient(Client):
    """A `Client` of a cluster outside of this process."""

    def __init__(self, cluster: RemoteCluster, clock: Clock) -> None:
        super().__init__(ClusterView({}), clock)
        self._cluster = cluster

    @override
    def __repr__(self) -> str:
        return short_repr(self, lambda: "of an existing cluster")

    @override
    async def _send_with_max_version(self, broker_id: int, key: ApiKey, max_version: int, request: Any) -> Any:
        return await self._cluster.request(broker_id, key, request, max_version)

    @override
    async def _send_exact_version(self, broker_id: int, key: ApiKey, version: int, request: Any) -> Any:
        return await self._cluster.request(broker_id, key, request, version=version)

    async def read_all_records(self, topic: str, partition: int, isolation: Isolation) -> list[Record]:
        """Return all committed records of a partition."""
        first = await self.list_offsets(topic, partition, _EARLIEST)
        end = await self.list_offsets(topic, partition, _LATEST, isolation=isolation)
        records: list[Record] = []
        position = first.offset
        while position < end.offset:
            fetched = await self.fetch(topic, partition, position, isolation=isolation)
            records += [record for record in fetched.records if record.offset < end.offset]
            position = fetched.next_offset
        return records

    @override
    def _any_broker(self) -> int:
        return min(self._cluster.brokers, default=-1)

    @override
    async def _partition_count(self, topic: str) -> int:
        return len((await self._cluster.describe_topic(topic)).partitions)

    @override
    async def _leader(self, topic: str, partition: int) -> int:
        partitions = (await self._cluster.describe_topic(topic)).partitions
        if partition not in range(len(partitions)):
            raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"there is no partition {topic}-{partition}")
        return partitions[partition].leader


async def produce_values(
    client: Client,
    topic: str,
    values: object,
    key: object,
    headers: Headers | None,
    partition: int | None,
    partitioner: str,
    acks: int | str,
) -> list[Record]:
    """Write values in batches of a producer's size; see `AsyncCluster.produce`."""
    required_acks = _parse_acks(acks)
    if partitioner not in PARTITIONERS:
        raise ValueError(f"partitioner must be one of {', '.join(map(repr, PARTITIONERS))}, not {partitioner!r}")
    outgoing = to_outgoing_records("values", values, key, headers)
    written: dict[int, Record] = {}
    for number, placed in (await client._assign_partitions(topic, partition, outgoing, partitioner)).items():
        records: list[Record] = []
        for batch in _split_into_batches(placed.values()):
            result = await client._produce_batch(topic, number, batch, required_acks, _TIMEOUT_MS, {})
            appended_ms = result.log_append_time_ms
            offsets = count(result.base_offset) if required_acks else repeat(-1)
            fields = [
                (offset, each.timestamp_ms if appended_ms < 0 else appended_ms, each.key, each.value, each.headers)
                for offset, each in zip(offsets, batch, strict=False)
            ]
            records += new_records(topic, number, fields)
        if len(records) == len(outgoing):
            return records
        written.update(zip(placed, records, strict=True))
    return list(map(written.__getitem__, range(len(outgoing))))


def _split_into_batches(records: Iterable[OutgoingRecord]) -> Iterator[list[OutgoingRecord]]:
    """Split records into batches of at most `_BATCH_BYTES`, or of one larger record."""
    batch: list[OutgoingRecord] = []
    filled = 0
    for record in records:
        size = _RECORD_BYTES + len(record.key or b"") + len(record.value or b"")
        for name, value in record.headers:
            size += len(name) + len(value or b"")
        if batch and filled + size > _BATCH_BYTES:
            yield batch
            batch = []
            filled = 0
        batch.append(record)
        filled += size
    yield batch
