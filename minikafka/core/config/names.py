"""Finds names that are not Kafka configs, and the configs that they resemble.

Kafka ignores unknown broker configs, because plugins and other releases may have them, and logs
a warning. It refuses unknown topic configs. Counterpart:
org.apache.kafka.common.config.AbstractConfig.logUnused.
"""

import re
from collections.abc import Iterable
from difflib import get_close_matches

from minikafka.core.config.authorizer import AUTHORIZER_KEYS
from minikafka.core.config.brokers import BROKER_KEYS, DYNAMIC_KEYS
from minikafka.core.config.own import OWN_KEYS
from minikafka.core.config.topics import TOPIC_KEYS, TOPIC_SYNONYMS

_LISTENER_PREFIX = "listener.name."
# Configs of earlier releases. Some resemble a current config that means something else.
_REMOVED = ("zookeeper.",)
REMOVED_IN = {
    "3.0": ("advertised.host.name", "advertised.port", "host.name", "port"),
    "4.0": (
        "auto.include.jmx.reporter",
        "broker.id.generation.enable",
        "control.plane.listener.name",
        "controlled.shutdown.max.retries",
        "controlled.shutdown.retry.backoff.ms",
        "delegation.token.master.key",
        "inter.broker.protocol.version",
        "leader.imbalance.per.broker.percentage",
        "log.message.downconversion.enable",
        "log.message.format.version",
        "log.message.timestamp.difference.max.ms",
        "offsets.commit.required.acks",
        "password.encoder.",
        "reserved.broker.max.id",
        "zookeeper.",
    ),
}
"""The configs that only earlier releases know. One that ends with a dot is a prefix."""
_RESEMBLANCE = 0.8
# The configs of the Java clients and of librdkafka that people paste into a broker's file.
_OF_CLIENTS = """acks allow.auto.create.topics auto.commit.interval.ms auto.offset.reset batch.num.messages batch.size
    bootstrap.servers buffer.memory check.crcs client.dns.lookup client.id client.rack compression.codec
    compression.level default.api.timeout.ms delivery.timeout.ms enable.auto.commit enable.auto.offset.store
    enable.idempotence enable.metrics.push enable.partition.eof exclude.internal.topics fetch.error.backoff.ms
    fetch.max.wait.ms fetch.message.max.bytes fetch.min.bytes fetch.wait.max.ms group.id group.instance.id
    group.protocol group.remote.assignor heartbeat.interval.ms interceptor.classes isolation.level key.deserializer
    key.serializer linger.ms max.block.ms max.in.flight max.in.flight.requests.per.connection
    max.partition.fetch.bytes max.poll.interval.ms max.poll.records max.request.size message.copy.max.bytes
    message.send.max.retries message.timeout.ms metadata.broker.list metadata.max.age.ms metadata.max.idle.ms
    metadata.recovery.rebootstrap.trigger.ms metadata.recovery.strategy partition.assignment.strategy partitioner
    partitioner.adaptive.partitioning.enable partitioner.availability.timeout.ms partitioner.class
    partitioner.ignore.keys queue.buffering.max.kbytes queue.buffering.max.messages queue.buffering.max.ms
    queued.max.messages.kbytes queued.min.messages receive.buffer.bytes receive.message.max.bytes
    reconnect.backoff.max.ms reconnect.backoff.ms request.required.acks retries retry.backoff.max.ms retry.backoff.ms
    sasl.mechanism sasl.mechanisms sasl.password sasl.username security.protocol send.buffer.bytes session.timeout.ms
    share.acknowledgement.mode socket.keepalive.enable socket.timeout.ms ssl.ca.location ssl.certificate.location
    ssl.key.location statistics.interval.ms topic.metadata.refresh.interval.ms transaction.timeout.ms
    transactional.id value.deserializer value.serializer"""


def unknown_configs(names: Iterable[str]) -> list[str]:
    """Return the names that are not Kafka broker configs."""
    return [name for name in names if not (is_broker_config(name) or name.startswith("config.providers."))]


