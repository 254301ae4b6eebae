"""The faults of a run are recorded as calls, and the run stays the same."""

from collections.abc import Callable
from random import Random
from typing import Any

import pytest

from minikafka import sim
from minikafka.faults import Crash, NetworkPartition, Restart
from minikafka.sim.reduction.recorded_faults import FaultFunctionCall, RecordedFaultRun, record_faults
from minikafka.sim.scenario import Result, run
from tests.trials.faults.quorum import changed_voters


def result(*kinds: Callable[..., Any], until: float = 3.0) -> Result:
    """Run a cluster with faults of these kinds."""

    async def scenario(s: sim.Simulation) -> None:
        await s.chaos(*kinds, every=(1.0, 1.2), until=until)

    return run(scenario, seed=3, keep_trace=False)


def recorded(*kinds: Callable[..., Any], whole: bool = False) -> list[RecordedFaultRun]:
    """Return the faults of such a run, which must be the same run."""
    with record_faults(is_recorded_as_call=lambda _: whole) as faults:
        found = result(*kinds)
    assert found.error is None
    assert found.hash == result(*kinds).hash
    return faults


async def cut_and_kill(s: sim.Simulation, draws: Random) -> None:
    """Cut a link, and kill a broker; a fault as users write it."""
    s.network.partition(s.broker(1).host, ["b2", s.host("shop")], oneway=True)
    s.broker(3).crash()
    await s.sleep(0.5)
    s.broker(3).restart()
    await s.sleep(60)


def test_fault_is_recorded_as_a_list_of_timed_steps() -> None:
    first, _ = recorded(cut_and_kill)
    cut, crash, restart = first.steps
    assert first.kind == "cut_and_kill"
    assert cut.fault == NetworkPartition((1,), (2, "shop"), oneway=True)
    assert (crash.fault, restart.fault) == (Crash(3), Restart(3))
    assert cut.seconds == crash.seconds
    assert restart.seconds == round(crash.seconds + 0.5 + 1e-6, 9)


@pytest.mark.long
def test_voter_change_fault_is_recorded_as_a_single_call_of_its_function() -> None:
    for faults in (recorded(changed_voters), recorded(changed_voters, whole=True)):
        (step,) = faults[0].steps
        assert step.fault == FaultFunctionCall(changed_voters.__module__, "changed_voters", 0)


@pytest.mark.long
def test_replaying_recorded_faults_takes_the_same_virtual_time() -> None:
    with record_faults(is_recorded_as_call=lambda _: False) as faults:
        original = result(sim.kill, sim.slow_link, sim.disk_error, until=8)

    async def scenario(s: sim.Simulation) -> None:
        for step in (step for kind in faults for step in kind.steps):
            s.at(step.seconds, step.fault)
        await s.chaos(until=8)

    again = run(scenario, seed=3, keep_trace=False)
    assert len(faults) > 3
    assert again.virtual == original.virtual
