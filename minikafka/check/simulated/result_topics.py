"""The settings of topics with results that decide whether brokers can lose acknowledged results."""

from collections.abc import Iterator, Mapping
from typing import Any

from aiokafka.admin import NewTopic

from minikafka.sim.placed_topic import create_topic_on_brokers
from minikafka.sim.simulation import Simulation

_REPLICATION = "replication.factor"
_MIN_ISR = "min.insync.replicas"
_SETTINGS = (_REPLICATION, _MIN_ISR, "unclean.leader.election.enable")
_REPLICAS = (2, 3, 4)
"""The brokers for topics with results. Broker 1 never fails: it is the controller, and has all
other topics.
"""
_INTERNAL = {"__consumer_offsets": 1, "__transaction_state": 1}

CONTROLLED_CLUSTER: Mapping[str, Any] = {
    "brokers": 1 + len(_REPLICAS),
    "voters": 1,
    "config": {
        # A tenth to a quarter of Kafka's defaults, so that a run is short.
        "broker.session.timeout.ms": 2_000,
        "broker.heartbeat.interval.ms": 500,
        "replica.lag.time.max.ms": 3_000,
    },
}
"""Arguments of `sim.run` for a cluster whose brokers may lose results."""


def durability_settings(configs: Mapping[str, str]) -> dict[str, str]:
    """Return those configs of a broker or topic that decide whether acknowledged records are lost."""
    named = {name.removeprefix("default."): str(value) for name, value in configs.items()}
    return {name: named[name].lower() for name in _SETTINGS if name in named}


def new_topic_durability_settings(topic: NewTopic) -> dict[str, str]:
    """Return the durability settings of a topic that an application creates."""
    count = _replica_count(topic)
    replicas = {_REPLICATION: str(count)} if count > 0 else {}
    return replicas | durability_settings(topic.topic_configs)


def _replica_count(topic: NewTopic) -> int:
    """Return the replication factor; -1 for the broker's default."""
    counts: Iterator[int] = map(len, topic.replica_assignments.values())
    return next(counts, topic.replication_factor)


def limit_replicas_to_broker_count(topic: NewTopic, brokers: int) -> NewTopic:
    """Return the topic, adapted to the number of brokers. Most runs have only one broker."""
    if brokers > 1 and _replica_count(topic) <= brokers:
        return topic
    partitions = len(topic.replica_assignments) or topic.num_partitions
    configs = {name: value for name, value in topic.topic_configs.items() if name != _MIN_ISR}
    return NewTopic(topic.name, partitions, min(_replica_count(topic), brokers), topic_configs=configs)


async def create_topics(
    simulation: Simulation, inputs: Mapping[str, int], results: Mapping[str, Mapping[str, str]]
) -> None:
    """Create all topics of a `CONTROLLED_CLUSTER`, so that failures concern only the results.

    Args:
        inputs: the input topics, as {name: number of partitions}.
        results: the topics with results, with their settings.
    """
    for name, partitions in {**_INTERNAL, **inputs}.items():
        configs = {"cleanup.policy": "compact"} if name in _INTERNAL else {}
        await create_topic_on_brokers(simulation, name, (1,), configs, partitions)
    for name, settings in results.items():
        count = min(int(settings.get(_REPLICATION, len(_REPLICAS))), len(_REPLICAS))
        own = {key: value for key, value in settings.items() if key != _REPLICATION}
        configs = {_MIN_ISR: str(min(2, count)), **own}
        await create_topic_on_brokers(simulation, name, _REPLICAS[:count], configs)
