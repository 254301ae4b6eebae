"""The configs of group coordinators. Counterpart: GroupCoordinatorConfig, ShareGroupConfig."""

from collections.abc import Callable, Mapping
from functools import lru_cache

from msgspec import Struct

from minikafka.core.config.groups import resolve_group_config
from minikafka.core.config.keys import ConfigValue
from minikafka.core.config.values import BrokerConfig, ConfigError

_CACHED_COUNT = 32
_PACKAGE = "org.apache.kafka.coordinator.group.assignor."
_CLASSES = {f"{_PACKAGE}UniformAssignor": "uniform", f"{_PACKAGE}RangeAssignor": "range"}


class StreamsSettings(Struct, frozen=True):
    """The `streams.*` configs of one group, or the broker's defaults for them.

    Attributes:
        task_offset_interval_ms: the interval in which members report the offsets of their tasks.
        acceptable_recovery_lag: the lag at which a copy of a task counts as complete.
        rack_tags: names of client tags, over which standby tasks should be distributed.
    """

    session_timeout_ms: int
    heartbeat_interval_ms: int
    standby_replicas: int
    initial_delay_ms: int
    assignment_interval_ms: int
    task_offset_interval_ms: int
    acceptable_recovery_lag: int
    rack_tags: tuple[str, ...]

    @classmethod
    def from_config_lookup(cls, get_config: Callable[[str], ConfigValue]) -> StreamsSettings:
        """Return the configs; `get_config` takes the names without the prefix of streams groups."""

        def get_int(name: str) -> int:
            number = get_config(name)
            assert isinstance(number, int)
            return number

        tags = get_config("rack.aware.assignment.tags")
        return cls(
            session_timeout_ms=get_int("session.timeout.ms"),
            heartbeat_interval_ms=get_int("heartbeat.interval.ms"),
            standby_replicas=get_int("num.standby.replicas"),
            initial_delay_ms=get_int("initial.rebalance.delay.ms"),
            assignment_interval_ms=get_int("assignment.interval.ms"),
            task_offset_interval_ms=get_int("task.offset.interval.ms"),
            acceptable_recovery_lag=get_int("acceptable.recovery.lag"),
            rack_tags=tags if isinstance(tags, tuple) else (),
        )

    @property
    def assignment_configs(self) -> tuple[tuple[str, str], ...]:
        """The configs whose change leads to a new assignment, sorted by name."""
        configs = [("num.standby.replicas", str(self.standby_replicas))]
        if self.rack_tags:
            configs.append(("rack.aware.assignment.tags", ",".join(self.rack_tags)))
        return tuple(configs)


class GroupTimeouts(Struct, frozen=True):
    """The intervals of one group.

    `share` has those of a share group, and `streams` all configs of a streams group. The other
    fields are for a consumer group.
    """

    session_timeout_ms: int
    heartbeat_interval_ms: int
    share: GroupTimeouts | None = None
    streams: StreamsSettings | None = None
    assignment_interval_ms: int = 0

    @classmethod
    def from_config(cls, broker: BrokerConfig, overrides: Mapping[str, str]) -> GroupTimeouts:
        """Return the timeouts of a group with configs of its own."""
        values = resolve_group_config(broker, overrides)

        def get_int(name: str) -> int:
            value = values[name]
            assert isinstance(value, int)
            return value

        return cls(
            get_int("consumer.session.timeout.ms"),
            get_int("consumer.heartbeat.interval.ms"),
            cls(
                get_int("share.session.timeout.ms"),
                get_int("share.heartbeat.interval.ms"),
                assignment_interval_ms=get_int("share.assignment.interval.ms"),
            ),
            StreamsSettings.from_config_lookup(lambda name: values[f"streams.{name}"]),
            get_int("consumer.assignment.interval.ms"),
        )


class ConsumerLimits(Struct, frozen=True):
    """The `group.consumer.*` configs.

    Attributes:
        assignors: the names of the assignors. The first one is the default.
        upgrades: whether classic groups with members can become consumer groups.
        downgrades: whether consumer groups with members can become classic groups.
        has_safeguards: whether the coordinator makes up for a short heartbeat interval.
    """

    session_timeout_ms: int
    heartbeat_interval_ms: int
    max_size: int
    assignors: tuple[str, ...]
    upgrades: bool
    downgrades: bool
    regex_refresh_interval_ms: int
    assignment_interval_ms: int
    has_safeguards: bool = False

    @classmethod
    def from_config(cls, config: BrokerConfig) -> ConsumerLimits:
        """Return the configs of a broker; raises ConfigError if they contradict each other."""
        _check_session_and_heartbeat_configs(config, "group.consumer.")
        _check_min_max_bounds(config, "group.consumer.", "assignment.interval.ms")
        policy = str(config.get_parsed("group.consumer.migration.policy")).lower()
        return cls(
            session_timeout_ms=config.get_int("group.consumer.session.timeout.ms"),
            heartbeat_interval_ms=config.get_int("group.consumer.heartbeat.interval.ms"),
            max_size=config.get_int("group.consumer.max.size"),
            assignors=_parse_assignors(config),
            upgrades=policy in ("upgrade", "bidirectional"),
            downgrades=policy in ("downgrade", "bidirectional"),
            regex_refresh_interval_ms=config.get_int("group.consumer.regex.refresh.interval.ms"),
            assignment_interval_ms=config.get_int("group.consumer.assignment.interval.ms"),
            has_safeguards=config.group_consumer_heartbeat_safeguards_enable,
        )


