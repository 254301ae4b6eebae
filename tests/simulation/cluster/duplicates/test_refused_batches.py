"""The cluster names the error with which a fault has refused a batch."""

import asyncio

import pytest

from minikafka import sim
from minikafka.cluster.client.connection import ClientConnection
from minikafka.cluster.internals import brokers_of
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.versions import ApiKey


async def refuse_and_write(s, version, error):
    s.cluster.fail_next("Produce", error=error, topic="orders")
    topic_id = brokers_of(s.cluster).view.image().topics["orders"].topic_id
    host, _, port = s.bootstrap_servers.rpartition(":")
    client = ClientConnection("broker 1", await asyncio.open_connection(host, int(port)), "shop", 30, None)
    for value in (b"refused", b"later"):
        partitions = [ProducePartition(0, memoryview(build_batch([DecodedRecord(0, 1, None, value)]).view))]
        topic = ProduceTopic("orders", None, partitions) if version < 13 else ProduceTopic(None, topic_id, partitions)
        await client.request(ApiKey.PRODUCE, version, ProduceRequest(None, -1, 30_000, [topic]))
    await client.close()
    return [event.error for event in s.cluster.events.filter(kind="order")]


@pytest.mark.parametrize("version", [12, 13], ids=["by name", "by id"])
@pytest.mark.parametrize(("error", "named"), [("NOT_ENOUGH_REPLICAS", ["NOT_ENOUGH_REPLICAS"]), ("INVALID_RECORD", [])])
def test_only_a_retriable_error_lets_a_batch_be_overtaken(version, error, named):
    result = sim.run(lambda s: refuse_and_write(s, version, error), seed=0, brokers=1, topics={"orders": 1})
    assert (result.error, result.value) == (None, named)
