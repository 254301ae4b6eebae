"""Compares the answers of several brokers to one lookup, and finds the brokers that are behind. Pure.

Each broker responds from the part of the metadata log that it has applied. A broker that is cut off
keeps responding, and never learns that it was fenced or has lost its leaderships.
"""

from collections.abc import Mapping
from typing import Any

from minikafka.core.wire.shapes import field_or_default
from minikafka.core.wire.versions import ApiKey

_SET_FOR_TOPIC = 1

Facts = dict[str, object]
"""What a response says, by a subject that fits into a message."""


def facts_of(key: ApiKey, response: Any, *, with_replicas: bool) -> Facts:
    """Return the parts of a Metadata, FindCoordinator or DescribeConfigs response that all brokers should share."""
    if key is ApiKey.FIND_COORDINATOR:
        results = field_or_default(response, "coordinators", [response])
        return {"the coordinator": [(result.error_code, result.node_id) for result in results]}
    if key is ApiKey.DESCRIBE_CONFIGS:
        # The defaults come from each broker's own configs, which may differ.
        return {
            f"the configs of {result.resource_name!r}": (
                result.error_code,
                {entry.name: entry.value for entry in result.configs if entry.config_source == _SET_FOR_TOPIC},
            )
            for result in response.results
        }
    return {
        f"the topic {topic.name!r}": (
            topic.error_code,
            field_or_default(topic, "topic_id", None),
            {
                each.partition_index: (each.leader_id, with_replicas and (each.replica_nodes, sorted(each.isr_nodes)))
                for each in topic.partitions
            },
        )
        for topic in response.topics
    }


def find_disagreement(facts: Mapping[int, Facts]) -> tuple[str, int, int] | None:
    """Return a subject and two brokers that disagree about it; None if all agree.

    >>> find_disagreement({1: {"a": 1}, 2: {"a": 1}, 3: {"a": 1, "b": 2}})
    ('b', 1, 3)
    """
    (first, ours), *others = facts.items()
    for other, theirs in others:
        if ours != theirs:
            return next(each for each in {**ours, **theirs} if ours.get(each) != theirs.get(each)), first, other
    return None


def listed_brokers(metadata: Any) -> list[int]:
    """Return the unfenced brokers of a Metadata response."""
    return sorted(broker.node_id for broker in metadata.brokers)


def find_outdated_brokers(metadata: Mapping[int, Any]) -> list[int]:
    """Return the brokers whose Metadata responses about all topics are behind those of the others.

    A lower leader epoch in any partition proves that a broker is behind. If the epochs do not show it,
    because the broker led nothing, it is enough that most of the remaining brokers report it as fenced.
    """
    epochs = {broker: _leader_epochs(response) for broker, response in metadata.items()}
    highest: dict[object, int] = {}
    for known in epochs.values():
        highest |= {partition: epoch for partition, epoch in known.items() if epoch > highest.get(partition, -2)}
    newest = [broker for broker, known in epochs.items() if known.items() <= highest.items()]
    listings = [listed_brokers(metadata[broker]) for broker in newest]
    current = [broker for broker in newest if 2 * sum(broker in each for each in listings) >= len(listings)]
    return [broker for broker in metadata if broker not in current]


def _leader_epochs(metadata: Any) -> dict[object, int]:
    return {
        (topic.name, field_or_default(topic, "topic_id", None), each.partition_index): field_or_default(
            each, "leader_epoch", -1
        )
        for topic in metadata.topics
        for each in topic.partitions
    }
