"""Configs as DescribeConfigs shows them."""

import pytest

from minikafka.cluster.timing.fast_defaults import faster_timing_defaults
from minikafka.core.config.values import BrokerConfig, ConfigType
from minikafka.core.metadata.controller_commands import ConfigEntry, ConfigSynonym
from minikafka.core.metadata.describe import (
    describe_broker_configs,
    describe_default_broker_configs,
    describe_topic_configs,
)
from minikafka.core.metadata.image import BROKER_RESOURCE, TOPIC_RESOURCE, MetadataImage
from minikafka.core.metadata.metadata_records import ConfigChanged


def _image(static: dict[str, str], *changes: tuple[int, str, str, str]) -> MetadataImage:
    image = MetadataImage.empty(BrokerConfig.parse(1, static))
    records = [ConfigChanged(*change) for change in changes]
    return image.apply(records, len(records))[0]


def _named(entries: list[ConfigEntry], name: str) -> ConfigEntry:
    [entry] = [entry for entry in entries if entry.name == name]
    return entry


def test_describe_topic_lists_all_public_configs() -> None:
    entries = describe_topic_configs(_image({}), "t")
    assert len(entries) == 37
    assert not [entry.name for entry in entries if entry.name.startswith("internal")]


def test_describe_broker_lists_as_many_configs_as_kafka() -> None:
    assert len(describe_broker_configs(_image({}))) == 350


def test_config_sources_come_in_order_of_precedence() -> None:
    """Topic, then this broker, then all brokers, then the file, then the default."""
    image = _image(
        {"log.retention.ms": "1"},
        (BROKER_RESOURCE, "", "log.retention.ms", "2"),
        (BROKER_RESOURCE, "1", "log.retention.ms", "3"),
        (TOPIC_RESOURCE, "t", "retention.ms", "4"),
    )
    assert _named(describe_topic_configs(image, "t"), "retention.ms") == ConfigEntry(
        name="retention.ms",
        value="4",
        read_only=False,
        config_source=1,
        is_sensitive=False,
        synonyms=(
            ConfigSynonym("retention.ms", "4", 1),
            ConfigSynonym("log.retention.ms", "3", 2),
            ConfigSynonym("log.retention.ms", "2", 3),
            ConfigSynonym("log.retention.ms", "1", 4),
            ConfigSynonym("log.retention.hours", "168", 5),
        ),
        config_type=ConfigType.LONG,
    )


def test_default_retention_ms_has_no_synonyms() -> None:
    """Kafka does not list the default of log.retention.hours here either."""
    entry = _named(describe_topic_configs(_image({}), "t"), "retention.ms")
    assert (entry.value, entry.config_source, entry.synonyms) == ("604800000", 5, ())


def test_described_synonyms_of_log_retention_hours_omit_the_overriding_log_retention_ms() -> None:
    entries = describe_broker_configs(_image({"log.retention.ms": "1"}))
    assert _named(entries, "log.retention.hours").synonyms == (ConfigSynonym("log.retention.hours", "168", 5),)


def test_static_config_is_shown_normalized_and_read_only() -> None:
    entry = _named(
        describe_broker_configs(_image({"auto.create.topics.enable": " FALSE "})), "auto.create.topics.enable"
    )
    assert (entry.value, entry.config_source, entry.read_only) == ("false", 4, True)


def test_topic_config_values_are_shown_normalized() -> None:
    image = _image(
        {}, (TOPIC_RESOURCE, "t", "cleanup.policy", "compact, delete"), (TOPIC_RESOURCE, "t", "preallocate", "TRUE")
    )
    entries = describe_topic_configs(image, "t")
    policy = _named(entries, "cleanup.policy")
    assert (policy.value, policy.synonyms[0].value) == ("compact,delete", "compact,delete")
    assert _named(entries, "preallocate").value == "true"


def test_node_id_is_also_shown_as_broker_id() -> None:
    """Tools look for broker.id, KRaft has node.id."""
    entries = describe_broker_configs(_image({}))
    for name in ("node.id", "broker.id"):
        assert (_named(entries, name).value, _named(entries, name).config_source) == ("1", 4)


def test_passwords_are_never_shown() -> None:
    """Neither as value nor among the synonyms."""
    entry = _named(describe_broker_configs(_image({"sasl.jaas.config": "secret"})), "sasl.jaas.config")
    assert (entry.value, entry.is_sensitive) == (None, True)
    assert entry.synonyms == (ConfigSynonym("sasl.jaas.config", None, 4),)


def test_unknown_dynamic_config_is_treated_as_a_secret() -> None:
    """It could be a plugin's password."""
    image = _image({}, (BROKER_RESOURCE, "1", "my.plugin.setting", "x"))
    entry = _named(describe_broker_configs(image), "my.plugin.setting")
    assert (entry.value, entry.is_sensitive, entry.config_type) == (None, True, 0)


def test_cluster_default_resource_lists_only_dynamic_defaults() -> None:
    image = _image(
        {"log.retention.ms": "1"},
        (BROKER_RESOURCE, "", "log.retention.ms", "2"),
        (BROKER_RESOURCE, "1", "log.retention.ms", "3"),
    )
    [entry] = describe_default_broker_configs(image)
    assert (entry.name, entry.value, entry.config_source) == ("log.retention.ms", "2", 3)
    assert entry.synonyms == (ConfigSynonym("log.retention.ms", "2", 3),)


def test_internal_config_shows_only_when_set() -> None:
    image = _image({}, (TOPIC_RESOURCE, "t", "internal.segment.bytes", "100"))
    assert _named(describe_topic_configs(image, "t"), "internal.segment.bytes").value == "100"


def test_unknown_static_config_is_shown_without_its_value() -> None:
    """Like Kafka, which cannot know whether the config of a plugin is a secret."""
    entry = _named(describe_broker_configs(_image({"my.plugin.password": "x"})), "my.plugin.password")
    assert (entry.value, entry.is_sensitive, entry.config_source) == (None, True, 4)


@pytest.mark.parametrize("defaults", ["minikafka", "kafka"])
def test_describe_configs_omits_minikafka_only_configs_that_are_set_by_default(defaults):
    plain = describe_broker_configs(_image({}))
    described = describe_broker_configs(_image(faster_timing_defaults({}, defaults)))
    assert [entry.name for entry in described] == [entry.name for entry in plain]
