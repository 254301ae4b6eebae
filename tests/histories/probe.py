"""Prepares, changes and observes either system, through Kafka's protocol alone."""

import asyncio
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from msgspec import structs

from minikafka.cluster.client.admin_client import AdminClient
from minikafka.cluster.client.connection import ClientConnection
from minikafka.cluster.client.errors import raise_for_error_code
from minikafka.cluster.views.fetched_records import (
    FETCH_VERSION,
    fetch_request,
    parse_complete_batches,
    records_and_next_offset,
)
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.versions import ApiKey
from tests.histories.history import BROKERS, GROUP, OFFSETS, ORDERS, QUIET, TRANSACTIONS
from tests.histories.ledger import PROBE

OBSERVED = (f"{ORDERS}-0", f"{ORDERS}-1", f"{QUIET}-0", f"{OFFSETS}-0", f"{TRANSACTIONS}-0")
_REQUESTS = ("Produce orders-0", "Fetch quiet-0", "ListOffsets quiet-0", "OffsetFetch")
_RESPONSE_TIMEOUT_S = 5.0
_ADMIN_TIMEOUT_MS = 4000
_WRITE_TIMEOUT_MS = 800
_PRODUCE_VERSION = 11
_TOPIC_RESOURCE = 2
_SAFE_DOWNGRADE = 2


class PartitionView(NamedTuple):
    """A partition in the metadata of one broker. Each letter is a broker."""

    leader: str
    epoch: int
    replicas: str
    isr: str
    elr: str

    def __str__(self) -> str:
        return " ".join(f"{name}={value}" for name, value in self._asdict().items() if value != "")


