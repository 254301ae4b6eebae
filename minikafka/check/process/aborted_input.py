"""Writes an input record in a transaction that is aborted.

A consumer receives it only if it reads uncommitted records.
"""

from typing import Any

from minikafka.cluster.client.errors import raise_for_error_code, with_retries
from minikafka.cluster.cluster import AsyncCluster
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey

NAME = "input"
"""The transactional id."""
TIMEOUT_MS = 60_000

# The last versions in which the producer adds partitions to its transaction itself (KIP-890).
_VERSIONS = {ApiKey.INIT_PRODUCER_ID: 4, ApiKey.ADD_PARTITIONS_TO_TXN: 3, ApiKey.PRODUCE: 11, ApiKey.END_TXN: 3}


async def write_record_in_aborted_transaction(
    cluster: AsyncCluster, topic: str, partition: int, record: DecodedRecord
) -> int:
    """Write a record, abort its transaction, and return its offset."""
    coordinator = await cluster.coordinator(transactional_id=NAME)
    shape: Shape = {"transactional_id": NAME, "transaction_timeout": TIMEOUT_MS}
    producer = await _send_request_with_retries(cluster, coordinator, ApiKey.INIT_PRODUCER_ID, shape)
    identity = {"producer_id": producer.producer_id, "producer_epoch": producer.producer_epoch}
    topics = [{"name": topic, "partitions": [partition]}]
    fields = {**identity, "transactional_id": NAME, "topics": topics}
    shape = {f"v3_and_below_{name}": value for name, value in fields.items()}
    await _send_request_with_retries(cluster, coordinator, ApiKey.ADD_PARTITIONS_TO_TXN, shape)
    batch = build_batch([record], base_sequence=0, transactional=True, **identity)
    part = ProduceTopic(topic, None, [ProducePartition(partition, memoryview(batch.view))])
    request = ProduceRequest(NAME, -1, TIMEOUT_MS, [part])
    leader = cluster.leader(topic, partition)
    assert leader is not None, "no broker of the cluster fails"
    version = _VERSIONS[ApiKey.PRODUCE]
    stored = await cluster.client().call(leader, ApiKey.PRODUCE, version, request)
    end = {"transactional_id": NAME, "committed": False, **identity}
    await _send_request_with_retries(cluster, coordinator, ApiKey.END_TXN, end)
    offset: int = stored.topics[0].partitions[0].base_offset
    return offset


async def _send_request_with_retries(cluster: AsyncCluster, broker: int, api: ApiKey, request_fields: Shape) -> Any:
    """Send a request until its response has no temporary error."""

    async def send_once() -> Any:
        response = await cluster.client().call(broker, api, _VERSIONS[api], request_fields)
        topics = getattr(response, "results_by_topic_v3_and_below", None)
        code = topics[0].results_by_partition[0].partition_error_code if topics else response.error_code
        raise_for_error_code(code, f"{api.pascal_case_name} failed")
        return response

    return await with_retries(send_once)
