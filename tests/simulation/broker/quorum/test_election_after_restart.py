"""A cluster whose brokers were all killed has a controller as soon as they are back."""

import pytest

from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation

KAFKA = {
    "controller.quorum.election.timeout.ms": 1_000,
    "controller.quorum.election.backoff.max.ms": 1_000,
    "controller.quorum.fetch.timeout.ms": 2_000,
}
"""Kafka's defaults."""


@pytest.mark.wide
@pytest.mark.parametrize("order", [(1, 2, 3), (3, 2, 1)])
def test_killed_cluster_elects_a_controller_on_restart_without_awaiting_a_timeout(order: tuple[int, ...]) -> None:
    """The controller cannot lead again, so its voters need not wait for a timeout."""

    async def scenario(s: Simulation) -> float:
        await s.cluster.create_topic("orders", partitions=6)
        await s.sleep(5)
        for broker in order:
            s.broker(broker).crash()
        await s.sleep(1)
        began = s.now
        for broker in order:
            s.broker(broker).restart()
            await s.sleep(0.1)
        await s.wait_until(lambda: s.cluster.controller() is not None)
        return s.now - began

    result = run(scenario, seed=1, config=KAFKA, keep_trace=False)
    assert result.error is None, result.text()
    assert result.value < 0.5
