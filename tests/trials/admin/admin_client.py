"""The client of one scenario: it sends requests, and stores what the brokers have confirmed.

A scenario has topics and groups of its own, and ends at the first request whose effect is unknown.
So no late request can undo what a broker has confirmed to it. Rules A1 to A3: docs/maintainers/invariants.md.
"""

import asyncio
import dataclasses
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from random import Random
from typing import Any, NamedTuple, TypeAlias

from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.cluster.client.admin_client import AdminClient
from minikafka.cluster.client.connection import ClientConnection, ClientLogin
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.views.fetched_records import parse_complete_batches, without_aborted
from minikafka.core.base.errors import RETRIABLE, ConnectionLost, ErrorCode, KafkaError
from minikafka.core.base.ids import TopicId, TopicPartition
from minikafka.core.config.values import NEWEST_RELEASE
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.records.batch import Batch
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord, decode_records
from minikafka.core.wire.fetch import FetchPartition, FetchRequest, FetchTopic
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.releases import get_release
from minikafka.core.wire.shapes import Shape, build_request
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.sim.simulation import Simulation

TIMEOUT_MS = 1_500
"""The timeout in requests. The client waits twice as long for a response."""
_ATTEMPTS = 12
_RETRY_S = 0.3
_INJECTED = 0.15
"""The probability that a fault rule refuses a request before the client sends it in earnest."""
_OWN_TIMEOUT = (ApiKey.PRODUCE, ApiKey.DELETE_RECORDS)
_BUSY = (ErrorCode.CONCURRENT_TRANSACTIONS,)
_MEGABYTE = 1 << 20


class Coordinator(NamedTuple):
    """The coordinator of a group, or with `key_type` 1 of a transactional id."""

    key: str
    key_type: int = 0


Target: TypeAlias = int | TopicPartition | Coordinator | None
"""A broker, the leader of a partition, a coordinator, or None for any broker."""


class ConfirmedChange(NamedTuple):
    """A confirmed change: `read_back` must return `expected` at the end of the trial."""

    text: str
    read_back: Callable[[], Awaitable[object]]
    expected: object
    admin: Admin


