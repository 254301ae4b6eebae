"""The checks of a run see a second leader in one leader epoch."""

from minikafka.sim.rules.invariants import Violation
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation


def test_two_leaders_in_one_epoch_violate_an_invariant() -> None:
    """The observer must not replace the first leader before the rule C4 compares the two."""

    async def scenario(s: Simulation) -> None:
        leader = s.cluster.leader("t", 0)
        model = s.invariants.model
        log = model.brokers[leader].replicas.partition(("t", 0)).log
        model.get_or_create_partition(log).leaders[1] = leader
        await s.broker(leader).stop()
        await s.sleep(5)

    error = run(scenario, seed=1, topics={"t": 1}, keep_trace=False).error
    assert isinstance(error, Violation)
    assert error.name == "C4"
