"""Creation of a topic whose replicas are on given brokers of a simulated cluster."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from minikafka.cluster.client.remote_cluster import topic_creation
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import BrokerId
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.simulation import Simulation

_CREATE_TOPICS_VERSION = 7


async def create_placed_topic(
    simulation: Simulation,
    name: str,
    brokers: Sequence[BrokerId],
    configs: Mapping[str, str],
    partitions: int = 1,
) -> None:
    """Create a topic, and wait until the first of its brokers leads all partitions.

    Raises:
        KafkaError: the controller, the first broker, refused to create it.
    """
    shape = topic_creation(name, -1, -1, configs, [brokers] * partitions)
    request = build_request(ApiKey.CREATE_TOPICS, _CREATE_TOPICS_VERSION, shape)
    answer = await simulation.cluster.client().call(
        simulation.cluster.brokers[0], ApiKey.CREATE_TOPICS, _CREATE_TOPICS_VERSION, request
    )
    code = ErrorCode(answer.topics[0].error_code)
    if code != ErrorCode.NONE:
        raise KafkaError(code, answer.topics[0].error_message)
    leader = simulation.cluster.leader
    await simulation.wait_until(
        lambda: all(leader(name, number) == brokers[0] for number in range(partitions))
    )
