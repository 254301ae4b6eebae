"""Violations of the invariants on a cluster's recovery after the faults stop."""

import asyncio
import dataclasses
from collections.abc import Callable, Coroutine
from typing import Any

import aiokafka
import pytest
from msgspec.structs import replace

from minikafka.broker.partition import Partition
from minikafka.core.log.log_memory import DamagedRecords
from minikafka.sim.model.log_chains import Entry
from minikafka.sim.rules.convergence import first_unmet_rule
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation
from tests.trials.profiles import PROFILES
from tests.trials.rules.final_checks import (
    STEPS_PER_S_MAX,
    check_disks_repaired,
    check_idle_callback_rate,
    check_replicas_equal,
)
from tests.trials.trial import Trial, draw_trial

CONFIG = {"broker.session.timeout.ms": 2_000, "broker.heartbeat.interval.ms": 500}


def found(scenario: Callable[[Simulation], Coroutine[Any, Any, Any]]) -> Any:
    """Run a scenario on a healthy cluster, and return its result."""

    async def whole(s: Simulation) -> Any:
        await s.cluster.client().produce("t", 0, [b"x"])
        await s.converged()
        return await scenario(s)

    result = run(whole, seed=1, topics={"t": 1}, config=CONFIG, keep_trace=False)
    if result.error is not None:
        raise result.error
    return result.value


def name(unmet_or_none: tuple[str, str] | None) -> str | None:
    """Return the rule alone."""
    return None if unmet_or_none is None else unmet_or_none[0]


def hosted(s: Simulation, broker: int) -> Partition:
    """Return a broker's replica."""
    partition = s.invariants.model.brokers[broker].replicas.partition(("t", 0))
    assert partition is not None
    return partition


def change(s: Simulation, **fields: Any) -> None:
    """Pretend that the controller has recorded something else of the partition."""
    image = s.invariants.model.image
    assert image is not None
    topic = image.topics["t"]
    changed = replace(topic, partitions=(replace(topic.partitions[0], **fields),))
    s.invariants.model.image = replace(image, topics={"t": changed})


def test_healthy_cluster_meets_all_convergence_conditions() -> None:
    async def scenario(s: Simulation) -> Any:
        return first_unmet_rule(s), check_replicas_equal(s)

    assert found(scenario) == (None, None)


@pytest.mark.long
def test_crashed_broker_that_is_expected_to_be_up_is_reported_as_violation_l2() -> None:
    async def scenario(s: Simulation) -> Any:
        s.broker(2).crash("kill")
        at_once = name(first_unmet_rule(s, [1, 3]))
        await s.sleep(8)
        seen = name(first_unmet_rule(s)), at_once, first_unmet_rule(s, [1, 3])
        s.broker(2).restart()
        return seen

    assert found(scenario) == ("L2", "L4", None)


@pytest.mark.long
def test_restarted_broker_that_has_not_registered_again_is_reported_as_violation_l2() -> None:
    async def scenario(s: Simulation) -> Any:
        s.broker(2).crash("kill")
        s.broker(2).restart()
        at_once = name(first_unmet_rule(s))
        await s.wait_until(lambda: s.broker(2).running)
        booted = name(first_unmet_rule(s))
        await s.converged()
        return at_once, booted

    assert found(scenario) == ("L2", "L2")


def test_replica_that_keeps_a_deleted_segment_is_reported_as_violation_l13() -> None:
    async def scenario(s: Simulation) -> Any:
        log = hosted(s, 2).log
        log.log_start_offset = log.log_end_offset
        return name(first_unmet_rule(s))

    assert found(scenario) == "L13"


def test_controller_that_is_not_yet_stable_after_faults_end_is_reported_as_violation_l1() -> None:
    """L1 requires a stable controller."""

    async def scenario(s: Simulation) -> Any:
        s.invariants.model.controller_since_ms = int(s.now * 1000)
        return name(first_unmet_rule(s))

    assert found(scenario) == "L1"


