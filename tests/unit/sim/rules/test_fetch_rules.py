"""Violations of the invariants on Fetch and ListOffsets responses."""

from collections.abc import Callable

import pytest

from minikafka.broker.partition import Partition
from minikafka.broker.replicas.record_deletion import delete_records
from minikafka.core.wire.fetch import FetchPartition
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.rules.invariants import ResponseEvent
from minikafka.sim.simulation import Simulation
from tests.support.rule_runs import broken, led


async def produced(simulation: Simulation) -> Partition:
    """Produce a record, let all have it, and return the leader's partition."""
    await simulation.cluster.client().produce("t", 0, [b"x"])
    await simulation.sleep(2)
    return led(simulation)


def before_answers(simulation: Simulation, change: Callable[[ResponseEvent], None]) -> None:
    """Have something happen before the rules look at an answer."""
    simulation.invariants.hooks["answered"].insert(0, ("none", change))  # type: ignore[arg-type]


def test_normal_list_offsets_and_fetch_responses_violate_no_invariant() -> None:
    async def scenario(s: Simulation) -> None:
        await produced(s)
        for _ in range(2):
            await s.cluster.client().list_offsets("t", 0, -1)
            await s.cluster.client().fetch("t", 0, 0)

    assert broken(scenario) is None


def test_decreasing_latest_offset_is_reported_as_violation_r8() -> None:
    async def scenario(s: Simulation) -> None:
        partition = await produced(s)
        s.invariants.model.get_or_create_partition(partition.log).latest[0] = 9
        await s.cluster.client().list_offsets("t", 0, -1)

    assert broken(scenario) == "R8"


def test_latest_offset_below_the_leader_epoch_start_offset_is_reported_as_violation_r8() -> None:
    """A new leader does not know yet what was committed before it (KIP-207)."""

    async def scenario(s: Simulation) -> None:
        partition = await produced(s)
        assert partition.leader is not None

        def begin_later(answer: ResponseEvent) -> None:
            if answer.api_key == ApiKey.LIST_OFFSETS:
                assert partition.leader is not None
                partition.leader.leader_epoch_start_offset = 5

        before_answers(s, begin_later)
        await s.cluster.client().list_offsets("t", 0, -1)

    assert broken(scenario) == "R8"


@pytest.mark.parametrize("field", ["current_leader_epoch", "last_fetched_epoch"])
def test_records_sent_to_a_follower_with_a_wrong_epoch_are_reported_as_violation_r16(field: str) -> None:
    async def scenario(s: Simulation) -> None:
        await produced(s)

        def pretend(event: object) -> None:
            for asked in s.invariants.model.asked.values():
                for partition in asked.partitions.values():
                    assert isinstance(partition, FetchPartition)
                    setattr(partition, field, 7)

        s.invariants.hooks["appended"].insert(0, ("none", pretend))  # type: ignore[arg-type]
        await s.cluster.client().produce("t", 0, [b"y"])
        await s.sleep(2)

    assert broken(scenario) == "R16"


def test_follower_at_the_log_start_may_fetch_with_a_last_epoch_unknown_to_the_leader() -> None:
    """A follower may have led in an epoch in which nobody wrote, which its leader has forgotten."""

    async def scenario(s: Simulation) -> None:
        partition = await produced(s)
        leader = s.cluster.leader("t", 0)
        assert leader is not None
        replicas = s.invariants.model.brokers[leader].replicas
        delete_records(replicas, partition.topic_partition, -1, 1 << 62)
        await s.sleep(2)
        assert partition.log.log_start_offset == 1

        def pretend(event: object) -> None:
            for asked in s.invariants.model.asked.values():
                for fetched in asked.partitions.values():
                    fetched.last_fetched_epoch = 7

        s.invariants.hooks["appended"].insert(0, ("none", pretend))  # type: ignore[arg-type]
        await s.cluster.client().produce("t", 0, [b"y"])
        await s.sleep(2)

    assert broken(scenario) is None


@pytest.mark.long
def test_response_in_the_wrong_leader_epoch_is_reported_as_violation_w3() -> None:
    async def scenario(s: Simulation) -> None:
        partition = await produced(s)
        assert partition.leader is not None
        partition.leader.leader_epoch += 1
        await s.cluster.client().fetch("t", 0, 0)

    assert broken(scenario) == "W3"
