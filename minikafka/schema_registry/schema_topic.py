"""The topic `_schemas`, which stores the registry.

Counterpart: io.confluent.kafka.schemaregistry.storage.KafkaStore.
"""

from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import asynccontextmanager, nullcontext
from itertools import cycle
from typing import Any, Protocol

import msgspec

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.image_parts import TOPIC_RESOURCE
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey
from minikafka.schema_registry.errors import RegistryError
from minikafka.schema_registry.records import RegistryRecord, decode_record, encode_record
from minikafka.schema_registry.state import RegistryState
from minikafka.unpatched import asyncio

SCHEMAS_TOPIC = "_schemas"
WAIT_S = 10.0
"""Time for the topic to become available, for example while it elects a leader."""
_ATTEMPT_S = 3.0
"""Time for one attempt. A paused broker does not answer, and another one can lead by then."""
_RETRY_S = 0.05
_BYTES = 1 << 20
_EARLIEST = -2
_RETENTION_LIMITS = ("retention.ms", "retention.bytes")


class SchemaCluster(Protocol):
    """The part of `AsyncCluster` that the registry uses. The cluster is in a higher layer."""

    @property
    def brokers(self) -> Sequence[int]:
        """The ids of the brokers."""

    @property
    def listeners(self) -> Collection[str]:
        """The names of the listeners."""

    def addresses(self, listener: str, /) -> str:
        """Return the addresses of a listener, comma separated."""

    def leader(self, topic: str, partition: int, /) -> int | None:
        """Return the id of a partition's leader; None if it has none."""

    def client(self) -> Any:
        """Return a `Client` of the cluster."""

    async def create_topic(self, name: str, /, *, config: Mapping[str, str]) -> object:
        """Create a topic."""


def replay_record(state: RegistryState, record: Any) -> None:
    """Apply a record of the topic to a state."""
    try:
        decoded = decode_record(record.key, record.value, record.timestamp_ms)
    except msgspec.MsgspecError, UnicodeError, RecursionError:
        return  # another program wrote it; Confluent's registry skips it, too
    if decoded is not None:
        state.replay(decoded)


