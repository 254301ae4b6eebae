"""A test chooses the leader of a partition, and the coordinator of a group or transaction."""

import asyncio

import pytest

from minikafka import AsyncCluster, KafkaError, sim
from minikafka.cli import main
from minikafka.http.server import HttpServer

pytestmark = pytest.mark.realtime


async def found_by_clients(cluster, key, key_type):
    """Return the coordinator that FindCoordinator names."""
    request = {"key": key, "key_type": key_type}
    return (await cluster.client().call(1, "FindCoordinator", 3, request)).node_id


async def chooses(cluster):
    """Each broker leads and coordinates in turn, also one without a replica; no record is lost."""
    await cluster.create_topic("orders", replication_factor=2)
    for count, broker in enumerate((*cluster.brokers, cluster.brokers[-1]), 1):
        await cluster.move_leader("orders", 0, broker)
        await cluster.produce("orders", count)
        state = cluster.describe("orders", 0)
        assert (state.leader, len(state.replicas)) == (broker, 2)
        assert len(cluster.records("orders")) == count
        await cluster.move_coordinator(group="billing", to=broker)
        await cluster.move_coordinator(transactional_id="pay", to=broker)
        assert await cluster.coordinator(group="billing") == broker
        assert await cluster.coordinator(transactional_id="pay") == broker
        assert await found_by_clients(cluster, "billing", 0) == broker
        assert await found_by_clients(cluster, "pay", 1) == broker


@pytest.mark.long
async def test_leader_and_coordinators_can_be_moved_to_any_running_broker():
    async with AsyncCluster(4) as cluster:
        await chooses(cluster)
        await cluster.crash(4)
        with pytest.raises(RuntimeError, match="broker 4 is not running"):
            await cluster.move_leader("orders", 0, 4)
        with pytest.raises(ValueError, match="either a group or a transactional_id"):
            await cluster.coordinator()


@pytest.mark.long
@pytest.mark.parametrize("seed", range(2))
def test_leader_and_coordinators_can_be_moved_over_slow_simulated_links(seed):

    async def scenario(s):
        s.cluster.network.set_link([1, 2], [3, 4], latency=(0.01, 0.2))
        await chooses(s.cluster)

    assert sim.run(scenario, seed=seed, brokers=4).error is None


async def test_move_leader_and_move_coordinator_commands_work_over_http(capsys):
    async with AsyncCluster(2) as cluster, HttpServer(cluster, port=0) as server:
        await cluster.create_topic("orders")

        async def command(words):
            return await asyncio.to_thread(main, [*words.split(), "--http", server.url])

        for broker in (1, 2):
            assert await command(f"move-leader orders 0 {broker}") == 0
            assert await command(f"move-coordinator {broker} --group billing") == 0
            assert cluster.leader("orders", 0) == await cluster.coordinator(group="billing") == broker
        assert await command("move-leader order 0 1") == 1
        assert "UNKNOWN_TOPIC_OR_PARTITION" in capsys.readouterr().err


async def test_preferred_election_returns_the_leadership_to_the_first_replica():
    async with AsyncCluster(topics=["orders"]) as cluster:
        preferred = cluster.leader("orders", 0)
        await cluster.stop(preferred)
        with pytest.raises(KafkaError, match="PREFERRED_LEADER_NOT_AVAILABLE"):
            await cluster.elect_leader("orders", 0)
        await cluster.restart(preferred)
        await cluster.wait_in_sync("orders")
        assert cluster.leader("orders", 0) != preferred

        assert await cluster.elect_leader("orders", 0) == preferred
        await cluster.produce("orders", "tea")
        assert await cluster.elect_leader("orders", 0) == preferred  # it needs no election


async def elect_uncleanly(cluster):
    await cluster.create_topic("orders")
    leader, follower = cluster.describe("orders", 0).replicas
    await cluster.produce("orders", "kept")
    cluster.network.partition(leader, follower)
    await cluster.stop(follower)
    await cluster.produce("orders", "lost")
    await cluster.restart(follower)
    await cluster.crash(leader)

    assert await cluster.elect_leader("orders", 0, unclean=True) == follower
    await cluster.produce("orders", "new")
    assert [record.value for record in cluster.records("orders")] == [b"kept", b"new"]


async def test_unclean_election_right_after_a_crash_elects_a_replica_that_lacks_records():
    async with AsyncCluster(2, controllers=1) as cluster:
        await elect_uncleanly(cluster)


@pytest.mark.long
def test_unclean_election_can_be_requested_in_a_simulation():
    assert sim.run(lambda s: elect_uncleanly(s.cluster), seed=1, brokers=2, controllers=1).error is None