class ShareGroupLimits(Struct, frozen=True):
    """The `group.share.*` configs of members.

    Attributes:
        retry_ms: the time after which the creation of share state is requested again.
    """

    session_timeout_ms: int
    heartbeat_interval_ms: int
    max_size: int
    retry_ms: int
    assignment_interval_ms: int

    @classmethod
    def from_config(cls, config: BrokerConfig) -> ShareGroupLimits:
        """Return the configs of a broker; raises ConfigError if they contradict each other."""
        _check_session_and_heartbeat_configs(config, "group.share.")
        _check_min_max_bounds(config, "group.share.", "record.lock.duration.ms")
        _check_min_max_bounds(config, "group.share.", "assignment.interval.ms")
        if config.get_parsed("group.share.assignors") not in (("simple",), (f"{_PACKAGE}SimpleAssignor",)):
            raise ConfigError("group.share.assignors must be simple, the only share assignor")
        return cls(
            config.get_int("group.share.session.timeout.ms"),
            config.get_int("group.share.heartbeat.interval.ms"),
            config.get_int("group.share.max.size"),
            config.get_int("group.share.initialize.retry.interval.ms"),
            config.get_int("group.share.assignment.interval.ms"),
        )


def _streams_settings(config: BrokerConfig) -> StreamsSettings:
    _check_session_and_heartbeat_configs(config, "group.streams.")
    _check_min_max_bounds(config, "group.streams.", "assignment.interval.ms")
    if config.get_parsed("group.streams.assignors") != ("sticky",):
        raise ConfigError("group.streams.assignors must be sticky, the only task assignor")
    return StreamsSettings.from_config_lookup(lambda name: config.get_parsed(f"group.streams.{name}"))


class GroupLimits(Struct, frozen=True):
    """The configs of a group coordinator, by Kafka's names."""

    group_initial_rebalance_delay_ms: int
    group_max_size: int
    offset_metadata_max_bytes: int
    offsets_retention_ms: int
    offsets_retention_check_interval_ms: int
    consumer: ConsumerLimits
    share: ShareGroupLimits
    streams: StreamsSettings
    streams_max_size: int

    @classmethod
    @lru_cache(maxsize=_CACHED_COUNT)
    def from_config(cls, config: BrokerConfig) -> GroupLimits:
        """Return the configs of a broker; raises ConfigError if they contradict each other."""
        _check_classic_protocol_enabled(config)
        return cls(
            group_initial_rebalance_delay_ms=config.group_initial_rebalance_delay_ms,
            group_max_size=config.group_max_size,
            offset_metadata_max_bytes=config.offset_metadata_max_bytes,
            offsets_retention_ms=config.offsets_retention_minutes * 60 * 1000,
            offsets_retention_check_interval_ms=config.offsets_retention_check_interval_ms,
            consumer=ConsumerLimits.from_config(config),
            share=ShareGroupLimits.from_config(config),
            streams=_streams_settings(config),
            streams_max_size=config.get_int("group.streams.max.size"),
        )


def _check_classic_protocol_enabled(config: BrokerConfig) -> None:
    protocols = config.get_parsed("group.coordinator.rebalance.protocols")
    assert isinstance(protocols, tuple)
    if "classic" not in protocols:
        raise ConfigError("group.coordinator.rebalance.protocols must contain classic, which cannot be disabled")


def _parse_assignors(config: BrokerConfig) -> tuple[str, ...]:
    value = config.get_parsed("group.consumer.assignors")
    assert isinstance(value, tuple)
    names = tuple(_CLASSES.get(str(name), str(name)) for name in value)
    for name in names:
        if name not in _CLASSES.values():
            raise ConfigError(f"group.consumer.assignors: {name} is not a server-side assignor; use uniform or range")
    if not names or len(set(names)) < len(names):
        raise ConfigError("group.consumer.assignors must name each assignor once")
    return names


def _check_session_and_heartbeat_configs(config: BrokerConfig, prefix: str) -> None:
    interval = "heartbeat.interval.ms"
    timeout = "session.timeout.ms"
    _check_min_max_bounds(config, prefix, timeout)
    _check_min_max_bounds(config, prefix, interval)
    if config.get_int(prefix + interval) >= config.get_int(prefix + timeout):
        raise ConfigError(f"{prefix}{interval} must be less than {prefix}{timeout}")


def _check_min_max_bounds(config: BrokerConfig, prefix: str, name: str) -> None:
    key, lowest, highest = (f"{prefix}{part}{name}" for part in ("", "min.", "max."))
    for greater, less in ((highest, lowest), (key, lowest)):
        if config.get_int(greater) < config.get_int(less):
            raise ConfigError(f"{greater} must be greater than or equal to {less}")
    if config.get_int(key) > config.get_int(highest):
        raise ConfigError(f"{key} must be less than or equal to {highest}")
