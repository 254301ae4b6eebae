"""Broker and topic configs: defaults, overrides, refusals."""

import pytest

from minikafka.core.config.own import OWN_KEYS
from minikafka.core.config.values import BROKER_KEYS, TOPIC_KEYS, TOPIC_SYNONYMS, BrokerConfig, ConfigError, LogConfig

_DAY_MS = 24 * 60 * 60 * 1000


def test_config_attributes_are_kafka_names_with_underscores() -> None:
    broker_names = {key.attribute_name for key in (*BROKER_KEYS.values(), *OWN_KEYS.values())}
    topic_names = {key.attribute_name for key in TOPIC_KEYS.values() if not key.internal}
    attributes = set(BrokerConfig.__struct_fields__) - {"explicit", "release", "first_release"}
    assert attributes <= broker_names
    assert set(LogConfig.__struct_fields__) == topic_names


@pytest.mark.parametrize(
    ("attribute", "value"),
    [
        ("num_partitions", 1),
        ("default_replication_factor", 1),
        ("min_insync_replicas", 1),
        ("replica_lag_time_max_ms", 30_000),
        ("message_max_bytes", 1_048_588),
        ("auto_create_topics_enable", True),
        ("unclean_leader_election_enable", False),
        ("broker_rack", None),
        ("log_cleanup_policy", ("delete",)),
    ],
)
def test_broker_defaults_match_kafka(attribute: str, value: object) -> None:
    assert getattr(BrokerConfig.parse(1), attribute) == value


def test_config_overrides_are_available_both_as_typed_values_and_as_strings() -> None:
    """Numbers and booleans may come as they are; what was given is known by its text."""
    config = BrokerConfig.parse(2, {"min.insync.replicas": 2, "auto.create.topics.enable": False, "broker.rack": "a"})
    assert (config.node_id, config.min_insync_replicas, config.broker_rack) == (2, 2, "a")
    assert config.auto_create_topics_enable is False
    assert dict(config.explicit) == {
        "min.insync.replicas": "2",
        "auto.create.topics.enable": "false",
        "broker.rack": "a",
        "node.id": "2",
        "broker.id": "2",
    }


@pytest.mark.parametrize(
    ("overrides", "message"),
    [
        ({"num.partitions": "0"}, "Invalid value 0 for configuration num.partitions: Value must be at least 1"),
        ({"num.partitions": "many"}, "Invalid value many for configuration num.partitions: Not a number of type INT"),
        ({"node.id": "7"}, "node.id must be 1 for this broker, not 7"),
        ({"log.retention.hours": "0"}, "log.retention.hours must be -1 (unlimited) or at least 1"),
        ({"log.roll.ms": "0"}, "log.roll.ms must be at least 1"),
    ],
)
def test_invalid_override_error_names_the_config(overrides: dict[str, str], message: str) -> None:
    with pytest.raises(ConfigError) as raised:
        BrokerConfig.parse(1, overrides)
    assert str(raised.value) == message


def test_unknown_broker_configs_are_ignored() -> None:
    """Plugins and other releases have configs of their own, which Kafka ignores."""
    config = BrokerConfig.parse(1, {"zookeeper.connect": "localhost:2181", "num.partitions": 3})
    assert config.num_partitions == 3
    assert config.explicit["zookeeper.connect"] == "localhost:2181"


def test_replica_fetch_wait_must_not_exceed_replica_lag_time() -> None:
    """A fetch that waits past replica.lag.time.max.ms would cost an idle follower its ISR."""
    with pytest.raises(ConfigError, match=r"^replica\.fetch\.wait\.max\.ms must not exceed"):
        BrokerConfig.parse(1, {"replica.lag.time.max.ms": 100})


def test_broker_config_values_can_be_looked_up_by_their_kafka_name() -> None:
    config = BrokerConfig.parse(1, {"num.io.threads": 3})
    assert config.get_parsed("num.io.threads") == 3
    assert config.get_parsed("log.cleaner.min.cleanable.ratio") == 0.5
    assert config.get_text("log.dirs") is None


def test_with_overrides_does_not_modify_the_original_config() -> None:
    old = BrokerConfig.parse(1, {"num.partitions": 3})
    new = old.with_overrides({"log.retention.ms": 5})
    assert (old.get_parsed("log.retention.ms"), new.get_parsed("log.retention.ms")) == (None, 5)
    assert new.num_partitions == 3


@pytest.mark.parametrize(
    ("given", "retention_ms"),
    [
        ({}, 7 * _DAY_MS),
        ({"log.retention.hours": 24}, _DAY_MS),
        ({"log.retention.hours": 24, "log.retention.minutes": 1}, 60_000),
        ({"log.retention.minutes": 1, "log.retention.ms": 5}, 5),
        ({"log.retention.ms": -7}, -1),
        ({"log.retention.hours": -1}, -1),
    ],
)
def test_retention_ms_overrides_minutes_and_hours(given: dict[str, int], retention_ms: int) -> None:
    assert LogConfig.resolve(BrokerConfig.parse(1, given)).retention_ms == retention_ms


def test_topic_config_beats_broker_config() -> None:
    """A topic's own configs take precedence, and the broker supplies the others."""
    broker = BrokerConfig.parse(1, {"min.insync.replicas": 2, "log.message.timestamp.type": "LogAppendTime"})
    config = LogConfig.resolve(broker, {"min.insync.replicas": "3", "cleanup.policy": "compact"})
    assert config.min_insync_replicas == 3
    assert (config.has_compact_policy, config.has_delete_policy, config.uses_log_append_time) == (True, False, True)


def test_internal_segment_bytes_allows_segments_below_the_minimum() -> None:
    broker = BrokerConfig.parse(1)
    assert LogConfig.resolve(broker, {"internal.segment.bytes": "100"}).segment_bytes == 100
    with pytest.raises(ConfigError, match="must be at least 1048576"):
        LogConfig.resolve(broker, {"segment.bytes": "100"})


def test_unknown_topic_config_is_refused() -> None:
    with pytest.raises(ConfigError, match=r"^Unknown topic config name: log\.retention\.ms$"):
        LogConfig.resolve(BrokerConfig.parse(1), {"log.retention.ms": "5"})


def test_topic_config_and_its_broker_synonym_have_the_same_default() -> None:
    """A topic's default does not depend on whether one asks the broker or the topic."""
    broker = BrokerConfig.parse(1)
    for name in TOPIC_SYNONYMS:
        assert broker.topic_config_default(name) == TOPIC_KEYS[name].default, name
