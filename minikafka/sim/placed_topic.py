"""Creation of a topic whose replicas are on given brokers of a simulated cluster."""

from collections.abc import Mapping, Sequence

from minikafka.cluster.internals import admin_of
from minikafka.core.base.ids import BrokerId
from minikafka.sim.simulation import Simulation


async def create_topic_on_brokers(
    simulation: Simulation, name: str, brokers: Sequence[BrokerId], configs: Mapping[str, str], partitions: int = 1
) -> None:
    """Create a topic, and wait until the first of its brokers leads all partitions.

    Raises:
        KafkaError: the controller refused to create it.
    """
    admin = admin_of(simulation.cluster)
    await admin.create_topic(name, config=configs, replicas=[brokers] * partitions)
    leader = simulation.cluster.leader
    await simulation.wait_until(lambda: all(leader(name, number) == brokers[0] for number in range(partitions)))
