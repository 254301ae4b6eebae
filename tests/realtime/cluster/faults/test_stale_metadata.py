"""`freeze_metadata` lets one broker send old metadata to clients."""

import pytest
from aiokafka.client import AIOKafkaClient
from aiokafka.protocol.coordination import FindCoordinatorRequest
from aiokafka.protocol.metadata import MetadataRequest

from minikafka import faults, sim
from tests.support.both_worlds import in_both, producing


async def shown(client, broker):
    """Return the topics, the leader of orders-0 and the coordinator, as one broker sends them."""
    topics = (await client.send(broker, MetadataRequest())).topics
    leaders = {topic[1]: topic[3][0][2] for topic in topics if not topic[2]}
    found = await client.send(broker, FindCoordinatorRequest("billing", 0))
    return sorted(leaders), leaders["orders"], found.coordinator_id


@pytest.mark.wide
@in_both
def test_frozen_broker_serves_stale_metadata_until_thawed(run):
    """The other brokers are current, and the stale one still replicates."""

    async def body(cluster):
        await cluster.create_topic("orders")
        await cluster.move_leader("orders", 0, 1)
        await cluster.move_coordinator(group="billing", to=1)
        client = AIOKafkaClient(bootstrap_servers=cluster.bootstrap_servers)
        await client.bootstrap()
        old, new = (["orders"], 1, 1), (["invoices", "orders"], 2, 2)
        try:
            cluster.freeze_metadata(3)
            await cluster.move_leader("orders", 0, 2)
            await cluster.move_coordinator(group="billing", to=2)
            await cluster.create_topic("invoices")
            cluster.freeze_metadata(3)  # keeps the older metadata
            assert (await shown(client, 3), await shown(client, 2)) == (old, new)
            async with producing(cluster.bootstrap_servers) as producer:
                await producer.send_and_wait("orders", b"x")
            assert 3 in cluster.isr("orders", 0)
            cluster.thaw_metadata(3)
            assert await shown(client, 3) == new
        finally:
            await client.close()

    run(body)


def test_ending_all_simulated_faults_resumes_frozen_metadata_updates():
    seen = []

    async def scenario(s):
        s.on_fault.append(seen.append)
        faults.FreezeMetadata(2).apply(s)
        s.calm()
        s.on_fault.remove(seen.append)

    assert sim.run(scenario, seed=1).error is None
    assert seen == [faults.FreezeMetadata(2), faults.Heal(), faults.ThawMetadata(2)]
