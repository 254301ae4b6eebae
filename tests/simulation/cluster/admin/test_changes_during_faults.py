"""The methods of a cluster that need the controller work while most voters are connected."""

import pytest

from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation


@pytest.mark.long
@pytest.mark.parametrize("fault", ["cut", "pause"])
@pytest.mark.parametrize("broker", [1, 2, 3])
def test_topic_is_created_while_any_one_broker_is_unreachable(broker: int, fault: str) -> None:

    async def scenario(s: Simulation) -> list[int | None]:
        if fault == "pause":
            s.broker(broker).pause()
        else:
            s.network.partition(s.broker(broker).host, [other.host for other in s.brokers])
        await s.cluster.create_topic("orders", partitions=3)
        leaders = [s.cluster.leader("orders", each) for each in range(3)]
        s.calm()
        await s.converged()
        return leaders

    result = run(scenario, seed=1, keep_trace=False)
    assert result.error is None, result.text()
    assert set(result.value) <= {1, 2, 3} - {broker}