class Admin:
    """One client with its connections.

    Attributes:
        name: its client id, and the start of the names of its topics and groups.
        group: the coordinator of the group with this name.
    """

    def __init__(
        self, simulation: Simulation, name: str, changes: list[ConfirmedChange], login: ClientLogin | None = None
    ) -> None:
        self.simulation = simulation
        self.name = name
        self.group = Coordinator(name)
        self.draws = Random(f"{simulation.seed}:{name}")  # noqa: S311 - reproducible
        self.login = login
        self._changes = changes
        self._connections: dict[int, ClientConnection] = {}
        self._coordinators: dict[Coordinator, int] = {}
        self._others: list[Admin] = []

    def create_additional_client(self, suffix: str, login: ClientLogin | None = None) -> Admin:
        """Return a client with another client id, which `close` closes, too."""
        self._others.append(Admin(self.simulation, f"{self.name}-{suffix}", self._changes, login))
        return self._others[-1]

    # --- checks ------------------------------------------------------------------------------

    def expect_value_at_end_of_trial(
        self, text: str, read_back: Callable[[], Awaitable[object]], expected: object
    ) -> None:
        """Register a confirmed change, which is read back at the end of the trial (A1)."""
        self._changes.append(ConfirmedChange(f"{self.name}: {text}", read_back, expected, self))

    def check_timeout_was_not_early(self, description: str, since_s: float, timeout_ms: int) -> None:
        """Fail the run if a broker timed out too early (A2)."""
        waited_ms = (self.simulation.now - since_s) * 1000
        if waited_ms < timeout_ms - 1:  # brokers count whole milliseconds
            text = f"{self.name}: {description} after {waited_ms:.0f} of {timeout_ms} ms"
            self.simulation.violated("A2", text)

    def check_equal(self, description: str, actual: object, expected: object) -> None:
        """Fail the run if a value in a response is not the expected one (A3)."""
        if actual != expected and not self.simulation.invariants.model.may_have_lost:
            self.simulation.violated("A3", f"{self.name}: {description} is {actual}, not {expected}")

    # --- metadata ----------------------------------------------------------------------------

    @property
    def image(self) -> MetadataImage:
        """The newest metadata that any broker has applied."""
        image = self.simulation.invariants.model.image
        assert image is not None, "scenarios begin in a running cluster"
        return image

    def topic_id(self, name: str) -> TopicId:
        """Return the id of a topic; raise KafkaError if there is no such topic."""
        if name not in self.image.topics:
            raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        return self.image.topics[name].topic_id

    async def wait_for_metadata_propagation(self) -> None:
        """Wait until all brokers have the newest metadata; raise TimeoutError after a while."""
        offset = self.image.offset
        brokers = self.simulation.invariants.model.brokers
        async with asyncio.timeout(_ATTEMPTS * _RETRY_S):
            while any(broker.image.offset < offset for broker in brokers.values()):  # noqa: ASYNC110
                await asyncio.sleep(_RETRY_S)
        races = brokers_of(self.simulation.cluster).races
        if races is not None:
            races.end()  # like a method of the cluster, this wait has seen the change on every broker

    async def create_topic(
        self, suffix: str = "", partitions: int = 1, config: Mapping[str, object] | None = None
    ) -> TopicPartition:
        """Create a topic of this scenario, and return its first partition."""
        configs = {key: str(value) for key, value in (config or {}).items()}
        client = AdminClient(lambda _broker, key, shape, _highest: self.request(key, shape), timeout_ms=TIMEOUT_MS)
        await client.create_topic(self.name + suffix, partitions, 3, configs)
        return TopicPartition(self.name + suffix, 0)

    async def alter_configs(self, resource_type: int, name: str, config: Mapping[str, object]) -> None:
        """Set configs of a resource; `resource_type` is Kafka's number of its type."""
        configs = [{"name": key, "value": str(value)} for key, value in config.items()]
        resource = {"resource_type": resource_type, "resource_name": name, "configs": configs}
        await self.request(ApiKey.INCREMENTAL_ALTER_CONFIGS, {"resources": [resource]})

    # --- requests ----------------------------------------------------------------------------

    async def request(
        self,
        key: ApiKey,
        request: Shape | object,
        to: Target = None,
        versions: tuple[int, int] | int = 0,
        *,
        allowed: Collection[ErrorCode] = (),
    ) -> Any:
        """Send a request with a random API version, and retry it after retriable errors.

        Args:
            versions: the oldest version, or the oldest and the newest.
            allowed: errors with which the response is returned.

        Raises:
            KafkaError, ConnectionLost: the request may have taken effect.
        """
        served = get_release(NEWEST_RELEASE).served[key]
        low, high = (versions, served[-1]) if isinstance(versions, int) else versions
        version = self.draws.randint(max(low, served[0]), high)
        if isinstance(request, Mapping):
            request = build_request(key, version, request)
        if self.draws.random() < _INJECTED and key is not ApiKey.API_VERSIONS:
            await self._send_with_injected_error(key, version, request, await self.resolve_broker(to))
        for attempt in range(1, _ATTEMPTS + 1):
            try:
                return await self._send_once(key, version, request, to, allowed)
            except KafkaError as error:
                self._coordinators.clear()
                is_over = attempt == _ATTEMPTS or error.code is ErrorCode.REQUEST_TIMED_OUT
                if is_over or not (error.code in RETRIABLE or error.code in _BUSY):
                    raise
            await asyncio.sleep(_RETRY_S)
        raise AssertionError("the last attempt returns or raises")

    async def expect_error(
        self,
        code: ErrorCode,
        key: ApiKey,
        request: Shape | object,
        to: Target = None,
        versions: tuple[int, int] | int = 0,
    ) -> None:
        """Send a request that must fail with this error (A3)."""
        response = await self.request(key, request, to, versions, allowed=(code,))
        self.check_equal(f"the error of {key.name}", set(find_nested_error_codes(response)), {code})

    async def _send_once(
        self, key: ApiKey, version: int, request: object, to: Target, allowed: Collection[ErrorCode]
    ) -> Any:
        connection = await self.connection(await self.resolve_broker(to))
        sent_s = self.simulation.now
        response = await connection.request(key, version, request)
        self.simulation.operations += 1
        for code in find_nested_error_codes(response):
            if code is ErrorCode.REQUEST_TIMED_OUT and key in _OWN_TIMEOUT:
                self.check_timeout_was_not_early(f"{key.name} timed out", sent_s, TIMEOUT_MS)
            if code not in allowed:
                raise KafkaError(code, f"{key.name} v{version}")
        return response

    async def _send_with_injected_error(self, key: ApiKey, version: int, request: object, broker: int) -> None:
        """Let a fault rule refuse a request. The broker closes the connection or responds."""
        error = ErrorCode.UNKNOWN_SERVER_ERROR
        rule = FaultRule(int(key), error=int(error), client_id=self.name)
        connection = await self.connection(broker)
        with self.simulation.cluster.faults.add(rule) as fault:
            try:
                await connection.request(key, version, request)
            except ConnectionLost:
                if not fault.fired:
                    raise

    async def resolve_broker(self, destination: Target) -> int:
        """Return the id of the broker that gets a request."""
        if destination is None:
            brokers = [broker.id for broker in self.simulation.brokers if broker.running]
            return self.draws.choice(brokers or [1])
        if isinstance(destination, Coordinator):
            if destination not in self._coordinators:
                shape = {
                    "key_type": destination.key_type,
                    "key": destination.key,
                    "coordinator_keys": [destination.key],
                }
                response = await self.request(ApiKey.FIND_COORDINATOR, shape, None, 1)
                self._coordinators[destination] = getattr(response, "coordinators", [response])[0].node_id
            return self._coordinators[destination]
        if isinstance(destination, TopicPartition):
            state = self.image.partition(destination)
            if state is None or state.leader < 0:
                raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE)
            return state.leader
        return destination

    async def connection(self, broker: int) -> ClientConnection:
        """Return the connection to a broker; with a login, to its second listener."""
        known = self._connections.get(broker)
        if known is None or known.is_closed:
            host = self.simulation.broker(broker).host.name
            port = self.simulation.hosting.ports[self.login is not None]
            known = self._connections[broker] = await ClientConnection.open(
                host, port, self.name, 2 * TIMEOUT_MS / 1000, login=self.login
            )
        return known

    async def close(self) -> None:
        """Close all connections. The next request connects again."""
        self._coordinators.clear()
        for other in self._others:
            await other.close()
        while self._connections:
            await self._connections.popitem()[1].close()


