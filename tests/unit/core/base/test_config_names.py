"""Unknown config names, and the known ones that were probably meant."""

from __future__ import annotations

import pytest

from minikafka.core.base.config_names import (
    nearest_broker_config,
    nearest_topic_config,
    unknown_configs,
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
def test_nearest_broker_config(typed: str, meant: str | None) -> None:
    """A typo has a near name; a config of another product or release has none."""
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
def test_nearest_topic_config(typed: str, meant: str | None) -> None:
    """The broker config for the same thing counts as a typo, too."""
    assert nearest_topic_config(typed) == meant


def test_configs_of_one_listener_are_known() -> None:
    """Kafka has them with the prefix of the listener, and of the SASL mechanism."""
    known = [
        "listener.name.plaintext.ssl.client.auth",
        "listener.name.external.plain.sasl.jaas.config",
        "num.partitions",
    ]
    assert unknown_configs([*known, "listener.name.external.nope"]) == [
        "listener.name.external.nope"
    ]
