"""The topic configs of older releases."""

import pytest

from minikafka.core.base.errors import KafkaError
from minikafka.core.config.topics import TOPIC_KEYS, topic_config_keys
from minikafka.core.config.values import NEWEST_RELEASE, BrokerConfig, LogConfig
from minikafka.core.metadata.configs import check_topic_configs
from minikafka.core.metadata.describe import (
    DEFAULT_SOURCE,
    STATIC_SOURCE,
    describe_broker_configs,
    effective_topic_configs,
)
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.wire.releases import RELEASES

COUNTS = {
    "2.8": 26, "3.0": 29, "3.1": 29, "3.2": 29, "3.3": 29, "3.4": 29, "3.5": 29, "3.6": 31,
    "3.7": 31, "3.8": 34, "3.9": 36, "4.0": 33, "4.1": 34, "4.2": 35, "4.3": 35, "4.4": 38,
}  # fmt: skip
"""How many `LogConfig` of each release defines; 4.1 added internal.segment.bytes."""


@pytest.mark.parametrize("release", RELEASES)
def test_topic_config_count_matches_each_kafka_release(release: str) -> None:
    """minikafka accepts internal.segment.bytes in every release."""
    ours = topic_config_keys(release).keys() - ({"internal.segment.bytes"} if release < "4.1" else set())
    assert len(ours) == COUNTS[release]


def test_newest_release_has_all_topic_configs() -> None:
    assert topic_config_keys(NEWEST_RELEASE) == TOPIC_KEYS


@pytest.mark.parametrize(
    ("name", "value", "releases"),
    [
        ("message.format.version", "2.8-IV1", [*RELEASES[:-5]]),
        ("errors.deadletterqueue.group.enable", "true", ["4.4"]),
        ("segment.bytes", "1000", [*RELEASES[:-5]]),
        ("compression.zstd.level", "5", [*RELEASES[-7:]]),
        ("retention.ms", "5", [*RELEASES]),
    ],
)
def test_topic_config_is_accepted_only_in_releases_that_support_it(name: str, value: str, releases: list[str]) -> None:
    valid = []
    for release in RELEASES:
        broker = BrokerConfig.parse(1, release=release)
        try:
            check_topic_configs(broker, {name: value})
        except KafkaError:
            continue
        valid.append(release)
    assert valid == releases


def test_topic_config_loads_with_keys_that_the_emulated_kafka_release_lacks() -> None:
    overrides = {"message.format.version": "2.8-IV1", "remote.copy.lag.ms": "5"}
    for release in ("3.9", "4.4"):
        broker = BrokerConfig.parse(1, release=release)
        assert LogConfig.resolve(broker, overrides).retention_ms == 604_800_000


@pytest.mark.parametrize(
    ("given", "source"), [({}, DEFAULT_SOURCE), ({"log.message.timestamp.after.max.ms": 2**63 - 1}, STATIC_SOURCE)]
)
def test_default_of_an_older_release_looks_set_only_if_a_user_sets_it(given: dict[str, int], source: int) -> None:
    image = MetadataImage.empty(BrokerConfig.parse(1, given, "3.9"))
    entries = {entry.name: entry for entry in (*effective_topic_configs(image, {}), *describe_broker_configs(image))}
    for name in ("message.timestamp.after.max.ms", "log.message.timestamp.after.max.ms"):
        assert (entries[name].value, entries[name].config_source) == (str(2**63 - 1), source)
        assert entries[name].synonyms[-1].value == str(2**63 - 1)


def test_idle_producers_expire_after_seven_days_before_kafka_3_4() -> None:
    days = [BrokerConfig.parse(1, release=release).producer_id_expiration_ms / 86_400_000 for release in ("3.3", "3.4")]
    assert days == [7, 1]
