"""Without faults, each scenario of the profile `admin` runs to its end."""

import pytest

from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation
from tests.trials.admin.admin_workload import SCENARIOS, AdminWorkload
from tests.trials.profiles import ADMIN_CONFIG


@pytest.mark.long
def test_every_admin_scenario_completes_without_faults() -> None:
    """A trial ignores a scenario that fails, so a wrong request would check nothing there."""

    async def scenario(s: Simulation) -> dict[str, str]:
        admin = AdminWorkload(s)
        for task in [s.host("admin").spawn(admin.run_scenario(name)) for name in SCENARIOS]:
            await task
        await admin.finish_and_verify_after_restarts(60)
        return admin.ended_early

    topics = {"orders": 2, "events": 1}
    result = run(scenario, seed=1, topics=topics, config=ADMIN_CONFIG, keep_trace=False)
    assert result.error is None, result.text()
    assert result.value == {}
