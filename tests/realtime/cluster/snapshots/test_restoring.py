"""A cluster returns to a snapshot: topics, records, configs, and brokers that were down."""

import asyncio

import pytest

from minikafka import AsyncCluster, Cluster, ErrorCode, KafkaError
from minikafka.broker.net.network import Transport
from minikafka.sim import Simulation, run

WRITTEN = 30
"""Records of each writer."""


def values(cluster: AsyncCluster, topic: str) -> list[bytes | None]:
    """Return the values of all records of a topic."""
    return [record.value for record in cluster.records(topic)]


def watermarks(cluster: AsyncCluster) -> set[int]:
    """Return the high watermarks of the replicas of orders-1."""
    states = cluster.describe("orders", 1).replica_states.values()
    return {state.high_watermark for state in states}


@pytest.mark.parametrize("transport", ["memory", "tcp"])
async def test_restore_rolls_back_topics_records_and_configs(transport: Transport) -> None:
    async with AsyncCluster(brokers=3, transport=transport) as cluster:
        await cluster.create_topic("orders", partitions=2, config={"retention.ms": 1_000_000})
        client = cluster.client()
        await client.produce("orders", 1, [b"a", b"b"])
        addresses = cluster.bootstrap_servers
        await cluster.wait_until(lambda: watermarks(cluster) == {2})
        before = cluster.describe("orders", 1)
        snapshot = await cluster.snapshot()
        for _ in range(3):
            await client.produce("orders", 1, [b"c"])
            await cluster.create_topic("payments")
            await cluster.restore(snapshot)
            assert len(cluster.requests) == 0
            assert values(cluster, "orders") == [b"a", b"b"]
            after = cluster.describe("orders", 1)
            assert (after.leader, after.isr) == (before.leader, before.isr)
            assert after.replica_states == before.replica_states
            assert after.leader_epoch > before.leader_epoch
            with pytest.raises(KafkaError) as refused:
                cluster.describe("payments", 0)
            assert refused.value.code is ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        assert cluster.bootstrap_servers == addresses
        assert (await client.produce("orders", 1, [b"d"])).base_offset == 2


async def test_restore_ends_faults_and_leaves_brokers_down_that_were_down() -> None:
    """Brokers run after a restore if they ran at the snapshot; cuts and pauses end."""
    async with AsyncCluster(brokers=3) as cluster:
        await cluster.create_topic("orders")
        await cluster.client().produce("orders", 0, [b"a"])
        await cluster.crash(2)
        snapshot = await cluster.snapshot()
        await cluster.restart(2)
        assert await cluster.add_broker() == 4
        cluster.isolate(1)
        cluster.pause(3)
        cluster.fail_next("Produce", "NOT_LEADER_OR_FOLLOWER")
        await cluster.restore(snapshot)
        assert cluster.brokers == (1, 2, 3)
        assert sorted(cluster._nodes) == [1, 3]
        assert cluster.isr("orders", 0) == {1, 3}
        assert values(cluster, "orders") == [b"a"]
        await cluster.client().produce("orders", 0, [b"b"])
        await cluster.restart(2)
        await cluster.wait_until(lambda: cluster.isr("orders", 0) == {1, 2, 3})
        assert await cluster.add_broker() == 4


async def test_restore_works_while_all_brokers_are_down() -> None:
    """Producer ids and epochs do not repeat, even if every broker has crashed meanwhile."""
    async with AsyncCluster(brokers=3) as cluster:
        await cluster.create_topic("orders")
        snapshot = await cluster.snapshot()
        used = await cluster.client().init_producer_id()
        for broker in cluster.brokers:
            await cluster.crash(broker, "power" if broker == 2 else "kill")
        await cluster.restore(snapshot)
        assert (await cluster.client().init_producer_id()).producer_id > used.producer_id
        await cluster.client().produce("orders", 0, [b"a"])


async def test_restores_at_the_same_time_wait_for_each_other() -> None:
    """Each of them ends and starts all brokers."""
    async with AsyncCluster(brokers=3) as cluster:
        await cluster.create_topic("orders")
        await cluster.client().produce("orders", 0, [b"a"])
        snapshot = await cluster.snapshot()
        await cluster.client().produce("orders", 0, [b"b"])
        await asyncio.gather(*(cluster.restore(snapshot) for _ in range(3)))
        assert values(cluster, "orders") == [b"a"]


async def test_restore_undoes_advances_of_the_clock() -> None:
    """Otherwise the next test would find records and offsets that are days old, and expire."""
    async with AsyncCluster(brokers=1) as cluster:
        await cluster.create_topic("orders", config={"retention.ms": 3_600_000})
        await cluster.client().produce("orders", 0, [b"a"])
        snapshot = await cluster.snapshot()
        await cluster.clock.advance(days=2)
        assert values(cluster, "orders") == []
        await cluster.restore(snapshot)
        await cluster.clock.advance(minutes=10)
        assert values(cluster, "orders") == [b"a"]


