"""Explains where stored data overrides the options of a later start."""

from collections.abc import Collection, Iterator, Mapping

from minikafka.broker.broker import Broker
from minikafka.core.config.keys import ConfigInput
from minikafka.core.config.values import BROKER_KEYS, format_config_value
from minikafka.core.metadata.image_parts import BROKER_RESOURCE
lazy from minikafka.cluster.overview import Overview

INTERNAL_TOPICS = {
    "offsets.topic": "__consumer_offsets",
    "transaction.state.log": "__transaction_state",
    "share.coordinator.state.topic": "__share_group_state",
}
"""By the prefix of the configs with which they are created."""


def describe_overridden_configs(broker: Broker, config_names: Collection[str]) -> Iterator[str]:
    """Yield a line for each of these static configs that the stored metadata overrides."""
    image = broker.image
    config = broker.config
    for entity in ("", str(broker.node_id)):
        option = f"--entity-name {entity}" if entity else "--entity-default"
        for name, stored in image.configs.get((BROKER_RESOURCE, entity), {}).items():
            key = BROKER_KEYS.get(name)
            if key is not None and name in config_names and key.parse(stored) != config.get_parsed(name):
                # The values are left out, because some are passwords.
                yield (
                    f"the config {name} has no effect, because the cluster has stored another "
                    "value. To change that, run kafka-configs.sh with --alter --entity-type "
                    f"brokers {option} --add-config {name}=VALUE"
                )
    for prefix, topic in INTERNAL_TOPICS.items():
        if topic in image.topics:
            partitions = image.topics[topic].partitions
            shape = {
                f"{prefix}.num.partitions": len(partitions),
                f"{prefix}.replication.factor": len(partitions[0].replicas),
            }
            min_isr = image.topic_config(topic).min_insync_replicas
            name = f"{prefix}.min.isr"
            if name in config_names and name in BROKER_KEYS and config.get_int(name) != min_isr:
                yield (
                    f"the config {name} has no effect, because {topic} has min.insync.replicas={min_isr}. To change "
                    f"that, run: minikafka topics alter {topic} --config min.insync.replicas={config.get_int(name)}"
                )
            for name, count in shape.items():
                if name in config_names and config.get_int(name) != count:
                    yield (
                        f"the config {name} has no effect, because {topic} was created with "
                        f"{count}. Only a cluster in a new folder takes another value"
                    )


def describe_stored_topic_mismatch(
    overview: Overview,
    name: str,
    partitions: int | None = None,
    replication_factor: int | None = None,
    config: Mapping[str, ConfigInput] | None = None,
) -> str:
    """Return the settings in which a stored topic differs from these arguments of `create_topic`."""
    topic = overview.topics[name]
    count = len(topic.partitions)
    factor = len(topic.partitions[0].replicas)
    differences = []
    if partitions not in (None, count):
        differences.append(f"{count} partition{'s' if count > 1 else ''}")
    if replication_factor not in (None, factor):
        differences.append(f"the replication factor {factor}")
    for key, value in (config or {}).items():
        if topic.config.get(key) != format_config_value(value):
            differences.append(f"another {key}")
    return ", ".join(differences)
