"""Faults of brokers on real sockets: what clients, other brokers and disks see of each."""

import asyncio
from typing import Any

import pytest

import minikafka
from minikafka import AsyncCluster, ErrorCode, KafkaError
from minikafka.broker.net.network import Transport
from minikafka.cluster.views.partition_state import ReplicaState
from tests.support.patience import PATIENCE_S

CONFIG: dict[str, Any] = {
    "broker.heartbeat.interval.ms": 40,
    "broker.session.timeout.ms": 600,
    "replica.lag.time.max.ms": 1_000,
    "replica.fetch.wait.max.ms": 100,
    "replica.fetch.backoff.ms": 20,
    "replica.socket.timeout.ms": 1_000,
    "request.timeout.ms": 1_000,
    "min.insync.replicas": 2,
}
FULL = {1, 2, 3}
LED_BY_2 = 1
"""The seed with which the one partition is led by broker 2."""
API_VERSIONS = b"\0\0\0\x0a\0\x12\0\0\0\0\0\x07\xff\xff"

both = pytest.mark.parametrize("transport", ["memory", "tcp"])


def cluster_of(transport: Transport, **config: Any) -> AsyncCluster:
    """Return a cluster of three, whose partition orders-0 will be led by broker 2."""
    return AsyncCluster(config={**CONFIG, **config}, transport=transport, seed=LED_BY_2)


def whole(cluster: AsyncCluster) -> bool:
    """Say whether all replicas of orders-0 are in sync and equal."""
    state = cluster.describe("orders", 0)
    ends = {replica.log_end_offset for replica in state.replica_states.values()}
    return state.isr == FULL and len(state.replica_states) == 3 and len(ends) == 1


async def connected(cluster: AsyncCluster, broker: int) -> tuple[Any, asyncio.StreamWriter]:
    """Return a client's connection over which one request was answered."""
    host, _, port = cluster.bootstrap_servers.split(",")[broker - 1].partition(":")
    reader, writer = await asyncio.open_connection(host, int(port))
    writer.write(API_VERSIONS)
    size = await reader.readexactly(4)
    await reader.readexactly(int.from_bytes(size))
    return reader, writer


@both
async def test_unflushed_records_survive_a_kill_but_not_a_power_loss(transport: Transport) -> None:
    for mode in ("kill", "power"):
        async with cluster_of(transport, **{"broker.session.timeout.ms": 60_000}) as cluster:
            await cluster.create_topic("orders")
            cluster.network.partition([2], [1, 3])
            client = cluster.client()
            for value in (b"first", b"second"):
                await client.produce("orders", 0, [value], acks=1)
            await cluster.crash(2, mode)  # type: ignore[arg-type]
            await cluster.restart(2)
            storage = cluster._nodes[2]._environment.storage
            kept = storage.size("orders-0/00000000000000000000.log")
            assert (kept > 0) == (mode == "kill")


@pytest.mark.long
@both
async def test_flushed_records_survive_a_power_loss_of_all_brokers(transport: Transport) -> None:
    """`flush.messages=1` keeps what Kafka's default loses if all replicas lose power at once."""
    async with cluster_of(transport) as cluster:
        await cluster.create_topic("orders")
        await cluster.create_topic("payments", config={"flush.messages": 1})
        client = cluster.client()
        for topic in ("orders", "payments"):
            await client.produce(topic, 0, [b"acknowledged"])
        for broker in (1, 2, 3):
            await cluster.crash(broker, "power")
        for broker in (1, 2, 3):
            await cluster.restart(broker)
        for topic in ("orders", "payments"):
            await cluster.wait_in_sync(topic)
        assert [record.value for record in cluster.records("payments", 0)] == [b"acknowledged"]
        assert cluster.records("orders", 0) == []


@pytest.mark.long
async def test_logs_are_flushed_after_flush_ms() -> None:
    """With Kafka's defaults, brokers check the time of the last flush once, 30 s after their start."""
    async with cluster_of("memory") as cluster:
        await cluster.create_topic("orders")
        await cluster.create_topic("payments", config={"flush.ms": 1000})
        client = cluster.client()
        for value in (b"before the check", b"after it"):
            for topic in ("orders", "payments"):
                await client.produce(topic, 0, [value])
            await cluster.clock.advance(31)
        for broker in (1, 2, 3):
            await cluster.crash(broker, "power")
        for broker in (1, 2, 3):
            await cluster.restart(broker)
        for topic in ("orders", "payments"):
            await cluster.wait_in_sync(topic)
        kept = [record.value for record in cluster.records("payments", 0)]
        assert kept == [b"before the check"]
        assert cluster.records("orders", 0) == []