async def test_restore_rolls_back_voter_and_disk_changes() -> None:
    async with AsyncCluster(brokers=4) as cluster:
        snapshot = await cluster.snapshot()
        await cluster.add_voter(4)
        await cluster.remove_voter(1)
        await cluster.crash(2)
        cluster.replace_disk(2)
        await cluster.restore(snapshot)
        assert cluster.voters == (1, 2, 3)
        await cluster.create_topic("orders")


@pytest.mark.long
async def test_broker_restarting_during_a_snapshot_rejoins_the_isr_after_the_restore() -> None:
    """It has lost records, and the controller has not registered it again yet."""
    async with AsyncCluster(brokers=3, config={"min.insync.replicas": 2}) as cluster:
        await cluster.create_topic("orders")
        await cluster.client().produce("orders", 0, [b"a"])
        await cluster.crash(1, "power")
        await cluster.restart(1)
        await cluster.restore(await cluster.snapshot())
        await cluster.wait_until(lambda: cluster.isr("orders", 0) == {1, 2, 3})
        assert values(cluster, "orders") == [b"a"]


@pytest.mark.long
def test_simulated_cluster_has_no_snapshots() -> None:
    """A simulation repeats a scenario from its seed instead."""

    async def scenario(simulation: Simulation) -> None:
        await simulation.cluster.snapshot()

    error = run(scenario, seed=1, brokers=1).error
    assert str(error) == "a simulated cluster has no snapshots: run the scenario again"


async def test_snapshot_of_another_cluster_is_refused() -> None:
    """Each cluster restores its own snapshots, even if both have the same seed."""
    async with AsyncCluster(brokers=1, seed=1) as one, AsyncCluster(brokers=1, seed=1) as two:
        snapshot = await one.snapshot()
        with pytest.raises(ValueError, match="another cluster"):
            await two.restore(snapshot)
        await one.restore(snapshot)


async def test_snapshot_needs_a_majority_of_voters() -> None:
    """Without a controller, the metadata of the restored brokers could not change."""
    async with AsyncCluster(brokers=3) as cluster:
        await cluster.crash(1)
        await cluster.crash(2)
        with pytest.raises(RuntimeError, match="only 1 of 3 voters"):
            await cluster.snapshot()
        await cluster.crash(3)
        with pytest.raises(RuntimeError, match="no broker is running"):
            await cluster.snapshot()


def test_synchronous_cluster_restores_a_snapshot() -> None:
    with Cluster(brokers=1) as cluster:
        snapshot = cluster.snapshot()
        cluster.create_topic("orders")
        cluster.restore(snapshot)
        cluster.create_topic("orders")
        with pytest.raises(TypeError, match="must come from snapshot"):
            cluster.restore(None)  # type: ignore[arg-type]


async def test_snapshot_has_every_acknowledged_record() -> None:
    """Producers write meanwhile; all replicas of the restored cluster have the same records."""
    async with AsyncCluster(brokers=3) as cluster:
        await cluster.create_topic("orders", partitions=2)
        acknowledged: dict[bytes, None] = {}

        async def write(name: int) -> None:
            client = cluster.client()
            for number in range(WRITTEN):
                value = b"%d-%d" % (name, number)
                await client.produce("orders", name % 2, [value], acks=1 if name % 3 else -1)
                acknowledged[value] = None

        writers = [asyncio.ensure_future(write(name)) for name in range(6)]
        for count in (20, 60, 100):
            await cluster.wait_until(lambda count=count: len(acknowledged) >= count)
            expected = set(acknowledged)
            snapshot = await cluster.snapshot()
        await asyncio.gather(*writers)
        await cluster.restore(snapshot)
        await cluster.wait_until(
            lambda: all(
                len({cluster.log_bytes(broker, "orders", each) for broker in (1, 2, 3)}) == 1 for each in (0, 1)
            )
        )
        kept = values(cluster, "orders")
        assert len(set(kept)) == len(kept) < 6 * WRITTEN
        assert expected <= set(kept)


@pytest.mark.wide
@pytest.mark.parametrize("keep_clients", [False, True])
async def test_broker_that_was_stopped_before_the_snapshot_starts_after_a_restore(keep_clients, caplog) -> None:
    async with AsyncCluster(3, topics={"orders": 1}) as cluster:
        await cluster.produce("orders", b"tea")
        await cluster.stop(3)
        snapshot = await cluster.snapshot()
        await cluster.produce("orders", b"undone")
        await cluster.restore(snapshot, keep_clients=keep_clients)
        await cluster.restart(3)
        await cluster.wait_in_sync()
        await cluster.stop(1)
        await cluster.produce("orders", b"coffee")
        assert values(cluster, "orders") == [b"tea", b"coffee"]
    assert [record.message for record in caplog.records if record.levelname == "WARNING"] == []
