"""The group configs of Apache Kafka 4.4: names, types, defaults, valid values.

A group that does not set a config uses the broker's. Counterpart:
org.apache.kafka.coordinator.group.GroupConfig; KIP-848, KIP-932.
"""

import re
from collections.abc import Mapping
from functools import lru_cache

from minikafka.core.config.brokers import BROKER_KEYS
from minikafka.core.config.keys import ConfigError, ConfigValue, parse_config_key_table
from minikafka.core.config.values import BrokerConfig

_TABLE = """
consumer.session.timeout.ms INT 45000 C 1..
consumer.heartbeat.interval.ms INT 5000 C 1..
consumer.assignment.interval.ms INT 1000 C 0..
consumer.assignor.offload.enable BOOLEAN true Ci
share.session.timeout.ms INT 45000 C 1..
share.heartbeat.interval.ms INT 5000 C 1..
share.record.lock.duration.ms INT 30000 C 1000..
share.delivery.count.limit INT 5 C 2..
share.partition.max.record.locks INT 2000 C 100..
share.auto.offset.reset STRING latest C
share.isolation.level STRING read_uncommitted C in:read_committed,read_uncommitted
share.renew.acknowledge.enable BOOLEAN true C
share.assignment.interval.ms INT 1000 C 0..
share.assignor.offload.enable BOOLEAN true Ci
streams.session.timeout.ms INT 45000 C 1..
streams.heartbeat.interval.ms INT 5000 C 1..
streams.num.standby.replicas INT 0 C 0..
streams.initial.rebalance.delay.ms INT 3000 C 0..
streams.assignment.interval.ms INT 1000 C 0..
streams.assignor.offload.enable BOOLEAN true Ci
streams.task.offset.interval.ms INT 60000 Ci 1..
streams.num.warmup.replicas INT 2 Ci 0..
streams.rack.aware.assignment.tags LIST "" C unique
streams.acceptable.recovery.lag LONG 10000 Ci 0..
streams.assignor.name STRING ~ C
errors.deadletterqueue.topic.name STRING "" C
errors.deadletterqueue.copy.record.enable BOOLEAN false C
"""

GROUP_KEYS = parse_config_key_table(_TABLE)
"""All group configs by name, in Kafka's order."""

_ASSIGNOR = "streams.assignor.name"
_TAGS = "streams.rack.aware.assignment.tags"
_DEAD_LETTERS = "errors.deadletterqueue.topic.name"
_OFFSET_RESET = "share.auto.offset.reset"
_OFFSET_RESETS = r"latest|earliest|by_duration:P(?=\d|T\d)(\d+D)?(T(?=\d)(\d+H)?(\d+M)?(\d+(\.\d{0,9})?S)?)?"
_BY_DURATION = re.compile(r"by_duration:P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?")
_UNITS_MS = (86_400_000, 3_600_000, 60_000, 1_000)
_CACHED_COUNT = 64

GROUP_SYNONYMS: Mapping[str, str] = frozendict(
    {name: f"group.{name}" for name in GROUP_KEYS if f"group.{name}" in BROKER_KEYS}
    | {_ASSIGNOR: "group.streams.assignors"}
)
"""The broker config that is the default of a group config; some group configs have none."""


def group_config_default(broker: BrokerConfig, name: str) -> str | None:
    """Return the text of a group config for groups that do not set it."""
    synonym = GROUP_SYNONYMS.get(name)
    text = GROUP_KEYS[name].default if synonym is None else broker.get_text(synonym)
    return text.partition(",")[0].strip() if name == _ASSIGNOR and text else text


def resolve_group_config(broker: BrokerConfig, overrides: Mapping[str, str]) -> Mapping[str, ConfigValue]:
    """Return all configs of a group that sets `overrides`.

    A value outside the bounds of this broker becomes the nearest bound, because the controller
    may have other bounds.

    Raises:
        ConfigError: a name is not a group config, or a value is invalid.
    """
    return _resolve_group_config_cached(broker, tuple(overrides.items()))


@lru_cache(maxsize=_CACHED_COUNT)
def _resolve_group_config_cached(
    broker: BrokerConfig, overrides: tuple[tuple[str, str], ...]
) -> Mapping[str, ConfigValue]:
    given = _parse_overrides(dict(overrides))
    values: dict[str, ConfigValue] = {}
    for name, key in GROUP_KEYS.items():
        if name not in given:
            values[name] = key.parse(group_config_default(broker, name))
            continue
        value = given[name]
        low, high = _allowed_bounds(broker, name)
        if isinstance(value, int) and low is not None:
            value = max(value, low)
        if isinstance(value, int) and high is not None:
            value = min(value, high)
        values[name] = value
    return frozendict(values)