def unknown_configs_with_suggestions(names: Iterable[str]) -> list[str]:
    """Return the names that are not Kafka broker configs, each with the nearest known name.

    >>> unknown_configs_with_suggestions(["num.partitions", "log.retention.hour", "my.plugin"])
    ['log.retention.hour (did you mean log.retention.hours?)', 'my.plugin']
    >>> unknown_configs_with_suggestions(["leader.replication.throttled.rate"])
    ['leader.replication.throttled.rate (only a running broker accepts it)']
    """
    unknown = []
    for name in unknown_configs(names):
        if name in DYNAMIC_KEYS:
            unknown.append(f"{name} (only a running broker accepts it)")
            continue
        if _is_client_config(name):
            unknown.append(f"{name} (a setting of clients)")
            continue
        near = nearest_broker_config(name)
        unknown.append(name if near is None else f"{name} (did you mean {near}?)")
    return unknown


def mistaken_configs(names: Iterable[str]) -> list[str]:
    """Return the names that stand for a broker config, but have no effect. Other unknown names may be right.

    >>> mistaken_configs(["min.insync.replica", "retention.ms", "confluent.ssl.keystore.location", "broker.rack"])
    ['min.insync.replica', 'retention.ms']
    """
    former = [*removed for removed in REMOVED_IN.values()]
    mistaken = []
    for name in names:
        if is_broker_config(name) or name in former or name in DYNAMIC_KEYS:
            continue
        near = nearest_broker_config(name)
        if name in TOPIC_SYNONYMS or (near and _has_only_words_of(name, near)):
            mistaken.append(name)
    return mistaken


def _has_only_words_of(name: str, config: str) -> bool:
    """A name with a word of its own can belong to a plugin or to another release, however similar the rest is."""
    unused = config.split(".")
    for word in re.split(r"[._-]", name.strip().lower()):
        similar = get_close_matches(word, unused, 1, _RESEMBLANCE)
        if not similar:
            return False
        unused.remove(similar[0])
    return True


def is_broker_config(name: str) -> bool:
    """Return True for a config of brokers, of one of their listeners, or of their authorizer."""
    known = name in BROKER_KEYS or name in OWN_KEYS or name in AUTHORIZER_KEYS
    return known or _is_listener_config(name)


def nearest_broker_config(name: str) -> str | None:
    """Return the broker config that was probably meant, or None.

    >>> nearest_broker_config("retention.ms")
    'log.retention.ms'
    """
    if name in TOPIC_SYNONYMS:
        return TOPIC_SYNONYMS[name][0].name
    return None if name.startswith(_REMOVED) or _is_client_config(name) else _closest_name(name, BROKER_KEYS)


def nearest_topic_config(name: str) -> str | None:
    """Return the topic config that was probably meant, or None.

    >>> nearest_topic_config("log.retention.ms")
    'retention.ms'
    """
    for topic_name, synonyms in TOPIC_SYNONYMS.items():
        if any(synonym.name == name for synonym in synonyms):
            return topic_name
    return None if _is_client_config(name) else _closest_name(name, TOPIC_KEYS)


def _is_client_config(name: str) -> bool:
    """Return True for a config that only clients have, also with the prefix that Kafka Connect and Streams use."""
    return name.removeprefix("consumer.").removeprefix("producer.") in _OF_CLIENTS.split()


def _is_listener_config(name: str) -> bool:
    """Return True for a config of one listener, such as listener.name.external.ssl.client.auth."""
    if not name.startswith(_LISTENER_PREFIX):
        return False
    rest = name.removeprefix(_LISTENER_PREFIX).partition(".")[2]
    # SASL configs have the mechanism in between: listener.name.external.plain.sasl.jaas.config.
    return rest in BROKER_KEYS or rest.partition(".")[2] in BROKER_KEYS


def _closest_name(name: str, known_names: Iterable[str]) -> str | None:
    plain = name.strip().lower().replace("_", ".").replace("-", ".")
    names = list(known_names)
    if plain in names:
        return plain
    near = get_close_matches(plain, names, n=1, cutoff=_RESEMBLANCE)
    if near or "." not in plain:
        return near[0] if near else None
    return next((candidate for candidate in names if candidate.startswith(f"{plain}.")), None)
