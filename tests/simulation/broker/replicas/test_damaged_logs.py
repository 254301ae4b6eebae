"""Running brokers repair damaged logs from each other, and report what they cannot repair."""

import logging
from collections.abc import Iterator
from typing import Any

import pytest

from minikafka.core.log.damage.damage_scan import valid_batches
from minikafka.sim.scenario import run
from minikafka.sim.simulation import BrokerHost, Simulation
from minikafka.system import shell_command_to_delete
from tests.trials.rules.final_checks import check_disks_repaired

VALUES = [b"%03d" % number * 100 for number in range(30)]
FILE = f"t-0/{0:020}.log"
SMALL_AND_LARGE = pytest.mark.parametrize("memory", [None, 2000], ids=["read", "unread"])


@pytest.fixture
def said(caplog: pytest.LogCaptureFixture) -> Iterator[pytest.LogCaptureFixture]:
    """The warnings of the brokers."""
    with caplog.at_level(logging.WARNING):
        yield caplog


async def stopped(s: Simulation, replicas: list[int], **config: Any) -> list[BrokerHost]:
    """Fill a topic, and stop its replicas in turn. Broker 1 is the controller, and goes on."""
    await s.cluster.create_topic("t", replication_factor=1, config=config)
    await s.cluster.reassign("t", 0, replicas)
    for value in VALUES:
        await s.cluster.client().produce("t", 0, [(value[:2], value)])
    await s.converged()
    if config:
        await s.cluster.compact("t")
    for each in replicas:
        await s.broker(each).stop()
    return [s.broker(each) for each in replicas]


async def repaired(s: Simulation) -> list[bytes | None]:
    """Wait until no disk is damaged, and return what consumers get."""
    await s.converged()
    for _ in range(20):
        await s.sleep(1 if check_disks_repaired(s) else 0)
    assert check_disks_repaired(s) is None
    assert all(broker.host.incarnation.number <= 2 for broker in s.brokers)
    return [record.value for record in s.cluster.records("t")]


def outcome(scenario: Any, memory: int | None) -> Any:
    """Return what the scenario returns."""
    config = {} if memory is None else {"log.memory.max.bytes": memory}
    result = run(scenario, seed=1, brokers=4, voters=1, config=config, keep_trace=False)
    assert result.error is None, result.text()
    return result.value


@pytest.mark.long
@SMALL_AND_LARGE
@pytest.mark.parametrize("size", [None, 0, 3000])
def test_damaged_last_isr_member_is_repaired_from_its_followers(size: int | None, memory: int | None) -> None:

    async def scenario(s: Simulation) -> list[bytes | None]:
        *others, last = await stopped(s, [2, 3, 4])
        last.disk.rot(FILE, 3000, 0) if size is None else last.disk.cut(FILE, size)
        last.restart()
        await s.wait_until(lambda: s.cluster.leader("t", 0) == last.id)
        await s.sleep(15)
        await s.cluster.client().produce("t", 0, [b"later"])
        for broker in others:
            broker.restart()
        return await repaired(s)

    assert outcome(scenario, memory) == [*VALUES, b"later"]


@pytest.mark.long
@SMALL_AND_LARGE
def test_damage_to_one_partition_log_loses_no_record_of_another_partition(memory: int | None) -> None:
    """The damaged broker stays in the ELR, and leads after the last in-sync replica lost power."""

    async def scenario(s: Simulation) -> list[bytes | None]:
        config = {"min.insync.replicas": 2}
        for topic in ("t", "other"):
            await s.cluster.create_topic(topic, replication_factor=1, config=config)
            await s.cluster.reassign(topic, 0, [2, 3])
            for value in VALUES:
                await s.cluster.client().produce(topic, 0, [value])
        last, damaged = s.broker(2), s.broker(3)
        await damaged.stop()
        damaged.disk.rot(FILE.replace("t-0", "other-0"), damaged.disk.size(FILE) - 1, 0)
        for name in last.disk.list("other-0/"):
            last.disk.fsync(name)
        s.network.partition(last.host, damaged.host)
        damaged.restart()
        await s.wait_until(lambda: damaged.running)
        last.crash("power")
        s.network.heal()
        last.restart()
        return await repaired(s)

    assert outcome(scenario, memory) == VALUES


@pytest.mark.long
@SMALL_AND_LARGE
def test_replicas_that_are_all_damaged_repair_each_other(memory: int | None) -> None:
    """Each batch has one good copy."""

    async def scenario(s: Simulation) -> list[bytes | None]:
        brokers = await stopped(s, [2, 3, 4])
        for index, broker in enumerate(brokers):
            for place in (index, (index + 1) % 3):
                broker.disk.rot(FILE, 1000 + 370 * place, 0)
            broker.restart()
        return await repaired(s)

    assert outcome(scenario, memory) == VALUES


