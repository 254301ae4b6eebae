"""A trial's own members of share groups."""

from typing import Any

import pytest

from minikafka.core.wire.versions import ApiKey
from minikafka.sim.rules.invariants import ResponseEvent
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation
from tests.trials.profiles import SHARE_CONFIG, GroupPlan
from tests.trials.workloads.group_workload import GroupWorkload

CONFIG = {"offsets.topic.num.partitions": 1, **SHARE_CONFIG}
PLAN = GroupPlan("g0", 2, "uniform", False, False, 3_000, "share")


async def produce(simulation: Simulation, count: int) -> None:
    """Write some records into each partition."""
    for number in range(count):
        await simulation.cluster.client().produce("t", number % 3, [b"%d" % number])


@pytest.mark.long
def test_share_members_receive_and_acknowledge_all_records_despite_crashes() -> None:
    kinds: dict[int, None] = {}

    def hear(answer: ResponseEvent) -> None:
        if answer.api_key in (ApiKey.SHARE_FETCH, ApiKey.SHARE_ACKNOWLEDGE):
            request: Any = answer.request
            for topic in request.topics:
                for each in topic.partitions:
                    for batch in each.acknowledgement_batches:
                        kinds.update(dict.fromkeys(batch.acknowledge_types))

    async def scenario(simulation: Simulation) -> None:
        simulation.invariants.on_answer.append(hear)
        await produce(simulation, 30)
        groups = GroupWorkload(simulation, {"t": 3}, (PLAN,), simulation.now + 25)
        groups.start()
        await simulation.sleep(8)
        simulation.host("member-g0-0").crash()
        await produce(simulation, 30)
        simulation.host("member-g0-0").restart()
        leader = simulation.cluster.leader("t", 0)
        assert leader is not None
        simulation.broker(leader).crash()
        await simulation.sleep(5)
        simulation.broker(leader).restart()
        await simulation.sleep(12)
        await groups.wait_until_converged(60)
        groups.stop()

    result = run(scenario, seed=1, topics={"t": 3}, config=CONFIG, keep_trace=False)
    assert result.error is None, result.text()
    assert sorted(kinds) == [1, 2, 3]


def test_share_group_with_unacknowledged_records_has_not_converged() -> None:
    async def scenario(simulation: Simulation) -> str | None:
        await produce(simulation, 3)
        groups = GroupWorkload(simulation, {"t": 3}, (PLAN,), 0)
        groups.start()
        await groups.wait_until_converged(60)
        for number in range(2):
            simulation.host(f"member-g0-{number}").pause(5)
        await produce(simulation, 3)
        await simulation.sleep(1)
        missing = groups.convergence_problem()
        groups.stop()
        return missing

    result = run(scenario, seed=1, topics={"t": 3}, config=CONFIG, keep_trace=False)
    assert result.error is None, result.text()
    assert "1 unprocessed records" in (result.value or "")
