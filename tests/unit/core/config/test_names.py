"""Unknown config names, and the known ones that were probably meant."""

import pytest

from minikafka.core.config.names import (
    nearest_broker_config,
    nearest_topic_config,
    unknown_configs_with_suggestions,
)


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("log.retention.hour", "log.retention.hours"),
        ("num_partitions", "num.partitions"),
        ("Num.Partitions", "num.partitions"),
        ("default.replicaton.factor", "default.replication.factor"),
        ("min.insync", "min.insync.replicas"),
        ("retention.ms", "log.retention.ms"),
        ("zookeeper.session.timeout.ms", None),
        ("confluent.license.topic.replication.factor", None),
        ("log", None),
    ],
)
def test_misspelled_broker_config_suggests_the_nearest_name(typed: str, meant: str | None) -> None:
    assert nearest_broker_config(typed) == meant


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("retention.m", "retention.ms"),
        ("log.retention.ms", "retention.ms"),
        ("log.retention.hours", "retention.ms"),
        ("cleanup_policy", "cleanup.policy"),
        ("zookeeper.connect", None),
    ],
)
def test_misspelled_topic_config_suggests_the_nearest_name(typed: str, meant: str | None) -> None:
    """The broker config for the same thing counts as a typo, too."""
    assert nearest_topic_config(typed) == meant


def test_listener_prefixed_configs_are_recognized() -> None:
    known = [
        "listener.name.plaintext.ssl.client.auth",
        "listener.name.external.plain.sasl.jaas.config",
        "num.partitions",
    ]
    assert unknown_configs_with_suggestions([*known, "listener.name.external.nope"]) == ["listener.name.external.nope"]
