"""RemoteCluster: the connections to the brokers of any Kafka cluster.

It finds brokers and leaders with Metadata requests, has one connection for each broker, and
sends each request to the right one. It does not retry: call `describe_topics` again after an
error. Counterpart: the network code of the Java clients.
"""

import uuid
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Self
lazy import random

from minikafka.cluster.client.admin_client import AdminClient, metadata_request
from minikafka.cluster.client.connection import ClientConnection, build_readable_request
from minikafka.cluster.client.errors import Backoff, ConnectionClosed, raise_for_error_code
from minikafka.cluster.views.fetched_records import FETCH_VERSION, parse_complete_batches
from minikafka.core.base.addresses import format_host_port, parse_host_port, without_protocol
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.wire.fetch import FetchPartitionResponse, FetchRequest, FetchResponse
from minikafka.core.wire.message_fields import replace_fields
from minikafka.core.wire.shapes import Shape, field_or_default
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.cluster.client.client_security import ClientSecurity

CLIENT_ID = "minikafka"
REQUEST_TIMEOUT_S = 30.0
PLAINTEXT_HINT = (
    "if it expects TLS or SASL, name a file with the settings (--command-config, for pytest "
    "--kafka-command-config), or use the address of a PLAINTEXT listener"
)
_DEFAULT_CONFIG_SOURCE = 5


@dataclass(frozen=True, slots=True)
class RemoteBroker:
    """A broker as advertised."""

    broker_id: int
    host: str
    port: int
    rack: str | None


@dataclass(frozen=True, slots=True)
class RemotePartition:
    """A partition in a Metadata response; `leader` is -1 if there is none."""

    number: int
    leader: int
    leader_epoch: int
    replicas: tuple[int, ...]
    isr: tuple[int, ...]
    offline: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class RemoteTopic:
    """A topic in a Metadata response; if `error` is set, it has no partitions."""

    name: str
    topic_id: str | None
    is_internal: bool
    error: ErrorCode
    partitions: tuple[RemotePartition, ...]


@dataclass(frozen=True, slots=True)
class TopicConfig:
    """One config of a topic; `given` is True if it was set for the topic or the brokers."""

    name: str
    value: str | None
    given: bool


def parse_bootstrap_servers(text: str) -> list[tuple[str, int]]:
    """Return the (host, port) pairs of `host:port,host:port`; the port defaults to 9092.

    Raises:
        ValueError: there is no address, or one is malformed.
    """
    items = filter(None, map(str.strip, text.split(",")))
    addresses = [parse_host_port(without_protocol(item), "a bootstrap server", default_port=9092) for item in items]
    if not addresses:
        raise ValueError("name at least one bootstrap server: host:port")
    return addresses


