"""Configs for all brokers of a cluster, and unknown names."""

import warnings

import pytest

from minikafka import AsyncCluster, Cluster, ConfigError, ConfigWarning
from minikafka.cluster.cluster_config import config_for_all_brokers


@pytest.mark.parametrize("cluster", [Cluster, AsyncCluster])
def test_one_warning_names_all_unknown_configs(cluster: type[Cluster | AsyncCluster]) -> None:
    """The warning belongs to the line that creates the cluster."""
    config = {"zookeeper.connect": "localhost:2181", "my.plugin": 1, "node.id": 7}
    with pytest.warns(ConfigWarning) as caught:
        cluster(brokers=3, config=config)
    assert [str(each.message) for each in caught] == [
        "Kafka does not know these configs, so they have no effect: zookeeper.connect, my.plugin"
    ]
    assert caught[0].filename == __file__


@pytest.mark.parametrize(
    ("name", "meant"),
    [
        ("min.insync.replica", "min.insync.replicas"),
        ("min_insync_replicas", "min.insync.replicas"),
        ("retention.ms", "log.retention.ms"),
        ("logs.retention.hours", "log.retention.hours"),
        ("replication.factor", "default.replication.factor"),
        ("authorizer.class", "authorizer.class.name"),
    ],
)
def test_mistaken_config_is_refused_with_the_right_name(name: str, meant: str) -> None:
    with pytest.raises(ConfigError, match=rf"{name} \(did you mean {meant}\?\)"):
        Cluster(config={name: "2"})


def test_configs_of_plugins_and_other_releases_are_not_refused() -> None:
    names = """confluent.ssl.keystore.location confluent.license.topic.replication.factor confluent.balancer.enable
        confluent.metrics.reporter.topic.replicas cruise.control.metrics.topic opa.authorizer.url rsm.config.chunk.size
        strimzi.authorization.client.id log.message.timestamp.difference.max.ms log.message.format.version port
        advertised.host.name delegation.token.master.key zookeeper.connection.timeout.ms offsets.commit.required.acks
        zookeeper.ssl.keystore.location password.encoder.secret group.id quota.producer.default
        unstable.metadata.versions.enable group.share.max.groups group.share.record.lock.partition.limit"""
    with pytest.warns(ConfigWarning):
        assert list(config_for_all_brokers(dict.fromkeys(names.split(), "1"))) == names.split()


def test_known_configs_cause_no_warning() -> None:
    """The ids of a single broker are left out: a cluster numbers its brokers itself."""
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        assert config_for_all_brokers({"num.partitions": 3, "broker.id": 0}) == {"num.partitions": 3}


def test_config_names_must_be_strings() -> None:
    with pytest.raises(TypeError, match=r"^config must be a dict such as .*, not {3: "):
        Cluster(config={3: "num.partitions"})  # type: ignore[dict-item]
