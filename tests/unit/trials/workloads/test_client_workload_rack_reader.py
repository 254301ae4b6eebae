"""A trial's consumer with a rack."""

from typing import Any

from minikafka.core.replication.selector import RACK_AWARE
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.rules.invariants import ResponseEvent
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation
from tests.trials.workloads.client_workload import fetch_from_preferred_replicas


def test_rack_aware_consumer_fetches_from_the_broker_in_its_rack() -> None:
    """The reader eventually gets records from its rack's broker, whichever broker leads."""
    served: list[int] = []

    async def scenario(simulation: Simulation) -> None:
        def hear(answer: ResponseEvent) -> None:
            if answer.api_key == ApiKey.FETCH and not answer.from_broker:
                told: Any = answer.response.topics[0].partitions[0]
                if told.batches:
                    served.append(answer.broker.node_id)

        simulation.invariants.on_answer.append(hear)
        work = fetch_from_preferred_replicas(simulation, [("t", 0), ("t", 1), ("t", 2)], "b")
        task = simulation.host("rack-b").spawn(work, name="rack-b")
        for partition in (0, 1, 2):
            await simulation.cluster.client().produce("t", partition, [b"x"])
        await simulation.sleep(20)
        task.cancel()

    result = run(
        scenario,
        seed=1,
        topics={"t": 3},
        config={"replica.selector.class": RACK_AWARE},
        racks=("a", "b", "c"),
        keep_trace=False,
    )
    assert result.error is None, result.text()
    assert served.count(2) >= 3