class Probe:
    """A client that opens a connection for each request, so that no request waits for another.

    Attributes:
        ids: the id of each broker, by its name.
    """

    def __init__(
        self, addresses: Mapping[int, tuple[str, int]], ids: dict[str, int], timeout_s: float = _RESPONSE_TIMEOUT_S
    ) -> None:
        self._timeout_s = timeout_s
        self.ids = ids
        self.admin = AdminClient(lambda _broker, key, shape, _highest: self._ask("A", key, shape))
        self.bootstrap_servers = ",".join(f"{host}:{port}" for host, port in addresses.values())
        self._addresses = addresses

    async def _ask(self, broker: str, key: ApiKey, request: Any, version: int | None = None) -> Any:
        address = self._addresses[self.ids[broker]]
        connection = await ClientConnection.open(*address, "probe", self._timeout_s)
        try:
            if isinstance(request, dict):
                return await connection.request_from_fields(key, request, version)
            return await connection.request(key, version, request)
        finally:
            await connection.close()

    def _names(self, ids: Iterable[int] | None) -> str:
        names = {node: name for name, node in self.ids.items()}
        return "".join(names.get(node, "") for node in ids or ())

    async def live_brokers(self, broker: str) -> set[int]:
        """Return the ids of the brokers that are not fenced."""
        response = await self._ask(broker, ApiKey.METADATA, {"topics": []})
        return {member.node_id for member in response.brokers}

    async def wait_for_brokers(self) -> None:
        """Wait until each broker lists all brokers."""
        for broker in BROKERS:
            await poll(lambda broker=broker: self.live_brokers(broker), set(self._addresses).issubset)

    async def downgrade_feature(self, feature: str, level: int) -> None:
        """Lower the level of a feature of the cluster."""
        update = {"feature": feature, "max_version_level": level, "upgrade_type": _SAFE_DOWNGRADE}
        request = {"timeout": _ADMIN_TIMEOUT_MS, "feature_updates": [update], "validate_only": False}
        raise_for_error_code((await self._ask("A", ApiKey.UPDATE_FEATURES, request)).error_code)

    async def controller(self, broker: str) -> int:
        """Return the id of the quorum's leader."""
        return (await self._describe_quorum(broker)).leader_id

    async def voters_have_caught_up(self, broker: str) -> bool:
        """Return True if each voter has all committed metadata."""
        quorum = await self._describe_quorum(broker)
        return all(0 < quorum.high_watermark <= voter.log_end_offset for voter in quorum.current_voters)

    async def _describe_quorum(self, broker: str) -> Any:
        topic = {"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}
        response = await self._ask(broker, ApiKey.DESCRIBE_QUORUM, {"topics": [topic]})
        raise_for_error_code(response.error_code)
        return response.topics[0].partitions[0]

    async def create_topic(self, name: str, layouts: list[str], config: dict[str, str]) -> None:
        """Create a topic with a partition for each list of replicas."""
        replicas = [[self.ids[broker] for broker in layout] for layout in layouts]
        await self.admin.create_topic(name, config=config, replicas=replicas)

    async def reassign(self, broker: str, replicas: str) -> str:
        """Move orders-0 and quiet-0, or without replicas cancel their move; return the error."""
        target = {"partition_index": 0, "replicas": [self.ids[name] for name in replicas] or None}
        topics = [{"name": name, "partitions": [target]} for name in (ORDERS, QUIET)]
        request = {"timeout": _ADMIN_TIMEOUT_MS, "topics": topics}
        response = await self._ask(broker, ApiKey.ALTER_PARTITION_REASSIGNMENTS, request)
        return ErrorCode(response.error_code or response.responses[0].partitions[0].error_code).name

    async def set_config(self, broker: str, name: str, value: str) -> str:
        """Change a config of both topics, and return the error."""
        change = {"name": name, "config_operation": 0, "value": value}
        resources = [
            {"resource_type": _TOPIC_RESOURCE, "resource_name": topic, "configs": [change]} for topic in (ORDERS, QUIET)
        ]
        request = {"resources": resources, "validate_only": False}
        response = await self._ask(broker, ApiKey.INCREMENTAL_ALTER_CONFIGS, request)
        return ErrorCode(response.responses[0].error_code).name

    async def write(self, broker: str, topic: str, timeout_ms: int, value: str = PROBE) -> str:
        """Write one record to partition 0 with `acks=all`, and return the error."""
        record = DecodedRecord(0, int(time.time() * 1000), None, value.encode(), ())
        partition = ProducePartition(0, memoryview(build_batch([record]).view))
        request = ProduceRequest(None, -1, timeout_ms, [ProduceTopic(topic, None, [partition])])
        response = await self._ask(broker, ApiKey.PRODUCE, request, _PRODUCE_VERSION)
        return ErrorCode(response.topics[0].partitions[0].error_code).name

    async def describe(self, broker: str) -> dict[str, PartitionView]:
        """Return all partitions as a broker sees them."""
        request = {"topics": [], "response_partition_limit": 100, "cursor": None}
        response = await self._ask(broker, ApiKey.DESCRIBE_TOPIC_PARTITIONS, request)
        return {
            f"{topic.name}-{partition.partition_index}": PartitionView(
                self._names([partition.leader_id]) or "none",
                partition.leader_epoch,
                self._names(partition.replica_nodes),
                # The order of these two lists depends on the ids, which the names hide.
                "".join(sorted(self._names(partition.isr_nodes))),
                "".join(sorted(self._names(partition.eligible_leader_replicas))),
            )
            for topic in response.topics
            for partition in topic.partitions
        }

    async def _fetch(
        self, broker: str, partition: TopicPartition, offset: int, isolation: str = "read_committed"
    ) -> Any:
        request = fetch_request({partition: offset}, 0, isolation=isolation)
        response = await self._ask(broker, ApiKey.FETCH, request, FETCH_VERSION)
        result = response.topics[0].partitions[0]
        return structs.replace(result, batches=parse_complete_batches(result.records))

    async def read_numbers(self, broker: str, partition: TopicPartition) -> list[int]:
        """Return the load's committed numbers in a partition."""
        return [int(value) for value in await self.read_values(broker, partition) if value.isdigit()]

    async def read_values(
        self, broker: str, partition: TopicPartition, isolation: str = "read_committed"
    ) -> list[bytes]:
        """Return the values that a consumer of a partition gets."""
        values = []
        offset = 0
        while (result := await self._fetch(broker, partition, offset, isolation)).batches:
            records, offset = records_and_next_offset(partition, result, offset, isolation)
            values += [record.value for record in records]
        raise_for_error_code(result.error_code)
        return values

    async def _readable(self, broker: str) -> str:
        result = await self._fetch(broker, TopicPartition(QUIET, 0), 0)
        if result.error_code:
            return ErrorCode(result.error_code).name
        return str(result.batches[-1].next_offset if result.batches else 0)

    async def _latest_offset(self, broker: str) -> str:
        partition = {"partition_index": 0, "current_leader_epoch": -1, "timestamp": -1}
        topic = {"name": QUIET, "partitions": [partition]}
        request = {"replica_id": -1, "isolation_level": 0, "topics": [topic]}
        result = (await self._ask(broker, ApiKey.LIST_OFFSETS, request)).topics[0].partitions[0]
        return ErrorCode(result.error_code).name if result.error_code else str(result.offset)

    async def _fetch_offsets(self, broker: str) -> str:
        request = {"group_id": GROUP, "topics": None, "require_stable": False}
        return ErrorCode((await self._ask(broker, ApiKey.OFFSET_FETCH, request, 7)).error_code).name

    async def committed_offsets(self, broker: str, group: str) -> list[int]:
        """Return a group's offsets; none unless the broker is its coordinator."""
        request = {"group_id": group, "topics": None, "require_stable": False}
        response = await self._ask(broker, ApiKey.OFFSET_FETCH, request, 7)
        return [entry.committed_offset for topic in response.topics for entry in topic.partitions]

    async def observe(self, brokers: list[str]) -> tuple[dict[str, str], dict[str, PartitionView]]:
        """Return the facts that some brokers show, and each partition in its newest epoch."""
        answers = await asyncio.gather(*map(self._question, brokers))
        by_broker = {name: facts for name, facts in zip(brokers, answers, strict=True) if facts}
        facts = {"serving": "".join(by_broker)}
        for name in (*OBSERVED, *_REQUESTS):
            facts[name] = _summarize({broker: seen[name] for broker, seen in by_broker.items()})
        newest = {
            name: max((seen[name] for seen in by_broker.values()), key=lambda view: view.epoch)
            for name in (OBSERVED if by_broker else ())
        }
        return facts, newest

    async def _question(self, broker: str) -> dict[str, Any] | None:
        try:
            views = await self.describe(broker)
            responses = await asyncio.gather(
                self.write(broker, ORDERS, _WRITE_TIMEOUT_MS),
                self._readable(broker),
                self._latest_offset(broker),
                self._fetch_offsets(broker),
            )
        except ConnectionError:
            return None
        return views | dict(zip(_REQUESTS, responses, strict=True))


async def poll(ask: Callable[[], Awaitable], is_ready: Callable[..., bool]) -> None:
    """Repeat a question until its answer is the expected one."""
    while True:
        with suppress(ConnectionError):
            if is_ready(await ask()):
                return
        await asyncio.sleep(0.2)


def _summarize(values: Mapping[str, object]) -> str:
    """Return one line for the values of all brokers, such as "NONE at A; NOT_COORDINATOR at BC"."""
    brokers = defaultdict(str)
    for broker, value in values.items():
        brokers[str(value)] += broker
    if len(brokers) == 1:
        return next(iter(brokers))
    return "; ".join(f"{value} at {names}" for value, names in brokers.items())