class RemoteCluster:
    """A client of a Kafka cluster, created by `connect` and ended by `close`.

    Attributes:
        brokers: the brokers of the last Metadata response, by id.
        controller: id of the broker for admin requests, or -1.
        cluster_id: the cluster id from the last Metadata response.
        routes: where to connect instead of an advertised `host:port`.
    """

    def __init__(
        self, bootstrap: list[tuple[str, int]], timeout_s: float, security: ClientSecurity | None = None
    ) -> None:
        self.brokers: dict[int, RemoteBroker] = {}
        self.controller = -1
        self.cluster_id: str | None = None
        self.routes: Mapping[str, tuple[str, int]] = {}
        self._open = ClientConnection.open if security is None else security.connect
        self._bootstrap = bootstrap
        self._timeout_s = timeout_s
        self._connections: dict[int, ClientConnection] = {}

    @classmethod
    async def connect(
        cls, bootstrap_servers: str, timeout_s: float = REQUEST_TIMEOUT_S, security: ClientSecurity | None = None
    ) -> Self:
        """Connect to a cluster and fetch the list of its brokers.

        Args:
            security: TLS and SASL; None connects to PLAINTEXT listeners.

        Raises:
            ConnectionLost: none of the bootstrap servers answers.
            KafkaError: a broker refuses the login.
            TlsRefused: client and broker cannot agree on TLS.
            ValueError: `bootstrap_servers` is malformed.
        """
        cluster = cls(parse_bootstrap_servers(bootstrap_servers), timeout_s, security)
        try:
            await cluster.describe_topics([])
        except ConnectionClosed as error:
            await cluster.close()
            hint = PLAINTEXT_HINT if security is None else security.hint
            raise ConnectionLost(f"{error}; {hint}") from None
        except BaseException:
            await cluster.close()
            raise
        return cluster

    async def close(self) -> None:
        """Close all connections."""
        while self._connections:
            _, connection = self._connections.popitem()
            await connection.close()

    async def describe_topics(
        self, names: Iterable[str] | None = None, *, create: bool = False
    ) -> dict[str, RemoteTopic]:
        """Return topics by name, and update the list of brokers.

        Args:
            names: None returns all topics, an empty list none.
            create: let the broker create missing topics, if its config allows it.
        """
        answer = await self._request_from_any_broker(ApiKey.METADATA, metadata_request(names, create=create))
        self.controller = int(answer.controller_id)
        self.cluster_id = field_or_default(answer, "cluster_id", None)
        self.brokers = {
            int(broker.node_id): RemoteBroker(broker.node_id, broker.host, broker.port, broker.rack)
            for broker in answer.brokers
        }
        return {topic.name: parse_topic(topic) for topic in answer.topics}

    async def describe_topic(self, name: str, *, create: bool = False) -> RemoteTopic:
        """Return one topic.

        Raises:
            KafkaError: for example UNKNOWN_TOPIC_OR_PARTITION or LEADER_NOT_AVAILABLE.
        """
        topic = (await self.describe_topics([name], create=create))[name]
        raise_for_error_code(topic.error, f"topic {name!r}")
        return topic

    async def describe_configs(self, topic_or_broker: str | int) -> list[TopicConfig]:
        """Return the configs of a topic, or of the broker with an id, ordered by name."""
        return [
            TopicConfig(entry.name, entry.value, entry.config_source != _DEFAULT_CONFIG_SOURCE)
            for entry in await self.admin.describe_configs(topic_or_broker)
        ]

    @property
    def admin(self) -> AdminClient:
        """An admin client that uses these connections."""
        return AdminClient(self.send_admin_request)

    async def send_admin_request(
        self, broker_id: int | None, key: ApiKey, shape: Shape, max_version: int | None
    ) -> Any:
        """Send a request of an `AdminClient`."""
        if broker_id is not None:
            if broker_id not in self.brokers:
                await self.describe_topics([])
            return await self.request(broker_id, key, shape, max_version)
        controller = self._controller_or_any_broker()
        try:
            await self._connection(controller)
        except ConnectionLost:
            # Nothing was sent. Since KIP-590, every broker forwards to the controller.
            return await self._request_from_any_broker(key, shape)
        return await self.request(controller, key, shape, max_version)

    async def fetch(self, leader: int, request: FetchRequest) -> dict[TopicPartition, FetchPartitionResponse]:
        """Send a `fetch_request`; return the results, for `records_and_next_offset`."""
        answer: FetchResponse = await self.request(leader, ApiKey.FETCH, request, FETCH_VERSION)
        raise_for_error_code(answer.error_code)
        return {
            TopicPartition(topic.name or "", partition.index): partition
            for topic in answer.topics
            for partition in topic.partitions
        }

    async def request(
        self,
        broker_id: int,
        key: ApiKey,
        request: object,
        max_version: int | None = None,
        *,
        version: int | None = None,
    ) -> Any:
        """Send a request to a broker, and return the response; None for Produce with acks=0.

        Args:
            request: a shape, or the request itself.
            max_version: the newest version to use; None for any.
            version: the only version to use.

        Raises:
            KafkaError: LEADER_NOT_AVAILABLE if the broker is unknown, such as -1.
            ConnectionLost: the broker does not answer. The next request connects again.
        """
        connection = await self._connection(broker_id)
        try:
            version = connection.highest_common_version(key, max_version) if version is None else version
            if isinstance(request, Mapping):
                request = build_readable_request(key, version, request)
            answer = await connection.request(key, version, request, self._response_timeout_s(key, request))
        except ConnectionLost:
            # Another caller may already have replaced the connection.
            if self._connections.get(broker_id) is connection:
                await self._connections.pop(broker_id).close()
            raise
        return _parse_fetched_batches(answer) if key is ApiKey.FETCH else answer

    def _response_timeout_s(self, key: ApiKey, request: Any) -> float:
        return self._timeout_s

    def _address(self, broker_id: int) -> tuple[str, int]:
        broker = self.brokers.get(broker_id)
        if broker is None:
            raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, "a partition has no leader")
        advertised = broker.host, broker.port
        return self.routes.get(format_host_port(*advertised), advertised)

    async def _connection(self, broker_id: int) -> ClientConnection:
        """Return the connection to a broker; open one if there is none, or if the broker has closed it."""
        known = self._connections.get(broker_id)
        if known is not None:
            if not (known.was_closed_by_broker or known.is_closed):
                return known
            await self._connections.pop(broker_id).close()
        host, port = self._address(broker_id)
        connection = await self._open(host, port, CLIENT_ID, self._timeout_s)
        # Another caller may have opened one meanwhile; keep the first.
        first = self._connections.setdefault(broker_id, connection)
        if first is not connection:
            await connection.close()
        return first

    def _controller_or_any_broker(self) -> int:
        return self.controller if self.controller in self.brokers else min(self.brokers, default=-1)

    async def _request_from_any_broker(self, key: ApiKey, shape: Shape) -> Any:
        """Return the response of the first broker that answers."""
        failure: ConnectionLost | None = None
        # A fenced broker is no longer listed, so its address is unknown.
        for broker_id in [*(known for known in self._connections if known in self.brokers), *sorted(self.brokers)]:
            try:
                return await self.request(broker_id, key, shape)
            except ConnectionLost as error:
                failure = error
        for host, port in self._bootstrap:
            try:
                connection = await self._open(host, port, CLIENT_ID, self._timeout_s)
            except ConnectionLost as error:
                failure = error
                continue
            try:
                return await connection.request_from_fields(key, shape)
            except ConnectionLost as error:
                failure = error
            finally:
                await connection.close()
        assert failure is not None
        raise failure