def parse_reset_duration_ms(auto_offset_reset: str) -> int | None:
    """Return the duration in `share.auto.offset.reset`; None unless it is `by_duration:`.

    Counterpart: ShareGroupAutoOffsetResetStrategy.

    >>> (
    ...     parse_reset_duration_ms("by_duration:P1DT2H"),
    ...     parse_reset_duration_ms("by_duration:PT0.5S"),
    ...     parse_reset_duration_ms("latest"),
    ... )
    (93600000, 500, None)
    """
    match = _BY_DURATION.fullmatch(auto_offset_reset)
    if match is None:
        return None
    parts = zip(match.groups(), _UNITS_MS, strict=True)
    return sum(int(float(number) * unit) for number, unit in parts if number is not None)


def check_group_config(broker: BrokerConfig, overrides: Mapping[str, str]) -> None:
    """Check the configs that a user sets for a group, as the controller does.

    Raises:
        ConfigError: a name is not a group config, a value is invalid or outside the bounds of the
            broker, or two values contradict each other.
    """
    given = _parse_overrides(overrides)
    for name, value in given.items():
        _check_bounds(name, value, *_allowed_bounds(broker, name))
    assignors = broker.get_parsed("group.streams.assignors")
    if _ASSIGNOR in given and isinstance(assignors, tuple) and given[_ASSIGNOR] not in assignors:
        raise ConfigError(
            f"{_ASSIGNOR} '{given[_ASSIGNOR]}' is not a registered task assignor. Registered "
            f"assignors are: [{', '.join(assignors)}]."
        )
    for kind in ("consumer", "share", "streams"):
        session = f"{kind}.session.timeout.ms"
        interval = f"{kind}.heartbeat.interval.ms"
        if session in given or interval in given:
            times = [_as_int(given.get(name, broker.get_parsed(f"group.{name}"))) for name in (session, interval)]
            if times[0] <= times[1]:
                raise ConfigError(f"{session} must be greater than {interval}")
    if str(given.get(_DEAD_LETTERS, "")).startswith("__"):
        raise ConfigError(f"{_DEAD_LETTERS}: DLQ topic name must not start with '__'")


def _parse_overrides(overrides: Mapping[str, str]) -> dict[str, ConfigValue]:
    for name in overrides:
        if name not in GROUP_KEYS:
            raise ConfigError(f"Unknown group config name: {name}")
    tags = [tag.strip() for tag in overrides.get(_TAGS, "").split(",")]
    if len(tags) != len(dict.fromkeys(tags)):
        raise ConfigError(f"{_TAGS} must not contain duplicate tag keys.")
    reset = overrides.get(_OFFSET_RESET)
    if reset is not None and not re.fullmatch(_OFFSET_RESETS, reset.strip()):
        raise ConfigError(
            f"Invalid value {reset} for configuration {_OFFSET_RESET}: Invalid value `{reset}` for "
            f"configuration {_OFFSET_RESET}. The value must be either 'earliest', 'latest' or of "
            "the format 'by_duration:<PnDTnHnMn.nS>'."
        )
    return {name: GROUP_KEYS[name].parse(text) for name, text in overrides.items()}


def _allowed_bounds(broker: BrokerConfig, name: str) -> tuple[int | None, int | None]:
    """Return the least and the greatest value that a broker allows; None for no bound."""
    kind, _, rest = name.partition(".")
    rest = rest.removeprefix("num.")
    names = (f"group.{kind}.min.{rest}", f"group.{kind}.max.{rest}")
    low, high = (broker.get_int(key) if key in BROKER_KEYS else None for key in names)
    return low, high


def _check_bounds(name: str, value: ConfigValue, low: int | None, high: int | None) -> None:
    if not isinstance(value, int):
        return
    if (low is None or value >= low) and (high is None or value <= high):
        return
    if low is None:
        raise ConfigError(f"{name} must be less than or equal to {high}")
    if high is None:
        raise ConfigError(f"{name} must be greater than or equal to {low}")
    raise ConfigError(f"{name} must be in the range {low} to {high} inclusive.")


def _as_int(value: ConfigValue) -> int:
    assert isinstance(value, int)
    return value