def find_nested_error_codes(entity: Any) -> Iterator[ErrorCode]:
    """Yield all errors in a response."""
    if isinstance(entity, list | tuple):
        for item in entity:
            yield from find_nested_error_codes(item)
        return
    names: Sequence[str] = getattr(entity, "__struct_fields__", ())
    if dataclasses.is_dataclass(entity):
        names = [field.name for field in dataclasses.fields(entity)]
    for name in names:
        value = getattr(entity, name)
        if not name.endswith("error_code"):
            yield from find_nested_error_codes(value)
        elif value:
            yield ErrorCode(int(value))


def build_keyed_batch(admin: Admin, keys: Sequence[bytes], value: bytes, **more: Any) -> Batch:
    """Return a batch of records that are a millisecond apart; `more` is for `build_batch`."""
    now_ms = admin.simulation.loop.wall_ms()
    records = [DecodedRecord(at, now_ms + at, key, value) for at, key in enumerate(keys)]
    return build_batch(records, **more)


def build_produce_request(
    admin: Admin, partition: TopicPartition, data: bytes, transactional_id: str | None = None
) -> ProduceRequest:
    """Return a request with acks=all."""
    part = ProducePartition(partition.partition, memoryview(data))
    topic = ProduceTopic(partition.topic, admin.topic_id(partition.topic), [part])
    return ProduceRequest(transactional_id, -1, TIMEOUT_MS, [topic])


async def produce(admin: Admin, partition: TopicPartition, batch: Batch, oldest: int = 7) -> int:
    """Write a batch, and return its offset. A retry may have written a copy before it."""
    request = build_produce_request(admin, partition, bytes(batch.view))
    response = await admin.request(ApiKey.PRODUCE, request, partition, oldest)
    return int(response.topics[0].partitions[0].base_offset)


def build_fetch_request(admin: Admin, partition: TopicPartition, offset: int, **more: Any) -> FetchRequest:
    """Return a request for one partition; `more` has the fields of the request."""
    part = FetchPartition(partition.partition, fetch_offset=offset, max_bytes=_MEGABYTE)
    return FetchRequest(topics=[FetchTopic(partition.topic, admin.topic_id(partition.topic), [part])], **more)


async def fetch_all_records(admin: Admin, partition: TopicPartition) -> dict[int, DecodedRecord]:
    """Return what a read_committed consumer receives, by offset."""
    by_offset: dict[int, DecodedRecord] = {}
    offset = await list_offset(admin, partition, -2)
    end = await list_offset(admin, partition, -1)
    while offset < end:
        request = build_fetch_request(admin, partition, offset, isolation_level=1)
        result = (await admin.request(ApiKey.FETCH, request, partition, 10)).topics[0].partitions[0]
        batches = parse_complete_batches(result.records)
        for batch in without_aborted(batches, result.aborted_transactions or ()):
            records = () if batch.is_control else decode_records(batch)
            by_offset |= {record.offset: record for record in records if record.offset >= offset}
        offset = batches[-1].next_offset if batches else end
    return by_offset


async def list_offset(admin: Admin, partition: TopicPartition, timestamp: int) -> int:
    """Return the offset for a time, or for one of Kafka's negative numbers."""
    asked = {"partition_index": partition.partition, "current_leader_epoch": -1}
    shape = {
        "replica_id": -1,
        "isolation_level": 1,
        "topics": [{"name": partition.topic, "partitions": [asked | {"timestamp": timestamp}]}],
    }
    response = await admin.request(ApiKey.LIST_OFFSETS, shape, partition, 5 if timestamp > -3 else 11)
    return int(response.topics[0].partitions[0].offset)