def parse_topic(topic: Any) -> RemoteTopic:
    """Return a topic of a Metadata response."""
    topic_id = field_or_default(topic, "topic_id", None)
    partitions = [
        RemotePartition(
            number=int(partition.partition_index),
            leader=int(partition.leader_id),
            leader_epoch=int(field_or_default(partition, "leader_epoch", -1)),
            replicas=tuple(partition.replica_nodes),
            isr=tuple(partition.isr_nodes),
            offline=tuple(field_or_default(partition, "offline_replicas", ())),
        )
        for partition in topic.partitions
    ]
    return RemoteTopic(
        name=topic.name,
        topic_id=None if topic_id is None else str(topic_id),
        is_internal=bool(topic.is_internal),
        error=ErrorCode(topic.error_code),
        partitions=tuple(sorted(partitions, key=lambda partition: partition.number)),
    )


def _parse_fetched_batches(answer: FetchResponse) -> FetchResponse:
    """Return a response with the batches parsed, as a response in this process has them."""
    return replace_fields(
        answer,
        topics=[
            replace_fields(
                topic,
                partitions=[
                    replace_fields(partition, batches=parse_complete_batches(partition.records))
                    for partition in topic.partitions
                ],
            )
            for topic in answer.topics
        ],
    )


class TopicLeaders:
    """The leaders of some topics' partitions, and the topic ids."""

    def __init__(self, cluster: RemoteCluster, names: Iterable[str]) -> None:
        self._cluster = cluster
        self._names = tuple(names)
        self._topics: dict[str, RemoteTopic] = {}
        self._ids: dict[str, uuid.UUID] = {}

    @property
    def is_cached(self) -> bool:
        """True if leaders are stored. They may be outdated."""
        return bool(self._topics)

    def clear_cache(self) -> None:
        """Drop the stored leaders, so that the client requests metadata again."""
        self._topics = {}

    async def refresh(self, *, create: bool = False) -> None:
        """Request metadata; raises ConnectionLost, or KafkaError if a topic does not exist.

        Args:
            create: let the broker create missing topics, if its config allows it.
        """
        topics = await self._cluster.describe_topics(self._names, create=create)
        for topic in topics.values():
            raise_for_error_code(topic.error, f"topic {topic.name!r}")
            if topic.topic_id is not None:  # Kafka has them since 2.8
                self._ids[topic.name] = uuid.UUID(topic.topic_id)
        self._topics = topics

    async def refresh_until_known(self, rng: random.Random) -> None:
        """Wait until the names and ids of all topics are stored."""
        backoff = Backoff(rng)
        while not self.is_cached:
            try:
                await self.refresh()
            except ConnectionLost, KafkaError:
                await backoff.wait()

    def topic_id(self, name: str) -> uuid.UUID:
        """Return the id of a stored topic."""
        return self._ids[name]

    def topic_name(self, topic_id: uuid.UUID) -> str:
        """Return the name of a stored topic."""
        return next(name for name, known in self._ids.items() if known == topic_id)

    def partition_count(self, name: str) -> int:
        """Return the number of partitions of a topic whose leaders are stored."""
        return len(self._topics[name].partitions)

    def leader(self, topic_partition: TopicPartition) -> int:
        """Return the leader of a partition; raises KafkaError LEADER_NOT_AVAILABLE."""
        topic = self._topics.get(topic_partition.topic)
        for partition in () if topic is None else topic.partitions:
            if partition.number == topic_partition.partition and partition.leader >= 0:
                return partition.leader
        raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, f"{topic_partition} has no leader")

    def group_by_leader(self, partitions: Iterable[TopicPartition]) -> dict[int, list[TopicPartition]]:
        """Return the partitions of each leader; raises KafkaError LEADER_NOT_AVAILABLE."""
        led: dict[int, list[TopicPartition]] = {}
        for topic_partition in partitions:
            led.setdefault(self.leader(topic_partition), []).append(topic_partition)
        return led