class SchemaTopic:
    """Reads the topic into a state and appends to it.

    Attributes:
        state: the state as of the last read. It is another object after the topic was deleted, or went back
            to a snapshot.
    """

    def __init__(self, cluster: SchemaCluster) -> None:
        self._cluster = cluster
        self._position = 0
        self._last: Any = None  # the last record that the state has
        self._reading = asyncio.Lock()
        self.state = RegistryState()

    async def catch_up(self) -> None:
        """Read what is new in the topic; create it if it does not exist.

        Raises:
            RegistryError: the topic is not available.
        """
        await self._retry(self._read_creating_or_rewinding_topic, with_lock=True)

    @asynccontextmanager
    async def lock_latest_state(self) -> AsyncIterator[RegistryState]:
        """Catch up, and leave the state unchanged during the block, for a reader in a thread."""
        await self.catch_up()
        async with self._reading:
            yield self.state

    async def append(self, records: Sequence[RegistryRecord]) -> None:
        """Write records, and read them into the state.

        Raises:
            RegistryError: the topic is not available, its retention could delete the records, or one is too large.
        """
        encoded = [encode_record(record) for record in records]

        async def write() -> None:
            await self._cluster.client().produce(SCHEMAS_TOPIC, 0, encoded)

        await self._retry(self._refuse_deleting_retention)
        await self._retry(write)
        await self.catch_up()

    async def _refuse_deleting_retention(self) -> None:
        """Check before each write, because anyone can create or alter the topic while the registry runs."""
        leader = self._cluster.leader(SCHEMAS_TOPIC, 0)
        if leader is None:
            raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE)
        names = ["cleanup.policy", *_RETENTION_LIMITS]
        resource = {"resource_type": TOPIC_RESOURCE, "resource_name": SCHEMAS_TOPIC, "configuration_keys": names}
        request = build_request(ApiKey.DESCRIBE_CONFIGS, 1, {"resources": [resource]})
        (result,) = (await self._cluster.client().call(leader, ApiKey.DESCRIBE_CONFIGS, 1, request)).results
        if result.error_code:
            raise KafkaError(ErrorCode(result.error_code))
        config = {entry.name: entry.value for entry in result.configs}
        if "delete" in config["cleanup.policy"] and any(int(config[name]) >= 0 for name in _RETENTION_LIMITS):
            problem = f"the retention of the topic {SCHEMAS_TOPIC} would delete the schemas"
            raise RegistryError(50001, f"{problem}; give the topic the config cleanup.policy=compact")

    async def cluster_id(self) -> str:
        """Return the id of the Kafka cluster."""
        request = build_request(ApiKey.DESCRIBE_CLUSTER, 0, {})
        brokers = cycle(self._cluster.brokers)

        async def request_cluster_id() -> str:
            client = self._cluster.client()
            answer = await client.call(next(brokers), ApiKey.DESCRIBE_CLUSTER, 0, request)
            return str(answer.cluster_id)

        return await self._retry(request_cluster_id)

    async def _read_creating_or_rewinding_topic(self) -> None:
        """Read the topic. Create it if it is missing, and reset an out-of-range offset."""
        try:
            await self._read_new_records()
        except KafkaError as error:
            if error.code is ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
                self._reset_state()
                await self._create_topic()
            elif error.code is ErrorCode.OFFSET_OUT_OF_RANGE:
                await self._seek_to_beginning()
            else:
                raise
            await self._read_new_records()

    async def _seek_to_beginning(self) -> None:
        """Continue at the first offset. The state stays if the topic only lost old records."""
        start = await self._cluster.client().list_offsets(SCHEMAS_TOPIC, 0, _EARLIEST)
        if start.offset <= (self._position if self._last is None else self._last.offset):
            self.state = RegistryState()
        self._position = start.offset
        self._last = None

    def _reset_state(self) -> None:
        self.state = RegistryState()
        self._position = 0
        self._last = None

    async def _reset_if_log_diverged(self, client: Any) -> None:
        """Forget the state if the topic has another record in place of the last one.

        A snapshot or a new topic can have as many records as the topic had before.
        """
        if self._last is not None:
            fetched = await client.fetch(SCHEMAS_TOPIC, 0, self._last.offset, max_wait_ms=0, max_bytes=1)
            if self._last not in fetched.records:
                self._reset_state()

    async def _read_new_records(self) -> None:
        client = self._cluster.client()
        # A new leader serves fetches up to an old high watermark, but refuses this (KIP-207).
        end = await client.list_offsets(SCHEMAS_TOPIC, 0)
        await self._reset_if_log_diverged(client)
        if end.offset == self._position:
            return
        while True:
            fetched = await client.fetch(SCHEMAS_TOPIC, 0, self._position, max_wait_ms=0, max_bytes=_BYTES)
            for record in fetched.records:
                self._last = record
                replay_record(self.state, record)
            before = self._position
            self._position = fetched.next_offset
            if not before < fetched.next_offset < fetched.high_watermark:
                return
            await asyncio.sleep(0)  # the brokers run in the same loop

    async def _create_topic(self) -> None:
        try:
            await self._cluster.create_topic(SCHEMAS_TOPIC, config={"cleanup.policy": "compact"})
        except KafkaError as error:
            if error.code is not ErrorCode.TOPIC_ALREADY_EXISTS:
                raise

    async def _retry[T](self, attempt: Callable[[], Awaitable[T]], *, with_lock: bool = False) -> T:
        """Repeat an attempt while the cluster has temporary errors or does not answer.

        Args:
            with_lock: hold the lock, because a concurrent reader could apply old records after new
                ones.

        Raises:
            RegistryError: no attempt succeeded in time, or the error is not temporary.
        """
        loop = asyncio.get_running_loop()
        deadline = loop.time() + WAIT_S
        while True:
            try:
                async with self._reading if with_lock else nullcontext(), asyncio.timeout(_ATTEMPT_S):
                    return await attempt()
            except TimeoutError:
                problem = "the cluster does not answer"
            except KafkaError as error:
                if error.code in (ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.RECORD_LIST_TOO_LARGE):
                    message = "Register operation failed because schema is too large"
                    raise RegistryError(42209, message) from error
                if not error.retriable:
                    message = f"the topic {SCHEMAS_TOPIC} answered {error}"
                    raise RegistryError(50001, message) from error
                problem = str(error)
            if loop.time() >= deadline:
                raise RegistryError(50002, f"the topic {SCHEMAS_TOPIC} is not available: {problem}")
            await asyncio.sleep(_RETRY_S)
