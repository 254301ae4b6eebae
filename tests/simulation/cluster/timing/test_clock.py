"""Advances of the clock in virtual time, over a simulated network and unmodified aiokafka."""

import pytest
from aiokafka import AIOKafkaConsumer

from minikafka import sim
from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.core.groups.state.classic_group import ClassicGroup, GroupState

CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
SESSION_S = 30


async def read(bootstrap: str, name: str) -> None:
    """Read as a member of group `g`, until the process ends."""
    consumer = AIOKafkaConsumer(
        "orders", bootstrap_servers=bootstrap, group_id="g", client_id=name, session_timeout_ms=SESSION_S * 1000
    )
    async with consumer:
        async for _ in consumer:
            continue


def group(s: sim.Simulation) -> ClassicGroup | None:
    """Return the group, as its coordinator has it."""
    leader = s.cluster.leader(OFFSETS_TOPIC, 0)
    assert leader is not None
    found = s.invariants.model.brokers[leader].groups.runner_for_partition(0)
    return found.coordinator.classic_group("g")


def members(s: sim.Simulation) -> list[str]:
    """Return the client ids of the members of a stable group."""
    found = group(s)
    if found is None or found.state is not GroupState.STABLE:
        return []
    return sorted(member.client_id for member in found.members.values())


def epochs(s: sim.Simulation) -> list[int]:
    """Return the leader epochs of the topic."""
    return [each.leader_epoch for each in s.cluster.overview().topics["orders"].partitions]


@pytest.mark.wide
@pytest.mark.parametrize("seed", range(5))
def test_clock_advance_expires_dead_members_and_old_records_but_keeps_leaders(seed: int) -> None:

    async def scenario(s: sim.Simulation) -> None:
        for name in ("first", "second"):
            s.host(name).start(lambda name=name: read(s.bootstrap_servers, name))  # type: ignore[misc]
        await s.wait_until(lambda: bool(s.cluster.overview().topics.get(OFFSETS_TOPIC)))
        await s.wait_until(lambda: members(s) == ["first", "second"])
        await s.cluster.client().produce("orders", 0, [b"old"])
        before = epochs(s)
        await s.cluster.clock.advance(SESSION_S + 1)
        assert members(s) == ["first", "second"]
        s.host("first").crash()
        await s.sleep(0.1)
        await s.cluster.clock.advance(days=7)
        found = group(s)
        assert found is not None
        assert [each.client_id for each in found.members.values()] == ["second"]
        assert s.cluster.records("orders") == []
        assert epochs(s) == before
        await s.wait_until(lambda: members(s) == ["second"])

    result = sim.run(scenario, seed=seed, topics={"orders": 2}, config=CONFIG)
    assert result.error is None, result.text()
