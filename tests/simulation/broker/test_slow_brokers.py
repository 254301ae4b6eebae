"""What a slow or cut link between brokers does to their sessions and to the ISR."""

import pytest

from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation

pytestmark = pytest.mark.long


@pytest.mark.parametrize("interval_ms", [100, 2_000])
@pytest.mark.parametrize(("latency", "fenced"), [(0.2, False), (1.2, True)])
def test_broker_is_fenced_only_if_its_round_trip_to_the_controller_exceeds_two_seconds(
    interval_ms: int, latency: float, fenced: bool
) -> None:
    """A short session gives the same outcome as Kafka's default, also after a restart."""

    async def states(sim: Simulation) -> set[bool]:
        await sim.sleep(15)
        seen = set()
        for _ in range(50):
            await sim.sleep(0.2)
            seen.add(sim.cluster._nodes[1].broker.image.brokers[2].fenced)
        return seen

    async def scenario(sim: Simulation) -> None:
        sim.cluster.network.set_link(1, 2, latency=latency)
        assert await states(sim) == {fenced}
        await sim.cluster.crash(2)
        await sim.cluster.restart(2)
        assert await states(sim) == {fenced}
        sim.cluster.network.heal()

    config = {"broker.heartbeat.interval.ms": interval_ms, "broker.session.timeout.ms": interval_ms * 9 // 2}
    result = run(scenario, seed=1, config=config, voters=1, keep_trace=False)
    assert result.error is None, result.text()


@pytest.mark.parametrize("cut_s", [0, 4, 16])
def test_follower_lag_time_on_an_idle_partition_counts_from_its_last_fetch(cut_s: int) -> None:
    """The follower leaves the ISR at the first check that is a lag time after the cut."""

    async def scenario(sim: Simulation) -> float:
        cluster = sim.cluster
        await cluster.create_topic("orders")
        await cluster.move_leader("orders", 0, 2)
        await cluster.client().produce("orders", 0, [b"first"])
        await sim.sleep(30)
        cluster.network.partition(2, 3)
        await sim.sleep(cut_s)
        assert cluster.isr("orders", 0) == {1, 2, 3}
        started = sim.now
        await cluster.client().produce("orders", 0, [b"second"], timeout_ms=30_000)
        cluster.network.heal()
        return sim.now - started

    config = {"replica.lag.time.max.ms": 10_000}
    result = run(scenario, seed=1, config=config, voters=1, keep_trace=False)
    assert result.error is None, result.text()
    lag_left_s = max(0, 10 - cut_s)
    assert lag_left_s - 0.6 <= result.value <= lag_left_s + 5.1
