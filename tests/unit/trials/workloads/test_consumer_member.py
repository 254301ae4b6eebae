"""A trial's own members of the consumer protocol."""

from collections.abc import Callable
from typing import Any

import pytest

from minikafka.core.wire.versions import ApiKey
from minikafka.sim.rules.invariants import ResponseEvent
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation
from tests.trials.profiles import CONSUMER_TIMES, GroupPlan
from tests.trials.workloads.group_workload import GroupWorkload

CONFIG = {"offsets.topic.num.partitions": 1, **CONSUMER_TIMES}
RECORDS = 12


def plan(members: int, *, static: bool = False) -> GroupPlan:
    """Return a group of so many members."""
    return GroupPlan("g0", members, "uniform", True, static, 3_000, "consumer")


async def produce(simulation: Simulation) -> None:
    """Write some records into each partition."""
    for number in range(RECORDS):
        await simulation.cluster.client().produce("t", number % 3, [b"%d" % number])


@pytest.mark.long
@pytest.mark.parametrize("static", [False, True])
def test_members_share_all_partitions_and_commit_what_they_read(static: bool) -> None:
    """The group processes every record, even after a member was killed and restarted."""

    async def scenario(simulation: Simulation) -> GroupWorkload:
        await produce(simulation)
        groups = GroupWorkload(simulation, {"t": 3}, (plan(2, static=static),), 0)
        groups.start()
        await groups.wait_until_converged(60)
        host = simulation.host("member-g0-0")
        host.crash()
        await produce(simulation)
        host.restart()
        await groups.wait_until_converged(60)
        groups.stop()
        return groups

    result = run(scenario, seed=1, topics={"t": 3}, config=CONFIG, keep_trace=False)
    assert result.error is None, result.text()
    values = {value for _, _, value in result.value.processed["g0"]}
    assert values == {b"%d" % number for number in range(RECORDS)}


@pytest.mark.parametrize(("ahead_s", "state"), [(20, "Stable"), (31_536_000, "Assigning")])
def test_group_stays_in_assigning_state_only_if_the_broker_clock_jumps_far_back(ahead_s, state) -> None:
    """The assignment interval counts from the stored time, as in Kafka."""

    async def scenario(simulation: Simulation) -> str:
        simulation.broker(1).clock_skew(ahead_s)
        groups = GroupWorkload(simulation, {"t": 3}, (plan(1),), 0)
        groups.start()
        await groups.wait_until_converged(60)
        simulation.broker(1).clock_skew(0)
        host = simulation.host("member-g0-0")
        host.crash()
        host.restart()
        await produce(simulation)
        await groups.wait_until_converged(60)
        assert groups.find_skipped_record() is None
        groups.stop()
        return simulation.cluster.group("g0").state

    result = run(scenario, seed=1, brokers=1, topics={"t": 3}, config=CONFIG, keep_trace=False)
    assert result.error is None, result.text()
    assert result.value == state


def _heartbeats(act: Callable[[Simulation, GroupWorkload], Any]) -> list[tuple[int, Any, Any]]:
    """Return the epoch, owned partitions and error code of each heartbeat of two members."""
    seen: list[tuple[int, Any, Any]] = []

    async def scenario(simulation: Simulation) -> None:
        def hear(answer: ResponseEvent) -> None:
            if answer.api_key == ApiKey.CONSUMER_GROUP_HEARTBEAT:
                request = answer.request
                code = int(answer.response.get("error_code", 0))
                seen.append((request.member_epoch, request.topic_partitions, code))

        simulation.invariants.on_answer.append(hear)
        groups = GroupWorkload(simulation, {"t": 3}, (plan(2),), 0)
        groups.start()
        await groups.wait_until_converged(60)
        await simulation.sleep(3)  # until all is said
        seen.clear()
        await act(simulation, groups)
        await groups.wait_until_converged(60)
        groups.stop()

    result = run(scenario, seed=1, topics={"t": 3}, config=CONFIG, keep_trace=False)
    assert result.error is None, result.text()
    return seen


@pytest.mark.long
def test_stable_member_omits_unchanged_partitions_from_heartbeats() -> None:
    async def act(simulation: Simulation, groups: GroupWorkload) -> None:
        await simulation.sleep(5)

    seen = _heartbeats(act)
    assert len(seen) >= 6
    assert [(owned, code) for _, owned, code in seen] == [(None, 0)] * len(seen)


@pytest.mark.long
def test_evicted_member_rejoins_with_epoch_0_and_no_partitions() -> None:
    async def act(simulation: Simulation, groups: GroupWorkload) -> None:
        simulation.host("member-g0-0").pause(8)
        await simulation.sleep(9)

    seen = _heartbeats(act)
    refused = next(at for at, (_, _, code) in enumerate(seen) if code == 25)
    assert seen[refused][0] > 0
    assert (0, (), 0) in [(epoch, tuple(owned or ()), code) for epoch, owned, code in seen]


@pytest.mark.long
def test_member_sends_a_full_heartbeat_to_a_new_coordinator() -> None:
    async def act(simulation: Simulation, groups: GroupWorkload) -> None:
        leader = simulation.cluster.leader("__consumer_offsets", 0)
        assert leader is not None
        simulation.broker(leader).crash()
        await simulation.wait_until(lambda: simulation.cluster.leader("__consumer_offsets", 0) not in (None, leader))
        await simulation.sleep(6)
        simulation.broker(leader).restart()

    seen = _heartbeats(act)
    full = [owned for epoch, owned, code in seen if epoch > 0 and owned and not code]
    assert full