def _changed(**fields: Any) -> str | None:
    """Return what is unmet where the controller has recorded something else."""

    async def scenario(s: Simulation) -> Any:
        change(s, **fields)
        return name(first_unmet_rule(s))

    unmet_rule: str | None = found(scenario)
    return unmet_rule


@pytest.mark.long
def test_partition_without_a_leader_is_reported_as_violation_l3() -> None:
    assert _changed(leader=-1) == "L3"


@pytest.mark.long
def test_replica_that_is_not_in_sync_is_reported_as_violation_l4() -> None:
    assert _changed(isr=(1, 2)) == "L4"


def test_unfinished_reassignment_is_reported_as_violation_l8() -> None:
    assert _changed(adding=(3,)) == "L8"


def test_partition_may_be_leaderless_while_its_last_isr_member_is_down() -> None:
    async def scenario(s: Simulation) -> Any:
        change(s, leader=-1, isr=(2,))
        s.broker(2).crash("kill")
        seen = first_unmet_rule(s, [1, 3])
        s.broker(2).restart()
        return seen

    assert found(scenario) is None


def test_replicas_with_different_bytes_or_epoch_caches_are_reported_as_violation_r21() -> None:
    async def scenario(s: Simulation) -> Any:
        log = hosted(s, 2).log
        batches = log.segments[0].batches
        sound, changed = batches[0], bytearray(batches[0].view)
        changed[-1] ^= 1
        batches[0] = type(sound)(memoryview(changed))
        bytes_differ = name(check_replicas_equal(s))
        batches[0] = sound
        log.epochs.clear()
        log.epochs.assign_epoch_start(5, 0)
        return bytes_differ, name(check_replicas_equal(s))

    assert found(scenario) == ("R21", "R21")


def test_compacted_replicas_may_start_at_different_offsets() -> None:
    """A new leader may not have received the log start offset of its predecessor."""

    async def scenario(s: Simulation) -> Any:
        await s.cluster.create_topic("c", config={"cleanup.policy": "compact,delete"})
        for key in (b"a", b"b"):
            await s.cluster.client().produce("c", 0, [(key, b"x")])
        await s.converged()
        await s.sleep(1)
        follower = min(s.cluster.isr("c", 0) - {s.cluster.leader("c", 0)})
        log = s.invariants.model.brokers[follower].replicas.partition(("c", 0)).log
        log.advance_log_start(1)
        return check_replicas_equal(s)

    assert found(scenario) is None


def test_compacted_replicas_may_differ_only_after_tolerated_data_loss() -> None:
    """One replica has removed the only record of a key."""

    async def scenario(s: Simulation) -> Any:
        await s.cluster.create_topic("c", config={"cleanup.policy": "compact"})
        await s.cluster.client().produce("c", 0, [(b"a", b"x")])
        await s.converged()
        await s.sleep(1)
        log = s.invariants.model.brokers[2].replicas.partition(("c", 0)).log
        log._observer = None  # the rules of compaction would end the run
        log.roll()
        assert log.replace_compacted_segments(log.segments[:1], [])
        s.invariants.model.get_or_create_partition(log).unclean_count = 1  # an election without a loss
        before = name(check_replicas_equal(s))
        s.invariants.model.get_or_create_partition(log).permitted_losses = 1
        return before, check_replicas_equal(s)

    assert found(scenario) == ("R21", None)


def test_replicas_with_different_producer_state_are_reported_as_violation_r21() -> None:
    """A replica with other producer state would, as leader, take a retry for a new batch."""

    async def scenario(s: Simulation) -> Any:
        client = s.cluster.client()
        await client.produce("t", 0, [b"x"], producer_id=1, producer_epoch=0, base_sequence=0)
        await s.converged()
        same = check_replicas_equal(s)
        hosted(s, 2).log.producers.clear()
        return same, name(check_replicas_equal(s))

    assert found(scenario) == (None, "R21")


