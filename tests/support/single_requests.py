"""Sends single requests to minikafka or to any release of Apache Kafka, without retries."""

import time

from minikafka.cluster.client.admin_client import AdminClient
from minikafka.cluster.client.cluster_connections import parse_bootstrap_servers
from minikafka.cluster.client.connection import ClientConnection
from minikafka.core.base.errors import ErrorCode
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.versions import ApiKey
from tests.contract.stage import eventually

TIMEOUT_MS = 12_000


class Requests:
    """Talks to one broker, always about partition 0 of a topic."""

    def __init__(self, servers, broker=1):
        self._address = parse_bootstrap_servers(servers)[broker - 1]
        self.admin = AdminClient(lambda _broker, key, shape, version: self.ask(key, shape, version))

    async def ask(self, key, request, version=None):
        connection = await ClientConnection.open(*self._address, "test", 90)
        try:
            if isinstance(request, dict):
                return await connection.request_from_fields(key, request, version)
            return await connection.request(key, version, request)
        finally:
            await connection.close()

    async def error_of(self, key, request, version=None):
        return ErrorCode((await self.ask(key, request, version)).error_code).name

    async def until_accepted(self, key, request, version=None):
        async def attempt():
            response = await self.ask(key, request, version)
            return None if response.error_code else response

        return await eventually(attempt, f"{key.name} succeeds")

    async def create_topic(self, name, replicas, config=None):
        await self.admin.create_topic(name, config=config, replicas=[replicas])
        await self.wait_for(name, lambda state: len(state.isr_nodes) == len(replicas))

    async def describe(self, topic):
        response = await self.ask(ApiKey.METADATA, {"topics": None})
        return {each.name: each.partitions[0] for each in response.topics}[topic]

    async def wait_for(self, topic, holds):
        async def check():
            return holds(await self.describe(topic))

        await eventually(check, f"{topic} has the expected state")

    async def write(self, topic, acks=-1, transactional_id=None, version=9, age_ms=0, **producer):
        """Write one record, and return the name of the error code."""
        record = DecodedRecord(0, int(time.time() * 1000) - age_ms, None, b"tea", ())
        batch = build_batch([record], transactional=bool(transactional_id), **producer)
        topics = [ProduceTopic(topic, None, [ProducePartition(0, memoryview(batch.view))])]
        request = ProduceRequest(transactional_id, acks, TIMEOUT_MS, topics)
        response = await self.ask(ApiKey.PRODUCE, request, version)
        return ErrorCode(response.topics[0].partitions[0].error_code).name

    async def high_watermark(self, topic):
        return (await self.admin.list_offsets(topic, [0], -1))[0]

    async def reassign(self, topic, replicas):
        topics = [{"name": topic, "partitions": [{"partition_index": 0, "replicas": replicas}]}]
        request = {"timeout": TIMEOUT_MS, "topics": topics}
        await self.until_accepted(ApiKey.ALTER_PARTITION_REASSIGNMENTS, request, 0)

    async def init_producer(self, transactional_id, timeout_ms=600_000):
        """Return the fields that identify a transactional producer in its requests."""
        lookup = {"key": transactional_id, "key_type": 1}
        await self.until_accepted(ApiKey.FIND_COORDINATOR, lookup, 3)
        request = {"transactional_id": transactional_id, "transaction_timeout": timeout_ms}
        response = await self.until_accepted(ApiKey.INIT_PRODUCER_ID, request, 2)
        return {
            "transactional_id": transactional_id,
            "producer_id": response.producer_id,
            "producer_epoch": response.producer_epoch,
        }

    async def add_to_transaction(self, producer, topic):
        fields = {**producer, "topics": [{"name": topic, "partitions": [0]}]}
        request = {f"v3_and_below_{name}": value for name, value in fields.items()}
        response = await self.ask(ApiKey.ADD_PARTITIONS_TO_TXN, request, 3)
        [result] = response.results_by_topic_v3_and_below[0].results_by_partition
        return ErrorCode(result.partition_error_code).name
