"""A trial's own members of streams groups."""

from typing import Any

import pytest

from minikafka.core.wire.versions import ApiKey
from minikafka.sim.rules.invariants import ResponseEvent
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation
from tests.trials.profiles import STREAMS_CONFIG, GroupPlan
from tests.trials.workloads.group_workload import GroupWorkload
from tests.trials.workloads.streams_member import StreamsGroupClient

pytestmark = pytest.mark.long

CONFIG = {
    "offsets.topic.num.partitions": 1,
    "group.streams.num.standby.replicas": 1,
    "group.streams.initial.rebalance.delay.ms": 0,
    **STREAMS_CONFIG,
}
RECORDS = 12


async def produce(simulation: Simulation) -> None:
    """Write some records into each partition."""
    for number in range(RECORDS):
        await simulation.cluster.client().produce("t", number % 3, [b"%d" % number])


@pytest.mark.parametrize("static", [False, True])
@pytest.mark.slow
def test_streams_threads_process_every_record_despite_a_kill_and_report_their_tasks(static: bool) -> None:
    """Threads recover from a kill, and their heartbeats report tasks and offsets."""
    reported: dict[str, None] = {}
    plan = GroupPlan("g0", 3, "", True, static, 3_000, "streams")

    def hear(answer: ResponseEvent) -> None:
        if answer.api_key == ApiKey.STREAMS_GROUP_HEARTBEAT:
            request: Any = answer.request
            for name in ("topology", "active_tasks", "standby_tasks", "task_offsets"):
                if getattr(request, name):
                    reported[name] = None

    async def scenario(simulation: Simulation) -> GroupWorkload:
        simulation.invariants.on_answer.append(hear)
        await produce(simulation)
        groups = GroupWorkload(simulation, {"t": 3}, (plan,), 0)
        groups.start()
        await groups.wait_until_converged(60)
        host = simulation.host("member-g0-0")
        host.crash()
        await produce(simulation)
        host.restart()
        await groups.wait_until_converged(60)
        await simulation.sleep(10)
        groups.stop()
        return groups

    result = run(scenario, seed=1, topics={"t": 3}, config=CONFIG, keep_trace=False)
    assert result.error is None, result.text()
    values = {value for _, _, value in result.value.processed["g0"]}
    assert values == {b"%d" % number for number in range(RECORDS)}
    assert len(reported) == 4


def test_streams_thread_rejoins_after_missing_its_task_assignment(monkeypatch: pytest.MonkeyPatch) -> None:
    """The coordinator does not repeat an assignment whose response was lost."""
    hear, missed = StreamsGroupClient._on_heartbeat_response, []

    def hear_late(client: StreamsGroupClient, answer: Any) -> None:
        if answer.active_tasks and not missed:
            missed.append(answer)
            client._epoch = answer.member_epoch
        else:
            hear(client, answer)

    monkeypatch.setattr(StreamsGroupClient, "_on_heartbeat_response", hear_late)

    async def scenario(simulation: Simulation) -> None:
        await produce(simulation)
        plan = GroupPlan("g0", 2, "", True, False, 3_000, "streams")
        groups = GroupWorkload(simulation, {"t": 3}, (plan,), 0)
        groups.start()
        await groups.wait_until_converged(200)
        groups.stop()

    result = run(scenario, seed=1, topics={"t": 3}, config=CONFIG, keep_trace=False)
    assert result.error is None, result.text()
    assert missed
