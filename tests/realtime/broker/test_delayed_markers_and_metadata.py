"""Transaction markers and metadata that arrive after the response, as they do on Kafka."""

import asyncio

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.admin import AIOKafkaAdminClient, NewTopic

from minikafka import AsyncCluster, sim

pytestmark = pytest.mark.client

MARKERS, METADATA = "transaction.marker.delay.ms", "metadata.apply.delay.ms"
ORDERS = TopicPartition("orders", 0)


async def stable_offsets(cluster, waits):
    """Return the last stable offset at the end of a commit, and after `waits`."""
    await cluster.create_topic("orders")
    servers = {"bootstrap_servers": cluster.bootstrap_servers}
    async with (
        AIOKafkaProducer(**servers, transactional_id="shop") as producer,
        AIOKafkaConsumer(**servers, isolation_level="read_committed") as consumer,
    ):
        async with producer.transaction():
            await producer.send_and_wait("orders", b"one")
        first = (await consumer.end_offsets([ORDERS]))[ORDERS]
        await waits()
        return first, (await consumer.end_offsets([ORDERS]))[ORDERS]


async def listed_topics(cluster, waits):
    """Return the topics at the end of CreateTopics, and after `waits`."""
    admin = AIOKafkaAdminClient(bootstrap_servers=cluster.bootstrap_servers)
    await admin.start()
    try:
        answer = await admin.create_topics([NewTopic("orders", 1, 1)])
        assert answer.topic_errors[0][1] == 0
        first = await admin.list_topics()
        await waits()
        return first, await admin.list_topics()
    finally:
        await admin.close()


@pytest.mark.long
async def test_transaction_marker_delay_holds_back_the_last_stable_offset():
    async with AsyncCluster(1, {MARKERS: 30_000}) as cluster:

        async def waits():
            await cluster.clock.advance(seconds=30)
            await cluster.wait_until(lambda: cluster.describe("orders", 0).replica_states[1].high_watermark == 2)

        assert await stable_offsets(cluster, waits) == (0, 2)


@pytest.mark.long
async def test_metadata_delay_hides_a_new_topic_at_first():
    async with AsyncCluster(1, {METADATA: 500}) as cluster:

        async def waits():
            await cluster.wait_until(lambda: cluster.leader("orders", 0))

        assert await listed_topics(cluster, waits) == ([], ["orders"])


@pytest.mark.long
@pytest.mark.parametrize("brokers", [1, 3])
@pytest.mark.parametrize(
    ("config", "ask", "expected"), [(MARKERS, stable_offsets, (0, 2)), (METADATA, listed_topics, ([], ["orders"]))]
)
def test_transaction_markers_and_metadata_updates_can_be_delayed_in_a_simulation(brokers, config, ask, expected):

    async def scenario(s):
        return await ask(s.cluster, lambda: asyncio.sleep(1))

    result = sim.run(scenario, seed=1, brokers=brokers, config={config: 900})
    assert (result.error, result.value) == (None, expected)


def test_admin_methods_return_only_once_their_change_is_visible_despite_a_metadata_delay():
    """Only clients see the delay."""

    async def scenario(s):
        await s.cluster.create_topic("orders", replication_factor=1)
        for broker in (1, 2, 3):
            await s.cluster.reassign("orders", 0, [broker])
            assert s.cluster.describe("orders", 0).replicas == (broker,)
        await s.cluster.delete_topic("orders")
        await s.cluster.create_topic("orders")
        await s.cluster.move_leader("orders", 0, 2)
        assert s.cluster.leader("orders", 0) == 2

    assert sim.run(scenario, seed=1, config={METADATA: 700}).error is None
