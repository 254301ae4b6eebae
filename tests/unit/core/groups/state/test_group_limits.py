"""Parsing and validation of the `group.consumer.*` configs."""

import pytest

from minikafka.core.config.values import BrokerConfig, ConfigError
from minikafka.core.groups.state.group_limits import ConsumerLimits, GroupLimits


def limits(**config: str | int) -> ConsumerLimits:
    """Return the limits of a broker; underscores are dots."""
    given = {f"group.consumer.{name.replace('_', '.')}": value for name, value in config.items()}
    return ConsumerLimits.from_config(BrokerConfig.parse(1, given))


def test_consumer_group_defaults_match_kafka() -> None:
    assert limits() == ConsumerLimits(
        session_timeout_ms=45_000,
        heartbeat_interval_ms=5_000,
        max_size=2**31 - 1,
        assignors=("uniform", "range"),
        upgrades=True,
        downgrades=True,
        regex_refresh_interval_ms=600_000,
        assignment_interval_ms=1_000,
    )


@pytest.mark.parametrize(
    ("policy", "want"),
    [
        ("disabled", (False, False)),
        ("UPGRADE", (True, False)),
        ("Downgrade", (False, True)),
        ("bidirectional", (True, True)),
    ],
)
def test_migration_policy_is_case_insensitive(policy: str, want: tuple[bool, bool]) -> None:
    found = limits(migration_policy=policy)
    assert (found.upgrades, found.downgrades) == want


def test_assignors_config_accepts_class_names_and_preserves_their_order() -> None:
    """The first is the default; classes go by Kafka's names."""
    path = "org.apache.kafka.coordinator.group.assignor.RangeAssignor"
    assert limits(assignors=f"{path},uniform").assignors == ("range", "uniform")


@pytest.mark.parametrize(
    "config",
    [
        {"session_timeout_ms": 44_999},
        {"session_timeout_ms": 60_001},
        {"heartbeat_interval_ms": 4_999},
        {"heartbeat_interval_ms": 15_001},
        {"min_session_timeout_ms": 60_001},
        {"min_session_timeout_ms": 1, "session_timeout_ms": 5_000},
        {"assignors": "mine"},
    ],
)
def test_inconsistent_consumer_group_configs_are_rejected(config: dict[str, str | int]) -> None:
    with pytest.raises(ConfigError):
        limits(**config)


def test_classic_protocol_cannot_be_disabled() -> None:
    """Kafka does not start either."""
    config = {"group.coordinator.rebalance.protocols": "consumer"}
    with pytest.raises(ConfigError, match="must contain classic"):
        GroupLimits.from_config(BrokerConfig.parse(1, config))
