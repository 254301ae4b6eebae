"""A broker whose disk has lost a file of a log copies the records before it leads again."""

import pytest

from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation

VALUES = [b"%03d" % number * 30 for number in range(8)]


async def stopped_without(s: Simulation, files: list[int], policy: str, replicas: int = 3, *, clean: bool = True):
    """Write one file for each value, stop the leader, and delete some of its files."""
    config = {"internal.segment.bytes": 200, "cleanup.policy": policy, "min.insync.replicas": 2}
    await s.cluster.create_topic("t", replication_factor=replicas, config=config)
    for value in (b"replaced" * 10, *VALUES) if policy == "compact" else VALUES:
        key = value[:3] if value in VALUES else b"000"
        await s.cluster.client().produce("t", 0, [(key, value)])
    if policy == "compact":
        await s.sleep(1)
        await s.cluster.compact("t")
    broker = s.broker(s.cluster.leader("t", 0))
    if clean:
        await broker.stop()
    else:
        broker.crash()
    names = [name for name in broker.disk.list("t-0/") if name.endswith(".log")]
    for index in files:
        broker.disk.lose(names[index])
    s.invariants.model.on_disk_damaged(broker.id)
    return broker


async def values_on(s: Simulation, broker) -> list[bytes]:
    """Make the broker the only replica, and return what consumers get."""
    await s.converged()
    await s.cluster.reassign("t", 0, [broker.id])
    assert all("missing" not in name for name in broker.disk.list("t-0/"))
    return [record.value for record in s.cluster.records("t")]


def outcome(scenario):
    """Return what the scenario returns."""
    result = run(scenario, seed=1, keep_trace=False)
    assert result.error is None, result.text()
    return result.value


@pytest.mark.long
@pytest.mark.parametrize("policy", ["delete", "compact"])
@pytest.mark.parametrize("files", [[0], [3], [0, -1], [3, -2, -1]], ids=str)
def test_follower_refetches_missing_segments(files: list[int], policy: str) -> None:
    """The log end offset may be unchanged, so it does not reveal the loss."""

    async def scenario(s: Simulation) -> list[bytes]:
        broker = await stopped_without(s, files, policy)
        broker.restart()
        return await values_on(s, broker)

    assert outcome(scenario) == VALUES


@pytest.mark.long
def test_follower_refetches_missing_segments_after_a_second_restart() -> None:
    """Only the first start can compare the log with what it was."""

    async def scenario(s: Simulation) -> list[bytes]:
        broker = await stopped_without(s, [0], "delete")
        s.network.partition(broker.host, [other.host for other in s.brokers])
        broker.restart()
        await s.sleep(1)
        broker.crash("power")
        s.network.heal()
        broker.restart()
        return await values_on(s, broker)

    assert outcome(scenario) == VALUES


@pytest.mark.long
def test_killed_broker_refetches_its_missing_first_segment_on_restart() -> None:
    """It has no record of a clean shutdown, but the stored log start offset."""

    async def scenario(s: Simulation) -> list[bytes]:
        broker = await stopped_without(s, [0], "delete", clean=False)
        broker.restart()
        return await values_on(s, broker)

    assert outcome(scenario) == VALUES


def test_sole_replica_that_loses_its_first_segment_keeps_the_later_ones() -> None:

    async def scenario(s: Simulation) -> list[bytes]:
        broker = await stopped_without(s, [0], "delete", replicas=1)
        broker.restart()
        return await values_on(s, broker)

    assert outcome(scenario) == VALUES[1:]


@pytest.mark.long
def test_follower_replicates_uncommitted_records_after_the_leader_loses_a_segment() -> None:
    """The committed log has no hash for the offset at which the leader's log now starts."""

    async def scenario(s: Simulation) -> list[bytes]:
        config = {"internal.segment.bytes": 200, "unclean.leader.election.enable": True}
        await s.cluster.create_topic("t", replication_factor=2, config=config)
        leader = s.broker(s.cluster.leader("t", 0))
        [follower] = [s.broker(each) for each in s.cluster.isr("t", 0) - {leader.id}]
        follower.crash()
        for value in VALUES[:3]:
            await s.cluster.client().produce("t", 0, [value], acks=1)
        leader.crash()
        leader.disk.lose(f"t-0/{0:020}.log")
        leader.restart()
        await s.sleep(30)
        follower.restart()
        return await values_on(s, follower)

    assert outcome(scenario) == VALUES[1:3]