@pytest.mark.long
async def test_kill_resets_connections_but_power_loss_leaves_them_hanging() -> None:
    async with cluster_of("tcp") as cluster:
        killed, first = await connected(cluster, 3)
        await cluster.crash(3)
        with pytest.raises(ConnectionResetError):
            await killed.read(1)
        first.close()
        await cluster.restart(3)
        await cluster._nodes[3].wait_until_ready(asyncio.get_running_loop().time() + PATIENCE_S)
        dark, second = await connected(cluster, 3)
        await cluster.crash(3, "power")
        second.write(API_VERSIONS)
        read = asyncio.create_task(dark.read(1))
        await cluster.wait_until(lambda: not cluster._view.image().is_broker_active(3))
        assert not read.done()
        await cluster.restart(3)
        with pytest.raises(ConnectionResetError):
            await read
        second.close()


@pytest.mark.wide
@both
async def test_paused_broker_responds_only_after_it_resumes(transport: Transport) -> None:
    async with cluster_of(transport) as cluster:
        await cluster.create_topic("orders")
        reader, writer = await connected(cluster, 2)
        cluster.pause(2)
        cluster.pause(2)
        writer.write(API_VERSIONS)
        answer = asyncio.create_task(reader.readexactly(8))
        waiting = asyncio.create_task(cluster.client().produce("orders", 0, [b"late"]))
        await cluster.wait_until(lambda: cluster.leader("orders", 0) in (1, 3))
        assert not answer.done()
        assert not waiting.done()
        cluster.resume(2)
        assert (await answer)[4:] == b"\0\0\0\x07"
        with pytest.raises(KafkaError) as refused:
            await waiting
        assert refused.value.code in (
            ErrorCode.NOT_LEADER_OR_FOLLOWER,
            ErrorCode.REQUEST_TIMED_OUT,
            ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
        )
        await cluster.wait_until(lambda: whole(cluster))
        writer.close()


async def test_isolated_controller_is_replaced_and_stays_replaced_after_heal() -> None:
    async with cluster_of("memory") as cluster:
        first = cluster.controller()
        assert first is not None
        cluster.isolate(first)
        await cluster.wait_until(lambda: cluster.controller() not in (None, first))
        second = cluster.controller()
        cluster.network.heal()
        metadata = cluster._nodes[first].broker.metadata
        await cluster.wait_until(lambda: metadata.controller_id == second)
        assert cluster.controller() == second


async def test_broker_faults_reject_an_unknown_broker_wrong_state_or_bad_crash_mode() -> None:
    async with cluster_of("memory") as cluster:
        await cluster.crash(3, "power")
        with pytest.raises(RuntimeError, match="broker 3 is not running"):
            await cluster.crash(3)
        with pytest.raises(RuntimeError, match="there is no broker 9"):
            cluster.pause(9)
        with pytest.raises(RuntimeError, match="broker 2"):
            await cluster.restart(2)
        with pytest.raises(ValueError, match="not 'flood'"):
            await cluster.crash(2, "flood")  # type: ignore[arg-type]
        cluster.pause(2)


@pytest.mark.long
def test_synchronous_cluster_has_the_same_faults() -> None:
    """By the cluster and by the broker: stopped, crashed, without power, paused, isolated."""
    with minikafka.Cluster(config=CONFIG, transport="tcp", seed=LED_BY_2) as cluster:
        cluster.create_topic("orders")
        leader = cluster.leader("orders", 0)
        assert leader == 2
        broker = cluster.broker(leader)
        for end in (broker.crash, lambda: broker.crash("power"), broker.stop):
            end()
            cluster.wait_until(lambda: 2 not in cluster.isr("orders", 0))
            broker.restart()
            cluster.wait_until(lambda: cluster.isr("orders", 0) == FULL)
        broker.pause()
        cluster.wait_until(lambda: 2 not in cluster.isr("orders", 0))
        broker.resume()
        cluster.wait_until(lambda: cluster.isr("orders", 0) == FULL)
        cluster.isolate(3)
        cluster.wait_until(lambda: 3 not in cluster.isr("orders", 0))
        cluster.network.heal()
        cluster.wait_until(lambda: cluster.isr("orders", 0) == FULL)


@pytest.mark.parametrize("transport", ["memory", "tcp"])
async def test_resumed_follower_appends_a_fetch_response_sent_before_its_leader_crashed(transport: Transport) -> None:
    """On Kafka the response waits in the follower's socket, in front of the connection's end."""
    patient = {"replica.fetch.wait.max.ms": 20_000, "replica.socket.timeout.ms": 60_000}
    async with AsyncCluster(3, patient, transport=transport, defaults="kafka") as cluster:
        await cluster.create_topic("orders")
        await cluster.produce("orders", [b"first"])
        leader = cluster.leader("orders", 0)
        follower = next(each for each in cluster.brokers if each != leader)

        def state() -> ReplicaState:
            return cluster.describe("orders", 0).replica_states[follower]

        async def settle() -> None:
            for _ in range(100):
                await asyncio.sleep(0.001)

        await cluster.wait_until(lambda: state().log_end_offset == 1)
        await settle()  # the follower's next fetch waits at the leader
        cluster.pause(follower)
        await cluster.client().produce("orders", 0, [b"second"], acks=1)
        await settle()
        await cluster.crash(leader)
        await settle()
        assert state().log_end_offset == 1
        cluster.resume(follower)
        await cluster.wait_until(lambda: state().log_end_offset == 2)
