"""The table of topic configs and of the broker configs behind them."""

from minikafka.core.config.brokers import BROKER_KEYS
from minikafka.core.config.topics import TOPIC_KEYS, TOPIC_SYNONYMS


def test_topic_config_and_its_broker_synonyms_have_the_same_type() -> None:
    for name, synonyms in TOPIC_SYNONYMS.items():
        for synonym in synonyms:
            same_type = BROKER_KEYS[synonym.name].type == TOPIC_KEYS[name].type
            assert same_type or synonym.factor > 1, (name, synonym)


def test_every_topic_config_has_a_broker_synonym_apart_from_the_known_exceptions() -> None:
    """All other topic configs can be set for all topics of a broker."""
    assert sorted(name for name in TOPIC_KEYS if name not in TOPIC_SYNONYMS) == [
        "errors.deadletterqueue.group.enable",
        "follower.replication.throttled.replicas",
        "internal.segment.bytes",
        "leader.replication.throttled.replicas",
        "remote.log.copy.disable",
        "remote.log.delete.on.disable",
        "remote.storage.enable",
    ]