def test_committed_record_on_no_disk_is_reported_as_violation_r20() -> None:
    async def scenario(s: Simulation) -> Any:
        expected = s.invariants.model.get_or_create_partition(hosted(s, 1).log)
        expected.committed.append(Entry(1, 2, 0, 4711))
        seen = name(check_replicas_equal(s))
        expected.committed.pop()
        return seen

    assert found(scenario) == "R20"


@pytest.mark.long
def test_busy_loop_in_an_idle_cluster_is_reported_as_violation_l9() -> None:
    async def scenario(s: Simulation) -> Any:
        before = s.loop.steps
        await s.sleep(2)
        return check_idle_callback_rate(s, s.loop.steps - before, 2), check_idle_callback_rate(
            s, 2 * 3 * STEPS_PER_S_MAX + 1, 2
        )

    calm, busy = found(scenario)
    assert calm is None
    assert busy is not None


@pytest.mark.long
def test_corruption_missed_at_startup_is_repaired_in_the_background() -> None:
    """Brokers with little memory verify their files after the start, and keep running."""

    async def scenario(s: Simulation) -> None:
        for _ in range(60):
            await s.cluster.client().produce("t", 0, [b"x" * 500])
        await s.sleep(2)
        others = s.cluster.isr("t", 0) - {1, s.cluster.leader("t", 0)}
        follower = s.broker(min(others))
        await follower.stop()
        follower.disk.rot("t-0/00000000000000000000.log", 900, 0)
        follower.restart()
        await s.wait_until(lambda: follower.running)
        assert check_disks_repaired(s) == f"broker {follower.id} has not repaired t-0/{0:020}.log"
        await s.sleep(5)
        assert (check_disks_repaired(s), follower.host.incarnation.number) == (None, 2)

    config = {"log.memory.max.bytes": 2000}
    assert run(scenario, seed=1, topics={"t": 1}, config=config).error is None


def test_simulation_does_not_end_until_a_corrupt_log_segment_is_repaired() -> None:
    """The broker repairs the file that a reader has found damaged."""
    profile = dataclasses.replace(PROFILES["calm"], consumers=0)
    shape = dataclasses.replace(draw_trial(1, profile="calm").shape, topics={"t": 1}, acks=(), racks=None)

    async def scenario(s: Simulation) -> None:
        follower = s.broker(min(s.cluster.isr("t", 0) - {1, s.cluster.leader("t", 0)}))

        async def strike(end_s: float) -> None:
            await s.cluster.create_topic("damaged")
            for _ in range(20):
                await s.cluster.client().produce("damaged", 0, [b"x" * 500])
            follower.disk.rot("damaged-0/00000000000000000000.log", 900, 0)
            living = s.invariants.model.brokers[follower.id].replicas.partition(("damaged", 0))
            assert living is not None
            with pytest.raises(DamagedRecords):
                living.log.concatenated_batch_bytes()

        await Trial(s, profile, shape, 60).run(strike, 1, changes_voters=False)
        assert (check_disks_repaired(s), follower.host.incarnation.number) == (None, 1)

    result = run(scenario, seed=1, topics={"t": 1}, config={"log.memory.max.bytes": 2000})
    assert result.error is None, result.text()


@pytest.mark.parametrize(("stalls", "violations"), [(False, []), (True, ["L4"])])
def test_busy_partition_has_converged_unless_a_follower_stalls(stalls: bool, violations: list[str]) -> None:
    async def write() -> None:
        async with aiokafka.AIOKafkaProducer(acks=1) as producer:
            while True:
                await producer.send_and_wait("t", b"x")
                await asyncio.sleep(0.1)

    async def scenario(s: Simulation) -> None:
        await s.converged()
        s.host("shop").start(write)
        await s.sleep(1)
        if stalls:
            image = s.invariants.model.image
            assert image is not None
            s.broker(image.topics["t"].partitions[0].replicas[-1]).pause()
        await s.converged(1)

    assert run(scenario, seed=1, topics={"t": 1}).violations == violations
