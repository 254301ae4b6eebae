"""The configs of client metrics subscriptions."""

import pytest

from minikafka.core.config.client_metrics import (
    ClientMetricsError,
    check_client_metrics_config,
    parse_match_patterns,
    resolve_client_metrics_config,
)
from minikafka.core.config.keys import ConfigError


def test_client_metrics_subscription_defaults_to_no_metrics_every_five_minutes() -> None:
    """Without configs it asks for no metrics, every five minutes."""
    assert resolve_client_metrics_config({}) == {"metrics": (), "interval.ms": 300_000, "match": ()}


@pytest.mark.parametrize(
    ("name", "overrides", "message"),
    [
        ("", {}, "Subscription name can't be empty"),
        ("s", {"nope": "1"}, "Unknown client metrics configuration: nope"),
        (
            "s",
            {"interval.ms": "99"},
            "Invalid value 99 for interval.ms, interval must be between 100 and 3600000 (1 hour)",
        ),
    ],
)
def test_invalid_subscription_raises_client_metrics_error(name: str, overrides: dict[str, str], message: str) -> None:
    """Kafka uses a different error code for these than for an invalid config."""
    with pytest.raises(ClientMetricsError) as raised:
        check_client_metrics_config(name, overrides)
    assert str(raised.value) == message


@pytest.mark.parametrize("item", ["client_id", "nope=1", "client_id=[", "client_id=(?P<python>a)", "client_id=a=b"])
def test_malformed_client_match_pattern_is_rejected(item: str) -> None:
    with pytest.raises(ConfigError, match="Illegal client matching pattern"):
        check_client_metrics_config("s", {"match": item})


def test_match_patterns_are_keyed_by_client_attribute() -> None:
    patterns = parse_match_patterns((r"client_id = (?<service>app)-\p{Digit}+", "client_source_address=127.0.0.1"))
    assert {name: each.matches("app-1") for name, each in patterns.items()} == {
        "client_id": True,
        "client_source_address": False,
    }
