"""A broker crashes, and restarts with the data that it had written."""

import asyncio
from typing import Any

import pytest

from minikafka import AsyncCluster, ErrorCode, KafkaError
from minikafka.broker.net.network import Transport
from minikafka.cluster.internals import broker_faults_of, brokers_of
from minikafka.core.base.ids import TopicPartition
from minikafka.core.log.clean_shutdown import delete_clean_shutdown_file
from minikafka.faults import Restart
from tests.unit.broker.test_broker_observer import Watched

ORDERS = TopicPartition("orders", 0)
both = pytest.mark.parametrize("transport", ["memory", "tcp"])

# A silent broker is soon noticed; what a test must not wait for is long.
CONFIG: dict[str, Any] = {
    "broker.heartbeat.interval.ms": 40,
    "broker.session.timeout.ms": 600,
    "replica.lag.time.max.ms": 1_000,
    "replica.fetch.wait.max.ms": 100,
    "replica.fetch.backoff.ms": 20,
    "replica.socket.timeout.ms": 30_000,
    "min.insync.replicas": 2,
}
# The seed with which the one partition is led by the broker of that id.
LED_BY = {1: 11, 2: 1, 3: 2}


async def crash(cluster: AsyncCluster, broker: int) -> None:
    """Stop a broker abruptly: close its sockets without notifying the controller."""
    node = cluster._nodes[broker]
    brokers_of(cluster).remove_killed_node(broker)
    node._environment.network.unregister(broker)
    for server in node._servers():
        await server.stop()
    await node.broker.stop()
    # No process that is killed has the time to say that it shut down cleanly.
    delete_clean_shutdown_file(node._environment.storage)


def whole(cluster: AsyncCluster) -> bool:
    """Say whether every broker is alive and in the ISR of orders-0, with the same bytes."""
    nodes = [cluster._nodes[broker].broker for broker in cluster.brokers]
    state = cluster.describe("orders", 0)
    if not all(each.lifecycle.is_unfenced for each in nodes):
        return False
    if state.isr != set(cluster.brokers) or sorted(state.replica_states) != [1, 2, 3]:
        return False
    return len({cluster.log_bytes(broker, "orders", 0) for broker in cluster.brokers}) == 1


def led(cluster: AsyncCluster) -> bool:
    """Say whether the leader of orders-0 knows that it is."""
    leader = cluster.leader("orders", 0)
    if leader not in cluster._nodes:
        return False
    partition = cluster._nodes[leader].broker.replicas.partition(ORDERS)
    return partition is not None and partition.leader is not None


def offset(cluster: AsyncCluster, broker: int) -> int:
    """Return how far a broker has applied the metadata log."""
    return cluster._nodes[broker].broker.image.offset


@pytest.mark.long
@both
@pytest.mark.parametrize("leads", [1, 3])
async def test_metadata_cannot_change_while_the_only_voter_is_down(transport: Transport, leads: int) -> None:
    config = {**CONFIG, "request.timeout.ms": 500}
    cluster = AsyncCluster(config=config, transport=transport, seed=LED_BY[leads], voters=1)
    async with cluster:
        await cluster.create_topic("orders")
        client = cluster.client()
        await client.produce("orders", 0, [b"before"])
        await crash(cluster, 1)
        stood = offset(cluster, 2)
        with pytest.raises(KafkaError):
            await cluster.create_topic("late")
        assert offset(cluster, 2) == offset(cluster, 3) == stood
        await cluster.restart(1)
        await cluster.wait_until(lambda: whole(cluster))
        await cluster.create_topic("late")
        await client.produce("orders", 0, [b"after"])
        await client.produce("late", 0, [b"late"])
        assert [record.value for record in cluster.records("orders")] == [b"before", b"after"]
        assert offset(cluster, 2) > stood


@pytest.mark.long
@both
async def test_another_voter_takes_over_from_a_crashed_controller(transport: Transport) -> None:
    async with AsyncCluster(config=CONFIG, transport=transport, seed=LED_BY[1]) as cluster:
        await cluster.create_topic("orders")
        client = cluster.client()
        await client.produce("orders", 0, [b"before"])
        await crash(cluster, 1)
        await cluster.create_topic("late", replication_factor=2)
        await cluster.wait_until(lambda: led(cluster))
        await client.produce("orders", 0, [b"without it"])
        controllers = [cluster._nodes[broker].broker.metadata.controller_id for broker in (2, 3)]
        assert controllers[0] == controllers[1] != 1
        await cluster.restart(1)
        await cluster.wait_until(lambda: whole(cluster))
        await cluster.wait_until(lambda: offset(cluster, 1) == offset(cluster, 2) == offset(cluster, 3))
        found = [record.value for record in cluster.records("orders")]
        assert found == [b"before", b"without it"]


@pytest.mark.parametrize("close", [False, True])
async def test_pending_produce_fails_when_its_broker_stops(close: bool) -> None:
    async with AsyncCluster(config=CONFIG, seed=LED_BY[2]) as cluster:
        await cluster.create_topic("orders")
        cluster.network.partition([2], [1, 3])
        waiting = asyncio.create_task(cluster.client().produce("orders", 0, [b"a"]))
        await cluster.wait_until(lambda: cluster.describe("orders", 0).replica_states[2].log_end_offset == 1)
        if close:
            node = cluster._nodes[2]
            await node.stop(controlled_shutdown=False)
        else:
            await crash(cluster, 2)
        with pytest.raises(KafkaError) as ended:
            await waiting
        assert ended.value.code == ErrorCode.NETWORK_EXCEPTION
        cluster.network.heal()
        brokers_of(cluster).remove_killed_node(2)


async def test_restarted_broker_does_not_lead_in_a_stale_epoch() -> None:
    """The metadata still names it as the leader until it registers again."""
    hosting = Watched()
    async with AsyncCluster(config=CONFIG, hosting=hosting, seed=LED_BY[2]) as cluster:
        await cluster.create_topic("orders")
        await crash(cluster, 2)
        listener = hosting.listeners[2]
        assert [told[0].topic_partition for told in listener.of("on_leadership_gained")] == [ORDERS]
        listener.heard.clear()
        await broker_faults_of(cluster).start_process(Restart(2))
        assert cluster.leader("orders", 0) == 2, "nobody has missed it yet"
        await cluster.wait_until(lambda: whole(cluster))
        assert listener.of("on_leadership_gained") == []
