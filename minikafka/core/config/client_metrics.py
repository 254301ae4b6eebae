"""The configs of client metrics subscriptions: which clients push which metrics, and how often.

Counterpart: org.apache.kafka.server.metrics.ClientMetricsConfigs; KIP-714.
"""

from collections.abc import Mapping

from minikafka.core.base.regex.java_pattern import JavaPattern, UnsupportedPattern
from minikafka.core.base.regex.machine import RegexError
from minikafka.core.config.keys import ConfigError, ConfigValue, parse_config_key_table

_TABLE = """
metrics LIST "" C unique
interval.ms INT 300000 C
match LIST "" C unique
"""

CLIENT_METRICS_KEYS = parse_config_key_table(_TABLE)
"""All configs of a subscription by name."""

_INTERVAL = "interval.ms"
_MATCH = "match"
_INTERVAL_MS = range(100, 3_600_001)
_ATTRIBUTES = (
    "client_instance_id",
    "client_id",
    "client_software_name",
    "client_software_version",
    "client_source_address",
    "client_source_port",
)


class ClientMetricsError(ConfigError):
    """A config error for which Kafka returns INVALID_REQUEST instead of INVALID_CONFIG."""


def resolve_client_metrics_config(overrides: Mapping[str, str]) -> dict[str, ConfigValue]:
    """Return all configs of a subscription that sets `overrides`; raises ConfigError."""
    return {name: key.parse(overrides.get(name, key.default)) for name, key in CLIENT_METRICS_KEYS.items()}


def check_client_metrics_config(subscription_name: str, overrides: Mapping[str, str]) -> None:
    """Check the configs that a user sets for a subscription.

    Raises:
        ClientMetricsError: the name is empty, a config does not exist, or the interval is outside
            its bounds.
        ConfigError: another value is invalid.
    """
    if not subscription_name:
        raise ClientMetricsError("Subscription name can't be empty")
    for config in overrides:
        if config not in CLIENT_METRICS_KEYS:
            raise ClientMetricsError(f"Unknown client metrics configuration: {config}")
    values = resolve_client_metrics_config(overrides)
    if values[_INTERVAL] not in _INTERVAL_MS:
        raise ClientMetricsError(
            f"Invalid value {values[_INTERVAL]} for {_INTERVAL}, interval must be between "
            f"{_INTERVAL_MS[0]} and {_INTERVAL_MS[-1]} (1 hour)"
        )
    parse_match_patterns(values[_MATCH])


def parse_match_patterns(match: ConfigValue) -> dict[str, JavaPattern]:
    """Return the pattern of each attribute in a `match` config.

    Raises:
        ConfigError: an item does not look like `attribute=regular expression`.
    """
    patterns = {}
    for item in match if isinstance(match, tuple) else ():
        attribute, *texts = (part.strip() for part in item.split("="))
        try:
            if attribute not in _ATTRIBUTES or len(texts) != 1 or not texts[0]:
                raise ConfigError(f"Illegal client matching pattern: {item}")
            patterns[attribute] = JavaPattern(texts[0])
            patterns[attribute].matches("")  # refuses now what could not be matched later
        except UnsupportedPattern as error:
            raise ConfigError(f"Illegal client matching pattern: {error}") from None
        except RegexError:
            raise ConfigError(f"Illegal client matching pattern: {item}") from None
    return patterns