@pytest.mark.wide
@SMALL_AND_LARGE
@pytest.mark.parametrize("position", [7, 15, 70])
def test_corrupt_compacted_log_is_repaired_from_another_replica(position: int, memory: int | None) -> None:
    """The copy has gaps, and a gap can hide a changed offset."""

    async def scenario(s: Simulation) -> list[bytes | None]:
        brokers = await stopped(s, [2, 3], **{"cleanup.policy": "compact"})
        brokers[-1].disk.rot(FILE, position, 5)
        for broker in brokers:
            broker.restart()
        return await repaired(s)

    assert outcome(scenario, memory) == VALUES[9::10]


@pytest.mark.long
@SMALL_AND_LARGE
def test_unrepairable_log_range_is_logged_once_by_leader_and_follower(
    memory: int | None, said: pytest.LogCaptureFixture
) -> None:
    """The leader names the file and the command, and the follower says why it stays behind."""

    async def scenario(s: Simulation) -> None:
        follower, leader = await stopped(s, [2, 3])
        follower.replace_disk()
        leader.disk.rot(FILE, 3000, 0)
        leader.restart()
        follower.restart()
        await s.sleep(60)
        assert s.cluster.isr("t", 0) == {leader.id}

    outcome(scenario, memory)
    [lost] = [line for line in said.messages if "no replica has a copy" in line]
    assert lost.endswith(shell_command_to_delete([f"t-0/{8:020}-{9:020}.damaged"]))
    stuck = [line for line in said.messages if "(CORRUPT_MESSAGE)" in line]
    assert [line.partition(":")[0] for line in stuck] == ["broker 2 cannot follow t-0 from offset 8 on"]


@pytest.mark.long
@pytest.mark.parametrize("position", [90, 20], ids=["records", "header"])
@pytest.mark.parametrize("batches", [(1, 0), (0, 1), (1, 2, 0)])
def test_adjacent_corrupt_batches_of_different_leader_epochs_are_repaired_from_a_replica(
    batches: tuple[int, ...], position: int
) -> None:

    async def scenario(s: Simulation) -> list[bytes | None]:
        await s.cluster.create_topic("t", replication_factor=1)
        await s.cluster.reassign("t", 0, [2, 3])
        for leader, value in zip((2, 3, 2, 3), VALUES, strict=False):
            await s.cluster.move_leader("t", 0, leader)
            await s.cluster.client().produce("t", 0, [value])
        await s.converged()
        damaged = s.broker(2)
        s.network.partition("b2", "b3")
        for number in batches:
            damaged.crash()
            sizes = [batch.size for batch in valid_batches(damaged.disk.content(FILE))]
            damaged.disk.rot(FILE, sum(sizes[:number]) + position, 0)
            damaged.restart()
            await s.sleep(2)
        s.network.heal()
        await s.converged()
        await s.sleep(10)
        assert check_disks_repaired(s) is None
        await s.cluster.move_leader("t", 0, 2)
        return [record.value for record in s.cluster.records("t")]

    assert outcome(scenario, None) == VALUES[:4]


@pytest.mark.long
def test_follower_with_a_damaged_range_and_missing_records_rejoins_the_isr() -> None:
    """It starts from the beginning, so no repair of the hole will ever release it."""

    async def scenario(s: Simulation) -> list[bytes | None]:
        follower, leader = await stopped(s, [2, 3])
        follower.disk.rot(FILE, 3000, 0)
        s.invariants.model.on_disk_restored(follower.id)
        follower.disk.put("t-0/missing-records", b"t-0 has other files")
        await leader.reboot()
        await s.wait_until(lambda: s.cluster.leader("t", 0) == leader.id)
        follower.restart()
        await s.sleep(20)
        assert s.cluster.describe("t", 0).isr == {2, 3}
        return [record.value for record in s.cluster.records("t")]

    assert outcome(scenario, None) == VALUES


@pytest.mark.long
def test_follower_logs_the_committed_offsets_that_it_truncates(said: pytest.LogCaptureFixture) -> None:
    """The last replica in sync has lost its disk, which loses records in Kafka, too."""

    async def scenario(s: Simulation) -> None:
        follower, leader = await stopped(s, [2, 3])
        leader.restart()
        await s.wait_until(lambda: s.cluster.leader("t", 0) == leader.id)
        leader.crash()
        leader.replace_disk()
        leader.restart()
        follower.restart()
        await s.converged()

    outcome(scenario, None)
    assert "removed the committed offsets 0 to 29 of t-0" in said.text


@pytest.mark.long
def test_broker_without_its_metadata_log_refetches_it_and_keeps_its_records() -> None:
    """The advice for a damaged metadata log must not empty the next leader of a partition."""

    async def scenario(s: Simulation) -> list[bytes | None]:
        follower, leader = await stopped(s, [2, 3])
        for name in leader.disk.list("__cluster_metadata-0/"):
            moved = name.replace("__cluster_metadata-0", "metadata.damaged")
            leader.disk.put(moved, leader.disk.content(name))
            leader.disk.lose(name)
        s.invariants.model.quorum_epochs.pop(leader.id, None)
        leader.restart()
        follower.restart()
        return await repaired(s)

    assert outcome(scenario, None) == VALUES
